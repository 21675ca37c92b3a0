import Client
import NIOCore

/// Reaches each member through its own node, so that a fault of one node's network hides no other member. All other
/// addresses are reached through the first node whose tunnel is open.
struct NodeRoutes: ConnectionRoute {
    /// Not empty. `hosts` are those of the node's own member.
    let tunnels: [(tunnel: SSHTunnel, hosts: Set<String>)]
    /// All nodes have the same loopback addresses, so each of those has an alias.
    var aliases: [Endpoint.Address: (tunnel: SSHTunnel, address: Endpoint.Address)] = [:]

    private func tunnel(to address: Endpoint.Address) -> SSHTunnel {
        if let alias = aliases[address] { return alias.tunnel }
        var own: SSHTunnel?
        if case .tcp(let host, _) = address { own = tunnels.first { $0.hosts.contains(host) }?.tunnel }
        // Another node has another member at a loopback address.
        if case .tcp(let host, let port) = address, Endpoint(host: host, port: port, isTLS: false)?.isLoopback == false
        {
            let all = [own].compactMap(\.self) + tunnels.map(\.tunnel)
            if let open = all.first(where: \.isOpen) { return open }
        }
        return own ?? tunnels[0].tunnel
    }

    func entrance(to address: Endpoint.Address, on loop: any EventLoop) -> EventLoopFuture<Endpoint.Address> {
        tunnel(to: address).entrance(to: aliases[address]?.address ?? address, on: loop)
    }

    func fault(on address: Endpoint.Address, mayBeRefusal: Bool) -> String? {
        tunnel(to: address).fault(on: aliases[address]?.address ?? address, mayBeRefusal: mayBeRefusal)
    }
}
