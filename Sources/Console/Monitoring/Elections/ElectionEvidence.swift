import Algorithms
import QuarterdeckModel

/// The facts from which `record(of:at:)` derives an election. It only stores them, in whatever order they arrive.
/// All lists are bounded.
struct ElectionEvidence: Hashable, Sendable {
    struct Leader: Hashable, Sendable {
        var id: MemberID
        var term: Term
        /// The bounds of its victory, from its own event or that of a voter.
        var won: ClosedRange<Moment>?
        var hasReportedVictory = false
        /// The bounds of its victory, as the console noticed it.
        var seen: ClosedRange<Moment>?
        /// When a member that did not vote for it logged the change. The victory was at any time before.
        var heardAt: Moment?

        /// nil: it was elected before the evidence begins.
        var since: Moment? { (won ?? seen)?.upperBound ?? heardAt }
    }

    /// A member's state at some time between `sentAt` and `at`.
    struct Poll: Hashable, Sendable {
        var sentAt: Moment
        var at: Moment
        var leader: MemberID
        /// etcd reports the term of the last entry that it has applied.
        var term: Term
        var commit: UInt64
        /// For how long its election timer has run. Only our own nodes report it.
        var timer: TimeSpan?
    }

    /// A time in which a member was down, paused or cut off, or did not respond.
    struct Absence: Hashable, Sendable {
        var node: MemberID
        var state: MemberCondition
        var since: Moment
        var until: Moment?
        /// False: only this console has missed the member. Its peers may still reach it.
        var isCertain: Bool
    }

    static let eventLimit = 16_384
    static let listLimit = 1_024
    /// A minute of fast polls. Equal responses take two places, so that a long outage keeps its start.
    private static let pollLimit = 256
    private static let shortLimit = 64
    /// A member that names a leader within this time after its vote has witnessed the victory.
    private static let witnessTime = TimeSpan.seconds(2)

    private(set) var names = NodeNames()
    private(set) var voters: [MemberID] = []
    /// In order of time.
    private(set) var events: [RaftEvent] = []
    /// In order of time.
    private(set) var remarks: [Remark] = []
    /// The events up to this time were dropped.
    private(set) var droppedUntil = Moment.distantPast
    /// In order of their terms.
    private(set) var leaders: [Leader] = []
    private(set) var marks: [FaultMark] = []
    private(set) var absences: [Absence] = []
    private(set) var polls: [MemberID: [Poll]] = [:]
    /// Linearizable reads that succeeded. A leader had a quorum at some time during each.
    private(set) var reads: [ClosedRange<Moment>] = []
    /// The user's requests for a transfer.
    private(set) var requests: [Moment] = []
    /// When the members were first seen without a leader, after each loss.
    private(set) var vacancies: [Moment] = []
    /// As the console's own writes measured them.
    private(set) var outages: [Outage] = []
    private(set) var waitingSince: Moment?
    var time = TimeHistory()

    mutating func setMembers(_ members: [MemberState]) {
        voters = members.filter { $0.role != .learner }.map(\.id)
        // A removed member keeps its name.
        if names.names.count > Self.listLimit { names = NodeNames() }
        for member in members { names.names[member.id] = member.name }
        if polls.count > members.count { polls = polls.filter { poll in members.contains { $0.id == poll.key } } }
    }

    /// The voters of a cluster that is known only from its logs.
    mutating func setVoters(_ listed: [MemberID]) { voters = listed }

    /// Takes the name that a log has for its writer. The list of members takes precedence.
    mutating func addName(_ name: String, of member: MemberID) { names.names[member] = names.names[member] ?? name }

    // MARK: Leaders and their events

    mutating func addLeader(_ id: MemberID, term: Term, _ change: (inout Leader) -> Void = { _ in }) {
        let place = leaders.partitioningIndex { $0.term >= term }
        if place == leaders.count || leaders[place].term != term {
            leaders.insert(Leader(id: id, term: term), at: place)
        }
        change(&leaders[place])
        if leaders.count > Self.listLimit { leaders.removeFirst() }
    }

    mutating func add(_ remark: Remark) {
        remarks.insert(remark, at: remarks.partitioningIndex { $0.at > remark.at })
        if remarks.count > Self.eventLimit { remarks.removeFirst(Self.eventLimit / 4) }
    }

    mutating func add(_ event: RaftEvent) {
        let at = event.at
        events.insert(event, at: events.partitioningIndex { $0.at > at })
        if events.count > Self.eventLimit {
            droppedUntil = events[Self.eventLimit / 4 - 1].at
            events.removeFirst(Self.eventLimit / 4)
        }
        switch event.kind {
        case .elected, .roleChanged(.leader):
            addLeader(event.node, term: event.term) { leader in
                guard !leader.hasReportedVictory else { return }
                (leader.id, leader.won, leader.hasReportedVictory) = (event.node, event.earliest...at, true)
            }
        case .leaderChanged(let id) where id != .none && event.origin != nil:
            // A member also logs its leader after a restart, which does not date the election.
            let vote = events(after: at.earlier(by: Self.witnessTime), until: at).last {
                $0.node == event.node && $0.term == event.term && $0.response?.candidate == id
            }
            // A leader that was cut off gets the request for its vote late, when the others may have decided.
            let wasCutOff =
                events.last { $0.node == event.node && $0.at < at && $0.isLeadershipNews }?.isStepDown
                == true
            let isChange = events(after: at.earlier(by: Self.seriesLength), until: at).contains { other in
                guard other.node == event.node else { return false }
                return other.origin?.formerLeader ?? id != id || other.kind == .voteAsked && other.term <= event.term
            }
            addLeader(id, term: event.term) { leader in
                if !wasCutOff { leader.won = leader.won ?? vote.map { $0.earliest...at } }
                if isChange || vote != nil { leader.heardAt = min(leader.heardAt ?? at, at) }
            }
        default: break
        }
    }

    func events(after start: Moment, until end: Moment) -> ArraySlice<RaftEvent> {
        let first = events.partitioningIndex { $0.at > start }
        return events[first..<max(first, events.partitioningIndex { $0.at > end })]
    }

    func remarks(after start: Moment) -> ArraySlice<Remark> {
        remarks[remarks.partitioningIndex { $0.at > start }...]
    }

    // MARK: Faults and absences

    mutating func setFaults(_ active: [ActiveFault], before: [ActiveFault], at now: Moment) {
        func mark(_ fault: ActiveFault, isOn: Bool, at: Moment) {
            guard fault.fault.kind != .client else { return }
            marks.append(FaultMark(at: at, id: fault.id, fault: fault.fault, by: fault.by, isOn: isOn))
        }
        for fault in active where !before.contains(where: { $0.id == fault.id }) {
            mark(fault, isOn: true, at: fault.since)
        }
        for fault in before where !active.contains(where: { $0.id == fault.id }) {
            mark(fault, isOn: false, at: min(now, fault.ends ?? now))
        }
        marks.sort { $0.at < $1.at }
        if marks.count > Self.listLimit { marks.removeFirst(Self.listLimit / 4) }
    }

    /// Begins or ends an absence.
    /// - Parameter isWitnessed: the console owns the process, or has seen its connection break.
    mutating func add(_ presence: Presence, of node: MemberID, isWitnessed: Bool, at now: Moment) {
        if presence == .answers { endAbsence(of: node, at: now) }
        guard let since = presence.since else { return }
        let state = presence.state
        let last = absences.last { $0.node == node }
        // A state of the cluster may repeat an absence that an event has ended.
        if let last, last.until.map({ since < $0 }) ?? (last.state == state || state == .unknown) { return }
        endAbsence(of: node, at: since)
        let absence = Absence(node: node, state: state, since: since, isCertain: isWitnessed && state != .unknown)
        absences.append(absence, limit: Self.shortLimit)
    }

    private mutating func endAbsence(of node: MemberID, at: Moment) {
        guard let place = absences.lastIndex(where: { $0.node == node }), absences[place].until == nil else { return }
        absences[place].until = at
    }

    /// The member's peers have received data from it since it stopped responding here.
    mutating func doubtAbsence(of node: MemberID) {
        if let place = absences.lastIndex(where: { $0.node == node }) { absences[place].isCertain = false }
    }

    // MARK: The view from outside

    mutating func add(_ poll: Poll, of member: MemberID) {
        let repeats = polls[member]?.suffix(2).count {
            $0.leader == poll.leader && $0.term == poll.term && $0.commit == poll.commit
        }
        if repeats == 2 { polls[member]?.removeLast() }
        polls[member, default: []].append(poll, limit: Self.pollLimit)
    }

    mutating func add(_ sample: NodeSample) {
        let at = sample.at
        var poll = Poll(sentAt: at, at: at, leader: sample.leader, term: sample.term, commit: sample.commit)
        if let left = sample.timerLeft, let length = sample.timerLength {
            poll.timer = max(.zero, length - left)
        }
        add(poll, of: sample.node)
    }

    mutating func addRead(during span: ClosedRange<Moment>) { reads.append(span, limit: Self.pollLimit) }
    mutating func addRequest(at: Moment) { requests.append(at, limit: Self.shortLimit) }
    mutating func addVacancy(at: Moment) { vacancies.append(at, limit: Self.shortLimit) }
    /// The leader has kept its role.
    mutating func withdrawVacancy() { _ = vacancies.popLast() }

    mutating func add(_ news: OutageNews) {
        waitingSince = nil
        switch news {
        case .began(let since): waitingSince = since
        case .over(let outage): outages.append(outage, limit: Self.listLimit)
        case .abandoned: break
        }
    }
}

package struct FaultMark: Hashable, Sendable {
    package var at: Moment
    package var id: Int
    package var fault: Fault
    package var by: String
    package var isOn: Bool
}

struct NodeNames: Hashable, Sendable {
    var names: [MemberID: String] = [:]

    subscript(_ id: MemberID) -> String { names[id] ?? Format.hex(id) }

    func list(_ ids: [MemberID]) -> String { ids.map { self[$0] }.sorted().joined(separator: " ") }
}

extension RaftEvent {
    /// The member whose log has the event.
    var writer: MemberID { origin?.witness ?? node }

    /// The earliest possible time. A log with whole seconds gives the event the latest one.
    var earliest: Moment { origin?.hasWholeSeconds == true ? at.earlier(by: .seconds(1)) : at }

    /// The member's response to a candidate. `refusal` is nil for a vote.
    var response: (candidate: MemberID, isPreVote: Bool, refusal: String?)? {
        switch kind {
        case .voteCast(let candidate, let isPreVote): (candidate, isPreVote, nil)
        case .voteRefused(let candidate, let isPreVote, let reason): (candidate, isPreVote, reason)
        default: nil
        }
    }

    fileprivate var isStepDown: Bool { if case .steppedDown = kind { true } else { false } }

    /// The member has got a leader, or has given up being one.
    fileprivate var isLeadershipNews: Bool {
        if case .leaderChanged(let leader) = kind { leader != .none } else { isStepDown }
    }

    var isVictory: Bool { if case .elected = kind { true } else { false } }
    var isTimeout: Bool { if case .electionTimeout = kind { true } else { false } }

    var isCampaign: Bool {
        switch kind {
        case .electionTimeout, .leaderConnectionLost, .preVoteAsked, .voteAsked: true
        default: false
        }
    }
}
