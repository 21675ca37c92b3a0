import Base
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckYAML

/// Reads the steps that lessons add to scenarios. `lessons/README.md` describes them.
extension ScenarioParser {
    /// What earlier steps have defined.
    struct LessonState {
        var noted: Set<String> = []
        var commands: Set<String> = []
        var hasSpare = false
        var question: Scenario.Question?
        var isInSolution = false
        /// Refused only in a lesson: the caption of an older scenario may have braces of its own.
        var unknownPlaceholder: ScenarioFailure?
    }

    static let lessonActions = [
        "task", "ask", "reveal", "note", "ctl", "run", "end", "spare", "simulate", "time", "fire",
    ]
    /// Further entries of a step, each with the action that it belongs to.
    static let lessonDetails: KeyValuePairs = [
        "until": "task", "solution": "task", "choices": "ask", "on": "ctl", "input": "ctl", "prints": "ctl", "fails": "ctl", "background": "ctl",
    ]

    mutating func lessonAction(_ key: String, _ entries: [String: YAMLNode], _ place: String) throws(ScenarioFailure) -> Scenario.Action {
        let value = entries[key]!, what = "\(place): \(key)"
        if lesson.isInSolution, ["task", "ask", "reveal"].contains(key) { throw failure(value, "\(what): a solution runs without the learner") }
        switch key {
        case "task": return .task(try task(value, entries, place))
        case "ask":
            lesson.question = try question(value, entries["choices"], what)
            return .ask(lesson.question!)
        case "reveal":
            let answer = try template(value, what)
            guard let question = lesson.question.take() else { throw failure(value, "\(what): no question is open; put an ask before it") }
            if case .texts(let choices) = question.choices, Placeholder.places(in: answer).isEmpty, !choices.contains(answer) {
                throw failure(value, "\(what): \"\(answer)\" is not one of the choices: \(Self.list(choices))")
            }
            return .reveal(answer)
        case "note":
            var notes: [Scenario.Note] = []
            for (name, key, text) in try self.entries(value, what, nil) {
                guard Placeholder(name, picked: picked, noted: []) == nil else { throw failure(key, "\(what): \"\(name)\" has a meaning of its own") }
                notes.append(Scenario.Note(name: name, text: try template(text, what)))
                lesson.noted.insert(name)
            }
            return .note(notes)
        case "ctl": return .ctl(try ctl(value, entries, what))
        case "run":
            guard let script = value.string, !script.allSatisfy(\.isWhitespace) else {
                throw failure(value, "\(what): not a line for the shell")
            }
            checkPlaceholders(script, value, what)
            return .ctl(try details(of: CtlLine(words: [script], isShell: true), entries, what))
        case "end":
            let name = try text(value, what)
            guard lesson.commands.remove(name) != nil else { throw failure(value, "\(what): no command runs as \"\(name)\"; start one with background: \(name)") }
            return .end(name)
        case "time":
            switch try text(value, what) {
            case "slow": return .time(.slow)
            case "normal": return .time(.normal)
            case "hold": return .time(.hold)
            case let speed: throw failure(value, "\(what): \(speed) is not slow, hold or normal")
            }
        case "fire": return .fire(try selector(text(value, what), value, what))
        case "spare": return .spare(try spare(value, what))
        default: return .simulate(try wish(value, what))
        }
    }

    /// A text that may have placeholders.
    mutating func template(_ node: YAMLNode, _ what: String) throws(ScenarioFailure) -> String {
        let text = try text(node, what)
        checkPlaceholders(text, node, what)
        return text
    }

    private mutating func checkPlaceholders(_ text: String, _ node: YAMLNode, _ what: String) {
        guard lesson.unknownPlaceholder == nil, let unknown = Placeholder.places(in: text).first(where: { Placeholder($0.name, picked: picked, noted: lesson.noted) == nil }) else {
            return
        }
        lesson.unknownPlaceholder = failure(node, "\(what): unknown placeholder {{\(unknown.name)}}; known: \(Placeholder.help)")
    }

    /// The entries of any step that concern the console's screen.
    static let screenEntries: [String] = ["view", "panel", "shows"]

    func readScreen(of node: YAMLNode, into step: inout Scenario.Step, _ place: String) throws(ScenarioFailure) {
        if let value = node["view"] { step.view = try view(value, "\(place): view") }
        if let value = node["panel"] {
            let name: String = try text(value, "\(place): panel")
            guard let view = step.view else { throw failure(value, "\(place): panel: needs view in the same step") }
            let known: [String] = LessonPage.View.panels[view.name]?.keys.sorted() ?? []
            guard known.contains(name) else {
                let others: String = known.isEmpty ? "no panel to choose" : Self.list(known)
                throw failure(value, "\(place): panel: unknown panel \"\(name)\"; \(view.name) has \(others)")
            }
            step.view?.panel = name
        }
        guard let value = node["shows"] else { return }
        let items: [YAMLNode] = value.sequence == nil ? [value] : value.items
        for item in items { step.shows.append(try text(item, "\(place): shows")) }
    }

    private func view(_ node: YAMLNode, _ what: String) throws(ScenarioFailure) -> LessonPage.View {
        let words = try text(node, what).split(separator: " ", maxSplits: 1).map(String.init)
        guard LessonPage.View.names.contains(words[0]) else { throw failure(node, "\(what): unknown view \"\(words[0])\"; known: \(Self.list(LessonPage.View.names))") }
        guard words.count == 1 || ["keys", "watch"].contains(words[0]) else { throw failure(node, "\(what): only keys and watch take a key") }
        return LessonPage.View(name: words[0], key: words.dropFirst().first.map { Key($0) })
    }

    private mutating func task(_ value: YAMLNode, _ entries: [String: YAMLNode], _ place: String) throws(ScenarioFailure) -> Scenario.Task {
        let text = try template(value, "\(place): task")
        guard let until = entries["until"] else { throw failure(value, "\(place): task: needs until, the condition that shows that it was done") }
        guard let solution = entries["solution"] else { throw failure(value, "\(place): task: needs solution, the steps that do it for a learner who skips it") }
        var conditions: [Scenario.Condition] = []
        for node in until.sequence == nil ? [until] : until.items { conditions.append(try condition(node, "\(place): until")) }
        guard !conditions.isEmpty else { throw failure(until, "\(place): until: empty") }
        lesson.isInSolution = true
        defer { lesson.isInSolution = false }
        let steps = try steps(solution, "\(place.dropFirst("step ".count)).")
        if let step = steps.first(where: { $0.say != nil }) { throw failure(step.line, "\(place): solution: say would begin a new page; put it behind the task") }
        return Scenario.Task(text: text, until: conditions, solution: steps)
    }

    private mutating func question(_ value: YAMLNode, _ choices: YAMLNode?, _ what: String) throws(ScenarioFailure) -> Scenario.Question {
        let text = try template(value, what)
        guard lesson.question == nil else { throw failure(value, "\(what): the question before has no reveal") }
        guard let choices else { throw failure(value, "\(what): needs choices: a list of answers, or nodes such as followers") }
        guard choices.sequence != nil else { return Scenario.Question(text: text, choices: .nodes(try selector(self.text(choices, what), choices, what))) }
        guard (2...6).contains(choices.items.count) else { throw failure(choices, "\(what): give 2 to 6 choices") }
        var texts: [String] = []
        for choice in choices.items { texts.append(try template(choice, what)) }
        return Scenario.Question(text: text, choices: .texts(texts))
    }

    mutating func ctlCondition(_ node: YAMLNode, _ what: String) throws(ScenarioFailure) -> CtlLine {
        let entries = try entries(node, what, ["ctl", "on", "input", "prints", "fails"])
        return try ctl(node["ctl"]!, Dictionary(uniqueKeysWithValues: entries.map { ($0.key, $0.value) }), what)
    }

    private mutating func ctl(_ value: YAMLNode, _ entries: [String: YAMLNode], _ what: String) throws(ScenarioFailure) -> CtlLine {
        guard let words = CtlLine.words(of: try template(value, what)) else { throw failure(value, "\(what): a quote is not closed") }
        if let reason = CtlLine.obstacle(to: words, folder: "{{folder}}") { throw failure(value, "\(what): \(reason)") }
        return try details(of: CtlLine(words: words), entries, what)
    }

    private mutating func details(of command: CtlLine, _ entries: [String: YAMLNode], _ what: String)
        throws(ScenarioFailure) -> CtlLine
    {
        var line = command
        if let node = entries["on"] {
            let name = try text(node, what)
            line.isForSpare = name == "spare" && !picked.contains(name)
            guard lesson.hasSpare || !line.isForSpare else { throw failure(node, "\(what): no spare node runs; start one with a spare step") }
            if !line.isForSpare { line.nodes = try selector(name, node, what) }
        }
        if let node = entries["input"] {
            guard let input = node.string else { throw failure(node, "\(what): input: not a text") }
            checkPlaceholders(input, node, what)
            line.input = input
        }
        if let node = entries["prints"] { line.prints = try template(node, "\(what) prints") }
        if let node = entries["fails"] { line.fails = try flag(node, "\(what) fails") }
        if let node = entries["background"] {
            line.background = try text(node, "\(what) background")
            guard !line.fails else { throw failure(node, "\(what): a command in the background cannot be expected to fail") }
            guard lesson.commands.insert(line.background!).inserted else { throw failure(node, "\(what): a command runs as \"\(line.background!)\" already") }
        }
        return line
    }

    private mutating func spare(_ node: YAMLNode, _ what: String) throws(ScenarioFailure) -> Scenario.Spare {
        guard !lesson.hasSpare else { throw failure(node, "\(what): a spare node runs already") }
        var spare = Scenario.Spare()
        for (key, _, value) in try entries(node, what, ["from", "tls"]) {
            if key == "tls" { spare.hasTLS = try flag(value, "\(what) tls") } else { spare.snapshot = try text(value, "\(what) from") }
        }
        guard spare.snapshot?.contains("/") != true else { throw failure(node, "\(what): from takes the name of a file in {{folder}}, without a path") }
        lesson.hasSpare = true
        return spare
    }

    private func wish(_ node: YAMLNode, _ what: String) throws(ScenarioFailure) -> SimulationWish {
        _ = try entries(node, what, ["find", "seed"])
        guard let moment = node["find"]?.string.flatMap(SimulationWish.Moment.init) else {
            throw failure(node, "\(what): find must be one of: \(Self.list(SimulationWish.Moment.allCases.map(\.rawValue)))")
        }
        var wish = SimulationWish(moment)
        if let seed = node["seed"] { wish.seed = UInt64(try number(seed, "\(what) seed", 0...1_000_000_000)) }
        return wish
    }

    /// The rules that make each page one thing to read and one thing to do.
    func checkLesson(_ scenario: Scenario) throws(ScenarioFailure) {
        if let unknown = lesson.unknownPlaceholder { throw unknown }
        guard scenario.steps[0].say != nil else { throw failure(scenario.steps[0].line, "a lesson begins with a say") }
        func hasPage(_ step: Scenario.Step) -> Bool {
            switch step.action {
            case .repeated(_, let inner): inner.contains { $0.say != nil || hasPage($0) }
            case .task, .ask: true
            default: false
            }
        }
        var lastQuestion = 0
        for page in scenario.pages {
            for step in page {
                if case .repeated = step.action, hasPage(step) { throw failure(step.line, "a repeat of a lesson cannot have say, task or ask: write the steps out") }
                guard case .ask = step.action else { continue }
                guard step == page.last else { throw failure(step.line, "the answer turns the page, so the step after an ask needs a say") }
                lastQuestion = step.line
            }
            if let second = page.filter(hasPage).dropFirst().first { throw failure(second.line, "a page has one task or question: begin a new one with say") }
        }
        guard lesson.question == nil else { throw failure(lastQuestion, "this question has no reveal") }
    }
}
