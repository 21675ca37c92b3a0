import Client
import NIOCore

/// A cluster behind a tunnel, as a client needs it. Certificates, keys and the password are in memory only.
package struct TunnelledCluster: Sendable {
    package var endpoints: [Endpoint]
    let way: any ConnectionRoute
    package var tls: ClientConfiguration.TLS?
    /// By host: the certificates of each member's own node.
    package internal(set) var hostTLS: [String: ClientConfiguration.TLS] = [:]
    /// The password of `root`, if the member's settings have it.
    package var rootPassword: String?
    package internal(set) var logs: [MemberLog] = []
    /// Those whose own nodes or pods were read come first.
    package internal(set) var members: [ConfiguredMember] = []
    /// The `ssh://` addresses, and the reasons for those that could not be used.
    package internal(set) var nodes: [String] = []
    package internal(set) var failures: [String] = []
    /// By client address: the members' own ports for `/metrics`, and their client ports on the nodes' loopback.
    var metrics: [Endpoint.Address: Endpoint] = [:]
    var loopbacks: [Endpoint.Address: Endpoint] = [:]

    package var route: TunnelRoute { TunnelRoute(way: way, metrics: metrics, loopbacks: loopbacks) }
}

/// A member that the settings on a node or in a pod name.
package struct ConfiguredMember: Sendable {
    package var name: String
    /// A guess, unless `hasNode` is true. Empty: not known.
    package var endpoints: [Endpoint]
    package var peerURLs: [String]
    /// The path on its node.
    package var dataDirectory: String?
    /// The settings are its own.
    package var hasNode = false
    package var isStaticPod = false
    package var forcesNewCluster = false
    /// A command line that shows the state of its process.
    package var inspection: String?
}

/// The route of a client through a tunnel. It also knows the members' other ports.
package struct TunnelRoute: ConnectionRoute {
    let way: any ConnectionRoute
    package let metrics: [Endpoint.Address: Endpoint]
    package let loopbacks: [Endpoint.Address: Endpoint]

    package func entrance(to address: Endpoint.Address, on loop: any EventLoop) -> EventLoopFuture<Endpoint.Address> {
        way.entrance(to: address, on: loop)
    }

    package func fault(on address: Endpoint.Address, mayBeRefusal: Bool) -> String? {
        way.fault(on: address, mayBeRefusal: mayBeRefusal)
    }
}
