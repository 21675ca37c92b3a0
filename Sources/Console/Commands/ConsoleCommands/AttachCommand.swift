import ArgumentParser
import Base
import Client
import QuarterdeckCommandKit
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckSession
import QuarterdeckSystem

package struct AttachCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "attach",
        abstract: "Open the console on a running cluster.",
        discussion: """
            The cluster can be etcd 3.4 or newer, or Quarterdeck's nodes. Options have the names and the environment \
            variables (ETCDCTL_ENDPOINTS, ETCDCTL_USER ...) that they have in etcdctl; options take precedence.

            Example:
              quarterdeck attach host1:2379,host2:2379 --read-only
            """
    )

    @Argument(
        help: """
            Endpoints, host:port; ssh://NODE, one or several, or kube://CONTEXT for a tunnel; or the name of a cluster \
            (see `quarterdeck clusters`). (default: --endpoints, ETCDCTL_ENDPOINTS, 127.0.0.1:2379)
            """, completion: Offers.clusters)
    var endpoint: [String] = []
    @OptionGroup var flags: ClusterFlags
    @Option(name: .customLong("metrics-endpoints"), help: ArgumentHelp(
        """
        The members' metrics URLs (etcd's --listen-metrics-urls), if they differ from the client URLs. Separate \
        them with commas, in the order of the endpoints. A partial list also works. The default scheme is http.
        """,
        valueName: "urls"))
    var metricsEndpoints: String?
    @Option(
        help:
            """
            Write mode: read-only, ask (before each write) or read-write. (default: the saved mode, else read-only \
            for production and ask for others)
            """
    )
    var mode: WriteMode?
    @OptionGroup var prefix: PrefixFlag
    @Option(
        help: ArgumentHelp(
            """
            Read past incidents from this directory of `quarterdeck record`. (default: your recording or the system \
            service's)
            """,
            valueName: "dir"), completion: .directory)
    var recording: String?
    @OptionGroup var logs: LogFlags
    @OptionGroup var alerts: AlertFlags
    @OptionGroup var hooks: AlertHookFlags
    @OptionGroup var levels: AlertLevelsFlag
    @OptionGroup var console: ConsoleFlags

    package init() {}

    package func run() throws {
        if alerts.isReport {
            do {
                let (cluster, connection, signals, _, _) = try target()
                // The logs of a cluster's file may need ssh, which a check from cron should not start unasked.
                var sources = try Self.adding(connection, to: logs.over([]))
                // The last lines have a member's fatal error. The whole past would cost each check megabytes.
                for place in sources.indices { sources[place].pastCommand = nil }
                let opened = try OpenedCluster(cluster, connection, logs: sources)
                let timeout: Int64 = connection.commandTimeoutNanoseconds
                let report = AlertsReport(opened: opened, signals: signals, flags: alerts, timeoutNanoseconds: timeout)
                return try report.run()
            } catch let failure as CommandFailure {
                // A monitor must not take this for a warning.
                throw CommandFailure(description: failure.description, status: AlertsReport.unknownStatus)
            }
        }
        let (cluster, connection, signals, settings, saved) = try target()
        let alerts = hooks.over(settings)
        let sources = try Self.adding(connection, to: logs.over(saved))
        let folder = try recording.map(RecordingFolder.init(path:))
        let guest = folder == nil ? try Self.guest(cluster, connection, alerts: alerts, logs: sources) : nil
        let opened = try guest ?? OpenedCluster(cluster, connection, alerts: alerts, logs: sources, recording: folder)
        if let path = console.record { try opened.runner.recordFromStart(path) }
        try ConsoleSession(
            flags: console, signals: signals, mailbox: opened.mailbox, runner: opened.runner, cluster: opened.cluster
        ).run()
    }

    /// Adds the logs that the connection's tunnel reaches, for the members that have no other source.
    private static func adding(_ connection: ConnectionOptions, to named: [LogSource]) throws -> [LogSource] {
        try named + connection.logsBehindTunnel().filter { log in !named.contains { $0.name == log.name } }
    }

    /// A session with the keys for faults. nil: the endpoints are not those of a playground of this user.
    private static func guest(
        _ cluster: ClusterState, _ given: ConnectionOptions, alerts: AlertSettings, logs: [LogSource]
    ) throws -> OpenedCluster? {
        guard let access = PlaygroundRegistry.playground(at: given.endpoints), let control = access.control,
            let host = try? blocking({ try await GuestNodeHost(FaultClient(control)) })
        else { return nil }
        // The person's own login or certificate takes precedence.
        var connection = given.usesTLS ? given : access.connection
        (connection.endpoints, connection.alertLevels) = (access.endpoints, given.alertLevels)
        connection.prefix = given.prefix
        let login = given.user == nil ? access.connection : given
        (connection.user, connection.password) = (login.user, login.password)
        return try OpenedCluster(
            guestOf: host, name: cluster.name, mode: cluster.mode, connection, alerts: alerts, logs: logs)
    }

    /// What is meant, how it is reached, the signals, which are taken before any thread exists, and what the cluster's file says of alerts and logs.
    private func target() throws -> (ClusterState, ConnectionOptions, SignalInbox, AlertSettings, [LogSource]) {
        if !endpoint.isEmpty, flags.cluster != nil {
            throw ValidationError("give the cluster either as an argument or with --cluster")
        }
        try logs.openTunnels()
        let connection: ConnectionFlags = try flags.resolved()
        let words = endpoint.isEmpty ? connection.endpoints.map { [$0] } ?? [] : endpoint
        guard let (name, saved) = try ClusterNames().cluster(in: words) else {
            let environment = ProcessInfo.processInfo.environment
            var tunnelled: ConnectionOptions?
            if (words + [environment["ETCDCTL_ENDPOINTS"] ?? ""]).contains(where: ConnectionOptions.isTunnel) {
                tunnelled = try connectionOptions(environment: environment)
                // ssh may ask for a passphrase: signals reach it as they reach any program.
                try tunnelled?.openTunnel()
            }
            let signals = SignalInbox.install()
            var options = try tunnelled ?? connectionOptions(environment: environment)
            if words.isEmpty, environment["ETCDCTL_ENDPOINTS"] == nil, !options.usesTLS { options.findLocalMember() }
            let name = ConnectionFlags.clusterName(options.endpoints)
            // A name that says "production" gets no second chance to be hit by accident.
            let standard: WriteMode = name.lowercased().hasPrefix("prod") ? .readOnly : .ask
            return (ClusterState(name: name, kind: .attached, mode: mode ?? standard), options, signals, AlertSettings(), [])
        }
        if !endpoint.isEmpty, connection.endpoints != nil { throw ValidationError("give the cluster either as an argument or with --endpoints") }
        var file = try connection.over(saved)
        file.alertLevels = levels.text ?? file.alertLevels
        file.prefix = prefix.text ?? file.prefix
        if let metricsEndpoints { file.metricsEndpoints = metricsEndpoints }
        do { _ = try ConnectionOptions.metricsEndpoints(file.metricsEndpoints) } catch { throw ValidationError("--metrics-endpoints\(error.description)") }
        var password = connection.givenPassword
        // It may ask for something itself: signals reach it as they reach any program.
        if password == nil, file.user != nil, let command = file.passwordCommand { password = try PasswordCommand.ask(command) }
        try file.connection(password: nil).openTunnel()
        let signals = SignalInbox.install()
        if password == nil, let user = file.user { password = try PasswordPrompt.ask("Password of \(user) on \(name): ") }
        var cluster = file.state(named: name)
        if let mode { cluster.mode = mode }
        return (cluster, try file.connection(password: password), signals, file.alerts, file.logs)
    }

    func connectionOptions(environment: [String: String]) throws -> ConnectionOptions {
        var options = try flags.connection.options(endpoint, environment: environment)
        options.alertLevels = levels.text
        options.prefix = try prefix.text.map(ConnectionOptions.prefix)
        do { options.metricsEndpoints = try ConnectionOptions.metricsEndpoints(metricsEndpoints) } catch { throw ValidationError("--metrics-endpoints\(error.description)") }
        return options
    }
}
