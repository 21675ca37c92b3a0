import Client
import Foundation
import QuarterdeckTestSupport
import QuarterdeckWire
import Testing

import class Server.EmbeddedCluster

@testable import QuarterdeckTestProgram

extension Integration {
    /// What `quarterdeck ctl` does beyond etcdctl, and what no transcript shows.
    @Suite(.serialized) struct CtlOwnTests {}
}

/// `quarterdeck ctl` on a server.
private struct Ctl {
    var endpoint: String
    var scratch: Scratch

    func start(_ words: [String], tool: String = "ctl", environment: [String: String?] = [:], input: String = "") throws -> ChildProcess {
        try ChildProcess([quarterdeck, tool] + words, environment: ["ETCDCTL_ENDPOINTS": endpoint].merging(environment) { $1 }, input: input, in: scratch)
    }

    func callAsFunction(_ words: String..., tool: String = "ctl", environment: [String: String?] = [:], status: Int32 = 0) async throws -> String {
        let process = try start(words, tool: tool, environment: environment)
        #expect(try await process.exit() == status, "\(words): \(process.output)\(process.errors)")
        return status == 0 ? process.output : process.errors
    }
}

extension Integration.CtlOwnTests {
    private func withCtl(_ body: (Ctl, ServeCluster) async throws -> Void) async throws {
        try await withServers { cluster in try await body(Ctl(endpoint: cluster.endpoints[0], scratch: cluster.scratch), cluster) }
    }

    @Test func yamlShowsTextAsText() async throws {
        try await withCtl { ctl, cluster in
            try await cluster.client.put("app/port", "8080")
            try await cluster.client.put(Array("app/raw".utf8), [0xff, 0x00])
            try await cluster.client.put("app/text", "two\nlines: \"x\"")
            let text = try await ctl("get", "app/", "--prefix", "-o", "yaml")
            for part in ["kvs:\n  - key: app/port\n", "    value: \"8080\"\n", "    value: !!binary /wA=\n", "    value: \"two\\nlines: \\\"x\\\"\"\n", "\ncount: 3\n"] {
                #expect(text.contains(part), "\(part)\nin\n\(text)")
            }
        }
    }

    @Test func streamPrintsWhatGetPrints() async throws {
        try await withCtl { ctl, cluster in
            for page in 0..<3 {
                var transaction = PBTxnRequest()
                transaction.success = (0..<700).map { number in
                    var put = PBRequestOp()
                    put.requestPut.key = .init("k/\(page)/\(number)".utf8)
                    put.requestPut.value = .init("\(number)".utf8)
                    return put
                }
                for start in stride(from: 0, to: 700, by: 100) {
                    var part = PBTxnRequest()
                    part.success = Array(transaction.success[start..<start + 100])
                    _ = try await cluster.client.call(.txn, part, PBTxnResponse.self)
                }
            }
            let whole = try await ctl("get", "k/", "--prefix")
            #expect(whole.split(separator: "\n").count == 4_200)
            #expect(try await ctl("get", "k/", "--prefix", "--stream") == whole)
            #expect(try await ctl("get", "k/", "--prefix", "--stream", "--limit", "1500") == ctl("get", "k/", "--prefix", "--limit", "1500"))
        }
    }

    @Test func keysAreCompletedUpToTheNextSlash() async throws {
        try await withCtl { ctl, cluster in
            for key in ["app/a/1", "app/a/2", "app/b", "app/ccc", "other"] { try await cluster.client.put(key, "v") }
            #expect(try await ctl("__complete", "get", "") == "app/\nother\n")
            #expect(try await ctl("__complete", "get", "--prefix", "app/") == "app/a/\napp/b\napp/ccc\n")
            #expect(try await ctl("__complete", "lease", "gr") == "grant\nkeep-alive\nlist\nrevoke\ntimetolive\n")
            #expect(try await ctl("__complete", "get", "--order", "") == "ASCEND\nDESCEND\n")
            // Nobody is asked for a password, and nobody waits.
            #expect(try await ctl("__complete", "get", "", environment: ["ETCDCTL_USER": "root"]) == "")
        }
    }

    @Test func clustersAreTakenByName() async throws {
        try await withCtl { ctl, cluster in
            let folder = cluster.scratch.file("config/quarterdeck/clusters")
            try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
            try Data("endpoints: \(ctl.endpoint)\n".utf8).write(to: URL(fileURLWithPath: folder + "/staging.yaml"))
            try await cluster.client.put("k", "v")
            // What the variables say is for another cluster.
            let environment: [String: String?] = ["XDG_CONFIG_HOME": cluster.scratch.file("config"), "ETCDCTL_ENDPOINTS": "127.0.0.1:1"]
            #expect(try await ctl("--context", "staging", "get", "k", environment: environment) == "k\nv\n")
            #expect(try await ctl("--context", "stagin", "get", "k", environment: environment, status: 128).contains("there are: staging"))
        }
    }

    /// The next one gets the lock at once, not when the lease has run out.
    @Test func aLockIsGivenBackByASignal() async throws {
        try await withCtl { ctl, cluster in
            let first = try ctl.start(["lock", "l", "--ttl", "600"])
            try await eventually("the lock\n\(first.errors)") { first.output.hasPrefix("l/") }
            let second = try ctl.start(["lock", "l", "--ttl", "600", "echo", "mine"])
            try await eventually("the second one in the queue") { try await cluster.client.range(RangeQuery(.prefix(Key("l/")))).kvs.count == 2 }
            #expect(second.output.isEmpty)
            first.signal(SIGINT)
            #expect(try await first.exit() == 0)
            #expect(try await second.exit() == 0)
            #expect(second.output == "mine\n")
            #expect(try await cluster.client.leases().isEmpty)
        }
    }

    @Test(arguments: [["lock", "q"], ["elect", "q", "me"]]) func aWaiterKeepsItsPlaceWhenItsMemberRestarts(_ words: [String]) async throws {
        try await withCtl { ctl, cluster in
            func queue() async throws -> [[UInt8]] { try await cluster.client.range(RangeQuery(.prefix(Key("q/")))).kvs.map(\.key) }
            let holder = try ctl.start(["lock", "q", "--ttl", "600"])
            try await eventually("the lock\n\(holder.errors)") { holder.output.hasPrefix("q/") }
            let waiter = try ctl.start(words + (words[0] == "lock" ? ["--ttl", "600"] : []))
            try await eventually("the second one in the queue") { try await queue().count == 2 }
            let keys = try await queue()
            try await cluster.nodes[0].kill()
            try cluster.nodes[0].start()
            try await cluster.waitForLeader()
            #expect(try await queue() == keys && waiter.output.isEmpty)
            holder.signal(SIGINT)
            #expect(try await holder.exit() == 0)
            try await eventually("its turn") { waiter.output.contains("\n") || !waiter.errors.isEmpty }
            #expect(keys.contains { waiter.output.utf8.starts(with: $0) }, "\(waiter.errors)")
            waiter.signal(SIGINT)
            #expect(try await waiter.exit() == 0)
        }
    }

    @Test func aCommandUnderALockDoesNotInheritTheConnection() async throws {
        try await withCtl { ctl, _ in
            let files = try await ctl("lock", "l", "--", "sh", "-c", "ls -l /proc/$$/fd")
            #expect(files.contains("/dev/null") && !files.contains("socket:"), "\(files)")
        }
    }

    @Test func aMirrorFollows() async throws {
        try await withCtl { ctl, cluster in
            try await withServers { other in
                try await cluster.client.put("a/1", "old")
                let mirror = try ctl.start(["make-mirror", "--prefix", "a/", "--dest-prefix", "b/", other.endpoints[0]])
                try await eventually("the first copy\n\(mirror.errors)") { try await other.client.get("b/1")?.valueText == "old" }
                // Another writer is not another history.
                try await other.client.put("b/1", "foreign")
                try await cluster.client.put("a/2", "new")
                try await cluster.client.delete("a/1")
                try await eventually("the changes\n\(mirror.errors)") { try await other.client.range(RangeQuery(.prefix(Key("")))).kvs.map(\.keyText) == ["b/2"] }
                mirror.signal(SIGTERM)
                _ = try await mirror.exit()
            }
        }
    }

    /// The mirror writes into its own cluster, where a renewal of the source's lease would hold the real lock too.
    @Test(arguments: [[], ["--rev", "4"]]) func aMirroredLockHasItsOwnLease(restart: [String]) async throws {
        try await withCtl { ctl, cluster in
            let client = cluster.client
            let words = ["make-mirror", "--prefix", "a/", "--dest-prefix", "b/", ctl.endpoint]
            let lease = try await client.grantLease(ttlSeconds: 12).id
            let renewal = client.renewLease(lease)
            defer { renewal.cancel() }
            try await client.put("a/lock", "me", lease: lease)
            var mirror = try ctl.start(words)
            try await eventually("the copy\n\(mirror.errors)") { try await client.get("b/lock") != nil }
            let copy = try #require(try await client.get("b/lock")).lease
            #expect(try await client.lease(copy).grantedSeconds == 12 && copy != lease)
            if !restart.isEmpty {
                mirror.signal(SIGKILL)
                _ = try await mirror.exit()
                mirror = try ctl.start(words + restart)
            }
            var lowest: Int64 = 12
            try await eventually("a renewal\n\(mirror.errors)") {
                let left = try await client.lease(copy).remainingSeconds
                defer { lowest = min(lowest, left) }
                return left > lowest && lowest < 10
            }
            try await client.revokeLease(copy)
            #expect(try await mirror.exit() == 1 && mirror.errors.contains("have expired at the destination"))
        }
    }

    /// The wiped store has the same ID, and is past the old revision when the mirror reconnects.
    @Test(arguments: ["source", "destination"]) func aMirrorStopsAtAnotherHistory(of side: String) async throws {
        try await withCtl { ctl, cluster in
            let ports = try TestPorts.free(2), isSource = side == "source"
            let port = (client: ports[0], peer: ports[1]), endpoint = "http://127.0.0.1:\(ports[0])"
            let old = EmbeddedCluster(ports: [port], dataDirectory: ctl.scratch.file("old"))
            try await old.start()
            let client = try EtcdClient(endpoints: [endpoint])
            let (source, destination) = isSource ? (client, cluster.client) : (cluster.client, client)
            try await source.put("a/1", "old")
            try await source.put("a/2", "old")
            let mirror = try Ctl(endpoint: isSource ? endpoint : ctl.endpoint, scratch: ctl.scratch)
                .start(["make-mirror", "--prefix", "a/", isSource ? ctl.endpoint : endpoint])
            try await eventually("the first copy") { try await destination.get("a/2") != nil }
            if isSource { mirror.signal(SIGSTOP) }
            await old.stop()
            let new = EmbeddedCluster(ports: [port], dataDirectory: ctl.scratch.file("new"))
            try await new.start()
            try await eventually("the new store") { (try? await client.put("other", "x")) != nil }
            try await client.put("other", "y")
            try await source.put("a/3", "new")
            mirror.signal(SIGCONT)
            #expect(try await mirror.exit() == 1)
            #expect(mirror.errors.contains("Error: the \(side)"), "\(mirror.errors)")
            let keys = try await destination.range(RangeQuery(.prefix(Key("a/")))).kvs.map(\.keyText)
            #expect(keys == (isSource ? ["a/1", "a/2"] : []))
            await client.close()
            await new.stop()
        }
    }

    /// The files of a real etcd: hashed as it does, and written anew for it to start on.
    @Test(.enabled(if: EtcdTools.isWanted, EtcdTools.advice)) func etcdsFilesAreHashedAndDefragmented() async throws {
        let scratch = try Scratch()
        let ports = try TestPorts.free(2)
        let client = "http://127.0.0.1:\(ports[0])", peer = "http://127.0.0.1:\(ports[1])", directory = scratch.file("data")
        func etcd() throws -> ChildProcess {
            try ChildProcess(
                [
                    EtcdRelease.v3_5.server(), "--name", "n1", "--data-dir", directory, "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls",
                    peer,
                    "--initial-advertise-peer-urls", peer, "--initial-cluster", "n1=\(peer)", "--log-level", "error",
                ], in: scratch)
        }
        let ctl = Ctl(endpoint: client, scratch: scratch)
        let connection = try EtcdClient(endpoints: [client])
        var server = try etcd()
        _ = try await connection.get("x", options: CallOptions(timeout: .seconds(30)))
        for number in 0..<200 { try await connection.put(Array("k\(number % 50)".utf8), [UInt8](repeating: 7, count: 20_000)) }
        try await connection.compact(Revision(150), isPhysical: true)
        let hash = try await connection.hashKV(of: Endpoint(client))
        let file = scratch.file("backup.db")
        _ = try await ctl("snapshot", "save", file)
        #expect(try await ctl("hashkv", file, tool: "utl") == "\(hash.hash), 201, 150\n")
        #expect(FileManager.default.fileExists(atPath: file + ".part") == false)

        server.signal(SIGTERM)
        _ = try await server.exit()
        let before = try FileManager.default.attributesOfItem(atPath: directory + "/member/snap/db")[.size] as? Int ?? 0
        _ = try await ctl("defrag", "--data-dir", directory, tool: "utl")
        let after = try FileManager.default.attributesOfItem(atPath: directory + "/member/snap/db")[.size] as? Int ?? 0
        #expect(after < before)
        server = try etcd()
        _ = try await connection.get("x", options: CallOptions(timeout: .seconds(30)))
        #expect(try await connection.hashKV(of: Endpoint(client), revision: hash.header.revision).hash == hash.hash)
        await connection.close()
        try await server.killNow()
    }

    /// Real data of etcd 3.5, written through its API of etcd 2.
    @Test(.onPinnedEtcd, .enabled(if: EtcdTools.isWanted, EtcdTools.advice), arguments: [[], ["--snapshot-count", "5"]])
    func keysOfEtcd2AreFoundInItsData(flags: [String]) async throws {
        for hasKeys in [false, true] {
            let kept = try Scratch()
            try await withRealEtcd(extra: ["--enable-v2"] + flags) { endpoint, scratch in
                let client = try EtcdClient(endpoints: [endpoint])
                if hasKeys {
                    let curl = try ChildProcess(["curl", "-sS", "-X", "PUT", "http://\(endpoint)/v2/keys/old", "-d", "value=1"], in: scratch)
                    #expect(try await curl.exit() == 0 && curl.output.contains("createdIndex"), "\(curl.output)\(curl.errors)")
                }
                for number in 0..<20 { _ = try await client.put("k", "\(number)") }
                await client.close()
                try FileManager.default.copyItem(atPath: scratch.file("etcd"), toPath: kept.file("etcd"))
            }
            let ctl = Ctl(endpoint: "", scratch: kept)
            let text = try await ctl("check", "v2store", "--data-dir", kept.file("etcd"), tool: "utl", status: hasKeys ? 1 : 0)
            #expect(text.contains(hasKeys ? "detected custom" : "No custom content found in both v2store and WAL records."), "\(text)")
            guard !flags.isEmpty, !hasKeys else { continue }
            // Snapshots that cannot be read may have keys.
            let folder = kept.file("etcd/member/snap")
            for name in try FileManager.default.contentsOfDirectory(atPath: folder) where name.hasSuffix(".snap") {
                try Data("x".utf8).write(to: URL(fileURLWithPath: folder + "/" + name))
            }
            #expect(try await ctl("check", "v2store", "--data-dir", kept.file("etcd"), tool: "utl", status: 1).contains("cannot be read"))
        }
    }

    @Test func optionsListsTheFlagsOfAllCommands() async throws {
        let text = try await Ctl(endpoint: "", scratch: Scratch())("options")
        #expect(text.hasPrefix("The following options can be passed to any command:\n\n"))
        #expect(text.contains("\n  -w, --write-out string") && text.contains("\n      --auth-jwt-token string") && text.contains("(default [127.0.0.1:2379])"), "\(text)")
    }

    /// The token that a login returns is enough, and without one the call is refused.
    @Test func aTokenTakesThePlaceOfAPassword() async throws {
        try await withCtl { ctl, cluster in
            for words in [["user", "add", "root:pw"], ["user", "grant-role", "root", "root"], ["auth", "enable"]] {
                let process = try ctl.start(words)
                #expect(try await process.exit() == 0, "\(process.errors)")
            }
            var request = PBAuthenticateRequest()
            (request.name, request.password) = ("root", "pw")
            let token = try await cluster.client.call(.authenticate, request, PBAuthenticateResponse.self).token
            #expect(try await ctl("put", "a", "1", environment: ["ETCDCTL_AUTH_JWT_TOKEN": token]) == "OK\n")
            #expect(try await ctl("put", "a", "1", status: 1).contains("user name is empty"))
        }
    }
}
