import Base
import Store
import Testing

@testable import Replica

/// Counts the round trips between three members that each kind of request takes.
@Suite struct RoundTripTests {
    private let lease = LeaseID(7)
    private let roundTrip = TimeSpan.milliseconds(30)
    private let cluster: SimulatedMembers
    private let leader: SimulatedMembers.Host
    private let follower: SimulatedMembers.Host

    init() throws {
        let cluster = SimulatedMembers(count: 3, seed: 1)
        cluster.oneWayDelay = roundTrip / 2
        cluster.run(for: .seconds(5))
        let leader = try #require(cluster.leader)
        cluster.ask(leader.id, .leaseGrant(lease: lease, ttlSeconds: 600))
        cluster.run(for: .seconds(2))
        follower = try #require(cluster.members.first { $0 !== leader })
        self.cluster = cluster
        self.leader = leader
    }

    /// nil if the request does not succeed within 10 round trips.
    private func roundTrips(_ request: Request, at host: SimulatedMembers.Host) -> Int64? {
        let start = cluster.now
        let token = cluster.ask(host.id, request)
        let isDone = cluster.run(for: roundTrip * 10) {
            host.answers[token]?.isSuccess == true || host.grants[token] != nil
        }
        return isDone ? (cluster.now - start).nanoseconds / roundTrip.nanoseconds : nil
    }

    private func isolateLeader() {
        for other in cluster.members { cluster.cuts.formUnion([[leader.id, other.id], [other.id, leader.id]]) }
    }

    @Test func readsAndLeaseRequestsTakeOneRoundTripAtAFollower() {
        #expect(roundTrips(.read, at: follower) == 1)
        #expect(roundTrips(.leaseKeepAlive(lease), at: follower) == 1)
        #expect(roundTrips(.leaseTimeToLive(lease, wantsKeys: false), at: follower) == 1)
        #expect(roundTrips(.leaseTimeToLive(lease, wantsKeys: true), at: follower) == 1)
    }

    @Test func aFollowerThatIsBehindListsTheCurrentKeysOfALease() {
        cluster.cuts = [[leader.id, follower.id]]
        let put = cluster.put(leader.id, "k", "v", lease: lease)
        cluster.run(for: .seconds(1)) { leader.answers[put] != nil }
        cluster.cuts = []
        let token = cluster.ask(follower.id, .leaseTimeToLive(lease, wantsKeys: true))
        cluster.run(for: .seconds(1))
        guard case .leaseState(_, _, _, [Array("k".utf8)])? = follower.answers[token] else {
            Issue.record("\(String(describing: follower.answers[token]))")
            return
        }
    }

    /// etcd saves this round trip, and so renews leases at a leader that is cut off.
    @Test func aRenewalAtTheLeaderNeedsAQuorum() {
        #expect(roundTrips(.leaseKeepAlive(lease), at: leader) == 1)
        isolateLeader()
        #expect(roundTrips(.leaseKeepAlive(lease), at: leader) == nil)
    }

    @Test func aLeaderInContactReportsTheTimeOfAnExistingLeaseAtOnce() {
        #expect(roundTrips(.leaseTimeToLive(lease, wantsKeys: true), at: leader) == 0)
        #expect(roundTrips(.leaseTimeToLive(LeaseID(8), wantsKeys: false), at: leader) == 1)
        isolateLeader()
        cluster.run(for: .milliseconds(500))
        #expect(roundTrips(.leaseTimeToLive(lease, wantsKeys: false), at: leader) == nil)
    }
}
