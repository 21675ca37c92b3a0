import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckProject
import QuarterdeckSystem

extension PlaygroundFlags {
    /// Gives a new playground the size and the ports of a compose file's cluster. Flags take precedence.
    /// - Returns: one line that says what the nodes stand for.
    func setLayout(of options: inout PlaygroundOptions, to cluster: ComposeCluster) throws(CommandFailure) -> String {
        options.projectPorts = cluster.allPorts
        let count: Int = cluster.ports.count
        let published: [String] = cluster.ports.compactMap { $0.map(String.init) }
        let ports: String =
            published.isEmpty
            ? "without a published client port"
            : "with the client \(published.count == 1 ? "port" : "ports") \(Format.list(published))"
        let services: String = Format.plural(Int64(cluster.names.count), "etcd service")
        let replicas: String = count == cluster.names.count ? "" : " in \(count) containers"
        let found: String = "\(cluster.path) has \(services) (\(Format.list(cluster.names)))\(replicas), \(ports)"
        if let kept = options.directory?.kept {
            let isSame: Bool =
                kept.nodes.count == count && zip(kept.nodes, cluster.ports).allSatisfy { $0.port == $1 ?? $0.port }
            let directory: String = Paths.abbreviated(options.dataDirectory ?? "")
            return found + (isSame ? "" : ", but \(directory) keeps its own nodes and ports")
        }
        options.nodeCount = givenNodes ?? count
        guard options.nodeCount <= 7 else {
            throw CommandFailure(
                description: "--config-file \(found). A playground has at most 7 nodes: give --nodes", status: EX_USAGE)
        }
        if let reason = objectionToBasePort(nodes: options.nodeCount) {
            throw CommandFailure(description: "--config-file \(found). \(reason)", status: EX_USAGE)
        }
        if basePort == nil { options.publishedPorts = Array(cluster.ports.prefix(options.nodeCount)) }
        let flags: [String] =
            (options.nodeCount == count ? [] : ["--nodes"])
            + (basePort == nil || published.isEmpty ? [] : ["--base-port"])
        return found + (flags.isEmpty ? "" : ", but the playground follows \(Format.list(flags))")
    }
}
