import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// What only the Log screen does.
enum LogVerb: ScreenVerb {
    case hold, level, showsAll, older, newer, copy, export, clear, restore, add
}

extension LogScreen {
    /// The choices of the node filter: the nodes, then the console itself.
    var origins: [LogOrigin] { (cluster.kind == .attached ? [] : cluster.members.map { .node($0.id) }) + state.sources.map { .source($0) } + [.console] }
    func logName(_ origin: LogOrigin) -> String {
        switch origin {
        case .console: "console"
        case .node(let id): name(of: id)
        case .source(let name): name
        }
    }

    mutating func moved(in panel: Panel) { state.lines.moved() }
    mutating func filtered(_ panel: Panel) {
        var filter = state.filter
        filter.words = state.lines.cursor.applied
        for member in cluster.members { filter.nodeNames[member.id] = member.name }
        let hasTime = filter.words.terms.contains { term in
            let hour = term.word.drop { $0 == "!" }.prefix(3)
            return hour.last == ":" && Int(hour.dropLast()) != nil
        }
        filter.zoneOfTimes = hasTime ? timeZone : nil
        state.filter = filter
    }

    /// A node may join while a filter is on.
    mutating func settle() { if state.lines.cursor.isFiltered { filtered(.log) } }

    mutating func perform(_ verb: Verb) {
        switch verb {
        case .left: state.cycle(-1, origins)
        case .right: state.cycle(1, origins)
        case .own(let own): if let verb = own.verb as? LogVerb { perform(verb) }
        default: break
        }
    }

    private mutating func perform(_ verb: LogVerb) {
        switch verb {
        case .hold: if state.lines.isHeld { state.lines.follow() } else { state.lines.hold() }
        case .level: state.filter.level = LogLine.Level(rawValue: (state.filter.level.rawValue + 1) % LogLine.Level.critical.rawValue) ?? .debug
        case .showsAll: state.filter.showsAll.toggle()
        case .older: if !state.jump(-1) { say("no older line has \(state.lines.cursor.filter.text)", .dim) }
        case .newer: if !state.jump(1) { say("no newer line has \(state.lines.cursor.filter.text)", .dim) }
        case .copy:
            guard let line = state.lines.selected ?? state.lines.newest else { return }
            let text = logText(line)
            let call = line.part == "journal" ? text.firstRange(of: " · ").map { String(text[$0.upperBound...]) } : nil
            send(.copy(call ?? text, named: call == nil ? "the line" : "its etcdctl command"))
        case .export:
            overlay = Form(file: "~/quarterdeck-\(clockDigits).log", title: "Export the log", hint: "the lines that are shown, oldest first; an existing file is not overwritten") { model, path in
                LogScreen.act(in: &model) { $0.export(to: path) }
            }
        case .add: overlay = Form(LogForm())
        case .clear:
            state.lines.clear()
            say("cleared · b restores the lines", keys: ["b"])
        case .restore:
            state.restoreCleared()
            say("the cleared lines are back")
        }
    }

    /// A line as files and the clipboard get it.
    func logText(_ line: LogLine) -> String { "\(Format.iso(line.at)) \(logName(line.origin)) \(line.level.label) \(line.part): \(line.text)" }

    mutating func export(to path: String) {
        let lines = state.lines.kept
        let text = lines.map(logText).joined(separator: "\n") + "\n"
        send(.export("\(Format.plural(Int64(lines.count), "line")) to \(path)", to: path, Array(text.utf8)))
    }

    mutating func stepBack() -> Bool {
        if state.lines.isHeld { state.lines.follow(); return true }
        if state.filter.origin != nil { state.filter.origin = nil; return true }
        return false
    }
}
