import Base
import Client
import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckTestProgram

extension Integration {
    /// A console of whose two endpoints one leads to another cluster.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct StrangerTests {}
}

extension Integration.StrangerTests {
    private final class Stage {
        private let scratch = try! Scratch()
        private let ports = try! TestPorts.free(4)
        private var processes: [ChildProcess] = []
        private var bench: ConsoleBench?

        static func run(_ body: (Stage) async throws -> Void) async throws {
            let stage = Stage()
            do { try await body(stage) } catch { Issue.record("\(error)\n\(stage.bench?.screen ?? "")") }
            await stage.bench?.end()
            for process in stage.processes { try await process.killNow() }
        }

        private func endpoint(_ number: Int) -> String { "127.0.0.1:\(ports[number])" }

        func start(_ number: Int) throws {
            let (client, peer) = ("http://\(endpoint(number))", "http://\(endpoint(number + 2))")
            let arguments = [
                try EtcdRelease.v3_5.server(), "--name", "n\(number)", "--data-dir", scratch.file("\(number)"),
                "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer,
                "--initial-advertise-peer-urls", peer, "--initial-cluster", "n\(number)=\(peer)",
                "--log-level", "error",
            ]
            processes.append(try ChildProcess(arguments, in: scratch))
        }

        func put(_ key: String, into number: Int) async throws {
            let client = try EtcdClient(endpoints: [endpoint(number)])
            _ = try await client.get(key, options: CallOptions(timeout: .seconds(60)))
            _ = try await client.put(key, "x")
            await client.close()
        }

        func openKeys(_ order: [Int]) throws -> ConsoleBench {
            let bench = try ConsoleBench(order.map(endpoint), mode: .readWrite)
            self.bench = bench
            bench.type("2")
            return bench
        }
    }

    private func waitForTwoClusters(_ bench: ConsoleBench) async throws {
        try await bench.wait("two clusters") {
            bench.model.cluster.checks?.failures.contains { $0.topic == .clusters } == true
        }
    }

    /// Both leaders have the same term, and the stranger's log is shorter.
    @Test func aStrangerThatAppearsIsNoNewHistory() async throws {
        try await Stage.run { stage in
            try stage.start(0)
            for number in 1...9 { try await stage.put("/home-\(number)", into: 0) }
            let bench = try stage.openKeys([0, 1])
            try await bench.wait("the keys") { bench.screen.contains("home-9") }
            try stage.start(1)
            try await waitForTwoClusters(bench)
            try await stage.put("/later", into: 0)
            try await bench.wait("the next key") { bench.screen.contains("later") }
            #expect(bench.newHistories == [])
        }
    }

    @Test(arguments: [[0, 1], [1, 0]]) func theKeysAreThoseOfTheMembers(order: [Int]) async throws {
        try await Stage.run { stage in
            for number in order { try stage.start(number) }
            for number in order { try await stage.put("/of-n\(number)", into: number) }
            let bench = try stage.openKeys(order)
            try await waitForTwoClusters(bench)
            let home = try #require(order.first { bench.model.cluster.members.map(\.name) == ["n\($0)"] })
            try await stage.put("/later", into: home)
            try await bench.wait("the keys of n\(home)") {
                ["of-n\(home)", "later"].allSatisfy(bench.screen.contains) && !bench.screen.contains("of-n\(1 - home)")
            }
            #expect(bench.newHistories.allSatisfy { $0.hasPrefix("keys were read from the other cluster") })
        }
    }
}
