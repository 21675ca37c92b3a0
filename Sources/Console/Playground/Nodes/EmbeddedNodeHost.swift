import Base
import Logging
import NIOConcurrencyHelpers
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import Raft
import Replica
import Server

/// The playground's nodes inside this process, with real sockets and files. As their owner, this can also inject faults.
final class EmbeddedNodeHost: NodeOwner, @unchecked Sendable {
    // @unchecked: the lock of `state` protects everything that changes.
    let clients: ClientMonitor?
    let site: PlaygroundSite
    private let cluster: EmbeddedCluster

    private struct Life {
        var process = NodeProcessState.starting
        var startedAtMilliseconds: Int64 = 0
    }
    private let lives: NIOLockedValueBox<[MemberID: Life]>
    private let plan = NIOLockedValueBox(FaultPlan())
    private let handler = NIOLockedValueBox<(@Sendable (NodeEvent) -> Void)?>(nil)
    private let executable: String
    /// The settings that all nodes share.
    private let template: NodeConfiguration

    init(cluster: EmbeddedCluster, site: PlaygroundSite, options: PlaygroundOptions) throws {
        executable = options.executable
        template = cluster.configure(cluster.nodes[0].id) { _ in } ?? NodeConfiguration()
        self.cluster = cluster
        self.site = site
        clients = site.proxy?.monitor ?? ClientMonitor(isPlayground: true)
        lives = NIOLockedValueBox([:])
        if site.proxy == nil { cluster.clients.withLockedValue { [clients] in $0 = clients } }
        try place(site.nodes)
    }

    func place(_ nodes: [HostedNode]) throws {
        lives.withLockedValue { for node in nodes where $0[node.id] == nil { $0[node.id] = Life() } }
        cluster.setNodes(try nodes.map { ($0.id, try configuration(of: $0, among: nodes)) })
    }

    private func configuration(of node: HostedNode, among nodes: [HostedNode]) throws -> NodeConfiguration {
        var configuration = template
        configuration.name = node.name
        configuration.dataDirectory = site.directory(of: node)
        configuration.advertiseClientURLs = [try NodeURL(parsing: site.advertisedURL(of: node))]
        let direct = NodeURL(host: site.network.listen.rawValue, port: node.clientPort)
        configuration.listenClientURLs = [site.proxy == nil ? direct : site.clientAddress(of: node).nodeURL]
        if let inner = site.proxy?.innerTLS { configuration.tls.client = inner.options }
        configuration.listenPeerURLs = [site.peerAddress(of: node).nodeURL]
        configuration.initialAdvertisePeerURLs = [try NodeURL(parsing: node.peerURL)]
        configuration.isExistingCluster = node.hasJoined
        configuration.initialCluster = try site.roster.peers(of: node, among: nodes).map {
            ($0.name, try NodeURL(parsing: $0.url))
        }
        return configuration
    }

    func observe(_ handler: @escaping @Sendable (NodeEvent) -> Void) { self.handler.withLockedValue { $0 = handler } }

    func start() async throws {
        do {
            for node in nodes { await logins?.close(node.id) }
            try await withThrowingDiscardingTaskGroup { group in
                for node in nodes { group.addTask { try await self.cluster.start(node.id) } }
            }
            for node in nodes { try await site.openPorts(of: node) }
        } catch {
            // If one node cannot start, all of them end.
            for node in nodes { await cluster.kill(node.id) }
            for node in nodes { set(node.id, .dead(reason: "\(error)")) }
            throw NodeHostError("\(error)")
        }
        for node in nodes { hasStarted(node.id) }
    }

    // MARK: News

    private static func now() -> Int64 { SystemClock().wall().milliseconds }

    private func say(_ node: MemberID, _ process: NodeProcessState) {
        handler.withLockedValue { $0 }?(NodeEvent(node: node, at: Moment(milliseconds: EmbeddedNodeHost.now()), process: process))
    }

    private func set(_ node: MemberID, _ process: NodeProcessState) {
        let changed = lives.withLockedValue { lives in
            guard lives[node]!.process != process else { return false }
            lives[node]!.process = process
            if case .running = process, lives[node]!.startedAtMilliseconds == 0 { lives[node]!.startedAtMilliseconds = EmbeddedNodeHost.now() }
            if case .dead = process { lives[node]!.startedAtMilliseconds = 0 }
            if case .starting = process { lives[node]!.startedAtMilliseconds = 0 }
            return true
        }
        if changed { say(node, process) }
    }

    private func runningState(_ id: MemberID) -> NodeProcessState {
        plan.withLockedValue { $0 }.isCutOff(id.rawValue, among: nodes.map(\.id.rawValue)) ? .isolated : .running
    }

    private func hasStarted(_ id: MemberID) {
        set(id, runningState(id))
        guard let node = cluster.node(id) else { return }
        node.ended.whenSuccess { [weak self] error in
            // A killed node has already reported its end. This is for nodes that failed.
            guard let error else { return }
            self?.site.closePortsSoon(of: id)
            self?.set(id, .dead(reason: "\(error)"))
        }
    }

    func statuses() -> [NodeStatus] {
        let nodes = nodes
        return lives.withLockedValue { lives in
            nodes.map { NodeStatus(id: $0.id, process: lives[$0.id]!.process, startedAtMilliseconds: lives[$0.id]!.startedAtMilliseconds) }
        }
    }

    // MARK: Faults

    private func running(_ id: MemberID) throws -> Node {
        guard let node = cluster.node(id) else { throw NodeHostError("\(name(of: id)) does not run: R starts it") }
        return node
    }

    func kill(_ id: MemberID) async throws {
        _ = try running(id)
        set(id, .dead(reason: "killed"))
        await site.closePorts(of: id)
        await cluster.kill(id)
    }

    func stop(_ id: MemberID) async throws {
        await end(try running(id), id)
        set(id, .dead(reason: "stopped"))
    }

    private func end(_ node: Node, _ id: MemberID) async {
        // A paused node can neither transfer its leadership nor finish its work.
        await node.setPaused(false)
        await cluster.stop(id)
        await site.closePorts(of: id)
    }

    func restart(_ id: MemberID) async throws {
        if let node = cluster.node(id) {
            await end(node, id)
            set(id, .dead(reason: "stopped"))
        }
        set(id, .starting)
        do {
            await logins?.close(id)
            try await cluster.start(id)
            for node in nodes where node.id == id { try await site.openPorts(of: node) }
        } catch {
            set(id, .dead(reason: "\(error)"))
            throw NodeHostError("\(name(of: id)): \(error)")
        }
        hasStarted(id)
    }

    func pause(_ id: MemberID) async throws {
        let node = try running(id)
        set(id, .paused)
        await node.setPaused(true)
    }

    func resume(_ id: MemberID) async throws {
        await (try running(id)).setPaused(false)
        set(id, runningState(id))
    }

    func tearLog(_ id: MemberID) async throws {
        do { try await cluster.tearLog(id) } catch { throw NodeHostError("\(error)") }
    }

    func restore(from snapshot: String, bump: UInt64) async throws {
        guard nodes.allSatisfy({ cluster.node($0.id) == nil }) else { throw NodeHostError("a node runs") }
        try await site.restore(from: snapshot, with: [executable], flags: RevisionBump.flags(bump))
    }

    var faultSupport: FaultSupport { FaultSupport() }

    func obey(_ plan: FaultPlan) async throws {
        self.plan.withLockedValue { $0 = plan }
        cluster.obey(plan)
        for node in nodes {
            let state = runningState(node.id)
            let isRunning = lives.withLockedValue { [.running, .isolated].contains($0[node.id]!.process) }
            if isRunning { set(node.id, state) }
        }
    }

    // MARK: Slow motion

    var time: ClusterTime? { cluster.slowMotion.time }
    var timeLag: TimeSpan { cluster.slowMotion.lag }

    func observeTime(_ handler: @escaping @Sendable (ClusterTime) -> Void) { cluster.slowMotion.observe(handler) }

    func flushTimeReports() async { await cluster.slowMotion.flushReports() }

    func changeTime(_ command: TimeCommand) throws -> String {
        let motion = cluster.slowMotion
        switch command {
        case .normal:
            motion.set(.normal)
            return "the nodes run at normal speed"
        case .slow:
            motion.set(.slow)
            return "slow motion: quick while only timers run, slow while messages travel"
        case .hold:
            motion.set(.held)
            return "the nodes' time is held"
        case .step:
            motion.set(.stepping)
            return "one step, to the next message"
        case .drop(let id):
            guard motion.drop(id) else {
                throw NodeHostError("the message is no longer on its way: hold the time first")
            }
            return "the message is lost"
        case .fireTimer(let id): return try fireTimer(of: id)
        }
    }

    private func fireTimer(of id: MemberID) throws -> String {
        let raft = try running(id).status?.raft
        if lives.withLockedValue({ $0[id]?.process }) == .paused {
            throw NodeHostError("\(name(of: id)) is paused, and so is its timer: resume it first")
        }
        guard let raft, raft.electionDeadline != .distantFuture else {
            let reason = raft?.role == .leader ? "leads" : "does not vote"
            throw NodeHostError("\(name(of: id)) \(reason), so it has no election timer: choose a follower")
        }
        cluster.fireTimer(of: id)
        return "\(name(of: id))'s election timer has run out"
    }

    // MARK: The end

    func shutDown() async {
        if isTemporary {
            await cluster.abandon()
        } else {
            // A clean stop needs a working disk.
            cluster.obey(FaultPlan())
            await cluster.stop()
        }
        await site.stopProxies()
        abandon()
    }

    func abandon() { site.vacate() }
}
