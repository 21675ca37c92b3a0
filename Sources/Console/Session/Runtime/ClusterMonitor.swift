import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckSystem
import Synchronization

/// Monitors the health of a cluster. Each member has one loop that polls it and one that follows its stream, so that a
/// slow member does not delay the others.
/// Another loop reads the data of the whole cluster, and `CheckLoop` checks its claims.
/// One `ClusterTracker` collects everything, and its state and events go to the mailbox.
final class ClusterMonitor: ObserverSink {
    private struct State {
        var tracker: ClusterTracker
        /// The state that was sent to the screen last.
        var published: ClusterState?
        /// The endpoint at which each member is polled.
        var endpoints: [MemberID: Endpoint] = [:]
        var addresses: [MemberID: MemberAddress] = [:]
        /// The member that answers at each of the given endpoints.
        var places: [Endpoint: MemberID] = [:]
        var pollers: [MemberID: ChildTask<Void>] = [:]
        var followers: [MemberID: ChildTask<Void>] = [:]
        var lastAnswer: Moment?
        var revisions = RevisionClock()
        var lastFailure = ClusterMonitor.noFailure
        /// The cluster answers, but does not accept the login. Until it does, no call returns data.
        var loginRefusal: (since: Moment, reason: String)?
        var lostAt: [MemberID: Moment] = [:]
        /// Members that refuse connections.
        var refused: Set<MemberID> = []
        var countedAtRevision: Revision?
        var countDue = Moment(milliseconds: 0)
        /// The next time to read the list of members, and the one for alarms.
        var membersDue = Moment(milliseconds: 0)
        var alarmsDue = Moment(milliseconds: 0)
        var isMetricsWatched = false
        /// Members whose `/metrics` are at one of the given addresses.
        var namedPages: Set<MemberID> = []
        /// Where the collector has found each member's page. A load balancer would return any member's.
        var pagePlaces: [MemberID: Endpoint] = [:]
        var isPublishing = false
        var hasToldPolling = false
        /// The cluster whose members are shown. nil: no list of members has arrived yet.
        var clusterID: ClusterID?
        /// The answers of other clusters in the collector's last round.
        var mismatch: ClusterMismatch?
        /// Members at whose address another cluster answers. Its stream may have the same member ID.
        var displaced: Set<MemberID> = []
        /// Members that have come back, with the number of rounds that must still end before one has seen them.
        var returned: [MemberID: Int] = [:]
        /// The result of the last linearizable read.
        var readRevision: Revision?

        /// Whether an answer comes from another cluster. `--force-new-cluster` keeps the ID, so the member counts, too.
        func isForeign(_ header: ResponseHeader) -> Bool {
            let strangers = (mismatch?.clusters ?? []).dropFirst().joined()
            return header.clusterID != clusterID ?? header.clusterID
                || strangers.contains { $0.clusterID == header.clusterID && $0.memberID == header.memberID }
        }
    }

    private static let noFailure = "connecting"
    /// Four times a second during changes, otherwise once a second.
    private static let quickMilliseconds: Int64 = 250
    private static let quietMilliseconds: Int64 = 1_000
    /// The cluster counts as lost after this time without any answer.
    private static let lostAfterMilliseconds: Int64 = 2_500
    private static let slowPeriodMilliseconds: Int64 = 10_000
    /// The period while an added member has not started, since the person waits for it.
    private static let joiningPeriodMilliseconds: Int64 = 2_000
    /// The period for reading `/metrics` while a screen shows each second, and the one for other times.
    private static let metricsWatchedMilliseconds: Int64 = 1_000
    private static let metricsQuietMilliseconds: Int64 = 5_000
    /// The leader is polled this much later than the others, so that its figures are never older than theirs. The
    /// screen gets all figures together, after each member had the time to answer.
    private static let leaderDelayMilliseconds: Int64 = 10
    private static let gatherMilliseconds: Int64 = 40

    private let client: EtcdClient
    private let host: (any NodeHost)?
    private let mailbox: Mailbox
    private let probe: MemberProbe
    private let feed: ObserverFeed
    private let checks: CheckLoop
    /// The children of `run`.
    private let tasks = TaskTree()
    private let pauses = SleepGroup()
    /// The endpoints of metrics, if they are not the members' client addresses.
    private let metricsEndpoints: [Endpoint]
    /// The shortest time between two counts of all keys.
    private let countPeriodMilliseconds: Int64
    private let metrics = Mutex<MetricsFeed?>(nil)
    private let state: Mutex<State>

    /// - Parameters:
    ///   - metricsEndpoints: one for each endpoint of the client in the same order, or any other number.
    ///   - isUnattended: no person looks at the figures, so a busy cluster is polled no more often than a quiet one.
    init(
        client: EtcdClient, cluster: ClusterState, host: (any NodeHost)?, mailbox: Mailbox,
        metricsEndpoints: [Endpoint] = [], isUnattended: Bool = false
    ) {
        self.client = client
        self.host = host
        self.mailbox = mailbox
        probe = MemberProbe(client, limit: .seconds(1))
        self.metricsEndpoints = metricsEndpoints
        feed = ObserverFeed(client: client, mailbox: mailbox, in: tasks)
        var cluster = cluster
        cluster.periodMilliseconds = ClusterMonitor.quietMilliseconds
        cluster.checks = ClusterChecks()
        cluster.tls = client.configuration.filesOfTLS
        checks = CheckLoop(
            client, name: cluster.name, metricsEndpoints: metricsEndpoints, ownsMembers: host != nil,
            isUnattended: isUnattended)
        var tracker = ClusterTracker(cluster, now: Clock.now())
        tracker.followsWrites = !isUnattended
        countPeriodMilliseconds = isUnattended ? 60_000 : 1_000
        state = Mutex(State(tracker: tracker))
        mailbox.subscribe { [weak self] in self?.receive($0) }
        mailbox.tap("monitor") { [weak self] in self?.receive($0) }
    }

    // MARK: From other threads

    private func receive(_ news: SessionNews) {
        switch news {
        case .event(let kind): change { $0.note(kind, at: Clock.now()) }
        case .outage(let outage): change { $0.receive(outage) }
        case .nodeWillEnd(let member): state.withLock { $0.tracker.willChange(member) }
        case .node(let event): receive(event)
        case .memberLost: checkMembership()
        }
    }

    private func receive(_ event: DataEvent) {
        switch event {
        case .changes(_, let revision):
            state.withLock { state in
                state.tracker.sawRevision(revision)
                state.revisions.saw(revision, at: Clock.now())
            }
        // `quarterdeck apply` on this machine restarts members on purpose.
        case .members(.deployment(_?)): for member in cluster.members { excuse(member.id, seconds: 60) }
        default: break
        }
    }

    private func receive(_ event: NodeEvent) {
        let isLost = event.process != .running && event.process != .starting
        state.withLock { state in
            state.tracker.receive(event)
            publish(&state)
            if isLost { state.lostAt[event.node] = Moment(milliseconds: event.atMilliseconds) }
        }
        if isLost { mailbox.publish(.memberLost(event.node)) }
    }

    /// The user is changing the member, so it may be slow or gone for this long.
    func excuse(_ member: MemberID, seconds: Int64) { checks.collector.excuse(member, milliseconds: seconds * 1_000) }
    /// nil: the endpoints lead to one cluster, as far as is known.
    var mismatch: ClusterMismatch? { state.withLock { $0.mismatch } }

    func receive(hashes: [MemberID: KeyValueHash], revision: Revision) {
        checks.collector.take(hashes: hashes, revision: revision)
        checks.wake()
    }

    func name(of member: MemberID) -> String { state.withLock { $0.tracker.name(member) } }
    func memberNames() -> [MemberID: String] {
        state.withLock { Dictionary($0.tracker.state.members.map { ($0.id, $0.name) }) { first, _ in first } }
    }
    func leaderName() -> String? { state.withLock { $0.tracker.state.leader?.name } }
    func lostAt(_ member: MemberID) -> Moment? { state.withLock { $0.lostAt[member] } }

    /// The endpoint of another member that answers, for a call that the member itself might not survive. nil: there is
    /// none.
    func endpoint(besides member: MemberID) -> Endpoint? {
        if let leader = leaderEndpoint(), leader != endpoint(of: member) { return leader }
        return state.withLock { state in
            state.tracker.state.members.first { $0.id != member && $0.isUp && $0.role != .learner }.flatMap {
                state.endpoints[$0.id]
            }
        }
    }

    /// The endpoints of the members that answer.
    func reachable() -> [MemberID: Endpoint] {
        state.withLock { state in
            Dictionary(
                uniqueKeysWithValues: state.tracker.state.members.filter(\.isUp).compactMap { member in
                    state.endpoints[member.id].map { (member.id, $0) }
                })
        }
    }

    /// The endpoints of the voters that have answered at some time.
    func voters() -> [MemberID: Endpoint] {
        state.withLock { state in
            state.endpoints.filter { member, _ in
                state.addresses[member]?.hasAnswered == true
                    && state.tracker.state.members.contains { $0.id == member && $0.role != .learner }
            }
        }
    }

    var cluster: ClusterState { state.withLock { $0.tracker.state } }

    /// nil: there is no leader, or it cannot be reached from here.
    func leaderEndpoint() -> Endpoint? {
        state.withLock { state in state.tracker.state.leader.flatMap { $0.isUp ? state.endpoints[$0.id] : nil } }
    }

    /// The time at which a revision was created, if this console observed it.
    func time(of revision: Revision) -> Moment? { state.withLock { $0.revisions.time(of: revision) } }

    /// The newest revision at a time, and the time of the first observation.
    func revision(at moment: Moment) -> (revision: Revision?, since: Moment?) {
        state.withLock { ($0.revisions.revision(at: moment), $0.revisions.since) }
    }

    /// Reads the list of members out of turn. A member that has ended may have been removed, and then it does not count
    /// for the quorum.
    func checkMembership() {
        guard state.withLock({ $0.lastAnswer != nil }) else { return }
        tasks.add { [self] in
            guard
                let list = try? await client.members(isLinearizable: false, options: CallOptions(timeout: .seconds(1)))
            else { return }
            await learn(list)
        }
    }

    /// Polls the members now.
    func refresh() {
        checks.wake()
        pauses.wakeAll()
    }

    private func publish(_ state: inout State) {
        let events = state.tracker.takeEvents()
        if !events.isEmpty { mailbox.post(.events(events)) }
        var cluster = state.tracker.state
        if let refusal = state.loginRefusal {
            cluster.connection = .refused(since: refusal.since, reason: refusal.reason)
        }
        for member in cluster.members where member.isUp {
            if state.published?.members.contains(where: { $0.id == member.id && !$0.isUp }) == true {
                state.returned[member.id] = 2
            }
        }
        cluster.checks = cluster.checks?.reopened(for: Set(state.returned.keys))
        guard cluster != state.published else { return }
        state.published = cluster
        checks.observe(cluster)
        mailbox.post(.cluster(cluster))
    }

    /// Publishes the state together with other changes of the next milliseconds. Events are published at once.
    private func publishSoon(_ state: inout State) {
        if state.tracker.hasEvents { return publish(&state) }
        guard !state.isPublishing else { return }
        state.isPublishing = true
        tasks.add {
            guard (try? await Task.sleep(for: .milliseconds(ClusterMonitor.gatherMilliseconds))) != nil else { return }
            self.state.withLock { state in
                state.isPublishing = false
                self.publish(&state)
            }
        }
    }

    private func change(_ body: (inout ClusterTracker) -> Void) {
        state.withLock { state in
            body(&state.tracker)
            publish(&state)
        }
    }

    private func period() -> Int64 {
        state.withLock {
            $0.tracker.unstableUntil > Clock.now() ? ClusterMonitor.quickMilliseconds : ClusterMonitor.quietMilliseconds
        }
    }

    /// The time until the next poll, which is at the same moment for all members. Figures from different moments could
    /// not be compared.
    private func untilNextBeat(of member: MemberID) -> Int64 {
        let period = period()
        let isLeader = state.withLock { $0.tracker.state.leader?.id == member }
        let now = Clock.monotonicNanoseconds() / 1_000_000 - (isLeader ? ClusterMonitor.leaderDelayMilliseconds : 0)
        return period - now % period
    }

    // MARK: The whole cluster

    /// Returns after the task was cancelled, when all of the monitor's loops have ended.
    func run() async {
        async let children: Void = tasks.run()
        if let host {
            state.withLock { state in
                for node in host.nodes {
                    state.endpoints[node.id] = try? Endpoint(node.clientEndpoint)
                    state.tracker.setURLs(
                        of: node.id, peer: ["http://" + node.peerEndpoint], client: ["http://" + node.clientEndpoint])
                }
            }
            startPollers()
        }
        setMetricsPeriod()
        tasks.add { [self] in await checks.run { await self.receive($0) } }
        while !Task.isCancelled {
            if let host {
                let statuses = host.statuses()
                change { $0.receive(statuses, at: Clock.now()) }
            }
            // If the list could not be read, try again soon.
            if state.withLock({ $0.membersDue <= Clock.now() }), await readMembers() {
                state.withLock { state in
                    let isJoining = state.tracker.state.members.contains { !$0.hasStarted }
                    state.membersDue = Clock.now().advanced(
                        byMilliseconds: isJoining
                            ? ClusterMonitor.joiningPeriodMilliseconds : ClusterMonitor.slowPeriodMilliseconds)
                }
            }
            // (Each such request is an entry of the cluster's log.)
            if state.withLock({ $0.alarmsDue <= Clock.now() && $0.membersDue > Clock.now() }) {
                state.withLock {
                    $0.alarmsDue = Clock.now().advanced(byMilliseconds: ClusterMonitor.slowPeriodMilliseconds)
                }
                await readAlarms()
            }
            await countKeys()
            updateConnection()
            setMetricsPeriod()
            await pauses.sleep(milliseconds: period())
        }
        await children
    }

    /// The collector has asked all endpoints, so it decides which cluster they mean.
    private func receive(_ look: EvidenceCollector.Look) async {
        let isNew = state.withLock { state in
            let (before, id) = (state.clusterID, look.list?.header.clusterID ?? state.clusterID)
            (state.clusterID, state.mismatch) = (id, look.mismatch)
            let change = ClusterMonitor.replacement(look, of: before, at: state.readRevision)
            state.readRevision = look.revision ?? (change == nil ? state.readRevision : nil)
            if let change, host == nil {
                state.tracker.forgetCluster()
                state.tracker.note(.note(change, isBad: true), at: look.at)
            }
            let answered = Set(look.visits.compactMap(\.member))
            state.returned = state.returned.filter { !answered.contains($0.key) && $0.value > 1 }.mapValues { $0 - 1 }
            if !state.returned.isEmpty { checks.wake() }
            state.tracker.setChecks(look.cluster.checks ?? ClusterChecks())
            state.pagePlaces = [:]
            for visit in look.visits {
                guard let member = visit.member, case .success(let page)? = visit.page else { continue }
                state.pagePlaces[member] = page.endpoint
            }
            // The nodes of a playground report their quota only in `/metrics`, which the monitor does not read there.
            for member in look.cluster.members {
                if let quota = member.quotaBytes { state.tracker.setQuota(quota, of: member.id) }
            }
            return before != id || change != nil || look.mismatch != nil
        }
        if isNew, host == nil, let list = look.list { await learn(list) }
        state.withLock { publish(&$0) }
    }

    /// nil: the cluster is the same as before, and has not gone back in time.
    private static func replacement(_ look: EvidenceCollector.Look, of id: ClusterID?, at revision: Revision?)
        -> String?
    {
        guard let id, let new = look.list?.header.clusterID else { return nil }
        if new != id { return "another cluster answers now, with ID \(Format.hex(new.rawValue))" }
        // One member with old data is a problem of its own.
        let isSplit = look.cluster.checks?.failures.contains { $0.topic.claim == .data } == true
        guard let revision, let now = look.revision, now < revision, !isSplit else { return nil }
        return "the cluster went back from revision \(Format.count(revision)) to \(Format.count(now))"
    }

    private func updateConnection() {
        let now = Clock.now()
        state.withLock { state in
            let isConnected = state.lastAnswer.map { now - $0 < ClusterMonitor.lostAfterMilliseconds } ?? false
            if state.loginRefusal != nil { return publish(&state) }
            // A playground that is still starting is not lost, and an endpoint that was called just now may still
            // answer.
            if !isConnected, state.lastAnswer == nil, host != nil || state.lastFailure == ClusterMonitor.noFailure {
                return
            }
            state.tracker.setConnected(isConnected, reason: state.lastFailure, at: now)
            publish(&state)
        }
    }

    /// Returns false if no member returned the list of members.
    private func readMembers() async -> Bool {
        guard host == nil else {
            // The nodes that the host started are known, but others may have joined them.
            if state.withLock({ $0.lastAnswer != nil }),
                let list = try? await client.members(isLinearizable: false, options: CallOptions(timeout: .seconds(1)))
            {
                await learn(list)
            }
            return true
        }
        // The call below retries until its time limit, but a refused connection can be reported at once.
        let report = tasks.start { await self.reportRefusal() }
        defer { report.cancel() }
        do {
            await learn(try await client.members(isLinearizable: false))
            return true
        } catch {
            var text = ClusterSession.text(of: error)
            if text.hasSuffix(ServiceError.notSupportedForLearner.message) { text = ConnectionState.onlyLearner }
            if (error as? EtcdError)?.isService(.authFailed) == true {
                refusedLogin(text)
            } else if (try? await report.value) != true {
                state.withLock { ($0.lastFailure, $0.loginRefusal) = (text, nil) }
            }
            return false
        }
    }

    /// Reports a cluster that was never reached, if all of its endpoints refuse connections. Endpoints without any
    /// answer may still answer later.
    private func reportRefusal() async -> Bool {
        guard state.withLock({ $0.lastAnswer == nil }) else { return false }
        let replies = await probe.ask(client.configuration.endpoints)
        let reasons = replies.compactMap { reply -> String? in
            if case .failure(let silence) = reply.answer, silence.cause == .refused {
                "\(reply.endpoint.text): \(silence.reason)"
            } else {
                nil
            }
        }
        guard !Task.isCancelled, !reasons.isEmpty, reasons.count == replies.count else { return false }
        state.withLock { ($0.lastFailure, $0.loginRefusal) = (reasons.sorted().joined(separator: ", "), nil) }
        updateConnection()
        return true
    }

    private func refusedLogin(_ reason: String) {
        let now = Clock.now()
        state.withLock { state in
            if state.loginRefusal == nil {
                state.tracker.note(.note("the cluster does not accept the login: \(reason)", isBad: true), at: now)
            }
            state.loginRefusal = (state.loginRefusal?.since ?? now, reason)
            publish(&state)
        }
    }

    /// Takes the list of members, and finds out which member answers at each of the given endpoints.
    func learn(_ list: MemberList) async {
        let isOwn = state.withLock { state in
            state.clusterID = state.clusterID ?? list.header.clusterID
            return !state.isForeign(list.header)
        }
        guard isOwn else { return checks.wake() }
        guard !list.members.isEmpty else { return }
        let hosted = Dictionary(uniqueKeysWithValues: (host?.nodes ?? []).map { ($0.id, $0) })
        let ids = Set(list.members.map(\.id))
        var found: [MemberID: Endpoint] = hosted.filter { ids.contains($0.key) }.compactMapValues {
            try? Endpoint($0.clientEndpoint)
        }
        await withTaskGroup(of: (MemberID, Endpoint)?.self) { group in
            for endpoint in client.configuration.endpoints where host == nil {
                group.addTask { await self.member(at: endpoint).map { ($0, endpoint) } }
            }
            for await case let (member, endpoint)? in group { found[member] = endpoint }
        }
        let places = Dictionary(found.map { ($0.value, $0.key) }, uniquingKeysWith: { first, _ in first })
        var addresses: [MemberID: MemberAddress] = [:]
        let given = Set(client.configuration.endpoints.map(\.address))
        let members = list.members.map { member -> (id: MemberID, name: String, endpoint: String, isLearner: Bool) in
            let id = member.id
            let advertised = member.clientURLs.compactMap { try? Endpoint($0) }
            let known = state.withLock { $0.addresses[id] }
            // For a member that does not answer at any given endpoint, use the address that it advertises.
            if let endpoint = found[id] ?? known?.endpoint ?? advertised.first {
                found[id] = endpoint
                addresses[id] = MemberAddress(
                    endpoint: endpoint, advertised: advertised, isGiven: given.contains(endpoint.address),
                    hasAnswered: known?.endpoint == endpoint && known?.hasAnswered == true)
            }
            // (A node registers its name only when it starts.)
            if let node = hosted[id] { return (id, node.name, node.clientEndpoint, member.isLearner) }
            return (id, member.name, found[id].map(ClusterMonitor.shown) ?? "no client URL", member.isLearner)
        }.sorted { MemberOrder($0.name, $0.id) < MemberOrder($1.name, $1.id) }
        let backup = BackupState.read(list.header.clusterID.rawValue)
        state.withLock { state in
            state.lastAnswer = Clock.now()
            state.loginRefusal = nil
            state.tracker.setBackup(backup)
            state.endpoints = found
            state.addresses = addresses
            state.places.merge(places) { $1 }
            state.tracker.setMembers(members, at: Clock.now())
            for member in list.members where hosted[member.id] == nil || !member.clientURLs.isEmpty {
                state.tracker.setURLs(of: member.id, peer: member.peerURLs, client: member.clientURLs)
            }
            publish(&state)
        }
        startPollers()
    }

    /// The member that answers at an endpoint.
    private func member(at endpoint: Endpoint) async -> MemberID? {
        guard let answer = try? await ask(endpoint) else { return nil }
        return answer.member
    }

    /// A member of another cluster may have the same ID, if it was started with the same name and peer URL.
    private func ask(_ endpoint: Endpoint) async throws(MemberSilence) -> MemberProbe.Answer {
        let answer = try await probe.ask(endpoint)
        if case .status(let status) = answer, state.withLock({ $0.isForeign(status.header) }) { throw .otherCluster }
        return answer
    }

    /// The address without its scheme.
    private static func shown(_ endpoint: Endpoint) -> String {
        endpoint.text.firstRange(of: "://").map { String(endpoint.text[$0.upperBound...]) } ?? endpoint.text
    }

    func readAlarms() async {
        let alarms = try? await client.alarms(options: CallOptions(timeout: .seconds(2)))
        state.withLock { state in
            if let alarms {
                state.tracker.setAlarms(
                    alarms.map { alarm in
                        ClusterState.Alarm(
                            member: state.tracker.name(alarm.member), kind: ClusterMonitor.name(of: alarm.kind),
                            id: alarm.member)
                    }, at: Clock.now())
            }
            publish(&state)
        }
    }

    static func name(of alarm: Alarm.Kind) -> String {
        switch alarm {
        case .noSpace: "NOSPACE"
        case .corrupt: "CORRUPT"
        case .other(let number): "alarm \(number)"
        }
    }

    /// Counts all keys if the revision has changed. The cost for the server grows with the number of keys (etcd walks
    /// its index), so that this takes a hundredth of the time at most.
    private func countKeys() async {
        let (revision, isDue) = state.withLock { state in
            (
                state.tracker.state.revision,
                state.lastAnswer != nil && state.tracker.state.revision != state.countedAtRevision
                    && state.countDue <= Clock.now()
            )
        }
        guard isDue else { return }
        let start = Clock.monotonicNanoseconds()
        let query = RangeQuery(.prefix(Key([])), isSerializable: true, countOnly: true)
        let count = try? await client.range(query, options: CallOptions(timeout: .seconds(2))).count
        let tookMilliseconds = Int64(Clock.microseconds(since: start) / 1_000)
        state.withLock { state in
            // Without the permission to read everything there is no count, and frequent retries would not help.
            state.countDue = Clock.now().advanced(
                byMilliseconds: count == nil ? 30_000 : max(countPeriodMilliseconds, tookMilliseconds * 100))
            guard let count else { return }
            state.countedAtRevision = revision
            state.tracker.setKeyCount(count)
            publish(&state)
        }
    }

    // MARK: One member

    private func startPollers() {
        state.withLock { state in
            for (member, poller) in state.pollers where state.endpoints[member] == nil {
                poller.cancel()
                state.pollers[member] = nil
            }
            for (member, follower) in state.followers where state.endpoints[member] == nil {
                follower.cancel()
                state.followers[member] = nil
            }
            for member in state.endpoints.keys where state.pollers[member] == nil {
                state.pollers[member] = tasks.start { await self.poll(member) }
                state.followers[member] = tasks.start { [feed] in await feed.follow(member, for: self) }
            }
        }
    }

    // MARK: Streams of members

    func endpoint(of member: MemberID) -> Endpoint? { state.withLock { $0.endpoints[member] } }

    func streamOpened(_ member: MemberID) {
        let now = Clock.now()
        state.withLock { state in
            guard !state.displaced.contains(member) else { return }
            state.lastAnswer = now
            state.addresses[member]?.hasAnswered = true
            state.tracker.streamOpened(member, at: now)
            state.tracker.setConnected(true, reason: "", at: now)
            publish(&state)
        }
    }

    func streamEnded(_ member: MemberID, _ error: any Error) {
        let now = Clock.now()
        if (error as? EtcdError)?.isUnimplemented == true {
            state.withLock { state in
                state.tracker.hasNoStream(member)
                if !state.hasToldPolling {
                    state.hasToldPolling = true
                    state.tracker.note(
                        .note(
                            "state is polled: elections show within ±\(ClusterMonitor.quickMilliseconds) ms",
                            isBad: false), at: now)
                }
                publish(&state)
            }
            return setMetricsPeriod()
        }
        change { $0.streamEnded(member, at: now) }
        // A member that refuses a new connection is down.
        let silence = probe.silence(error)
        if silence.cause == .refused { isLost(member, silence) }
    }

    func receiveClock(of member: MemberID, _ offset: ClockOffset) {
        state.withLock { state in
            guard state.tracker.state.members.first(where: { $0.id == member })?.clock != offset else { return }
            state.tracker.setClock(offset, of: member)
            publishSoon(&state)
        }
    }

    func receive(_ events: [RaftEvent]) {
        state.withLock { state in
            for event in events where !state.displaced.contains(event.node) { state.tracker.receive(event) }
            publish(&state)
        }
    }

    func receive(_ samples: [NodeSample]) {
        let now = Clock.now()
        state.withLock { state in
            state.lastAnswer = now
            state.tracker.receive(samples, at: now)
            publish(&state)
        }
    }

    private func poll(_ member: MemberID) async {
        while !Task.isCancelled, await look(at: member) { await pauses.sleep(milliseconds: untilNextBeat(of: member)) }
    }

    /// Polls the member. Returns after its new figures were sent.
    func lookNow(at member: MemberID) async {
        _ = await look(at: member)
        state.withLock { publish(&$0) }
    }

    /// Polls a member. Returns false if it has no address any more.
    private func look(at member: MemberID) async -> Bool {
        guard let endpoint = state.withLock({ $0.endpoints[member] }) else { return false }
        do throws(MemberSilence) {
            let answer = try await ask(endpoint)
            // Some releases do not return anything without a login, not even the member's ID.
            let answering = answer.member ?? member
            receive(answer, of: answering)
            // This is a forwarded port, a load balancer, or an address that means another machine here.
            if answering != member, await !findElsewhere(member, besides: endpoint) {
                isLost(member, MemberSilence(.stranger, "another member answers at \(endpoint.text)"))
            }
        } catch {
            if Task.isCancelled { return true }
            if error.cause == .login {
                refusedLogin(error.reason)
            } else if await !findElsewhere(member, besides: endpoint) {
                isLost(member, error)
            }
        }
        return true
    }

    /// Tries the other advertised addresses of a member in parallel. Later polls use the one that answers.
    private func findElsewhere(_ member: MemberID, besides endpoint: Endpoint) async -> Bool {
        let others = state.withLock { state in
            (state.addresses[member]?.advertised ?? []).filter { $0.address != endpoint.address }
        }
        guard host == nil, !others.isEmpty else { return false }
        let found = await withTaskGroup(of: (endpoint: Endpoint, answer: MemberProbe.Answer)?.self) { group in
            for other in others {
                group.addTask {
                    guard let answer = try? await self.ask(other), answer.member == member else { return nil }
                    return (endpoint: other, answer: answer)
                }
            }
            for await case let found? in group {
                group.cancelAll()
                return found as (endpoint: Endpoint, answer: MemberProbe.Answer)?
            }
            return nil
        }
        guard let found, !Task.isCancelled else { return false }
        state.withLock { state in
            state.endpoints[member] = found.endpoint
            state.addresses[member]?.endpoint = found.endpoint
            state.addresses[member]?.isGiven = false
            state.tracker.setEndpoint(ClusterMonitor.shown(found.endpoint), of: member)
        }
        receive(found.answer, of: member)
        return true
    }

    private func receive(_ answer: MemberProbe.Answer, of member: MemberID) {
        // (Another cluster's member does not matter here.)
        guard state.withLock({ $0.endpoints[member] != nil }) else { return }
        switch answer {
        case .status(let status): receive(status, member)
        case .refusal(_, let reason, let hearsLeader): wasRefused(member, reason, hearsLeader)
        }
    }

    /// Handles a member that did not answer. Reports a refused connection once to those who wait for the member.
    private func isLost(_ member: MemberID, _ silence: MemberSilence) {
        let isRefusal = silence.cause == .refused, reason = silence.reason
        let isNews = state.withLock { state in
            // The reason for a lost cluster comes from the endpoints that the person gave.
            let isGiven = state.endpoints[member].map { client.configuration.endpoints.contains($0) } ?? false
            if isGiven || host != nil || state.lastFailure == ClusterMonitor.noFailure { state.lastFailure = reason }
            if silence == .otherCluster, state.displaced.insert(member).inserted {
                state.tracker.streamEnded(member, at: Clock.now())
            }
            state.tracker.missed(
                member, reason: reason, isRefusal: isRefusal && state.addresses[member]?.isRefusalProof == true,
                at: Clock.now())
            publish(&state)
            guard isRefusal, state.refused.insert(member).inserted else { return false }
            state.lostAt[member] = Clock.now()
            return true
        }
        if isNews { mailbox.publish(.memberLost(member)) }
    }

    private func hasAnswered(_ member: MemberID, _ state: inout State, at now: Moment) {
        state.lastAnswer = now
        state.loginRefusal = nil
        state.refused.remove(member)
        state.displaced.remove(member)
        state.addresses[member]?.hasAnswered = true
        state.tracker.setConnected(true, reason: "", at: now)
    }

    private func wasRefused(_ member: MemberID, _ reason: String, _ hasLeader: Bool?) {
        let now = Clock.now()
        state.withLock { state in
            hasAnswered(member, &state, at: now)
            state.tracker.refused(member, reason: reason, hasLeader: hasLeader, at: now)
            publish(&state)
        }
    }

    private func receive(_ status: MemberStatus, _ member: MemberID) {
        let now = Clock.now()
        let answer = ClusterTracker.StatusAnswer(status, member: member)
        let tolerance = period()
        state.withLock { state in
            hasAnswered(member, &state, at: now)
            // If its alarms have changed, read the list of alarms at once.
            func alarms(_ errors: [String]?) -> Set<String> { Set((errors ?? []).filter { $0.contains("alarm:") }) }
            if alarms(status.errors) != alarms(state.tracker.state.members.first { $0.id == member }?.errors) {
                state.alarmsDue = now
            }
            state.revisions.saw(answer.revision, at: now)
            state.tracker.receive(answer, at: now, toleranceMilliseconds: tolerance)
            if host == nil { state.tracker.setServerVersion("etcd \(status.version)") }
            publishSoon(&state)
        }
    }

    // MARK: Metrics

    /// - Parameter isOn: whether a screen shows each second of the metrics.
    func scrapeMetrics(_ isOn: Bool) {
        state.withLock { $0.isMetricsWatched = isOn }
        setMetricsPeriod()
    }

    private func setMetricsPeriod() {
        // Our own nodes of a playground push these figures.
        let (isWatched, isNeeded) = state.withLock { state in
            // Soon after a member stopped answering, the leader's page shows whether it still works.
            let isInDoubt =
                host == nil && state.tracker.unstableUntil > Clock.now()
                && state.tracker.state.members.contains { !$0.isUp && $0.hasStarted || $0.hearsLeader == false }
            return (state.isMetricsWatched || isInDoubt, host == nil || !state.tracker.state.isPushed)
        }
        let feed = metrics.withLock { feed in
            if feed == nil, isWatched || isNeeded { feed = makeMetricsFeed() }
            return feed
        }
        let quiet = isNeeded ? ClusterMonitor.metricsQuietMilliseconds : nil
        feed?.setPeriod(milliseconds: isWatched ? ClusterMonitor.metricsWatchedMilliseconds : quiet, in: tasks)
    }

    private func makeMetricsFeed() -> MetricsFeed {
        let probe = MetricsProbe(client.configuration, endpoints: metricsEndpoints)
        return MetricsFeed(
            page: { try await probe.page(at: $0) }, places: { [weak self] in self?.metricsPlaces() ?? [] },
            report: { [weak self] in self?.receive($0) })
    }

    /// The given addresses, and the client addresses of members whose page is at none of them. If there is one given
    /// address for each endpoint, they belong together by their order.
    private func metricsPlaces() -> [MetricsFeed.Place] {
        state.withLock { state in
            let endpoints = client.configuration.endpoints
            let named = metricsEndpoints.enumerated().map { index, endpoint in
                MetricsFeed.Place(
                    endpoint: endpoint,
                    member: metricsEndpoints.count == endpoints.count ? state.places[endpoints[index]] : nil)
            }
            return named
                + state.tracker.state.members.filter { $0.isUp && !state.namedPages.contains($0.id) }.compactMap {
                    member in
                    let found = state.pagePlaces[member.id].flatMap { metricsEndpoints.contains($0) ? nil : $0 }
                    return (found ?? state.endpoints[member.id]).map {
                        MetricsFeed.Place(endpoint: $0, member: member.id)
                    }
                }
        }
    }

    private func receive(_ round: Result<[MetricsFeed.Finding], MetricsProbe.Failure>) {
        let now = Clock.now()
        switch round {
        case .success(let findings):
            let samples = findings.compactMap(\.sample)
            if !samples.isEmpty { mailbox.post(.metrics(samples)) }
            state.withLock { state in
                state.namedPages = Set(findings.filter { metricsEndpoints.contains($0.endpoint) }.map(\.member))
            }
            change { tracker in
                for finding in findings {
                    tracker.receive(finding.sample, of: finding.member, startedAt: finding.startedAt, at: now)
                    tracker.receive(finding.peers, of: finding.member)
                    if let revision = finding.compactRevision { tracker.setCompactRevision(revision) }
                    if let quota = finding.quotaBytes { tracker.setQuota(quota, of: finding.member) }
                    if let clock = finding.clock { tracker.setClock(clock, of: finding.member, isRough: true) }
                }
            }
        case .failure(let failure): change { $0.setMetricsFailure("\(failure)") }
        }
    }
}

extension ClientConfiguration {
    /// Certificates that a tunnel has fetched are in no file here, so they get names in capitals.
    fileprivate var filesOfTLS: ClientTLS? {
        guard tls != nil || endpoints.contains(where: { $0.isTLS == true }) else { return nil }
        return ClientTLS(
            authority: tls?.caFile ?? tls?.caPEM.map { _ in "CA.crt" },
            certificate: tls?.certificateFile ?? tls?.certificatePEM.map { _ in "CLIENT.crt" },
            key: tls?.keyFile ?? tls?.keyPEM.map { _ in "CLIENT.key" })
    }
}
