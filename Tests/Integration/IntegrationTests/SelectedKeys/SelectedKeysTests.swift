import Base
import Client
import Foundation
import QuarterdeckTestNeeds
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckTestProgram
@testable import QuarterdeckWidgets

extension Integration {
    /// Each action in each state of Keys takes the keys that the screen names, or is refused.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct SelectedKeysTests {}
}

extension Integration.SelectedKeysTests {
    typealias Keys = SelectionScene.Keys

    enum Action: CaseIterable { case export, copyNames, edit, delete, rename, duplicate, lease, set, restore }

    /// The actions that must work with at least one kind of choice.
    private static func possible(in state: SelectionScene.State) -> Set<Action> {
        switch state {
        case .now, .filtered, .narrowed: Set(Action.allCases).subtracting([.restore])
        case .cut: Set(Action.allCases).subtracting([.restore, .edit])
        case .past, .filteredPast, .comparison, .replacedFile: [.export, .copyNames, .restore]
        case .deleted: [.copyNames, .restore]
        case .snapshot: [.copyNames]
        case .empty: []
        }
    }

    private static var seeds: ClosedRange<UInt64> {
        let ends = ProcessInfo.processInfo.environment["USER_SEEDS"]?.split(separator: "-").compactMap { UInt64($0) }
        return ends?.count == 2 ? ends![0]...ends![1] : 1...1
    }

    @Test(arguments: SelectionScene.State.allCases)
    func anActionTakesWhatTheScreenNames(state: SelectionScene.State) async throws {
        try await withRealEtcd { endpoint, scratch in
            for seed in Self.seeds {
                var random = SeededGenerator(seed: seed)
                var done: Set<Action> = []
                for action in Action.allCases {
                    // Marks allow every action that the state allows.
                    let marking: SelectionScene.Choice = [.cut, .empty].contains(state) ? .all : .markedDirectory
                    let other = SelectionScene.Choice.allCases.filter { $0 != marking }.randomElement(using: &random)!
                    for choice in Cases.all([marking, other], inCI: [marking]) {
                        let scene = try await SelectionScene(state, at: endpoint, file: scratch.file("db"), &random)
                        let named = try await scene.choose(choice, &random)
                        let subject: Comment = "USER_SEEDS=\(seed)-\(seed) \(action) \(choice)\n\(scene.bench.screen)"
                        let file = scratch.file("\(random.next()).jsonl")
                        if try await check(action, on: named, in: scene, file: file, subject) { done.insert(action) }
                        await scene.bench.end()
                        await scene.client.close()
                    }
                }
                #expect(done.isSuperset(of: Self.possible(in: state)), "refusing everything would pass too")
            }
        }
    }

    @Test func aFileThatIsReplacedDuringItsComparisonIsNotRestored() async throws {
        try await withRealEtcd { endpoint, scratch in
            var random = SeededGenerator(seed: 1)
            let file = scratch.file("db")
            let scene = try await SelectionScene(.replacedFile, at: endpoint, file: file, &random)
            #expect(scene.bench.screen.contains("from db (rev "))
            try await SelectionScene.saveSnapshot(scene.client, to: file)
            scene.bench.type("aB")
            try await scene.bench.wait(for: "has changed since the comparison: F5 compares again")
            scene.bench.press(KeyPress(.escape), KeyPress(.function(5)))
            try await scene.bench.wait(for: "No key differs")
            await scene.bench.end()
        }
    }

    @Test func aValueGoesFromAFileToAKeyAndBack() async throws {
        try await withRealEtcd { endpoint, scratch in
            let bytes = Data([0xff, 0, 0x0d, 0x0a, 0x61])
            try bytes.write(to: URL(fileURLWithPath: scratch.file("in")))
            let client = try EtcdClient(endpoints: [endpoint])
            _ = try await client.put("/cert", "former")
            let bench = try ConsoleBench([endpoint], mode: .readWrite)
            bench.type("2:go /cert\n")
            try await bench.wait(for: "former", "no lease")
            bench.type("I" + scratch.file("in"))
            bench.press(KeyPress(.up), KeyPress(.right), KeyPress(.enter))
            try await bench.waitForReview()
            bench.type("y")
            try await bench.wait(for: "ff 00 0d 0a 61", "version 2")
            bench.type("x" + scratch.file("cert.pem") + "\n")
            try await bench.wait(for: "value saved")
            #expect(FileManager.default.contents(atPath: scratch.file("cert.pem")) == bytes)
            await bench.end()
            await client.close()
        }
    }

    /// Returns false if the action was refused.
    private func check(_ action: Action, on named: Set<String>, in scene: SelectionScene, file: String, _ text: Comment)
        async throws -> Bool
    {
        let bench = scene.bench
        let before = try await SelectionScene.read(scene.client)
        let values = scene.source.filter { named.contains($0.key) }.mapValues(\.value)
        let row = scene.keys.marks.isEmpty ? scene.keys.selectedRow : nil
        let isWritten: Bool
        var expected = before.mapValues(\.value)
        switch action {
        case .export where scene.keys.comparison != nil:
            let listed: [Key] = scene.keys.comparison?.tree.keys.map(\.key) ?? []
            guard try await submit("x", file, in: scene) else { return false }
            let diff: String = try String(contentsOfFile: file, encoding: .utf8)
            let saved: [String] = diff.matches(of: /\n# \w+: (.*)/).map { String($0.1) }
            #expect(saved == (row == nil ? named.sorted() : listed.map { Format.text($0) }), text)
            return true
        case .export:
            try await scene.enter("x")
            guard let form = (bench.model.overlay as? Form)?.content as? ExportForm else { return false }
            bench.type(file)
            // One key needs the choice of a dump.
            if form.fields.count > 1 { bench.press(KeyPress(.down), KeyPress(.right)) }
            try await scene.enter("\n")
            #expect(try Self.values(inDump: file) == values, text)
            return true
        case .copyNames:
            try await scene.enter("c")
            guard bench.model.overlay is CopyMenu, row == nil else { return false }
            bench.type("k")
            #expect(bench.copied == [named.sorted().joined(separator: "\n")], text)
            return true
        case .edit:
            try await scene.enter("E")
            guard let base = scene.keys.edited?.content.base else { return false }
            #expect(Dictionary(uniqueKeysWithValues: base.map { (Format.text($0.key), $0.value) }) == values, text)
            return true
        case .delete:
            isWritten = try await submit("D", nil, in: scene)
            for key in named { expected[key] = nil }
        case .rename, .duplicate:
            isWritten = try await submit(action == .rename ? "R" : "C", "/moved/", in: scene)
            for key in named where action == .rename { expected[key] = nil }
        case .lease: isWritten = try await submit("L", "1h", in: scene)
        case .set:
            isWritten = try await submit("S", "new", in: scene)
            for key in named { expected[key] = Array("new".utf8) }
        case .restore:
            isWritten = try await submit("B", nil, in: scene)
            // The row of a directory deletes no key.
            for key in named where values[key] != nil || row?.isDirectory != true { expected[key] = values[key] }
        }
        let after = try await SelectionScene.read(scene.client)
        guard isWritten else {
            #expect(after == before, text)
            return false
        }
        let moved = after.filter { $0.key.hasPrefix("/moved/") }
        #expect(after.filter { moved[$0.key] == nil }.mapValues(\.value) == expected, text)
        let copies = action == .rename || action == .duplicate ? Array(values.values) : []
        #expect(moved.values.map { Key($0.value) }.sorted() == copies.map { Key($0) }.sorted(), text)
        #expect(Set(after.filter { $0.value.lease != 0 }.keys) == (action == .lease ? named : []), text)
        return true
    }

    /// Presses a key, fills its form and confirms its review. Returns false if neither appears.
    private func submit(_ key: String, _ text: String?, in scene: SelectionScene) async throws -> Bool {
        let bench = scene.bench
        try await scene.enter(key)
        guard bench.model.overlay != nil else { return false }
        if let text {
            bench.press(.control("u"))
            try await scene.enter(text + "\n")
        }
        guard let review = bench.model.overlay as? Review else { return true }
        try await scene.enter(review.proof.map { $0 + "\n" } ?? "y")
        return true
    }

    private static func values(inDump path: String) throws -> [String: [UInt8]] {
        let lines = try String(contentsOfFile: path, encoding: .utf8).split(separator: "\n")
        let records = try lines.compactMap { try JSONSerialization.jsonObject(with: Data($0.utf8)) as? [String: Any] }
        return records.reduce(into: [:]) { values, record in
            if let key = record["key"] as? String { values[key] = (record["value"] as? String).map { Array($0.utf8) } }
        }
    }
}
