import Base
import Replica

/// Calls TimeToLive beside the other clients, for leases that live, that have just ended, and that do not exist.
///
/// A leader answers without a quorum round, from a state that may be half an election timeout old.
final class TimeToLiveClient {
    /// One completed call.
    struct Call {
        let lease: Int64
        let start: Moment
        let end: Moment
        /// -1: the lease does not exist.
        let remainingSeconds: Int64
        let grantedSeconds: Int64
        /// The state behind the response may be as old as this moment.
        let oldest: Moment
    }

    private var generator: SeededGenerator
    /// Half an election timeout, on a clock that drifts by up to a twentieth.
    private let stalenessNanoseconds: Int64
    /// The commits within that time, oldest first, and the newest one before it.
    private var recentCommits: ArraySlice<(index: UInt64, at: Moment)> = []
    private var oldCommit: UInt64 = 0

    init(_ dials: Dials, _ generator: SeededGenerator) {
        self.generator = generator
        stalenessNanoseconds = dials.options.raft.electionTimeout.nanoseconds / 20 * 11
    }

    func committed(_ index: UInt64, at time: Moment) {
        recentCommits.append((index, time))
        forgetCommits(before: time - stalenessNanoseconds)
    }

    private func forgetCommits(before moment: Moment) {
        while let first = recentCommits.first, first.at < moment { oldCommit = recentCommits.removeFirst().index }
    }

    /// Starts a call, one time in four. Half of them go to a member that reports itself as the leader.
    func mayCall(newestLease: Int64, in simulation: Simulation) {
        guard generator.next() % 4 == 0 else { return }
        let wantsLeader: Bool = Bool.random(using: &generator)
        let nodes: [SimulatedNode] = simulation.nodes.filter { $0.process != nil }
        let leaders: [SimulatedNode] = nodes.filter { $0.process?.replica.isLeader == true }
        guard let node: SimulatedNode = (wantsLeader ? leaders : nodes).randomElement(using: &generator) else { return }
        let lease: Int64 = newestLease - Int64.random(in: 0...8, using: &generator)
        let request: Request = .leaseTimeToLive(LeaseID(lease), wantsKeys: Bool.random(using: &generator))
        let start: Moment = simulation.time
        let oldest: Moment = start - stalenessNanoseconds
        forgetCommits(before: oldest)
        simulation.nemesis.ask(request, of: node, simulation) { [unowned simulation, oldCommit] answer in
            guard case .leaseState(_, let remaining, let granted, _) = answer else { return }
            simulation.statistics.timesToLive += 1
            simulation.fail(TimeToLiveClient.check(node, has: oldCommit), node)
            let call = Call(
                lease: lease, start: start, end: simulation.time, remainingSeconds: remaining, grantedSeconds: granted,
                oldest: oldest)
            simulation.unjudgedCalls.append(call)
        }
    }

    /// Finds the response of a replaced leader also when the lease happens to be unchanged.
    private static func check(_ node: SimulatedNode, has commit: UInt64) -> Violation? {
        guard let replica: Replica = node.process?.replica, replica.isLeader else { return nil }
        let applied: UInt64 = replica.applied.index.rawValue
        guard applied < commit else { return nil }
        let facts: String = "\(commit) was committed half an election timeout before the call"
        return Violation("fresh-lease", "a leader answers TimeToLive as of \(applied), and \(facts)")
    }
}
