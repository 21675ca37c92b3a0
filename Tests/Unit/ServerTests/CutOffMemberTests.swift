import Base
import Client
import NIOConcurrencyHelpers
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import Testing
@testable import Server

/// A client that reaches three members, one of which no longer reaches the others.
@Suite(.needs, .serialized) struct CutOffMemberTests {
    @Test(arguments: ["leader", "follower"]) func aClientLeavesAMemberThatIsCutOff(_ role: String) async throws {
        try await FaultTestBed.run { bed in
            let leader = try await bed.leader()
            let lost = role == "leader" ? leader : bed.followers(of: leader)[0]
            func endpoint(_ id: MemberID) throws -> Endpoint { try Endpoint("127.0.0.1:\(bed.cluster.nodes.first { $0.id == id }!.clientURL.port)") }
            let client = try EtcdClient(configuration: ClientConfiguration(endpoints: try bed.ids.map(endpoint)))
            // The first connection is the one that calls use.
            _ = try await client.status(of: try endpoint(lost))

            let held = NIOLockedValueBox<HeldLock?>(nil)
            let holder = Task {
                try await client.withLock("jobs", ttlSeconds: 5) { lock in
                    held.withLockedValue { $0 = lock }
                    try await Task.sleep(for: .seconds(600))
                }
            }
            try await bed.wait("the lock") { held.withLockedValue { $0 } != nil }
            let watch = client.watch(prefix: "during/")
            _ = try await watch.started()

            var plan = FaultPlan()
            for other in bed.ids where other != lost {
                plan[from: lost.rawValue, to: other.rawValue].isCut = true
                plan[from: other.rawValue, to: lost.rawValue].isCut = true
            }
            bed.cluster.obey(plan)
            // Twice the time of the lease.
            let end = ContinuousClock.now + .seconds(10)
            var number = 0, written: Set<Int> = [], failures: [String] = []
            while ContinuousClock.now < end {
                number += 1
                do {
                    try await client.put("during/\(number)", "")
                    written.insert(number)
                } catch { failures.append("\(error)") }
                try await Task.sleep(for: .milliseconds(20))
            }
            #expect(failures.count <= 1, "\(failures)")
            let lock = try #require(held.withLockedValue { $0 })
            #expect(try await client.get(lock.key)?.createRevision == lock.revision, "the lock is still held")

            let last = number + 1
            try await client.put("during/\(last)", "")

            // A write without an answer may have been done.
            var seen: [Int] = []
            for try await batch in watch {
                seen += batch.events.compactMap { Int($0.kv.keyText.dropFirst(7)) }
                if seen.last == last { break }
            }
            #expect(seen == seen.sorted() && Set(seen).count == seen.count && written.isSubset(of: seen))
            bed.cluster.obey(FaultPlan())
            holder.cancel()
            await #expect(throws: CancellationError.self) { try await holder.value }
            await client.close()
        }
    }
}
