import Base
import Client
import QuarterdeckModel
import QuarterdeckMonitoring

/// Observes a cluster for a consumer: the console, `--alerts`, the recorder, the exporter, the page of all clusters,
/// `apply` or the playground. A deterministic machine without clock or I/O: responses and time go in, probes and
/// state come out. `LiveObserver` connects it to a cluster, and tests connect it to a model of one.
///
/// The *poll* reads each member's Status and metrics for the `ClusterKnowledge`. A *round* gathers the evidence for the
/// claims, and evaluates it. Both send their probes through one `Schedule`, so that a response serves both.
package struct Observer: Sendable {
    package enum Input: Sendable {
        /// A deadline has come.
        case time
        case response(Probe, ProbeResponse)
        /// The probe has waited behind this console's own traffic. Its duration or timeout is not the cluster's.
        case delayedResponse(Probe, ProbeResponse)

        // From the consumer.
        /// Makes rounds until the goal is reached. An inspection that is in progress is joined.
        case inspect(Goal)
        /// Sends these probes now. `hasResponses` reports their end.
        case probe([Probe])
        /// The cluster may have changed.
        case refresh
        /// The client has another user or password now.
        case loginChanged(hasPassword: Bool)
        /// A screen shows each second of the metrics.
        case watchMetrics(Bool)
        /// A scenario waits for changes, and wants this poll interval. nil: it has ended.
        case fastPolling(milliseconds: Int64?)
        /// The nodes' time is slowed or held, or is normal again. Timeouts prove nothing meanwhile.
        case slowMotion(Bool)
        /// The store was restored or replaced.
        case newHistory(reason: String)
        /// The playground has ended and another cluster has its addresses, or an equal playground has started there.
        case ownership(isOn: Bool)
        /// The playground has added or removed a node.
        case nodes([KnownMember])

        // The user's actions.
        /// The user is changing the member. It may be slow, restart or disappear for this long.
        case excuse(MemberID, milliseconds: Int64)
        /// The response to a change of the members.
        case members(MemberList)
        case hashes([MemberID: KeyValueHash], Revision)

        /// Events from streams, processes and the session.
        case report(ClusterEvidence)
        /// Client statistics, faults and deployments, for the assessment.
        case context(DataEvent)
    }

    package struct Output: Sendable {
        /// Each must end as an `Input.response`.
        package var probes: [Probe] = []
        /// When `Input.time` is due. It replaces all earlier deadlines.
        package var deadline: Moment?
        package var events: [ClusterEvent] = []
        /// On the console's clock.
        package var logged: [LogEntry] = []
        package var samples: [MetricsSample] = []
        package var reads: [MemberTiming] = []
        /// nil: it has not changed, or waits for the other responses of the same poll.
        package var state: ClusterState?
        /// Members that have begun to refuse connections.
        package var lost: [MemberID] = []
        /// The endpoints at which the voters of this cluster have responded to their last probe.
        package var verified: [Endpoint] = []
        /// The endpoints that lead only to other clusters. nil: all lead to one cluster, as far as is known.
        package var strangers: [Endpoint]?
        package var clusterID: ClusterID?
        /// A leader's Status response, also if it is of another cluster that may have replaced this one.
        package var leader: (status: MemberStatus, endpoint: Endpoint)?
    }

    /// The screen gets the results of a poll together, after each member has had this time to respond.
    private static let gatherMilliseconds: Int64 = 40
    /// The leader is polled this much later than the others, so that its indices are never older than theirs.
    private static let leaderDelayMilliseconds: Int64 = 10
    /// A timer of a running process is more punctual.
    private static let lateLimit: TimeSpan = .milliseconds(200)
    /// A member's stream has a state at least once a second.
    private static let sampleLife: TimeSpan = .seconds(2)

    private(set) var options: Options
    /// The playground with which the observer began.
    private var playground: (cluster: ClusterState, nodes: [KnownMember])
    var schedule: Schedule
    var knowledge: ClusterKnowledge
    var directory: Directory
    var login: Login
    var pages: MetricsPages
    var contact: Contact
    var rounds: Rounds
    var evidence: RoundEvidence
    var history: ClusterHistory
    var trouble: TroubleHistory
    /// The last time at which a deadline came late, because this process did not run.
    private(set) var resumedAt: Moment?
    private var deadline: Moment?
    var assessment = Assessment()
    var assessedAt: Moment?
    /// Of the last page of `/metrics`.
    var pageDurationMilliseconds: Int64 = 0
    @Boxed var output = Output()
    /// Whether a probe was refused that might succeed with another login.
    package private(set) var lacksRights = false
    private var requested: [(probe: Probe, mark: Int)] = []
    private var isMetricsWatched = false
    /// No probe that needs consensus is sent, and no round is evaluated.
    private(set) var isSlowed = false
    /// The probes up to this mark may have waited for slow motion.
    private var slowedMark = 0
    private var fastPollMilliseconds: Int64?
    /// The revision of the last count of all keys, and the pause after it.
    private var count: (revision: Revision?, pauseMilliseconds: Int64) = (nil, 0)
    @Boxed private var published: ClusterState?
    private var samples: [MetricsSample] = []
    private var reads: [MemberTiming] = []
    private var gatheringSince: Moment?

    /// - Parameter cluster: the state before the first response.
    package init(_ cluster: ClusterState, given: [Endpoint], options: Options, at now: Moment) {
        var cluster = cluster
        (cluster.periodMilliseconds, cluster.checks) = (Polling.pollMilliseconds.normal, ClusterChecks())
        // A consumer that polls on demand reports each silent member, and has no connection to lose.
        if !options.polling.isContinuous { cluster.connection = .connected }
        if options.nodes.isEmpty { cluster.survey = options.survey }
        self.options = options
        playground = (cluster, options.nodes)
        schedule = Schedule(at: now)
        knowledge = ClusterKnowledge(cluster, at: now)
        knowledge.followsWrites = options.polling == .console
        directory = Directory(given: given)
        login = Login(hasPassword: options.hasPassword)
        pages = MetricsPages(named: options.metricsEndpoints, given: given, separate: options.metricsPorts)
        contact = Contact(at: now)
        rounds = Rounds()
        history = ClusterHistory(cluster)
        trouble = TroubleHistory(options.thresholds)
        evidence = RoundEvidence(at: now)
        if !options.nodes.isEmpty { setMembers(options.nodes) }
        for reason in options.survey?.failures ?? [] { apply(.event(.note(reason, isBad: true))) }
    }

    var now: Moment { schedule.now }

    mutating func apply(_ evidence: ClusterEvidence) { knowledge.apply(evidence, at: now) }

    package mutating func handle(_ input: Input, at now: Moment) -> Output {
        schedule.now = now
        if let deadline, now.since(deadline) >= Self.lateLimit { resumedAt = now }
        take(input)
        output.events = knowledge.takeEvents()
        history.receive(.events(output.events), at: now)
        assessIfDue()
        let waiting = requested.count
        sendDueProbes()
        output.events += knowledge.takeEvents()
        // Only the responses of a poll are batched.
        switch input {
        case .time, .response(.status, _), .response(.page, _), .response(.processes, _), .response(.timing, _):
            publish(isUrgent: !output.events.isEmpty || requested.count < waiting)
        default: publish(isUrgent: true)
        }
        (output.probes, output.deadline) = schedule.take()
        deadline = output.deadline
        (output.strangers, output.clusterID) = (contact.identity.strangeEndpoints, contact.identity.clusterID)
        if output.strangers == nil { output.verified = directory.verified }
        return exchange(&output, with: Output())
    }

    // MARK: Reading

    package var cluster: ClusterState {
        var cluster = knowledge.cluster
        let returned = directory.conclusive.compactMap(\.member).filter(evidence.absent.contains)
        cluster.checks = cluster.checks?.reopened(for: Set(returned))
        return cluster
    }

    /// No probe is open, and no round is in progress.
    package var isIdle: Bool { schedule.isIdle && rounds.current == nil && !isInspecting }
    package var isInspecting: Bool { rounds.inspection != nil }
    /// nil: the endpoints lead to one cluster, as far as is known.
    package var mismatch: ClusterMismatch? { contact.identity.mismatch }
    /// Identifies this moment for `hasAnswers`.
    package var mark: Int { schedule.mark }

    package func hasResponses(to probes: [Probe], after mark: Int) -> Bool {
        probes.allSatisfy { schedule.hasEnded($0, after: mark) }
    }

    /// Whether `mismatch` rests on probes after this mark.
    package func hasIdentified(after mark: Int) -> Bool { rounds.identifiedMark >= mark }

    /// The endpoint at which the member has responded last, or else its first address.
    package func endpoint(of member: MemberID) -> Endpoint? { directory.endpoint(of: member) }
    package func hasResponded(_ member: MemberID) -> Bool { directory.lastEndpoints[member] != nil }

    package var leaderInOffice: MemberID? { knowledge.leaderInOffice }

    /// nil: it does not respond, or refuses Status.
    package func status(of member: MemberID) -> (status: MemberStatus, sentAt: Moment)? {
        guard let probed = directory.endpointStatus(of: member), let status = probed.status else { return nil }
        return probed.sentAt.map { (status, $0) }
    }

    /// Also of a playground's node that refuses Status. nil: it does not respond.
    package func consensus(of member: MemberID) -> (report: ConsensusReport, sentAt: Moment)? {
        guard let probed = directory.endpointStatus(of: member), let sentAt = probed.sentAt else { return nil }
        return (probed.status.map(ConsensusReport.init) ?? probed.response.refusal?.consensus).map { ($0, sentAt) }
    }

    /// The given endpoints that have not responded to their last probe, each with the reason.
    package var silentEndpoints: [String] {
        directory.given.compactMap { endpoint in
            (directory[endpoint].map { $0.silence?.reason } ?? "no answer yet").map { "\(endpoint.text): \($0)" }
        }
    }

    /// The same as a search in `cluster`, without its copy.
    package func isMember(_ id: MemberID) -> Bool { directory.members.contains { $0.id == id } }

    // MARK: Inputs

    private mutating func take(_ input: Input) {
        switch input {
        case .time: break
        case .response(let probe, let response): end(probe, with: response, isDelayed: false)
        case .delayedResponse(let probe, let response): end(probe, with: response, isDelayed: true)
        case .inspect(let goal): beginInspection(goal)
        case .probe(let probes): requested += probes.map { ($0, schedule.mark) }
        case .refresh:
            (rounds.isWanted, count.pauseMilliseconds) = (true, 0)
            requested += (polledEndpoints.map(Probe.status) + [.processes]).map { ($0, schedule.mark) }
        case .loginChanged(let hasPassword):
            (login, count) = (Login(hasPassword: hasPassword), (nil, 0))
            userChanged()
        case .watchMetrics(let isOn): isMetricsWatched = isOn
        case .fastPolling(let milliseconds): fastPollMilliseconds = milliseconds
        case .slowMotion(let isOn):
            (isSlowed, slowedMark, count) = (isOn, schedule.mark, (nil, 0))
            restartRound()
            if isOn { suspendChecks() } else { history.slowMotionEnded(at: now) }
        case .newHistory(let reason):
            count = (nil, 0)
            beginHistory(reason)
        case .ownership(let isOn):
            (options.nodes, options.ownsMembers) = (isOn ? playground.nodes : [], isOn)
            setOwner(isOn ? playground.cluster : nil)
            restartRound()
        case .nodes(let nodes):
            playground.nodes = nodes
            options.nodes = nodes
            knowledge.setHosted(nodes.map(\.id))
        case .excuse(let member, let span): evidence.excusedUntil[member] = now.later(by: .milliseconds(span))
        case .members(let list): takeChangedMembers(list)
        case .hashes(let hashes, let revision):
            evidence.hashes.take(hashes.mapValues { .success($0) }, revision: revision, probedMembers, at: now)
            rounds.isWanted = true
        case .report(let report):
            if case .samples(let samples) = report { history.receive(.samples(samples), at: now) }
            take(report)
        case .context(let event): history.receive(event, at: now)
        }
    }

    private mutating func end(_ probe: Probe, with response: ProbeResponse, isDelayed: Bool) {
        let isExcused = response.refusal.map { login.excuses($0, of: probe, schedule) } ?? false
        let isObsolete =
            isExcused || isDelayed && response.isOnlyAboutTime
            || probe.needsConsensus && !schedule.wasSent(probe, after: slowedMark)
        schedule.end(probe, counts: !isObsolete)
        if isDelayed, isObsolete, case .status(let endpoint) = probe, let member = directory[endpoint]?.member {
            apply(.queued(member))
        }
        guard !isObsolete else { return }
        take(response, to: probe)
        guard !isDelayed else { return }
        recordDuration(of: response, to: probe)
        recordStall(in: response, to: probe)
    }

    private mutating func take(_ response: ProbeResponse, to probe: Probe) {
        if response.refusal?.isAboutUser == true { lacksRights = true }
        switch (probe, response) {
        case (.login, .login(let outcome)):
            let hadFailed = login.hasFailed
            login.take(outcome, schedule)
            if hadFailed != login.hasFailed { userChanged() }
            updateConnection()
        case (.status(let endpoint), .status(let outcome)):
            takeStatus(outcome, from: endpoint)
            // The member may only be slow. A playground knows its paused nodes.
            if outcome.silence?.mayPass == true, options.nodes.isEmpty { schedule.send(.statusRetry(endpoint)) }
            if outcome.silence?.cause == .unknown, options.nodes.isEmpty { schedule.send(.liveness(endpoint)) }
        case (.liveness(let endpoint), .liveness(let isLive)): takeLiveness(isLive, at: endpoint)
        case (.statusRetry(let endpoint), .status(let outcome)):
            if outcome.silence == nil, directory[endpoint]?.silence != nil { takeStatus(outcome, from: endpoint) }
        case (.timedCommit, .commit): break
        case (.members(let endpoint), .members(let outcome)): takeList(outcome, from: endpoint)
        case (.others(let known), .others(let others)): directory.setOthers(others, behind: known.endpoint, at: now)
        case (.read(let endpoint), .read(let outcome)):
            directory.change([endpoint]) { $0.read = outcome }
            if case .success = outcome { reportQuorum(probe, at: endpoint) }
            // A second read counts only if it began after all first ones had ended.
            rounds.current?.rereadMark = nil
        case (.reread(let endpoint), .read(let outcome)): directory.change([endpoint]) { $0.reread = outcome }
        case (.timing(let endpoint, _), .timing(let local, let read)):
            if read != nil { reportQuorum(probe, at: endpoint) }
            guard let local, let member = directory[endpoint]?.member else { return }
            var timing = MemberTiming(node: member, at: now, localMicroseconds: local, readMicroseconds: read)
            history.receive(.timings([timing]), at: now)
            // Latency draws only the leader's reads.
            if member != knowledge.cluster.leader?.id { timing.readMicroseconds = nil }
            if options.polling == .console { reads.append(timing) }
        case (.commit(let endpoint), .commit(let outcome)):
            evidence.commits.take(outcome, from: endpoint)
            if let alarms = outcome.value, directory.conclusive.allSatisfy({ $0.status == nil }) {
                apply(.alarms(alarms.map { ($0.member, $0.kind.name) }))
            }
        case (.hash(_, _, let isLarge), .hash(let outcome)):
            evidence.hashes.take(outcome, to: probe, at: now)
            if isLarge { rounds.isWanted = true }
        case (.keyCount, .keyCount(let outcome)): takeCount(outcome)
        case (.page(let endpoint), .page(let outcome)): takePage(outcome, from: endpoint)
        case (.certificates(let port), .certificates(let outcome)):
            evidence.certificates.take(outcome, from: port, at: now)
        case (.ownCertificates, .ownCertificates(let own)): evidence.certificates.take(own: own)
        case (.backup, .backup(let states)): evidence.backups.take(states)
        case (.backupHash(_, let revision), .hash(let outcome)): evidence.backups.take(outcome, at: revision)
        case (.processes, .processes(let statuses)): apply(.processes(statuses))
        default: preconditionFailure("\(response) is not a response to \(probe)")
        }
    }

    /// - Parameter playground: its state before the first response. nil: no playground runs the members any more.
    private mutating func setOwner(_ playground: ClusterState?) {
        knowledge.setHosted(playground?.members.map(\.id) ?? [])
        knowledge.cluster.kind = playground == nil ? .attached : .playground
        knowledge.cluster.engine = playground?.engine
        knowledge.cluster.serverVersion = playground?.serverVersion
        knowledge.cluster.isPushed = playground?.isPushed ?? false
    }

    /// The responses so far were for another user.
    private mutating func userChanged() {
        evidence.forgetRights()
        restartRound()
    }

    /// etcd walks its index for a count, so counting may take a hundredth of the time. A refusal rarely ends.
    private mutating func takeCount(_ outcome: Outcome<Int64>) {
        switch outcome {
        case .success(let keys):
            let took = now.since(schedule.sentAt(.keyCount) ?? now).milliseconds
            count.pauseMilliseconds = max(options.polling.countMilliseconds, took * 100)
            knowledge.cluster.keyCount = keys.clamped(to: 0...Int64(Bounds.index.upperBound))
        case .refused(let refusal): count = (nil, refusal.cause == .rights ? 5 * 60_000 : 30_000)
        case .noResponse: count = (nil, 30_000)
        }
    }

    private mutating func takePage(_ outcome: Outcome<MemberPage>, from endpoint: Endpoint) {
        let statuses = directory.conclusive
        if let sample = pages.take(outcome, from: endpoint, statuses), directory.endpoint(of: sample.node) != nil {
            if pageMilliseconds != nil { samples.append(sample) }
            history.receive(.metrics([sample]), at: now)
            trouble.take(sample, history)
            knowledge.cluster.metricsFailure = nil
            // Writes fail there, so do not wait for the next commit that is due.
            if sample.proposalsFailed > 0, evidence.commits.invalidate() { rounds.isWanted = true }
        }
        if let member = pages.owner(at: endpoint, among: statuses) { reportPage(of: member) }
        if let failure = pages.failure(for: statuses), pageMilliseconds != nil {
            knowledge.cluster.metricsFailure = failure
        }
    }

    mutating func reportPage(of member: MemberID) {
        guard let series = pages.series[member] else { return }
        let reading = series.page.reading
        trouble.take(series.page.totals, of: member, at: now)
        if let quota = reading.quotaBytes { knowledge.change(member) { $0.quotaBytes = Bounds.size(quota) } }
        if let release: String = reading.release { setRelease(release, of: member) }
        // The peers also know the release of a member whose own page cannot be read.
        for (peer, release) in reading.peerReleases where pages.series[peer] == nil {
            setRelease(release, of: peer)
        }
        // Nodes that push their state have newer values than the page of a round.
        guard pageMilliseconds != nil || !options.polling.isContinuous else { return }
        knowledge.cluster.metricsFailure = nil
        if let start = series.page.startedAt { apply(.start(member, start)) }
        apply(.peers(series.peers, of: member))
        if let revision = reading.compactRevision {
            knowledge.cluster.compactRevision = max(knowledge.cluster.compactRevision ?? revision, revision)
        }
        if let offset = series.clock.offset { apply(.clock(member, offset, isRough: true)) }
    }

    /// Only our own engine reports a release.
    private mutating func setRelease(_ release: String, of member: MemberID) {
        knowledge.change(member) { member in
            member.isQuotaOnUsedBytes = true
            if !release.isEmpty { member.release = release }
        }
    }

    // MARK: Probes

    private mutating func sendDueProbes() {
        guard options.polling.isContinuous || isInspecting || !requested.isEmpty || evidence.hashes.isRunning else {
            return
        }
        if !options.nodes.isEmpty { schedule.send(.processes, every: pollMilliseconds) }
        login.sendIfDue(&schedule)
        guard !login.isAwaited, !login.pauses(&schedule) else { return }
        pages.keep(endpoints: pages.endpoints(for: directory.conclusive))
        requested.removeAll { schedule.require([$0.probe], after: $0.mark) }
        advanceRounds()
        for probe in evidence.hashes.probes { schedule.send(probe) }
        if options.polling.isContinuous { poll() }
        sendSpeedProbes()
    }

    var pollMilliseconds: Int64 {
        if let fastPollMilliseconds { return fastPollMilliseconds }
        if isResting { return options.polling.calmMilliseconds }
        return knowledge.unsettledUntil > now ? Polling.pollMilliseconds.fast : Polling.pollMilliseconds.normal
    }

    /// The last poll is still current, and the next one can wait: each member's stream reports the applied index of
    /// its last Status. Revisions and alarms change only with that index.
    package var isResting: Bool {
        guard options.audience != .screen, knowledge.cluster.isPushed, knowledge.unsettledUntil <= now else {
            return false
        }
        let statuses = directory.conclusive
        return knowledge.cluster.members.allSatisfy { member in
            guard member.isUp, let sampledAt = member.sampledAt, now.since(sampledAt) < Self.sampleLife,
                let polled = statuses.first(where: { $0.member == member.id })?.status
            else { return false }
            return polled.raftAppliedIndex.rawValue == member.applied
        }
    }

    /// Each endpoint, except a second address of a member that responds.
    private var polledEndpoints: [Endpoint] {
        directory.endpoints.filter { endpoint in
            directory[endpoint]?.member.flatMap { directory.lastEndpoints[$0] }.map { $0 == endpoint } ?? true
        }
    }

    /// The interval of `/metrics`. nil: only rounds read them.
    var pageMilliseconds: Int64? {
        guard options.polling.isContinuous else { return nil }
        if isMetricsWatched { return Polling.pageMilliseconds.fast }
        // The nodes of a playground push their metrics, unless they are etcd.
        guard options.nodes.isEmpty else { return knowledge.cluster.isPushed ? nil : Polling.pageMilliseconds.normal }
        // Soon after a member has stopped responding, the leader's page shows whether it still works.
        let isInDoubt = knowledge.cluster.members.contains { !$0.isUp && $0.hasStarted || $0.hearsLeader == false }
        return isInDoubt && knowledge.unsettledUntil > now
            ? Polling.pageMilliseconds.fast : Polling.pageMilliseconds.normal
    }

    private mutating func poll() {
        let leader = knowledge.cluster.members.first { $0.role == .leader && $0.isUp }.flatMap {
            directory.lastEndpoints[$0.id]
        }
        let usual = pollMilliseconds
        for endpoint in polledEndpoints {
            let delay = endpoint == leader ? Self.leaderDelayMilliseconds : 0
            // Until the user gives another password, the member will continue to refuse.
            let isRefused = directory[endpoint]?.response.refusal.map { $0.consensus == nil } ?? false
            let isFutile = login.refusedPassword != nil && isRefused
            let interval = isFutile ? options.polling.calmMilliseconds : usual
            schedule.send(.status(endpoint), every: interval, delay: delay)
        }
        guard knowledge.cluster.isSeen else { return }
        if let interval = pageMilliseconds {
            let statuses = directory.conclusive
            for endpoint in pages.endpoints(for: statuses) {
                // The first sample needs a second page.
                let isNew = pages.owner(at: endpoint, among: statuses).flatMap { pages.series[$0] }?.hasSample == false
                schedule.send(.page(endpoint), every: isNew ? Polling.pageMilliseconds.fast : interval)
            }
        }
        sendTimings(leader: leader)
        if let leader {
            let isJoining = directory.members.contains { !$0.hasStarted }
            schedule.send(
                .members(leader), every: isJoining ? Polling.listMilliseconds.fast : Polling.listMilliseconds.normal)
        }
        if let id = contact.identity.clusterID { schedule.send(.backup(id), every: Polling.listMilliseconds.normal) }
        chooseBackup()
        if let revision = knowledge.cluster.revision, revision != count.revision, !schedule.isOpen(.keyCount),
            !isSlowed,
            schedule.hasPassed(count.pauseMilliseconds, since: schedule.sentAt(.keyCount))
        {
            count.revision = revision
            schedule.send(.keyCount)
        }
    }

    /// Only the leader gets reads: on a follower they would wait for its disk, and count among its clients' calls.
    private mutating func sendTimings(leader: Endpoint?) {
        // Our nodes in a playground report all that these would show.
        guard options.polling == .console, options.nodes.isEmpty || !knowledge.cluster.isPushed else { return }
        let interval = isMetricsWatched ? Polling.timingMilliseconds.fast : Polling.timingMilliseconds.normal
        // Half an interval later than the poll, whose pages keep members and console busy.
        for endpoint in polledEndpoints where directory[endpoint]?.status != nil {
            guard isMetricsWatched || endpoint == leader else { continue }
            let isReadable = directory[endpoint]?.read?.value != nil
            let probe = Probe.timing(endpoint, withRead: endpoint == leader && isReadable)
            schedule.send(probe, every: interval, delay: interval / 2)
        }
    }

    // MARK: Publishing

    private mutating func publish(isUrgent: Bool) {
        output.logged = knowledge.takeLogEntries()
        guard options.polling.isContinuous else { return }
        if let first = reads.first, first.at.second != now.second { output.reads = exchange(&reads, with: []) }
        let cluster = cluster
        guard cluster != published || !samples.isEmpty else { return gatheringSince = nil }
        gatheringSince = gatheringSince ?? now
        guard isUrgent || schedule.hasPassed(Self.gatherMilliseconds, since: gatheringSince) else { return }
        output.state = exchange(&published, with: cluster) == cluster ? nil : cluster
        (output.samples, samples, gatheringSince) = (samples, [], nil)
    }
}
