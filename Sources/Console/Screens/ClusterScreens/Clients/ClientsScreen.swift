import Base
import QuarterdeckKeyScreens
import QuarterdeckLedger
import QuarterdeckMemberLogs
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The programs that talk to the cluster: their figures, their watches, leases and locks, and their calls.
struct ClientsScreen: Screen {
    var state: ClientsState
    let world: World
    let others: ScreenStates
    var console: Console

    static let id = ViewID.clients
    static let panels: [Panel] = [.programs, .programFacts, .programCalls]
    static let initial = ClientsState()
    static let lists: [Panel: PanelList<ClientsScreen>] = [
        .programs: PanelList(\.state.list.cursor, hasFilter: true, resting: .marked, order: .sorted),
        .programFacts: PanelList(\.state.facts, head: 0),
        .programCalls: PanelList(\.state.calls.cursor, head: 0, resting: .hidden, order: .reversible),
    ]

    // MARK: Rows

    /// In the order of the list.
    var rows: [ClientProgram] {
        let matching = clients.programs.filter { program in
            let identity = program.report.identity
            let words = [program.name, identity.library, identity.address, String(identity.process)]
            return state.list.cursor.passes(words + program.report.users)
        }
        let ranks = matching.map(rank(of:))
        let order = matching.indices.sorted {
            (ranks[$0].group, ranks[$1].figure, $0) < (ranks[$1].group, ranks[$0].figure, $1)
        }
        return (state.isReversed ? order.reversed() : order).map { matching[$0] }
    }

    /// Trouble comes first, and the console last. Within a group the largest figure comes first.
    private func rank(of program: ClientProgram) -> (group: Int, figure: Double) {
        if program.report.isConsole { return (3, 0) }
        return switch state.order {
        case .arrival: (!troubles(of: program).isEmpty ? 0 : program.isPresent(at: now) ? 1 : 2, 0)
        case .calls: (0, program.rate(at: now, \.calls))
        case .failures: (0, Double(program.report.failedCount))
        case .latency: (0, program.latency(0.99)?.seconds ?? 0)
        case .bytes: (0, program.rate(at: now) { $0.sentBytes + $0.receivedBytes })
        }
    }

    var selected: ClientProgram? { clients.programs.first { $0.id == state.list.selected } }

    /// The newest first. Failed calls stay after the calls around them are gone.
    var calls: [CallRecord] {
        guard let report = selected?.report else { return [] }
        let listed = Set(report.calls.map(CallID.init))
        let all = report.calls + report.failedCalls.filter { !listed.contains(CallID($0)) }
        return all.sorted { ($0.end, $0.sequence) > ($1.end, $1.sequence) }
    }

    private var selectedCall: CallRecord? { calls.first { CallID($0) == state.calls.selected } }

    // MARK: Events

    static func hears(_ event: DataEvent) -> Bool { if case .logs = event { true } else { false } }
    mutating func hear(_ event: DataEvent) { if case .logs(let lines) = event { state.slowCallers.add(lines) } }
    mutating func forget() { state.slowCallers = SlowCallers() }
    mutating func enter() { if replay == nil { ask(.clients(.look(true))) } }

    mutating func leave() {
        state.showsValues = false
        askForValues()
        if replay == nil { ask(.clients(.look(false))) }
    }

    mutating func select(labelled label: String) {
        settle()
        if let row = rows.firstIndex(where: { $0.label == label }) { select(row: row, in: .programs) }
    }

    mutating func moved(in panel: Panel) {
        guard panel == .programs else { return }
        state.hasChosen = true
        state.facts = ListCursor(isPage: true)
    }

    mutating func settle() {
        let isOutside = isOutside
        if exchange(&state.wasOutside, with: isOutside) || isOutside { panel = isOutside ? .programFacts : .programs }
        let rows = rows
        state.list.show(rows.map(\.id), at: now)
        // The console's own row is selected only by a person, or while there is no other.
        if selected?.report.isConsole == true, !state.hasChosen, let first = rows.first { state.list.select(first.id) }
        // A program that ends moves down the list. Its selection must not scroll the running programs out of sight.
        if !state.hasChosen, case let row = state.list.selection {
            state.list.cursor.select(0)
            state.list.cursor.select(row)
        }
        state.facts.resize(to: factLines.count)
        // The newest call stays on top, unless the person looks at one.
        state.calls.cursor.isUnmarked = panel != .programCalls
        if panel != .programCalls { state.calls.cursor.resize(to: 0) }
        state.calls.show(calls.map(CallID.init))
        askForValues()
    }

    private mutating func askForValues() {
        let wanted = state.showsValues ? selected?.sources ?? [] : []
        if exchange(&state.valuesOf, with: wanted) != wanted { ask(.clients(.showValues(wanted))) }
    }

    // MARK: Actions

    var activeContexts: [Context] { [isOutside ? .outsideClients : .clients, .everywhere] }

    func hint(of verb: Verb) -> String? {
        if verb == .open, panel == .programCalls { return "key" }
        guard case .own(let own) = verb, own.verb as? ClientsVerb == .cut, let program = selected else { return nil }
        return active(.cut(nil), of: program).isEmpty ? nil : "heal"
    }

    mutating func perform(_ verb: Verb) {
        if verb == .reverse { return state.isReversed.toggle() }
        if verb == .savePage { return openPageForm() }
        guard let program = selected else { return }
        if verb == .open {
            guard panel == .programCalls else { return panel = .programCalls }
            guard let call = selectedCall, call.hasKey else { return say("this call has no key", .dim) }
            return open(KeysScreen.self) { $0.show(call.key) }
        }
        guard case .own(let own) = verb, let action = own.verb as? ClientsVerb else { return }
        switch action {
        case .keys: if let prefix = mostUsedPrefix(of: program) { open(KeysScreen.self) { $0.show(prefix) } }
        case .values:
            state.showsValues.toggle()
            say(state.showsValues ? "its next puts show the start of their values" : "values are hidden", .dim)
        case .sort:
            state.order = state.order.next
            say("sorted by \(state.order.rawValue)", .dim)
        case .cut: toggle(.cut(nil), of: program)
        case .loseAnswer: toggle(.loseAnswer, of: program)
        case .reset: add([fault(.reset, of: program)], milliseconds: nil)
        case .fault: overlay = Form(ClientFaultForm(program, members: cluster.members))
        }
    }

    mutating func stepBack() -> Bool {
        guard panel != .programs, !isOutside else { return false }
        panel = .programs
        return true
    }

    private func fault(_ effect: ClientFault.Effect, of program: ClientProgram) -> Fault {
        .client(ClientFault(program: program.id.number, name: program.label, effect))
    }

    func isActive(_ effect: ClientFault.Effect) -> Bool { selected.map { !active(effect, of: $0).isEmpty } ?? false }

    /// Includes the rules that cover the program.
    private func active(_ effect: ClientFault.Effect, of program: ClientProgram) -> [Fault] {
        faults(of: program).map(\.fault).filter { $0.clientFault?.effect == effect }
    }

    private mutating func toggle(_ effect: ClientFault.Effect, of program: ClientProgram) {
        let active = active(effect, of: program)
        for fault in active { heal(fault) }
        if active.isEmpty { add([fault(effect, of: program)], milliseconds: nil) }
    }

    func faults(of program: ClientProgram) -> [ActiveFault] {
        faults.filter { $0.fault.clientFault.map(program.isCovered) == true }
    }

    func mostUsedPrefix(of program: ClientProgram) -> Key? {
        program.report.usage.filter { !$0.prefix.bytes.isEmpty }.max { $0.count < $1.count }?.prefix
    }
}

struct ClientsState: Sendable {
    var isReversed = false

    enum Order: String, CaseIterable, Sendable {
        case arrival = "trouble and arrival"
        case calls = "calls a second"
        case failures, latency
        case bytes = "bytes a second"

        var next: Order { Self.allCases.drop { $0 != self }.dropFirst().first ?? .arrival }
    }

    var list = ListPanel<ProgramSource>()
    var facts = ListCursor(isPage: true)
    var calls = ListPanel<CallID>()
    var order = Order.arrival
    /// The person has moved in the list.
    var hasChosen = false
    var wasOutside = false
    var showsValues = false
    /// As the session was last asked.
    var valuesOf: [ProgramSource] = []
    var slowCallers = SlowCallers()
}

enum ClientsVerb: ScreenVerb {
    case keys, values, sort, cut, reset, loseAnswer, fault
}

extension CallRecord {
    fileprivate var hasKey: Bool { ["get", "put", "del", "txn", "watch"].contains(operation) && !key.bytes.isEmpty }
}

extension Panel {
    static let programs = Panel("programs")
    static let programFacts = Panel("programFacts")
    static let programCalls = Panel("programCalls")
}

extension Context {
    package static let clients = Context(screen: .clients)
    static let outsideClients = Context(screen: .clients, mode: "outside")
}
