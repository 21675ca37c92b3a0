import ArgumentParser
import QuarterdeckCommandKit
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckProcesses
import QuarterdeckServe
import QuarterdeckSession
import QuarterdeckSystem

package struct PlaygroundCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "playground",
        abstract: "Start a local cluster to experiment or test with.",
        discussion: """
            With -- COMMAND it runs the command with etcdctl's variables set, and exits with the command's status. \
            Without a command and without a terminal, its first line is JSON that says how to reach the cluster.

            Variables can stand for flags: QUARTERDECK_NODES for --nodes, and likewise for --engine, --data-dir, \
            --base-port, --from, --tls, --auth, --fail-like-etcd, --listen, --advertise, --fault-listen, \
            --ready-file and --etcd-flags. etcd's own variables, such as ETCD_MAX_TXN_OPS, configure the nodes.

            Example:
              quarterdeck playground -- go test ./...
            """
    )

    @OptionGroup(title: "Cluster") var playground: PlaygroundFlags
    @OptionGroup(title: "Programs") var services: ProcfileFlag
    @OptionGroup(title: "Programs") var sample: SampleFlag
    @OptionGroup(title: "Initial keys") var seed: SeedFlags
    @OptionGroup(title: "Containers") var container: PlaygroundContainerFlags
    @OptionGroup(title: "Console") var console: ConsoleFlags
    @Argument(parsing: .postTerminator, help: "After --, the command to run.")
    var command: [String] = []

    package init() {}

    package func validate() throws {
        guard command.isEmpty, CommandLine.arguments.last == "--" else { return }
        throw ValidationError("give a command after --, such as: quarterdeck playground -- etcdctl get /")
    }

    package func run() throws {
        var environment = ProcessInfo.processInfo.environment
        if container.orServe, let variable = ServeCommand.choosingVariable(in: environment) {
            let member = MemberDefaults(network: container.network, basePort: nil, environment: environment)
            guard let own = try member.playgroundEnvironment() else {
                return try serve(chosenBy: variable, environment)
            }
            environment = own
        }
        do {
            try withVariables(environment).start(environment)
        } catch let code as ExitCode where code.rawValue == ProcessSignal.terminate.status {
            // `docker stop` is the normal end of a container. etcd, too, ends with status 0 there.
            guard FirstProcess.isThisOne, command.isEmpty else { throw code }
        }
    }

    private func withVariables(_ environment: [String: String]) throws -> Self {
        let variables = try PlaygroundVariables.arguments(environment)
        let typed = CommandLine.arguments.dropFirst().trimmingPrefix([Self._commandName])
        var command = try variables.isEmpty ? self : Self.parse(variables + typed)
        // The values of a repeated option would add up.
        if !playground.etcdFlags.isEmpty { command.playground.etcdFlags = playground.etcdFlags }
        return command
    }

    private func serve(chosenBy variable: String, _ environment: [String: String]) throws {
        let guards = (playground.auth ? ["--auth"] : []) + (playground.tls ? ["--tls"] : [])
        try ImageMode.refuseGuards(in: environment, flags: guards, chosenBy: variable)
        let given = try withVariables(environment.filter { ImageMode.sharedVariables.contains($0.key) })
        let defaults = MemberDefaults(
            network: given.container.network, basePort: given.playground.basePort, environment: environment)
        ImageMode.announceMember(chosenBy: variable, in: environment)
        try ServeCommand(defaults: defaults.values).run()
    }

    private func start(_ environment: [String: String]) throws {
        let network = container.network
        let faultPort = try container.faultPort(environment, network: network, isReadOnly: console.isReadOnly)
        let program = command.isEmpty ? [] : try ForegroundCommand.resolve(afterAssignments: command)
        let foreground = try program.isEmpty ? nil : ForegroundCommand(program, sharesOutput: console.plain)
        let hasTerminal = isatty(STDIN_FILENO) == 1 && isatty(STDOUT_FILENO) == 1
        let printsJSON = program.isEmpty && !hasTerminal && !console.plain
        let variables = PlaygroundVariables.effective(environment, typed: CommandLine.arguments)
        var setup = try playground.setup(seed: seed, network: network, variables: variables, environment: environment)
        var options = setup.options
        options.startsPrograms = !program.isEmpty || services.procfile != nil
        if printsJSON || !program.isEmpty, let reason = options.directory?.kept?.missingQuorum {
            throw CommandFailure(description: reason)
        }
        // Before anything starts a thread.
        let signals = SignalInbox.install()
        if program.isEmpty, !printsJSON { ConsoleSession.prepareFirstFrame() }
        let readyFile = ReadyFile(container.readyFile.map(Paths.expanded))
        let mailbox = Mailbox()
        let hasScreen = program.isEmpty && hasTerminal && !console.plain
        if hasScreen {
            setup.warn = { [notes = setup.notes] in
                mailbox.post(.notice(([$0] + notes).joined(separator: "; "), isBad: false))
            }
        }
        // Variables may name the user's own data, or a script that waits. The shop must not write there unasked.
        let isBare = CommandLine.arguments.count == 1 && hasScreen
        let hasShop = sample.isOn || isBare && options.dataDirectory == nil && setup.seed == nil && readyFile == nil
        // The console alone needs no leader.
        let needsSetup = setup.seed != nil || options.usesAuth || printsJSON || !program.isEmpty || readyFile != nil
        var companions: [any PlaygroundCompanion] = needsSetup || hasShop ? [setup] : []
        companions.append(PlaygroundStartingData.Leftovers(mailbox: mailbox))
        // `reset data` returns to the shop's configuration, without the leases of its services.
        if hasShop { companions.append(SampleShop.Configuration()) }
        companions.append(PlaygroundStartingData(snapshot: setup.seed?.snapshot))
        // Without a quorum there is no copy to wait for, and the user needs the ports for the repair.
        if options.directory?.kept?.missingQuorum == nil { companions.append(StartGate()) }
        if hasShop { companions.append(SampleShop(mailbox)) }
        if let faultPort { companions.append(faultPort) }
        if let readyFile { companions.append(readyFile) }
        if printsJSON { companions.append(ReadyLine()) }
        if container.orServe {
            let line = PlaygroundModeLine(options: options, notes: printsJSON ? exchange(&setup.notes, with: []) : [])
            if printsJSON { companions.append(line) } else { line.say() }
        }
        companions += try services.companions(mailbox) { [isPlain = console.plain] service, text, isFailure in
            if isPlain || printsJSON {
                PlainConsole.say("\(service) | \(text)", at: Clock.now(), outlivesReader: printsJSON)
            } else if isFailure, !program.isEmpty {
                Say.complain("\(service) \(text)")
            }
        }
        let start = PlaygroundStart(
            companions: companions, snapshot: setup.seed?.snapshot, isReadOnly: console.isReadOnly)
        let audience: Audience = hasScreen || console.record != nil ? .screen : program.isEmpty ? .transcript : .nobody
        let opened = try OpenedCluster(
            playground: options, isReadOnly: console.isReadOnly, start: start, mailbox: mailbox,
            audience: audience)
        let session = try Self.session(opened, console, signals)
        let notes = playground.portWarnings(for: opened, options) + setup.notes
        if !hasScreen {
            notes.forEach(Say.complain)
        } else if !notes.isEmpty {
            mailbox.post(.notice(notes.joined(separator: "; "), isBad: false))
        }
        guard printsJSON || !program.isEmpty else { return try session.run() }
        let ready = try session.startAndWait(for: start)
        if let foreground { return try foreground.run(on: ready, in: session) }
        var plain = PlainConsole(signals: signals, mailbox: mailbox, runner: opened.runner)
        plain.outlivesReader = true
        try session.finish(plain.run(hasStarted: true))
    }

    /// Opens the console on a scenario, which is played as soon as the nodes run.
    /// - Parameter firstPage: the index of the page with which a lesson begins.
    static func open(
        _ options: PlaygroundOptions, console: ConsoleFlags, scenario: Scenario, firstPage: Int = 0
    ) throws {
        // Before anything starts a thread.
        let signals = SignalInbox.install()
        ConsoleSession.prepareFirstFrame()
        let opened = try OpenedCluster(
            playground: options, scenario: scenario, firstPage: LessonStart(page: firstPage),
            isReadOnly: console.isReadOnly)
        try session(opened, console, signals).run()
    }

    static func session(_ opened: OpenedCluster, _ console: ConsoleFlags, _ signals: SignalInbox) throws
        -> ConsoleSession
    {
        startThread { TemporaryDirectory.sweep() }
        if let path = console.record { try opened.runner.recordFromStart(path) }
        return ConsoleSession(
            flags: console, signals: signals, mailbox: opened.mailbox, runner: opened.runner, cluster: opened.cluster)
    }
}

/// Prints one line of JSON for the script that has started the playground. `docs/reference/playground.md` describes it.
private struct ReadyLine: PlaygroundCompanion {
    private struct Line: Encodable {
        var endpoints: [String]
        var leader: String?
        var pid: Int32
        var environment: [String: String]
    }

    func begin(on playground: RunningPlayground) async throws {
        var variables = playground.access.variables
        if playground.access.credentials.isPasswordGiven == true { variables["ETCDCTL_PASSWORD"] = nil }
        let leader = playground.survey.views().agreedLeader?.id
        let line = Line(
            endpoints: playground.access.endpoints, leader: playground.host.nodes.first { $0.id == leader }?.name,
            pid: getpid(), environment: variables)
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        Say.out(String(decoding: try encoder.encode(line), as: UTF8.self))
    }
}
