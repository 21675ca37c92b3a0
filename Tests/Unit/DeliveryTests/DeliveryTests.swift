import Foundation
import Testing

@Suite struct DeliveryTests {
    /// `DELIVERY_SEEDS=1-10000` runs other seeds.
    private static var seeds: ClosedRange<UInt64> {
        let text = ProcessInfo.processInfo.environment["DELIVERY_SEEDS"] ?? "1-300"
        let ends = text.split(separator: "-").compactMap { UInt64($0) }
        return ends[0]...ends[ends.count - 1]
    }

    @Test func aClientThatReadsGetsAllThatItIsOwed() {
        for seed in DeliveryTests.seeds {
            do { try DeliveryRun(seed: seed).run() } catch { Issue.record("DELIVERY_SEEDS=\(seed): \(error)") }
        }
    }

    @Test func aSkippedSortLeavesItsTurnToTheNext() throws { try DeliveryRun(seed: 6_973).run() }

    @Test func aSeedRepeatsItsRun() throws {
        for seed in 1...15 as ClosedRange<UInt64> {
            let runs = [try DeliveryRun(seed: seed), try DeliveryRun(seed: seed)]
            for run in runs { try run.run() }
            #expect(runs[0].steps == runs[1].steps, "seed \(seed)")
        }
    }
}
