import Base
import QuarterdeckTestNeeds
import Raft
import Store
import Testing
@testable import Replica

/// How elections and leases go together: time without a leader does not count, and elections make no lease live for ever.
@Suite(.needs) struct LeaseElectionTests {
    private static let lease = LeaseID(7)

    private func granted(_ seconds: Int64, seed: UInt64) throws -> SimulatedMembers {
        let cluster = SimulatedMembers(count: 3, seed: seed)
        try #require(cluster.run(for: .seconds(10)) { cluster.leader != nil }, "no leader, seed \(seed)")
        let leader = cluster.leader!
        let grant = cluster.ask(leader.id, .leaseGrant(lease: Self.lease, ttlSeconds: seconds))
        try #require(cluster.run(for: .seconds(1)) { leader.answers[grant]?.isSuccess == true }, "seed \(seed)")
        return cluster
    }
    private func hasEnded(_ cluster: SimulatedMembers) -> Bool {
        cluster.members.contains { host in host.notes.contains { if case .leaseExpired(Self.lease, _) = $0 { true } else { false } } }
    }

    /// Its time runs out while nobody hears anybody: on a leader that still believes in itself, or on none.
    @Test(arguments: UInt64(1)...24) func aLeaseThatCouldNotBeRenewedHasItsTimeAfterTheElection(seed: UInt64) throws {
        let cluster = try granted(3, seed: seed)
        let old = cluster.leader!
        cluster.run(for: .milliseconds(Int64.random(in: 1_900...2_900, using: &cluster.generator)))
        for a in cluster.members { for b in cluster.members where a.id != b.id { cluster.cuts.insert([a.id, b.id]) } }
        cluster.run(for: .seconds(8))
        #expect(!hasEnded(cluster), "it ended without a quorum, seed \(seed)")
        let term = cluster.members.map { $0.replica!.term }.max()!
        cluster.cuts = []
        try #require(cluster.run(for: .seconds(10)) { cluster.leader.map { $0.replica!.term > term || $0.id != old.id } ?? false }, "seed \(seed)")
        let elected = cluster.now
        #expect(!cluster.run(for: .milliseconds(3_900)) { hasEnded(cluster) }, "gone \((cluster.now - elected).milliseconds) ms after the election, seed \(seed)")
        // Whoever comes now finds it; and without a renewal it ends all the same.
        if seed % 2 == 0 {
            let leader = try #require(cluster.leader)
            let renewal = cluster.ask(leader.id, .leaseKeepAlive(Self.lease))
            try #require(cluster.run(for: .seconds(1)) { leader.answers[renewal] != nil })
            guard case .leaseRenewed(_, ttlSeconds: 3)? = leader.answers[renewal] else { Issue.record("\(leader.answers[renewal]!), seed \(seed)"); return }
        }
        #expect(cluster.run(for: .seconds(5)) { hasEnded(cluster) }, "it lives on, seed \(seed)")
    }

    /// The first leader after a renewal gives it its whole time; from then on every second under a leader counts.
    @Test(arguments: [(3, 1_300), (3, 2_500), (12, 1_300), (12, 4_000), (60, 7_000)] as [(Int64, Int64)])
    func aLeaseThatNobodyRenewsEndsHoweverOftenLeadersChange(seconds: Int64, period: Int64) throws {
        for seed in UInt64(40)..<44 {
            let cluster = try granted(seconds, seed: seed)
            let start = cluster.now
            while !hasEnded(cluster), cluster.now - start < .seconds(seconds * 10) {
                cluster.run(for: .milliseconds(period)) { hasEnded(cluster) }
                guard let leader = cluster.leader, let heir = cluster.members.first(where: { $0.id != leader.id }) else { continue }
                cluster.ask(leader.id, .moveLeader(to: heir.id))
                cluster.run(for: .seconds(1)) { cluster.leader?.id == heir.id }
            }
            let lived = cluster.now - start
            #expect(lived >= .seconds(seconds), "early, after \(lived.milliseconds) ms, seed \(seed)")
            // Its time, its time again of which a quarter or a second of each leader may be lost, and the last leader's extension.
            let most = TimeSpan.milliseconds(period) + .seconds(seconds) * 2 + .seconds(2)
            #expect(lived <= most, "\(lived.milliseconds) ms of at most \(most.milliseconds), seed \(seed)")
        }
    }
}
