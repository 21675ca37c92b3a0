import Base
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckProcesses
import QuarterdeckSystem

extension OpenedCluster {
    /// A session with nodes of its own. They start when the session does.
    /// - Parameters:
    ///   - scenario: played as soon as the nodes run. A lesson begins with `firstPage`.
    ///   - start: nil: only the nodes and the interface for faults.
    package init(
        playground options: PlaygroundOptions, scenario: Scenario? = nil, firstPage: LessonStart = LessonStart(),
        isReadOnly: Bool = false, start: PlaygroundStart? = nil, tap: (any CallTap)? = nil,
        mailbox: Mailbox = Mailbox(), audience: Audience = .screen
    ) throws {
        let funnel = LogFunnel(mailbox)
        let host: any NodeHost
        do {
            host = try PlaygroundLauncher.make(options, logs: funnel, tap: tap)
        } catch {
            throw CommandFailure(description: "\(error)")
        }
        // Even a SIGKILL leaves nothing behind. Without the helper all other ends still clean up.
        if host.isTemporary { LeftOvers.removeAtEnd(host.dataDirectory) }
        // The name of its data directory distinguishes a playground from others.
        let name = options.dataDirectory?.fileName ?? (scenario?.isLesson == true ? "course" : "demo")
        var cluster = ClusterState(of: host, name: name, mode: isReadOnly ? .readOnly : .readWrite)
        cluster.keptDirectory = options.dataDirectory.map(Paths.abbreviated)
        runner = try ClusterSession(
            cluster: cluster, connection: host.access.connection, host: host, playground: options, scenario: scenario,
            firstPage: firstPage, start: start ?? PlaygroundStart(isReadOnly: isReadOnly), mailbox: mailbox,
            logs: funnel, audience: audience)
        (self.cluster, self.mailbox) = (cluster, mailbox)
    }

    /// A session with the playground of another process.
    package init(
        guestOf host: GuestNodeHost, name: String, mode: WriteMode, _ connection: ConnectionOptions,
        alerts: AlertSettings, logs: [LogSource]
    ) throws {
        var cluster = ClusterState(of: host, name: name, mode: mode)
        cluster.isGuest = true
        self.cluster = cluster
        mailbox = Mailbox()
        runner = try ClusterSession(
            cluster: cluster, connection: connection, host: host, mailbox: mailbox, alerts: alerts, logSources: logs)
    }
}

extension ClusterState {
    fileprivate init(of host: any NodeHost, name: String, mode: WriteMode) {
        let members = host.nodes.map { MemberState(id: $0.id, name: $0.name, endpoint: $0.clientEndpoint) }
        self.init(name: name, kind: .playground, mode: mode, members: members)
        let isEtcd = host.engine?.hasPrefix("etcd") == true
        engine = host.engine
        serverVersion = isEtcd ? host.engine : "quarterdeck \(Version.text)"
        isPushed = !isEtcd
    }
}
