import QuarterdeckConnections
import QuarterdeckMemberLogs
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckProcesses
import QuarterdeckServe
import Server
import Synchronization

/// The program that the nodes of a `ProcessNodeHost` run.
protocol NodeProgram: Sendable {
    var engine: String { get }
    /// The path and arguments that run the node in the foreground. `qd_end_with_parent` binds it to this process.
    func command(for node: HostedNode) -> [String]
    /// The address at which a started node listens.
    func address(of node: HostedNode) -> InnerAddress
    /// Whether the processes read `Supervision.Order`s from their standard input.
    var takesOrders: Bool { get }
    var faultSupport: FaultSupport { get }
    /// Called before the first node starts, and before each change of the nodes.
    func prepare(_ nodes: [HostedNode]) async throws
    func hasStarted(_ node: HostedNode, as process: pid_t)
    /// Applies the parts of a plan that concern this process (links that run through it).
    func obey(_ plan: FaultPlan) async
    /// Cuts the log of a dead node.
    func tearLog(of node: HostedNode) throws
    /// The words before `snapshot restore`.
    func restorer() throws -> [String]
    /// Whether that command has `--bump-revision`.
    var canBumpRevision: Bool { get }
    /// Called after the last node has ended.
    func shutDown() async
}

/// The playground's nodes as separate processes. Kill sends SIGKILL, pause SIGSTOP and stop SIGTERM. No node outlives this process.
final class ProcessNodeHost: NodeOwner {
    let site: PlaygroundSite
    private let program: any NodeProgram
    private let funnel: LogFunnel

    private struct Life {
        var state = NodeProcessState.starting
        var process: ChildProcess?
        var startedAtMilliseconds: Int64 = 0
        /// The reason for the end, if this console caused it.
        var endReason: String?
        var lastWords = LastWords()
    }
    private let lives: Mutex<[MemberID: Life]>
    private let plan = Mutex(FaultPlan())
    private let handler = Mutex<(@Sendable (NodeEvent) -> Void)?>(nil)
    private let isOver = Mutex(false)

    /// A node usually listens within a fraction of a second. A large store or a loaded machine takes longer.
    private static let startLimitMilliseconds: Int64 = 30_000
    /// A clean stop transfers the leadership and writes the remaining data.
    private static let stopLimitMilliseconds = 10_000
    /// For all nodes together, at the end of the console.
    private static let shutDownLimitMilliseconds = 3_000

    init(program: any NodeProgram, site: PlaygroundSite, funnel: LogFunnel) {
        let nodes = site.nodes
        self.program = program
        self.site = site
        self.funnel = funnel
        lives = Mutex(Dictionary(uniqueKeysWithValues: nodes.map { ($0.id, Life()) }))
    }

    var engine: String? { program.engine }
    var faultSupport: FaultSupport { program.faultSupport }
    var clients: ClientMonitor? { site.proxy?.monitor }

    func observe(_ handler: @escaping @Sendable (NodeEvent) -> Void) { self.handler.withLock { $0 = handler } }

    func place(_ nodes: [HostedNode]) async throws {
        lives.withLock { for node in nodes where $0[node.id] == nil { $0[node.id] = Life() } }
        try await program.prepare(nodes)
    }

    // MARK: Starting

    func start() async throws {
        try await program.prepare(nodes)
        try await withThrowingTaskGroup(of: Void.self) { group in
            for node in nodes { group.addTask { try await self.start(node) } }
            // The other nodes continue to start. The screen shows the error of this one.
            var first: (any Error)?
            while let result = await group.nextResult() {
                if case .failure(let error) = result { first = first ?? error }
            }
            if let first { throw first }
        }
    }

    private func start(_ node: HostedNode) async throws {
        let id = node.id
        // Late reports about the previous process must not end the new one.
        lives.withLock { lives in
            lives[id]!.process = nil
            lives[id]!.lastWords = LastWords()
        }
        set(id, .starting)
        await logins?.close(id)
        site.sockets?.removeSockets(of: node)
        // The playground has the login, and `serve` would refuse a variable that asks for one.
        let environment = ChildProcess.nodeEnvironment.filter { $0.key != "ALLOW_NONE_AUTHENTICATION" }
        let process: ChildProcess
        do {
            process = try await ChildProcess.start(program.command(for: node), environment: environment, takesInput: program.takesOrders,
                                                  line: { [weak self] in self?.receive($0, from: id) },
                                                  ended: { [weak self] in self?.ended($0, $1, id) })
        } catch {
            set(id, .dead(reason: "\(error)"))
            throw NodeHostError("\(node.name): \(error)")
        }
        let isKept = isOver.withLock { isOver in
            guard !isOver else { return false }
            lives.withLock { lives in
                lives[id]!.process = process
                lives[id]!.endReason = nil
                lives[id]!.startedAtMilliseconds = Clock.now().milliseconds
            }
            return true
        }
        guard isKept else {
            process.signal(SIGKILL)
            throw NodeHostError("the console ends")
        }
        program.hasStarted(node, as: process.pid)
        // The process waits for this before it starts.
        if program.takesOrders { process.send(Supervision.Order(plan: plan.withLock { $0 }).line) }
        let deadline = Clock.monotonicNanoseconds() + ProcessNodeHost.startLimitMilliseconds * 1_000_000
        while !program.address(of: node).isListening {
            if let end = process.end {
                let reason = reason(end, id)
                set(id, .dead(reason: reason), life: process)
                throw NodeHostError("\(node.name): \(reason)")
            }
            guard Clock.monotonicNanoseconds() < deadline else {
                throw NodeHostError("\(node.name) runs but does not listen after \(ProcessNodeHost.startLimitMilliseconds / 1_000) s")
            }
            try? await Task.sleep(for: .milliseconds(5))
        }
        do {
            try await site.openPorts(of: node)
        } catch {
            end(process, id, by: SIGKILL, "\(error)")
            _ = await process.ended()
            throw NodeHostError("\(node.name): \(error)")
        }
        if process.end != nil { await site.closePorts(of: id) }
        // Keep the state if the node has been paused or has ended since.
        set(id, runningState(id), from: { $0 == .starting }, life: process)
    }

    private func runningState(_ id: MemberID) -> NodeProcessState {
        plan.withLock { $0.isCutOff(id.rawValue, among: nodes.map(\.id.rawValue)) } ? .isolated : .running
    }

    // MARK: News

    private func set(_ id: MemberID, _ state: NodeProcessState, from isExpected: (NodeProcessState) -> Bool = { _ in true }, life process: ChildProcess? = nil) {
        let hasChanged = lives.withLock { lives in
            guard lives[id]!.state != state, isExpected(lives[id]!.state), process == nil || lives[id]!.process === process else { return false }
            lives[id]!.state = state
            if case .dead = state { lives[id]!.startedAtMilliseconds = 0 }
            return true
        }
        if hasChanged { handler.withLock { $0 }?(NodeEvent(node: id, at: Clock.now(), process: state)) }
    }

    private func receive(_ text: String, from id: MemberID) {
        guard !text.isEmpty else { return }
        let line = NodeLogReader(names: site.roster.names).line(text, of: id, at: Clock.now())
        if line.level >= .info { funnel.add(line) }
        lives.withLock { $0[id]!.lastWords.add(FatalLine(line)?.text ?? line.text) }
    }

    private func ended(_ process: ChildProcess, _ end: Subprocess.End, _ id: MemberID) {
        guard lives.withLock({ $0[id]!.process === process }) else { return } // The starter reports an end before this.
        // At the end of the console the proxy's loop may have stopped.
        isOver.withLock { if !$0 { site.closePortsSoon(of: id) } }
        let reason = reason(end, id)
        funnel.add(LogLine(at: Clock.now(), node: id, level: .warning, part: "process", text: "process \(process.pid): \(reason)"))
        set(id, .dead(reason: reason), life: process)
    }

    private func reason(_ end: Subprocess.End, _ id: MemberID) -> String {
        lives.withLock { lives in
            if let reason = lives[id]!.endReason { return reason }
            if let signal = end.signal { return "killed by signal \(signal)" }
            return "exit \(end.code)" + (lives[id]!.lastWords.reason.map { ": " + $0 } ?? "")
        }
    }

    func statuses() -> [NodeStatus] {
        lives.withLock { lives in
            nodes.map { node in
                let life = lives[node.id]!
                return NodeStatus(id: node.id, process: life.state, startedAtMilliseconds: life.startedAtMilliseconds)
            }
        }
    }

    /// The process ID of the node, while it runs.
    func processID(_ id: MemberID) -> pid_t? {
        lives.withLock { $0[id]?.process }.flatMap { $0.end == nil ? $0.pid : nil }
    }

    // MARK: Actions on nodes

    private func node(_ id: MemberID) throws -> HostedNode {
        guard let node = nodes.first(where: { $0.id == id }) else { throw NodeHostError("no such node") }
        return node
    }

    private func running(_ id: MemberID) throws -> ChildProcess {
        guard let process = lives.withLock({ $0[id]?.process }), process.end == nil else { throw NodeHostError("\(try node(id).name) does not run: R starts it") }
        return process
    }

    private func end(_ process: ChildProcess, _ id: MemberID, by signal: Int32, _ reason: String) {
        lives.withLock { $0[id]!.endReason = reason }
        process.signal(signal)
        // A stopped process does not react to any signal but SIGKILL.
        if signal != SIGKILL { process.signal(SIGCONT) }
    }

    func kill(_ id: MemberID) async throws {
        let process = try running(id)
        // Report the end first: the other nodes can elect a leader before the system reports it.
        set(id, .dead(reason: "killed"), life: process)
        await site.closePorts(of: id)
        end(process, id, by: SIGKILL, "killed")
        _ = await process.ended()
    }

    func stop(_ id: MemberID) async throws {
        let process = try running(id)
        end(process, id, by: SIGTERM, "stopped")
        if await process.ended(withinMilliseconds: ProcessNodeHost.stopLimitMilliseconds) == nil {
            lives.withLock { $0[id]!.endReason = "killed: it did not stop within \(ProcessNodeHost.stopLimitMilliseconds / 1_000) s" }
            process.signal(SIGKILL)
            _ = await process.ended()
        }
        set(id, .dead(reason: lives.withLock { $0[id]!.endReason } ?? "stopped"), life: process)
    }

    func restart(_ id: MemberID) async throws {
        if processID(id) != nil { try await stop(id) }
        try await start(node(id))
    }

    func pause(_ id: MemberID) async throws {
        let process = try running(id)
        process.signal(SIGSTOP)
        let deadline = Clock.monotonicNanoseconds() + 1_000_000_000
        while !process.isStopped, process.end == nil, Clock.monotonicNanoseconds() < deadline { try? await Task.sleep(for: .milliseconds(1)) }
        set(id, .paused, life: process)
    }

    func resume(_ id: MemberID) async throws {
        let process = try running(id)
        process.signal(SIGCONT)
        set(id, runningState(id), from: { $0 == .paused }, life: process)
    }

    func tearLog(_ id: MemberID) async throws {
        guard processID(id) == nil else { throw NodeHostError("\(try node(id).name) runs: only a dead node's log can be torn") }
        try program.tearLog(of: node(id))
    }

    var canBumpRevision: Bool { program.canBumpRevision }

    func restore(from snapshot: String, bump: UInt64) async throws {
        guard nodes.allSatisfy({ processID($0.id) == nil }) else { throw NodeHostError("a node runs") }
        let flags: [String] = canBumpRevision ? RevisionBump.flags(bump) : []
        try await site.restore(from: snapshot, with: program.restorer(), flags: flags)
    }

    func obey(_ plan: FaultPlan) async throws {
        self.plan.withLock { $0 = plan }
        await program.obey(plan)
        if program.takesOrders {
            let line = Supervision.Order(plan: plan).line
            for process in lives.withLock({ $0.values.compactMap(\.process) }) where process.end == nil { process.send(line) }
        }
        for node in nodes { set(node.id, runningState(node.id), from: { $0 == .running || $0 == .isolated }) }
    }

    // MARK: The end

    func shutDown() async {
        isOver.withLock { $0 = true }
        let live = lives.withLock { lives in nodes.compactMap { node in lives[node.id]!.process.map { (node.id, $0) } } }
        for (id, process) in live {
            let isPaused = lives.withLock { $0[id]!.state == .paused }
            // Temporary data need no clean stop, and a paused node may not finish one in time.
            if isTemporary || isPaused {
                end(process, id, by: SIGKILL, "killed")
            } else if program.takesOrders {
                // All nodes stop together, so do not wait for a transfer of the leadership.
                lives.withLock { $0[id]!.endReason = "stopped" }
                process.send(Supervision.Order(stops: true).line)
            } else {
                end(process, id, by: SIGTERM, "stopped")
            }
        }
        await withTaskGroup(of: Void.self) { group in
            for (_, process) in live {
                group.addTask {
                    guard await process.ended(withinMilliseconds: ProcessNodeHost.shutDownLimitMilliseconds) == nil else { return }
                    process.signal(SIGKILL)
                    _ = await process.ended()
                }
            }
        }
        await program.shutDown()
        await site.stopProxies()
        abandon()
    }

    func abandon() {
        isOver.withLock { $0 = true }
        let live = lives.withLock { $0.values.compactMap(\.process) }
        for process in live { process.signal(SIGKILL) }
        // A process that was killed just now may still create files. The helper of `qd_remove_at_end` removes the rest.
        site.vacate()
    }
}
