import Foundation
import QuarterdeckTestNeeds
import Testing

@Suite(.needs) struct DeliveryTests {
    /// `DELIVERY_SEEDS=1-10000` runs other seeds.
    private static let chosenSeeds: String? = ProcessInfo.processInfo.environment["DELIVERY_SEEDS"]

    private static func seeds(default usual: String) -> ClosedRange<UInt64> {
        let text = chosenSeeds ?? usual
        let ends = text.split(separator: "-").compactMap { UInt64($0) }
        return ends[0]...ends[ends.count - 1]
    }

    @Test func aClientThatReadsGetsAllThatItIsOwed() {
        for seed in DeliveryTests.seeds(default: "1-300") {
            do { try DeliveryRun(seed: seed).run() } catch { Issue.record("DELIVERY_SEEDS=\(seed): \(error)") }
        }
    }

    @Test func aClientThatReadsGetsItsSmallResponsesWhileOthersStaySlow() {
        var full: Set<String> = []
        for seed in DeliveryTests.seeds(default: "1-8") {
            do {
                full.formUnion(try SlowClientsRun(seed: seed).run())
            } catch {
                Issue.record("DELIVERY_SEEDS=\(seed): \(error)")
            }
        }
        #expect(DeliveryTests.chosenSeeds != nil || full.isSuperset(of: ["answers", "partial_requests"]))
    }

    @Test func aRefusalDoesNotWaitBehindOtherWrites() {
        for seed in DeliveryTests.seeds(default: "1-30") {
            do { try RefusalRun(seed: seed).run() } catch { Issue.record("DELIVERY_SEEDS=\(seed): \(error)") }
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
