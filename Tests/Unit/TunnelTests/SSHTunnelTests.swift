import Client
import Foundation
import QuarterdeckSystem
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTunnels

/// The system's ssh, a real sshd, and real etcd behind it.
@Suite(
    .needs, .serialized,
    .enabled(if: NodeLab.Tools.areThere || ProcessInfo.processInfo.environment["CI"] != nil && geteuid() != 0, "no sshd: Tests/run --all installs it; or this is root")
)
struct SSHTunnelTests {
    private static let nothingGiven = Tunnels.Given(authority: false, certificate: false)

    /// What `attach ssh://cp1` connects with.
    private func configuration(_ lab: NodeLab, host: String = "cp1", _ given: Tunnels.Given = SSHTunnelTests.nothingGiven) throws -> ClientConfiguration {
        func settings(_ cluster: TunnelledCluster) -> ClientConfiguration {
            var configuration = ClientConfiguration(endpoints: cluster.endpoints)
            (configuration.tls, configuration.route, configuration.dialTimeout) = (cluster.tls, cluster.route, .seconds(20))
            configuration.requestTimeout = .seconds(30)
            return configuration
        }
        return settings(try Tunnels.cluster(try TunnelAddress("ssh://\(host)?manifest=\(lab.manifest)"), given, configuration: settings))
    }

    private func failure(_ address: String) -> String? {
        do throws(CommandFailure) {
            _ = try Tunnels.open(try TunnelAddress(address), Self.nothingGiven, asks: false)
            return nil
        } catch { return error.description }
    }

    @Test func allMembersAreReachedThroughOneNode() async throws {
        try await NodeLab.with(members: 3) { lab in
            // etcd listens before it has published its client URLs.
            let direct = try lab.client()
            try await eventually("all client URLs", seconds: 60) { (try? await direct.members().members.allSatisfy { !$0.clientURLs.isEmpty }) ?? false }
            let client = try EtcdClient(configuration: try configuration(lab))
            #expect(Set(client.configuration.endpoints.map(\.text)) == Set(lab.ports.map { "https://127.0.0.1:\($0)" }))
            for endpoint in client.configuration.endpoints { _ = try await client.status(of: endpoint) }
            try await client.put("a", "1")
            #expect(try await lab.client().get("a")?.value == Array("1".utf8))
            // The certificates came as text, and the one for clients before the server's.
            let tls = client.configuration.tls
            #expect(try tls?.keyPEM == String(contentsOfFile: lab.folder + "/healthcheck-client.key", encoding: .utf8))
            #expect(tls?.keyFile == nil && tls?.certificateFile == nil && tls?.caFile == nil)
            await client.close()
        }
    }

    @Test(arguments: [false, true]) func eachMemberIsReachedWithTheCertificatesOfItsNode(isReversed: Bool) async throws {
        try await NodeLab.with { lab in
            try await NodeLab.with(advertised: "localhost", hasSSH: false) { other in
                let nodes = [lab, other].map { TunnelAddress.SSHNode(host: "cp1", manifest: $0.manifest) }
                let cluster = try Tunnels.open(.nodes(isReversed ? nodes.reversed() : nodes), Self.nothingGiven, asks: false)
                var configuration = ClientConfiguration(endpoints: cluster.endpoints)
                (configuration.tls, configuration.hostTLS, configuration.route) = (cluster.tls, cluster.hostTLS, cluster.route)
                (configuration.dialTimeout, configuration.requestTimeout) = (.seconds(20), .seconds(30))
                let client = try EtcdClient(configuration: configuration)
                #expect(cluster.endpoints.count == 2)
                for endpoint in cluster.endpoints { _ = try await client.status(of: endpoint) }
                await client.close()
            }
        }
    }

    @Test func oneOfSeveralNodesIsEnough() async throws {
        try await NodeLab.with(members: 3) { lab in
            let nodes = ["gone", "cp1"].map { TunnelAddress.SSHNode(host: $0, manifest: lab.manifest) }
            let cluster = try Tunnels.open(.nodes(nodes), Self.nothingGiven, asks: false)
            #expect(cluster.failures.count == 1 && cluster.failures[0].hasPrefix("ssh to gone: "))
            #expect(cluster.members.map(\.name) == ["n1", "n2", "n3"])
            #expect(cluster.members.map(\.hasNode) == [true, false, false] && cluster.members[0].isStaticPod)
            #expect(cluster.members[0].dataDirectory == lab.folder + "/n1")
        }
    }

    @Test func theCommandForThisMachinesMemberHasItsCertificates() async throws {
        try await NodeLab.with(hasSSH: false) { lab in
            let pair = lab.folder + "/healthcheck-client"
            let flags = "--cacert \(lab.authority.file) --cert \(pair).crt --key \(pair).key"
            let command = LocalMember.attachCommand(manifest: lab.manifest)
            #expect(command == "quarterdeck attach https://127.0.0.1:\(lab.ports[0]) \(flags)")
        }
    }

    /// The node is its own jump host here.
    @Test func aJumpHostOfTheUsersConfigurationIsUsed() async throws {
        try await NodeLab.with { lab in
            let client = try EtcdClient(configuration: try configuration(lab, host: "inner"))
            try await client.put("a", "1")
            #expect(failure("ssh://cut-off?manifest=\(lab.manifest)") != nil, "the same node, behind a jump host that is gone")
            await client.close()
        }
    }

    /// The local socket has no name, so the member's own is checked.
    @Test func aCertificateForAnotherHostIsRefused() async throws {
        try await NodeLab.with(hosts: ["other.example"]) { lab in
            let client = try EtcdClient(configuration: try configuration(lab))
            let error = await #expect(throws: EtcdError.self) {
                try await client.get("a", options: CallOptions(timeout: .seconds(20), endpoint: client.configuration.endpoints[0]))
            }
            #expect("\(error!)".contains("certificate is for other hosts"))
            await client.close()
        }
    }

    @Test func sshNamesItsOwnFailure() async throws {
        try await NodeLab.with { _ in
            let text = failure("ssh://gone")
            #expect(text?.hasPrefix("ssh to gone: ") == true && text?.contains("Connection refused") == true)
        }
    }

    @Test func aNodeWithoutEtcdAndAHiddenKeyAreNamed() async throws {
        try await NodeLab.with { lab in
            #expect(failure("ssh://cp1?manifest=/none/etcd.yaml") == "cp1: there is no /none/etcd.yaml")
            for key in ["healthcheck-client.key", "server-key.pem"] { chmod(lab.folder + "/" + key, 0) }
            let text = failure("ssh://cp1?manifest=\(lab.manifest)")
            #expect(text?.contains("\(lab.folder)/healthcheck-client.key cannot be read by ") == true && text?.contains("--key") == true)
        }
    }

    /// The watch misses nothing, and in the meantime the client says what is broken.
    @Test func aWatchOutlivesItsTunnel() async throws {
        try await NodeLab.with { lab in
            let direct = try lab.client(), client = try EtcdClient(configuration: try configuration(lab))
            try await client.put("w", "0")
            let watch = client.watch(prefix: "w", startRevision: Revision(2))
            var seen: [String] = []
            for try await batch in watch {
                for event in batch.events { seen.append(String(decoding: event.kv.value, as: UTF8.self)) }
                if seen.last == "0" {
                    lab.cutConnections()
                    let address = client.configuration.endpoints[0].address
                    try await eventually("ssh's end") { client.configuration.route?.fault(on: address, mayBeRefusal: false)?.hasPrefix("ssh to cp1 is interrupted") == true }
                    try await direct.put("w", "1")
                }
                if seen.last == "1" { break }
            }
            #expect(seen == ["0", "1"])
            await client.close()
            await direct.close()
        }
    }

    @Test func etcdIsDownBehindAGoodTunnel() async throws {
        try await NodeLab.with { lab in
            let client = try EtcdClient(configuration: try configuration(lab))
            try await client.put("a", "1")
            lab.kill(member: 0)
            let endpoint = client.configuration.endpoints[0]
            try await eventually("a refusal") {
                do {
                    _ = try await client.status(of: endpoint)
                    return false
                } catch let error as EtcdError {
                    return error.isConnectionRefused
                        && "\(error)".contains("works; nothing listens at 127.0.0.1:\(lab.ports[0]), seen from cp1")
                }
            }
            await client.close()
        }
    }
}
