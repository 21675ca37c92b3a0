import Base
import Replica

/// The peers' reports to a starting member about the cluster's accounts.
///
/// A member cannot know from its own files whether authentication was switched on in its absence. Each peer names its
/// `rightsVersion` when it connects. A member that reaches no peer goes by its own accounts, as one that is cut off.
struct AccountSurvey {
    /// The peers that have neither reported nor refused a connection.
    private var awaited: Set<MemberID>
    private var newestVersion: UInt64?

    init(peers: [MemberID]) { awaited = Set(peers) }

    /// - Parameter version: nil if the peer cannot be reached.
    mutating func record(_ version: UInt64?, of peer: MemberID) {
        awaited.remove(peer)
        if let version { newestVersion = max(newestVersion ?? 0, version) }
    }

    /// Gives up on the peers that are frozen, or whose release does not report.
    mutating func stopWaiting() { awaited = [] }

    func progress(of replica: Replica) -> StartProgress {
        let version: UInt64 = replica.rightsVersion
        return StartProgress(
            stage: stage(of: replica), isLeaderless: replica.refusesForLackOfLeader,
            rightsVersion: ReplicaStatus.isAuthEnabled(inRightsVersion: version) ? version : nil)
    }

    private func stage(of replica: Replica) -> StartStage {
        guard !replica.isReady else { return .ready }
        guard awaited.isEmpty else { return .starting }
        return canCheckLogins(replica) ? .behind : .withoutAccounts
    }

    private func canCheckLogins(_ replica: Replica) -> Bool {
        guard !replica.hasUnappliedAccountChange else { return false }
        // Without a report, a member that joins does not have accounts, and one that knows a leader is not cut off.
        guard let newestVersion else { return !replica.isJoining && replica.leader == .none }
        return newestVersion <= replica.rightsVersion || !ReplicaStatus.isAuthEnabled(inRightsVersion: newestVersion)
    }
}
