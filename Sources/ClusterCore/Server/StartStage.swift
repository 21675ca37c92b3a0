import QuarterdeckWire

/// How far a member has come since its start. Every client is served at `ready`.
///
/// The earlier stages are for callers that ask for an old state, such as the console when it repairs a cluster without
/// a quorum. They log in as every caller does.
enum StartStage: Comparable, Sendable {
    /// It waits for its peers to report the version of their accounts.
    case starting
    /// Its accounts may be older than the cluster's, so it cannot check a login.
    case withoutAccounts
    /// It can check a login, but its store has nothing of the cluster, or not yet its own admission.
    case empty
    /// It has an earlier state of the cluster.
    case behind
    /// It has been part of the cluster, and has not found a leader for three election timeouts.
    case leaderless
    /// See `Replica.isReady`.
    case ready
}

extension MethodID {
    /// The first stage at which a caller that asks for an old state is served. Until then the call is held.
    var firstStage: StartStage {
        switch self {
        // These show the member's progress, and the members that it knows of.
        case .status, .observeMember, .memberList: .empty
        case .range, .rangeStream, .txn, .watch, .leaseLeases, .hash, .hashKV, .defragment: .behind
        // A member that knows a leader will soon have a newer state.
        case .snapshot: .leaderless
        // These need a quorum, and a member that has one becomes ready.
        case .put, .deleteRange, .compact, .leaseGrant, .leaseRevoke, .leaseKeepAlive, .leaseTimeToLive, .memberAdd,
            .memberRemove, .memberUpdate, .memberPromote, .alarm, .moveLeader, .downgrade, .authEnable, .authDisable,
            .authStatus, .authenticate, .userAdd, .userGet, .userList, .userDelete, .userChangePassword,
            .userGrantRole, .userRevokeRole, .roleAdd, .roleGet, .roleList, .roleDelete, .roleGrantPermission,
            .roleRevokePermission, .lock, .unlock, .campaign, .proclaim, .leader, .observe, .resign:
            .ready
        // SERVING would bring clients to this member.
        case .healthCheck, .healthList, .healthWatch: .ready
        }
    }
}

/// The progress of a member that is starting. The client loops get it before any response of the same turn.
struct StartProgress: Equatable, Sendable {
    var stage: StartStage
    var isLeaderless = false
    /// The version of the member's accounts. nil while authentication is off.
    var rightsVersion: UInt64?
}
