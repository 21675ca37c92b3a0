import Base
import Replica

/// The first election of a new cluster, as `ReplicaDriver` holds it.
extension Simulation {
    func connectFounders() {
        let voters = founders.map(\.id)
        for node in nodes where node.isMember {
            guard let process = node.process else { continue }
            process.firstElection = FirstElection(own: node.id, voters: voters, heartbeat: dials.options.raft.heartbeatInterval)
            for peer in voters where peer != node.id {
                guard let delay = process.firstElection?.connected(to: peer) else { continue }
                // Connections come at different times, so that a founder with a later turn may be the first to campaign.
                let connecting = Int64(scheduling.next() % UInt64(dials.options.raft.heartbeatInterval.nanoseconds))
                schedule(.firstCampaign(node, life: node.life), after: connecting + delay.nanoseconds)
            }
        }
        // A founder connects within one heartbeat, and its turn comes within another. Most election timers need longer.
        if dials.profile == .clean { schedule(.firstLeaderDue, after: dials.options.raft.heartbeatInterval.nanoseconds * 4) }
    }

    func campaignFirst(_ node: SimulatedNode) {
        guard let process = node.process, process.replica.term == .zero else { return }
        post(.campaign, to: node)
        if let delay = process.firstElection?.nextAttempt() { schedule(.firstCampaign(node, life: node.life), after: delay.nanoseconds) }
    }

    /// Founders that split their votes have a term, and wait for their timers as after any split vote.
    func checkFirstLeader() {
        guard nodes.allSatisfy({ $0.process?.replica.term ?? .zero == .zero }) else { return }
        fail(Violation("first-election", "a new cluster without faults has not begun an election"))
    }
}
