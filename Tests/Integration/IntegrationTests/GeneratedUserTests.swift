import Base
import Foundation
import Testing

extension Integration {
    /// `USER_SEEDS=101-300 Tests/run --all GeneratedUserTests` runs a campaign.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct GeneratedUserTests {}
}

extension Integration.GeneratedUserTests {
    static var seeds: ClosedRange<UInt64> {
        let ends = ProcessInfo.processInfo.environment["USER_SEEDS"]?.split(separator: "-").compactMap { UInt64($0) }
        guard let ends, ends.count == 2, ends[0] <= ends[1] else { return 1...4 }
        return ends[0]...ends[1]
    }

    @Test func everyWriteWasOnTheScreen() async throws {
        try await withRealEtcd { endpoint, _ in
            var tally: [String: Int] = [:]
            for seed in Self.seeds {
                let user = try GeneratedUser(seed: seed, endpoint: endpoint)
                if let fault = await user.play(tasks: 30) { Issue.record("seed \(seed): \(fault)") }
                tally.merge(user.tally, uniquingKeysWith: +)
            }
            print("generated user:", tally.sorted { $0.key < $1.key }.map { "\($0) \($1)" }.joined(separator: ", "))
            #expect(tally.keys.count { $0.hasPrefix("written") } >= 4, "the user hardly wrote: \(tally)")
        }
    }
}
