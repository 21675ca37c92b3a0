import Base
import Client
import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckConnections
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckScreenKit
@testable import QuarterdeckSession
@testable import QuarterdeckTestProgram
@testable import QuarterdeckWidgets

extension Integration {
    /// A session with real etcd behind a link: its requests, its endpoints and its prefix.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct RemoteClusterTests {}
}

extension ConsoleBench {
    fileprivate var keys: KeysState { model.screens[KeysScreen.self] }
}

extension Integration.RemoteClusterTests {
    private func relay(to endpoint: String) throws -> (relay: Relay, endpoint: String) {
        let port = try TestPorts.free(1)[0]
        return (try Relay(from: port, to: Int(endpoint.split(separator: ":").last!)!), "127.0.0.1:\(port)")
    }

    @Test(arguments: EtcdRelease.allCases) func namespacesTakeAFewRequestsAndThenNone(release: EtcdRelease) async throws
    {
        try await withRealEtcd(release) { endpoint, _ in
            let client = try EtcdClient(endpoints: [endpoint])
            for space in 100..<250 {
                _ = try await client.txn(
                    Transaction(then: (0..<40).map { .put(PutCommand("/pods/ns\(space)/\($0)", "")) }))
            }
            let bench = try ConsoleBench([endpoint])
            bench.type("2")
            try await bench.wait("all names") { bench.keys.present.index.isComplete }
            let count = bench.nameRequestCount
            #expect(count <= 10)
            bench.type(":go /pods/ns249/39\n")
            #expect(bench.keys.selectedKey == Key("/pods/ns249/39"))
            bench.type("//pods/ns200/\n")
            try await bench.wait(for: "40 matches")
            try await client.put("/pods/ns200/new", "")
            try await bench.wait(for: "41 matches")
            #expect(bench.nameRequestCount == count)
            await bench.end()
        }
    }

    @Test(arguments: [false, true]) func metricsAreCompressedAndShareAConnection(isEtcd: Bool) async throws {
        func check(_ endpoint: String) async throws {
            let (relay, entrance) = try relay(to: endpoint)
            defer { relay.close() }
            let probe = MetricsProbe(try ClientConfiguration(entrance))
            var textBytes = 0
            for _ in 0..<3 { textBytes += try await probe.fetch(Endpoint(entrance)).utf8.count }
            #expect(relay.accepted == 1)
            #expect(relay.responseBytes < textBytes / 3)
            relay.breakConnections()
            #expect(try await probe.fetch(Endpoint(entrance)).contains("etcd_server_has_leader"))
        }
        if isEtcd {
            try await withRealEtcd { endpoint, _ in try await check(endpoint) }
        } else {
            try await withServers { try await check($0.endpoints[0]) }
        }
    }

    /// The deletions are more than one batch of the watch apart, and the newest revision is a put.
    @Test(arguments: EtcdRelease.allCases) func deletedKeysAreFoundAndRestored(release: EtcdRelease) async throws {
        try await withRealEtcd(release) { endpoint, _ in
            let client = try EtcdClient(endpoints: [endpoint])
            func lose(_ key: String) async throws -> Revision {
                try await client.put(key, "value of " + key)
                let deletion = Transaction(then: [.delete(DeleteCommand(.single(Key(key))))])
                return try await client.txn(deletion).header.revision
            }
            _ = try await client.compact(try await lose("/compacted"))
            _ = try await lose("/old")
            // A comparison of names finds only this first life of the key.
            try await client.put("/new", "earlier value")
            _ = try await (0..<1_100).concurrentMap(width: 64) { try await client.put("/busy", "\($0)") }
            _ = try await client.delete(DeleteCommand(.single(Key("/new"))))
            for number in 0..<20 { try await client.put("/busy", "\(number)") }
            for key in ["/new", "/again"] { _ = try await lose(key) }
            try await client.put("/again", "present")
            let bench = try ConsoleBench([endpoint], mode: .readWrite)
            try await bench.wait("the size of the store") { bench.model.cluster.storeBytes != nil }
            bench.type("2/is:del\n")
            // Only a replay finds keys that have lived for one revision. A small store gets one unasked.
            try await bench.wait(for: "after revision 3. Older ones are compacted", "value of /old", "value of /new")
            _ = try await lose("/live")
            try await bench.wait(for: "value of /live")
            #expect(bench.keys.search?.results.map(\.key) == ["/live", "/new", "/old"].map { Key($0) })
            bench.type("aB")
            try await bench.waitForReview()
            bench.type("y")
            try await bench.wait(for: "restore ok: 3 keys", "no key matches")
            let restored = try await client.range(RangeQuery(.from(Key("/c")))).kvs
            #expect(restored.map(\.value) == ["/live", "/new", "/old"].map { Array("value of \($0)".utf8) })
            await bench.end()
        }
    }

    /// The value takes longer than any timeout of the console.
    @Test(.onPinnedEtcd) func aValueThatFillsTheLinkIsNotAProblemOfTheCluster() async throws {
        try await withRealEtcd { endpoint, _ in
            try await EtcdClient(endpoints: [endpoint]).put("/large", String(repeating: "x", count: 1_400_000))
            let (relay, entrance) = try relay(to: endpoint)
            defer { relay.close() }
            relay.limit(bytesPerSecond: 250_000)
            let bench = try ConsoleBench([entrance])
            try await bench.wait("the known faults of this release") { !bench.model.problems.isEmpty }
            var problems: Set<String> = []
            bench.onEvents = { problems.formUnion(bench.model.problems.filter { $0.severity > .note }.map(\.cause)) }
            let known = Set(bench.model.problems.map(\.cause))
            bench.type(":go /large\n")
            try await bench.wait("the value") { bench.keys.value.current != nil }
            #expect(problems.subtracting(known).isEmpty)
            #expect(relay.responseBytes < 1_700_000, "it is read once")
            bench.onEvents = {}
            await bench.end()
        }
    }

    /// The report takes three seconds on this link. The relay and the client are one process, as behind a local proxy.
    @Test func theClientsOfABusyNodeArriveOverASlowLink() async throws {
        try await withServers { cluster in
            for number in 0..<100 { try await cluster.client.put("/prefix-\(number)/key", "") }
            let (relay, entrance) = try relay(to: cluster.endpoints[0])
            defer { relay.close() }
            let arguments = ["clients", "--json", "--command-timeout", "60s", "--endpoints", entrance]
            _ = try await cluster.scratch.runQuarterdeck(arguments)
            relay.limit(bytesPerSecond: relay.responseBytes / 3)
            let (status, process) = try await cluster.scratch.runQuarterdeck(arguments)
            #expect(status == 0 && process.output.contains("/prefix-"), "\(process.errors)")
        }
    }

    @Test func theUsersTimeoutAlsoHoldsForPings() throws {
        var options = ConnectionOptions(endpoints: ["127.0.0.1:1"])
        #expect(try options.configurationForMembers().overdueTimeout == .seconds(2))
        options.commandTimeoutNanoseconds = 30_000_000_000
        let raised = try options.configurationForMembers()
        #expect(raised.keepAliveTimeout == .seconds(30) && raised.overdueTimeout == .seconds(30))
        #expect(raised.timeout(usually: .seconds(20)) == .seconds(30))
        #expect(raised.timeout(usually: .seconds(120)) == .seconds(120))
    }

    @Test func anEditInAFullClusterNamesTheCauseAndTheFix() async throws {
        try await withRealEtcd { endpoint, _ in
            let client = try EtcdClient(endpoints: [endpoint])
            let member = try await client.put("/key", "old").header.memberID
            _ = try await client.raise(Alarm(member: member, kind: .noSpace))
            let bench = try ConsoleBench([endpoint], mode: .readWrite)
            bench.type(":go /key\n")
            try await bench.wait("the value") { bench.keys.value.current != nil }
            bench.type("enew, ")
            bench.press(.control("s"))
            try await bench.wait(for: "put failed: the cluster is full (NOSPACE): free space in Members")
            #expect(try await client.get("/key")?.valueText == "old")
            await bench.end()
        }
    }

    @Test func theWorkloadStopsBeforeEtcdIsFull() async throws {
        try await withRealEtcd(extra: ["--quota-backend-bytes", "4000000"]) { endpoint, _ in
            let bench = try ConsoleBench([endpoint], mode: .readWrite)
            try await bench.wait("the quota") { bench.model.cluster.members.first?.quotaBytes != nil }
            bench.model.world.workload.settings = WorkloadSettings(putsPerSecond: 500, valueBytes: 2_100)
            bench.type("Wy")
            try await bench.wait(for: "workload stopped: ", "would pass 75% of its quota of 4.0 MB")
            try await bench.wait("the last sample") { bench.model.workload.last?.isFinal == true }
            #expect(!bench.model.workload.isOn)
            let client = try EtcdClient(endpoints: [endpoint])
            try await client.put("/after", "fits")
            #expect(try await client.alarms().isEmpty)
            await bench.end()
        }
    }

    @Test func keysAndWritesContinueWithoutTheOnlyGivenMember() async throws {
        try await withEtcd(3, .v3_5) { cluster in
            let other = try EtcdClient(endpoints: Array(cluster.endpoints[1...]))
            let bench = try ConsoleBench([cluster.endpoints[0]], mode: .readWrite)
            bench.type(":watch /\n2")
            try await bench.wait("all members") {
                bench.model.cluster.members.count(where: \.isUp) == 3 && bench.keys.following == .live
            }
            try await cluster.kill(0)
            try await bench.wait("another leader") {
                bench.model.cluster.members.count(where: \.isUp) == 2 && bench.model.cluster.leader?.isUp == true
            }
            try await other.put("/after", "theirs")
            try await bench.wait("the key") { bench.keys.hasKey(Key("/after")) }
            bench.type(":go /after\nemine, ")
            bench.press(.control("s"))
            try await bench.wait(for: "put ok")
            #expect(try await other.get("/after")?.valueText == "mine, theirs")
            bench.type("3")
            try await bench.wait(for: "/after")
            await bench.end()
        }
    }

    @Test func aPrefixLimitsReadsWatchesAndWrites() async throws {
        try await withRealEtcd { endpoint, _ in
            let client = try EtcdClient(endpoints: [endpoint])
            let lease = try await client.grantLease(ttlSeconds: 600).id
            for key in ["/team/a/1", "/team/ab", "/zone"] { try await client.put(key, "v", lease: lease) }
            let file = try ClusterFile.parse("endpoints: \(endpoint)\nprefix: /team/a/\nmode: read-write", in: "/")
            let opened = try OpenedCluster(file.state(named: "c"), file.connection(password: nil))
            let bench = ConsoleBench(opened)
            bench.type("2")
            try await bench.wait("the watch") { bench.keys.following == .live }
            for key in ["/team/b", "/team/a/2"] { try await client.put(key, "v") }
            try await bench.wait("the new key") { bench.keys.hasKey(Key("/team/a/2")) }
            #expect(bench.keys.present.index.keys.map(\.key) == [Key("/team/a/1"), Key("/team/a/2")])
            for command in ["go", "watch"] {
                bench.type(":\(command) /zone\(command)\n")
                #expect(bench.screen.contains("/zone\(command) is outside of --prefix /team/a/"))
            }
            let before = try await client.status().header.revision
            let edits = ChangeSet("put", ["/team/a/3", "/team/a"].map { .put(Key($0), [1], over: nil, lease: .none) })
            let commands: [ClusterCommand] = [
                .keys(.write(RequestID(number: 901), edits)),
                .leases(.revoke(RequestID(number: 902), lease, undoLimit: 10, acceptsUnread: true)),
                .setWorkload(RequestID(number: 903), settings: WorkloadSettings()),
            ]
            for command in commands { bench.runner.perform(command) }
            try await bench.wait("three refusals") { bench.journal.count { $0.contains("prefix") } == 3 }
            #expect(try await client.status().header.revision == before)
            await bench.end()
        }
    }

    @Test(arguments: ["", "''", "/app/*", #"/a\x"#, "[/a/, /b/]"]) func aDoubtfulPrefixIsRefused(text: String) {
        #expect(throws: (any Error).self) { try ClusterFile.parse("endpoints: a:2379\nprefix: \(text)", in: "/") }
    }
}
