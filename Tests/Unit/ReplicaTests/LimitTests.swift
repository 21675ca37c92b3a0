import Base
import Store
import Testing

@testable import Replica

@Suite struct LimitTests {
    @Test func failedDefragmentationsBackOff() throws {
        let cluster = SimulatedMembers(count: 1, seed: 1)
        let replica = try #require(cluster.members[0].replica)
        replica.disk.size.allocatedBytes = 1 << 30
        let minutes = (Int64(1)...120).filter { minute in
            var effects = ReplicaEffects()
            replica.keepDiskBudget(at: cluster.now + .seconds(60 * minute), into: &effects)
            return effects.defragments
        }
        #expect(minutes == [1, 6, 16, 36, 76, 116])
    }

    @Test func refusalsReportTheirLimitOnce() throws {
        let cluster = SimulatedMembers(count: 3, seed: 1) { $0.maxPendingProposals = 2 }
        let replica = try #require(cluster.members[0].replica)
        var effects = ReplicaEffects()
        for number in UInt64(1)...5 {
            let grant = Request.leaseGrant(lease: .none, ttlSeconds: 5)
            replica.take(grant, RequestToken(rawValue: number), from: .none, at: cluster.now, into: &effects)
        }
        #expect(effects.answers.count { $0.answer.error == .requestTooManyRequests } == 3)
        #expect(effects.reachedLimits == [.pendingWrites])
        effects.removeAll()
        #expect(effects.reachedLimits.isEmpty)
    }
}
