import Client
import QuarterdeckSystem
import Testing

@testable import QuarterdeckTunnels

@Suite struct TunnelAddressTests {
    private func node(_ text: String) throws -> TunnelAddress.SSHNode? {
        guard case .ssh(let node) = try TunnelAddress(text) else { return nil }
        return node
    }

    @Test func aNodeHasAHostAndPerhapsAUserAndAPort() throws {
        #expect(try node("ssh://cp1") == .init(host: "cp1"))
        #expect(try node(" ssh://root@cp1.example:2222/ ") == .init(user: "root", host: "cp1.example", port: 2222))
        #expect(try node("ssh://ann@corp@cp1") == .init(user: "ann@corp", host: "cp1"))
        #expect(try node("ssh://cp1?manifest=/a%20b/etcd.yaml&name=n1") == .init(host: "cp1", manifest: "/a b/etcd.yaml", member: "n1"))
    }

    @Test func anIPv6AddressMayHaveBrackets() throws {
        #expect(try node("ssh://[fd00::1]:22") == .init(host: "fd00::1", port: 22))
        #expect(try node("ssh://[fd00::1]") == .init(host: "fd00::1"))
        #expect(try node("ssh://fd00::1") == .init(host: "fd00::1"))
        #expect(try node("ssh://me@fe80::1%eth0") == .init(user: "me", host: "fe80::1%eth0"))
    }

    @Test(arguments: [
        "ssh://-oProxyCommand=touch", "ssh://me@-oProxyCommand=x", "ssh://[-v]", "ssh://-l@cp1", "ssh://a b", "ssh://a;b", "ssh://$(id)", "ssh://`id`", "ssh://a'b", "ssh://",
        "ssh://me@", "ssh://cp1:0", "ssh://cp1:ssh", "ssh://cp1:22:x", "ssh://[::1]x", "ssh:cp1", "ssh://cp1?manifest=etcd.yaml", "ssh://cp1?manifets=/x", "ssh://cp1?name",
        "kube://",
        "kube://--kubeconfig=x", "kube://a?namespace=-x", "kube://a?selector=--all", "kube://a?manifest=/x",
    ])
    func whatSshOrAShellCouldMisreadIsRefused(text: String) { #expect(throws: CommandFailure.self) { try TunnelAddress(text) } }

    @Test func podsAreFoundByNamespaceAndLabels() throws {
        #expect(try TunnelAddress("kube://prod") == .kubernetes(.init(context: "prod")))
        #expect(
            try TunnelAddress("kube://admin@prod?namespace=etcd&selector=app%3Detcd%2Ctier%3Ddb")
                == .kubernetes(.init(context: "admin@prod", namespace: "etcd", selector: "app=etcd,tier=db")))
    }

    @Test func onlyNodesMayBeCombined() throws {
        #expect(try TunnelAddress.only(in: ["10.0.0.1:2379"]) == nil)
        let both = try TunnelAddress.only(in: ["ssh://cp1", "ssh://cp2"])
        #expect(both == .nodes([.init(host: "cp1"), .init(host: "cp2")]))
        for other in ["10.0.0.1:2379", "kube://prod"] {
            #expect(throws: CommandFailure.self) { try TunnelAddress.only(in: ["ssh://cp1", other]) }
        }
    }
}
