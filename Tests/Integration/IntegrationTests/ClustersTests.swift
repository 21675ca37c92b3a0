import Client
import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckConnections
@testable import QuarterdeckTestProgram

extension Integration {
    /// Clusters by name, on nodes that the test starts.
    @Suite(.serialized) struct ClustersTests {
        private func write(_ name: String, _ text: String, in scratch: Scratch) throws {
            let folder = scratch.file("config/quarterdeck/clusters")
            try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
            try Data(text.utf8).write(to: URL(fileURLWithPath: folder + "/\(name).yaml"))
        }

        private func alerts(in scratch: Scratch) async throws -> (status: Int32, output: String) {
            let environment = [
                "HOME": scratch.path, "XDG_CONFIG_HOME": scratch.file("config"),
                "XDG_STATE_HOME": scratch.file("state"),
            ]
            let process = try ChildProcess([quarterdeck, "clusters", "--alerts"], environment: environment, in: scratch)
            let status = try await process.exit(seconds: 120)
            return (status, process.output)
        }

        /// A check of this cluster uses all of its time, with or without a login. Two such checks exceed the limit.
        @Test func aLostQuorumIsCriticalAlsoBehindALogin() async throws {
            try await withServers(3) { cluster in
                try await cluster.client.addUser("root", password: "secret")
                try await cluster.client.addRole("root")
                try await cluster.client.grantRole("root", to: "root")
                try await cluster.client.enableAuth()
                let scratch = try Scratch()
                let endpoints = cluster.endpoints.joined(separator: ",")
                let file = "endpoints: \(endpoints)\nuser: root\npassword-command: echo secret\n"
                try write("locked", file, in: scratch)
                #expect(try await alerts(in: scratch).status == 0)
                // A node reports a peer as silent only if that peer has once answered its probe.
                let survivor = try cluster.nodes[2].endpoint
                let metrics = MetricsProbe(try ClientConfiguration(survivor.text))
                try await eventually("a round trip to each peer") {
                    try await metrics.fetch(survivor).ranges(of: "peer_round_trip_time_seconds_count{").count == 2
                }
                try await cluster.nodes[0].kill()
                cluster.nodes[1].process?.signal(SIGSTOP)
                // The default level. With the runner's, a commit that times out does not keep the check open.
                try write("locked", file + "alert-levels: call=100ms\n", in: scratch)
                let result = try await alerts(in: scratch)
                #expect(result.status == 2 && result.output.contains("No quorum"), "\(result)")
            }
        }

        @Test func aSilentEndpointIsNeverGood() async throws {
            try await withServers(3) { cluster in
                let scratch = try Scratch()
                let silent = "127.0.0.1:\(try TestPorts.free()[0])"
                try write("partly", "endpoints: \(cluster.endpoints[0]),\(silent)\n", in: scratch)
                let result = try await alerts(in: scratch)
                #expect(result.status == 3 && result.output.contains("Not known: \(silent)"), "\(result)")
            }
        }

        /// Of a hundred clusters, 97 accept connections and never answer.
        @Test func oneStatusJudgesAHundredClustersAtOnce() async throws {
            try await withServers(3) { cluster in
                try await withServers { hung in
                    let scratch = try Scratch(), environment = ["HOME": scratch.path, "XDG_CONFIG_HOME": scratch.file("config"), "XDG_STATE_HOME": scratch.file("state")]
                    func look() async throws -> (status: Int32, lines: [Substring]) {
                        let process = try ChildProcess([quarterdeck, "clusters", "--alerts"], environment: environment, in: scratch)
                        let status = try await process.exit(seconds: 25)
                        return (status, process.output.split(separator: "\n"))
                    }
                    #expect(try await look().status == 3, "no cluster is not a good cluster")
                    for number in 1...3 { try write("well-\(number)", "endpoints: \(cluster.endpoints.joined(separator: ","))\n", in: scratch) }
                    #expect(try await look().status == 0)
                    try await cluster.nodes[0].kill()
                    try await cluster.waitForLeader()
                    let degraded = try await look()
                    #expect(degraded.status == 1 && degraded.lines[1].contains("warning") && degraded.lines[1].contains("n1 has been down"), "\(degraded)")
                    hung.nodes[0].process?.signal(SIGSTOP)
                    for number in 1...97 { try write("hung-\(number)", "endpoints: \(hung.endpoints[0])\n", in: scratch) }
                    try await cluster.nodes[1].kill()
                    let all = try await look()
                    #expect(all.status == 2 && all.lines.count == 101 && all.lines[1].contains("No quorum"), "\(all.lines.prefix(5))")
                    #expect(all.lines.count { $0.contains(" unknown ") } == 97)
                }
            }
        }

        @Test func theConsoleShowsAllOfThemAndGoesFromOneToTheOther() async throws {
            try await withServers { first in
                try await withServers { second in
                    _ = try await second.client.put("only/there", "x")
                    let scratch = try Scratch()
                    let dead = try TestPorts.free()[0]
                    try write("one", "endpoints: \(first.endpoints[0])\ncolour: green\n", in: scratch)
                    try write("two-prod", "\u{feff}Endpoints:\r\n  - \(second.endpoints[0])\r\n", in: scratch)
                    try write("dead", "endpoints: 127.0.0.1:\(dead)\n", in: scratch)
                    let terminal = try PseudoTerminal(
                        [quarterdeck, "attach", "one"], environment: ["HOME": scratch.path, "XDG_CONFIG_HOME": scratch.file("config")])
                    let before = terminal.lineModes
                    try terminal.wait("the first cluster by its name", seconds: 30) { $0.leaderRow == "n1" && $0.line(with: "◆ quarterdeck")?.contains("one ▸ attached") == true }

                    // The dead one delays nobody.
                    terminal.send("@")
                    try terminal.wait("each with what is known of it", seconds: 30) { screen in
                        screen.lines.contains { $0.contains("one ") && $0.contains("♛ n1") && $0.contains("yes 1/1") }
                            && screen.line(with: "two-prod ")?.contains("yes 1/1") == true
                            && screen.line(with: "dead ")?.contains("? unknown   no answer") == true
                    }
                    terminal.send("gjj")
                    try terminal.wait("the second one selected") { $0.isSelected("two-prod") }
                    terminal.send(.enter)
                    try terminal.wait("the second cluster, read-only", seconds: 30) {
                        $0.leaderRow == "n1" && $0.line(with: "◆ quarterdeck")?.contains("two-prod ▸ attached") == true && $0.line(with: "◆ quarterdeck")?.contains("RO") == true
                            && $0.text.contains(second.endpoints[0])
                    }
                    terminal.send("2")
                    try terminal.wait("its keys") { $0.line(with: "only/") != nil }
                    terminal.send(.controlC)
                    try terminal.wait(for: "Quit?")
                    terminal.send("y")
                    #expect(try terminal.waitForExit() == 0)
                    #expect(terminal.whatIsNotRestored(since: before) == nil)
                }
            }
        }
    }
}
