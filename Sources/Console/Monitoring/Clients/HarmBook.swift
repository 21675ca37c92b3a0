import Base
import QuarterdeckLedger
import QuarterdeckMemberLogs
import QuarterdeckModel

/// Keeps a `HarmAccount` for each fault, and for each election or absence of a member that no fault explains. Harm
/// belongs to the account in whose time it began, and is followed until it ends.
package struct HarmBook: Sendable {
    /// The knowledge that an account is made from.
    struct Scene {
        var cluster: ClusterState
        var elections: ElectionHistory
        var clients: ClientBook
        var faults: [ActiveFault]
        var now: Moment

        func name(_ member: MemberID) -> String { elections.name(of: member) }
        func age(_ start: Moment) -> TimeSpan { elections.time.nodeTime(from: start, to: now) }
    }

    /// An account that may still change.
    struct Open: Sendable {
        /// The start of the account, and that of the harm that it counts.
        let id: Moment
        var from: Moment
        var faults: [ActiveFault] = []
        /// The members that were away in its time, and how.
        var absent: [MemberID: String] = [:]
        var impacts: [ProgramSource: ClientImpact] = [:]
        /// The harm that begins after this belongs to a later account.
        var closedAt: Moment?
        /// The faults of programs that began later. Their accounts have the harm from then on.
        var laterFaults: [ClientFault] = []
        /// The members that hang now, by their names.
        var hungSince: [String: Moment] = [:]

        /// Not empty: its faults concern only these programs.
        var clientFaults: [ClientFault] { faults.compactMap(\.fault.clientFault) }
    }

    /// A write of a final account that may have been carried out. The search for it can end much later.
    private struct Doubt: Sendable {
        var call: CallRecord
        var account: Moment
        var program: String
        /// Among the program's failures.
        var place: Int
    }

    private static let accountLimit: Int = 200
    /// The faults of one phrase begin within this time.
    private static let togetherTime: TimeSpan = .seconds(1)
    /// A poll notices an absent member up to this long after its loss.
    private static let pollTime: TimeSpan = .seconds(3)
    /// An older election is from the members' logs, and its programs are not known.
    private static let oldestElection: TimeSpan = .seconds(60)

    /// Oldest first.
    package private(set) var accounts: [HarmAccount] = []
    private var open: [Open] = []
    /// For each fault that is on: its account, and its place among the acts.
    private var lasting: [Int: (account: Moment, act: Int)] = [:]
    private var absent: Set<MemberID> = []
    private var doubts: [Doubt] = []
    private var reviewed: (at: Moment, generation: Int) = (.distantPast, 0)
    /// The accounts that have become final.
    private var ended: [HarmAccount] = []

    package init() {}

    /// nil: it is from before the console's start, or from the first leader.
    package func account(of election: Election) -> HarmAccount? { index(of: election).map { accounts[$0] } }

    /// The newest account in which a program had errors or stalls.
    package func lastHarm(of program: String) -> (account: HarmAccount, harm: ProgramHarm)? {
        accounts.reversed().lazy.compactMap { account in
            account.programs.first { $0.program == program && $0.outcome >= .harmed }.map { (account, $0) }
        }.first
    }

    mutating func takeEnded() -> [HarmAccount] { exchange(&ended, with: []) }

    func index(of election: Election) -> Int? {
        guard election.cause != .firstLeader else { return nil }
        return accounts.lastIndex { account in
            let slack: TimeSpan = account.acts.isEmpty ? Self.pollTime : .milliseconds(100)
            let isOwn: Bool = account.acts.isEmpty || account.acts.contains { !$0.phrase.contains(" client ") }
            return isOwn && account.start.since(election.lostAt) <= slack
                && election.lostAt.since(account.end) <= Self.togetherTime
        }
    }

    // MARK: Beginnings

    /// Takes the faults that are on now.
    mutating func follow(_ scene: Scene) {
        for (id, place) in lasting where !scene.faults.contains(where: { $0.id == id }) {
            lasting[id] = nil
            change(place.account) { $0.acts[place.act].until = scene.now.wholeMilliseconds }
        }
        for fault in scene.faults where lasting[fault.id] == nil { lasting[fault.id] = add(fault, scene, lasts: true) }
    }

    @discardableResult
    mutating func add(_ active: ActiveFault, _ scene: Scene, lasts: Bool) -> (account: Moment, act: Int) {
        let leader: MemberID? = scene.cluster.leader?.id
        let text: String = FaultText.line(active.fault, scene.name)
        let hasRole: Bool = active.fault.nodes.count == 1 && active.fault.nodes.first == leader
        let since: Moment = active.since.wholeMilliseconds
        let isJoined: Bool =
            open.last.map { last in
                !last.faults.isEmpty && since.since(last.id) <= Self.togetherTime
                    && last.clientFaults.isEmpty == (active.fault.clientFault == nil)
            } ?? false
        if !isJoined { begin(text, at: since, scene, closesOthers: active.fault.clientFault == nil) }
        var repeated: Fault = active.fault
        if var fault = active.fault.clientFault {
            for index in open.indices.dropLast() { open[index].laterFaults.append(fault) }
            // The ID of a process differs in the next run.
            if Int(fault.name) != nil, let program = scene.clients.programs.first(where: { $0.isCovered(by: fault) }) {
                fault.name = program.label
            }
            repeated = .client(fault)
        }
        let phrase: String = FaultText.phrase(repeated, scene.name)
        let act = HarmAccount.Act(
            text: text + (hasRole ? " (the leader)" : ""), step: "fault", phrase: phrase, by: active.by, since: since,
            until: lasts ? nil : since)
        open[open.count - 1].faults.append(active)
        let id: Moment = open[open.count - 1].id
        var place: Int = 0
        change(id) { account in
            place = account.acts.count
            account.acts.append(act)
            if place > 0 {
                account.title = "\(account.title.replacing(#/ and \d+ more$/#, with: "")) and \(place) more"
            }
        }
        return (id, place)
    }

    private mutating func begin(_ title: String, at time: Moment, _ scene: Scene, closesOthers: Bool = true) {
        var account = HarmAccount(title, at: time)
        while accounts.contains(where: { $0.start == account.start }) {
            account = HarmAccount(title, at: account.start.later(by: .milliseconds(1)))
        }
        account.leader = scene.cluster.leader?.name
        account.nodeCount = scene.cluster.members.count
        account.firstRevision = scene.cluster.revision
        for index in open.indices where closesOthers && open[index].clientFaults.isEmpty && open[index].id < time {
            open[index].closedAt = open[index].closedAt ?? time
        }
        accounts.update(account)
        open.append(Open(id: account.start, from: time))
        if accounts.count > Self.accountLimit { accounts.removeFirst() }
        reviewed.at = .distantPast
    }

    private mutating func change(_ id: Moment, _ body: (inout HarmAccount) -> Void) {
        if let index = accounts.lastIndex(where: { $0.start == id }) { body(&accounts[index]) }
    }

    /// Opens accounts for the elections and the absences that have none.
    private mutating func notice(_ scene: Scene) {
        if let election = scene.elections.newest, election.cause != .firstLeader, index(of: election) == nil,
            election.electedAt == nil || scene.age(election.end) < Self.oldestElection
        {
            let title: String = election.previous.map { "\(scene.name($0)) no longer led" } ?? "the leader was lost"
            begin(title, at: election.lostAt, scene)
            change(open[open.count - 1].id) { $0.leader = election.previous.map(scene.name) }
        }
        guard scene.cluster.kind == .attached, !absent.isEmpty || scene.cluster.members.contains(where: { !$0.isUp })
        else { return }
        let missing: [MemberVerdict] = scene.cluster.verdict(at: scene.now).members.filter(\.isMissing)
        for member in missing where !absent.contains(member.id) && member.basis.isBeginningSeen {
            let since: Moment = member.since ?? scene.now
            guard accounts.last.map({ $0.isFinal || since.since($0.end) > Self.pollTime }) ?? true else { continue }
            begin("\(member.name) went away", at: since, scene)
        }
        absent = Set(missing.map(\.id))
    }

    // MARK: Evidence

    /// Measures the open accounts again: for each report of a ledger, and otherwise twice a second.
    mutating func review(_ scene: Scene) {
        notice(scene)
        let isDue: Bool = scene.clients.generation != reviewed.generation
        guard !open.isEmpty, isDue || scene.now.since(reviewed.at).magnitude >= .milliseconds(500) else { return }
        reviewed = (scene.now, scene.clients.generation)
        let verdict: ClusterVerdict = scene.cluster.verdict(at: scene.now, faults: scene.faults.map(\.fault))
        let recent: [Election] = Array(scene.elections.listed.prefix(20).reversed())
        open = open.compactMap { entry in
            guard let place = accounts.lastIndex(where: { $0.start == entry.id }) else { return nil }
            var (entry, account) = (entry, accounts[place])
            entry.measure(&account, elections: recent.filter { index(of: $0) == place }, verdict, scene)
            accounts[place] = account
            guard account.isFinal else { return entry }
            ended.append(account)
            for impact in entry.impacts.values {
                for (place, call) in impact.namedFailures.enumerated() where call.doubt != nil {
                    doubts.append(Doubt(call: call, account: entry.id, program: impact.program.label, place: place))
                }
            }
            doubts = doubts.suffix(Self.accountLimit)
            return nil
        }
    }

    mutating func add(_ findings: [WriteFinding]) {
        for doubt in doubts {
            guard let finding = findings.first(where: { $0.call == CallID(doubt.call) }) else { continue }
            change(doubt.account) { account in
                guard let row = account.programs.firstIndex(where: { $0.program == doubt.program }),
                    account.programs[row].failures.indices.contains(doubt.place)
                else { return }
                account.programs[row].failures[doubt.place].fate = ClientText.shortFate(of: doubt.call, finding)
            }
        }
    }

    mutating func add(_ samples: [MetricsSample]) {
        for sample in samples where sample.proposalsFailed > 0 || sample.failedCalls ?? 0 > 0 {
            changeOutside(at: sample.at) { harm in
                harm.failedProposals += sample.proposalsFailed
                harm.failedCalls += sample.failedCalls ?? 0
            }
        }
    }

    mutating func add(_ lines: [LogLine]) {
        for line in lines where !open.isEmpty {
            guard let took = line.callTime else { continue }
            changeOutside(at: line.at.earlier(by: took / 2)) { $0.slowestCall = max($0.slowestCall, took) }
        }
    }

    private mutating func changeOutside(at time: Moment, _ body: (inout OutsideHarm) -> Void) {
        guard let entry = open.last(where: { $0.from <= time }) else { return }
        change(entry.id) { account in
            guard var harm = account.outside else { return }
            body(&harm)
            account.outside = harm
        }
    }

    /// Takes the accounts of a recording that lacks the reports of the ledgers.
    mutating func adopt(_ stored: [HarmAccount]) {
        for account in stored where !account.programs.isEmpty {
            let own: HarmAccount? = accounts.last { $0.start.since(account.start).magnitude <= Self.togetherTime }
            guard let own else {
                accounts.update(account)
                continue
            }
            change(own.start) { $0.programs = account.programs }
        }
        accounts = accounts.suffix(Self.accountLimit)
    }
}
