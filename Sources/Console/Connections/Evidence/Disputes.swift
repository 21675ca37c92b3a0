import Base
import Client
import QuarterdeckModel

/// Holds back a member that may have had `--force-new-cluster`, until a round has found its cluster. It keeps all
/// its IDs, so its Status alone would look like an election, and its list like a removal of the other members.
struct Disputes: Sendable {
    /// Its former peers need this time to elect their own leader.
    private static let electionLimit: TimeSpan = .seconds(5)

    private var beginnings: [Endpoint: Moment] = [:]

    var endpoints: Set<Endpoint> { Set(beginnings.keys) }

    func contains(_ endpoint: Endpoint) -> Bool { beginnings[endpoint] != nil }

    /// Begins a dispute if a member returns as the leader, or leads again, and another member does not confirm that.
    /// - Parameter directory: does not have this response yet.
    mutating func begin(with leader: MemberStatus, at endpoint: Endpoint, in directory: Directory, now: Moment) -> Bool
    {
        guard directory[endpoint]?.status.map({ $0.isLeader && $0.raftTerm < leader.raftTerm }) ?? true else {
            return false
        }
        let others: [EndpointStatus] = directory.statuses.filter { !$0.isForeign && $0.endpoint != endpoint }
        let hasRival: Bool = others.compactMap(\.status).contains {
            $0.raftTerm < leader.raftTerm || $0.raftTerm == leader.raftTerm && $0.leader != leader.leader
        }
        if hasRival { beginnings[endpoint] = beginnings[endpoint] ?? now }
        return hasRival
    }

    /// Ends the disputes that these responses can decide.
    mutating func settle(among identities: [EndpointIdentity], now: Moment) {
        beginnings = beginnings.filter { endpoint, beginning in
            guard now.since(beginning) < Self.electionLimit,
                let own = identities.first(where: { $0.endpoint == endpoint })
            else { return false }
            return identities.contains { other in
                own.isOfSameCluster(as: other) && own.members?.contains { $0.id == other.memberID } == false
            }
        }
    }
}
