import Base
import Client
import QuarterdeckAuth
import QuarterdeckConnections
import QuarterdeckMemberLogs
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckPlayground
import QuarterdeckSystem
import Synchronization

/// The session's side of its `Observer`. It gives the observer the session's news and the members' streams, posts the
/// outputs to the mailbox, and answers the other parts' questions about the members. It asks the cluster nothing.
final class ClusterMonitor: Sendable {
    private struct State {
        var followers: [MemberID: ChildTask<Void>] = [:]
        var revisions = RevisionClock()
        var lostAt: [MemberID: Moment] = [:]
        var isRefused = false
        var isSlowed = false
        var pace = (mode: ClusterTime.Mode.normal, slowdown: ClusterTime.Slowdown.messages)
        var historyNumber: Int?
        /// The `HistoryGuard.number` of which the observer knows. Its own number also counts what its rounds find.
        var guardNumber: Int = 0
    }

    let observer: LiveObserver
    private let history: HistoryGuard?
    private let client: EtcdClient
    private let mailbox: Mailbox
    private let feed: ObserverFeed
    /// The children of `run`.
    private let tasks = TaskTree()
    private let state = Mutex(State())

    init(
        client: EtcdClient, cluster: ClusterState, host: (any NodeHost)?, mailbox: Mailbox,
        history: HistoryGuard? = nil, options: Observer.Options = Observer.Options(.console)
    ) {
        self.client = client
        self.mailbox = mailbox
        self.history = history
        var cluster = cluster
        cluster.tls = client.configuration.filesOfTLS
        var options = options
        options.ownsMembers = host != nil
        options.nodes = (host?.nodes ?? []).compactMap(KnownMember.init)
        observer = LiveObserver(client, cluster: cluster, options: options, in: tasks) { host?.statuses() ?? [] }
        let wantsFrames = options.polling == .console && options.audience == .screen
        feed = ObserverFeed(client: client, observer: observer, mailbox: mailbox, wantsFrames: wantsFrames, in: tasks)
        observer.listen({ [weak self] in self?.post($0) }, onLost: { [weak self] in self?.lose($0, at: Clock.now()) })
        history?.consult(observer)
        mailbox.subscribe { [weak self] in self?.receive($0) }
        mailbox.tap("monitor") { [weak self] in self?.receive($0) }
    }

    /// Returns after the task was cancelled, when all probes have ended.
    func run() async {
        observer.send(.time)
        await tasks.run()
        await observer.stop()
    }

    // MARK: To the observer

    private func receive(_ news: SessionNews) {
        switch news {
        case .event(let kind): observer.send(.report(.event(kind)))
        case .outage(let outage): observer.send(.report(.outage(outage)))
        case .nodeWillEnd(let member): observer.send(.report(.willEnd(member)))
        case .node(let event):
            observer.send(.report(.process(event)))
            guard event.process != .running, event.process != .starting else { return }
            lose(event.node, at: event.at)
        case .newHistory(let reason, _):
            observer.send(.newHistory(reason: reason))
            state.withLock { $0.guardNumber += 1 }
        case .memberLost, .loggedIn: break
        }
    }

    private func receive(_ event: DataEvent) {
        switch event {
        case .changes(_, let revision):
            state.withLock { $0.revisions.saw(revision, at: Clock.now()) }
            observer.send(.report(.revision(revision)))
        case .logs(let lines):
            // A member's newest line shows whether it has run since a fatal one.
            let newest = Dictionary(lines.filter(\.isMembersOwn).map { ($0.source, $0) }) { $1 }.values
            let relevant = lines.filter(\.concernsState) + newest.filter { !$0.concernsState }
            if !relevant.isEmpty { observer.send(.report(.logs(relevant))) }
            receive(logged: lines.flatMap(\.consensus))
        case .time(let time):
            let pace = (mode: time.mode, slowdown: time.slowdown)
            let hasChanged = state.withLock { exchange(&$0.pace, with: pace) } != pace
            if hasChanged { observer.send(.report(.time(time))) }
        case .faults(let faults):
            observer.send(.report(.faults(faults)))
            for active in faults {
                if case .clock(let node, _) = active.fault { observer.send(.report(.clockFault(node))) }
            }
            observer.send(.context(event))
        // `quarterdeck apply` on this machine restarts members on purpose.
        case .members(.deployment(_?)):
            for member in cluster.members { excuse(member.id, seconds: 60) }
            observer.send(.context(event))
        case .clients(.reports), .clients(.lost): observer.send(.context(event))
        default: break
        }
    }

    func receive(logged entries: [LogEntry]) { if !entries.isEmpty { observer.send(.report(.consensus(entries))) } }

    /// - Parameter source: the name of the log in whose past the lines are.
    func receive(endings: [LogLine], of source: String) {
        var lines = endings
        for place in lines.indices { lines[place].source = source }
        if !lines.isEmpty { observer.send(.report(.logs(lines))) }
    }

    /// The user is changing the member, so it may be slow or gone for this long.
    func excuse(_ member: MemberID, seconds: Int64) { observer.send(.excuse(member, milliseconds: seconds * 1_000)) }

    /// Whether the nodes of the playground run in slow motion, or are held.
    func setSlowed(_ isSlowed: Bool) {
        guard state.withLock({ exchange(&$0.isSlowed, with: isSlowed) }) != isSlowed else { return }
        observer.send(.slowMotion(isSlowed))
        mailbox.note(isSlowed ? "slow motion begins: it stretches all durations" : "slow motion ends", isBad: false)
    }

    /// Polls the members now.
    func refresh() { observer.send(.refresh) }

    /// Polls the members that answer. Returns after their new figures were posted.
    func lookNow() async {
        await observer.probe(reachable().sorted { $0.key < $1.key }.map { .status($0.value) })
    }

    // MARK: From the observer

    private func post(_ output: Observer.Output) {
        client.setLearnedEndpoints(output.verified, strangers: output.strangers ?? []) { [history] in
            history?.leftStranger()
        }
        if case let events = output.logged.compactMap(\.event), !events.isEmpty { mailbox.post(.raft(events)) }
        if case let remarks = output.logged.compactMap(\.remark), !remarks.isEmpty { mailbox.post(.remarks(remarks)) }
        if !output.events.isEmpty { mailbox.post(.events(output.events)) }
        if !output.samples.isEmpty { mailbox.post(.metrics(output.samples)) }
        if !output.reads.isEmpty { mailbox.post(.timings(output.reads)) }
        if let (status, endpoint) = output.leader { history?.polled(status, at: endpoint) }
        history?.setStrangers(output.strangers, beside: output.clusterID)
        guard var cluster = output.state else { return }
        cluster.user = client.configuration.user
        mailbox.post(.cluster(cluster))
        let refusal: String? = if case .refused(_, let reason) = cluster.connection { reason } else { nil }
        let wasRefused = state.withLock { state in
            if exchange(&state.historyNumber, with: cluster.historyNumber) != cluster.historyNumber {
                state.revisions = RevisionClock()
                // New streams report the members' state again, and the members may have another engine.
                follow([], &state)
            }
            if let revision = cluster.revision, cluster.isSeen { state.revisions.saw(revision, at: Clock.now()) }
            follow(cluster.members, &state)
            return exchange(&state.isRefused, with: refusal != nil)
        }
        // The screen asks for the password again.
        if let refusal, !wasRefused, let user = client.configuration.user {
            mailbox.post(.accounts(.refused(UserName(user), reason: refusal)))
        }
    }

    /// Each member with an address has one follower of its stream.
    private func follow(_ members: [MemberState], _ state: inout State) {
        let ids = members.filter { $0.clientURLs?.isEmpty == false }.map(\.id)
        for id in state.followers.keys where !ids.contains(id) { state.followers.removeValue(forKey: id)?.cancel() }
        for id in ids where state.followers[id] == nil {
            state.followers[id] = tasks.start { [feed] in await feed.follow(id) }
        }
    }

    private func lose(_ member: MemberID, at moment: Moment) {
        state.withLock { $0.lostAt[member] = moment }
        history?.contactWasLost()
        mailbox.publish(.memberLost(member))
    }

    // MARK: For the other parts

    var cluster: ClusterState { observer.read(\.cluster) }
    /// nil: the endpoints lead to one cluster, as far as is known.
    var mismatch: ClusterMismatch? { observer.read(\.mismatch) }

    /// nil: it is not known for the history with this `HistoryGuard.number`.
    func compactRevision(in number: Int) -> Revision? {
        state.withLock { $0.guardNumber } == number ? cluster.compactRevision : nil
    }

    func name(of member: MemberID) -> String { memberNames()[member] ?? Format.hex(member) }
    func memberNames() -> [MemberID: String] {
        Dictionary(cluster.members.map { ($0.id, $0.name) }) { first, _ in first }
    }
    func leaderName() -> String? { cluster.leader?.name }
    func lostAt(_ member: MemberID) -> Moment? { state.withLock { $0.lostAt[member] } }
    func endpoint(of member: MemberID) -> Endpoint? { observer.read { $0.endpoint(of: member) } }

    /// nil: there is no leader, or it cannot be reached from here.
    func leaderEndpoint() -> Endpoint? { cluster.leader.flatMap { $0.isUp ? endpoint(of: $0.id) : nil } }

    /// The endpoint of another voter that answers, for a call that the member itself might not survive.
    func endpoint(besides member: MemberID) -> Endpoint? {
        if let leader = leaderEndpoint(), leader != endpoint(of: member) { return leader }
        return cluster.members.first { $0.id != member && $0.isUp && $0.role != .learner }.flatMap {
            endpoint(of: $0.id)
        }
    }

    /// The endpoints of the members that answer.
    func reachable() -> [MemberID: Endpoint] { endpoints { member, _ in member.isUp } }

    /// The endpoints of the voters that have answered at some time.
    func voters() -> [MemberID: Endpoint] { endpoints { $0.role != .learner && $1.hasResponded($0.id) } }

    private func endpoints(where isWanted: (MemberState, Observer) -> Bool) -> [MemberID: Endpoint] {
        observer.read { observer in
            observer.cluster.members.filter { isWanted($0, observer) }.reduce(into: [:]) {
                $0[$1.id] = observer.endpoint(of: $1.id)
            }
        }
    }

    /// The time at which a revision was created, if this console observed it.
    func time(of revision: Revision) -> Moment? { state.withLock { $0.revisions.time(of: revision) } }

    /// The newest revision at a time. nil: the time is before the first observation.
    func revision(at moment: Moment) -> Revision? { state.withLock { $0.revisions.revision(at: moment) } }

    func findRevision(at moment: Moment) -> CommandOutcome {
        state.withLock { $0.revisions }.find(moment, zone: Clock.timeZone)
    }
}

extension ClientConfiguration {
    /// Certificates that a tunnel has fetched are in no file here, so they get names in capitals.
    fileprivate var filesOfTLS: ClientTLS? {
        guard tls != nil || endpoints.contains(where: { $0.isTLS == true }) else { return nil }
        return ClientTLS(
            authority: tls?.caFile ?? tls?.caPEM.map { _ in "CA.crt" },
            certificate: tls?.certificateFile ?? tls?.certificatePEM.map { _ in "CLIENT.crt" },
            key: tls?.keyFile ?? tls?.keyPEM.map { _ in "CLIENT.key" }, skipsVerification: tls?.skipsVerification)
    }
}

extension KnownMember {
    init?(_ node: HostedNode) {
        guard let client = try? Endpoint(node.clientEndpoint) else { return nil }
        self.init(id: node.id, name: node.name, client: client, peer: node.peerEndpoint)
    }
}
