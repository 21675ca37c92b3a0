import Base
import Client
import QuarterdeckPlatform
import QuarterdeckSystem
import Synchronization

/// The tunnels of this process. Each lasts until the process ends, since screens and commands share them.
package enum Tunnels {
    /// The certificates that the person has named. The others are read from the node.
    package struct Given: Hashable, Sendable {
        package var authority: Bool
        package var certificate: Bool

        package init(authority: Bool, certificate: Bool) {
            self.authority = authority
            self.certificate = certificate
        }
    }

    private struct Name: Hashable {
        var address: TunnelAddress
        var given: Given
    }

    /// Opened once, while others wait for it.
    private final class Entry: @unchecked Sendable {
        // @unchecked: `cluster` and `hasAsked` are only touched under the lock.
        let lock = ThreadLock()
        var cluster: TunnelledCluster?
        var hasAsked = false
    }

    private static let entries = Mutex<[Name: Entry]>([:])

    /// Opens the tunnel, or returns the one that is open. Blocks.
    /// - Parameter asks: whether ssh may ask the person something. Only for commands that a person has just typed, and before they use the terminal themselves.
    package static func open(_ address: TunnelAddress, _ given: Given, asks: Bool) throws(CommandFailure) -> TunnelledCluster {
        let entry = entry(address, given)
        entry.lock.lock()
        defer { entry.lock.unlock() }
        if let cluster = entry.cluster { return cluster }
        let cluster =
            switch address {
            case .ssh(let node): try ssh(node, given, asks: asks)
            case .kubernetes(let pods): try KubernetesTunnel.open(pods, given)
            }
        entry.cluster = cluster
        return cluster
    }

    /// The same, with the endpoints that the members advertise, if one answers soon. Starts threads.
    package static func cluster(_ address: TunnelAddress, _ given: Given, configuration: (TunnelledCluster) -> ClientConfiguration) throws(CommandFailure) -> TunnelledCluster {
        var cluster = try open(address, given, asks: false)
        let entry = entry(address, given)
        entry.lock.lock()
        defer { entry.lock.unlock() }
        guard !entry.hasAsked else { return entry.cluster ?? cluster }
        var settings = configuration(cluster)
        // The only member that runs may have restarted without a quorum.
        settings.acceptsOldState = true
        guard let client = try? EtcdClient(configuration: settings),
            let urls = client.advertisedURLs(within: .seconds(2))
        else { return cluster }
        let found = unshared(EtcdSettings.endpoints(urls))
        if !found.isEmpty { cluster.endpoints = found }
        (entry.cluster, entry.hasAsked) = (cluster, true)
        return cluster
    }

    /// A way through a node to addresses that the caller knows already, where etcd need not run yet. Blocks, and starts no thread.
    package static func route(through node: TunnelAddress.SSHNode, asks: Bool) throws(CommandFailure) -> any ConnectionRoute {
        try SSHTunnel(node, asks: asks, question: "")
    }

    private static func entry(_ address: TunnelAddress, _ given: Given) -> Entry {
        entries.withLock { entries in
            let name = Name(address: address, given: given), entry = entries[name] ?? Entry()
            entries[name] = entry
            return entry
        }
    }

    /// Leaves out URLs that several members advertise: a Service in Bitnami's chart, 127.0.0.1 in k0s.
    static func unshared(_ endpoints: [Endpoint]) -> [Endpoint] {
        let groups = Dictionary(grouping: endpoints, by: \.address)
        return endpoints.filter { groups[$0.address]?.count == 1 }
    }

    private static func ssh(
        _ node: TunnelAddress.SSHNode, _ given: Given, asks: Bool
    ) throws(CommandFailure) -> TunnelledCluster {
        let tunnel = try SSHTunnel(node, asks: asks, question: NodeScript.user)
        let user = tunnel.firstReport.all("user").first?.name ?? "this user"
        let files = NodeFiles(host: node.host, user: user) { (script) throws(CommandFailure) in
            try tunnel.session.ask(script)
        }
        let etcd = try NodeSurvey(address: node, files: files).member()
        let own = etcd.endpoints.isEmpty ? [etcd.endpoint(at: "127.0.0.1")].compactMap(\.self) : etcd.endpoints
        var cluster = TunnelledCluster(endpoints: own + etcd.likelyEndpoints, way: tunnel)
        cluster.tls = try files.certificates(for: etcd, at: own, given)
        cluster.logs = [MemberLog(member: etcd.name, ssh: tunnel.command)]
        if let metrics = etcd.separateMetrics {
            for endpoint in own { cluster.metrics[endpoint.address] = metrics }
            for other in etcd.likelyEndpoints where !metrics.isLoopback {
                cluster.metrics[other.address] = other.host.flatMap(metrics.moved)
            }
        }
        return cluster
    }
}
