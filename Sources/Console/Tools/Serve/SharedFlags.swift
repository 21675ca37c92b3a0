import Logging
import PosixDisk
import QuarterdeckModel
import QuarterdeckSystem
import Server

/// Flags of etcd that all nodes of a playground share. `PlaygroundSettings` chooses them.
package struct SharedFlags: Hashable, Sendable {
    /// The settings of a node inside the playground's process.
    package struct Resolved: Sendable {
        /// Without the node's name, directory and URLs.
        package var node: NodeConfiguration
        package var logLevel: Logger.Level
        /// The flags that have no effect, one sentence each.
        package var warnings: [String]

        package func cluster(
            ports: [(client: Int, peer: Int)], dataDirectory: String, token: String, logger: Logger
        ) -> EmbeddedCluster {
            let cluster = EmbeddedCluster(
                ports: ports, dataDirectory: dataDirectory, token: token, options: node.options, logger: logger,
                disk: { [syncs = node.syncsStore] _ in PosixDisk(syncs: syncs) })
            for place in cluster.nodes {
                cluster.configure(place.id) { own in
                    var all = node
                    (all.name, all.dataDirectory) = (own.name, own.dataDirectory)
                    (all.initialCluster, all.initialClusterToken) = (own.initialCluster, own.initialClusterToken)
                    (all.listenClientURLs, all.advertiseClientURLs) = (own.listenClientURLs, own.advertiseClientURLs)
                    all.listenPeerURLs = own.listenPeerURLs
                    all.initialAdvertisePeerURLs = own.initialAdvertisePeerURLs
                    own = all
                }
            }
            return cluster
        }
    }

    /// A playground's TLS ends at its proxy, so the proxy gets these flags in place of the nodes.
    package static let proxyNames: [String] = ["tls-min-version", "cipher-suites"]

    /// By the first name of each flag, without dashes. Numbers are decimal.
    package var values: [String: String]
    /// The flags that come from the environment, and so apply only to this start.
    package var temporaryNames: Set<String> = []

    package init(_ values: [String: String] = [:]) { self.values = values }

    package var arguments: [String] { values.map { "--\($0.key)=\($0.value)" }.sorted() }

    /// The arguments that a data directory remembers.
    package var lastingArguments: [String] { SharedFlags(values.filter { !temporaryNames.contains($0.key) }).arguments }

    /// Checks the flags against each other, as `serve` does.
    package func resolve() throws(CommandFailure) -> Resolved {
        guard case .run(let settings) = try ServeSettings.read(arguments, environment: [:]) else {
            preconditionFailure("\(arguments) ask for help")
        }
        let options = try ServeOptions(settings)
        return Resolved(node: options.node, logLevel: options.log.level, warnings: options.warnings)
    }

    /// The same settings under the names that a release of etcd has for them.
    package func translated(for release: Release) throws(CommandFailure) -> SharedFlags {
        // etcd has features that our nodes refuse.
        _ = try SharedFlags(values.filter { ServeFlags.byName[$0.key]?.refusal(of: $0.value) == nil }).resolve()
        return SharedFlags(ReleaseFlags.flags(values, for: release).flags)
    }
}
