import Base
import Client
import Foundation
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckTestProgram
@testable import QuarterdeckWidgets

/// A console in one state of Keys, on generated keys. Plain reads give the keys that its screen names.
struct SelectionScene {
    enum State: CaseIterable {
        case now, past, comparison, replacedFile, snapshot, deleted, filtered, filteredPast, cut, narrowed, empty
    }

    enum Choice: CaseIterable { case key, directory, markedDirectory, all }

    typealias Keys = [String: KeyValue]

    let bench: ConsoleBench
    let client: EtcdClient
    let state: State
    /// The values that the list stands for.
    private(set) var source: Keys = [:]
    /// The names that the list has.
    private var listed: Set<String> = []

    var keys: KeysState { bench.model.screens[KeysScreen.self] }

    static func read(_ client: EtcdClient, at revision: Revision = .zero) async throws -> Keys {
        let kvs = try await client.range(RangeQuery(.prefix(Key("/")), revision: revision)).kvs
        return Dictionary(uniqueKeysWithValues: kvs.map { (Format.text($0.key), $0) })
    }

    /// Replaces the file, as a nightly backup does.
    static func saveSnapshot(_ client: EtcdClient, to file: String) async throws {
        var data = Data()
        for try await piece in client.snapshot() { data += piece.bytes }
        try data.write(to: URL(filePath: file), options: .atomic)
    }

    /// Puts and deletes keys in three directories. Each directory keeps a key of each word.
    /// - Returns: the revision after it.
    @discardableResult
    private static func churn(_ client: EtcdClient, _ random: inout SeededGenerator) async throws -> Revision {
        var operations: [Transaction.Operation] = []
        for directory in ["a", "b", "c"] {
            // The second word has the letters of the first.
            for word in ["tmp", "template"] {
                let gone = Int.random(in: 0..<4, using: &random)
                for number in 0..<4 {
                    let key = "/\(directory)/\(word)\(number)"
                    if number == gone {
                        operations.append(.delete(DeleteCommand(.single(Key(key)))))
                    } else if Int.random(in: 0..<4, using: &random) > 0 || number == (gone + 1) % 4 {
                        operations.append(.put(PutCommand(key, "\(random.next())")))
                    }
                }
            }
        }
        return try await client.txn(Transaction(then: operations)).header.revision
    }

    init(_ state: State, at endpoint: String, file: String, _ random: inout SeededGenerator) async throws {
        self.state = state
        let client = try EtcdClient(endpoints: [endpoint])
        self.client = client
        _ = try await client.delete(DeleteCommand(.prefix(Key("/"))))
        _ = try await client.compact(try await Self.churn(client, &random))
        let first = try await Self.read(client)
        func save() async throws { try await Self.saveSnapshot(client, to: file) }
        if state == .replacedFile { try await save() }
        let revision = try await Self.churn(client, &random)
        let old = try await Self.read(client)
        if state == .snapshot { try await save() }
        bench = state == .snapshot ? ConsoleBench(file: file) : try ConsoleBench([endpoint], mode: .readWrite)
        bench.type("2")
        try await bench.wait("the cluster") { bench.model.cluster.revision != nil && keys.following == .live }
        if state == .replacedFile {
            try await enter("g=\(file)\n")
            bench.press(KeyPress(.escape))
            try await save()
        }
        if state == .narrowed {
            try await enter(":go /a/\n")
            bench.tell(.keysBehind)
            try await bench.wait("the narrowed watch") { keys.watch.narrowing?.ranges != nil }
        }
        var newest = try await Self.churn(client, &random)
        for hundred in 0..<(state == .cut ? 11 : 0) {
            let puts = (0..<100).map { Transaction.Operation.put(PutCommand("/b/tmp-\(hundred)-\($0)", "v")) }
            newest = try await client.txn(Transaction(then: puts)).header.revision
        }
        if state != .narrowed, state != .snapshot {
            try await bench.wait("the last write") { keys.watch.revision >= newest }
        }
        let now = try await Self.read(client)
        source = [.past, .comparison, .replacedFile, .snapshot, .filteredPast].contains(state) ? old : now
        listed = Set(source.keys)
        switch state {
        case .now, .snapshot, .narrowed: break
        case .past, .filteredPast: try await enter("b\(revision.rawValue)\n")
        case .comparison, .replacedFile:
            try await enter("g=\(state == .comparison ? "\(revision.rawValue)" : file)\n")
            listed = Set(old.keys).union(now.keys).filter { old[$0]?.value != now[$0]?.value }
        case .deleted:
            try await enter("i")
            source = first.merging(old) { $1 }.filter { now[$0.key] == nil }
            listed = Set(source.keys)
        case .filtered, .cut, .empty: break
        }
        if [.filtered, .filteredPast, .cut, .empty].contains(state) {
            // No key has the second word, but many have its letters.
            let word = state == .empty ? "tpl" : "tmp"
            try await enter("/\(word)\n")
            listed = listed.filter { $0.contains(word) }
        }
    }

    /// Types, and waits until no action would have to wait.
    func enter(_ text: String) async throws {
        bench.type(text)
        try await bench.wait("the end of \(text)") {
            let awaited = KeysScreen.seen(in: bench.model).awaited(by: .own(OwnVerb(KeysVerb.delete)))
            let console = bench.model.console
            return awaited == nil && console.typeAhead == nil && console.pending.isEmpty && !keys.isListGrowing
        }
    }

    /// - Returns: the keys that the screen names afterwards.
    func choose(_ choice: Choice, _ random: inout SeededGenerator) async throws -> Set<String> {
        // A key that waits for the tree and is then refused holds the keyboard until Esc.
        try await enter("")
        if choice == .all {
            try await enter("a")
            if !keys.showsTree { return listed }
        } else {
            if keys.search != nil, choice != .key { try await enter("s") }
            if keys.search == nil, choice == .key { try await enter("z") }
            try await enter("g")
            var steps = Int.random(in: 1...6, using: &random)
            for _ in 0..<40 where steps > 0 {
                try await enter("j")
                if keys.selectedRow?.isDirectory == (choice != .key) { steps -= 1 }
            }
            if choice != .key, keys.selectedRow?.isDirectory == false { try await enter("h") }
        }
        guard let row = keys.selectedRow else { return [] }
        let path = Format.text(row.path)
        if choice == .markedDirectory { try await enter(" ") }
        return row.isDirectory ? listed.filter { $0.hasPrefix(path) } : [path]
    }
}
