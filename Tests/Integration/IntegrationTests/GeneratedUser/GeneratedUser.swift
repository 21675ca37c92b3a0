import Base
import Client
import Foundation

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckWidgets

/// Changes keys through the console while a rival writes the same keys. It decides by the text on the screen alone.
///
/// Its commands are often delayed, and it types ahead while they are. Its window has any size.
final class GeneratedUser {
    private enum Task: CaseIterable { case type, edit, editMany, delete, move, set, copyAcross, undo }

    /// How often each thing happened, so that a test can see that the runs reach the hard cases.
    private(set) var tally: [String: Int] = [:]
    private let bench: ConsoleBench
    let rival: Rival
    private var judge = WriteJudge()
    private var random: SeededGenerator
    private var story: [String] = []
    /// The keys that the present task is about. The rival prefers them.
    private var place = ""
    private var hasGivenUpLease = false
    /// Happens once, while an editor or a review is open.
    private var interruption: (() async throws -> Void)?

    init(seed: UInt64, bench: ConsoleBench, rival: Rival) {
        (random, self.bench, self.rival) = (SeededGenerator(seed: seed), bench, rival)
    }

    var recentStory: String { story.suffix(25).joined(separator: "\n") }
    func note(_ line: String) { story.append(line) }

    /// - Parameter seed: nil: continues the present random sequence.
    func performTask(seed: UInt64? = nil, interruption: (() async throws -> Void)? = nil) async throws {
        if let seed { random = SeededGenerator(seed: seed) }
        self.interruption = interruption
        defer { self.interruption = nil }
        try await judge.skip(rival)
        while judge.keys.count < 5 { try await rivalActs(on: Rival.name(&random)) }
        try await perform(pick(interruption == nil ? Task.allCases + [.undo, .edit] : [.edit, .delete, .move]))
    }

    private func pick<Item>(_ items: [Item]) -> Item { items.randomElement(using: &random)! }

    // MARK: Tasks

    private func perform(_ task: Task) async throws {
        let key = String(pick(judge.keys.keys.sorted()).dropFirst(rival.prefix.count))
        let directory = String(key.prefix(3))
        let size = pick([(40, 10), (60, 16), (80, 24), (80, 24), (120, 36)])
        bench.resize(to: Size(columns: size.0, rows: size.1))
        story.append("— \(task) at \(key), \(size)")
        (place, hasGivenUpLease) = (key, false)
        judge.beginTask()
        let before = judge
        switch task {
        case .type where !key.hasSuffix("list"):
            // No wait: the key, its value and the editor all come late.
            bench.delayCommands()
            type(":go \(rival.prefix)\(key)\neUDy" + rival.token())
            try await settle()
            if bench.screen.contains("Edit ") { bench.press(.control("s")) }
        case .type, .edit, .editMany:
            try await go(to: task == .editMany ? directory : key, then: task == .editMany ? "E" : "v")
            try await editInEditor()
        case .delete: try await go(to: pick([key, directory]), then: "D")
        case .move:
            let (old, new) = pick([
                (key, Rival.directory(&random) + key.dropFirst(3)), (directory, Rival.directory(&random)),
            ])
            try await go(to: old, then: pick(["R", "C"]))
            if bench.screen.contains("Esc") && !isIdle {
                for _ in old { bench.press(KeyPress(.backspace)) }
                type(new + "\n")
            }
        case .set:
            type("/\(rival.prefix) \(pick(["k0", "k1"]))\naS\(rival.token())\n")
        case .copyAcross:
            try await go(to: directory, then: "=")
            if !isIdle { type(rival.prefix + Rival.directory(&random) + "\n") }
            try await settle()
            if isIdle, bench.screen.contains("differ") { type("aB") }
        case .undo: type("U")
        }
        try await finishTask()
        if task == .type, !judge.written.isSubset(of: [rival.prefix + key]) {
            throw WriteJudge.Fault(description: "typed text changed \(judge.written)")
        }
        if task == .undo, !hasGivenUpLease, let name = judge.madePermanent(since: before).first {
            throw WriteJudge.Fault(description: "undo made \(name) permanent without asking")
        }
        if !judge.written.isEmpty { tally["written by \(task)", default: 0] += 1 }
    }

    private func go(to name: String, then keys: String) async throws {
        type(":go \(rival.prefix)\(name)\n" + keys)
        try await settle()
    }

    /// Replaces some of the tokens in the text, and keeps their owners.
    private func editInEditor() async throws {
        guard let (request, content) = bench.editor.take() else { return }
        var text = String(decoding: content, as: UTF8.self)
        judge.see(text)
        for token in WriteJudge.tokens(in: text).sorted().shuffled(using: &random).prefix(pick([1, 3])) {
            text = text.replacingOccurrences(of: token, with: rival.token(""))
        }
        judge.see(text)
        try await maybeRival()
        bench.tell(.editorClosed(request, content: Array(text.utf8), message: nil))
    }

    /// Answers whatever the screen asks, until it shows the keys again.
    private func finishTask() async throws {
        for _ in 0..<60 {
            try await settle()
            let (screen, hints) = (bench.screen, hints)
            if screen.contains("Review: ") && !screen.contains("y yes") {
                try await answerReview()
            } else if screen.contains("y yes") {
                type("y")
            } else if bench.model.screens[KeysScreen.self].editor != nil && bench.model.overlay == nil {
                judge.review = nil
                for _ in 0..<4 { try look(pressing: .control(pick(["y", "t"]))) }
                for _ in 0..<8 { try look(pressing: KeyPress(.pageDown)) }
                bench.press(pick([.control("s"), .control("s"), .control("s"), KeyPress(.escape)]))
            } else if !isIdle {
                bench.press(KeyPress(.escape))
            } else {
                // Leave a search or a comparison, and take the marks off.
                type("*")
                bench.press(KeyPress(.escape))
                type("2")
                // After a search without results, the rest of the typed text has opened another view.
                if bench.model.screens[KeysScreen.self].search != nil { bench.press(KeyPress(.escape)) }
                return
            }
        }
        throw WriteJudge.Fault(description: "the task does not end")
    }

    private func answerReview() async throws {
        var text = ""
        for _ in 0..<500 {
            let lines = bench.screen.split(separator: "\n", omittingEmptySubsequences: false)
            let body = lines.drop { !$0.contains("Review: ") }.dropFirst().dropLast(bench.model.isSmall ? 2 : 3)
            text += body.filter { !$0.contains("and ↵:") }.joined(separator: "\n") + "\n"
            guard bench.screen.contains("▼") else { break }
            bench.press(KeyPress(.pageDown))
        }
        judge.see(text)
        let offered = ["m merge", "t keep", "o overwrite", "w without", "t leave"].filter(hints.contains)
        try await maybeRival()
        // A new history has closed it.
        guard bench.screen.contains("Review: ") else { return }
        if pick(Array(0..<10)) == 0 || hints.contains("Esc close") || hints.contains("r try") {
            return bench.press(KeyPress(.escape))
        }
        guard offered.isEmpty else {
            let choice = pick(offered)
            tally[choice, default: 0] += 1
            if choice == "w without" { hasGivenUpLease = true }
            return type(String(choice.prefix(1)))
        }
        judge.review = text
        type(bench.screen.firstMatch(of: /type (\S+) and ↵/).map { $0.1 + "\n" } ?? "y")
    }

    // MARK: The keyboard, the network and the rival

    private var hints: String { String(bench.screen.split(separator: "\n").last ?? "") }
    /// Only the driver looks at the model, to know when to stop waiting.
    private var isIdle: Bool { bench.model.overlay == nil && bench.model.console.typeAhead == nil }

    private func type(_ text: String) {
        story.append("types \(text.debugDescription)")
        judge.see(text)
        bench.type(text)
    }

    private func look(pressing key: KeyPress) throws {
        judge.see(bench.screen)
        bench.press(key)
    }

    /// Sends the delayed commands, waits for their answers, and judges what was written.
    private func settle() async throws {
        bench.sendDelayedCommands()
        await bench.idle()
        try await bench.wait("the answers") {
            switch bench.model.console.typeAhead?.wait {
            case nil, .escape: bench.model.console.pending.isEmpty
            case .data, .answer, .pause, .completion: false
            }
        }
        try await judge.check(rival)
        judge.see(bench.screen)
    }

    /// The console does not learn of it before the user's next key.
    private func maybeRival() async throws {
        if let interrupt = interruption.take() {
            try await interrupt()
            return try await judge.skip(rival)
        }
        guard pick([true, false]) else { return }
        try await rivalActs(on: pick([place, place, place.prefix(3) + "k1", place.prefix(3) + "k2"]))
    }

    private func rivalActs(on name: String) async throws {
        try await rival.act(on: name, &random)
        try await judge.check(rival)
        let state = judge.keys[rival.prefix + name].map { "\($0.valueText) \($0.lease)" }
        story.append("the rival leaves \(name) as \(state ?? "deleted")")
    }
}
