import Base
import QuarterdeckModel
import QuarterdeckPlatform
import Synchronization

/// The pages of a lesson, and the steps that need a learner or a command.
extension ScenarioRunner {
    /// The pause between two looks at a task. A condition may start a process.
    private static let taskLookMilliseconds = 200
    /// The limit from the end of a solution until its task is done.
    private static let solvedMilliseconds: Int64 = 20_000
    /// The limit until a command in the background prints its expected text.
    private static let printMilliseconds: Int64 = 10_000

    /// Plays the pages before `first` with their solutions, and each later one at the reader's pace.
    func teach(_ reader: LessonReader, from first: Int) async throws {
        let pages = scenario.pages
        var index = 0
        while index < pages.count {
            let isShown = index >= first || state.withLock(\.hasShownPage)
            state.withLock { ($0.isPreparing, $0.hasShownPage) = (!isShown, isShown) }
            reader.begin(page: index + 1, isHidden: !isShown)
            do { try await play(pages[index]) } catch {
                try Task.checkCancellation()
                reader.change { $0.problem = $0.problem ?? "\(error)" }
            }
            let key = isShown ? try await reader.hold() : .next
            if case .answer(let choice) = key { state.withLock { $0.guess = reader.page.question?.choices[choice] } }
            index = max(0, index + (key == .back ? -1 : 1))
        }
    }

    /// Whether the page before can be shown on the cluster as it is now.
    package func canTurnBack(from page: LessonPage) -> Bool {
        let pages = scenario.pages
        return page.number > 1 && [.held, .question].contains(page.status) && pages[page.number - 2...page.number - 1].joined().allSatisfy(\.isPassive)
    }

    // MARK: Tasks and questions

    func perform(_ task: Scenario.Task) async throws -> String {
        mark()
        var checks: [() async throws -> Bool] = []
        for condition in task.until { checks.append(try await check(condition)) }
        func isDone() async throws -> Bool {
            for check in checks where try await !check() { return false }
            return true
        }
        let shown = LessonPage.Task(text: try await expanded(task.text), command: try await commandLine(of: task))
        reader?.change { $0.task = shown }
        var isSolved = false
        if let reader, !state.withLock(\.isPreparing) {
            reader.change { $0.status = .task }
            while !isSolved, reader.takeKey() == nil {
                isSolved = try await isDone()
                if !isSolved { try await Task.sleep(for: .milliseconds(Self.taskLookMilliseconds)) }
            }
            reader.change { $0.status = .working(nil) }
        } else if try await isDone() {
            throw Failure("the task is done before the learner has begun: its condition holds already")
        }
        if !isSolved {
            for step in task.solution { _ = try await perform(step.action) }
            try await until("until the task is done", Self.solvedMilliseconds, isDone)
        }
        reader?.change { $0.task?.isDone = true }
        return "done: \(shown.text)"
    }

    /// A task that one command solves can be done in another terminal, too.
    private func commandLine(of task: Scenario.Task) async throws -> String? {
        guard task.solution.count == 1, case .ctl(let line) = task.solution[0].action, !line.isShell,
            line.input == nil, line.nodes == nil, !line.isForSpare
        else { return nil }
        return ctlCommand + " " + ShellText.line(try await words(of: line))
    }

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
        let (command, _) = try await command(line), wanted = try await expanded(line.prints ?? "")
        return Self.surprise(in: try await processes.run(command), line, wanted) == nil
    }

    private static func surprise(in result: LessonProcesses.Result, _ line: CtlLine, _ wanted: String) -> String? {
        if result.hasFailed != line.fails { return line.fails ? "the command was expected to fail" : "the command failed" }
        return wanted.isEmpty || result.lines.joined(separator: " ").contains(wanted) ? nil : "the command was expected to print \"\(wanted)\""
    }

    /// Without blank lines, and without the line of JSON in which etcdctl logs an error before it prints it.
    private static func readable(_ lines: [String]) -> [String] { lines.filter { !$0.isEmpty && !$0.hasPrefix(#"{"level":"#) } }

    private func words(of line: CtlLine) async throws -> [String] {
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

    private func command(_ line: CtlLine) async throws -> (LessonProcesses.Command, shown: [String]) {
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
        let command = LessonProcesses.Command(arguments, input: input)
        return (command, [first] + (input ?? "").split(separator: "\n").map { "> \($0)" })
    }
}
