import QuarterdeckModel

/// Decides when a one-time check has seen enough.
package struct OneTimeCheck: Sendable {
    /// The time after which a check gives up, and reports the claims that are still open.
    package static let limit = TimeSpan.seconds(20)
    /// An election takes a second or two. A problem that may be a part of one must last that long.
    static let flicker = TimeSpan.seconds(2)

    private var firstSeen: [Problem.Kind: Moment] = [:]

    package init() {}

    /// The reasons why a check without an alert must report "unknown". Empty: it reports "ok".
    ///
    /// A screen can show "Healthy" beside a list of what was not checked. An exit status cannot.
    package static func unknowns(in health: Health, silentEndpoints: [String]) -> [String] {
        let hasClaim = health.claims.contains { $0.state != .notChecked } || !health.isOpen
        return (silentEndpoints.isEmpty ? [health.silence].compactMap(\.self) : silentEndpoints)
            + (hasClaim ? [] : ["the cluster's state: no check has ended in time"])
    }

    /// Takes each new state of the cluster.
    package mutating func isDecided(_ cluster: ClusterState, at now: Moment) -> Bool {
        guard cluster.isSeen else { return cluster.connection != .connecting && cluster.connection != .connected }
        let verdict = cluster.verdict(at: now)
        let passing = cluster.problems(verdict, at: now).filter { $0.kind.mayBeAnElection }
        firstSeen = Dictionary(passing.map { ($0.kind, firstSeen[$0.kind] ?? now) }) { first, _ in first }
        guard cluster.checks?.isDecided == true else { return false }
        guard firstSeen.values.allSatisfy({ now.since($0) >= OneTimeCheck.flicker }) else { return false }
        let leader = cluster.members.first { $0.isUp && $0.id == verdict.leader }
        return zip(cluster.members, verdict.members).allSatisfy { member, found in
            let hasWitness = cluster.members.contains { $0.isUp && $0.peers?.contains { $0.id == member.id } == true }
            return switch found.standing {
            case .starting: !member.hasStarted || member.refusal != nil
            // The next readings of the other members' metrics show whether it works.
            case .unknown: !hasWitness
            case .down: found.report != nil || !hasWitness
            // The leader receives nothing from it. Some more seconds of that show that it is cut off.
            case .follower, .learner: leader?.peers?.first { $0.id == member.id }?.quietTime ?? .zero == .zero
            default: true
            }
        }
    }
}

extension Problem.Kind {
    fileprivate var mayBeAnElection: Bool {
        switch self {
        case .noQuorum, .noLeader, .down, .cutOff, .unseen: true
        default: false
        }
    }
}
