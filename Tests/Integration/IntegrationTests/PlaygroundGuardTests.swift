import Base
import Client
import Foundation
import QuarterdeckProcesses
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import Synchronization
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// `playground --auth` and `--tls`, as seen by a client that has neither a login nor a certificate.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct PlaygroundGuardTests {}
}

/// A service that has forgotten its login. It keeps trying to read, write and watch.
private final class ForgetfulClient: Sendable {
    let admitted = Mutex<Set<String>>([])
    /// The ports that have demanded a login.
    let refusing = Mutex<Set<Int>>([])

    func keepTrying(_ ports: [Int]) async throws {
        try await withThrowingDiscardingTaskGroup { group in
            for port in ports {
                group.addTask {
                    try await self.keepTrying("read", port) {
                        _ = try await $0.range(RangeQuery(.prefix(Key("/")), limit: 1, isSerializable: true))
                    }
                }
                group.addTask { try await self.keepTrying("write", port) { _ = try await $0.put("/forgot", "x") } }
                group.addTask {
                    try await self.keepTrying("watch", port) { client in
                        let watch = client.watch(prefix: "/")
                        defer { watch.cancel() }
                        _ = try await watch.started()
                    }
                }
            }
        }
    }

    private func keepTrying(_ name: String, _ port: Int, _ call: (EtcdClient) async throws -> Void) async throws {
        var configuration = ClientConfiguration(endpoints: [try Endpoint("127.0.0.1:\(port)")])
        configuration.minimumBackoff = .milliseconds(5)
        configuration.maximumBackoff = .milliseconds(5)
        let client = try EtcdClient(configuration: configuration)
        repeat {
            do {
                try await call(client)
                admitted.withLock { _ = $0.insert("\(name) at \(port)") }
            } catch let error as EtcdError where error.isService(.userEmpty) {
                refusing.withLock { _ = $0.insert(port) }
            } catch {
                continue
            }
        } while (try? await Task.sleep(for: .milliseconds(5))) != nil
        await client.close()
    }
}

extension Integration.PlaygroundGuardTests {
    private func awaitReady(_ playground: ChildProcess) async throws {
        try await eventually("the first line: \(playground.errors)", seconds: 120) {
            playground.output.contains("\n") || playground.status != nil
        }
        try #require(playground.status == nil, "\(playground.errors)")
    }

    private func fault(_ phrase: String, in scratch: Scratch) async throws {
        let (status, process) = try await scratch.runQuarterdeck(["fault", phrase])
        try #require(status == 0, "\(process.errors)")
    }

    private func end(_ playground: ChildProcess) async throws {
        playground.signal(SIGTERM)
        #expect(try await playground.exit(seconds: 120) == 143, "\(playground.errors)")
    }

    /// After a kill, a store may be older than the entry that enabled logins.
    @Test(
        arguments: ["embedded", "process", "etcd"], Cases.all(["empty", "file", "snapshot", "kept"], inCI: ["kept"]))
    func noRequestPassesWithoutALoginDuringAnyStart(engine: String, data: String) async throws {
        let scratch = try Scratch()
        let base = try TestPorts.base(3)
        var flags = ["playground", "--engine", engine, "--base-port", "\(base)"]
        try (0..<2_000).map { "/key\($0): secret\n" }.joined().write(
            toFile: scratch.file("file"), atomically: false, encoding: .utf8)
        if data == "snapshot" || data == "kept" {
            let script = "ETCDCTL_ENDPOINTS=127.0.0.1:\(base) etcdctl --command-timeout 60s snapshot save snapshot"
            let (status, earlier) = try await scratch.runQuarterdeck(
                flags + ["--from", "file", "--data-dir", "kept", "--", "sh", "-c", script])
            try #require(status == 0, "\(earlier.errors)")
        }
        if data != "empty" { flags += [data == "kept" ? "--data-dir" : "--from", data] }
        let clientPorts = [base, base + 10, base + 20]
        let client = ForgetfulClient()
        // Without a guard, the first node listens at these two behind its proxy.
        let trying = Task { try await client.keepTrying(clientPorts + [base + 2, base + 3]) }
        defer { trying.cancel() }
        func awaitRefusals() async throws {
            client.refusing.withLock { $0 = [] }
            try await eventually("a refusal of each node", seconds: 120) {
                client.refusing.withLock { $0.isSuperset(of: clientPorts) }
            }
        }
        let playground = try scratch.startQuarterdeck(flags + ["--auth"])
        try await awaitReady(playground)
        for phrase in ["kill all", "heal all"] { try await fault(phrase, in: scratch) }
        try await awaitRefusals()
        try await end(playground)
        #expect(client.admitted.withLock(\.self) == [])
    }

    @Test func aClusterWhoseSetupFailsServesNoClient() async throws {
        let scratch = try Scratch()
        let base = try TestPorts.base(3)
        // The third node cannot start, so the playground does not add its users.
        try FileManager.default.createDirectory(atPath: scratch.file("kept"), withIntermediateDirectories: false)
        try Data().write(to: URL(fileURLWithPath: scratch.file("kept/n3")))
        let playground = try scratch.startQuarterdeck(
            ["playground", "--plain", "--auth", "--engine", "process", "--data-dir", "kept", "--base-port", "\(base)"])
        try await eventually("the failure: \(playground.output)", seconds: 120) {
            playground.output.contains("nodes did not start")
        }
        let result = try await Etcdctl(["127.0.0.1:\(base)"], scratch).run(["--command-timeout", "3s", "put", "a", "b"])
        #expect(result.status != 0 && LoopbackPort.isListening(base), "\(result)")
        try await end(playground)
    }

    @Test func rootMayStillTurnLoginsOff() async throws {
        let script = """
            export ETCDCTL_DIAL_TIMEOUT=60s ETCDCTL_COMMAND_TIMEOUT=60s
            etcdctl auth disable >&2; unset ETCDCTL_USER ETCDCTL_PASSWORD
            quarterdeck fault kill n1 >&2; quarterdeck fault heal all >&2
            etcdctl put a b
            """
        let (status, process) = try await Scratch().runQuarterdeck(
            [
                "playground", "--auth", "--nodes", "1", "--base-port", "\(try TestPorts.base(1))", "--", "sh", "-ec",
                script,
            ])
        #expect(status == 0 && process.output == "OK\n", "\(process.errors)")
    }

    /// `.ci/image-test` tries the peer ports as another user, which needs root.
    @Test(arguments: ["embedded", "process", "etcd"], [false, true])
    func withTLSTheNodesListenOnlyInAPrivateFolder(engine: String, hasLongPath: Bool) async throws {
        let scratch = try Scratch()
        let base = try TestPorts.base(3)
        var environment = try scratch.scriptEnvironment()
        let temporary = scratch.file(hasLongPath ? String(repeating: "long,", count: 30) : "t")
        try FileManager.default.createDirectory(atPath: temporary, withIntermediateDirectories: false)
        environment["TMPDIR"] = temporary
        let playground = try ChildProcess(
            [quarterdeck, "playground", "--tls", "--engine", engine, "--base-port", "\(base)"],
            environment: environment, in: scratch)
        try await awaitReady(playground)
        let processes = [playground.pid] + SystemProcesses.ofPlayground(in: temporary).values
        let sockets = Set(processes.flatMap(SystemProcesses.openSockets))
        let ready = try JSON(String(playground.output.prefix { $0 != "\n" }))
        let faultURL = try #require(ready["environment"]["QUARTERDECK_FAULT_URL"].text)
        let faultPort = try #require(URL(string: faultURL)?.port)

        let listening = try (table("tcp") + table("tcp6")).filter {
            $0[3] == "0A" && sockets.contains("socket:[\($0[9])]")
        }
        let ports = listening.compactMap { Int($0[1].suffix(4), radix: 16) }
        #expect(Set(ports) == Set([0, 1, 10, 11, 20, 21].map { base + $0 } + [faultPort]))
        for port in [base, faultPort] {
            let put = try ChildProcess(
                ["curl", "-s", "-d", #"{"key":"YQ=="}"#, "http://127.0.0.1:\(port)/v3/kv/put"], in: scratch)
            _ = try await put.exit(seconds: 120)
            #expect(!put.output.contains("revision"), "\(port)")
        }
        let folder = temporary + "/" + (try #require(FileManager.default.contentsOfDirectory(atPath: temporary).first))
        #expect(try FileManager.default.contentsOfDirectory(atPath: folder).count { $0.hasSuffix(":0") } == 6)
        #expect(try FileManager.default.attributesOfItem(atPath: folder)[.posixPermissions] as? Int == 0o700)

        let kill = try ChildProcess([quarterdeck, "fault", "kill n1"], environment: environment, in: scratch)
        try #require(try await kill.exit(seconds: 120) == 0, "\(kill.errors)")
        #expect(!LoopbackPort.isListening(base) && !LoopbackPort.isFree(base) && !LoopbackPort.isFree(base + 1))
        // Our nodes begin an election at once when the port of their leader refuses them.
        #expect(LoopbackPort.isListening(base + 1) == (engine == "etcd"))
        try await end(playground)
        #expect(LoopbackPort.isFree(base) && LoopbackPort.isFree(base + 1))
    }

    /// The kernel's list of sockets, without its heading.
    private func table(_ name: String) throws -> [[Substring]] {
        let bytes = try FileHandle(forReadingAtPath: "/proc/net/" + name)?.readToEnd() ?? Data()
        return String(decoding: bytes, as: UTF8.self).split(separator: "\n").dropFirst().map {
            $0.split(separator: " ")
        }
    }
}
