import Base
import Client
import QuarterdeckModel
import QuarterdeckMonitoring

/// The single changes of a playground's members. The keys of the Members view use the same ones.
package protocol MemberSteps: Sendable {
    /// Adds a learner to the cluster, and starts its node.
    func addLearner(named name: String) async throws -> HostedNode
    func promote(_ member: MemberID) async throws
    /// Moves the leadership away from the member, removes it, and deletes its node.
    func remove(_ member: MemberID) async throws
}

/// Carries out the phrases `add` and `remove`. It waits where a person in the Members view would wait, and refuses
/// where that view would warn of a lost quorum.
struct NodeChanges: Sendable {
    /// A learner may need a large snapshot. `FaultClient` must not give up first.
    private static let catchUpLimit = Duration.seconds(120)
    private static let pollPeriod = Duration.milliseconds(20)

    private var data: PlaygroundData
    private let steps: any MemberSteps
    private let faults: [Fault]
    private var host: any NodeHost { data.host }

    /// - Parameter faults: the active ones.
    init(_ data: PlaygroundData, steps: any MemberSteps, faults: [Fault]) {
        self.data = data
        self.data.disturbed = Set(faults.flatMap(\.nodes))
        self.steps = steps
        self.faults = faults
    }

    // MARK: Adding

    /// Returns when the new nodes vote and serve.
    /// - Parameter report: gets a text for each node that is complete.
    func add(_ wanted: [String], report: (String) -> Void) async throws {
        try await awaitWorkingLeader()
        let members = try await data.memberIDs()
        let taken = host.nodes.filter { members.contains($0.id) }.map(\.name)
        for name in try MemberOrder.newNames(wanted, besides: taken) {
            let node = try await add(name)
            report("\(name) added at \(host.credentials.url(of: node, isBare: true))")
            try await awaitService(of: node)
            try await data.awaitApplied()
        }
    }

    private func add(_ name: String) async throws -> HostedNode {
        let before = host.nodes
        do {
            let node = try await whenAdmitted { try await steps.addLearner(named: name) }
            try await awaitCatchUp(of: node)
            try await whenAdmitted { try await steps.promote(node.id) }
            return node
        } catch {
            let reason = Self.explained(error)
            guard let learner = host.nodes.first(where: { $0.name == name && !before.contains($0) }) else {
                throw NodeHostError("adding \(name) failed: \(reason)")
            }
            // etcd admits only one learner, so this one would block the next attempt.
            let isUndone = (try? await steps.remove(learner.id)) != nil
            let rest = isUndone ? "It was removed again" : "It may still be a member: remove \(name)"
            throw NodeHostError("adding \(name) failed: \(reason). \(rest)")
        }
    }

    private func awaitCatchUp(of node: HostedNode) async throws {
        let deadline = ContinuousClock.now + Self.catchUpLimit
        while true {
            let views = await data.survey.freshViews()
            let newest = views.map(\.commit).max() ?? 0
            if let view = views.first(where: { $0.id == node.id }), view.isUp, view.leader != .none,
                Promotion.isReady(applied: view.applied, newest: newest)
            {
                return
            }
            if case .dead(let reason)? = host.statuses().first(where: { $0.id == node.id })?.process {
                throw NodeHostError("it is down: \(reason)")
            }
            guard ContinuousClock.now < deadline else {
                throw NodeHostError("it has not caught up in \(Self.catchUpLimit.components.seconds) s")
            }
            try await awaitWorkingLeader()
            try await Task.sleep(for: Self.pollPeriod)
        }
    }

    /// A node learns of its promotion after the leader.
    private func awaitService(of node: HostedNode) async throws {
        let deadline = ContinuousClock.now + host.recoveryTimeout
        while try await !data.serves(node.id) {
            guard ContinuousClock.now < deadline else { throw NodeHostError("\(node.name) still acts as a learner") }
            try await Task.sleep(for: Self.pollPeriod)
        }
    }

    // MARK: Removing

    /// Returns when the nodes have ended, and the others know it.
    /// - Parameter report: gets a text for each node that is gone.
    func remove(_ ids: [MemberID], report: (String) -> Void) async throws {
        let nodes = ids.compactMap { id in host.nodes.first { $0.id == id } }
        guard nodes.count == ids.count else { throw NodeHostError("another command has just changed the nodes") }
        for (index, node) in nodes.enumerated() {
            try await awaitWorkingLeader()
            try await requireQuorum(without: Array(nodes[index...]))
            do {
                try await whenAdmitted { try await steps.remove(node.id) }
            } catch {
                throw NodeHostError("removing \(node.name) failed: \(Self.explained(error))")
            }
            report("\(node.name) removed")
            try await data.awaitApplied()
        }
    }

    /// The servers' own check can be turned off, and etcd's counts a node that has just stopped.
    private func requireQuorum(without nodes: [HostedNode]) async throws {
        let deadline = ContinuousClock.now + host.leaderTimeout
        while true {
            let verdict = await data.survey.freshVerdict(faults: faults)
            let after = verdict.quorum.after { quorum in nodes.forEach { quorum.remove($0.id) } }.facts
            if after.holds { return }
            let mayRecover = faults.isEmpty || verdict.members.contains { !$0.works && !$0.isMissing }
            guard mayRecover, ContinuousClock.now < deadline else {
                let names = nodes.map(\.name).joined(separator: " and ")
                throw NodeHostError(
                    "removing \(names) would stop the cluster (\(after.brief)): "
                        + "heal the other nodes, or remove those first")
            }
            try await Task.sleep(for: Self.pollPeriod)
        }
    }

    // MARK: Refusals

    /// A leader that a fault has just cut off stays in office for a while, and would swallow the change.
    private func awaitWorkingLeader() async throws {
        let deadline = ContinuousClock.now + host.leaderTimeout
        while true {
            let verdict = await data.survey.freshVerdict(faults: faults)
            if let leader = verdict.leader, verdict.quorum.isQuorum(around: leader) { return }
            guard ContinuousClock.now < deadline else { throw NodeHostError("there is no leader now") }
            try await Task.sleep(for: Self.pollPeriod)
        }
    }

    /// Repeats a step that the cluster refuses only for now. The steps find out themselves what an unanswered call did.
    private func whenAdmitted<Value>(_ step: () async throws -> Value) async throws -> Value {
        let deadline = ContinuousClock.now + MembershipRefusal.settlingTime + host.leaderTimeout
        while true {
            do {
                return try await step()
            } catch let error as EtcdError where Self.isPassing(error) && .now < deadline {
                try await Task.sleep(for: MembershipRefusal.retryPeriod)
            }
        }
    }

    private static func isPassing(_ error: EtcdError) -> Bool {
        error.mayComeFromElection || Promotion.isPassing(error.description)
            || MembershipRefusal.isPassing(error.description)
    }

    private static func explained(_ error: any Error) -> String {
        if (error as? EtcdError)?.lacksLogin == true { return "\(PlaygroundData.unknownLogin): \(error)" }
        return MembershipRefusal.explained("\(error)")
    }
}
