import QuarterdeckModel
import QuarterdeckMonitoring
import Synchronization

/// Undoes what a learner has done to the nodes, as far as the next steps depend on it.
extension ScenarioRunner {
    /// The state of the nodes that a lesson relies on.
    struct Checkpoint {
        var faults: [Fault]
        var down: Set<MemberID>
        /// nil: there is no leader, or any node may lead.
        var leader: (id: MemberID, term: Term)?
        var isSlow: Bool
        /// The highest term of any node.
        var term: Term
    }

    /// The limit until restarted nodes are back. The lesson then tries to continue without them.
    private static let restoreMilliseconds: Int64 = 10_000

    func checkpoint() async -> Checkpoint {
        let views = await stage.freshViews()
        let down = Set(views.filter { $0.process == .down }.map(\.id))
        // The fault of a node that is starting is still listed.
        let faults = await stage.faults().filter { $0.downNode.map(down.contains) ?? true }
        let isSlow = (stage.timeMode ?? .normal) != .normal
        let term: Term = views.map(\.term).max() ?? 0
        return Checkpoint(faults: faults, down: down, leader: views.agreedLeader, isSlow: isSlow, term: term)
    }

    /// Ends other faults, adds missing ones, and returns the leadership. The page lists the changes.
    func restore(_ wanted: Checkpoint) async throws {
        let active = await stage.faults()
        let views = stage.views().filter(\.isMember)
        let extra = active.filter { !wanted.faults.contains($0) }
        let missing = wanted.faults.filter { !active.contains($0) && isLasting($0) }
        if state.withLock(\.isHolding) {
            // A repair needs running nodes, and would end the moment that the lesson holds.
            guard extra.isEmpty, missing.isEmpty, stage.views().agreedLeader?.term ?? 0 <= wanted.term else {
                throw Failure("the cluster has changed while the lesson held its time")
            }
            return try await stage.changeTime(.hold)
        }
        let unaffected = Set(views.map(\.id)).subtracting(wanted.down).subtracting(wanted.faults.flatMap(\.nodes))
        let needsLeader = wanted.leader != nil && unaffected.count > views.count / 2
        let leader = wanted.leader.flatMap { needsLeader && unaffected.contains($0.id) ? $0.id : nil }
        let isMoved = leader != nil && stage.views().agreedLeader?.id != leader
        let wasSlow = (stage.timeMode ?? .normal) != .normal
        var changes: [String] = []
        if !extra.isEmpty || !missing.isEmpty || isMoved {
            if wasSlow { try await stage.changeTime(.normal) }
            changes = try await change(ending: extra, adding: missing, running: unaffected)
            try await awaitReturn(of: unaffected, needsLeader: needsLeader)
            if let leader, stage.views().agreedLeader?.id != leader {
                try await stage.transferLeadership(to: leader)
                try await awaitReturn(of: unaffected, needsLeader: true, leader)
                changes.append("\(name(leader)) leads again")
            }
        }
        if wasSlow, stage.timeMode != (wanted.isSlow ? .slow : .normal) {
            try await stage.changeTime(wanted.isSlow ? .slow : .normal)
            if !wanted.isSlow { changes.append("normal speed") }
        }
        guard !changes.isEmpty else { return }
        let note = "The lesson adjusted the cluster for this step (\(changes.joined(separator: ", ")))."
        reader?.change { $0.notes.append(note) }
    }

    /// False: the fault may have ended by itself.
    private func isLasting(_ fault: Fault) -> Bool {
        fault.clientFault?.effect != .loseAnswer && !state.withLock { $0.timedFaults.contains(fault) }
    }

    /// - Returns: a text for each change.
    private func change(ending extra: [Fault], adding missing: [Fault], running: Set<MemberID>) async throws -> [String]
    {
        var changes: [String] = []
        // A node must not start on a broken disk, so the starts come last.
        for fault in extra.filter({ $0.downNode == nil }) + extra.filter({ $0.downNode != nil }) {
            // Its own timer or the learner may have ended it meanwhile.
            guard await stage.faults().contains(fault) else { continue }
            try await stage.heal(fault)
            changes.append(FaultText.healed(fault, name))
        }
        // A disk fault can end its node.
        for view in stage.views() where view.process == .down && running.contains(view.id) {
            try await stage.restart(view.id)
            changes.append("\(name(view.id)) restarted")
        }
        for fault in missing {
            _ = try await stage.add(fault, milliseconds: nil)
            changes.append(FaultText.line(fault, name))
        }
        return changes
    }

    /// - Parameter leader: nil: any node may lead.
    private func awaitReturn(of nodes: Set<MemberID>, needsLeader: Bool, _ leader: MemberID? = nil) async throws {
        _ = try? await until("until the nodes are back", Self.restoreMilliseconds) {
            let views = self.stage.views()
            let wanted = leader ?? views.agreedLeader?.id
            return views.allSatisfy { !nodes.contains($0.id) || $0.isUp && (!needsLeader || $0.leader == wanted) }
        }
        try Task.checkCancellation()
    }
}
