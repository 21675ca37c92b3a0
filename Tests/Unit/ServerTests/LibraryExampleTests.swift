import Foundation
import QuarterdeckClient
import QuarterdeckCluster
import QuarterdeckTestSupport
import Testing

// The functions of docs/reference/libraries.md and of the libraries' DocC catalogues, to run them. `.ci/snippets`
// compiles all snippets from the pages themselves.

func greet(in directory: String) async throws -> String? {
    let cluster = EmbeddedCluster(nodes: 3, dataDirectory: directory)
    try await cluster.start()

    let client = try EtcdClient(configuration: ClientConfiguration(cluster.nodes[0].clientURL.authority))
    try await client.put("greeting", "hello")
    let greeting = try await client.get("greeting")

    await client.close()
    await cluster.stop()
    return greeting.map { String(decoding: $0.value, as: UTF8.self) }
}

// MARK: QuarterdeckClient.docc

func greet(at endpoint: String) async throws {
    let client = try EtcdClient(endpoints: [endpoint])
    try await client.put("greeting", "hello")
    if let greeting = try await client.get("greeting") { print(greeting.valueText) }
    await client.close()
}

func secureClient() throws -> EtcdClient {
    var configuration = try ClientConfiguration("https://etcd-1:2379", "https://etcd-2:2379", "https://etcd-3:2379")
    configuration.tls = .init(caFile: "ca.pem", certificateFile: "client.pem", keyFile: "client-key.pem")
    (configuration.user, configuration.password) = ("alice", "wonder")
    configuration.requestTimeout = .seconds(3)
    return try EtcdClient(configuration: configuration)
}

func follow(_ client: EtcdClient, from saved: Revision) async throws {
    for try await batch in client.watch(prefix: "config/", startRevision: saved) {
        for event in batch.events { print(event.kind, event.kv.keyText, event.kv.valueText) }
        // Keep batch.nextRevision to go on there after a restart.
    }
}

func register(_ client: EtcdClient, _ serve: @escaping @Sendable () async throws -> Void) async throws {
    try await client.withLease { lease in
        try await client.put("services/web/10.0.0.7", "ready", lease: lease)
        try await serve()
    }
}

func append(_ line: String, _ client: EtcdClient) async throws -> Bool {
    try await client.withLock("locks/journal") { lock in
        let journal = try await client.get("journal")?.valueText ?? ""
        return try await client.txn(Transaction(if: [lock.isHeld], then: [.put(PutCommand("journal", journal + line))])).succeeded
    }
}

// MARK: QuarterdeckCluster.docc

func withCluster(in directory: String, _ use: (_ endpoints: [String]) async throws -> Void) async throws {
    let cluster = EmbeddedCluster(nodes: 3, dataDirectory: directory)
    try await cluster.start()
    try await use(cluster.nodes.map { "http://\($0.clientURL.authority)" })
    await cluster.stop()
}

func survivesItsLeader(in directory: String, _ check: (_ endpoints: [String]) async throws -> Void) async throws {
    let cluster = EmbeddedCluster(nodes: 3, dataDirectory: directory)
    try await cluster.start()
    let endpoints = cluster.nodes.map { "http://\($0.clientURL.authority)" }
    try await check(endpoints)

    if let leader = cluster.nodes.first(where: { cluster.node($0.id)?.status?.raft.role == .leader }) {
        await cluster.kill(leader.id)
        try await check(endpoints)
        try await cluster.start(leader.id)
    }
    await cluster.stop()
}

func disturb(_ cluster: EmbeddedCluster) {
    let nodes = cluster.nodes.map(\.id.rawValue)
    var plan = FaultPlan()
    plan[disk: nodes[0]].syncDelayMicroseconds = 50_000
    plan[from: nodes[1], to: nodes[2]].isCut = true
    cluster.obey(plan)
}

@Suite struct LibraryExampleTests {
    @Test func theExamplesWork() async throws {
        let directory = FileManager.default.temporaryDirectory.appendingPathComponent("quarterdeck-example-\(UUID().uuidString)").path
        defer { try? FileManager.default.removeItem(atPath: directory) }
        #expect(try await greet(in: directory + "/a") == "hello")
        try await survivesItsLeader(in: directory + "/b") { endpoints in
            let client = try EtcdClient(endpoints: endpoints)
            #expect(try await append("x", client))
            await client.close()
        }
    }
}
