import Base
import Client
import Foundation
import QuarterdeckTestNeeds
import Testing

extension Integration {
    /// `USER_SEEDS=101-300 Tests/run --all GeneratedUserTests` runs a campaign.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct GeneratedUserTests {}
}

extension Integration.GeneratedUserTests {
    private static let environment = ProcessInfo.processInfo.environment

    /// nil: not a campaign.
    private static var givenSeeds: ClosedRange<UInt64>? {
        let ends = environment["USER_SEEDS"]?.split(separator: "-").compactMap { UInt64($0) }
        guard let ends, ends.count == 2, ends[0] <= ends[1] else { return nil }
        return ends[0]...ends[1]
    }

    static var seeds: ClosedRange<UInt64> { givenSeeds ?? Cases.all(1...4, inCI: 1...1) }

    /// `USER_STEPS` replaces the steps of the seed. `USER_SHRINK` is the number of runs that look for fewer steps.
    @Test(arguments: givenSeeds ?? Cases.all(1...3, inCI: 1...1))
    func theConsoleShowsTheTruth(seed: UInt64) async throws {
        let isStrict = Self.givenSeeds != nil
        let given = try Self.environment["USER_STEPS"].map(GeneratedStep.sequence)
        let steps = given ?? GeneratedStep.sequence(seed: seed, count: isStrict ? 30 : 15)
        guard var failure = try await GeneratedRun.play(steps, seed: seed, isStrict: isStrict) else { return }
        let runs = Self.environment["USER_SHRINK"].flatMap { Int($0) } ?? (isStrict ? 20 : 2)
        _ = try await GeneratedStep.shrink(failure.steps, runs: runs) { steps in
            let next = try await GeneratedRun.play(steps, seed: seed, isStrict: isStrict)
            guard let next, next.rule == failure.rule else { return false }
            failure = next
            return true
        }
        let shortest = failure.steps.map(\.description).joined(separator: " ")
        Issue.record("USER_SEEDS=\(seed)-\(seed) USER_STEPS='\(shortest)'\n\(failure.text)")
    }

    /// Short sequences for faults that the campaign has found.
    @Test(
        arguments: [
            (0, "moveLeader:1 moveLeader:2 write:1 restore:1"),
            (1, "burst:1 changeRole:1 compare:1 changeRole:2"),
            (1, "write:1 replace:751"),
            (2, "burst:1 filter:1 filter:2"),
        ] as [(UInt64, String)])
    func anEarlierViolationIsGone(seed: UInt64, steps: String) async throws {
        let failure = try await GeneratedRun.play(GeneratedStep.sequence(steps), seed: seed, isStrict: false)
        #expect(failure?.text == nil)
    }

    @Test func shrinkingKeepsOnlyTheStepsThatFail() async throws {
        let steps = try GeneratedStep.sequence("write:1 kill:2 burst:3 browse:4 heal:5 restore:6 write:7")
        let shortest = await GeneratedStep.shrink(steps, runs: 20) {
            Set($0.map(\.kind)).isSuperset(of: [.kill, .restore])
        }
        #expect(shortest.map(\.description) == ["kill:2", "restore:6"])
    }

    @Test func everyWriteWasOnTheScreen() async throws {
        try await withRealEtcd { endpoint, _ in
            var tally: [String: Int] = [:]
            for seed in Self.seeds {
                let bench = try ConsoleBench([endpoint], mode: seed % 4 == 0 ? .ask : .readWrite)
                let rival = Rival(client: try EtcdClient(endpoints: [endpoint]), prefix: "/u\(seed)/")
                let user = GeneratedUser(seed: seed, bench: bench, rival: rival)
                do {
                    for _ in 0..<30 { try await user.performTask() }
                } catch {
                    Issue.record("seed \(seed): \(error)\n\(user.recentStory)\n\(bench.screen)")
                }
                await bench.end()
                await rival.client.close()
                tally.merge(user.tally, uniquingKeysWith: +)
            }
            print("generated user:", tally.sorted { $0.key < $1.key }.map { "\($0) \($1)" }.joined(separator: ", "))
            #expect(tally.keys.count { $0.hasPrefix("written") } >= 4, "the user hardly wrote: \(tally)")
        }
    }
}
