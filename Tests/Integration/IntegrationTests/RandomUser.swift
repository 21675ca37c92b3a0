import Base
import Client

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// Presses keys at random in Keys, Watch, Leases and Access while another client writes.
///
/// It does not know what a key does. It judges by the text on the screen and by what the other client reads.
final class RandomUser {
    enum Step: Sendable {
        case press(KeyPress)
        /// Waits for the value of the selected key, as a user does before an edit.
        case look
        case otherPuts(String)
        case otherDeletes(String)
    }

    private struct Stored: Equatable {
        var value: [UInt8]
        var lease: LeaseID
    }

    private typealias Keys = [Key: Stored]
    private typealias Mismatch = WriteJudge.Fault

    private static let views: Set<ViewID> = [.keys, .watch, .leases, .access]
    /// These use files, other clusters or other logins.
    private static let avoided: Set<String> = [
        "export-keys", "import-keys", "compare-keys", "bookmarks", "save-stream", "log-in", "authentication", "command",
        "quit", "quit-view", "edit-in-editor", "edit-together", "save-screen",
    ]
    private static let names = ["ant", "bee", "cat"].flatMap { ["/r/\($0)/log", "/r/\($0)/size"] }

    /// Single keys, and runs of keys that reach a write more often than chance would.
    static func steps(count: Int, _ random: inout SeededGenerator) -> [Step] {
        let runs = [
            "2", "2", "\u{1b}2", "\u{1b}2", "\u{1b}\u{1b}y2", "3", "7", "8", "j", "j", "jj", "k", "h", "l", "l", "g",
            "G", "\n", "\t", "\t", "\u{1b}",
            "\u{1b}", " ", "*", "a", "Sv\ny", "o", "t", "m", "s", "z", "n", "w", "d", "[", "]", "+", "\u{1b}", "/log\n",
            "y", "m\u{13}", "r",
            "U", "U", "U", "Uy", "D", "Dy", "Dant\n", "ex\u{13}", "ex\u{13}", "ex", "\u{13}", "Anew\nv\u{13}",
            "Rx\ny", "Cx\ny", "tjRy", "By", "L1h\ny", "Arole\ny", "a/r/\n", "E", "T",
        ]
        var steps: [Step] = []
        while steps.count < count {
            let name = names.randomElement(using: &random) ?? ""
            switch Int.random(in: 0..<24, using: &random) {
            case 0..<2: steps.append(.otherPuts(name))
            case 2: steps.append(.otherDeletes(name))
            default:
                let run = runs.randomElement(using: &random) ?? ""
                if run.first == "e" || run.first?.isUppercase == true { steps.append(.look) }
                let codes: [Character: KeyPress] = [
                    "\n": KeyPress(.enter), "\t": KeyPress(.tab), "\u{1b}": KeyPress(.escape), "\u{13}": .control("s"),
                ]
                steps += run.map { .press(codes[$0] ?? KeyPress($0)) }
            }
        }
        return steps
    }

    private let bench: ConsoleBench
    private let other: EtcdClient
    private var keys: Keys = [:]
    /// Values of the other client that no screen has shown yet.
    private var unseen: [Key: String] = [:]
    /// All keys before and after the write of each undo entry.
    private var writes: [RequestID: (before: Keys, after: Keys)] = [:]
    private var otherWrites = 0
    private(set) var counts = (presses: 0, writes: 0, undos: 0)

    /// The run deletes all keys of the cluster.
    init(endpoint: String) throws {
        bench = try ConsoleBench([endpoint], mode: .readWrite)
        other = try EtcdClient(endpoints: [endpoint])
    }

    /// - Returns: the first broken rule, or nil.
    func play(_ steps: [Step]) async -> String? {
        var failure: String?
        do {
            _ = try await other.delete(DeleteCommand(.prefix(Key([]))))
            for name in Self.names { try await take(.otherPuts(name)) }
            bench.type("2:go \(Self.names[0])\n")
            try await settle("the first key") { bench.model.screens[KeysScreen.self].value.current != nil }
            for step in steps { try await take(step) }
        } catch {
            failure = "\(error)"
        }
        await bench.end()
        await other.close()
        return failure
    }

    private func settle(_ what: String, _ condition: () -> Bool) async throws {
        let deadline = ContinuousClock.now + .seconds(30)
        while true {
            bench.pump()
            if condition() { return }
            guard ContinuousClock.now < deadline else { throw Mismatch(description: "no \(what):\n\(bench.screen)") }
            try await Task.sleep(for: .milliseconds(2))
        }
    }

    private func stored() async throws -> Keys {
        let kvs = try await other.range(RangeQuery(.prefix(Key([])))).kvs
        return Dictionary(uniqueKeysWithValues: kvs.map { ($0.path, Stored(value: $0.value, lease: $0.lease)) })
    }

    private func take(_ step: Step) async throws {
        switch step {
        case .press(let key): try await press(key)
        case .look:
            try await settle("value") {
                let state = bench.model.screens[KeysScreen.self]
                if case .loading = state.value.content { return false }
                return bench.model.screen != .keys || state.previewDue == nil && state.directory?.request == nil
            }
        case .otherPuts(let name):
            otherWrites += 1
            let text = "o\(otherWrites)o"
            try await other.put(name, text)
            keys[Key(name)] = Stored(value: Array(text.utf8), lease: 0)
            unseen[Key(name)] = text
        case .otherDeletes(let name):
            _ = try await other.delete(DeleteCommand(.single(Key(name))))
            keys[Key(name)] = nil
            unseen[Key(name)] = nil
        }
    }

    private func isAvoided(_ key: KeyPress) -> Bool {
        let model = bench.model
        let isTyping = model.overlay is Form || model.overlay is Confirmation || model.contexts == [.editor]
        guard !isTyping, let entry = Catalogue.entry(for: key, in: model.contexts) else { return false }
        if case .view(let view) = entry.verb { return !Self.views.contains(view) }
        return Self.avoided.contains(entry.name)
    }

    /// The screen as text. It also checks the drawing.
    private func look() throws -> String {
        let audit = DrawingAudit()
        let screen = drawing(of: bench.model, audit: audit).lines.joined(separator: "\n")
        if let fault = audit.faults.first { throw Mismatch(description: "\(fault)\n\(screen)") }
        unseen = unseen.filter { !screen.contains($0.value) }
        return screen
    }

    private func press(_ key: KeyPress) async throws {
        guard !isAvoided(key) else { return }
        if !Self.views.contains(bench.model.screen) { bench.type("2") }
        let screen = try look()
        let (before, entry, wasAsked) = (keys, bench.model.console.undo.last, bench.model.overlay != nil)
        counts.presses += 1
        bench.press(key)
        try await settle("answer") {
            if case .data? = bench.model.console.typeAhead?.wait { return false }
            return bench.model.console.pending.isEmpty
                && (bench.model.overlay as? Confirmation)?.question.waitsFor == nil
        }
        keys = try await stored()
        let changed = Set(before.keys).union(keys.keys).filter { before[$0] != keys[$0] }
        func require(_ holds: Bool, _ rule: String) throws {
            if holds { return }
            let names = changed.sorted().map { Format.text($0) }
            throw Mismatch(description: "\(rule): \(key.label) changed \(names)\n\(screen)\n\(bench.screen)")
        }
        let history = bench.model.console.undo.entries
        let isUndone = entry.map { old in !history.contains { $0.id == old.id } } ?? false
        if isUndone, key == KeyPress("U"), let write = entry.flatMap({ writes[$0.id] }) {
            let own = Set(write.before.keys).union(write.after.keys).filter { write.before[$0] != write.after[$0] }
            try require(changed.isSubset(of: own), "undo changed a key of another write")
            for name in own where before[name] == write.after[name] {
                // A lease may have ended since.
                try require(keys[name]?.value == write.before[name]?.value, "undo did not give the state before")
            }
            counts.undos += 1
        } else if let newest = history.last, newest.id.number > entry?.id.number ?? 0 {
            writes[newest.id] = (before, keys)
            counts.writes += 1
        } else {
            let isUndo = isUndone || history.last?.obstacle != nil
            try require(changed.isEmpty || isUndo, "a write left no entry for undo")
        }
        guard !changed.isEmpty else { return }
        try require(wasAsked || key == .control("s") || key.label.first?.isUppercase == true, "a key for looking wrote")
        try require(bench.model.console.toast != nil, "a write has no receipt")
        for name in changed where unseen[name] != nil {
            // A deletion, a move and a lease name their keys in a question. Only a new value needs the old one shown.
            let isKept = keys[name]?.value == before[name]?.value
            try require(isKept || wasAsked, "the other client's value is gone without being shown")
            if !isKept { unseen[name] = nil }
        }
    }
}
