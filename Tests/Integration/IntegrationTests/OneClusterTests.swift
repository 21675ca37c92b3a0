import Base
import Client
import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// Commands and the library, with endpoints of two clusters.
    @Suite(.serialized) struct OneClusterTests {
        private func run(_ arguments: [String], _ scratch: Scratch) async throws -> (status: Int32, errors: String) {
            let home = [
                "HOME": scratch.path, "XDG_CONFIG_HOME": scratch.file("config"),
                "XDG_STATE_HOME": scratch.file("state"),
            ]
            let process = try ChildProcess([quarterdeck] + arguments, environment: home, in: scratch)
            let status = try await process.exit()
            return (status, process.errors)
        }

        @Test func commandsRefuseTwoClustersAndNameBoth() async throws {
            try await withServers { ours in
                try await withRealEtcd { etcd, scratch in
                    let other = try EtcdClient(endpoints: [etcd])
                    let first = try await ours.client.put("kept", "1").header.clusterID
                    let second = try await other.status().header.clusterID
                    let both = "\(ours.endpoints[0]),\(etcd)"
                    let (input, output) = (scratch.file("in.jsonl"), scratch.file("out"))
                    try #require(
                        try await run(["dump", "--endpoints", ours.endpoints[0], "-o", input], scratch).status == 0)
                    let commands = [
                        ["dump", "--endpoints", both, "-o", output], ["load", input, "--endpoints", both, "--yes"],
                        ["copy", both, etcd, "--yes"], ["copy", ours.endpoints[0], both, "--yes"],
                        ["backup", "now", "--to", output, "--endpoints", both],
                        ["backup", "run", "--to", output, "--endpoints", both],
                        ["snapshot", "save", output, "--endpoints", both],
                    ]
                    for command in commands {
                        let (status, errors) = try await run(command, scratch)
                        let namesBoth = [first, second].allSatisfy { errors.contains(String($0.rawValue, radix: 16)) }
                        #expect(status == 1 && namesBoth, "\(command): \(errors)")
                        #expect(!FileManager.default.fileExists(atPath: output), "\(command)")
                    }
                    #expect(try await other.get("kept") == nil)
                    await other.close()
                }
            }
        }

        @Test func theLoginGoesToTheEndpointThatDemandsIt() async throws {
            try await withServers { guarded in
                try await guarded.client.addUser("root", password: "secret")
                try await guarded.client.addRole("root")
                try await guarded.client.grantRole("root", to: "root")
                try await guarded.client.enableAuth()
                try await withServers { open in
                    let endpoints = try [open.endpoints[0], guarded.endpoints[0]].map { try Endpoint($0) }
                    for order in [endpoints, endpoints.reversed()] {
                        var configuration = ClientConfiguration(endpoints: order)
                        (configuration.user, configuration.password) = ("root", "secret")
                        let client = try EtcdClient(configuration: configuration)
                        await #expect(throws: Never.self) {
                            try await client.put("a", "1", options: CallOptions(endpoint: endpoints[1]))
                        }
                        await client.close()
                    }
                }
            }
        }

        @Test func anEndpointThatDoesNotAnswerIsLeftOut() async throws {
            try await withServers { cluster in
                let dead = "127.0.0.1:\(try TestPorts.free()[0])"
                let client = try EtcdClient(endpoints: [dead] + cluster.endpoints)
                let identity = try await client.checkOneCluster()
                #expect(
                    identity.unanswered.map(\.text) == [dead] && identity.endpoints.map(\.text) == cluster.endpoints)
                await client.close()
                try await cluster.client.put("a", "1")
                let (status, errors) = try await run(
                    ["dump", "--endpoints", "\(dead),\(cluster.endpoints[0])"], cluster.scratch)
                #expect(status == 0 && errors.contains("\(dead) did not answer, and will not be used"), "\(errors)")
            }
        }

        @Test func theMembersBehindABalancerAreFoundAlsoIfTheyDemandALogin() async throws {
            try await withServers(3) { cluster in
                try await cluster.client.addUser("root", password: "secret")
                try await cluster.client.addRole("root")
                try await cluster.client.grantRole("root", to: "root")
                try await cluster.client.enableAuth()
                let (port, ports) = (try TestPorts.free()[0], cluster.nodes.map(\.clientPort))
                let balancer = try Relay(from: port, to: ports[0], ports[1], ports[2])
                defer { balancer.close() }
                let endpoint = try Endpoint("127.0.0.1:\(port)")
                let client = try EtcdClient(endpoints: [endpoint.text])
                client.logIn(as: "root", password: "secret")
                let options = CallOptions(timeout: .seconds(30), endpoint: endpoint)
                let status = try await client.status(options: options)
                let list = try await client.members(options: options)
                let known = try #require(EndpointIdentity(endpoint, status: status, list: list))
                let others = await client.others(behind: known, timeout: .seconds(30)).others
                await client.close()
                #expect(!others.isEmpty)
            }
        }

        @Test func aProgramContinuesAfterItsClusterWasReplaced() async throws {
            try await withServers { cluster in
                let node = cluster.nodes[0]
                let before = try await cluster.client.checkOneCluster().id
                try await node.kill()
                let peer = "http://127.0.0.1:\(node.peerPort)"
                let successor = ServeNode(
                    name: "next", clientPort: node.clientPort, peerPort: node.peerPort, initialCluster: "next=\(peer)",
                    extra: ["--initial-cluster-token", "restored"], in: cluster.scratch)
                try successor.start()
                let header = try await cluster.client.range(
                    RangeQuery(.single(Key("a"))), options: CallOptions(timeout: .seconds(30))
                ).header
                let after = try await cluster.client.checkOneCluster().id
                try await successor.kill()
                #expect(after != before && after == header.clusterID)
            }
        }
    }
}
