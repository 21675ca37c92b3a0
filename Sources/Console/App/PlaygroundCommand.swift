import ArgumentParser
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckSession
import QuarterdeckSystem

struct PlaygroundCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "playground",
        abstract: "Start a cluster of real nodes on this machine and open the console on it."
    )

    @Option(help: "The engine: embedded (in this process), process (quarterdeck serve, one each), or etcd (the one in PATH).")
    var engine = PlaygroundOptions.Engine.embedded
    @Option(help: "How many nodes: 1, 3, 5 or 7.")
    var nodes = 3
    @Option(name: .customLong("data-dir"), help: ArgumentHelp("Keep the data here. (default: a temporary directory, removed at exit)", valueName: "dir"), completion: .directory)
    var dataDirectory: String?
    @Option(name: .customLong("base-port"), help: ArgumentHelp("Client ports N, N+10, N+20 ..., peers one higher. (default: 2379, 22379, 32379 ..., or the next free ones)", valueName: "n"))
    var basePort: Int?
    @Option(help: ArgumentHelp("Run the services of this Procfile beside the nodes, with their addresses in ETCDCTL_ENDPOINTS. View 0 shows what they print.", valueName: "file"), completion: .file())
    var procfile: String?
    @OptionGroup var console: ConsoleFlags

    func validate() throws {
        guard [1, 3, 5, 7].contains(nodes) else { throw ValidationError("--nodes \(nodes): give 1, 3, 5 or 7") }
        if let basePort, !(1...65_535).contains(basePort) || basePort + (nodes - 1) * 10 + 1 > 65_535 {
            throw ValidationError("--base-port \(basePort): the ports of \(nodes) nodes must lie between 1 and 65535")
        }
    }

    func run() throws {
        var options = PlaygroundOptions()
        options.engine = engine
        options.nodeCount = nodes
        options.dataDirectory = dataDirectory.map(Paths.expanded)
        options.basePort = basePort
        try PlaygroundCommand.open(options, console: console, procfile: procfile.map(Paths.expanded))
    }

    /// - Parameters:
    ///   - scenario: is played as soon as the nodes run. A lesson begins with the page of the index `firstPage`.
    ///   - procfile: its services run beside them.
    static func open(_ options: PlaygroundOptions, console: ConsoleFlags, scenario: Scenario? = nil, firstPage: Int = 0, procfile: String? = nil) throws {
        // Before anything starts a thread.
        let signals = SignalInbox.install()
        ConsoleSession.prepareFirstFrame()
        let opened = try OpenedCluster(playground: options, scenario: scenario, firstPage: firstPage, isReadOnly: console.isReadOnly) { host, logs in
            try procfile.map { try HostWithServices(host, procfile: $0, logs: logs) } ?? host
        }
        startThread { TemporaryDirectory.sweep() }
        if let path = console.record { try opened.runner.recordFromStart(path) }
        try ConsoleSession(flags: console, signals: signals, mailbox: opened.mailbox, runner: opened.runner, cluster: opened.cluster).run()
    }
}

extension PlaygroundOptions.Engine: ExpressibleByArgument {}
