import Base
import Client
import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckConnections
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckSession
@testable import QuarterdeckTestProgram
@testable import QuarterdeckWidgets

extension Integration {
    /// The work that reading actions give a real etcd, by its own counters.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct ServerCostTests {}
}

extension Integration.ServerCostTests {
    private func metric(_ name: String, _ label: String = "", of endpoint: String) async throws -> Int {
        let text = try await MetricsProbe(try ClientConfiguration(endpoint)).fetch(Endpoint(endpoint))
        let line = text.split(separator: "\n").first { $0.hasPrefix(name) && (label.isEmpty || $0.contains(label)) }
        return Int(try #require(line?.split(separator: " ").last.flatMap { Double($0) }))
    }

    private func calls(_ method: String, of endpoint: String) async throws -> Int {
        try await metric("grpc_server_started_total", "grpc_method=\"\(method)\"", of: endpoint)
    }

    /// 30 MB in 3,000 revisions.
    private func writeHistory(_ client: EtcdClient) async throws {
        let value = String(repeating: "x", count: 10_000)
        _ = try await (0..<3_000).concurrentMap(width: 32) { try await client.put("/busy/\($0 % 20)", value) }
        // etcd reports the size of its last commit.
        _ = try await client.hashKV(of: client.configuration.endpoints[0])
    }

    @Test func oldDeletionsAreReadAfterAQuestionAndOnlyOnce() async throws {
        try await withRealEtcd { endpoint, _ in
            let client = try EtcdClient(endpoints: [endpoint])
            for key in ["/old", "/new/a", "/new/b"] { try await client.put(key, "was " + key) }
            _ = try await client.delete(DeleteCommand(.single(Key("/old"))))
            try await writeHistory(client)
            _ = try await client.delete(DeleteCommand(.prefix(Key("/new/"))))
            let bench = try ConsoleBench([endpoint], mode: .readOnly)
            func listed(_ names: String...) async throws {
                try await bench.wait("\(names)") {
                    let keys = bench.model.screens[KeysScreen.self]
                    return !keys.isListGrowing && keys.search?.results.map(\.key) == names.map { Key($0) }
                }
            }
            bench.type("2i")
            try await listed("/new/a", "/new/b")
            for found in ["All keys deleted after", "since the first revision"] {
                bench.type("[")
                try await bench.wait(for: "This can hold up the cluster's writes.")
                bench.type("y")
                try await bench.wait(for: found)
            }
            try await listed("/new/a", "/new/b", "/old")
            let watches = try await calls("Watch", of: endpoint)
            bench.type("r")
            try await listed("/old", "/new/a", "/new/b")
            bench.type("s/=")
            try await bench.wait(for: "a condition has no blanks")
            bench.type("/old\n")
            try await listed("/old")
            #expect(try await calls("Watch", of: endpoint) == watches)
            await bench.end()
        }
    }

    @Test func readingACompactedStoreFailsAtMostOneCall() async throws {
        try await withRealEtcd { endpoint, _ in
            let client = try EtcdClient(endpoints: [endpoint])
            for number in 0..<40 { try await client.put("/k/\(number % 2)", "before") }
            _ = try await client.compact(try await client.get("/k/1")?.modRevision ?? 0)
            for number in 0..<6 { try await client.put("/k/\(number)", "after \(number)") }
            _ = try await client.delete(DeleteCommand(.single(Key("/k/1"))))
            let bench = try ConsoleBench([endpoint], mode: .readOnly)
            for number in [0, 2, 3, 4, 5] {
                bench.type(":go /k/\(number)\n")
                try await bench.wait("the history") { bench.keyState.history.key == Key("/k/\(number)") }
            }
            bench.type("t")
            try await bench.wait("the search for earlier versions") { bench.keyState.history.isComplete }
            bench.type("i")
            try await bench.wait(for: "Keys deleted after revision 41", "after 1")
            let text = try await MetricsProbe(try ClientConfiguration(endpoint)).fetch(Endpoint(endpoint))
            let refused = text.split(separator: "\n").filter { $0.contains("grpc_code=\"OutOfRange\"") }
            #expect(refused.compactMap { $0.split(separator: " ").last.flatMap { Int($0) } }.reduce(0, +) <= 1)
            await bench.end()
        }
    }

    /// The proxy merges watches of the same range, and then drops all but the first 1,000 revisions of a replay.
    @Test func aReplayBehindTheProxyIsComplete() async throws {
        try await withRealEtcd { endpoint, scratch in
            let client = try EtcdClient(endpoints: [endpoint])
            _ = try await (0..<1_200).concurrentMap(width: 32) { try await client.put("/busy", "\($0)") }
            let address = "127.0.0.1:\(try TestPorts.free(1)[0])"
            let flags = ["--endpoints", endpoint, "--listen-addr", address, "--advertise-client-url", address]
            let proxy = try ChildProcess([EtcdRelease.v3_5.server(), "grpc-proxy", "start"] + flags, in: scratch)
            do {
                _ = try await EtcdClient(endpoints: [address]).get("x", options: CallOptions(timeout: .seconds(30)))
                let bench = try ConsoleBench([address], mode: .readOnly)
                bench.type("2")
                try await bench.wait("the index") {
                    bench.keyState.following == .live && bench.model.cluster.isBehindProxy
                }
                bench.type(":watch @1\n")
                try await bench.wait("the watch") {
                    if bench.screen.contains("This can hold up") { bench.type("y") }
                    return bench.screen.contains("1,200 events") && bench.screen.contains("none missed")
                }
                await bench.end()
            } catch {
                try? await proxy.killNow()
                throw error
            }
            try await proxy.killNow()
        }
    }

    @Test func watchesThatAreFarBehindDoNotReplay() async throws {
        let port = try TestPorts.free(1)[0]
        try await withRealEtcd(extra: ["--advertise-client-urls", "http://127.0.0.1:\(port)"]) { endpoint, _ in
            let client = try EtcdClient(endpoints: [endpoint])
            let target = try #require(endpoint.split(separator: ":").last.flatMap { Int($0) })
            var relay = try Relay(from: port, to: target)
            defer { relay.close() }
            try await client.put("/gone", "")
            let bench = try ConsoleBench(["127.0.0.1:\(port)"], mode: .readOnly)
            bench.type(":watch /\n")
            try await bench.wait(for: "is live")
            bench.type("2")
            try await bench.wait("the index") { bench.model.screens[KeysScreen.self].following == .live }
            relay.close()
            _ = try await client.delete(DeleteCommand(.single(Key("/gone"))))
            try await writeHistory(client)
            relay = try Relay(from: port, to: target)
            try await bench.wait("the present names") {
                let keys = bench.model.screens[KeysScreen.self]
                return keys.present.index.isComplete && keys.present.index.keys.count == 20
                    && !keys.hasKey(Key("/gone"))
            }
            bench.type("3")
            try await bench.wait(for: "skipped to spare the cluster")
            try await client.put("/later", "")
            try await bench.wait(for: "/later")
            #expect(relay.responseBytes < 3_000_000)
            await bench.end()
        }
    }

    @Test(arguments: [":go /d/\nR/e/\n", "/*.tmp\naR/d/*.bak\n"])
    func aRenameOfManyKeysTakesAFewReads(keys: String) async throws {
        try await withRealEtcd { endpoint, _ in
            let client = try EtcdClient(endpoints: [endpoint])
            for hundred in 0..<30 {
                let names = (0..<50).flatMap { ["/d/\(hundred)x\($0).tmp", "/d/\(hundred)x\($0).keep"] }
                _ = try await client.txn(Transaction(then: names.map { .put(PutCommand($0, "v")) }))
            }
            let bench = try ConsoleBench([endpoint], mode: .readWrite)
            bench.type("2" + keys.dropLast())
            try await bench.wait("the form") { bench.model.overlay is Form && bench.model.console.typeAhead == nil }
            await bench.idle()
            let before = try await calls("Range", of: endpoint)
            bench.type("\n")
            try await bench.waitForReview()
            #expect((bench.model.overlay as? Review)?.set.keyCount == (keys.first == ":" ? 3_000 : 1_500))
            // The observer's reads count too, and their number depends on the time.
            #expect(try await calls("Range", of: endpoint) - before < 150)
            await bench.end()
        }
    }
}

extension ConsoleBench {
    fileprivate var keyState: KeysState { model.screens[KeysScreen.self] }
}
