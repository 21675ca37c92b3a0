import Base
import Client
import QuarterdeckConnections
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckSystem
import QuarterdeckValues
import Synchronization

/// Carries out the commands of the UI with one cluster. It always uses the client library, also for embedded nodes. Every command has its own task. Answers go
/// to the mailbox.
package final class ClusterSession: CommandRunner {
    let client: EtcdClient
    let mailbox: Mailbox
    let host: (any NodeHost)?
    let monitor: ClusterMonitor
    /// The faults of nodes that this console started.
    let faults: FaultBoard?
    let canary: Canary
    private let outages: OutageMeter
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
    /// The pauses before ended watches are opened again.
    let retries = SleepGroup()
    let renewals = LeaseRenewals()
    /// Finds the result of a write without an answer.
    let inquiry = Inquiry()
    let accountReading = LatestTask()
    /// The running snapshot.
    let snapshot = Mutex<Task<Void, Never>?>(nil)
    /// The running export or import of keys.
    let transfer = Mutex<Task<Void, Never>?>(nil)
    private let stopping = Mutex<Task<Void, Never>?>(nil)
    private let state = Mutex(State())

    /// Running work that a later command replaces or ends.
    private struct State {
        var search: Task<Void, Never>?
        var comparison: Task<Void, Never>?
        var follow: Task<Void, Never>?
        var registry: Task<Void, Never>?
        /// Whether serializable reads are enough.
        var readsOld = false
        var workload: (task: Task<Void, Never>, workload: Workload)?
        var watches: [WatchID: WatchPump] = [:]
        /// Reads for previews and histories, oldest first. Those that the person has scrolled past are cancelled.
        var previews: [Task<Void, Never>] = []
        var background: [Task<Void, Never>] = []
        var isStopped = false
    }

    /// The number of previews that may run at the same time.
    private static let previewLimit = 3

    /// - Parameters:
    ///   - playground: the options with which the nodes of `host` were started.
    ///   - scenario: started as soon as the nodes run.
    ///   - recording: the directory of the cluster's recorder. nil: it is looked for.
    /// - Throws: `CommandFailure` if the endpoints or TLS files cannot be used. Does not connect yet.
    package init(cluster: ClusterState, connection: ConnectionOptions, host: (any NodeHost)?, playground: PlaygroundOptions = PlaygroundOptions(),
         scenario: Scenario? = nil, firstPage: Int = 0, mailbox: Mailbox, logs: LogFunnel? = nil, alerts settings: AlertSettings = AlertSettings(),
         logSources: [LogSource] = [], recording: RecordingFolder? = nil) throws {
        let configuration: ClientConfiguration
        do {
            configuration = try connection.configurationForMembers()
            client = try EtcdClient(configuration: configuration)
        } catch {
            throw CommandFailure(description: "\(error)")
        }
        scope = KeyScope(client: client)
        bookmarks = Bookmarks(cluster: cluster.name)
        self.mailbox = mailbox
        self.host = host
        past = RecorderLink(recording, mailbox: mailbox)
        journal = Journal(logs ?? LogFunnel(mailbox)) { [past] in past.note(change: $0) }
        let monitor = ClusterMonitor(client: client, cluster: cluster, host: host, mailbox: mailbox, metricsEndpoints: connection.metricsEndpoints)
        self.monitor = monitor
        faults = host.map { host in
            FaultBoard(host: host) { news in
                switch news {
                case .faults(let active): mailbox.post(.faults(active))
                case .event(let kind): monitor.tell(kind)
                case .willEnd(let node): monitor.willChange(node)
                }
            }
        }
        keys = KeyReader(ClientKeys(client: client), scope: scope, mailbox: mailbox) { [weak monitor] in monitor?.time(of: $0) }
        outages = OutageMeter { [weak monitor] in monitor?.receive($0) }
        canary = Canary(configuration: configuration, outages: outages) { mailbox.post($0) }
        recorder = SessionRecorder(program: "quarterdeck \(Version.text)") { [weak mailbox] event in mailbox?.post(event) }
        recorder.hear(.cluster(cluster), at: Clock.now())
        mailbox.tap("recorder") { [recorder] event in recorder.hear(event, at: Clock.now()) }
        let ways = AlertMonitor.Ways(post: { [weak mailbox] in mailbox?.post($0) }, tell: { [weak monitor] in monitor?.tell($0) })
        alerts = AlertMonitor(cluster: cluster.name, settings: settings, ways: ways)
        alerts.receive(.cluster(cluster))
        mailbox.tap("alerts") { [alerts] event in alerts.receive(event) }
        mailbox.tap("apply") { [weak monitor] event in
            // `quarterdeck apply` on this machine restarts members on purpose.
            guard case .members(.deployment(_?)) = event, let monitor else { return }
            for member in monitor.cluster.members { monitor.excuse(member.id, seconds: 60) }
        }
        // Old lines arrive all at once.
        self.logs = LogFollower(LogFunnel(mailbox, limit: 10_000), retries: retries) { [weak monitor] in monitor?.memberNames() ?? [:] }
        self.logSources = logSources
        scenarios = host.map { ScenarioController(host: $0, playground: playground, first: scenario, firstPage: firstPage) }
    }


    // MARK: CommandRunner

    package func start() {
        let monitor = monitor
        monitor.onMemberLost { [weak self] member in self?.memberLost(member) }
        scope.onChange { [weak self] access in self?.accessChanged(access) }
        if let host {
            mailbox.post(.faultSupport(host.faultSupport))
            host.observe { [weak monitor, weak faults] event in
                faults?.receive(event)
                monitor?.post(event)
            }
            background { [mailbox] in
                do {
                    try await host.start()
                    self.scenarios?.begin(in: self)
                } catch {
                    mailbox.post(.notice("nodes did not start: \(error)", isBad: true))
                }
            }
        }
        for source in logSources { if let problem = logs.follow(source) { mailbox.post(.notice("the log of \(source.name) is not read: \(problem)", isBad: true)) } }
        background { await monitor.run() }
        if host == nil {
            background { [client, mailbox] in await DeploymentFeed(client: client, mailbox: mailbox).run() }
            background { await self.proveLogin() }
            background { [past] in await past.run { monitor.cluster } }
        }
        background { [alerts] in await alerts.run() }
    }

    package func perform(_ command: ClusterCommand) {
        if let request = command.change?.request, let mismatch = monitor.mismatch {
            // The client would send it to either of them.
            return finish(request, .failed("nothing was changed: \(mismatch)"), since: Clock.monotonicNanoseconds())
        }
        // Start the canary before the change, to show its effect on clients.
        if host != nil, command.change?.disturbsNodes == true { canary.arm() }
        journal.began(command)
        switch command {
        case .loadDirectory(let request): background { await self.keys.loadDirectory(request) }
        case .loadValue(let id, let key, let point):
            let isOld = readsOld
            preview { await self.keys.loadValue(id, key, point, isOld: isOld) }
        case .loadHistory(let id, let key, let modRevision, let limit):
            let isOld = readsOld
            preview { await self.keys.loadHistory(id, key, modRevision, limit, isOld: isOld) }
        case .loadLease(let id): background { await self.loadLease(id) }
        case .countPrefix(let id, let prefix, let samples): background { await self.keys.countPrefix(id, prefix, samples) }
        case .search(let id, let prefix, let pattern, let limit, let revision):
            let isOld = readsOld
            replace(\.search) { await self.keys.search(id, prefix, pattern, limit, revision: revision, isOld: isOld) }
        case .cancelSearch: replace(\.search, with: nil)
        case .past(let command): perform(command)
        case .followKeys(let isOn):
            if isOn {
                guard state.withLock({ $0.follow == nil }) else { return }
                replace(\.follow) { await self.followKeys() }
            } else {
                replace(\.follow, with: nil)
            }
        case .tryAccess(let key): background { await self.tryAccess(key) }
        case .readOld(let isOn): state.withLock { $0.readsOld = isOn }

        case .put(let id, let key, let value, let lease, let expecting): background { await self.put(id, key, value, lease, expecting) }
        case .delete(let id, let key, let expecting): background { await self.delete(id, key, expecting) }
        case .rename(let id, let from, let to, let value, let lease, let modRevision):
            background { await self.rename(id, from, to, value, lease, modRevision) }
        case .move(let id, let move): background { await self.move(id, move) }
        case .deleteKeys(let id, let keys): background { await self.deleteKeys(id, keys) }
        case .deleteUnguarded(let id, let keys): background { await self.deleteUnguarded(id, keys) }
        case .deletePrefix(let id, let prefix, let undoLimit): background { await self.deletePrefix(id, prefix, undoLimit) }
        case .restore(let id, let keys): background { await self.restore(id, keys) }

        case .leases(let command): perform(command)
        case .access(let command): perform(command)

        case .openWatch(let id, let target, let revision): openWatch(id, target, revision)
        case .closeWatch(let id): state.withLock { $0.watches.removeValue(forKey: id) }?.stop()
        case .saveEvents(let id, let path, let events): background { await self.saveEvents(id, path, events) }

        case .restartNode(let id, let member): control(id) { try await $0.restart(member) }
        case .addFault(let id, let fault, let milliseconds): control(id) { try await $0.add(fault, milliseconds: milliseconds) }
        case .healFault(let id, let fault): control(id) { try await $0.heal(fault) }
        case .healAllFaults(let id): control(id) { try await $0.healAll() }
        case .runScenario(let id, let name): runScenario(id, name)
        case .stopScenario(let id): background { await self.stopScenario(id) }
        case .lesson(let control): scenarios?.perform(control, in: self)
        case .record(let id, let path): background { self.record(id, path) }
        case .readLog(let id, let source): answer(id, logs.follow(source), "reading \(source.name)")
        case .endLog(let id, let name): answer(id, logs.end(name) ? nil : "no log called \(name) is read", "\(name) is read no longer")
        case .replay: break
        case .report(let topic): past.reports?.report(topic)
        case .transferLeadership(let id, let member): background { await self.transferLeadership(id, to: member) }
        case .members(let command): perform(command)
        case .setWorkload(let id, let settings): setWorkload(id, settings)
        case .setCanary(let id, let isOn):
            canary.setWished(isOn)
            finish(id, .done(revision: nil, detail: nil), since: Clock.monotonicNanoseconds())
        case .scrapeMetrics(let isOn): monitor.scrapeMetrics(isOn)
        case .registry(.count(let prefix)): replace(\.registry) { await self.keys.countRegistry(prefix) }
        case .registry(.stop): replace(\.registry, with: nil)
        case .transfer(let command): perform(command)
        case .keyText(let command): background { await self.perform(command) }
        case .bookmarks(let command): bookmarks.perform(command, telling: mailbox)
        case .refresh:
            scope.forget()
            retries.wakeAll()
            monitor.refresh()
            past.reports?.list()
        }
    }

    package var recordingFolder: RecordingFolder? { past.folder }

    /// A lesson stops the session before the console leaves it. The second call waits for the first.
    package func stop() async {
        let ending = stopping.withLock { known -> Task<Void, Never> in
            let task = known ?? Task.detached { await self.end() }
            known = task
            return task
        }
        await ending.value
    }

    private func end() async {
        recorder.end()
        let (tasks, workload) = state.withLock { state -> ([Task<Void, Never>], Workload?) in
            state.isStopped = true
            for watch in state.watches.values { watch.stop() }
            return (state.background + state.previews + [state.search, state.comparison, state.follow, state.registry, state.workload?.task].compactMap { $0 }, state.workload?.workload)
        }
        for task in tasks { task.cancel() }
        for task in [snapshot.withLock({ $0 }), transfer.withLock({ $0 })].compactMap(\.self) {
            // The task removes its incomplete file.
            task.cancel()
            await task.value
        }
        await logs.stop()
        await keys.places.close()
        await scenarios?.close()
        await faults?.stop()
        monitor.scrapeMetrics(false)
        let canaryKey = canary.close()
        if host == nil {
            // In an attached cluster, try to delete the canary's key in the short time that is left.
            let limit = CallOptions(timeout: .milliseconds(150))
            if let workload { _ = try? await client.delete(DeleteCommand(.prefix(Key(workload.keyPrefix))), options: limit) }
            if let canaryKey { _ = try? await client.delete(DeleteCommand(.single(Key(canaryKey))), options: limit) }
        }
        await client.close()
        await host?.shutDown()
    }

    package func abandon() {
        recorder.end()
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
            outcome = .done(revision: nil, detail: "recorded \(file.bytes / 1_000) kB to \(Paths.abbreviated(file.path)): \(OwnExecutable.calledAs) replay shows it")
        } else {
            outcome = .failed("no recording runs")
        }
        finish(id, outcome, since: start)
    }

    private func answer(_ id: RequestID, _ problem: String?, _ fact: String) {
        finish(id, problem.map { .failed($0) } ?? .done(revision: nil, detail: fact), since: Clock.monotonicNanoseconds())
    }

    // MARK: The past

    private func perform(_ command: PastCommand) {
        switch command {
        case .find(let id, let at): background { await self.findRevision(id, at) }
        case .survey: background { await self.keys.survey() }
        case .compare(let id, let prefix, let from, let to, let limit): replace(\.comparison) { await self.keys.compare(id, prefix, from, to, limit) }
        case .endComparison: replace(\.comparison, with: nil)
        case .bringBack(let id, let choice, let from): background { await self.bringBack(id, choice, from) }
        }
    }

    private func findRevision(_ id: RequestID, _ at: Moment) async {
        let start = Clock.monotonicNanoseconds()
        let (revision, since) = monitor.revision(at: at)
        if let revision { return finish(id, .done(revision: revision, detail: nil), since: start) }
        let age = since.map { "this console has looked for \(max(0, Clock.now() - $0) / 60_000) min" } ?? "the cluster has not answered yet"
        finish(id, .failed("etcd does not record times, and \(age): give a revision"), since: start)
    }

    // MARK: Tasks

    func background(_ work: @escaping @Sendable () async -> Void) {
        state.withLock { state in
            guard !state.isStopped else { return }
            if state.background.count > 256 { state.background.removeFirst(128) } // Old tasks have ended long ago. The list is only for cancelling at the end.
            state.background.append(Task.detached { await work() })
        }
    }

    private func preview(_ work: @escaping @Sendable () async -> Void) {
        state.withLock { state in
            guard !state.isStopped else { return }
            state.previews.append(Task.detached { await work() })
            if state.previews.count > ClusterSession.previewLimit { state.previews.removeFirst().cancel() }
        }
    }

    private func replace(_ path: WritableKeyPath<State, Task<Void, Never>?> & Sendable, with work: (@Sendable () async -> Void)?) {
        state.withLock { state in
            state[keyPath: path]?.cancel()
            state[keyPath: path] = state.isStopped ? nil : work.map { work in Task.detached { await work() } }
        }
    }

    private func replace(_ path: WritableKeyPath<State, Task<Void, Never>?> & Sendable, _ work: @escaping @Sendable () async -> Void) {
        replace(path, with: work)
    }

    func loadLease(_ id: UInt64) async {
        guard let info = try? await client.lease(LeaseID(Int64(bitPattern: id))) else { return } // the next look at the key asks again
        mailbox.post(.lease(LeaseState(id: id, grantedSeconds: info.grantedSeconds, leftSeconds: info.remainingSeconds.clamped(to: -1...Int64(Bounds.count.upperBound)), sampledAt: Clock.now())))
    }

    // MARK: Watches

    private func openWatch(_ id: WatchID, _ target: WatchTarget, _ revision: Int64?) {
        let pump = WatchPump(id: id, target: target, fromRevision: revision, client: client, mailbox: mailbox, monitor: monitor, retries: retries)
        let old = state.withLock { state -> WatchPump? in
            guard !state.isStopped else { return nil }
            defer { state.watches[id] = pump }
            return state.watches[id]
        }
        old?.stop()
        pump.start()
    }

    private func memberLost(_ member: UInt64) {
        for pump in state.withLock({ Array($0.watches.values) }) { pump.memberLost(member) }
    }

    // MARK: What may be read

    private var readsOld: Bool { state.withLock { $0.readsOld } }

    /// Reloads the key tree and its watches for the new readable part.
    private func accessChanged(_ access: KeyAccess) {
        mailbox.post(.access(access))
        guard state.withLock({ $0.follow != nil }) else { return }
        replace(\.follow) { await self.followKeys() }
    }

    /// Uses this login for everything in this session.
    func logIn(as user: String, password: String) {
        client.logIn(as: user, password: password)
        canary.logIn(as: user, password: password)
        state.withLock { $0.workload }?.workload.logIn(as: user, password: password)
        scope.startAnew()
        retries.wakeAll()
        monitor.refresh()
        mailbox.post(.keysStale)
    }

    private func tryAccess(_ key: Key) async {
        do {
            if try await !scope.tryReading(key) { mailbox.post(.notice("permission denied: this user may not read \(EtcdctlText.quoted(key.bytes))", isBad: true)) }
        } catch {
            mailbox.post(.notice(ClusterSession.text(of: error), isBad: true))
        }
    }

    // MARK: Nodes

    private func control(_ id: RequestID, _ work: @escaping @Sendable (FaultBoard) async throws -> String) {
        background {
            let start = Clock.monotonicNanoseconds()
            let outcome: CommandResult.Outcome
            if let faults = self.faults {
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

    private func transferLeadership(_ id: RequestID, to member: UInt64) async {
        let start = Clock.monotonicNanoseconds()
        monitor.tell(.transferRequested(from: monitor.leaderName(), to: monitor.name(of: member)))
        do {
            guard let endpoint = monitor.leaderEndpoint() else { throw NodeHostError("no leader is known to ask") }
            try await write(id, { try await client.moveLeader(to: MemberID(member), options: CallOptions(endpoint: endpoint)) }) {
                try await client.status().leader.rawValue == member ? .done(()) : .unchanged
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
        if let running = state.withLock({ $0.workload }) { return running.workload.change(settings) }
        let workload = try Workload(configuration: client.configuration, settings: settings, leader: { [monitor] in monitor.leaderEndpoint() }, outages: outages, post: { [weak self] sample in
            var sample = sample
            // The next load is already running.
            if sample.isFinal, self?.state.withLock({ $0.workload }) != nil { sample.isFinal = false }
            self?.mailbox.post(.workload(sample))
        })
        state.withLock { state in
            guard !state.isStopped else { return }
            state.workload = (Task.detached { await workload.run() }, workload)
        }
        monitor.tell(.workload(isOn: true))
    }

    /// The load reads everything back and cleans up in the background. Its last sample reports the end.
    func stopLoad() {
        let running = state.withLock { state in
            defer { state.workload = nil }
            return state.workload
        }
        running?.workload.stop()
        if let running { background { await withTaskCancellationHandler { await running.task.value } onCancel: { running.task.cancel() } } }
        monitor.tell(.workload(isOn: false))
    }

    // MARK: Answers

    func finish(_ id: RequestID, _ outcome: CommandResult.Outcome, since start: Int64, removed: [QuarterdeckValues.KeyValue] = [], removedCount: Int64 = 0,
                preview: TransferPreview? = nil, keyText: KeyTextAnswer? = nil) {
        let microseconds = Clock.microseconds(since: start)
        // The revision of a deletion is lost with its answer.
        let outcome = if case .done(revision: 0, let detail) = outcome { CommandResult.Outcome.done(revision: nil, detail: detail) } else { outcome }
        var result = CommandResult(request: id, outcome: outcome, durationMicroseconds: microseconds, removed: removed, removedCount: removedCount)
        result.preview = preview
        result.keyText = keyText
        mailbox.post(.finished(result))
        journal.ended(id, outcome, microseconds: microseconds, removedCount: removedCount)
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

// MARK: Conversions

extension QuarterdeckValues.KeyValue {
    init(_ kv: Client.KeyValue) { self.init(summary: KeySummary(kv, valueSize: kv.value.count), value: kv.value) }
}

extension KeySummary {
    init(_ kv: Client.KeyValue, valueSize: Int?) {
        self.init(key: Key(kv.key), createRevision: kv.createRevision.rawValue, modRevision: kv.modRevision.rawValue, version: kv.version,
                  lease: UInt64(bitPattern: kv.lease.rawValue), valueSizeBytes: valueSize)
    }
}
