import Base
import Client
import QuarterdeckSystem

/// Opens the tunnels to the nodes of one cluster, and reads their members' settings.
enum SSHNodes {
    private struct Node {
        let address: TunnelAddress.SSHNode
        let tunnel: SSHTunnel
        let files: NodeFiles
        let etcd: EtcdSettings

        var endpoints: [Endpoint] {
            etcd.endpoints.isEmpty ? [etcd.endpoint(at: "127.0.0.1")].compactMap(\.self) : etcd.endpoints
        }

        var hosts: Set<String> { Set((endpoints + EtcdSettings.endpoints(etcd.peerURLs)).compactMap(\.host)) }

        /// Lists the threads of etcd with their states, the sockets with their retransmissions, and the disks.
        var inspection: String {
            let port = address.port.map { ["-p", "\($0)"] } ?? []
            let target = (address.user.map { $0 + "@" } ?? "") + address.host
            return (["ssh"] + port + [target, "ps -lyLC etcd; ss -tanpi; df -h"]).map(ShellText.word).joined(
                separator: " ")
        }
    }

    /// One node is enough, since the others may be what has failed. Their order has no effect.
    static func open(
        _ addresses: [TunnelAddress.SSHNode], _ given: Tunnels.Given, asks: Bool
    ) throws(CommandFailure) -> TunnelledCluster {
        let addresses = addresses.sorted { $0.text < $1.text }
        // All connect at the same time, so that dead nodes cost one timeout. ssh can ask for only one at a time.
        let asksAtOnce = asks && addresses.count == 1
        var tunnels: [SSHTunnel] = []
        for address in addresses { tunnels.append(try SSHTunnel(address, asks: asksAtOnce)) }
        var nodes: [Node] = []
        var failures: [CommandFailure] = []
        for (address, tunnel) in zip(addresses, tunnels) {
            do throws(CommandFailure) {
                do throws(CommandFailure) {
                    nodes.append(try survey(address, tunnel, asks: asksAtOnce))
                } catch  where asks && !asksAtOnce && SSHSession.needsPerson(error.description) {
                    nodes.append(try survey(address, SSHTunnel(address, asks: true), asks: true))
                }
            } catch {
                failures.append(error)
            }
        }
        guard !nodes.isEmpty else {
            throw CommandFailure(description: failures.map(\.description).joined(separator: "; "))
        }
        var cluster = try cluster(of: nodes.sorted { $0.etcd.name < $1.etcd.name }, given)
        cluster.nodes = addresses.map(\.text)
        cluster.failures = failures.map(\.description)
        return cluster
    }

    private static func survey(
        _ address: TunnelAddress.SSHNode, _ tunnel: SSHTunnel, asks: Bool
    ) throws(CommandFailure) -> Node {
        let report = try tunnel.session.ask(NodeScript.user, seconds: asks ? nil : SSHSession.limitSeconds)
        let user = report.all("user").first?.name ?? "this user"
        let files = NodeFiles(host: address.host, user: user) { (script) throws(CommandFailure) in
            try tunnel.session.ask(script)
        }
        let etcd = try NodeSurvey(address: address, files: files).member()
        return Node(address: address, tunnel: tunnel, files: files, etcd: etcd)
    }

    /// A node whose certificates cannot be read uses those of the first node that has some.
    private static func certificates(
        of nodes: [Node], _ given: Tunnels.Given
    ) throws(CommandFailure) -> [ClientConfiguration.TLS?] {
        var results: [Result<ClientConfiguration.TLS?, CommandFailure>] = []
        for node in nodes {
            results.append(
                Result { () throws(CommandFailure) in
                    try node.files.certificates(for: node.etcd, at: node.endpoints, given)
                })
        }
        let first = try (results.first { if case .success = $0 { true } else { false } } ?? results[0]).get()
        return results.map { (try? $0.get()) ?? first }
    }

    private static func cluster(of nodes: [Node], _ given: Tunnels.Given) throws(CommandFailure) -> TunnelledCluster {
        var routes = NodeRoutes(tunnels: nodes.map { ($0.tunnel, $0.hosts) })
        var hostTLS: [String: ClientConfiguration.TLS] = [:]
        var (metrics, loopbacks): ([Endpoint.Address: Endpoint], [Endpoint.Address: Endpoint]) = ([:], [:])
        let certificates = try certificates(of: nodes, given)
        // A route can lead to only one node at a shared address, and that is the first.
        for (place, node) in nodes.enumerated().reversed() {
            let alias = "node\(place + 1).localhost"
            for host in node.endpoints.compactMap(\.host) { hostTLS[host] = certificates[place] }
            hostTLS[alias] = certificates[place] ?? ClientConfiguration.TLS()
            hostTLS[alias]?.serverName = node.endpoints.first?.host
            func onNode(_ port: Endpoint?) -> Endpoint? {
                guard let port, port.isLoopback, let moved = port.moved(to: alias) else { return port }
                routes.aliases[moved.address] = (node.tunnel, port.address)
                return moved
            }
            for endpoint in node.endpoints {
                metrics[endpoint.address] = onNode(node.etcd.metricsPort)
                loopbacks[endpoint.address] = onNode(node.etcd.loopbackPort)
            }
            guard let separate = node.etcd.separateMetrics, !separate.isLoopback else { continue }
            for other in node.etcd.likelyEndpoints where metrics[other.address] == nil {
                metrics[other.address] = other.host.flatMap(separate.moved)
            }
        }
        let members = members(of: nodes)
        var endpoints: [Endpoint] = []
        for endpoint in members.flatMap(\.endpoints) where !endpoints.contains(endpoint) { endpoints.append(endpoint) }
        var cluster = TunnelledCluster(endpoints: endpoints, way: routes, tls: certificates[0])
        (cluster.members, cluster.hostTLS, cluster.metrics, cluster.loopbacks) = (members, hostTLS, metrics, loopbacks)
        cluster.logs = nodes.map { MemberLog(member: $0.etcd.name, ssh: $0.tunnel.command) }
        return cluster
    }

    private static func members(of nodes: [Node]) -> [ConfiguredMember] {
        var members: [ConfiguredMember] = []
        for node in nodes {
            // Several nodes may advertise 127.0.0.1, and a route can lead to only one of them.
            let own = node.endpoints.filter { endpoint in !members.contains { $0.endpoints.contains(endpoint) } }
            var member = ConfiguredMember(name: node.etcd.name, endpoints: own, peerURLs: node.etcd.peerURLs)
            member.dataDirectory = node.etcd.dataDirectory.map { node.files.places($0)[0] }
            member.hasNode = true
            member.isStaticPod = node.etcd.isStaticPod
            member.forcesNewCluster = node.etcd.forcesNewCluster
            member.inspection = node.inspection
            members.append(member)
        }
        for other in nodes.flatMap(\.etcd.otherMembers) {
            let isKnown = members.contains { known in
                known.name == other.name || known.peerURLs.contains(where: other.peerURLs.contains)
            }
            if !isKnown { members.append(other) }
        }
        return members
    }
}
