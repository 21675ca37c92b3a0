import Base
import Client
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckSession

@Suite struct SpaceGuardTests {
    private let space = SpaceGuard()
    /// A put of this value costs 1,000 bytes.
    private let valueBytes = 1_000 - WorkloadSettings.putOverheadBytes

    private func member(_ id: MemberID = 1, size: Int64?, quota: Int64?, isUp: Bool = true) -> MemberState {
        var member = MemberState(id: id, name: "n\(id.rawValue)", endpoint: "", presence: isUp ? .answers : .starting)
        member.dbSizeBytes = size
        member.quotaBytes = quota
        return member
    }

    private func putsUntilRefusal() -> Int {
        (0..<100_000).first { _ in space.reserve(valueBytes: valueBytes) != nil } ?? .max
    }

    @Test func putsCountWhileNoReportArrives() {
        space.observe([member(1, size: 50_000, quota: 2_000_000), member(2, size: 550_000, quota: 1_000_000)])
        #expect(putsUntilRefusal() == 100)
        #expect(space.obstacle(valueBytes: valueBytes)?.hasPrefix("n2 would pass 75% of its quota of 1.0 MB") == true)
    }

    /// Each report lacks the puts since the one before it.
    @Test(arguments: [1, 10, 1_000]) func lateReportsDoNotLetItPassTheLimit(putsPerReport: Int) {
        var stored: Int64 = 0
        var reported: Int64 = 0
        for put in 0..<10_000 {
            if put % putsPerReport == 0 {
                space.observe([member(size: reported, quota: 10_000_000)])
                reported = stored
            }
            guard space.reserve(valueBytes: valueBytes) == nil else { break }
            stored += 2_000
        }
        #expect((3_000_000...7_500_000).contains(stored))
    }

    @Test func aClusterThatCompactsIsNeverFull() {
        for put in 0..<10_000 as Range<Int64> {
            var compacted = member(size: 500_000, quota: 1_000_000)
            compacted.dbSizeInUseBytes = put % 100 * 1_000
            space.observe([compacted])
            guard space.reserve(valueBytes: valueBytes) == nil else { break }
        }
        #expect(space.obstacle(valueBytes: valueBytes) == nil)
    }

    @Test(arguments: [nil, 20_000] as [Int64?]) func anUnknownQuotaHasAFixedLimit(size: Int64?) {
        space.observe([member(size: size, quota: nil)])
        #expect(putsUntilRefusal() == 8_000)
        #expect(space.obstacle(valueBytes: valueBytes)?.hasPrefix("the free space is not known") == true)
        space.observe([member(size: 9_000_000, quota: 1 << 30)])
        #expect(space.obstacle(valueBytes: valueBytes) == nil)
    }

    @Test func anUnknownQuotaIsAtMostTheDefault() {
        space.observe([member(size: 2_000_000_000, quota: nil)])
        #expect(putsUntilRefusal() == 0)
    }

    @Test func theOldSizeOfAnAbsentMemberCountsOnlyWithoutOthers() {
        let absent = member(1, size: 900_000, quota: 1_000_000, isUp: false)
        space.observe([absent, member(2, size: 0, quota: 1_000_000)])
        #expect(space.obstacle(valueBytes: valueBytes) == nil)
        space.observe([absent])
        #expect(space.obstacle(valueBytes: valueBytes) != nil)
    }

    @Test func theWorkloadAndTheCanaryStopBeforeAPlaygroundIsFull() async throws {
        try await PlaygroundSession.run(nodes: 1, quotaBytes: 2_000_000) { session in
            let traffic = session.runner.traffic
            let client = try session.client(of: session.leader)
            try await session.wait("the quota") { session.cluster.members[0].quotaBytes != nil }
            let heavy = WorkloadSettings(putsPerSecond: 5_000, readsPerSecond: 0, valueBytes: 8_000)
            try await session.perform { .setWorkload($0, settings: heavy) }
            let reason = "n1 would pass 75% of its quota of 2.0 MB. Free space in Members"
            try await session.wait("the workload's end") { session.notices.contains("workload stopped: \(reason)") }
            #expect(!traffic.isLoading)
            #expect(try await client.alarms().isEmpty)
            await client.close()
        }
        try await PlaygroundSession.run(nodes: 1, quotaBytes: 2_000_000) { session in
            let client = try session.client(of: session.leader)
            try await session.perform { .setCanary($0, isOn: true) }
            try await client.put("other", String(repeating: "x", count: 1_520_000))
            try await session.wait("the canary's end") {
                session.notices.contains { $0.hasPrefix("test writes stopped: n1 would pass") }
            }
            let starts: [(RequestID) -> ClusterCommand] = [
                { .setCanary($0, isOn: true) }, { .setWorkload($0, settings: WorkloadSettings()) },
            ]
            for start in starts {
                let outcome = try await session.outcome(start)
                #expect(outcome == .failed("n1 would pass 75% of its quota of 2.0 MB. Free space in Members"))
            }
            await client.close()
        }
    }
}
