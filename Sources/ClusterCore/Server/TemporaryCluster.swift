import QuarterdeckPlatform
import Replica

extension EmbeddedCluster {
    /// Where clients reach the nodes.
    public var endpoints: [String] { nodes.map { "http://\($0.clientURL.authority)" } }
}

extension ReplicaOptions {
    /// For tests of clients: a failover takes as long as in etcd, and causes the same errors.
    public static var likeEtcd: ReplicaOptions {
        var options = ReplicaOptions()
        options.failsLikeEtcd = true
        options.leaseCheckpointInterval = .zero
        return options
    }
}

/// Runs `body` with a cluster of its own, for tests:
///
///     @Test func ordersAreKept() async throws {
///         try await withCluster(nodes: 3) { cluster in
///             let client = try EtcdClient(endpoints: cluster.endpoints)
///             …
///         }
///     }
///
/// `EmbeddedCluster.fault(_:)` breaks the cluster. Afterwards, also after an error, the nodes stop and their files are
/// deleted.
/// - Parameter options: by default the nodes fail as etcd does. `ReplicaOptions()` has the fast failover of `serve`.
public func withCluster<Result>(
    nodes: Int = 1, options: ReplicaOptions = .likeEtcd, isolation: isolated (any Actor)? = #isolation,
    _ body: (EmbeddedCluster) async throws -> Result
) async throws -> Result {
    var place = Array((temporaryFolder() + "/quarterdeck-cluster-XXXXXX").utf8CString)
    guard mkdtemp(&place) != nil else { throw NodeError.configuration("no temporary directory in \(temporaryFolder()): \(String(cString: strerror(errno)))") }
    let directory = place.withUnsafeBufferPointer { String(cString: $0.baseAddress!) }
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let ports = Array(repeating: (client: 0, peer: 0), count: nodes)
    let cluster = EmbeddedCluster(ports: ports, dataDirectory: directory, options: options)
    cluster.clients.withLockedValue { $0 = ClientMonitor(isPlayground: true, sparesConsoles: false) }
    do {
        try await cluster.start()
        let result = try await body(cluster)
        await cluster.stop()
        return result
    } catch {
        await cluster.stop()
        throw error
    }
}
