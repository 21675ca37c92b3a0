import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// `attach --alerts`, as cron and CI run it.
    @Suite(.serialized) struct AlertsTests {
        private func report(_ arguments: [String], _ scratch: Scratch) async throws -> (status: Int32, output: String, errors: String) {
            let process = try ChildProcess(
                [quarterdeck, "attach"] + arguments + ["--alerts", "--for", "3s"], environment: ["HOME": scratch.path, "XDG_CONFIG_HOME": scratch.file("config")], in: scratch)
            let status = try await process.exit()
            return (status, process.output, process.errors)
        }

        /// A script finds its playground through the environment.
        @Test func aSlowDiskIsAWarningForALateLook() async throws {
            let script = #""$0" fault slow disk all 150ms && "$0" attach --alerts --alert-levels disk=50ms"#
            let playground = [quarterdeck, "playground", "--base-port", "\(try TestPorts.base(3))"]
            let process = try ChildProcess(playground + ["--", "sh", "-c", script, quarterdeck], in: Scratch())
            let status = try await process.exit(seconds: 120)
            #expect(status == 1 && process.output.contains("disk is slow"), "\(process.output)\(process.errors)")
        }

        @Test func aSilentEndpointIsNeverGood() async throws {
            try await withServers(3) { cluster in
                // It could be a forwarded port of one of the other two members.
                let silent = "127.0.0.1:\(try TestPorts.free()[0])"
                let result = try await report([cluster.endpoints[0] + "," + silent], cluster.scratch)
                #expect(result.status == 3 && result.errors.contains("not known: \(silent)"), "\(result)")
            }
        }

        @Test func aDeadMembersFatalLineIsQuoted() async throws {
            try await withServers(3) { cluster in
                let (node, log) = (cluster.nodes[2], cluster.scratch.file("etcd.log"))
                try await node.kill()
                let line = #"{"level":"fatal","ts":"2026-01-01T00:00:00Z","msg":"no space left on device"}"#
                try (line + "\n").write(toFile: log, atomically: true, encoding: .utf8)
                let endpoints = cluster.endpoints.joined(separator: ",")
                let arguments = [quarterdeck, "attach", endpoints, "--alerts", "--logs", "\(node.name)=\(log)"]
                let process = try ChildProcess(arguments, environment: ["HOME": cluster.scratch.path], in: cluster.scratch)
                _ = try await process.exit(seconds: 120)
                #expect(process.output.contains("logged: \"no space left"), "\(process.output)\(process.errors)")
            }
        }

        @Test func theExitStatusSaysHowTheClusterIs() async throws {
            try await withServers(3) { cluster in
                let well = try await report([cluster.endpoints.joined(separator: ",")], cluster.scratch)
                #expect(well.status == 0 && well.output.isEmpty, "\(well)")
                for node in cluster.nodes.dropFirst() { try await node.kill() }
                let ill = try await report([cluster.endpoints.joined(separator: ","), "--json"], cluster.scratch)
                #expect(ill.status == 2 && ill.output.contains("\"status\" : \"critical\"") && ill.output.contains("etcdInsufficientMembers"), "\(ill)")
                try await cluster.nodes[0].kill()
                let silent = try await report([cluster.endpoints[0]], cluster.scratch)
                #expect(silent.status == 3 && silent.output.isEmpty && silent.errors.contains("not known: the cluster: no "), "\(silent)")
            }
        }
    }
}
