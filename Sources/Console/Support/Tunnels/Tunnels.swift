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
        // @unchecked: the variables are only touched under the lock.
        let lock = ThreadLock()
        var cluster: TunnelledCluster?
        var hasAsked = false
        var isOneCluster = false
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
            case .ssh(let node): try SSHNodes.open([node], given, asks: asks)
            case .nodes(let nodes): try SSHNodes.open(nodes, given, asks: asks)
            case .kubernetes(let pods): try KubernetesTunnel.open(pods, given, asks: asks)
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
        let found = unshared(advertisedEndpoints(of: &cluster, settings))
        if !found.isEmpty { cluster.endpoints = found }
        (entry.cluster, entry.hasAsked) = (cluster, true)
        return cluster
    }

    /// Refuses `ssh://` nodes whose members do not list each other. A member that was started with
    /// `--force-new-cluster` keeps its cluster ID, so only the lists show that. Call it after `cluster`.
    package static func requireOneCluster(
        _ address: TunnelAddress, _ given: Given, _ settings: ClientConfiguration
    ) throws(CommandFailure) {
        let entry = entry(address, given)
        entry.lock.lock()
        defer { entry.lock.unlock() }
        let named = entry.cluster?.members.filter(\.hasNode) ?? []
        guard case .nodes = address, named.count > 1, !entry.isOneCluster else { return }
        var settings = settings
        settings.acceptsOldState = true
        let lists = named.map { memberList(at: $0.endpoints, settings, within: .seconds(1)) }
        if let (one, other) = strangers(among: named, lists: lists) {
            throw CommandFailure(
                description: "\(one) does not list \(other) as a member, so these nodes may be two clusters. "
                    + "Name only the nodes of one, or attach the console to all of them to see the difference")
        }
        entry.isOneCluster = true
    }

    /// - Parameter lists: the client addresses that each member lists. nil: it has not responded.
    static func strangers(among members: [ConfiguredMember], lists: [[Endpoint]?]) -> (String, String)? {
        // A member that advertises other addresses than its settings suggest cannot be looked for.
        let known = zip(members, lists).compactMap { member, list in
            list.flatMap { $0.contains(where: member.endpoints.contains) ? (member, $0) : nil }
        }
        for (one, list) in known {
            for (other, _) in known where !list.contains(where: other.endpoints.contains) {
                return (one.name, other.name)
            }
        }
        return nil
    }

    /// The client addresses of all members. nil: no endpoint has responded in time.
    private static func memberList(at endpoints: [Endpoint], _ settings: ClientConfiguration, within limit: TimeSpan)
        -> [Endpoint]?
    {
        var settings = settings
        settings.endpoints = endpoints
        guard !endpoints.isEmpty, let client = try? EtcdClient(configuration: settings) else { return nil }
        return client.advertisedURLs(within: limit).map(EtcdSettings.endpoints)
    }

    /// The longest list of the nodes' own members decides. The others in their settings may have become other clusters.
    private static func advertisedEndpoints(
        of cluster: inout TunnelledCluster, _ settings: ClientConfiguration
    ) -> [Endpoint] {
        func ask(_ endpoints: [Endpoint], within limit: TimeSpan) -> [Endpoint]? {
            memberList(at: endpoints, settings, within: limit)
        }
        guard !cluster.nodes.isEmpty else { return ask(cluster.endpoints, within: .seconds(2)) ?? [] }
        let named = cluster.members.filter(\.hasNode)
        var longest: [Endpoint]?
        for member in named where !named.allSatisfy({ $0.endpoints.contains(where: (longest ?? []).contains) }) {
            guard let list = ask(member.endpoints, within: .seconds(1)), list.count > longest?.count ?? -1 else { continue }
            longest = list
            // Its certificates are also used for the members whose nodes were not named.
            cluster.tls = member.endpoints.first?.host.flatMap { cluster.hostTLS[$0] } ?? cluster.tls
        }
        if let longest { return longest }
        let own = cluster.members[0].endpoints
        if own != cluster.endpoints { return ask(cluster.endpoints, within: .seconds(2)) ?? [] }
        // The settings of kubeadm's first node name no other member, but its log does.
        guard let first = own.first, !first.isLoopback else { return [] }
        let peers: [Endpoint] = cluster.logs[0].peerHosts().filter { $0 != first.host }.compactMap(first.moved)
        guard let found = ask(peers.isEmpty ? [] : own + peers, within: .seconds(2)) else {
            cluster.members += peers.map { ConfiguredMember(name: $0.host ?? "", endpoints: [$0], peerURLs: []) }
            cluster.endpoints += peers
            return []
        }
        // Those lines may be old, and their hosts in another cluster now.
        return found.contains(where: own.contains) ? found : []
    }

    /// A way through a node to addresses that the caller knows already, where etcd need not run yet. Blocks, and starts no thread.
    package static func route(through node: TunnelAddress.SSHNode, asks: Bool) throws(CommandFailure) -> any ConnectionRoute {
        let tunnel = try SSHTunnel(node, asks: asks)
        _ = try tunnel.session.ask("", seconds: asks ? nil : SSHSession.limitSeconds)
        return tunnel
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
}
