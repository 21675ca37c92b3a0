import Base
import Client
import Foundation
import Logging
import NIOCore
import NIOPosix
import QuarterdeckTestSupport
import Replica
import Testing
@testable import Server

/// One node in this process, started again and again as a person would.
@Suite(.serialized) struct NodeStartTests {
    /// What a test has: a directory that is gone at its end, and what nodes log.
    private struct Bed {
        let directory: String
        let log = CapturedLog()
        var dataDirectory: String { directory + "/data" }

        func configuration(client: Int = 0, peer: Int = 0, _ change: (inout NodeConfiguration) -> Void = { _ in }) -> NodeConfiguration {
            var configuration = NodeConfiguration()
            configuration.dataDirectory = dataDirectory
            configuration.listenClientURLs = [NodeURL(host: "127.0.0.1", port: client)]
            configuration.advertiseClientURLs = configuration.listenClientURLs
            configuration.listenPeerURLs = [NodeURL(host: "127.0.0.1", port: peer)]
            configuration.initialAdvertisePeerURLs = configuration.listenPeerURLs
            change(&configuration)
            return configuration
        }

        func start(_ configuration: NodeConfiguration) async throws(NodeError) -> Node {
            let log = log
            let group = MultiThreadedEventLoopGroup.singleton
            let logger = Logger(label: "test") { _ in log }
            return try await Node.start(configuration, in: NodeEnvironment(clientGroup: group, replicaGroup: group, logger: logger))
        }

        /// A node from its start to its end, its files closed.
        @discardableResult
        func live<T>(_ configuration: NodeConfiguration, _ body: (Node) async throws -> T) async throws -> T {
            var node: Node? = try await start(configuration)
            weak let own = node
            weak let driver = node!.driver
            let result: Result<T, any Error>
            do { result = .success(try await body(node!)) } catch { result = .failure(error) }
            await node!.stop()
            node = nil
            #expect(await eventually { own == nil && driver == nil })
            return try result.get()
        }

        func withClient<T>(of node: Node, _ body: (EtcdClient) async throws -> T) async throws -> T {
            let client = try EtcdClient(endpoints: [node.configuration.listenClientURLs[0].description])
            do {
                let result = try await body(client)
                await client.close()
                return result
            } catch {
                await client.close()
                throw error
            }
        }
    }

    private func run(_ body: (Bed) async throws -> Void) async throws { try await withDirectory { try await body(Bed(directory: $0)) } }
    private static let patient = CallOptions(timeout: .seconds(30))

    @Test(arguments: [false, true]) func aNodeThatIsStillReferredToHasClosedItsFiles(isKilled: Bool) async throws {
        try await run { bed in
            let first = try await bed.start(bed.configuration())
            _ = try await bed.withClient(of: first) { try await $0.put("key", [1], options: Self.patient) }
            if isKilled { await first.kill() } else { await first.stop() }
            let found = try await bed.live(bed.configuration()) { second in
                try await bed.withClient(of: second) { try await $0.get("key", options: Self.patient) }
            }
            #expect(found?.value == [1])
            withExtendedLifetime(first) {}
        }
    }

    private static let hasIPv6 = (try? ClaimedPort(NodeURL(host: "::1", port: 0), sharesPort: false)) != nil

    /// etcd-operator and Testcontainers pass 0.0.0.0, also on networks that have only IPv6.
    @Test(.enabled(if: hasIPv6, "this machine does not have IPv6")) func allAddressesIncludeIPv6() throws {
        let port = try TestPorts.free(1)[0]
        let all = try ClaimedPort(NodeURL(host: "0.0.0.0", port: port), sharesPort: false)
        let loopback = try ClaimedPort(NodeURL(host: "::1", port: port), sharesPort: false)
        #expect(all.overlaps(loopback) && all.url.host == "0.0.0.0")
        // Earlier versions needed both, and still start.
        var both = NodeConfiguration()
        both.listenPeerURLs = [NodeURL(host: "127.0.0.1", port: 0)]
        both.listenClientURLs = [all.url, loopback.url]
        _ = try ClaimedPorts(both)
    }

    @Test func allAddressesCanShareAPortWithOne() throws {
        let port = try TestPorts.free(1)[0]
        var shared = NodeConfiguration()
        shared.sharesPorts = true
        shared.listenPeerURLs = [NodeURL(host: "127.0.0.1", port: 0)]
        shared.listenClientURLs = ["0.0.0.0", "127.0.0.1"].map { NodeURL(host: $0, port: port) }
        _ = try ClaimedPorts(shared)
    }

    @Test(arguments: [
        "data/member/snap/db", "data/member/snap/db.tmp.123", "data/member/snap/0000000000000002-00000000000186a1.snap",
        "data/member/snap/00000000000186a1.snap.db", "data/member/wal/0000000000000000-0000000000000000.wal",
        "data/member/wal/0000000000000003-00000000000186a1.wal.broken", "data/snap/db",
        "data/member/wal.tmp/0000000000000000-0000000000000000.wal", "log/0000000000000000-0000000000000000.wal",
    ])
    func anyFileOfEtcdIsRefusedWithoutATrace(name: String) async throws {
        try await run { bed in
            let file = URL(fileURLWithPath: bed.directory + "/" + name)
            let folder = file.deletingLastPathComponent()
            try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
            try Data("etcd".utf8).write(to: file)
            let before = try DamagedMember.contents(of: bed.directory)
            let configuration = bed.configuration { $0.logDirectory = bed.directory + "/log" }
            let error = await #expect(throws: NodeError.self) { try await bed.start(configuration) }
            #expect(error?.description.contains("real etcd member (\(file.path))") == true)
            #expect(try DamagedMember.contents(of: bed.directory) == before)
            guard name.hasPrefix("data/") else { return }
            let refusal = #expect(throws: DataDirectoryCheck.Refusal.self) {
                try DataDirectoryCheck.run(bed.dataDirectory)
            }
            // Only a start knows the member's flags, which its advice has.
            #expect(refusal?.description.prefix { $0 != "`" } == error?.description.prefix { $0 != "`" })
        }
    }

    @Test func noMessageAdvisesAMoveOntoAnotherLog() async throws {
        try await run { bed in
            let log = bed.directory + "/log"
            try await bed.live(bed.configuration { ($0.dataDirectory, $0.logDirectory) = (log + "-data", log) }) { _ in }
            try await bed.live(bed.configuration()) { _ in }
            let mixed = bed.configuration { $0.logDirectory = log }
            let text = await #expect(throws: NodeError.self) { try await bed.start(mixed) }?.description ?? ""
            #expect(text.contains("holds another log") && !text.contains("move the files"), "\(text)")
        }
    }

    /// People who come from etcd keep their flags.
    @Test func ourLogMayLieWhereEtcdHasItsOwn() async throws {
        try await run { bed in
            let configuration = bed.configuration { $0.logDirectory = bed.dataDirectory + "/member/wal" }
            for _ in 0..<2 { try await bed.live(configuration) { _ in } }
            #expect(try DataDirectoryCheck.run(bed.dataDirectory).isSound)
        }
    }

    @Test func aFailedRestoreRemovesOnlyItsOwnFiles() async throws {
        try await run { bed in
            let configuration = bed.configuration { $0.logDirectory = bed.directory + "/log" }
            var restore = SnapshotRestore(path: bed.directory + "/db", configuration: configuration)
            restore.skipsHashCheck = true
            try EtcdDatabase(revisions: Array(2...9)).write(to: restore.path)
            // A node starts in the same directories while the restore runs.
            let others = [bed.dataDirectory + "/member/store/file", bed.directory + "/log/wal-0000000000000001.log"]
            #expect(throws: (any Error).self) {
                try restore.run { _ in
                    for file in others.map({ URL(fileURLWithPath: $0) }) {
                        let folder = file.deletingLastPathComponent()
                        try? FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
                        try? Data().write(to: file)
                    }
                }
            }
            #expect(others.allSatisfy { FileManager.default.fileExists(atPath: $0) })
            #expect(try FileManager.default.contentsOfDirectory(atPath: bed.dataDirectory) == ["member"])
        }
    }

    @Test func aPortThatIsTakenLeavesNoTraceAndAnotherOneWorks() async throws {
        try await run { bed in
            let holder = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton).bind(host: "127.0.0.1", port: 0).get()
            let taken = holder.localAddress!.port!
            for configuration in [bed.configuration(client: taken), bed.configuration(peer: taken)] {
                let error = await #expect(throws: NodeError.self) { try await bed.start(configuration) }
                #expect(error?.description == "127.0.0.1:\(taken) is already in use: stop the program that uses it, or choose another port")
                #expect(!FileManager.default.fileExists(atPath: bed.dataDirectory))
            }
            try await bed.live(bed.configuration()) { node in
                try await bed.withClient(of: node) { _ = try await $0.put(Array("k".utf8), Array("v".utf8), options: Self.patient) }
            }
            try await holder.close().get()
        }
    }

    @Test func oneAddressIsNotForTwoPurposes() async throws {
        try await run { bed in
            let port = try TestPorts.free(1)[0]
            for host in ["127.0.0.1", "localhost", "0.0.0.0", "::"] {
                let configuration = bed.configuration(client: port) { $0.listenPeerURLs = [NodeURL(host: host, port: port)] }
                let error = await #expect(throws: NodeError.self) { try await bed.start(configuration) }
                #expect(error?.description.contains("are the same port: give one of them another") == true, "\(host): \(String(describing: error))")
            }
            #expect(!FileManager.default.fileExists(atPath: bed.dataDirectory))
        }
    }

    @Test func aMemberBelievesItsDataAndNotWhatTheFlagsSayOfItsFirstStart() async throws {
        try await run { bed in
            let ports = try TestPorts.free(2)
            let identity = try await bed.live(bed.configuration(peer: ports[0])) { node in
                try await bed.withClient(of: node) { _ = try await $0.put(Array("k".utf8), Array("v".utf8), options: Self.patient) }
                return node.identity
            }
            for isExisting in [false, true] {
                let moved = bed.configuration(peer: ports[1]) { configuration in
                    configuration.name = "renamed"
                    configuration.initialClusterToken = "another"
                    configuration.isExistingCluster = isExisting
                    configuration.initialCluster = ["somebody", "else"].map { (name: $0, url: NodeURL(host: "10.0.0.1", port: 1)) }
                }
                try await bed.live(moved) { again in
                    #expect(again.identity.member == identity.member && again.identity.cluster == identity.cluster)
                    try await bed.withClient(of: again) { (client) async throws in
                        #expect(try await client.get("k", options: Self.patient)?.valueText == "v")
                        // The name is told anew; where peers find it only `member update` changes.
                        #expect(try await eventually { try await client.members().members.map(\.name) == ["renamed"] })
                        #expect(try await client.members().members.map(\.peerURLs) == [["http://127.0.0.1:\(ports[0])"]])
                    }
                }
            }
        }
    }

    @Test func portZeroIsAnyThatIsFreeAndIsToldByItsNumber() async throws {
        try await run { bed in
            let configuration = bed.configuration { $0.listenMetricsURLs = [NodeURL(host: "127.0.0.1", port: 0)] }
            let member = try await bed.live(configuration) { node in
                let urls = node.configuration.listenClientURLs + node.configuration.listenPeerURLs + node.configuration.listenMetricsURLs
                #expect(urls.allSatisfy { $0.port > 0 } && Set(urls).count == 3, "\(urls)")
                try await bed.withClient(of: node) { client in
                    _ = try await client.put(Array("k".utf8), Array("v".utf8), options: Self.patient)
                    // Clients are told what they can use. The peers' URL, which makes the member's id, stays.
                    #expect(try await eventually { try await client.members().members.map(\.clientURLs) == [[urls[0].description]] })
                    #expect(try await client.members().members.map(\.peerURLs) == [["http://127.0.0.1:0"]])
                }
                return node.identity.member
            }
            // Its data are good for any port.
            try await bed.live(configuration) { #expect($0.identity.member == member) }
        }
    }

    @Test func anEmbeddedClusterFindsPortsByItself() async throws {
        try await withDirectory { directory in
            let cluster = EmbeddedCluster(ports: [(0, 0), (0, 0), (0, 0)], dataDirectory: directory)
            try await cluster.start()
            let places = cluster.nodes
            #expect(
                places.allSatisfy { $0.clientURL.port > 0 && $0.peerURL.port > 0 }
                    && Set(places.flatMap { [$0.clientURL, $0.peerURL] }).count == 6)
            let client = try EtcdClient(endpoints: places.map(\.clientURL.description))
            _ = try await client.put(Array("k".utf8), Array("v".utf8), options: Self.patient)
            // A member counts as started, for a change of the membership, once its name is known.
            #expect(try await eventually { try await client.members().members.allSatisfy { !$0.name.isEmpty } })
            let added = try await cluster.addNode(port: (0, 0))
            #expect(added.clientURL.port > 0 && cluster.nodes.last == added)
            // The same port in the next life.
            await cluster.kill(places[0].id)
            try await cluster.start(places[0].id)
            #expect(cluster.nodes[0] == places[0] && cluster.node(places[0].id)?.configuration.listenClientURLs == [places[0].clientURL])
            await client.close()
            await cluster.abandon()
        }
    }

    @Test func clientsAreServedAtASocketsFile() async throws {
        try await run { bed in
            let path = bed.directory + "/etcd.sock"
            let configuration = bed.configuration { $0.listenClientURLs = [NodeURL(scheme: "unix", host: path, port: 0)] }
            try leaveSocket(at: path)
            try await bed.live(configuration) { node in
                try await bed.withClient(of: node) { client in
                    _ = try await client.put(Array("k".utf8), Array("v".utf8), options: Self.patient)
                    #expect(try await client.get("k")?.valueText == "v")
                }
                let other = bed.configuration {
                    $0.listenClientURLs = configuration.listenClientURLs
                    $0.dataDirectory = bed.directory + "/other"
                }
                let busy = await #expect(throws: NodeError.self) { try await bed.start(other) }
                #expect(busy?.description.hasPrefix("\(path) is already in use") == true)
            }
            #expect(!FileManager.default.fileExists(atPath: path))
            // What is no socket is nothing to remove.
            #expect(FileManager.default.createFile(atPath: path, contents: Data("dear".utf8)))
            let file = await #expect(throws: NodeError.self) { try await bed.start(configuration) }
            #expect(file?.description.contains("it is no socket") == true && FileManager.default.contents(atPath: path) == Data("dear".utf8))
        }
    }

    /// As a killed process does.
    private func leaveSocket(at path: String) throws {
        let descriptor = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0)
        defer { close(descriptor) }
        let isBound = try SocketAddress(unixDomainSocketPath: path).withSockAddr { bind(descriptor, $0, socklen_t($1)) == 0 }
        try #require(isBound && FileManager.default.fileExists(atPath: path))
    }

    @Test func whyAnAddressCannotBeHadIsSaid() async throws {
        try await run { bed in
            let configuration = bed.configuration { $0.listenPeerURLs = [NodeURL(host: "192.0.2.1", port: 1)] }
            let error = await #expect(throws: NodeError.self) { try await bed.start(configuration) }
            #expect(error?.description.contains("this machine has no such address") == true, "\(String(describing: error))")
        }
    }

    @Test func aJoinDoesNotWaitForASilentMemberOnceAnotherHasAnswered() async throws {
        try await FaultTestBed.run(1) { bed in
            let id = try await bed.leader()
            let group = MultiThreadedEventLoopGroup.singleton
            let silent = try await ServerBootstrap(group: group).bind(host: "127.0.0.1", port: 0).get()
            let urls = [NodeURL(scheme: "http", host: "127.0.0.1", port: silent.localAddress!.port!)]
            let remote = try await RemoteCluster.fetch(
                from: urls + bed.cluster.nodes.map(\.peerURL), within: .hours(1), on: group)
            #expect(remote.members.map(\.id) == [id])
            try await silent.close().get()
        }
    }

    /// A dialled connection between members carries what is sent at once.
    @Test func peersAreDialledWithoutDelay() async throws {
        let group = MultiThreadedEventLoopGroup.singleton
        let server = try await ServerBootstrap(group: group).bind(host: "127.0.0.1", port: 0).get()
        let port = server.localAddress!.port!
        let dialled = PeerDialer().connect(host: "127.0.0.1", port: port, isTLS: false, on: group.next()) { _ in }
        let channel = try await dialled.get()
        #expect(try await channel.getOption(.tcpOption(.tcp_nodelay)).get() == 1)
        try await channel.close().get()
        try await server.close().get()
    }
}
