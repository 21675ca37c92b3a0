import ArgumentParser
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckSession
import QuarterdeckSystem

/// The cluster that `playground` and `test` start.
struct PlaygroundFlags: ParsableArguments {
    @Option(
        help:
            "The engine: embedded (in this process), process (quarterdeck serve, one each), or etcd (the one in PATH)."
    )
    var engine = PlaygroundOptions.Engine.embedded
    @Option(help: "How many nodes: 1, 3, 5 or 7.")
    var nodes = 3
    @Option(
        name: .customLong("data-dir"),
        help: ArgumentHelp("Keep the data here. (default: a temporary directory, removed at exit)", valueName: "dir"),
        completion: .directory)
    var dataDirectory: String?
    @Option(
        name: .customLong("base-port"),
        help: ArgumentHelp(
            "Client ports N, N+10, N+20 ..., peers one higher. "
                + "(default: 2379, 22379, 32379 ..., or the next free ones)", valueName: "n"))
    var basePort: Int?
    @Option(
        help: ArgumentHelp(
            "Run the services of this Procfile beside the nodes, with their addresses in ETCDCTL_ENDPOINTS. "
                + "View 0 and --plain show their output.", valueName: "file"), completion: .file())
    var procfile: String?
    @Flag(help: "Clients need TLS and a certificate. The playground makes both.")
    var tls = false
    @Flag(help: "Clients must log in. The playground makes the users root and app.")
    var auth = false
    @Flag(help: "Do not hide a failover from clients: have etcd's delays and errors. Use it for test suites.")
    var failLikeEtcd = false
    @Option(
        help: ArgumentHelp(
            "Begin with the keys of a file that `load` reads, of a file with lines KEY: VALUE, of a snapshot, or of "
                + "a cluster (its name or endpoints).", valueName: "source"), completion: .file())
    var from: String?
    @Option(name: .customLong("from-format"), help: "The --format of `load`, for the file of --from.")
    var fromFormat: ReadFormat?
    @OptionGroup var source: SourceFlags

    func validate() throws {
        guard [1, 3, 5, 7].contains(nodes) else { throw ValidationError("--nodes \(nodes): give 1, 3, 5 or 7") }
        if let basePort, !(1...65_535).contains(basePort) || basePort + (nodes - 1) * 10 + 1 > 65_535 {
            throw ValidationError("--base-port \(basePort): the ports of \(nodes) nodes must lie between 1 and 65535")
        }
    }

    var options: PlaygroundOptions {
        var options = PlaygroundOptions(engine: engine, nodeCount: nodes, basePort: basePort)
        options.dataDirectory = dataDirectory.map(Paths.expanded)
        (options.usesTLS, options.usesAuth) = (tls, auth)
        options.failsLikeEtcd = failLikeEtcd
        return options
    }

    /// Reads or reaches the source of `--from`. It may ask for a password, so call it before signals are taken.
    func setup() throws -> PlaygroundSetup {
        guard let from else { return PlaygroundSetup(seed: nil) }
        try refuseKeptData(to: "--from would overwrite")
        return PlaygroundSetup(seed: try PlaygroundSeed(from, format: fromFormat?.format, flags: source))
    }

    /// - Parameter action: begins the message.
    func refuseKeptData(to action: String) throws {
        guard let directory = options.dataDirectory,
            (1...7).contains(where: { access("\(directory)/n\($0)", F_OK) == 0 })
        else { return }
        throw CommandFailure(description: "\(action) the data in \(directory): choose an empty --data-dir")
    }

    func services(extra: [String: String] = [:], _ mailbox: Mailbox, echo: @escaping PlaygroundServices.Echo) throws
        -> [any PlaygroundCompanion]
    {
        guard let procfile else { return [] }
        return [
            try PlaygroundServices(
                procfile: Paths.expanded(procfile), extra: extra, logs: LogFunnel(mailbox), echo: echo)
        ]
    }
}

extension PlaygroundOptions.Engine: ExpressibleByArgument {}
