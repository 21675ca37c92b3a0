import Client
import NIOCore

/// A cluster behind a tunnel, as a client needs it. Certificates, keys and the password are in memory only.
package struct TunnelledCluster: Sendable {
    package var endpoints: [Endpoint]
    let way: any ConnectionRoute
    package var tls: ClientConfiguration.TLS?
    /// The password of `root`, if the member's settings have it.
    package var rootPassword: String?
    package internal(set) var logs: [MemberLog] = []
    /// Those whose own nodes or pods were read come first.
    package internal(set) var members: [ConfiguredMember] = []
    /// The `ssh://` addresses, and the reasons for those that could not be used.
    package internal(set) var nodes: [String] = []
    package internal(set) var failures: [String] = []
    /// By client address, for members that do not serve `/metrics` there.
    var metrics: [Endpoint.Address: Endpoint] = [:]

    package var route: TunnelRoute { TunnelRoute(way: way, metrics: metrics) }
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
}

/// The route of a client through a tunnel. It also knows where the members serve their metrics.
package struct TunnelRoute: ConnectionRoute {
    let way: any ConnectionRoute
    let metrics: [Endpoint.Address: Endpoint]

    package func metricsEndpoint(of client: Endpoint) -> Endpoint { metrics[client.address] ?? client }

    package func entrance(to address: Endpoint.Address, on loop: any EventLoop) -> EventLoopFuture<Endpoint.Address> {
        way.entrance(to: address, on: loop)
    }

    package func fault(on address: Endpoint.Address, mayBeRefusal: Bool) -> String? {
        way.fault(on: address, mayBeRefusal: mayBeRefusal)
    }
}
