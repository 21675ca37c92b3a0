import Client
import QuarterdeckSystem

/// Opens the tunnels to the nodes of one cluster, and reads their members' settings.
enum SSHNodes {
    private struct Node {
        let tunnel: SSHTunnel
        let files: NodeFiles
        let etcd: EtcdSettings

        var endpoints: [Endpoint] {
            etcd.endpoints.isEmpty ? [etcd.endpoint(at: "127.0.0.1")].compactMap(\.self) : etcd.endpoints
        }
    }

    /// One node is enough, since the others may be what has failed.
    static func open(
        _ addresses: [TunnelAddress.SSHNode], _ given: Tunnels.Given, asks: Bool
    ) throws(CommandFailure) -> TunnelledCluster {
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
        var cluster = cluster(of: nodes)
        cluster.tls = try certificates(of: nodes, given)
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
        return Node(tunnel: tunnel, files: files, etcd: try NodeSurvey(address: address, files: files).member())
    }

    /// Takes them from the first node that has them.
    private static func certificates(
        of nodes: [Node], _ given: Tunnels.Given
    ) throws(CommandFailure) -> ClientConfiguration.TLS? {
        var failures: [CommandFailure] = []
        for node in nodes {
            do { return try node.files.certificates(for: node.etcd, at: node.endpoints, given) } catch {
                failures.append(error)
            }
        }
        throw failures[0]
    }

    private static func cluster(of nodes: [Node]) -> TunnelledCluster {
        let routes = nodes.map { node in
            let hosts = (node.endpoints + EtcdSettings.endpoints(node.etcd.peerURLs)).compactMap(\.host)
            return (tunnel: node.tunnel, hosts: Set(hosts))
        }
        var members: [ConfiguredMember] = []
        for node in nodes {
            // Several nodes may advertise 127.0.0.1, and a route can lead to only one of them.
            let own = node.endpoints.filter { endpoint in !members.contains { $0.endpoints.contains(endpoint) } }
            var member = ConfiguredMember(name: node.etcd.name, endpoints: own, peerURLs: node.etcd.peerURLs)
            member.dataDirectory = node.etcd.dataDirectory.map { node.files.places($0)[0] }
            member.hasNode = true
            member.isStaticPod = node.etcd.isStaticPod
            members.append(member)
        }
        for other in nodes.flatMap(\.etcd.otherMembers) {
            let isKnown = members.contains { known in
                known.name == other.name || known.peerURLs.contains(where: other.peerURLs.contains)
            }
            if !isKnown { members.append(other) }
        }
        var endpoints: [Endpoint] = []
        for endpoint in members.flatMap(\.endpoints) where !endpoints.contains(endpoint) { endpoints.append(endpoint) }
        var cluster = TunnelledCluster(endpoints: endpoints, way: NodeRoutes(tunnels: routes))
        cluster.members = members
        cluster.logs = nodes.map { MemberLog(member: $0.etcd.name, ssh: $0.tunnel.command) }
        for node in nodes.reversed() {
            guard let metrics = node.etcd.separateMetrics else { continue }
            for other in node.etcd.likelyEndpoints where !metrics.isLoopback {
                cluster.metrics[other.address] = other.host.flatMap(metrics.moved)
            }
            // A loopback address leads to the first node.
            guard !metrics.isLoopback || node.tunnel === nodes[0].tunnel else { continue }
            for endpoint in node.endpoints { cluster.metrics[endpoint.address] = metrics }
        }
        return cluster
    }
}
