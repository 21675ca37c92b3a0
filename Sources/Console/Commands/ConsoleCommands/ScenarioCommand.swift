import ArgumentParser
import CQuarterdeckProcesses
import QuarterdeckCommandKit
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckProcesses
import QuarterdeckSession
import QuarterdeckSystem
import Synchronization

package struct ScenarioCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "scenario",
        abstract: "Run a scripted failure, and check its result.",
        discussion: """
            A scenario starts a cluster, injects faults, waits for conditions and checks expectations. Exit status: \
            0 when every expectation held, 1 when one did not, 2 for a file that cannot be used.

            Example:
              quarterdeck scenario leader-killed-five-times
            """
    )

    @Argument(help: "A scenario's name (see --list), or the path of a YAML file.", completion: Offers.scenarios)
    var scenario: String?
    @Flag(help: "List the available scenarios.")
    var list = false
    @Flag(help: "Validate the scenario without running it.")
    var check = false
    @Flag(help: "Print the result as JSON: steps, times, elections, verdict, expectations.")
    var json = false
    @Flag(help: "Run the scenario in the console. ^N shows the next explanation.")
    var screen = false
    @Option(help: "The engine: embedded (in this process), process (one process for each node), or etcd (from PATH).")
    var engine = PlaygroundOptions.Engine.embedded
    @OptionGroup var stage: StageFlags
    @Flag(exclusivity: .chooseLast) var failover: FailoverFlag = .failLikeEtcd
    @OptionGroup var console: ConsoleFlags
    @Argument(parsing: .postTerminator, help: "After --, your program. It runs against the scenario's cluster.")
    var command: [String] = []

    /// Of a file that cannot be used, and of a scenario that these nodes cannot play.
    static let badFile: Int32 = 2

    package init() {}

    package func validate() throws {
        guard list || scenario != nil else {
            throw ValidationError("give a scenario's name or file; --list shows the names")
        }
        guard !(json && screen) else { throw ValidationError("--json and --screen exclude each other") }
        guard !check || !(json || screen || list) else { throw ValidationError("--check cannot be combined with --json, --screen or --list") }
    }

    package func run() throws {
        let library = ScenarioLibrary()
        if list { return try show(library) }
        var played: Scenario
        do { played = try library.scenario(scenario!) } catch { throw CommandFailure(description: error.description, status: ScenarioCommand.badFile) }
        if check {
            let lines = [played.title, played.description, "\(played.nodes) nodes, \(played.steps.count) steps"]
            return Say.out(lines.filter { !$0.isEmpty }.joined(separator: "\n"))
        }
        if !command.isEmpty { played.add(program: try ForegroundCommand.resolve(afterAssignments: command)) }
        var options = stage.options(for: played, engine: engine)
        if !command.isEmpty { options.startsPrograms = true }
        options.failsLikeEtcd = failover == .failLikeEtcd
        if screen { return try PlaygroundCommand.open(options, console: console, scenario: played) }
        try ScenarioCommand.play(played, options, json: json, record: console.record)
    }

    private func show(_ library: ScenarioLibrary) throws {
        let summaries = library.summaries { _ in nil }
        if json { return try Say.json(summaries) }
        let width = summaries.map(\.name.count).max() ?? 0
        for summary in summaries {
            Say.out(summary.name + String(repeating: " ", count: width - summary.name.count + 2) + (summary.obstacle ?? summary.title))
        }
    }

    // MARK: Without a screen

    /// The tasks of a lesson are done by their solutions.
    static func play(_ scenario: Scenario, _ options: PlaygroundOptions, json: Bool = false, record: String? = nil) throws {
        let signals = SignalInbox.install()
        let mailbox = Mailbox()
        let host: any NodeHost
        do { host = try PlaygroundLauncher.make(options, logs: LogFunnel(mailbox)) } catch { throw CommandFailure(description: "\(error)") }
        // Even a SIGKILL leaves nothing behind.
        if host.isTemporary { LeftOvers.removeAtEnd(host.dataDirectory) }
        if let obstacle = scenario.obstacle(on: host, playground: options) {
            host.abandon()
            throw CommandFailure(description: "\(scenario.name): \(obstacle)", status: ScenarioCommand.badFile)
        }
        var cluster = ClusterState(name: scenario.name, kind: .playground, mode: .readWrite, members: host.nodes.map { MemberState(id: $0.id, name: $0.name, endpoint: $0.clientEndpoint) })
        cluster.isPushed = options.engine != .etcd
        let connection = ConnectionOptions(endpoints: host.nodes.map(\.clientEndpoint))
        let session = try ClusterSession(cluster: cluster, connection: connection, host: host, playground: options, mailbox: mailbox)
        if let record { try session.recordFromStart(record) }
        let stage = try SessionStage(
            session, scenario: scenario.name, isOwner: true, isLesson: scenario.isLesson,
            mayFillQuota: scenario.options.quotaBytes != nil)
        if !json { ScenarioCommand.say("\(scenario.title)\n\(scenario.nodes) nodes, \(options.engine.rawValue)\n") }
        let runner = ScenarioRunner(scenario, on: stage, engine: host.engine ?? "embedded") { news in
            // Only the recording listens.
            if case .progress(let progress) = news { mailbox.post(.scenario(progress)) }
            if case .output(let line) = news { StandardStream.error.write(TerminalText.visible("program | \(line)\n")) }
            if !json, let line = ScenarioCommand.line(news) { ScenarioCommand.say(line) }
        }
        let result = Mutex<ScenarioReport?>(nil)
        let flag = Completion()
        session.start()
        let run = Task.detached {
            let report = await runner.run()
            result.withLock { $0 = report }
            await session.stop()
            flag.complete()
        }
        var descriptors = [signals.descriptor, mailbox.descriptor, flag.descriptor]
        var signal: ProcessSignal?
        while !flag.isComplete {
            _ = qd_wait(&descriptors, 3, -1)
            // Nobody draws it; the log has heard it.
            _ = mailbox.take()
            for found in signals.take() where found.asksToEnd {
                if signal != nil {
                    session.abandon()
                    throw ExitCode(130)
                }
                signal = found
                run.cancel()
            }
        }
        guard let report = result.withLock({ $0 }) else { throw CommandFailure(description: "\(scenario.name): no result") }
        let harmed = report.programs.filter { $0.outcome >= .delayed }.map { "\($0.after): \($0.text)\n" }
        if !json, !scenario.isLesson, !harmed.isEmpty { ScenarioCommand.say("\n" + harmed.joined()) }
        let summary = scenario.isLesson ? "\(report.outcome.rawValue): \(scenario.pages.count) steps" : report.summary
        if json { try Say.json(report) } else { Say.out("\n" + summary) }
        if report.outcome == .failed { Say.complain("\(scenario.name): \(report.failure ?? "failed")") }
        switch report.outcome {
        case .passed: return
        case .failed: throw ExitCode(1)
        case .stopped: throw ExitCode(signal == .terminate ? 143 : 130)
        }
    }

    private static func say(_ text: String) { StandardStream.output.write(TerminalText.visible(text)) }

    private static func line(_ news: ScenarioRunner.News) -> String? {
        switch news {
        case .progress, .output: return nil
        case .caption(let text): return "\n  \(text)\n"
        case .step(let step):
            guard step.action != "say", !step.detail.isEmpty else { return nil }
            return String(printf: "%7.2fs  ", step.startSeconds) + (step.failed ? "FAILED  " : "") + "\(step.action): \(step.detail)\n"
        }
    }
}

/// The flags that `scenario` and `learn` share.
struct StageFlags: ParsableArguments {
    @Option(
        name: .customLong("base-port"),
        help: ArgumentHelp(
            "Use client ports N, N+10, N+20 ... Each peer port is its client port + 1. "
                + "(default: 2379, 22379, 32379 ..., or the next free ones)", valueName: "n"))
    var basePort: Int?
    @Flag(name: .customLong("allow-run"), help: "Allow the file's `run` steps to execute commands.")
    var mayRunCommands = false

    func options(for scenario: Scenario, engine: PlaygroundOptions.Engine) -> PlaygroundOptions {
        var options = scenario.playground(engine: engine)
        options.basePort = basePort
        (options.mayRunCommands, options.startsPrograms) = (mayRunCommands, mayRunCommands)
        return options
    }
}
