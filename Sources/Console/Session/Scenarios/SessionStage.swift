import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlayground
import QuarterdeckSystem
import Synchronization

/// Runs a scenario on the nodes of a console, or without one. It uses the faults, the client, the load and the canary of the session.
package final class SessionStage: ScenarioStage {
    package var nodes: [HostedNode] { host.nodes }
    package let log = ScenarioLog()
    private let session: ClusterSession
    private let board: FaultBoard
    private let host: any NodeHost
    private let survey: PlaygroundNodes
    private let name: String
    /// The nodes are deleted afterwards, so that those that are down need not start again.
    private let isOwner: Bool
    /// The learner's faults count as the lesson's own. The canary does not run, since its writes would change the revisions that the texts name.
    private let isLesson: Bool
    /// The scenario sets the quota of its own nodes, and may fill it on purpose.
    private let mayFillQuota: Bool
    private let state = Mutex(State())

    private struct State {
        var tasks: [ChildTask<Void>] = []
        var isLoading = false
        var hasWritten = false
        /// The console ends together with its nodes, so nothing has to be restored.
        var isAbandoned = false
    }

    private static let lookMilliseconds: Int64 = 20
    /// A lesson stays open for minutes, and measures no times itself.
    private static let lessonLookMilliseconds: Int64 = 100
    /// The load reads everything back for ten seconds at most, after up to five seconds for its last operations.
    private static let loadEndMilliseconds: Int64 = 20_000

    package init(
        _ session: ClusterSession, scenario: String, isOwner: Bool, isLesson: Bool = false, mayFillQuota: Bool = false
    ) throws {
        guard let host = session.host, let board = session.faults.board else {
            throw NodeHostError("scenarios and faults need nodes that this console started")
        }
        self.session = session
        self.board = board
        self.host = host
        name = scenario
        self.isOwner = isOwner
        self.isLesson = isLesson
        self.mayFillQuota = mayFillQuota
        survey = try PlaygroundNodes(host, session.monitor.observer, client: session.client)
    }

    private var endpoints: [MemberID: Endpoint] { survey.endpoints }

    // MARK: Reports

    package func begin() async throws {
        guard await board.active.isEmpty else { throw NodeHostError("faults are on: heal all of them first") }
        guard !session.traffic.isLoading else { throw NodeHostError("the workload runs: stop it first") }
        session.traffic.space.setSuspended(mayFillQuota)
        log.receive(.cluster(session.monitor.cluster), at: Clock.now())
        session.mailbox.tap("scenario") { [log] in log.receive($0, at: Clock.now()) }
        let period = isLesson ? SessionStage.lessonLookMilliseconds : SessionStage.lookMilliseconds
        let (pause, observer) = (Duration.milliseconds(period), session.monitor.observer)
        let task = session.tasks.start { [self] in
            observer.send(.fastPolling(milliseconds: period))
            defer { observer.send(.fastPolling(milliseconds: nil)) }
            var count = 0
            while !Task.isCancelled {
                let leader = self.views().agreedLeader
                // The canary stops by itself ten seconds after the last call.
                if count % 50 == 0, leader != nil || count > 0 { self.armCanary() }
                count += leader != nil || count > 0 ? 1 : 0
                try? await Clock.sleep(for: pause)
            }
        }
        state.withLock { $0.tasks = [task] }
    }

    package func views() -> [NodeView] { survey.views() }
    package func freshViews() async -> [NodeView] { await survey.freshViews() }

    // MARK: Actions

    private func armCanary() { if !isLesson { session.traffic.canary.armForScenario() } }

    package func add(_ fault: Fault, milliseconds: Int64?) async throws -> String {
        armCanary()
        return try await board.add(fault, milliseconds: milliseconds, by: name)
    }

    package func heal(_ fault: Fault) async throws { try await board.heal(fault) }
    package func faults() async -> [Fault] { await board.active.filter { isLesson || $0.by == name }.map(\.fault) }

    package func restart(_ node: MemberID) async throws {
        armCanary()
        try await board.restart(node)
    }

    package func transferLeadership(to node: MemberID) async throws { try await survey.transferLeadership(to: node) }

    package func addNodes(_ names: [String]) async throws -> String { try await board.addNodes(names) }

    package func removeNodes(_ nodes: [MemberID]) async throws -> String {
        armCanary()
        return try await board.removeNodes(nodes)
    }

    package func setLoad(_ settings: WorkloadSettings?) async throws {
        if let settings {
            try session.traffic.startLoad(settings)
            state.withLock { $0.isLoading = true }
            return
        }
        guard state.withLock({ exchange(&$0.isLoading, with: false) }) else { return }
        let before = log.facts.endedLoads
        if let reason = session.traffic.loadStopReason { throw NodeHostError("the load has stopped: \(reason)") }
        session.traffic.stopLoad()
        let limit = Clock.monotonicNanoseconds() + SessionStage.loadEndMilliseconds * 1_000_000
        while log.facts.endedLoads == before {
            guard Clock.monotonicNanoseconds() < limit else {
                throw NodeHostError(
                    "the workload's keys were not read back within \(SessionStage.loadEndMilliseconds / 1_000) s")
            }
            try await Clock.sleep(for: .milliseconds(10))
        }
    }

    package func put(_ key: String, _ value: String, timeoutMilliseconds: Int64) async throws {
        state.withLock { $0.hasWritten = true }
        // Send the write to the leader, if there is one: a node that is cut off accepts the request, but cannot answer it.
        let leader = views().agreedLeader.flatMap { endpoints[$0.id] }
        _ = try await session.client.put(key, value, options: CallOptions(timeout: .milliseconds(timeoutMilliseconds), endpoint: leader))
    }

    package func key(_ name: String) async throws -> KeyValue? {
        let options = CallOptions(timeout: .seconds(2), endpoint: views().agreedLeader.flatMap { endpoints[$0.id] })
        return try await session.client.get(name, options: options)
    }

    package func record(_ wish: SimulationWish, to path: String) async throws -> (at: Moment, command: String) { try await SimulationRecording.record(wish, to: path) }

    package func compact() async throws -> Revision {
        guard let revision = views().map(\.revision).max(), revision > 0 else { throw NodeHostError("no revision is known") }
        _ = try await session.client.compact(revision)
        return revision
    }

    package func hashes() async throws -> (revision: Revision, hashes: [MemberID: UInt32]) {
        let running = host.statuses().filter { $0.process == .running || $0.process == .isolated }.map(\.id)
        let reachable = endpoints.filter { running.contains($0.key) }
        let found = try await MemberHashes.fetch(from: reachable, session.client, timeout: .seconds(2))
        return (found.revision, found.hashes.mapValues(\.hash))
    }

    // MARK: The end

    package var time: ClusterTime? { host.time }

    package func changeTime(_ command: TimeCommand) async throws { _ = try host.changeTime(command) }

    package func end() async {
        let (tasks, isLoading, hasWritten, isAbandoned) = state.withLock { state in
            defer { state.tasks = [] }
            return (state.tasks, state.isLoading, state.hasWritten, state.isAbandoned)
        }
        defer {
            for task in tasks { task.cancel() }
            session.mailbox.tap("scenario", nil)
            session.traffic.space.setSuspended(false)
        }
        if isAbandoned { return }
        if timeMode ?? .normal != .normal { try? await changeTime(.normal) }
        if isLoading {
            state.withLock { $0.isLoading = false }
            session.traffic.stopLoad()
        }
        for fault in await faults().reversed() where !isOwner || fault.downNode == nil { _ = try? await board.heal(fault) }
        if isOwner { return }
        for status in host.statuses() {
            if case .dead = status.process { _ = try? await board.restart(status.id) }
        }
        if hasWritten { _ = try? await session.client.delete(ScenarioRunner.probeKey, options: CallOptions(timeout: .seconds(2))) }
        // The canary would continue with 50 writes a second. These tasks arm it, so they end first.
        for task in tasks {
            task.cancel()
            await task.ended()
        }
        session.traffic.canary.disarm()
    }

    /// Called before the session stops during a scenario.
    package func abandon() { state.withLock { $0.isAbandoned = true } }
}
