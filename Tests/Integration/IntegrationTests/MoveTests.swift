import Base
import Client
import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// Moving between etcd and our nodes, as docs/reference/snapshots.md describes it.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct MoveTests {}
    @Suite(.serialized) struct SeveralPeerURLTests {}
}

private func url(_ port: Int) -> String { "http://127.0.0.1:\(port)" }

private func succeed(_ command: [String], in scratch: Scratch) async throws {
    let process = try ChildProcess(command, environment: ["ETCDCTL_API": "3"], in: scratch)
    try #require(try await process.exit(seconds: 60) == 0, "\(command): \(process.errors)")
}

/// The commands of etcd or of Quarterdeck.
private struct Engine {
    var serve: [String]
    var restore: [String]

    static var ours: Engine {
        Engine(serve: [quarterdeck, "serve"], restore: [quarterdeck, "snapshot", "restore", "--bump-revision", "0"])
    }

    static func etcd(_ release: EtcdRelease) throws -> Engine {
        let tool = try release == .v3_4 ? release.etcdctl() : EtcdTools.path("etcdutl")
        return Engine(serve: [try release.server()], restore: [tool, "snapshot", "restore"])
    }
}

/// Three members that keep their addresses while the engine changes.
private final class MovingCluster {
    let scratch: Scratch
    let clientPorts: [Int]
    private let privatePorts: [Int]
    private let peerPorts: [Int]
    private var engine: Engine
    private var generation = 0
    private var processes: [Int: ChildProcess] = [:]
    private let members = 0..<3

    init(_ engine: Engine) throws {
        self.engine = engine
        scratch = try Scratch()
        clientPorts = try TestPorts.free(members.count)
        privatePorts = try TestPorts.free(members.count)
        peerPorts = try TestPorts.free(members.count)
        for member in members { try start(member, at: clientPorts[member]) }
    }

    /// The steps of the manual, in its order.
    func move(to next: Engine) async throws {
        for member in members {
            try await stop(member)
            try start(member, at: privatePorts[member])
            try await eventually("member \(member) at its private port", seconds: 60) {
                try await etcdctl(member).run(["endpoint", "health"]).status == 0
            }
        }
        let file = scratch.file("move-\(generation).db")
        try await etcdctl(0)("get", "any-key")
        try await succeed([quarterdeck, "snapshot", "save", file, "--endpoints", url(privatePorts[0])], in: scratch)
        for process in processes.values { try await process.killNow() }
        engine = next
        generation += 1
        for member in members { try await succeed(engine.restore + [file] + identity(member), in: scratch) }
        for member in members { try start(member, at: clientPorts[member]) }
    }

    private func etcdctl(_ member: Int) -> Etcdctl { Etcdctl([url(privatePorts[member])], scratch) }

    private func identity(_ member: Int) -> [String] {
        [
            "--name", "n\(member)", "--data-dir", scratch.file("data-\(generation)-\(member)"),
            "--initial-cluster", members.map { "n\($0)=\(url(peerPorts[$0]))" }.joined(separator: ","),
            "--initial-cluster-token", "move-\(generation)", "--initial-advertise-peer-urls", url(peerPorts[member]),
        ]
    }

    private func start(_ member: Int, at port: Int) throws {
        let flags = [
            "--listen-client-urls", url(port), "--advertise-client-urls", url(clientPorts[member]),
            "--listen-peer-urls", url(peerPorts[member]), "--heartbeat-interval", "50", "--election-timeout", "500",
        ]
        processes[member] = try ChildProcess(engine.serve + identity(member) + flags, in: scratch)
    }

    private func stop(_ member: Int) async throws {
        processes[member]?.signal(SIGTERM)
        _ = try await processes[member]?.exit()
    }
}

/// Writes new keys until it is cancelled.
/// - Returns: the revision of each acknowledged write, by key.
private func writeKeys(with client: EtcdClient, counting count: Counter) async -> [String: Revision] {
    var acknowledged: [String: Revision] = [:]
    for number in 0... {
        let key = "written/\(number)"
        if let result = try? await client.put(key, "x", options: CallOptions(timeout: .seconds(1))) {
            acknowledged[key] = result.header.revision
            count.increment()
        }
        guard (try? await Task.sleep(for: .milliseconds(5))) != nil else { break }
    }
    return acknowledged
}

extension Integration.MoveTests {
    /// One release only, to limit the time in CI.
    @Test(arguments: [EtcdRelease.v3_5]) func aMoveAndTheWayBackLoseNoWrite(_ release: EtcdRelease) async throws {
        let cluster = try MovingCluster(.etcd(release))
        let client = try EtcdClient(endpoints: cluster.clientPorts.map(url))
        let patient = CallOptions(timeout: .seconds(30))
        let count = Counter()
        func waitForWrites() async throws {
            let goal = count.value + 20
            try await eventually("20 more writes", seconds: 60) { count.value >= goal }
        }
        let writer = Task { await writeKeys(with: client, counting: count) }
        defer { writer.cancel() }
        try await waitForWrites()
        let lease = try await client.grantLease(ttlSeconds: 600, options: patient).id
        try await client.put("leased", "x", lease: lease, options: patient)
        for engine in [Engine.ours, try .etcd(release)] {
            try await cluster.move(to: engine)
            try await waitForWrites()
        }
        writer.cancel()
        let acknowledged = await writer.value
        let stored = try await client.range(RangeQuery(.from(Key("written/"))), options: patient).kvs
        let revisions = Dictionary(uniqueKeysWithValues: stored.map { ($0.keyText, $0.modRevision) })
        #expect(acknowledged.filter { revisions[$0.key] != $0.value } == [:], "of \(acknowledged.count) writes")
        #expect(try await client.lease(lease, withKeys: true, options: patient).keys.count == 1)
        await client.close()
        withExtendedLifetime(cluster) {}
    }

    @Test func etcdRefusesTheDirectoryOfANode() async throws {
        try await withServers { cluster in
            let node = cluster.nodes[0]
            func restart() async throws {
                try node.start()
                try await cluster.waitForLeader()
                #expect(try await cluster.etcdctl("get", "key", "--print-value-only") == "kept\n")
                try await node.kill()
            }
            try await cluster.client.put("key", "kept")
            try await node.kill()
            try await expectRefusal(of: node.dataDirectory, in: cluster.scratch)
            try await restart()
            // Earlier versions did not write the file.
            try FileManager.default.removeItem(atPath: node.dataDirectory + "/member/snap")
            try await restart()
            try await expectRefusal(of: node.dataDirectory, in: cluster.scratch)
            try await succeed([quarterdeck, "check", node.dataDirectory], in: cluster.scratch)
        }
    }

    @Test func etcdRefusesARestoredDirectory() async throws {
        try await withServers { cluster in
            let file = cluster.scratch.file("saved.db")
            try await cluster.etcdctl("snapshot", "save", file)
            for command in [["snapshot"], ["utl", "snapshot"]] {
                let directory = cluster.scratch.file("restored-by-\(command[0])")
                let restore = [quarterdeck] + command + ["restore", file, "--data-dir", directory]
                try await succeed(restore, in: cluster.scratch)
                try await expectRefusal(of: directory, in: cluster.scratch)
            }
        }
    }

    /// Each release of etcd exits, names the file, and adds nothing to the directory.
    private func expectRefusal(of directory: String, in scratch: Scratch) async throws {
        let before = try FileManager.default.subpathsOfDirectory(atPath: directory).sorted()
        for release in EtcdRelease.allCases {
            let urls = try TestPorts.free(2).map(url)
            let flags = [
                "--data-dir", directory, "--listen-client-urls", urls[0], "--advertise-client-urls", urls[0],
                "--listen-peer-urls", urls[1], "--initial-advertise-peer-urls", urls[1],
                "--initial-cluster", "default=\(urls[1])",
            ]
            let etcd = try ChildProcess([release.server()] + flags, in: scratch)
            #expect(try await etcd.exit(seconds: 10) != 0)
            #expect(etcd.errors.contains("member/snap/.touch: not a directory"), "\(etcd.errors)")
            #expect(try FileManager.default.subpathsOfDirectory(atPath: directory).sorted() == before)
        }
    }
}

extension Integration.SeveralPeerURLTests {
    /// - Parameter accepts: a proxy at the first URL accepts connections and closes them. Otherwise they are refused.
    @Test(arguments: [false, true]) func aClusterFormsBehindDeadFirstURLs(accepts: Bool) async throws {
        let scratch = try Scratch()
        // Members sort their URLs, so the lowest ports come first.
        let ports = try TestPorts.free(7).sorted { url($0) < url($1) }
        let dead = Array(ports[0..<2])
        let peers = Array(ports[2..<4])
        let clients = Array(ports[4..<6])
        let relays = accepts ? try dead.map { try Relay(from: $0, to: ports[6]) } : []
        defer { for relay in relays { relay.close() } }
        let cluster = (0..<2).map { "n\($0)=\(url(dead[$0])),n\($0)=\(url(peers[$0]))" }.joined(separator: ",")
        let nodes = try (0..<2).map { member in
            let flags = [
                "--name", "n\(member)", "--data-dir", scratch.file("n\(member)"), "--initial-cluster", cluster,
                "--listen-client-urls", url(clients[member]), "--advertise-client-urls", url(clients[member]),
                "--listen-peer-urls", url(peers[member]),
                "--initial-advertise-peer-urls", "\(url(dead[member])),\(url(peers[member]))",
            ]
            return try ChildProcess([quarterdeck, "serve"] + flags, in: scratch)
        }
        let client = try EtcdClient(endpoints: clients.map(url))
        try await eventually("a write", seconds: 20) {
            (try? await client.put("key", "x", options: CallOptions(timeout: .seconds(1)))) != nil
        }
        await client.close()
        for (node, port) in zip(nodes, dead.reversed()) {
            try await eventually("\(url(port)) in the log, once") {
                let lines = node.errors.split(separator: "\n").filter { $0.contains("cannot connect to a peer URL") }
                return lines.count { $0.contains(url(port)) } == 1
            }
        }
    }
}
