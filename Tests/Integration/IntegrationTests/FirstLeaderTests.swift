import Client
import Foundation
import QuarterdeckProcesses
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    @Suite(.serialized) struct FirstLeaderTests {
        /// With this timeout, no timer ends within 12 s. Founders campaign a fifth of a heartbeat apart. A longer pause
        /// of one process can split the votes, and then the timer decides.
        private static let slowTimers = ["--election-timeout", "50000", "--heartbeat-interval", "2500"]

        @Test func foundersElectWithoutATimerAndOpenTheirPortsAfterwards() async throws {
            let scratch = try Scratch(), cluster = try ServeCluster(3, extra: Self.slowTimers, in: scratch)
            for node in cluster.nodes {
                try await eventually("the port of \(node.name)\n\(cluster.logs)", seconds: 10) {
                    LoopbackPort.isListening(node.clientPort)
                }
                let status = try await cluster.client.status(of: node.endpoint)
                #expect(status.leader.rawValue != 0, "\(cluster.logs)")
            }
            await cluster.end()
        }

        /// An operator must be able to ask a member whose peers never come.
        @Test func aFounderWithoutPeersOpensItsPortAfterAnElectionTimeout() async throws {
            let scratch = try Scratch(), ports = try TestPorts.free(4)
            let peers = (1...3).map { "n\($0)=http://127.0.0.1:\(ports[$0])" }.joined(separator: ",")
            let node = ServeNode(name: "n1", clientPort: ports[0], peerPort: ports[1], initialCluster: peers, in: scratch)
            try node.start()
            try await eventually("its port") { LoopbackPort.isListening(ports[0]) }
            try await node.kill()
        }
    }
}
