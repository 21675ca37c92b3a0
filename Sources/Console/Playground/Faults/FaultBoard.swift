import QuarterdeckConnections
import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckPlatform
import QuarterdeckProcesses
import QuarterdeckSystem
import Server
import Synchronization

/// Keeps the list of active faults and applies it to the nodes. Every fault is enabled and healed here. Links, disks and clocks follow from the list as one
/// plan, which the host applies. Whole nodes are killed, stopped, paused and started directly. Faults with a time limit end here, too. Works without a console
/// and reports to one callback.
///
/// Because the list is state, enabling a fault twice is the same as once, and everything can be undone. The faults end with the process.
package actor FaultBoard: FaultControl {
    package enum News: Sendable {
        /// All active faults, oldest first.
        case faults([ActiveFault])
        /// An event for a fault that its nodes do not show by themselves. (Dead, paused and cut-off nodes do.)
        case event(ClusterEvent.Kind)
        /// A fault that happens once has struck.
        case momentary(ActiveFault)
        /// This node will end, at a request.
        case willEnd(MemberID)
    }

    let host: any NodeHost
    /// nil: these nodes have no faults in their data.
    package let data: DataFaults?
    /// Makes the steps for this board. nil: the nodes cannot be changed.
    private let memberSteps: (@Sendable (FaultBoard) -> any MemberSteps)?
    /// The parent of the timers that end faults.
    private let tasks: TaskTree
    private let report: @Sendable (News) -> Void
    package private(set) var active: [ActiveFault] = [] {
        didSet { if active != oldValue { report(.faults(active)) } }
    }
    private var lastID = 0
    private var timers: [Int: ChildTask<Void>] = [:]
    /// Running operations: one at a time for each node, and one plan at a time. Nodes and plans do not wait for each other, since a node that starts on a stuck
    /// disk comes up only when a new plan frees the disk.
    private var tails: [Work: Latch] = [:]
    private enum Work: Hashable {
        case plan
        case node(MemberID)
        case data
    }
    /// The programs that `pause client` has stopped, by process ID.
    private var pausedTrees: [Int: PausedTree] = [:]
    /// Includes nodes that ended by themselves.
    private let dead = Mutex<Set<MemberID>>([])

    /// - Parameter report: called on any thread. It must return at once.
    package init(
        host: any NodeHost, data: DataFaults? = nil, memberSteps: (@Sendable (FaultBoard) -> any MemberSteps)? = nil,
        in tasks: TaskTree, report: @escaping @Sendable (News) -> Void
    ) {
        self.data = data
        self.memberSteps = memberSteps
        self.tasks = tasks
        self.host = host
        self.report = report
        host.clients?.onStrike { [weak self] fault in tasks.add { [self] in await self?.hasStruck(fault) } }
    }

    /// Takes the news of the host from its owner.
    package nonisolated func receive(_ event: NodeEvent) {
        let process = event.process
        dead.withLock { dead in
            if case .dead = process { dead.insert(event.node) } else { dead.remove(event.node) }
        }
    }

    // MARK: Requests

    /// Enables a fault. Returns when it has taken effect, with a short text for the person. For an active fault, only the end time changes.
    /// - Throws: `NodeHostError` with one line. The fault is not active then.
    @discardableResult
    package func add(_ fault: Fault, milliseconds: Int64? = nil, by: String = "you") async throws -> String {
        if let reason = host.faultSupport.reason(fault.kind) { throw NodeHostError(reason) }
        try check(fault)
        let momentary = ActiveFault(id: 0, fault: fault, since: Clock.now(), by: by)
        if case .client(let client) = fault, client.effect == .reset {
            let count = await host.clients?.reset(coveredBy: client) ?? 0
            guard count > 0 else {
                let none = client.name == ClientFault.everyProgram ? "no program has a" : nil
                let subject = none ?? "\(FaultText.programs(namedBy: client.name)) has no"
                throw NodeHostError("\(subject) connection now\(remark(on: fault))")
            }
            report(.momentary(momentary))
            let connections = Format.plural(Int64(count), "connection")
            report(.event(.note("\(line(fault)) by \(by): \(connections) reset", isBad: true)))
            return line(fault)
        }
        if case .data(let once) = fault, once.verb == nil {
            let text = line(fault) + (try await begin(once).map { ": " + $0 } ?? "")
            report(.momentary(momentary))
            report(.event(.note("\(text), by \(by)", isBad: false)))
            return text
        }
        let now = Clock.now()
        let ends = milliseconds.map { now.later(by: .milliseconds($0)) }
        let until = milliseconds.map { ", for \(Format.period(milliseconds: $0))" } ?? ""
        if let index = active.firstIndex(where: { $0.fault == fault }) {
            active[index].ends = ends
            setTimer(active[index].id, milliseconds)
            return line(fault) + (milliseconds == nil ? ", until healed" : until) + remark(on: fault)
        }
        // A node that is down cannot be stopped again. (If it were the same fault, the code above would have found it.)
        if let node = fault.mustRun, isDead(node) { throw NodeHostError("\(name(node)) does not run: R starts it") }
        lastID += 1
        let id = lastID
        active.append(ActiveFault(id: id, fault: fault, since: now, ends: ends, by: by))
        do {
            try await begin(fault)
        } catch {
            active.removeAll { $0.id == id }
            throw error
        }
        guard active.contains(where: { $0.id == id }) else { return "\(line(fault)), and has been healed since" }
        setTimer(id, milliseconds)
        if let text = FaultText.event(fault, name) { report(.event(.faultOn(text + until))) }
        return FaultText.line(fault, name) + until + remark(on: fault)
    }

    /// A warning in brackets for a rule that covers no program so far. Empty for any other fault.
    package nonisolated func remark(on fault: Fault) -> String {
        guard let rule = fault.clientFault, rule.isRule, host.clients?.hasMet(rule) != true else { return "" }
        let programs = host.programs
        return programs.contains(where: rule.covers) ? "" : " (\(ClientText.noMatch(for: rule.name, among: programs)))"
    }

    /// Refuses a group of faults before the first of them begins, if one of them cannot.
    package func checkAll(_ faults: [Fault]) throws {
        for fault in faults where !active.contains(where: { $0.fault == fault }) {
            if let reason = host.faultSupport.reason(fault.kind) { throw NodeHostError(reason) }
            try check(fault)
            if let node = fault.mustRun, isDead(node) { throw NodeHostError("\(name(node)) does not run") }
        }
    }

    /// - Throws: `NodeHostError` if the fault is not active, or if its node does not start.
    @discardableResult
    package func heal(_ fault: Fault) async throws -> String {
        guard let found = active.first(where: { $0.fault == fault }) else {
            throw NodeHostError("\(line(fault)): not on")
        }
        let remark = remark(on: fault).isEmpty ? "" : " (it has matched no process)"
        try await heal(found)
        return FaultText.healed(fault, name) + remark
    }

    /// Heals all faults. Nodes that are down start, whatever the reason, and paused nodes resume.
    /// - Throws: `NodeHostError` with the names of the nodes that did not start. All others are healed.
    @discardableResult
    package func healAll() async throws -> String {
        let healed = active
        let onPlan = healed.filter { $0.fault.isPlanned }
        let idle = healed.filter { !remark(on: $0.fault).isEmpty }.map { "; no process has matched: " + line($0.fault) }
        active.removeAll { $0.fault.isPlanned }
        for fault in onPlan { timers.removeValue(forKey: fault.id)?.cancel() }
        var failures: [String] = []
        do { try await applyPlan() } catch { failures.append("\(error)") }
        for fault in onPlan { tellEnd(of: fault) }
        // A node whose disk has failed may be ending just now.
        let failing = onPlan.filter { [.diskBroken, .diskFull].contains($0.fault.kind) }.flatMap(\.fault.nodes)
        await data?.survey.awaitAnswerOrEnd(of: Set(failing))

        let paused = Set(healed.compactMap { if case .paused(let node) = $0.fault.effect { node } else { nil } })
        let down = Set(healed.compactMap(\.fault.downNode)).union(dead.withLock { $0 })
        await withTaskGroup(of: String?.self) { group in
            for node in host.nodes.map(\.id) where paused.contains(node) || down.contains(node) {
                group.addTask {
                    do {
                        if down.contains(node) {
                            try await self.restart(node, onlyIfDead: true)
                        } else {
                            try await self.heal(.pause(node))
                        }
                        return nil
                    } catch { return "\(error)" }
                }
            }
            for await failure in group { if let failure { failures.append(failure) } }
        }
        // These need a leader, so they come last.
        for fault in healed where fault.fault.kind == .data {
            do { try await heal(fault) } catch { failures.append("\(line(fault.fault)): \(error)") }
        }
        guard failures.isEmpty else { throw NodeHostError(failures.sorted().joined(separator: "; ")) }
        let started = down.isEmpty ? "" : ", \(down.map(name).sorted().joined(separator: " ")) started"
        return healed.isEmpty && down.isEmpty
            ? "nothing was on"
            : "\(healed.count) \(healed.count == 1 ? "fault" : "faults") healed\(started)"
                + idle.joined()
    }

    /// Starts a dead node, or stops a live one cleanly and starts it. The faults of its process end.
    @discardableResult
    package func restart(_ node: MemberID) async throws -> String { try await restart(node, onlyIfDead: false) }

    /// - Parameter onlyIfDead: a timer and a request may heal one fault at the same time. The second must not stop the
    ///   node that the first has started.
    @discardableResult
    private func restart(_ node: MemberID, onlyIfDead: Bool) async throws -> String {
        guard host.nodes.contains(where: { $0.id == node }) else { throw NodeHostError("no such node") }
        try await inOrder(.node(node)) { [host] in
            if !self.isDead(node) {
                if onlyIfDead { return }
                self.report(.willEnd(node))
            }
            try await host.restart(node)
        }
        forget { $0.fault.downNode == node || $0.fault == .pause(node) }
        return "\(name(node)) restarted"
    }

    /// Adds nodes, and returns when they vote.
    /// - Parameter names: empty: one node, with the first free name.
    package func addNodes(_ names: [String]) async throws -> String {
        try await changeNodes { try await $0.add(names, report: $1) }
    }

    /// Removes nodes in this order, and deletes their data.
    package func removeNodes(_ nodes: [MemberID]) async throws -> String {
        try await changeNodes { try await $0.remove(nodes, report: $1) }
    }

    /// Takes turns with the faults in the data, so that no restore meets a half-added node.
    private func changeNodes(
        _ change: @escaping @Sendable (NodeChanges, _ report: (String) -> Void) async throws -> Void
    ) async throws -> String {
        guard let data, let steps = memberSteps?(self) else { throw NodeHostError("these nodes cannot be changed") }
        return try await inOrder(.data) {
            let changes = NodeChanges(data.data, steps: steps, faults: await self.active.map(\.fault))
            var done: [String] = []
            do {
                try await change(changes) { done.append($0) }
            } catch {
                throw NodeHostError((done + ["\(error)"]).joined(separator: "; "))
            }
            return done.joined(separator: "; ")
        }
    }

    /// Starts a node that has just been added.
    package func start(_ node: MemberID) async throws {
        try await inOrder(.node(node)) { [host] in try await host.restart(node) }
    }

    /// Kills a node unless it is down. No timer of an earlier fault starts it again.
    func keepDown(_ node: MemberID, by author: String) async throws {
        for found in active where found.fault.downNode == node { setTimer(found.id, nil) }
        // A timer may be starting it just now.
        try await inOrder(.node(node)) {}
        guard !isDead(node) else { return }
        forget { $0.fault == .kill(node) }
        do {
            try await add(.kill(node), by: author)
        } catch {
            // It may have ended by itself meanwhile.
            guard isDead(node) else { throw error }
        }
    }

    // MARK: Effects

    private func begin(_ fault: Fault) async throws {
        switch fault.effect {
        case .down(let node, let shutdown):
            try await end(node) { [isDead = isDead(node)] host in
                if shutdown.isGraceful {
                    try await host.stop(node)
                } else if !shutdown.tearsLog || !isDead {
                    try await host.kill(node)
                }
                if shutdown.tearsLog { try await host.tearLog(node) }
            }
        case .paused(let node):
            try await inOrder(.node(node)) { [host] in try await host.pause(node) }
        case .cut, .degraded, .disk, .clock, .client:
            try await applyPlan()
        case .data(let fault):
            _ = try await begin(fault)
        }
    }

    private func begin(_ fault: DataFault) async throws -> String? {
        try await inOrder(.data) { try await self.data?.begin(fault, on: self) }
    }

    private func end(_ node: MemberID, _ work: @escaping @Sendable (any NodeHost) async throws -> Void) async throws {
        try await inOrder(.node(node)) { [host, report] in
            report(.willEnd(node))
            try await work(host)
        }
        // A node that has ended cannot be paused.
        forget { $0.fault == .pause(node) }
    }

    private func heal(_ found: ActiveFault) async throws {
        switch found.fault.effect {
        case .down(let node, _):
            try await restart(node, onlyIfDead: true)
        case .paused(let node):
            try await inOrder(.node(node)) { [host] in try await host.resume(node) }
            forget { $0.id == found.id }
        case .cut, .degraded, .disk, .clock, .client:
            forget { $0.id == found.id }
            do {
                try await applyPlan()
            } catch {
                active = (active + [found]).sorted { $0.id < $1.id }
                throw error
            }
            tellEnd(of: found)
        case .data(let fault):
            // Not in order, since `reset data` heals all faults during its own turn.
            try await ignoringCancellation { try await self.data?.end(fault, on: self) }
            forget { $0.id == found.id }
            tellEnd(of: found)
        }
    }

    private func tellEnd(of fault: ActiveFault) {
        guard let text = FaultText.event(fault.fault, name) else { return }
        report(.event(.faultOff("ended after \(Format.span(Clock.now().since(fault.since))): \(text)")))
    }

    /// Ends the faults of the nodes that are gone, and applies the others to the new ones.
    package func nodesHaveChanged() async {
        let nodes = Set(host.nodes.map(\.id))
        forget { !nodes.isSuperset(of: $0.fault.nodes) }
        dead.withLock { $0.formIntersection(nodes) }
        try? await applyPlan()
    }

    /// For a caller that replaces the data themselves.
    func forgetDataFaults() {
        for fault in active where fault.fault.kind == .data { tellEnd(of: fault) }
        forget { $0.fault.kind == .data }
    }

    private func forget(_ isOver: (ActiveFault) -> Bool) {
        for fault in active where isOver(fault) { timers.removeValue(forKey: fault.id)?.cancel() }
        active.removeAll(where: isOver)
    }

    private func setTimer(_ id: Int, _ milliseconds: Int64?) {
        timers.removeValue(forKey: id)?.cancel()
        guard let milliseconds else { return }
        timers[id] = tasks.start {
            guard (try? await Clock.sleep(for: .milliseconds(milliseconds))) != nil else { return }
            await self.timeIsUp(id)
        }
    }

    private func timeIsUp(_ id: Int) async {
        // From here on, a request to heal this fault must not cancel this task half-way.
        timers[id] = nil
        guard let fault = active.first(where: { $0.id == id }) else { return }
        do {
            try await heal(fault)
        } catch {
            // The fault stays active until the person heals it.
            if let index = active.firstIndex(where: { $0.id == id }) { active[index].ends = nil }
            report(.event(.note("\(line(fault.fault)) did not end: \(error)", isBad: true)))
        }
    }

    /// Applies the newest plan after those before it, so that plans never overtake each other.
    private func applyPlan() async throws {
        try await inOrder(.plan) { [host] in
            try await host.obey(self.plan)
            await host.clients?.obey(self.clientFaults)
            try await self.pauseOnly(host.clients?.pausedProcesses ?? [])
        }
    }

    private func pauseOnly(_ processes: Set<Int>) async throws {
        for process in pausedTrees.keys where !processes.contains(process) {
            await pausedTrees.removeValue(forKey: process)?.resume()
        }
        for process in processes where pausedTrees[process] == nil {
            pausedTrees[process] = try await PausedTree(root: pid_t(process))
        }
    }

    private var clientFaults: [ClientFault] { active.compactMap(\.fault.clientFault) }

    /// A lost answer ends when it has happened once. A pause has met a process that must be stopped.
    private func hasStruck(_ fault: ClientFault) async {
        if fault.effect == .loseAnswer, clientFaults.contains(fault) {
            forget { $0.fault == .client(fault) }
            let isAny = fault.name == ClientFault.everyProgram
            let program = isAny ? "a program" : FaultText.programs(namedBy: fault.name)
            report(.event(.faultOff("the answer to a write of \(program) was lost")))
        }
        try? await applyPlan()
    }

    private var plan: FaultPlan { FaultPlan(of: active.map(\.fault), nodes: host.nodes.map(\.id)) }

    private func inOrder<Value: Sendable>(_ key: Work, _ work: @escaping @Sendable () async throws -> Value)
        async throws -> Value
    {
        let done = Latch()
        let before = tails.updateValue(done, forKey: key)
        defer { done.open() }
        await before?.waitIgnoringCancellation()
        // A node must not be left half started or half stopped.
        return try await ignoringCancellation(work)
    }

    private nonisolated func isDead(_ node: MemberID) -> Bool { dead.withLock { $0.contains(node) } }
    private func name(_ node: MemberID) -> String { host.name(of: node) }
    private func line(_ fault: Fault) -> String { FaultText.line(fault, name) }

    private func check(_ fault: Fault) throws {
        for node in fault.nodes where !host.nodes.contains(where: { $0.id == node }) {
            throw NodeHostError("no such node: \(Format.hex(node))")
        }
        if let flaw = fault.flaw { throw NodeHostError(flaw) }
        if fault.kind == .client, host.clients == nil { throw NodeHostError("these nodes do not know their clients") }
        if fault.kind == .data, data == nil { throw NodeHostError("these nodes have no faults in their data") }
    }
}
