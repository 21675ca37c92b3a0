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
            #expect(bench.screen.contains("Press [ for older ones"))
            bench.type("[")
            try await bench.wait(for: "This can hold up the cluster's writes.")
            bench.type("y")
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
