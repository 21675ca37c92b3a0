import CQuarterdeckProcesses
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckSystem

extension OpenedCluster {
    /// A session with nodes of its own. They start when the session does.
    /// - Parameters:
    ///   - scenario: played as soon as the nodes run. A lesson begins with the page of the index `firstPage`.
    ///   - extend: adds to the host, such as the services of a Procfile.
    package init(
        playground options: PlaygroundOptions, scenario: Scenario? = nil, firstPage: Int = 0, isReadOnly: Bool = false,
        extend: (any NodeHost, LogFunnel) throws -> any NodeHost = { host, _ in host }
    ) throws {
        let mailbox = Mailbox(), funnel = LogFunnel(mailbox)
        var host: any NodeHost
        do { host = try PlaygroundLauncher.make(options, logs: funnel) } catch { throw CommandFailure(description: "\(error)") }
        host = try extend(host, funnel)
        // Even a SIGKILL leaves nothing behind. Without the helper all other ends still clean up.
        if host.isTemporary { _ = qd_remove_at_end(host.dataDirectory) }
        // The name of its data directory distinguishes a playground from others.
        let name = options.dataDirectory?.fileName ?? (scenario?.isLesson == true ? "course" : "demo")
        let members = host.nodes.map { MemberState(id: $0.id, name: $0.name, endpoint: $0.clientEndpoint) }
        var cluster = ClusterState(name: name, kind: .playground, mode: isReadOnly ? .readOnly : .readWrite, members: members)
        cluster.engine = host.engine
        cluster.serverVersion = options.engine == .etcd ? host.engine : "quarterdeck \(Version.text)"
        cluster.isPushed = options.engine != .etcd
        cluster.keptDirectory = options.dataDirectory.map(Paths.abbreviated)
        let connection = ConnectionOptions(endpoints: host.nodes.map(\.clientEndpoint))
        runner = try ClusterSession(
            cluster: cluster, connection: connection, host: host, playground: options, scenario: scenario, firstPage: firstPage, mailbox: mailbox, logs: funnel)
        (self.cluster, self.mailbox) = (cluster, mailbox)
    }
}
