import Base
import Client
import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckTestProgram
@testable import QuarterdeckWidgets

extension Integration {
    /// An open console while its etcd ends, and another one takes the address.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct NewHistoryTests {}
}

extension Integration.NewHistoryTests {
    enum Successor: CaseIterable {
        /// The same ID and a lower revision.
        case wiped
        /// The same ID, and it has passed the old revision before the console reaches it.
        case refilled
        case otherCluster
    }

    private final class Stage {
        let bench: ConsoleBench
        private let scratch: Scratch
        private let ports: [Int]
        private var process: ChildProcess?

        /// The console has Keys and a watch open, and has seen the writes of `/old`.
        static func run(_ body: (Stage) async throws -> Void) async throws {
            let stage = try Stage()
            do {
                try await stage.start("first")
                try await stage.put("/both", "first")
                stage.bench.type("2")
                try await stage.expect("both")
                stage.bench.type(":watch /\n")
                try await stage.expect("is live")
                for number in 1...3 { try await stage.put("/old", "old-\(number)") }
                try await stage.expect("old-3")
                try await body(stage)
            } catch {
                Issue.record("\(error)\n\(stage.bench.screen)")
            }
            await stage.bench.end()
            try await stage.process?.killNow()
        }

        private init() throws {
            (scratch, ports) = (try Scratch(), try TestPorts.free(3))
            bench = try ConsoleBench(["127.0.0.1:\(ports[0])"], mode: .readWrite)
        }

        /// - Parameter port: the console knows only the first.
        func start(_ directory: String, token: String = "one", port: Int = 0) async throws {
            try await process?.killNow()
            let (client, peer) = ("http://127.0.0.1:\(ports[port])", "http://127.0.0.1:\(ports[2])")
            process = try ChildProcess(
                [
                    EtcdRelease.v3_5.server(), "--name", "n1", "--data-dir", scratch.file(directory),
                    "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer,
                    "--initial-advertise-peer-urls", peer, "--initial-cluster", "n1=\(peer)",
                    "--initial-cluster-token", token, "--log-level", "error",
                ], in: scratch)
            _ = try await value("/both", port: port)
        }

        /// `/both` gets the revision that it had in the first cluster, with another value.
        func replace(by successor: Successor) async throws {
            try await start("second", token: successor == .otherCluster ? "two" : "one", port: 1)
            try await put("/both", "second", port: 1)
            for _ in 0..<(successor == .wiped ? 0 : 9) { try await put("/filler", "x", port: 1) }
            try await start("second")
        }

        func put(_ key: String, _ value: String, port: Int = 0) async throws {
            _ = try await call(port) { try await $0.put(key, value) }
        }

        func value(_ key: String, port: Int = 0) async throws -> String? {
            try await call(port) { try await $0.get(key, options: CallOptions(timeout: .seconds(60)))?.valueText }
        }

        func call<Result>(_ port: Int, _ body: (EtcdClient) async throws -> Result) async throws -> Result {
            let client = try EtcdClient(endpoints: ["127.0.0.1:\(ports[port])"])
            let result = try await body(client)
            await client.close()
            return result
        }

        func expect(_ text: String) async throws { try await bench.wait(text) { bench.screen.contains(text) } }
    }

    @Test(arguments: Successor.allCases) func keysAndWatchShowTheNewStore(successor: Successor) async throws {
        try await Stage.run { stage in
            let bench = stage.bench
            try await stage.replace(by: successor)
            try await stage.expect("watching after rev")
            try await stage.put("/new", "fresh")
            try await stage.expect("fresh")
            #expect(!bench.screen.contains("missed") && bench.screen.ranges(of: "watching after rev").count == 1)
            let plain = try await stage.call(0) { try await $0.range(RangeQuery(.prefix(Key("/")))) }
            bench.type("2")
            try await bench.wait("the keys of a plain read") {
                let keys = bench.model.screens[KeysScreen.self]
                return keys.tree.filter { !$0.isDirectory }.map(\.path) == plain.kvs.map(\.path)
                    && keys.following == .live && bench.model.cluster.revision == plain.header.revision
                    && bench.screen.contains("second")
            }
        }
    }

    @Test func aRestartedMemberIsLiveWithoutAWrite() async throws {
        try await Stage.run { stage in
            try await stage.start("first", port: 1)
            try await stage.expect("resuming after")
            try await stage.start("first")
            try await stage.expect("no event missed")
            try await stage.bench.wait("live keys") { stage.bench.model.screens[KeysScreen.self].following == .live }
            #expect(!stage.bench.screen.contains("watching after rev"))
        }
    }

    @Test func anOpenEditKeepsItsTextAndIsReviewed() async throws {
        try await Stage.run { stage in
            let bench = stage.bench
            bench.type(":go /both\netyped-")
            try await stage.expect("typed-first")
            try await stage.replace(by: .wiped)
            try await stage.expect("the cluster went back")
            bench.press(.control("s"))
            try await bench.waitForReview()
            #expect(bench.screen.contains("typed-first") && bench.screen.contains("o overwrite"), "\(bench.screen)")
            #expect(try await stage.value("/both") == "second")
        }
    }

    @Test func aRevocationOfTheOldStoreEndsNoLease() async throws {
        try await Stage.run { stage in
            let (bench, lease) = (stage.bench, LeaseID(0x1234))
            _ = try await stage.call(0) { try await $0.grantLease(ttlSeconds: 600, id: lease) }
            bench.type("7")
            try await stage.expect("600 s")
            bench.type("D")
            await bench.idle()
            try await stage.replace(by: .refilled)
            _ = try await stage.call(0) { try await $0.grantLease(ttlSeconds: 600, id: lease) }
            bench.type(bench.screen.contains("y yes") ? "y" : RevokeLease.proof(lease) + "\n")
            #expect(!bench.model.console.pending.isEmpty)
            await bench.idle()
            #expect(try await stage.call(0) { try await $0.leases() } == [lease])
        }
    }

    @Test func aReviewOfTheOldStoreWritesNothing() async throws {
        try await Stage.run { stage in
            let bench = stage.bench
            bench.type(":go /both\nD")
            try await bench.waitForReview()
            try await stage.replace(by: .wiped)
            // The screen has not handled any event since then.
            bench.type("y")
            await bench.idle()
            #expect(try await stage.value("/both") == "second")
        }
    }
}
