import Client
import Foundation
import QuarterdeckSystem
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTunnels

/// Real etcd behind a stand-in for kubectl. Its pod has a name that only the tunnel can reach.
@Suite(.needs, .serialized, .enabled(if: NodeLab.Tools.haveEtcd || ProcessInfo.processInfo.environment["CI"] != nil, "no etcd: Tests/run --all installs it"))
struct KubernetesTunnelTests {
    private static let host = "etcd-cp1.invalid"

    private func open(_ address: String = "kube://prod", _ given: Tunnels.Given = .init(authority: false, certificate: false)) throws(CommandFailure) -> TunnelledCluster {
        guard case .kubernetes(let pods) = try TunnelAddress(address) else { throw CommandFailure(description: "\(address) is not for kubectl") }
        return try KubernetesTunnel.open(pods, given, asks: false)
    }

    private func failure(_ address: String) -> String? {
        do throws(CommandFailure) {
            _ = try open(address)
            return nil
        } catch { return error.description }
    }

    private func withPod(_ body: (NodeLab, KubectlStandIn) async throws -> Void) async throws {
        try await NodeLab.with(hosts: ["127.0.0.1", Self.host], advertised: Self.host, hasSSH: false) { lab in
            try await body(lab, try KubectlStandIn(in: lab.folder, etcd: lab.flags[0]))
        }
    }

    private func connect(_ address: String = "kube://prod") throws -> EtcdClient {
        let cluster = try open(address)
        var configuration = ClientConfiguration(endpoints: cluster.endpoints)
        (configuration.tls, configuration.route, configuration.dialTimeout, configuration.requestTimeout) = (cluster.tls, cluster.route, .seconds(20), .seconds(30))
        return try EtcdClient(configuration: configuration)
    }

    @Test func aPodIsReachedWithItsOwnCertificates() async throws {
        try await withPod { lab, _ in
            let client = try connect(), direct = try lab.client()
            #expect(client.configuration.endpoints.map(\.text) == ["https://\(Self.host):\(lab.ports[0])"])
            #expect(try client.configuration.tls?.keyPEM == String(contentsOfFile: lab.folder + "/healthcheck-client.key", encoding: .utf8))
            try await client.put("a", "1")
            #expect(try await direct.get("a")?.value == Array("1".utf8))
            await client.close()
            await direct.close()
        }
    }

    @Test func aPodsLogBeginsWithItsPreviousContainer() async throws {
        try await withPod { _, _ in
            let log = try #require(try open().logs.first)
            for command in [log.past, log.following] {
                let output = try TunnelProcess.run(["sh", "-c", command], seconds: 100).output
                #expect(log.member == "n1" && output == Array("the run before\nthis run\n".utf8))
            }
        }
    }

    @Test func aCutForwardComesBack() async throws {
        try await withPod { _, kubectl in
            let client = try connect(), endpoint = client.configuration.endpoints[0]
            try await client.put("a", "1")
            try kubectl.cut()
            try await eventually("kubectl's reason") {
                do {
                    _ = try await client.status(of: endpoint)
                    return false
                } catch let error as EtcdError { return "\(error)".contains("pod is not running. Current status=Pending") }
            }
            try kubectl.restore()
            try await eventually("a new forward") { (try? await client.get("a"))?.value == Array("1".utf8) }
            await client.close()
        }
    }

    @Test func etcdIsDownInAPodThatIsReached() async throws {
        try await withPod { lab, _ in
            let client = try connect(), endpoint = client.configuration.endpoints[0]
            try await client.put("a", "1")
            lab.kill(member: 0)
            try await eventually("a refusal") {
                do {
                    _ = try await client.status(of: endpoint)
                    return false
                } catch let error as EtcdError {
                    return error.isConnectionRefused
                        && "\(error)".contains("works; nothing listens at port \(lab.ports[0])")
                }
            }
            await client.close()
        }
    }

    @Test func kubectlNamesTheReasonForAFailure() async throws {
        try await withPod { _, _ in
            #expect(failure("kube://gone") == #"kubectl to gone: error: context "gone" does not exist"#)
            #expect(failure("kube://viewer")?.hasPrefix(#"kubectl to viewer: Error from server (Forbidden): pods is forbidden: User "viewer" cannot list"#) == true)
            let hidden = failure("kube://lister")
            #expect(hidden?.contains(#"cannot create resource "pods/exec""#) == true && hidden?.contains("--cacert") == true)
            #expect(failure("kube://prod?namespace=other")?.contains("no pod in other was found") == true)
            // Whoever names certificates needs no `exec`.
            let cluster = try open("kube://lister", .init(authority: true, certificate: true))
            #expect(cluster.tls?.caPEM == nil && cluster.endpoints.count == 1)
        }
    }

    @Test func aRefusalByTheKubeletSaysNothingAboutEtcd() async throws {
        try await withPod { _, _ in
            let client = try connect("kube://lost")
            let endpoint = client.configuration.endpoints[0]
            let error = await #expect(throws: EtcdError.self) { try await client.status(of: endpoint) }
            #expect(error?.isConnectionRefused == false && "\(error!)".contains("10.0.0.1:10250"), "\(error!)")
            await client.close()
        }
    }

    @Test func k0sGetsTheCommandForItsController() async throws {
        try await withPod { _, _ in
            #expect(failure("kube://k0s")?.hasSuffix("\n  quarterdeck attach ssh://10.0.0.9") == true)
        }
    }

    @Test func aMissingProgramIsNamed() {
        let error = #expect(throws: CommandFailure.self) { try TunnelProcess.path(of: "kubectl", in: "/none:/dev") }
        #expect(error?.description == "there is no kubectl in PATH: install it first")
    }
}
