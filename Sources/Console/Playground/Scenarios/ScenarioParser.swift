import Base
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckYAML

/// The error in a scenario file, in one line: the place, the problem and the allowed values.
package struct ScenarioFailure: Error, Hashable, CustomStringConvertible {
    package var description: String
}

/// Reads scenario files. `scenarios/README.md` describes the format. Everything else is refused.
package struct ScenarioParser {
    /// The path of the file, for messages.
    private let file: String
    private(set) var picked: Set<String> = []
    var lesson = LessonState()
    private var nodes = 3
    private var hasChangedMembers = false
    /// The number of nodes for a phrase. 0: it is not known, so that "three nodes" cannot be translated.
    private var knownCount: Int { hasChangedMembers ? 0 : nodes }

    private init(file: String) { self.file = file }

    /// - Parameter file: its path, for messages. The last part without `.yaml` is the scenario's name.
    package static func parse(_ text: String, file: String) throws(ScenarioFailure) -> Scenario {
        var parser = ScenarioParser(file: file)
        let root: YAMLNode?
        do { root = try YAMLFile.compose(text) } catch { throw ScenarioFailure(description: error.described(in: file)) }
        guard let root else { throw ScenarioFailure(description: "\(file): empty") }
        return try parser.scenario(root)
    }

    private static let parts = ["title", "description", "nodes", "options", "steps"]

    /// Whether a file is a scenario, perhaps one with errors. The folder may belong to another project.
    package static func isScenario(_ text: String) -> Bool {
        if (try? parse(text, file: "")) != nil { return true }
        let names = YAMLFile.names(text)
        return names.top.contains("steps") && (names.top.contains("title") || names.top.isSubset(of: parts)) && !names.below.isDisjoint(with: ["say"] + actions)
    }

    // MARK: Pieces

    func failure(_ line: Int, _ text: String) -> ScenarioFailure { ScenarioFailure(description: "\(file):\(line): \(text)") }
    func failure(_ node: YAMLNode, _ text: String) -> ScenarioFailure { failure(node.mark.line, text) }
    static func list(_ words: some Sequence<String>) -> String { words.joined(separator: ", ") }

    /// The entries of a mapping in the file's order. Each name must be known and unique.
    func entries(_ node: YAMLNode, _ what: String, _ known: [String]?) throws(ScenarioFailure) -> [(key: String, name: YAMLNode, value: YAMLNode)] {
        guard case .mapping(let mapping) = node else { throw failure(node, "\(what): not a mapping of names and values") }
        var found: [(key: String, name: YAMLNode, value: YAMLNode)] = []
        for (name, value) in mapping {
            guard case .scalar(let scalar) = name else { throw failure(name, "\(what): a name must be a word") }
            let key = scalar.string
            if let known, !known.contains(key) { throw failure(name, "\(what): unknown entry \"\(key)\"; known: \(ScenarioParser.list(known))") }
            found.append((key, name, value))
        }
        return found
    }

    func text(_ node: YAMLNode, _ what: String) throws(ScenarioFailure) -> String {
        guard case .scalar(let scalar) = node else { throw failure(node, "\(what): not a text") }
        let text = scalar.string.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        guard !text.isEmpty else { throw failure(node, "\(what): empty") }
        return text
    }

    func number(_ node: YAMLNode, _ what: String, _ range: ClosedRange<Int>) throws(ScenarioFailure) -> Int {
        let text = try text(node, what)
        guard let number = Int(text.filter { $0 != "_" }), range.contains(number) else {
            throw failure(node, "\(what): \(text) is not a whole number from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }

    func flag(_ node: YAMLNode, _ what: String) throws(ScenarioFailure) -> Bool {
        switch try text(node, what) {
        case "true", "yes": return true
        case "false", "no": return false
        case let text: throw failure(node, "\(what): \(text) is neither true nor false")
        }
    }

    /// Reads a time of ten minutes at most, in milliseconds. A scenario that waits longer than that hangs.
    private func duration(_ node: YAMLNode, _ what: String) throws(ScenarioFailure) -> Int64 {
        let text = try text(node, what)
        guard let milliseconds = ScenarioParser.milliseconds(text), milliseconds > 0, milliseconds <= 600_000 else {
            throw failure(node, "\(what): \(text) is not a time like 300ms, 1.5s or 1m, of at most 10m")
        }
        return milliseconds
    }

    private static func span(_ text: String) -> TimeSpan? { TimeSpan(goDuration: text).flatMap { $0 >= .zero ? $0 : nil } }
    private static func milliseconds(_ text: String) -> Int64? {
        span(text).map { $0.nanoseconds / 1_000_000 + ($0.nanoseconds % 1_000_000 >= 500_000 ? 1 : 0) }
    }

    // MARK: The file

    private mutating func scenario(_ root: YAMLNode) throws(ScenarioFailure) -> Scenario {
        var scenario = Scenario(name: ScenarioParser.name(of: file), title: "", description: "", nodes: 3, steps: [])
        let entries = try entries(root, "a scenario", ScenarioParser.parts)
        for entry in entries where entry.key == "nodes" {
            scenario.nodes = try number(entry.value, "nodes", 1...7)
            guard [1, 3, 5, 7].contains(scenario.nodes) else { throw failure(entry.value, "nodes: \(scenario.nodes) is not 1, 3, 5 or 7") }
        }
        nodes = scenario.nodes
        for entry in entries {
            switch entry.key {
            case "title": scenario.title = try text(entry.value, "title")
            case "description": scenario.description = try text(entry.value, "description")
            case "options": scenario.options = try options(entry.value)
            case "steps": scenario.steps = try steps(entry.value, "")
            default: break
            }
        }
        guard !scenario.title.isEmpty else { throw failure(root, "no title") }
        guard !scenario.steps.isEmpty else { throw failure(root, "no steps") }
        if scenario.isLesson { try checkLesson(scenario) }
        return scenario
    }

    package static func name(of file: String) -> String {
        let name = file.fileName
        return name.hasSuffix(".yaml") ? String(name.dropLast(5)) : name
    }

    private func options(_ node: YAMLNode) throws(ScenarioFailure) -> Scenario.NodeOptions {
        var options = Scenario.NodeOptions()
        for (key, _, value) in try entries(node, "options", ["snapshot-count", "catch-up-entries", "heartbeat-interval", "election-timeout", "quota-backend-bytes"]) {
            switch key {
            case "snapshot-count": options.snapshotCount = try number(value, key, 1...1_000_000)
            case "catch-up-entries": options.catchUpEntries = try number(value, key, 1...1_000_000)
            case "quota-backend-bytes": options.quotaBytes = Int64(try number(value, key, 1...8 << 30))
            case "heartbeat-interval": options.heartbeatMilliseconds = Int(try duration(value, key))
            default: options.electionMilliseconds = Int(try duration(value, key))
            }
        }
        let heartbeat = options.heartbeatMilliseconds ?? PlaygroundOptions().heartbeatMilliseconds
        guard options.electionMilliseconds ?? PlaygroundOptions().electionMilliseconds >= 5 * heartbeat else {
            throw failure(node, "options: election-timeout must be at least 5 times heartbeat-interval (\(heartbeat)ms)")
        }
        return options
    }

    // MARK: Steps

    /// A limit for nested repeats.
    private static let maxDepth = 8

    mutating func steps(_ node: YAMLNode, _ place: String) throws(ScenarioFailure) -> [Scenario.Step] {
        guard case .sequence(let sequence) = node else { throw failure(node, "steps: not a list") }
        guard !sequence.isEmpty else { throw failure(node, "steps: empty") }
        guard place.count(where: { $0 == "." }) < ScenarioParser.maxDepth else { throw failure(node, "steps: nested too deeply") }
        var steps: [Scenario.Step] = []
        for (index, node) in sequence.enumerated() { steps.append(try step(node, "step \(place)\(index + 1)")) }
        return steps
    }

    private static let actions = ["pick", "load", "fault", "heal", "restart", "lead", "put", "compact", "wait", "hold", "pause", "repeat", "expect"] + lessonActions

    private mutating func step(_ node: YAMLNode, _ place: String) throws(ScenarioFailure) -> Scenario.Step {
        let details: [String] = ScenarioParser.screenEntries + ScenarioParser.lessonDetails.map(\.key)
        let entries = try entries(node, place, ["say", "for", "times"] + ScenarioParser.actions + details)
        let actions = entries.filter { ScenarioParser.actions.contains($0.key) }
        guard actions.count <= 1 else {
            throw failure(actions[1].name, "\(place): does two things, \(actions[0].key) and \(actions[1].key); make it two steps")
        }
        var step = Scenario.Step(say: nil, action: .say, line: node.mark.line)
        if let say = entries.first(where: { $0.key == "say" }) { step.say = try template(say.value, "\(place): say") }
        try readScreen(of: node, into: &step, place)
        guard let action = actions.first else {
            guard step.say != nil || step.view != nil else { throw failure(node, "\(place): nothing to do; one of: say, \(ScenarioParser.list(ScenarioParser.actions))") }
            if let extra = entries.first(where: { $0.key != "say" && !ScenarioParser.screenEntries.contains($0.key) }) {
                throw failure(extra.name, "\(place): \"\(extra.key)\" belongs to another kind of step")
            }
            return step
        }
        for (key, owner) in [("for", "fault"), ("times", "put")] + ScenarioParser.lessonDetails.map({ ($0.key, $0.value) }) {
            guard let extra = entries.first(where: { $0.key == key }) else { continue }
            guard action.key == owner || action.key == "run" && owner == "ctl" else {
                throw failure(extra.name, "\(place): \"\(key)\" only goes with \(owner)")
            }
        }
        let what = "\(place): \(action.key)"
        let value = action.value
        switch action.key {
        case "pick": step.action = .pick(try picks(value, what))
        case "load": step.action = .load(try load(value, what))
        case "fault":
            var milliseconds: Int64?
            if let span = entries.first(where: { $0.key == "for" }) { milliseconds = try duration(span.value, "\(place): for") }
            step.action = try order(text(value, what), value, what, lifetime: milliseconds)
        case "heal", "restart", "lead": step.action = try order("\(action.key) \(text(value, what))", value, what)
        case "put":
            let words = try text(value, what).split(separator: " ", maxSplits: 1).map(String.init)
            var times = 1
            if let entry = entries.first(where: { $0.key == "times" }) { times = try number(entry.value, "\(place): times", 1...100_000) }
            step.action = .put(key: words[0], value: words.count > 1 ? words[1] : "", times: times)
        case "compact":
            guard try text(value, what) == "all" else { throw failure(value, "\(what): only \"all\" is possible: everything up to now") }
            step.action = .compact
        case "wait": step.action = try wait(value, what)
        case "hold": step.action = .hold(milliseconds: try duration(value, what))
        case "pause": step.action = .pause(milliseconds: try duration(value, what))
        case "repeat":
            var times = 0
            var inner: [Scenario.Step] = []
            for (key, _, value) in try self.entries(value, what, ["times", "steps"]) {
                if key == "times" { times = try number(value, "\(what) times", 1...1_000) } else { inner = try steps(value, "\(place.dropFirst(5)).") }
            }
            guard times > 0, !inner.isEmpty else { throw failure(value, "\(what): needs times and steps") }
            step.action = .repeated(times: times, steps: inner)
        case "expect": step.action = .expect(try expectations(value, what))
        default: step.action = try lessonAction(action.key, Dictionary(uniqueKeysWithValues: entries.map { ($0.key, $0.value) }), place)
        }
        return step
    }

    private mutating func picks(_ node: YAMLNode, _ what: String) throws(ScenarioFailure) -> [Scenario.Pick] {
        var picks: [Scenario.Pick] = []
        for (name, key, value) in try entries(node, what, nil) {
            guard name.first?.isLetter == true, name.allSatisfy({ $0.isLetter || $0.isNumber || $0 == "-" }) else { throw failure(key, "\(what): \"\(name)\" is not a name: letters, digits and -") }
            guard FaultGrammar.role(name) == nil, !["to", "on", "by"].contains(name) else {
                throw failure(key, "\(what): \"\(name)\" has a meaning of its own")
            }
            picks.append(Scenario.Pick(name: name, nodes: try selector(text(value, what), value, what)))
            picked.insert(name)
        }
        guard !picks.isEmpty else { throw failure(node, "\(what): nothing picked") }
        return picks
    }

    private func load(_ node: YAMLNode, _ what: String) throws(ScenarioFailure) -> WorkloadSettings? {
        if case .scalar(let scalar) = node {
            guard ["off", "false"].contains(scalar.string) else { throw failure(node, "\(what): \"\(scalar.string)\" is neither off nor {puts: 200, reads: 200, ...}") }
            return nil
        }
        var settings = WorkloadSettings()
        func choice<Choice: RawRepresentable & CaseIterable>(_ node: YAMLNode, _ what: String, _: Choice.Type) throws(ScenarioFailure) -> Choice where Choice.RawValue == String {
            let text = try text(node, what)
            guard let found = Choice(rawValue: text) else { throw failure(node, "\(what): \"\(text)\" is not one of: \(ScenarioParser.list(Choice.allCases.map(\.rawValue)))") }
            return found
        }
        for (key, _, value) in try entries(node, what, ["puts", "reads", "clients", "value-bytes", "keys", "distribution", "consistency", "target", "pace"]) {
            let what = "\(what) \(key)"
            switch key {
            case "puts": settings.putsPerSecond = try number(value, what, 0...20_000)
            case "reads": settings.readsPerSecond = try number(value, what, 0...20_000)
            case "clients": settings.clients = try number(value, what, 1...1_000)
            case "value-bytes": settings.valueBytes = try number(value, what, 24...1_048_576)
            case "keys": settings.keyCount = try number(value, what, 1...100_000)
            case "distribution": settings.distribution = try choice(value, what, WorkloadSettings.Distribution.self)
            case "consistency": settings.consistency = try choice(value, what, WorkloadSettings.Consistency.self)
            case "target": settings.target = try choice(value, what, WorkloadSettings.Target.self)
            default: settings.pace = try choice(value, what, WorkloadSettings.Pace.self)
            }
        }
        guard settings.putsPerSecond + settings.readsPerSecond > 0 else { throw failure(node, "\(what): neither puts nor reads") }
        return settings
    }

    // MARK: Nodes and faults

    func selector(_ text: String, _ node: YAMLNode, _ what: String) throws(ScenarioFailure) -> Scenario.Selector {
        do {
            return try FaultGrammar.nodes(text, nodeCount: knownCount, names: picked)
        } catch {
            throw failure(node, "\(what): \(error)")
        }
    }

    /// - Parameter lifetime: the step's `for`.
    private mutating func order(_ phrase: String, _ node: YAMLNode, _ what: String, lifetime: Int64? = nil)
        throws(ScenarioFailure) -> Scenario.Action
    {
        let order: FaultOrder
        do {
            order = try FaultGrammar.order(phrase, nodeCount: knownCount, names: picked)
        } catch {
            throw failure(node, "\(what): \(error)")
        }
        switch order {
        case .add(let pattern, let own) where own == nil || lifetime == nil:
            return .fault(pattern, milliseconds: own ?? lifetime)
        case .add: throw failure(node, "\(what): \"for\" is given twice")
        case _ where lifetime != nil: throw failure(node, "\(what): \"for\" only goes with a fault")
        case .heal(.number(let number)):
            throw failure(node, "\(what): \"\(number)\" is a number, which a fault has only when it runs: heal last")
        case .heal(let healing): return .heal(healing)
        case .restart(let selector): return .restart(selector)
        case .lead(let selector): return .lead(selector)
        case .members(let order):
            // The nodes are known only when the steps run.
            hasChangedMembers = true
            nodes = MemberOrder.nodeNames.count
            picked.formUnion(MemberOrder.nodeNames)
            return .members(order)
        }
    }

    // MARK: Conditions

    private static let conditions = [
        "a leader", "another leader", "no leader", "NODE leads", "NODES follow", "NODES down", "NODES up", "NODES caught up", "writes succeed", "writes fail", "500 writes", "a snapshot installed",
        "2 nodes down", "fault KIND", "fault PHRASE", "no fault", "/KEY exists", "/KEY is gone", "/KEY has version 2",
        "NODES campaign", "NODES refused", "{ctl: COMMAND, prints: TEXT}",
    ]

    private mutating func wait(_ node: YAMLNode, _ what: String) throws(ScenarioFailure) -> Scenario.Action {
        var condition: Scenario.Condition?
        var within: Int64 = 10_000
        for (key, _, value) in try entries(node, what, ["for", "within"]) {
            if key == "within" { within = try duration(value, "\(what) within") } else { condition = try self.condition(value, "\(what) for") }
        }
        guard let condition else { throw failure(node, "\(what): for what? {for: a leader, within: 5s}") }
        return .wait(condition, withinMilliseconds: within)
    }

    mutating func condition(_ node: YAMLNode, _ what: String) throws(ScenarioFailure) -> Scenario.Condition {
        if node["ctl"] != nil { return .ctl(try ctlCondition(node, what)) }
        let text = try text(node, what)
        switch text {
        case "a leader": return .leader
        case "another leader": return .anotherLeader
        case "no leader": return .noLeader
        case "writes succeed": return .writesSucceed
        case "writes fail": return .writesFail
        case "a snapshot installed": return .snapshotInstalled
        case "no fault": return .noFault
        default: break
        }
        let words = text.split(separator: " ")
        if words.count == 2, words[1] == "writes", let count = Int(words[0].filter { $0 != "_" }), count > 0 { return .writes(count) }
        if words.count == 3, words[1...] == ["nodes", "down"], let count = Int(words[0]), (1...nodes).contains(count) { return .nodesDown(count) }
        if words.count == 2, words[0] == "fault", FaultGrammar.verbs.contains(String(words[1])) {
            return .fault(String(words[1]))
        }
        if words.count > 2, words[0] == "fault" {
            let phrase = String(text.dropFirst("fault ".count))
            let order = try? FaultGrammar.order(phrase, nodeCount: knownCount, names: picked)
            if case .add(let pattern, nil)? = order, !pattern.isMomentary { return .exactFault(pattern) }
        }
        if text.hasPrefix("/") {
            let key = String(words[0]), rest = words.dropFirst()
            if rest == ["exists"] || rest == ["is", "gone"] { return .key(key, version: rest.count == 1 ? 1 : 0) }
            if rest.count == 3, rest.starts(with: ["has", "version"]), let version = Int64(words[3]), version > 0 { return .key(key, version: version) }
        }
        for (endings, make) in ScenarioParser.nodeConditions {
            for ending in endings where text.hasSuffix(" " + ending) { return make(try selector(String(text.dropLast(ending.count + 1)), node, what)) }
        }
        throw failure(node, "\(what): unknown condition \"\(text)\"; known: \(ScenarioParser.list(ScenarioParser.conditions))")
    }

    private static let nodeConditions: [(endings: [String], make: @Sendable (Scenario.Selector) -> Scenario.Condition)] = [
        (["caught up"], { .caughtUp($0) }), (["leads"], { .leads($0) }), (["follow", "follows"], { .follows($0) }), (["down"], { .down($0) }), (["up"], { .up($0) }),
        (["campaign", "campaigns"], { .campaigns($0) }), (["refused"], { .refused($0) }),
    ]

    // MARK: Expectations

    private static let expectations = [
        "lost acknowledged writes", "consistency", "elections", "elections at most", "elections at least", "writes resumed within", "write gap at most", "leaderless at most", "leader unchanged",
        "term unchanged", "leader", "all members equal", "running nodes", "writes succeed", "snapshots installed at least", "failed operations at most",
        "programs recovered", "program wait at most",
    ]

    private func expectations(_ node: YAMLNode, _ what: String) throws(ScenarioFailure) -> [Scenario.Expectation] {
        var found: [Scenario.Expectation] = []
        for (key, _, value) in try entries(node, what, ScenarioParser.expectations) {
            let what = "\(what) \(key)"
            let many = 0...1_000_000
            switch key {
            case "lost acknowledged writes": found.append(.lostWrites(atMost: try number(value, what, many)))
            case "consistency":
                guard try text(value, what) == "clean" else { throw failure(value, "\(what): only \"clean\" can be expected") }
                found.append(.consistencyClean)
            case "elections":
                let count = try number(value, what, many)
                found.append(.elections(count...count))
            case "elections at most": found.append(.elections(0...(try number(value, what, many))))
            case "elections at least": found.append(.elections((try number(value, what, many))...Int.max))
            case "writes resumed within": found.append(.writesResumed(withinMilliseconds: try duration(value, what)))
            case "write gap at most": found.append(.writeGap(atMostMilliseconds: try duration(value, what)))
            case "leaderless at most": found.append(.leaderless(atMostMilliseconds: try duration(value, what)))
            case "leader unchanged": found.append(.leaderUnchanged(try flag(value, what)))
            case "term unchanged": found.append(.termUnchanged(try flag(value, what)))
            case "leader": found.append(.leaderIs(try selector(text(value, what), value, what)))
            case "all members equal": found.append(.membersEqual(try flag(value, what)))
            case "running nodes": found.append(.running(try number(value, what, 0...7)))
            case "writes succeed": found.append(.writesSucceed(try flag(value, what)))
            case "snapshots installed at least": found.append(.snapshotsInstalled(atLeast: try number(value, what, many)))
            case "programs recovered": found.append(.programsRecovered(try flag(value, what)))
            case "program wait at most": found.append(.programWait(atMostMilliseconds: try duration(value, what)))
            default: found.append(.failedOperations(atMost: try number(value, what, many)))
            }
        }
        guard !found.isEmpty else { throw failure(node, "\(what): nothing expected") }
        return found
    }
}
