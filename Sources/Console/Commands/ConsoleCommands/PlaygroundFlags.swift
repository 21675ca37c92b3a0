import ArgumentParser
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckSession
import QuarterdeckSystem

/// The cluster that `playground` and `test` start.
package struct PlaygroundFlags: ParsableArguments {
    @Option(
        name: .customLong("engine"),
        help: ArgumentHelp(
            "The engine: embedded (in this process), process (one process for each node), or etcd (from PATH). "
                + "(default: embedded)", valueName: "engine"))
    var givenEngine: PlaygroundOptions.Engine?
    @Option(name: .customLong("nodes"), help: "How many nodes: 1, 3, 5 or 7. (default: 3)")
    var givenNodes: Int?
    @Option(
        name: .customLong("data-dir"),
        help: ArgumentHelp(
            "Keep the data here. The directory remembers size, engine, ports, TLS, login and etcd's flags. "
                + "(default: a temporary directory, removed at exit)", valueName: "dir"),
        completion: .directory)
    var dataDirectory: String?
    @Option(
        name: .customLong("base-port"),
        help: ArgumentHelp(
            "Use client ports N, N+10, N+20 ... Each peer port is its client port + 1. "
                + "(default: 2379, 22379, 32379 ..., or the next free ones)", valueName: "n"))
    var basePort: Int?
    @Flag(help: "Require TLS and client certificates. The playground generates the certificates.")
    var tls = false
    @Flag(help: "Enable authentication, and create the users root and app. ETCD_ROOT_PASSWORD sets their password.")
    var auth = false
    @Flag(exclusivity: .chooseLast) var failover: FailoverFlag = .failLikeEtcd
    @Option(
        parsing: .unconditionalSingleValue,
        help: ArgumentHelp(
            "Flags of etcd for all nodes, in quotes, such as '--max-txn-ops=4096'. The playground leaves out names, "
                + "directories and URLs.", valueName: "flags"))
    var etcdFlags: [String] = []
    @Option(
        help: ArgumentHelp(
            "A project's settings for etcd: a compose file (FILE or FILE#SERVICE), etcd's YAML file, or lines of ETCD_ "
                + "variables. Other flags take precedence.", valueName: "file"), completion: .file())
    var configFile: String?
    @Option(
        name: .customLong("max-request-bytes"),
        help: ArgumentHelp("Maximum request size in bytes. (default: 1572864)", valueName: "n"))
    var maxRequestBytes: Int?

    var engine: PlaygroundOptions.Engine { givenEngine ?? .embedded }
    var nodes: Int { givenNodes ?? 3 }

    package init() {}

    package func validate() throws {
        guard [1, 3, 5, 7].contains(nodes) else { throw ValidationError("--nodes \(nodes): give 1, 3, 5 or 7") }
        if let reason = objectionToBasePort(nodes: nodes) { throw ValidationError(reason) }
        if let maxRequestBytes, !(1_024...512 << 20).contains(maxRequestBytes) {
            throw ValidationError("--max-request-bytes \(maxRequestBytes): give 1024 to \(512 << 20)")
        }
    }

    func objectionToBasePort(nodes: Int) -> String? {
        guard let basePort, !(1...65_535).contains(basePort) || basePort + (nodes - 1) * 10 + 1 > 65_535
        else { return nil }
        return "--base-port \(basePort): the ports of \(nodes) nodes must lie between 1 and 65535"
    }

    var options: PlaygroundOptions {
        var options = PlaygroundOptions(engine: engine, nodeCount: nodes, basePort: basePort)
        options.dataDirectory = dataDirectory.map(Paths.expanded)
        (options.usesTLS, options.usesAuth) = (tls, auth)
        options.failsLikeEtcd = failover == .failLikeEtcd
        options.maxRequestBytes = maxRequestBytes
        return options
    }

    /// Opens the data directory, and reads or reaches the source of `--from` if the directory is empty. It may ask for
    /// a password, so call it before signals are taken.
    /// - Parameter variables: those that stand for flags which were not typed.
    /// - Parameter environment: has etcd's variables.
    func setup(
        seed flags: SeedFlags, network: PlaygroundNetwork = .loopback, variables: [String: String] = [:],
        environment: [String: String] = ProcessInfo.processInfo.environment
    ) throws -> PlaygroundSetup {
        let from = flags.from
        if from == nil { try flags.refuseWithoutSource() }
        var options = options
        (options.network, options.skipsHashCheck) = (network, flags.skipsHashCheck)
        let directory: PlaygroundDirectory
        do {
            directory = try PlaygroundDirectory(options.dataDirectory, basePort: basePort)
        } catch {
            throw CommandFailure(description: "\(error)")
        }
        options.directory = directory
        let name = Paths.abbreviated(directory.path ?? "")
        if let kept = directory.kept {
            try refuseContradictions(to: kept, in: name, variables: variables)
            options.adopt(kept, engine: givenEngine)
        }
        var notes = try setEtcdFlags(of: &options, variables: variables, environment: environment)
        if let kept = directory.kept {
            if kept.layout.isPrivate == true {
                let protection: SourceProtection = kept.demandsLogin ? .ownUsers : .credentials
                notes += try protection.apply(to: &options, source: "the source of the data in \(name)")
            }
            let unread = from == nil ? [] : ["\(name) has data, so the playground opens them and does not read --from"]
            let undone = directory.hasUndoneRestore ? ["a restore did not finish, so \(name) has its earlier data"] : []
            return PlaygroundSetup(options: options, seed: nil, notes: undone + kept.notes + unread + notes)
        }
        guard let from else {
            guard directory.isUnfinished else { return PlaygroundSetup(options: options, seed: nil, notes: notes) }
            throw CommandFailure(
                description: "\(name) has only a part of its keys, because --from failed or was interrupted. "
                    + "Give --from again, or choose another --data-dir")
        }
        let seed = try PlaygroundSeed(from, flags)
        notes += try seed.protection?.apply(to: &options, source: seed.name) ?? []
        directory.expectSeed(snapshot: seed.snapshot)
        let again =
            "the last --from did not finish, so it begins again. "
            + "The earlier data move to \(name.joined(path: PlaygroundDirectory.unfinishedFolder))"
        return PlaygroundSetup(options: options, seed: seed, notes: (directory.isUnfinished ? [again] : []) + notes)
    }

    /// - Parameter action: begins the message.
    func refuseKeptData(to action: String) throws {
        guard let directory = options.dataDirectory,
            (1...7).contains(where: { access("\(directory)/n\($0)", F_OK) == 0 })
        else { return }
        throw CommandFailure(description: "\(action) the data in \(directory): choose an empty --data-dir")
    }
}

/// The services that run beside a playground.
package struct ProcfileFlag: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Run the services of this Procfile beside the nodes, with their addresses in ETCDCTL_ENDPOINTS. "
                + "The Log view and --plain show their output.", valueName: "file"), completion: .file())
    var procfile: String?

    package init() {}

    func companions(extra: [String: String] = [:], _ mailbox: Mailbox, echo: @escaping PlaygroundServices.Echo) throws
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
