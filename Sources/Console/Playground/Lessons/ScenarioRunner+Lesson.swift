import Base
import QuarterdeckModel
import QuarterdeckPlatform
import Synchronization

/// The pages of a lesson, and the steps that need a learner or a command.
extension ScenarioRunner {
    /// The limit until a command in the background prints its expected text.
    private static let printMilliseconds: Int64 = 10_000

    /// Plays the pages before `start` with their solutions, and each later one at the reader's pace.
    /// - Parameter startOver: replaces the cluster and cancels this task. nil: the page shows each failure.
    func teach(_ reader: LessonReader, from start: LessonStart, startOver: ((LessonStart) -> Void)?) async throws {
        let pages = scenario.pages
        var index = 0
        var left: Checkpoint?
        state.withLock { $0.mayStartOver = startOver != nil }
        while index < pages.count {
            let isFirst = left == nil && index >= start.page
            let isShown = isFirst || left != nil
            state.withLock { ($0.isPreparing, $0.recovery) = (!isShown, isFirst ? start.recovery : nil) }
            reader.begin(page: index + 1, isHidden: !isShown)
            if isFirst, start.recovery != nil { reader.change { $0.notes = [Self.startOverNote] } }
            if let problem = try await play(pages[index], after: left) ?? reader.page.problem {
                if let startOver, state.withLock({ $0.mayStartOver && $0.hasLearnerActed }) {
                    reader.change { ($0.status, $0.problem) = (.preparing, nil) }
                    startOver(LessonStart(page: index, recovery: state.withLock(\.recovery) ?? .page))
                    while true { try await Task.sleep(for: .seconds(60)) }
                }
                // The learner did not cause it, so another cluster would fail in the same way.
                state.withLock { $0.mayStartOver = false }
                reader.change { $0.problem = $0.problem ?? problem }
            }
            var key = LessonControl.next
            if isShown {
                left = await checkpoint()
                state.withLock { $0.hasLearnerActed = true }
                key = try await reader.hold()
            }
            if case .answer(let choice) = key { state.withLock { $0.guess = reader.page.question?.choices[choice] } }
            index = max(0, index + (key == .back ? -1 : 1))
        }
    }

    private static let startOverNote = "This step could not continue on the changed cluster, so it runs on a new one."

    /// - Parameter left: the state in which the page before has left the nodes.
    /// - Returns: the reason why a step has failed.
    private func play(_ page: [Scenario.Step], after left: Checkpoint?) async throws -> String? {
        do {
            if let left {
                try await restore(left)
                // The page explains the lesson's own election, and not those that the learner has caused since.
                if let leader = left.leader, let now = stage.views().agreedLeader, now.id == leader.id {
                    state.withLock { $0.explainedTerm = (leader.term, now.term) }
                }
            }
            try await play(page)
            return nil
        } catch {
            try Task.checkCancellation()
            return "\(error)"
        }
    }

    /// Whether the page before can be shown on the cluster as it is now.
    package func canTurnBack(from page: LessonPage) -> Bool {
        let pages = scenario.pages
        return page.number > 1 && [.held, .question].contains(page.status) && pages[page.number - 2...page.number - 1].joined().allSatisfy(\.isPassive)
    }

    // MARK: Questions

    func ask(_ question: Scenario.Question) async throws -> String {
        var choices: [String] = []
        switch question.choices {
        case .nodes(let nodes): choices = try await resolve(nodes).map(name)
        case .texts(let texts): for text in texts { choices.append(try await expanded(text)) }
        }
        let shown = LessonPage.Question(text: try await expanded(question.text), choices: choices)
        state.withLock { ($0.choices, $0.guess) = (choices, nil) }
        reader?.change { $0.question = shown }
        return "\(shown.text) \(choices.joined(separator: " | "))"
    }

    func reveal(_ text: String) async throws -> String {
        let answer = try await expanded(text), (choices, guess) = state.withLock { ($0.choices, $0.guess) }
        reader?.change { $0.outcome = LessonPage.Outcome(guess: guess, answer: answer) }
        guard choices.contains(answer) else { throw Failure("the answer, \(answer), was not among the choices") }
        return answer
    }

    // MARK: Commands

    func perform(_ line: CtlLine) async throws -> String {
        let (command, shown) = try await command(line)
        for text in shown { reader?.add(.command(text)) }
        let wanted = try await expanded(line.prints ?? "")
        guard let name = line.background else {
            let result = try await processes.run(command), output = Self.readable(result.lines)
            for text in output { reader?.add(.output(text)) }
            state.withLock { $0.output = output.joined(separator: " ") }
            if let reason = Self.surprise(in: result, line, wanted) { throw Failure(reason + ": " + (output.last ?? "no output")) }
            return (shown + output).joined(separator: " | ")
        }
        // An earlier command of this name may have printed its own text.
        await processes.kill(name)
        state.withLock { _ = $0.printed.remove(name) }
        let process = try await processes.start(command, as: name) { [weak self] text in
            for text in Self.readable([text]) { self?.reader?.add(.output("\(name): \(text)")) }
            self?.state.withLock { if text.contains(wanted) { $0.printed.insert(name) } }
        }
        try await until("until \(name) prints \"\(wanted)\"", Self.printMilliseconds) {
            guard process.end == nil else { throw Failure("\(name) has ended") }
            return line.prints == nil || self.state.withLock { $0.printed.remove(name) != nil }
        }
        return "\(name) runs: \(shown[0])"
    }

    func endsAsExpected(_ line: CtlLine) async throws -> Bool {
        var command = try await command(line).0
        command.name = "lesson"
        let wanted = try await expanded(line.prints ?? "")
        return Self.surprise(in: try await processes.run(command), line, wanted) == nil
    }

    private static func surprise(in result: LessonProcesses.Result, _ line: CtlLine, _ wanted: String) -> String? {
        if result.hasFailed != line.fails { return line.fails ? "the command was expected to fail" : "the command failed" }
        return wanted.isEmpty || result.lines.joined(separator: " ").contains(wanted) ? nil : "the command was expected to print \"\(wanted)\""
    }

    /// Without blank lines, and without the line of JSON in which etcdctl logs an error before it prints it.
    private static func readable(_ lines: [String]) -> [String] { lines.filter { !$0.isEmpty && !$0.hasPrefix(#"{"level":"#) } }

    func words(of line: CtlLine) async throws -> [String] {
        var words: [String] = []
        for word in line.words { words.append(try await expanded(word)) }
        return words
    }

    /// A line for the shell gets all nodes, unless it names some.
    private func shellCommand(_ line: CtlLine) async throws -> (LessonProcesses.Command, shown: [String]) {
        let script = try await expanded(line.words[0], quote: ShellText.word)
        let targets = try await resolve(line.nodes ?? .all)
        let endpoints = stage.nodes.filter { targets.contains($0.id) }.map(\.clientEndpoint)
        var command = LessonProcesses.Command([script])
        command.shellEndpoints = line.isForSpare ? processes.spareURL : endpoints.joined(separator: ",")
        if let input = line.input { command.input = try await expanded(input) }
        return (command, ["$ " + script.split(whereSeparator: \.isNewline).joined(separator: "; ")])
    }

    func command(_ line: CtlLine) async throws -> (LessonProcesses.Command, shown: [String]) {
        if line.isShell { return try await shellCommand(line) }
        let words = try await words(of: line), folder = try processes.folder()
        // Again, since a placeholder may have brought a flag.
        if let reason = CtlLine.obstacle(to: words, folder: folder) { throw Failure(reason) }
        var targets = stage.views().agreedLeader.map { [$0.id] } ?? stage.nodes.map(\.id), place = line.isForSpare ? "spare" : nil
        if let nodes = line.nodes {
            targets = try await resolve(nodes)
            place = targets.map(name).joined(separator: ",")
        }
        let endpoints = line.isForSpare ? [processes.spareURL ?? ""] : stage.nodes.filter { targets.contains($0.id) }.map(\.clientEndpoint)
        var input = line.input
        // Each of the three lists of a transaction ends with a blank line, and YAML drops the last ones.
        if let text = input { input = try await expanded(text) + (words[0] == "txn" ? "\n\n\n" : "") }
        let typed = ShellText.line(words.map { $0.replacing(folder + "/", with: "") })
        let first = (line.background.map { "\($0) " } ?? "") + "$ etcdctl \(typed)" + (place.map { " (at \($0))" } ?? "")
        let arguments = ["ctl", "--endpoints=" + endpoints.joined(separator: ",")] + words
        var command = LessonProcesses.Command(arguments, input: input)
        command.name = line.background ?? "etcdctl"
        return (command, [first] + (input ?? "").split(separator: "\n").map { "> \($0)" })
    }
}
