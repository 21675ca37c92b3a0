import Algorithms
import QuarterdeckModel

/// All that is known about one cluster: the state of each member, the record of each election, and the holder of each
/// lock. Evidence goes in, and events come out. It has no clock and no I/O.
///
/// The observer gives it probes, streams and logs, and publishes its states and events. Each consumer gives those to
/// a value of its own, live or from a recording. `report --logs` gives it only logs.
package struct ClusterKnowledge: Sendable {
    /// Its owner sets the fields that need no judgement, such as the count of keys.
    @Boxed package var cluster: ClusterState
    @Boxed package var elections: ElectionHistory
    @Boxed package var clients = ClientBook()
    @Boxed package private(set) var harm = HarmBook()
    /// Oldest first.
    package var faults: [ActiveFault] = []
    /// False: only events make the cluster unsettled, and writes do not.
    package var followsWrites = true

    @Boxed var presences: PresenceTracker
    @Boxed var leadership = LeaderTracker()
    var journal: EventJournal
    var memberLogs = LogTracker()
    @Boxed private var merger = LogMerger()
    /// The entries of the members' logs that the caller has not taken yet.
    private var aligned: [LogEntry] = []
    private var wasConnected = false

    /// - Parameters:
    ///   - cluster: the state before the first evidence.
    ///   - keepsSteps: also keeps the steps, frames and lanes of elections, for a screen.
    package init(_ cluster: ClusterState, at now: Moment, keepsSteps: Bool = false) {
        self.cluster = cluster
        elections = ElectionHistory(keepsSteps: keepsSteps)
        presences = PresenceTracker(hosted: cluster.kind == .playground ? Set(cluster.members.map(\.id)) : [])
        journal = EventJournal(begin: now)
        elections.evidence.setMembers(cluster.members)
    }

    /// Knows nothing yet.
    package init() {
        self.init(ClusterState(name: "", kind: .attached), at: .distantPast, keepsSteps: true)
    }

    package func verdict(at now: Moment) -> ClusterVerdict { cluster.verdict(at: now, faults: faults.map(\.fault)) }

    /// The leader that a majority follows. A verdict also names one that only its own report shows.
    package var leaderInOffice: MemberID? { leadership.leaderInOffice(among: cluster.members)?.id }

    /// The cluster is changing, so the observer polls more often until then.
    package var unsettledUntil: Moment { journal.unsettledUntil }

    /// The new events, and the `.elected` events whose record has changed.
    package mutating func takeEvents() -> [ClusterEvent] { journal.take() + elections.takeChanges() }

    /// The new entries of the members' logs, on the console's clock.
    package mutating func takeLogEntries() -> [LogEntry] { exchange(&aligned, with: []) }

    package mutating func apply(_ evidence: ClusterEvidence, at now: Moment) {
        switch evidence {
        case .members(let members, let isChange): setMembers(members, at: isChange ? now : nil)
        case .status(let response, let sentAt): take(response, sentAt: sentAt, at: now)
        case .refusal(let id, let reason, let hasLeader): refused(id, reason: reason, hasLeader: hasLeader, at: now)
        case .refusedConsensus(let report, let reason, let sentAt): refused(report, reason: reason, sentAt, at: now)
        case .noResponse(let probe): take(probe, at: now)
        case .expected(let name, let presence): setPresence(presence, ofExpected: name)
        case .queued(let id): change(id) { $0.queuedAt = now }
        case .liveness(let id): change(id) { $0.liveAt = now }
        case .quorum(let sentAt): elections.evidence.addRead(during: min(sentAt, now)...now)
        case .connection(let state): setConnection(state, at: now)
        case .alarms(let raised): setAlarms(raised, at: now)
        case .revision(let revision): take(revision)
        case .peers(let peers, let id): take(peers, of: id)
        case .clock(let id, let offset, let isRough): setClock(offset, of: id, isRough: isRough)
        case .start(let id, let start): if !presences.isHosted(id) { change(id) { $0.startedAt = start } }
        case .streamOpened(let id): openStream(of: id, at: now)
        case .streamEnded(let id, let isUnsupported): endStream(of: id, isUnsupported: isUnsupported, at: now)
        case .raft(let events): for event in events { take(event) }
        case .samples(let samples): take(samples, at: now)
        case .processes(let statuses): for status in statuses { take(status, at: now) }
        case .process(let event): take(event.process, of: event.node, at: event.at)
        case .willEnd(let id): presences[id].isEndedByUser = true
        case .clockFault(let id): injectClockFault(id)
        case .faults(let active): elections.setFaults(active, before: exchange(&faults, with: active), at: now)
        case .time(let time):
            elections.add(time)
            clients.follow(elections.time)
        case .event(let kind):
            if case .transferRequested = kind { elections.evidence.addRequest(at: now) }
            journal.add(kind, at: now)
        case .outage(let news):
            guard let outage = elections.add(news) else { return }
            journal.add(.note("no write succeeded for \(Format.span(outage.length))", isBad: true), at: outage.until)
        case .logs(let lines):
            for line in lines { memberLogs.add(line, at: now) }
            showLoggedTrouble()
        case .consensus(let entries): take(entries, at: now)
        case .published(let event): follow(event, at: now)
        }
    }

    private mutating func follow(_ event: DataEvent, at now: Moment) {
        switch event {
        case .cluster(let state):
            if exchange(&cluster, with: state).historyNumber != state.historyNumber { elections.forgetTerms() }
            elections.add(state, at: now)
        case .events(let events): elections.add(events, of: cluster)
        case .raft(let events): elections.add(events)
        case .remarks(let remarks): elections.add(remarks)
        case .samples(let samples): for sample in samples { elections.add(sample) }
        case .frames(let frames): elections.add(frames)
        case .logs(let lines):
            elections.add(lines)
            harm.add(lines)
        case .metrics(let samples): harm.add(samples)
        case .momentaryFault(let fault): harm.add(fault, scene(at: now), lasts: false)
        case .harm(let accounts): if !clients.hasLedger { harm.adopt(accounts) }
        case .canary(let writes): elections.add(writes)
        case .canaryCheck(let check): elections.check { $0.add(check, at: now) }
        case .workload(let sample): elections.check { $0.add(sample) }
        case .faults(let active):
            apply(.faults(active), at: now)
            harm.follow(scene(at: now))
        case .time(let time): apply(.time(time), at: now)
        case .clients(let news):
            let known = clients.locks.takeovers.last?.number ?? 0
            clients.hear(news)
            if case .findings(let findings) = news { harm.add(findings) }
            for takeover in clients.locks.takeovers where takeover.number > known {
                journal.addFinal(.note(takeover.texts[0], isBad: false), at: takeover.at)
            }
        default: break
        }
        // Only the observer changes the record of an announced election.
        elections.changedSince = nil
        switch event {
        case .cluster, .events, .faults, .clients, .momentaryFault, .raft: reviewHarm(at: now)
        default: break
        }
    }

    private func scene(at now: Moment) -> HarmBook.Scene {
        HarmBook.Scene(cluster: cluster, elections: elections, clients: clients, faults: faults, now: now)
    }

    /// Brings the accounts up to a time. An account that has ended becomes an event for each harmed program.
    package mutating func reviewHarm(at now: Moment) {
        harm.review(scene(at: now))
        for line in harm.takeEnded().flatMap({ $0.lines.prefix(10) }) {
            journal.addFinal(.note(line, isBad: false), at: now)
        }
    }

    /// Takes the elections of the time before this value began, from one that has followed a recording.
    package mutating func adoptElections(of past: ClusterKnowledge, at now: Moment) {
        let own = exchange(&elections, with: past.elections)
        elections.add(cluster, at: now)
        elections.addLogs(of: own)
        clients.follow(elections.time)
    }

    /// Another cluster responds now, as after a restore. Its terms and revisions may be lower.
    package mutating func forgetCluster() {
        cluster.historyNumber = (cluster.historyNumber ?? 0) + 1
        cluster.revision = nil
        cluster.compactRevision = nil
        cluster.keyCount = nil
        cluster.alarms = []
        cluster.split = nil
        // Their owner reports the processes of a playground's nodes.
        cluster.members = cluster.members.filter { presences.isHosted($0.id) }.map {
            MemberState(id: $0.id, name: $0.name, endpoint: $0.endpoint, presence: $0.presence)
        }
        if presences.hosted.isEmpty { cluster.isPushed = false }
        presences.forgetCluster()
        leadership = LeaderTracker()
        merger = LogMerger()
        faults = []
        elections.forgetTerms()
        elections.evidence.setMembers(cluster.members)
    }

    // MARK: Logs

    /// Logs may be late or incomplete, so the members' roles still come from the polls.
    private mutating func take(_ lines: [LogEntry], at now: Moment) {
        // Our own nodes push their steps.
        let lines = lines.filter { !$0.origin.isOwnEngine }
        let entries = merger.merge(lines, members: cluster.members, evidence: elections.evidence, at: now)
        aligned += entries
        add(aligned: entries[...])
        for entry in entries where entry.at >= journal.begin {
            let at = entry.at.wholeMilliseconds
            switch entry.content {
            case .remark(let line) where line.kind == .stopSignal: change(entry.node) { $0.stopSignalAt = at }
            case .remark(let line) where line.kind == .restart: change(entry.node) { $0.stopSignalAt = nil }
            case .step(.elected, let term) where leadership.leader != nil: lead(entry.node, term: term, at: at)
            default: break
            }
        }
        if !entries.isEmpty { elections.review(at: now, .log) }
    }

    /// Takes the members that whole logs name, and puts the logs' entries on one clock, for `add(aligned:)`.
    mutating func align(_ logs: [LogDigest]) -> [LogEntry] {
        let entries = logs.flatMap(\.entries)
        let listed = logs.map(\.voters).max { $0.count < $1.count } ?? []
        let named = logs.compactMap(\.coverage.member) + entries.flatMap(\.members)
        elections.evidence.setVoters(listed.isEmpty ? named.uniqued().filter { $0 != .none } : listed)
        for log in logs { elections.add(log.coverage) }
        return merger.merge(entries, members: [], evidence: elections.evidence, at: nil)
    }

    mutating func add(aligned entries: ArraySlice<LogEntry>) {
        elections.add(entries.compactMap(\.event))
        elections.add(entries.compactMap(\.remark))
    }

    // MARK: The whole cluster

    /// A state that continues keeps its start.
    private mutating func setConnection(_ new: ConnectionState, at now: Moment) {
        let old = exchange(&cluster.connection, with: new)
        switch (old, new) {
        case (.lost(let since, _), .lost(_, let reason)): cluster.connection = .lost(since: since, reason: reason)
        case (.refused(let since, _), .refused(_, let reason)):
            cluster.connection = .refused(since: since, reason: reason)
        case (.lost(let since, _), .connected) where wasConnected:
            journal.add(
                .note("connected again after \(now.since(since).count(of: .seconds(1))) s", isBad: false), at: now)
        case (_, .lost(_, let reason)) where old != .connecting:
            journal.add(.note("no endpoint answers: \(reason)", isBad: true), at: now)
        case (_, .refused(_, let reason)):
            journal.add(.note("the cluster does not accept the login: \(reason)", isBad: true), at: now)
        default: break
        }
        if new == .connected { wasConnected = true }
    }

    private mutating func setAlarms(_ raised: [(member: MemberID, kind: String)], at now: Moment) {
        let alarms = raised.sorted { ($0.member, $0.kind) < ($1.member, $1.kind) }
            .map { ClusterState.Alarm(member: name(of: $0.member), kind: $0.kind, id: $0.member) }
        let old = exchange(&cluster.alarms, with: Array(alarms.uniqued()))
        for alarm in cluster.alarms where !old.contains(alarm) {
            journal.add(.alarm(member: alarm.member, kind: alarm.kind, isRaised: true), at: now)
        }
        for alarm in old where !alarms.contains(alarm) {
            journal.add(.alarm(member: alarm.member, kind: alarm.kind, isRaised: false), at: now)
        }
    }

    mutating func take(_ revision: Revision) {
        cluster.revision = max(cluster.revision ?? 0, revision.clamped(to: Bounds.revision))
    }
}

extension LogEntry {
    /// The members that the line names.
    fileprivate var members: [MemberID] {
        var named = [node, origin.formerLeader, event?.response?.candidate]
        switch event?.kind {
        case .voteReceived(let peer, _, _), .leaderChanged(let peer), .peerLost(let peer): named.append(peer)
        default: break
        }
        return named.compactMap(\.self)
    }
}
