import Base
import Client
import Foundation
import QuarterdeckProcesses
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// What an earlier version stored opens whole.
    @Suite(.serialized) struct StoredDataTests {}
}

extension Integration.StoredDataTests {
    /// Three members' data directories in an archive of `Tests/Fixtures/StoredData`, and what is in them.
    struct Archive: Sendable, CustomTestStringConvertible {
        var name: String
        /// The members' own URLs: data are believed, not flags.
        var peerPorts: [Int]
        var revision: Int64
        var compacted: Int64
        var keys: Int64
        var hash: UInt32
        var lease: Int64
        var leasedKeys: Int
        var testDescription: String { name }

        static let all = [
            Archive(name: "1-afe9d9f", peerPorts: [21_611, 21_621, 21_631], revision: 696, compacted: 566, keys: 231, hash: 4_211_951_284, lease: 0x1092, leasedKeys: 40)
        ]
    }

    @Test(arguments: Archive.all) func opensWhole(_ archive: Archive) async throws {
        let scratch = try Scratch()
        let file = Checkout.fixtures + "/StoredData/\(archive.name).tar.xz"
        try await run("tar", "-xJf", file, "-C", scratch.path, in: scratch)
        try await eventually("the members' ports are free") { archive.peerPorts.allSatisfy(LoopbackPort.isFree) }

        let names = archive.peerPorts.indices.map { "n\($0 + 1)" }
        let cluster = zip(names, archive.peerPorts).map { "\($0)=http://127.0.0.1:\($1)" }.joined(separator: ",")
        let ports = try TestPorts.free(names.count)
        let nodes = names.indices.map {
            ServeNode(name: names[$0], clientPort: ports[$0], peerPort: archive.peerPorts[$0], initialCluster: cluster, extra: ["--initial-cluster-token", "fixture"], in: scratch)
        }
        for node in nodes { try FileManager.default.moveItem(atPath: scratch.file(node.name), toPath: node.dataDirectory) }
        do {
            for node in nodes { try node.start() }
            try await check(archive, nodes)
            // What this version has written to them opens again.
            for node in nodes { try await node.kill() }
            for node in nodes { try node.start() }
            try await check(archive, nodes)
        } catch {
            for node in nodes { try? await node.kill() }
            throw error
        }
        for node in nodes { try await node.kill() }
        for node in nodes { try await run(quarterdeck, "check", node.dataDirectory, in: scratch) }
    }

    @Test func aDefragmentedPlaygroundOpensWhole() async throws {
        let scratch = try Scratch()
        let file = Checkout.fixtures + "/StoredData/playground-23e62f2e.tar.xz"
        try await run("tar", "-xJf", file, "-C", scratch.path, in: scratch)
        let directory = scratch.file("playground")
        let script = """
            for port in 21700 21710 21720; do
                export ETCDCTL_ENDPOINTS=127.0.0.1:$port
                etcdctl --command-timeout 60s get '' --prefix --count-only -w fields | grep -E 'Revision|Count'
                etcdctl endpoint hashkv -w fields | grep '"Hash"'
            done
            etcdctl get '' --prefix --rev 3 >/dev/null
            ! etcdctl get '' --prefix --rev 2
            """
        let member = "\"Revision\" : 6\n\"Count\" : 43\n\"Hash\" : 2171092371\n"
        // The second round opens what this version has written.
        for flags in [[], ["--base-port", "21700"]] {
            try await eventually("the members' ports are free") { (21_700...21_722).allSatisfy(LoopbackPort.isFree) }
            let (status, process) = try await scratch.runQuarterdeck(
                ["playground"] + flags + ["--data-dir", directory, "--", "sh", "-ec", script])
            #expect(status == 0 && process.output == member + member + member, "\(process.output)\(process.errors)")
        }
        for name in ["n1", "n2", "n3"] { try await run(quarterdeck, "check", directory + "/" + name, in: scratch) }
    }

    @Test func aPlaygroundWithALayoutOpensWhole() async throws {
        let scratch = try Scratch()
        let file = Checkout.fixtures + "/StoredData/playground-d0e494ca.tar.xz"
        try await run("tar", "-xJf", file, "-C", scratch.path, in: scratch)
        let script = """
            for port in 21700 21710 21720 21730 21740; do
                export ETCDCTL_ENDPOINTS=127.0.0.1:$port
                etcdctl --command-timeout 60s get '' --prefix --count-only -w fields | grep -E 'Revision|Count'
                etcdctl endpoint hashkv -w fields | grep '"Hash"'
            done
            """
        try await eventually("the members' ports are free") { (21_700...21_742).allSatisfy(LoopbackPort.isFree) }
        let (status, process) = try await scratch.runQuarterdeck(
            ["playground", "--data-dir", scratch.file("playground"), "--", "sh", "-ec", script])
        let members = String(repeating: "\"Revision\" : 31\n\"Count\" : 30\n\"Hash\" : 48177504\n", count: 5)
        #expect(status == 0 && process.output == members, "\(process.output)\(process.errors)")
    }

    @Test func aPlaygroundKeepsItsFlagsAndAnUnfinishedEditIsOffered() async throws {
        let scratch = try Scratch()
        let file = Checkout.fixtures + "/StoredData/playground-4c2bd4fb.tar.xz"
        try await run("tar", "-xJf", file, "-C", scratch.path, in: scratch)
        // The transaction is too large for the default of --max-txn-ops.
        let script = #"""
            for port in 21900 21910 21920; do
                export ETCDCTL_ENDPOINTS=127.0.0.1:$port
                etcdctl --command-timeout 60s get '' --prefix --count-only -w fields | grep -x '"Count" : 10'
                etcdctl endpoint hashkv -w fields | grep -x '"Hash" : 2206814888'
            done
            { echo; seq -f 'get k%g' 200; echo; echo; } | etcdctl --command-timeout 60s txn >/dev/null
            echo checked
            read line
            """#
        try await eventually("the members' ports are free") { (21_900...21_922).allSatisfy(LoopbackPort.isFree) }
        let playground = try PseudoTerminal(
            [quarterdeck, "playground", "--data-dir", scratch.file("playground"), "--", "sh", "-ec", script],
            environment: scratch.scriptEnvironment().compactMapValues { $0 })
        try playground.wait(for: "checked", seconds: 120)
        let home = ["HOME": scratch.file("home")]
        let console = try PseudoTerminal([quarterdeck, "attach", "fixture"], environment: home)
        try console.wait(for: "Continue this edit?", seconds: 60)
        console.send("y")
        try console.wait(for: "v1-unsaved", seconds: 60)
        console.signal(SIGTERM)
        _ = try console.waitForExit(seconds: 60)
        playground.send("\r")
        #expect(try playground.waitForExit(seconds: 60) == 0)
    }

    @Test func filteredDumpsAPrefixAndASeparatorAreRead() async throws {
        let scratch = try Scratch()
        let file = Checkout.fixtures + "/StoredData/files-68d5e5ff.tar.xz"
        try await run("tar", "-xJf", file, "-C", scratch.path, "--strip-components=1", in: scratch)
        let script = #"""
            for port in 21900 21910 21920; do
                export ETCDCTL_ENDPOINTS=127.0.0.1:$port
                etcdctl --command-timeout 60s get '' --prefix --count-only -w fields | grep -x '"Count" : 5'
                etcdctl endpoint hashkv -w fields | grep -x '"Hash" : 2207701501'
            done
            { echo; seq -f 'get k%g' 200; echo; echo; } | etcdctl --command-timeout 60s txn >/dev/null
            for dump in "$1/filtered.jsonl" "$1/filtered.yaml"; do
                etcdctl del app:db:host
                if "$0" load "$dump" --yes --delete; then exit 1; fi
                "$0" load "$dump" --yes
                etcdctl get app:db:host --print-value-only | grep -x b
            done
            "$0" report "$1/recorder" | grep n3
            echo checked
            read line
            """#
        try await eventually("the members' ports are free") { (21_900...21_922).allSatisfy(LoopbackPort.isFree) }
        let command = ["sh", "-ec", script, quarterdeck, scratch.path]
        let playground = try PseudoTerminal(
            [quarterdeck, "playground", "--data-dir", scratch.file("playground"), "--"] + command,
            environment: scratch.scriptEnvironment().compactMapValues { $0 })
        try playground.wait(for: "checked", seconds: 120)
        let console = try PseudoTerminal([quarterdeck, "attach", "fixture"], environment: ["HOME": scratch.file("home")])
        try console.wait(for: "Keys", seconds: 60)
        console.send("2")
        for text in ["begin with app:", "tree :"] { try console.wait(for: text, seconds: 60) }
        console.signal(SIGTERM)
        _ = try console.waitForExit(seconds: 60)
        playground.send("\r")
        #expect(try playground.waitForExit(seconds: 60) == 0)
    }

    @Test func aGrownPlaygroundAndItsRecordingOpenWhole() async throws {
        let scratch = try Scratch()
        let file = Checkout.fixtures + "/StoredData/files-00c0adea.tar.xz"
        try await run("tar", "-xJf", file, "-C", scratch.path, "--strip-components=1", in: scratch)
        // The shop's leases may end after the start.
        let script = """
            for port in 21900 21910 21920 21930; do
                export ETCDCTL_ENDPOINTS=127.0.0.1:$port
                etcdctl --command-timeout 60s get /shop/config/ --prefix --count-only -w fields | grep Count
                etcdctl endpoint hashkv --rev 349 -w fields | grep '"Hash"'
            done
            """
        try await eventually("the members' ports are free") { (21_900...21_932).allSatisfy(LoopbackPort.isFree) }
        let (status, process) = try await scratch.runQuarterdeck(
            ["playground", "--data-dir", scratch.file("playground"), "--", "sh", "-ec", script])
        let members = String(repeating: "\"Count\" : 86\n\"Hash\" : 909524733\n", count: 4)
        #expect(status == 0 && process.output == members, "\(process.output)\(process.errors)")
        let (_, report) = try await scratch.runQuarterdeck(["report", scratch.file("session.qdr")])
        #expect(report.output.contains("n3") && report.output.contains("n4"), "\(report.output)\(report.errors)")
    }

    private func run(_ command: String..., in scratch: Scratch) async throws {
        let process = try ChildProcess(command, in: scratch)
        try await eventually("the end of \(command)", seconds: 120) { process.status != nil }
        #expect(process.status == 0, "\(command): \(process.errors)")
    }

    private func check(_ archive: Archive, _ nodes: [ServeNode]) async throws {
        func client(_ user: String, _ password: String) throws -> EtcdClient {
            var configuration = ClientConfiguration(endpoints: try nodes.map { try $0.endpoint })
            (configuration.user, configuration.password) = (user, password)
            configuration.requestTimeout = .seconds(30)
            return try EtcdClient(configuration: configuration)
        }
        let root = try client("root", "rootpw"), reader = try client("ann", "annpw")
        let all = try await root.range(RangeQuery(.from(Key([0]))))
        #expect(all.count == archive.keys && all.header.revision == Revision(archive.revision))
        #expect(all.kvs.contains { $0.key == Array("/big".utf8) && $0.value.count == 640_000 })
        #expect(all.kvs.contains { $0.key == Array("empty".utf8) && $0.value.isEmpty })
        #expect(all.kvs.contains { $0.key == Array(0...255) })
        for node in nodes {
            try await eventually("\(node.name) has caught up") { try await root.status(of: node.endpoint).header.revision == Revision(archive.revision) }
            #expect(try await root.hashKV(of: node.endpoint, revision: Revision(archive.revision)).hash == archive.hash, "\(node.name)")
        }
        let lease = try await root.lease(LeaseID(archive.lease), withKeys: true)
        #expect(lease.keys.count == archive.leasedKeys && lease.remainingSeconds > 0 && lease.remainingSeconds <= lease.grantedSeconds)
        // History is there from the compaction on, and not before.
        _ = try await root.range(RangeQuery(.from(Key([0])), revision: Revision(archive.compacted)))
        await #expect(throws: EtcdError.self) { try await root.range(RangeQuery(.from(Key([0])), revision: Revision(archive.compacted - 1))) }
        // Users have their passwords and rights.
        #expect(try await reader.range(RangeQuery(.prefix(Key("/app/")))).count > 0)
        await #expect(throws: EtcdError.service(.permissionDenied)) { try await reader.get("empty") }
        await root.close()
        await reader.close()
    }
}
