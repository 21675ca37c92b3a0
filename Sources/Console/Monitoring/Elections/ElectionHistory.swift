import Algorithms
import Base
import QuarterdeckModel

/// The elections of a `ClusterKnowledge`: their evidence, the record of each, and the roles of the nodes over time.
/// All lists are bounded.
package struct ElectionHistory: Hashable, Sendable {
    package struct VoteMark: Hashable, Sendable {
        package var at: Moment
        package var voter: MemberID
        package var isPreVote: Bool
    }

    package struct TermChange: Hashable, Sendable {
        package var at: Moment
        package var term: Term
    }

    static let electionLimit = 500
    package static let eventLimit = 4_096
    static let markLimit = 1_024
    static let timersPerNode = 128
    /// The events of the cluster have whole milliseconds at both ends of an outage.
    private static let rounding = TimeSpan.milliseconds(2)

    /// False: it has only the records that `.elected` events carry, and `elections` stays empty.
    let keepsSteps: Bool
    @Boxed var evidence = ElectionEvidence()
    /// The `.elected` events, in the order of their terms. The observer has made each record from its own polls, which
    /// no recording has, so these take precedence.
    var announcements: [ClusterEvent] = []
    /// The announced elections from this time on have new evidence.
    var changedSince: Moment?

    /// Oldest first; `number` counts up.
    package private(set) var elections: [Election] = []
    /// The election under way. nil: there is a leader, as far as is known.
    package private(set) var pending: Election?
    package var clock = Moment.epoch
    package internal(set) var lanes: [NodeLane] = []
    package private(set) var votes: [VoteMark] = []
    package private(set) var terms: [TermChange] = []
    package private(set) var frames = FrameHistory()
    package private(set) var writes = WriteHistory()
    package private(set) var logs = LogsRead()
    /// The cluster reports its time, so that it has slow motion.
    package private(set) var hasTime = false
    private(set) var castVotes: [CastVote] = []
    private var timers: [MemberID: [TimerReading]] = [:]
    /// The last events that may belong to an election of which only the outline is known.
    var seen: [ClusterEvent] = []
    /// The members of an attached etcd name a leader, which may not respond here.
    var hasPolledLeader = false
    private var lastNumber = 0
    /// When `pending` was derived.
    private var pendingAt = Moment.epoch

    init(keepsSteps: Bool) { self.keepsSteps = keepsSteps }

    /// Begins anew after a restore. Elections are identified by their terms, which now repeat.
    mutating func forgetTerms() {
        let old = exchange(&self, with: ElectionHistory(keepsSteps: keepsSteps))
        clock = old.clock
        evidence.time = old.time
        hasTime = old.hasTime
        lastNumber = old.lastNumber
    }

    // MARK: Evidence

    mutating func add(_ events: [RaftEvent]) {
        for event in events {
            evidence.add(event)
            if event.origin == nil { review(after: event) }
            guard keepsSteps else { continue }
            clock = max(clock, event.at)
            if event.origin != nil { logs.include(event.at, of: event.writer) }
            if let place = lane(of: event.writer) { lanes[place].take(event, now: clock) }
            switch event.kind {
            case .voteAsked: cast(event, for: event.node)
            case .voteCast(let candidate, let isPreVote):
                if !isPreVote, candidate != event.node { cast(event, for: candidate) }
                votes.append(VoteMark(at: event.at, voter: event.node, isPreVote: isPreVote), limit: Self.markLimit)
            case .elected, .roleChanged(.leader): begin(event.term, at: event.at)
            default: break
            }
        }
        assemble(around: events.map(\.at))
    }

    mutating func add(_ remarks: [Remark]) {
        for remark in remarks {
            evidence.add(remark)
            clock = max(clock, remark.at)
            logs.include(remark.at, of: remark.line.writer)
        }
        // The line about a stall is also about the time at which that began.
        assemble(around: remarks.flatMap { [$0.at, $0.at.earlier(by: $0.kind.stall ?? .zero)] })
    }

    mutating func add(_ sample: NodeSample) {
        evidence.add(sample)
        guard keepsSteps else { return }
        if let left = sample.timerLeft {
            let reading = TimerReading(at: sample.at, left: left, length: sample.timerLength)
            timers[sample.node, default: []].append(reading, limit: Self.timersPerNode)
        }
        // Also corrects the role after missed events.
        guard let place = lane(of: sample.node), lanes[place].toldAt ?? sample.at <= sample.at else { return }
        lanes[place].toldAt = sample.at
        lanes[place].reportRole(MemberCondition(sample.role), at: sample.at)
        guard sample.role == .leader else { return }
        begin(sample.term, at: sample.at)
        evidence.addLeader(sample.node, term: sample.term)
    }

    mutating func add(_ fresh: [NodeFrame]) {
        for frame in fresh where keepsSteps {
            clock = max(clock, frame.at)
            frames.take(frame) { [elections, pending] in
                elections.map { $0.lostAt...max($0.lostAt, $0.end, $0.steps.last?.at ?? .epoch) }
                    + (pending.map { [$0.lostAt...Moment.distantFuture] } ?? [])
            }
        }
    }

    mutating func add(_ report: ClusterTime) {
        hasTime = true
        clock = max(clock, report.at)
        evidence.time.take(report)
        frames.take(report)
    }

    mutating func setFaults(_ active: [ActiveFault], before: [ActiveFault], at now: Moment) {
        evidence.setFaults(active, before: before, at: now)
        review(at: now, .poll)
        showInLanes(active, at: now)
        assemble(from: now)
        refreshPending()
    }

    /// Notes whose logs are read. A log without a line about an election is not a missing one.
    mutating func add(_ lines: [LogLine]) {
        var earliest: Moment?
        for line in lines {
            if let past = line.coverage { add(past) } else { logs.count(line) }
            guard line.part != "console", line.part != "process",
                let id = lanes.first(where: { $0.member == line.node || $0.name == line.source })?.member,
                logs.include(line.at, of: id)
            else { continue }
            earliest = min(earliest ?? line.at, line.at)
        }
        if let earliest, elections.contains(where: { !$0.missingLogs.isEmpty }) { assemble(from: earliest) }
    }

    mutating func add(_ past: LogCoverage) {
        guard logs.add(past), let member = past.member, evidence.names.names[member] == nil else { return }
        evidence.addName(past.name, of: member)
        // The elections of a log may have arrived before its name.
        assemble(from: .epoch)
    }

    /// Takes the lines of logs from another history. Recordings do not have them.
    mutating func addLogs(of other: ElectionHistory) {
        logs.merge(other.logs)
        add(other.evidence.remarks)
        add(other.evidence.events.filter { $0.origin != nil })
    }

    mutating func add(_ fresh: [CanaryWrite]) {
        guard keepsSteps, let earliest = fresh.map(\.dueAt).min()?.earlier(by: .seconds(15)) else { return }
        writes.add(fresh, keepingAround: elections)
        for place in elections.indices.reversed() {
            guard elections[place].electedAt ?? elections[place].lostAt > earliest else { break }
            elections[place].clients = writes.cost(of: elections[place])
        }
    }

    /// - Parameter add: gives the writes a result of the workload's or the canary's check.
    mutating func check(_ add: (inout WriteHistory) -> Void) {
        add(&writes)
        for place in elections.indices.suffix(4) {
            elections[place].check = check(of: elections[place]) ?? elections[place].check
        }
    }

    mutating func keepFrames(of members: [MemberID]) { frames.keep(only: members) }

    mutating func begin(_ term: Term, at: Moment) {
        guard terms.last.map({ $0.term < term && $0.at <= at }) ?? true else { return }
        terms.append(TermChange(at: at, term: term), limit: Self.markLimit)
    }

    private mutating func cast(_ event: RaftEvent, for candidate: MemberID) {
        let vote = CastVote(at: event.at, term: event.term, voter: event.node, candidate: candidate)
        castVotes.append(vote, limit: Self.eventLimit)
    }

    func lane(of member: MemberID?) -> Int? { lanes.firstIndex { $0.member == member } }

    // MARK: Assembling

    private mutating func assemble(around times: [Moment]) {
        if let first = times.min(), let last = times.max() { assemble(from: first, to: last) }
        refreshPending()
    }

    /// Assembles the elections that evidence from this time may be about, and the one before and after it.
    mutating func assemble(from start: Moment, to end: Moment = .distantFuture) {
        guard keepsSteps else { return }
        let leaders = evidence.leaders
        let before = start.earlier(by: ElectionEvidence.seriesLength)
        for leader in leaders[(leaders.lastIndex { $0.since ?? .distantFuture < before } ?? 0)...] {
            guard let since = leader.since else { continue }
            assemble(leader.term)
            if since > end { break }
        }
    }

    mutating func assemble(_ term: Term) {
        let place = elections.partitioningIndex { $0.term >= term }
        let isKnown = elections[place...].first?.term == term
        // A known election still has the steps that the evidence has dropped.
        guard keepsSteps, !isKnown || elections[place].lostAt > evidence.droppedUntil, let record = record(of: term)
        else { return }
        var election = election(of: record, number: elections[place...].first?.number ?? lastNumber + 1)
        election.clients = writes.cost(of: election)
        election.check = check(of: election) ?? (isKnown ? elections[place].check : nil)
        if let lane = lane(of: record.previous) { lanes[lane].endTerm(by: record, after: evidence.start(before: term)) }
        guard !isKnown else { return elections[place] = election }
        // Logs bring earlier elections later.
        for later in place..<elections.count { elections[later].number += 1 }
        if place == elections.count { pending = nil }
        lastNumber += 1
        elections.insert(election, at: place)
        if elections.count > Self.electionLimit { elections.removeFirst(Self.electionLimit / 5) }
    }

    private func election(of record: ElectionRecord, number: Int) -> Election {
        let story = ElectionStory(record, evidence, lanes: lanes, timers: timers, now: clock)
        var election = story.election(number: number, outside: seen)
        if election.isOutline || story.events.contains(where: { $0.origin != nil }) {
            election.missingLogs = evidence.voters.filter { !logs.hasLog(of: $0, by: story.span.upperBound) }
        }
        return election
    }

    private func check(of election: Election) -> Election.WriteCheck? {
        writes.check(of: election, until: elections.first { $0.number > election.number }?.lostAt ?? .distantFuture)
    }

    /// Begins an election if no member leads a majority, and one is a candidate or the leader has gone.
    mutating func refreshPending() {
        guard !lanes.isEmpty, let before = evidence.leaders.last else { return }
        // At the start, a follower may name the leader before that has reported.
        if let place = lane(of: before.id), lanes[place].isUnheard { return pending = nil }
        let states = lanes.map { $0.state(at: clock) }
        let content = states.count { $0 == .leader || $0 == .follower || $0 == .learner }
        let isCalm = states.contains(.leader) && content > lanes.count / 2
        // The nodes' reports arrive in any order. A role from before the victory says nothing about the term's end.
        let victory: Moment? = before.since ?? terms.last { $0.term == before.term }?.at
        let news: [MemberCondition?] = zip(lanes, states).map { lane, state in
            guard let victory, lane.absences.isEmpty, lane.toldAt != nil else { return state }
            return lane.roles.contains { $0.at >= victory && $0.at <= clock } ? state : .unknown
        }
        // A leader that cannot be asked, or does not report its role, may still lead.
        let last = lane(of: before.id).flatMap { news[$0] }
        let isGone = ![.leader, .unreachable, .unknown, .answers].contains(last) && !hasPolledLeader
        let tries = news.contains(.candidate) || news.contains(.preCandidate) || news.contains(.noLeader)
        guard !isCalm, isGone || tries else { return pending = nil }
        // Without a majority, campaigns pile up for hours. The pause grows with them, so that the cost stays level.
        if let pending, case let age = clock.since(pending.lostAt), age > .seconds(60), !pending.isSlowed,
            (.zero..<min(.seconds(10), age / 100)).contains(clock.since(pendingAt))
        {
            return
        }
        pending = evidence.record(of: nil, at: clock).map { election(of: $0, number: lastNumber + 1) }
        pendingAt = clock
    }

    // MARK: Reading

    package var marks: [FaultMark] { evidence.marks }

    /// The faults of the nodes that were active at a time, oldest first.
    package func faults(at: Moment) -> [Fault] {
        let past: [FaultMark] = marks.filter { $0.at <= at }
        let ended: Set<Int> = Set(past.filter { !$0.isOn }.map(\.id))
        return past.filter { $0.isOn && !ended.contains($0.id) }.map(\.fault)
    }
    package var time: TimeHistory { evidence.time }
    package var newest: Election? { pending ?? elections.last }
    /// Newest first, the one under way on top.
    package var listed: [Election] { (pending.map { [$0] } ?? []) + elections.reversed() }
    /// The elections after the first known leader.
    package var changes: [Election] { elections.filter { $0.cause != .firstLeader } }

    /// Also of a member that was removed.
    package func name(of member: MemberID) -> String { evidence.names[member] }
    package func election(_ number: Int?) -> Election? { elections.first { $0.number == number } }
    package func term(at: Moment) -> Term? { terms.last { $0.at <= at }?.term }

    package func steps(of election: Election) -> [Election.Step] {
        election.addingFirstWrite(to: election.steps, "first client write acknowledged")
    }

    /// The steps as the screen lists them. The step that ends the outage has the outage's length as its time.
    package func summary(of election: Election) -> [Election.Step] {
        var steps = election.addingFirstWrite(
            to: election.isOutline ? election.steps : election.summary, "The first test write succeeds")
        guard let end = election.noWrites.map(election.lostAt.later), !election.isOutline,
            let last = steps.lastIndex(where: { $0.tone == .ok && $0.at.since(end).magnitude <= Self.rounding }),
            last > 0, steps[last - 1].at <= end, last + 1 == steps.count || end <= steps[last + 1].at
        else { return steps }
        steps[last].at = end
        return steps
    }

    /// The middle of all elections with a loss and an end, without first leaders and slow motion.
    package func median(_ value: (Election) -> TimeSpan?) -> TimeSpan? {
        let values = changes.filter { !$0.isSlowed }.compactMap(value).sorted()
        return values.isEmpty ? nil : values[values.count / 2]
    }

    /// The times without a leader. The last one may still last at `now`.
    package func vacancies(at now: Moment) -> [TimeSpan] {
        (changes + [pending].compactMap(\.self)).compactMap { $0.vacancy(at: now) }
    }

    /// Followers receive heartbeats while the lanes have a leader.
    package func hasHeartbeat(from start: Moment, to end: Moment) -> Bool {
        lanes.contains { $0.state(at: start) == .leader && $0.state(at: end) == .leader }
    }
}

extension Election {
    fileprivate func addingFirstWrite(to steps: [Step], _ text: String) -> [Step] {
        guard let at = clients?.firstAcknowledged else { return steps }
        var steps = steps
        steps.insert(Step(at: at, glyph: "●", tone: .ok, text: text), at: steps.firstIndex { $0.at > at } ?? steps.count)
        return steps
    }
}
