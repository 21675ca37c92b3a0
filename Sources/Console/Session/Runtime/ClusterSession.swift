import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckSystem
import Synchronization

/// Carries out the commands of the UI with one cluster. It always uses the client library, also for embedded nodes.
///
/// The monitor, the alerts and each command are children of one task. They post to the mailbox for the screen, and
/// publish `SessionNews` there for each other.
package final class ClusterSession: CommandRunner {
    let client: EtcdClient
    let mailbox: Mailbox
    package let host: (any NodeHost)?
    let monitor: ClusterMonitor
    /// The faults of nodes that this console started.
    let faults: FaultBoard?
    /// The playground of another process, if this console is attached to one.
    private let guest: GuestNodeHost?
    /// nil: only the nodes start.
    private let playgroundStart: PlaygroundStart?
    /// nil: this console has not started the nodes.
    let shop: SampleShop?
    let canary: Canary
    private let outages: OutageMeter
    private let clients: ClientFeed
    let scenarios: ScenarioController?
    private let journal: Journal
    let recorder: SessionRecorder
    private let past: RecorderLink
    package let alerts: AlertMonitor
    /// Logs of nodes that this console did not start.
    private let logs: LogFollower
    private let logSources: [LogSource]
    let scope: KeyScope
    /// Reads the keys that the console shows.
    let keys: KeyReader
    private let bookmarks: Bookmarks
    private let present: PresentPage
    /// The pauses before ended watches are opened again.
    let retries = SleepGroup()
    let renewals = LeaseRenewals()
    /// Finds the result of a write without an answer.
    let inquiry = Inquiry()
    let tasks = TaskTree.started()
    let slots = Mutex<[Slot: ChildTask<Void>]>([:])
    /// The writes of keys that may continue with their next transaction.
    let runningWrites = Mutex<Set<RequestID>>([])
    /// Oldest first.
    let previews = Mutex<[ChildTask<Void>]>([])
    private let stopped = Latch()
    private let state = Mutex(State())

    private struct State {
        /// Whether serializable reads are enough.
        var readsOld = false
        var workload: Workload?
        var watches: [WatchID: WatchPump] = [:]
        var isStopping = false
    }

    /// - Parameters:
    ///   - playground: the options with which the nodes of `host` were started.
    ///   - scenario: started as soon as the nodes run.
    ///   - recording: the directory of the cluster's recorder. nil: it is looked for.
    /// - Throws: `CommandFailure` if the endpoints or TLS files cannot be used. Does not connect yet.
    package init(
        cluster: ClusterState, connection: ConnectionOptions, host: (any NodeHost)?,
        playground: PlaygroundOptions = PlaygroundOptions(),
        scenario: Scenario? = nil, firstPage: Int = 0, start: PlaygroundStart? = nil, mailbox: Mailbox,
        logs: LogFunnel? = nil, alerts settings: AlertSettings = AlertSettings(),
        logSources: [LogSource] = [], recording: RecordingFolder? = nil
    ) throws {
        let configuration: ClientConfiguration
        do {
            configuration = try connection.configurationForMembers()
            client = try EtcdClient(configuration: configuration)
        } catch {
            throw CommandFailure(description: "\(error)")
        }
        scope = KeyScope(client: client, in: tasks)
        bookmarks = Bookmarks(cluster: cluster.name)
        self.mailbox = mailbox
        self.host = host
        guest = host as? GuestNodeHost
        playgroundStart = start
        shop = start.map { $0.shop ?? SampleShop(mailbox) }
        let ownHost = guest == nil ? host : nil
        past = RecorderLink(recording, mailbox: mailbox)
        journal = Journal(logs ?? LogFunnel(mailbox)) { [past] in past.note(change: $0) }
        let monitor = ClusterMonitor(
            client: client, cluster: cluster, host: host, mailbox: mailbox,
            metricsEndpoints: connection.metricsEndpoints)
        self.monitor = monitor
        faults = try ownHost.map { [tasks, client] host in
            let survey = try PlaygroundNodes(host, monitor.observer, client: client)
            let data = DataFaults(PlaygroundData(host: host, survey: survey, client: client))
            return FaultBoard(host: host, data: data, in: tasks) { news in
                switch news {
                case .faults(let active): mailbox.post(.faults(active))
                case .event(let kind): mailbox.publish(.event(kind))
                case .willEnd(let node): mailbox.publish(.nodeWillEnd(node))
                }
            }
        }
        keys = KeyReader(ClientKeys(client: client), scope: scope, mailbox: mailbox, in: tasks) { monitor.time(of: $0) }
        clients = ClientFeed(client: client, local: host?.clients, scope: scope, mailbox: mailbox) {
            monitor.reachable()
        }
        outages = OutageMeter { mailbox.publish(.outage($0)) }
        canary = Canary(configuration: configuration, in: tasks, outages: outages) { mailbox.post($0) }
        recorder = SessionRecorder(program: "quarterdeck \(Version.text)") { [weak mailbox] event in
            mailbox?.post(event)
        }
        recorder.hear(.cluster(cluster), at: Clock.now())
        mailbox.tap("recorder") { [recorder] event in recorder.hear(event, at: Clock.now()) }
        present = PresentPage(logs: logSources.map(\.name))
        mailbox.tap("facts") { [present] in present.hear($0) }
        alerts = AlertMonitor(cluster: cluster.name, settings: settings, mailbox: mailbox)
        alerts.receive(.cluster(cluster))
        // Old lines arrive all at once.
        self.logs = LogFollower(LogFunnel(mailbox, limit: 10_000), retries: retries, in: tasks) {
            monitor.memberNames()
        }
        self.logSources = logSources
        scenarios = ownHost.map {
            ScenarioController(host: $0, playground: playground, first: scenario, firstPage: firstPage)
        }
    }

    // MARK: CommandRunner

    package func start() {
        let monitor = monitor
        mailbox.subscribe { [weak self] news in
            if case .memberLost(let member) = news { self?.memberLost(member) }
        }
        scope.onChange { [weak self] access in self?.accessChanged(access) }
        observeHistory()
        if let host {
            mailbox.post(.faultSupport(host.faultSupport))
            observeTime(of: host)
            host.observe { [mailbox, weak faults] event in
                faults?.receive(event)
                mailbox.publish(.node(event))
            }
            tasks.add { await self.start(host) }
        }
        for source in logSources {
            if let problem = logs.follow(source) {
                mailbox.post(.notice("the log of \(source.name) is not read: \(problem)", isBad: true))
            }
        }
        tasks.add { await monitor.run() }
        if host == nil {
            tasks.add { [client, mailbox] in await DeploymentFeed(client: client, mailbox: mailbox).run() }
            tasks.add { [past] in await past.run { monitor.cluster } }
        }
        tasks.add { [alerts] in await alerts.run() }
        tasks.add { [clients] in await clients.run() }
    }

    private func start(_ host: any NodeHost) async {
        if let guest { return await guest.follow { mailbox.post(.faults($0)) } }
        do {
            if let playgroundStart, let faults {
                try await playgroundStart.run(host, faults, client, monitor.observer, in: tasks)
            } else {
                try await host.start()
            }
            scenarios?.begin(in: self)
        } catch {
            mailbox.post(.notice(playgroundStart == nil ? "nodes did not start: \(error)" : "\(error)", isBad: true))
        }
    }

    package func perform(_ command: ClusterCommand) {
        if let request = command.change?.request, let mismatch = monitor.mismatch {
            // The client would send it to either of them.
            return finish(request, .failed("nothing was changed: \(mismatch)"), since: Clock.monotonicNanoseconds())
        }
        // Start the canary before the change, to show its effect on clients.
        if host != nil, command.change?.disturbsNodes == true, needsCanary(for: command) { canary.arm() }
        journal.began(command)
        switch command {
        case .loadDirectory(let request): tasks.add { await self.keys.loadDirectory(request) }
        case .loadValue(let id, let key, let point):
            let isOld = readsOld
            preview { await self.keys.loadValue(id, key, point, isOld: isOld) }
        case .loadHistory(let id, let key, let modRevision, let limit):
            let isOld = readsOld
            preview { await self.keys.loadHistory(id, key, modRevision, limit, isOld: isOld) }
        case .preview(let command):
            let isOld = readsOld
            let slot: Slot = if case .values = command { .listedValues } else { .directoryContent }
            replace(slot) { await self.keys.load(command, isOld: isOld) }
        case .loadLease(let id): tasks.add { await self.loadLease(id) }
        case .search(let id, let prefix, let pattern, let limit, let revision):
            let isOld = readsOld
            replace(.search) { await self.keys.search(id, prefix, pattern, limit, revision: revision, isOld: isOld) }
        case .cancelSearch: end(.search)
        case .past(let command): perform(command)
        case .followKeys(let isOn):
            if isOn { startUnlessRunning(.following) { await self.followKeys() } } else { end(.following) }
        case .tryAccess(let key): tasks.add { await self.tryAccess(key) }
        case .readOld(let isOn): state.withLock { $0.readsOld = isOn }

        case .keys(let command): perform(command)
        case .leases(let command): perform(command)
        case .access(let command): perform(command)

        case .openWatch(let id, let target, let revision): openWatch(id, target, revision)
        case .closeWatch(let id): closeWatch(id)
        case .saveEvents(let id, let path, let events): tasks.add { await self.saveEvents(id, path, events) }

        case .restartNode(let id, let member): control(id) { try await $0.restart(member) }
        case .addFault(let id, let fault, let milliseconds):
            control(id) { try await $0.add(fault, milliseconds: milliseconds, by: "you") }
        case .healFault(let id, let fault): control(id) { try await $0.heal(fault) }
        case .healAllFaults(let id): control(id) { try await $0.healAll() }
        case .runScenario(let id, let name): runScenario(id, name)
        case .stopScenario(let id): tasks.add { await self.stopScenario(id) }
        case .time(let id, let command): changeTime(id, command)
        case .writeThrough(let id, let member): write(id, through: member)
        case .setShop(let id, let isOpen):
            tasks.add { await self.setShop(id, isOpen: isOpen, start: self.playgroundStart) }
        case .lesson(let control): scenarios?.perform(control, in: self)
        case .record(let id, let path): tasks.add { self.record(id, path) }
        case .readLog(let id, let source): answer(id, logs.follow(source), "reading \(source.name)")
        case .endLog(let id, let name):
            answer(id, logs.end(name) ? nil : "no log called \(name) is read", "\(name) is read no longer")
        case .replay: break
        case .report(.now): present.report(to: mailbox)
        case .report(let topic): past.reports?.report(topic)
        case .transferLeadership(let id, let member): tasks.add { await self.transferLeadership(id, to: member) }
        case .members(let command): perform(command)
        case .setWorkload(let id, let settings): setWorkload(id, settings)
        case .setCanary(let id, let isOn):
            canary.setWished(isOn)
            finish(id, .done(revision: nil, detail: nil), since: Clock.monotonicNanoseconds())
        case .scrapeMetrics(let isOn):
            monitor.observer.send(.watchMetrics(isOn))
            clients.hurry(isOn)
        case .registry(.count(let prefix)): replace(.registry) { await self.keys.countRegistry(prefix) }
        case .registry(.stop): end(.registry)
        case .transfer(let command): perform(command)
        case .bookmarks(let command): bookmarks.perform(command, telling: mailbox)
        case .clients(.look(let isOn)): clients.look(isOn)
        case .clients(.showValues(let programs)): clients.show(valuesOf: programs)
        case .clients(.findAuthors(let revisions)):
            replace(.authors) { [clients, mailbox] in
                let authors = await clients.authors(of: revisions)
                mailbox.post(.clients(.authors(authors)))
            }
        case .refresh:
            scope.forget()
            retries.wakeAll()
            monitor.refresh()
            past.reports?.list()
        }
    }

    /// A user's program shows the effect of a fault itself, and the canary would run its revisions up. Scenarios and
    /// lessons quote the canary's figures.
    private func needsCanary(for command: ClusterCommand) -> Bool {
        if case .runScenario = command { return true }
        if guest != nil { return false }
        return host?.clients?.hasCaller != true || scenarios?.isRunning == true
    }

    package var recordingFolder: RecordingFolder? { past.folder }

    /// Cancels the session's task, and returns when nothing of the session runs any more. A lesson stops the session
    /// before the console leaves it, so a second call waits for the first.
    package func stop() async {
        if !state.withLock({ exchange(&$0.isStopping, with: true) }) {
            await ignoringCancellation { await self.shutDown() }
            stopped.open()
        }
        await stopped.waitIgnoringCancellation()
    }

    private func shutDown() async {
        recorder.end()
        // Services may need the cluster while they end.
        _ = try? host?.changeTime(.normal)
        let workload = state.withLock { $0.workload }
        let canaryKey = canary.key
        let lesson = scenarios?.close()
        tasks.cancel()
        // These remove their incomplete files and end their commands, before the client and the nodes go.
        for task in slots.withLock({ [$0[.snapshot], $0[.transfer]] }) + [lesson] { await task?.ended() }
        if faults == nil {
            // In an attached cluster, try to delete the canary's key in the short time that is left.
            let limit = CallOptions(timeout: .milliseconds(150))
            let ranges = [workload.map { KeyRange.prefix(Key($0.keyPrefix)) }, canaryKey.map { .single(Key($0)) }]
            for case let range? in ranges { _ = try? await client.delete(DeleteCommand(range), options: limit) }
        }
        await shop?.end()
        await playgroundStart?.end()
        await client.close()
        // An operation on a node with a stuck disk ends only with the node.
        await host?.shutDown()
        await tasks.stop()
        await keys.places.close()
        mailbox.disconnect()
    }

    package func abandon() {
        recorder.end()
        playgroundStart?.abandon()
        host?.abandon()
    }

    /// Records from the beginning, before anything else has started.
    package func recordFromStart(_ path: String) throws {
        do throws(FileFailure) {
            try recorder.begin(path, at: Clock.now())
        } catch {
            abandon()
            throw CommandFailure(description: "--record \(error)")
        }
    }

    private func record(_ id: RequestID, _ path: String?) {
        let start = Clock.monotonicNanoseconds()
        let outcome: CommandResult.Outcome
        if let path {
            do throws(FileFailure) {
                try recorder.begin(path, at: Clock.now())
                outcome = .done(revision: nil, detail: "recording to \(path): r ends it")
            } catch {
                outcome = .failed("\(error)")
            }
        } else if let file = recorder.end() {
            outcome = .done(
                revision: nil,
                detail:
                    "recorded \(file.bytes / 1_000) kB to \(Paths.abbreviated(file.path)): "
                    + "\(OwnExecutable.calledAs) replay shows it"
            )
        } else {
            outcome = .failed("no recording runs")
        }
        finish(id, outcome, since: start)
    }

    private func answer(_ id: RequestID, _ problem: String?, _ fact: String) {
        finish(
            id, problem.map { .failed($0) } ?? .done(revision: nil, detail: fact), since: Clock.monotonicNanoseconds())
    }

    // MARK: The past

    private func perform(_ command: PastCommand) {
        switch command {
        case .find(let id, let at): tasks.add { await self.findRevision(id, at) }
        case .survey: tasks.add { await self.keys.survey() }
        case .compare(let id, let prefix, let from, let to, let limit):
            replace(.comparison) { await self.keys.compare(id, prefix, from, to, limit) }
        case .endComparison: end(.comparison)
        }
    }

    private func findRevision(_ id: RequestID, _ at: Moment) async {
        let start = Clock.monotonicNanoseconds()
        let (revision, since) = monitor.revision(at: at)
        if let revision { return finish(id, .done(revision: revision, detail: nil), since: start) }
        let age =
            since.map { "this console has looked for \(max(0, Clock.now() - $0) / 60_000) min" }
            ?? "the cluster has not answered yet"
        finish(id, .failed("etcd does not record times, and \(age): give a revision"), since: start)
    }

    func loadLease(_ id: LeaseID) async {
        guard let info = try? await client.lease(id) else { return } // the next look at the key asks again
        mailbox.post(
            .lease(
                LeaseState(
                    id: id, grantedSeconds: info.grantedSeconds,
                    leftSeconds: info.remainingSeconds.clamped(to: -1...Int64(Bounds.count.upperBound)),
                    sampledAt: Clock.now())))
    }

    // MARK: Watches

    private func openWatch(_ id: WatchID, _ target: WatchTarget, _ revision: Revision?) {
        let pump = WatchPump(
            id: id, target: target, fromRevision: revision, client: client, mailbox: mailbox, monitor: monitor,
            retries: retries, tasks: tasks)
        state.withLock { $0.watches[id] = pump }
        replace(.watch(id)) { await pump.run() }
    }

    private func closeWatch(_ id: WatchID) {
        state.withLock { $0.watches[id] = nil }
        end(.watch(id))
    }

    /// Opens all watches again, in a new history.
    func restartWatches(after revision: Revision) {
        for (id, pump) in state.withLock({ $0.watches }) { openWatch(id, pump.target, revision + 1) }
        restartFollowing()
    }

    private func restartFollowing() {
        guard slots.withLock({ $0[.following] != nil }) else { return }
        replace(.following) { await self.followKeys() }
    }

    private func memberLost(_ member: MemberID) {
        for pump in state.withLock({ Array($0.watches.values) }) { pump.memberLost(member) }
    }

    // MARK: What may be read

    private var readsOld: Bool { state.withLock { $0.readsOld } }

    /// Reloads the key tree and its watches for the new readable part.
    private func accessChanged(_ access: KeyAccess) {
        mailbox.post(.access(access))
        restartFollowing()
    }

    /// Uses this login for everything in this session.
    func logIn(as user: String, password: String) {
        client.logIn(as: user, password: password)
        canary.logIn(as: user, password: password)
        state.withLock { $0.workload }?.logIn(as: user, password: password)
        scope.startAnew()
        retries.wakeAll()
        monitor.refresh()
        mailbox.post(.keysStale)
        clients.askAgain()
    }

    private func tryAccess(_ key: Key) async {
        do {
            if try await !scope.tryReading(key) {
                mailbox.post(
                    .notice("permission denied: this user may not read \(EtcdctlText.quoted(key.bytes))", isBad: true))
            }
        } catch {
            mailbox.post(.notice(ClusterSession.text(of: error), isBad: true))
        }
    }

    // MARK: Nodes

    private func control(_ id: RequestID, _ work: @escaping @Sendable (any FaultControl) async throws -> String) {
        tasks.add {
            let start = Clock.monotonicNanoseconds()
            let outcome: CommandResult.Outcome
            if let faults: any FaultControl = self.faults ?? self.guest?.control {
                do {
                    outcome = .done(revision: nil, detail: try await work(faults))
                } catch {
                    outcome = .failed(ClusterSession.text(of: error))
                }
                self.monitor.refresh()
            } else {
                outcome = .failed("only nodes that this console started can be controlled")
            }
            self.finish(id, outcome, since: start)
        }
    }

    private func transferLeadership(_ id: RequestID, to member: MemberID) async {
        let start = Clock.monotonicNanoseconds()
        mailbox.publish(.event(.transferRequested(from: monitor.leaderName(), to: monitor.name(of: member))))
        do {
            guard let endpoint = monitor.leaderEndpoint() else { throw NodeHostError("no leader is known to ask") }
            try await write(id, { try await client.moveLeader(to: member, options: CallOptions(endpoint: endpoint)) }) {
                try await client.status().leader == member ? .done(()) : .unchanged
            }
            finish(id, .done(revision: nil, detail: "\(monitor.name(of: member)) leads"), since: start)
        } catch {
            finish(id, ClusterSession.outcome(of: error), since: start)
        }
        monitor.refresh()
    }

    private func setWorkload(_ id: RequestID, _ settings: WorkloadSettings?) {
        let start = Clock.monotonicNanoseconds()
        do {
            if let settings { try startLoad(settings) } else { stopLoad() }
            finish(id, .done(revision: nil, detail: nil), since: start)
        } catch {
            finish(id, .failed(ClusterSession.text(of: error)), since: start)
        }
    }

    var isLoading: Bool { state.withLock { $0.workload != nil } }

    /// Starts the load, or changes the running one.
    func startLoad(_ settings: WorkloadSettings) throws {
        if let problem = settings.problem { throw NodeHostError(problem) }
        if let running = state.withLock({ $0.workload }) { return running.change(settings) }
        let workload = try Workload(
            configuration: client.configuration, settings: settings, leader: { [monitor] in monitor.leaderEndpoint() },
            outages: outages,
            post: { [weak self] sample in
                var sample = sample
                // The next load is already running.
                if sample.isFinal, self?.state.withLock({ $0.workload }) != nil { sample.isFinal = false }
                self?.mailbox.post(.workload(sample))
            })
        state.withLock { $0.workload = workload }
        tasks.add { await workload.run() }
        mailbox.publish(.event(.workload(isOn: true)))
    }

    /// The load reads everything back and cleans up in the background. Its last sample reports the end.
    func stopLoad() {
        state.withLock { $0.workload.take() }?.stop()
        mailbox.publish(.event(.workload(isOn: false)))
    }

    // MARK: Answers

    func finish(_ id: RequestID, _ outcome: CommandResult.Outcome, since start: Int64, written: WrittenKeys? = nil) {
        let microseconds = Clock.microseconds(since: start)
        // The revision of a deletion is lost with its answer.
        let outcome =
            if case .done(revision: 0, let detail) = outcome {
                CommandResult.Outcome.done(revision: nil, detail: detail)
            } else { outcome }
        var result = CommandResult(request: id, outcome: outcome, durationMicroseconds: microseconds)
        result.written = written
        mailbox.post(.finished(result))
        journal.ended(id, outcome, microseconds: microseconds, keyCount: written?.count ?? 0)
    }

    /// Reports that a write got no answer, while its result is being found.
    func isUnanswered(_ id: RequestID, _ error: EtcdError) {
        let reason = Self.text(of: error)
        mailbox.post(.unanswered(id, reason: reason))
        journal.isUnanswered(id, reason)
    }

    /// One line for a person.
    static func text(of error: any Error) -> String {
        switch error {
        case is CancellationError: "cancelled"
        case let error as EtcdError: error.description
        case let error as CustomStringConvertible: error.description
        default: "\(error)"
        }
    }
}
