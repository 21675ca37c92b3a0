import Base
import Store
import Testing

@testable import Replica

@Suite struct LimitTests {
    @Test func failedDefragmentationsBackOff() throws {
        let cluster = SimulatedMembers(count: 1, seed: 1) { $0.diskBudget = DiskBudget() }
        let replica = try #require(cluster.members[0].replica)
        replica.disk.size.allocatedBytes = 1 << 30
        let minutes = (Int64(1)...120).filter { minute in
            var effects = ReplicaEffects()
            replica.keepDiskBudget(at: cluster.now + .seconds(60 * minute), into: &effects)
            return effects.defragments
        }
        #expect(minutes == [1, 6, 16, 36, 76, 116])
    }
}
