import QuarterdeckPlatform

extension EmbeddedCluster {
    /// Where clients reach the nodes.
    public var endpoints: [String] { nodes.map { "http://\($0.clientURL.authority)" } }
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
/// Afterwards, also after an error, the nodes stop and their files are deleted.
public func withCluster<Result>(
    nodes: Int = 1, isolation: isolated (any Actor)? = #isolation, _ body: (EmbeddedCluster) async throws -> Result
) async throws -> Result {
    var place = Array((temporaryFolder() + "/quarterdeck-cluster-XXXXXX").utf8CString)
    guard mkdtemp(&place) != nil else { throw NodeError.configuration("no temporary directory in \(temporaryFolder()): \(String(cString: strerror(errno)))") }
    let directory = place.withUnsafeBufferPointer { String(cString: $0.baseAddress!) }
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let cluster = EmbeddedCluster(nodes: nodes, dataDirectory: directory)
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
