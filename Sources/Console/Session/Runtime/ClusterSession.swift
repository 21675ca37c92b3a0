import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlayground
import QuarterdeckSystem
import Synchronization

/// The console's session with one cluster. It starts and stops the parts, and routes each command to one of them.
///
/// All parts use the client library, also for embedded nodes. They post to the mailbox for the screen, and publish
/// `SessionNews` there for each other.
package final class ClusterSession: CommandRunner, SessionPart {
    let context: SessionContext
    package let host: (any NodeHost)?
    let faults: FaultCommands
    let traffic: TrafficCommands
    private let playground: PlaygroundCommands
    private let time: TimeCommands
    private let keys: KeyCommands
    private let writer: KeyWriter
    private let watches: WatchCommands
    private let leases: LeaseCommands
    private let recording: RecordingCommands
    private let logs: LogCommands
    private let clients: ClientFeed
    private let alerts: AlertMonitor
    private let journal: Journal
    private let audience: Audience
    /// The console's thread calls from outside of the session's tasks.
    private let timeSource = currentTimeSource.get()
    private let isStopping = Atomic(false)
    private let stopped = Latch()

    /// - Parameters:
    ///   - options: those with which the nodes of `host` were started.
    ///   - scenario: started as soon as the nodes run.
    ///   - folder: the directory of the cluster's recorder. nil: it is looked for.
    /// - Throws: `CommandFailure` if the endpoints or TLS files cannot be used. Does not connect yet.
    package init(
        cluster: ClusterState, connection: ConnectionOptions, host: (any NodeHost)?,
        playground options: PlaygroundOptions = PlaygroundOptions(),
        scenario: Scenario? = nil, firstPage: LessonStart = LessonStart(), start: PlaygroundStart? = nil,
        mailbox: Mailbox, logs funnel: LogFunnel? = nil, alerts settings: AlertSettings = AlertSettings(),
        logSources: [LogSource] = [], recording folder: RecordingFolder? = nil, audience: Audience = .screen
    ) throws {
        let past = RecorderLink(folder, mailbox: mailbox)
        journal = Journal(funnel ?? LogFunnel(mailbox)) { past.note(change: $0) }
        let context = try SessionContext(
            cluster, connection, host: host, mailbox: mailbox, journal: journal, audience: audience)
        (self.context, self.host) = (context, host)
        self.audience = audience
        faults = try FaultCommands(context, host: host)
        traffic = TrafficCommands(context)
        time = TimeCommands(context: context, host: host)
        let ownHost = faults.board == nil ? nil : host
        let scenarios = ownHost.map {
            ScenarioController(host: $0, playground: options, first: scenario, firstPage: firstPage)
        }
        playground = PlaygroundCommands(context, host: ownHost, board: faults.board, start: start, scenarios: scenarios)
        keys = KeyCommands(context, cluster: cluster.name)
        writer = KeyWriter(context, reader: keys.reader, cluster: cluster)
        watches = WatchCommands(context)
        leases = LeaseCommands(context: context)
        logs = LogCommands(context, sources: logSources)
        clients = ClientFeed(client: context.client, local: host?.clients, scope: context.scope, mailbox: mailbox) {
            context.monitor.reachable()
        }
        let changes = ChangedKeys(sampler: WriteSampler(client: context.client, scope: context.scope) { _ in }) {
            [clients] in await clients.authors(of: $0)
        }
        let path = audience == .screen ? ownHost?.dataDirectory.joined(path: SessionMemory.folderName) : nil
        let memory = SessionMemory(cluster, path: path, logs: logSources.map(\.name), keys: changes, mailbox: mailbox)
        if audience == .screen { mailbox.tap("memory") { memory.hear($0) } }
        recording = RecordingCommands(context, cluster: cluster, past: past, memory: memory)
        alerts = AlertMonitor(cluster: cluster.name, settings: settings, mailbox: mailbox)
        alerts.receive(.cluster(cluster))
        mailbox.subscribe { [weak self] in self?.handle($0) }
    }

    package func now() -> Moment { currentTimeSource.withValue(timeSource) { Clock.now() } }
    package var silentEndpoints: [String] { monitor.observer.read(\.silentEndpoints) }
    package var recordingFolder: RecordingFolder? { recording.memory.folder ?? recording.past.folder }
    package func takeSuccessor() -> OpenedCluster? { playground.scenarios?.takeSuccessor() }

    /// Returns when each command so far has posted its state and its result. Streams and pollers continue.
    package func idle() async { await commands.idle() }

    /// Records from the beginning, before anything else has started.
    package func recordFromStart(_ path: String) throws {
        do {
            try recording.begin(path)
        } catch {
            abandon()
            throw CommandFailure(description: "--record \(error)")
        }
    }

    // MARK: Start and stop

    package func start() {
        currentTimeSource.withValue(timeSource) {
            watches.start()
            faults.start()
            time.start(resting: traffic.canary, playground)
            playground.start(in: self)
            logs.start()
        }
        tasks.add { [monitor] in await monitor.run() }
        if host == nil {
            tasks.add { [client, mailbox] in await DeploymentFeed(client: client, mailbox: mailbox).run() }
            tasks.add { [recording, monitor] in await recording.past.run { monitor.cluster } }
        }
        guard audience != .nobody else { return }
        tasks.add { [alerts] in await alerts.run() }
        tasks.add { [clients] in await clients.run() }
        if audience == .screen { tasks.add { [recording] in await recording.memory.run() } }
    }

    package func finishWrites() async { await writer.finishWrites() }

    /// Cancels the session's task, and returns when nothing of the session runs any more. A lesson stops the session
    /// before the console leaves it, so a second call waits for the first.
    package func stop() async {
        if !isStopping.exchange(true, ordering: .relaxed) {
            await ignoringCancellation { await self.shutDown() }
            stopped.open()
        }
        await stopped.waitIgnoringCancellation()
    }

    private func shutDown() async {
        if audience == .screen { await recording.memory.end() }
        recording.end()
        // Services may need the cluster while they end.
        _ = try? host?.changeTime(.normal)
        let ownKeys = traffic.ranges
        let lesson = playground.scenarios?.close()
        tasks.cancel()
        // These remove their incomplete files and end their commands, before the client and the nodes go.
        await commands.ended(.snapshot)
        await commands.ended(.transfer)
        await lesson?.ended()
        if faults.board == nil {
            // In an attached cluster, try to delete our own keys in the short time that is left.
            let limit = CallOptions(timeout: .milliseconds(150))
            for range in ownKeys { _ = try? await client.delete(DeleteCommand(range), options: limit) }
        }
        await playground.end()
        await client.close()
        // An operation on a node with a stuck disk ends only with the node.
        await host?.shutDown()
        await tasks.stop()
        // A step of the start may have written into the temporary directory while the host removed it.
        host?.abandon()
        commands.close()
        await keys.reader.places.close()
        mailbox.disconnect()
    }

    package func abandon() {
        recording.end()
        playground.abandon()
        host?.abandon()
    }

    // MARK: Routing

    private func handle(_ news: SessionNews) {
        switch news {
        case .memberLost(let member): watches.memberLost(member)
        case .newHistory(let reason, let revision):
            context.seenDeletions.reset()
            mailbox.post(.newHistory(reason: reason, revision: revision))
            watches.restart(after: revision)
            monitor.refresh()
        case .loggedIn(let user, let password): logIn(as: user, password: password.revealed)
        case .event, .node, .nodeWillEnd, .outage: break
        }
    }

    /// Uses this login for everything in this session.
    func logIn(as user: String, password: String) {
        client.logIn(as: user, password: password)
        traffic.logIn(as: user, password: password)
        scope.startAnew()
        context.retries.wakeAll()
        monitor.refresh()
        mailbox.post(.keysStale)
        clients.askAgain()
    }

    package func perform(_ command: ClusterCommand) {
        if command.change != nil, playground.gate?.postpone({ [weak self] in self?.begin(command) }) == true { return }
        begin(command)
    }

    private func begin(_ command: ClusterCommand) {
        currentTimeSource.withValue(timeSource) {
            if let request = command.change?.request, let mismatch = monitor.mismatch {
                // The client would send it to either of them.
                return commands.runNow(request) { .failed("nothing was changed: \(mismatch)") }
            }
            // Start the canary before the change, to show its effect on clients.
            if traffic.mayWrite {
                traffic.canaryPolicy.prepare(
                    for: command, scenarios: playground.scenarios, hasCaller: host?.clients?.hasCaller == true)
            }
            journal.began(command)
            route(command)
        }
    }

    private func route(_ command: ClusterCommand) {
        switch command {
        case .loadNames(let id, let request): keys.loadNames(id, request)
        case .loadValue(let id, let key, let point): keys.loadValue(id, key, point)
        case .loadHistory(let id, let key, let revision, let limit): keys.loadHistory(id, key, revision, limit)
        case .preview(let command): keys.perform(command)
        case .search(let id, let request): keys.search(id, request)
        case .cancelSearch: keys.cancelSearch()
        case .past(.find(let id, let moment)):
            commands.run(id) { [recording, monitor] in
                await recording.memory.findRevision(at: moment) ?? monitor.findRevision(at: moment)
            }
        case .past(let command): keys.perform(command)
        case .registry(let command): keys.perform(command)
        case .bookmarks(let command): keys.perform(command)
        case .tryAccess(let key): keys.tryAccess(key)
        case .readOld(let isOn): keys.setReadsOld(isOn)
        case .keys(let command): writer.perform(command)
        case .transfer(let command): KeyExport(context: context, reader: keys.reader).perform(command)

        case .followKeys(let ranges, let revision): watches.follow(ranges, after: revision)
        case .openWatch(let id, let target, let revision): watches.open(id, target, from: revision)
        case .closeWatch(let id): watches.close(id)
        case .saveEvents(let id, let path, let events): commands.run(id) { try EventLines.save(events, to: path) }

        case .loadLease(let id): leases.load(id)
        case .leases(let command): leases.perform(command)
        case .access(let command): AccessCommands(context: context).perform(command)
        case .members(let command): MemberCommands(context: context, faults: faults).perform(command)
        case .transferLeadership(let id, let member):
            MemberCommands(context: context, faults: faults).moveLeader(id, to: member)

        case .restartNode(let id, let member): faults.run(id) { try await $0.restart(member) }
        case .addFault(let id, let fault, let milliseconds):
            faults.run(id) { try await $0.add(fault, milliseconds: milliseconds, by: "you") }
        case .healFault(let id, let fault): faults.run(id) { try await $0.heal(fault) }
        case .healAllFaults(let id): faults.run(id) { try await $0.healAll() }
        case .time(let id, let command): time.perform(id, command)
        case .writeThrough(let id, let member): time.write(id, through: member)
        case .runScenario(let id, let name): playground.runScenario(id, name, in: self)
        case .stopScenario(let id): playground.stopScenario(id)
        case .lesson(let control): playground.scenarios?.perform(control, in: self)
        case .setShop(let id, let isOpen): playground.setShop(id, isOpen: isOpen)
        case .setWorkload(let id, let settings): traffic.setWorkload(id, settings)
        case .setCanary(let id, let isOn): traffic.setCanary(id, isOn: isOn)

        case .record(let id, let path): recording.record(id, to: path)
        case .report(let topic): recording.report(topic)
        case .replay: break
        case .readLog(let id, let source): logs.read(id, source)
        case .endLog(let id, let name): logs.end(id, name)

        case .scrapeMetrics(let isOn):
            monitor.observer.send(.watchMetrics(isOn))
            clients.hurry(isOn)
        case .clients(.look(let isOn)): clients.look(isOn)
        case .clients(.showValues(let programs)): clients.show(valuesOf: programs)
        case .clients(.findAuthors(let revisions)):
            commands.replace(.authors) { [clients, recording, mailbox] in
                let earlier = await recording.memory.authors(of: revisions)
                let own = await clients.authors(of: revisions)
                mailbox.post(.clients(.authors(earlier + own)))
            }
        case .refresh:
            scope.refresh()
            context.retries.wakeAll()
            monitor.refresh()
            recording.past.reports?.list()
            tasks.add { [recording] in await recording.memory.list() }
        }
    }
}
