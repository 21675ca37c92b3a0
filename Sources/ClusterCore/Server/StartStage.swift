import QuarterdeckWire

/// How far a member has come since its start. Every client is served at `ready`.
///
/// Before that, a member serves no keys and no snapshot, as in etcd. It shows its own progress to callers that ask for
/// an old state, such as the console of a cluster without a quorum. They log in as every caller does.
enum StartStage: Comparable, Sendable {
    /// It waits for its peers to report the version of their accounts.
    case starting
    /// Its accounts may be older than the cluster's, so it cannot check a login.
    case withoutAccounts
    /// It can check a login.
    case behind
    /// See `Replica.isReady`.
    case ready
}

extension MethodID {
    /// Whether the call shows only the member's progress, or the members that it knows of.
    var showsProgress: Bool { self == .status || self == .observeMember || self == .memberList }
}

/// The progress of a member that is starting. The client loops get it before any response of the same turn.
struct StartProgress: Equatable, Sendable {
    var stage: StartStage
    var isLeaderless = false
    /// The version of the member's accounts. nil while authentication is off.
    var rightsVersion: UInt64?
}
