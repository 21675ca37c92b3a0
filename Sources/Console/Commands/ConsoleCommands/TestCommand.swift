import ArgumentParser
import Base
import QuarterdeckCommandKit
import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckProgramTest
import QuarterdeckSession
import QuarterdeckSystem

package struct TestCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "test",
        abstract: "Test how your program handles etcd failures.",
        discussion: """
            It runs the program on a playground. The program finds the cluster in ETCDCTL_ENDPOINTS, and must keep \
            running; a short job goes into --drive. The test learns its watches, leases, locks and calls, and plays \
            the steps that apply: \(TestStep.names). Exit status: 0 if all passed, 1 if a step failed, 2 if it \
            could not test.

            Example:
              quarterdeck test --junit etcd.xml -- ./orders-api
            """
    )

    /// Also of a program that cannot be started, and of a cluster that does not start.
    private static let cannotTest: Int32 = 2
    private static let recordingName = "quarterdeck-test"

    @Option(
        help: ArgumentHelp("Run only these test steps, separated by commas.", valueName: "steps"),
        completion: TestStep.completion)
    var only: [String] = []
    @Option(help: ArgumentHelp("Skip these test steps.", valueName: "steps"), completion: TestStep.completion)
    var skip: [String] = []
    @Option(
        help: ArgumentHelp("Fail if one of these test steps cannot run.", valueName: "steps"),
        completion: TestStep.completion)
    var require: [String] = []
    @Option(
        help: ArgumentHelp("Let these steps fail without failing the test.", valueName: "steps"),
        completion: TestStep.completion)
    var knownFailure: [String] = []
    @Flag(help: "Restart the program when it exits, as a supervisor would.")
    var supervised = false
    @Option(
        help: ArgumentHelp(
            "Run this shell command repeatedly to exercise the program, such as a curl request. "
                + "The test checks its failures and latency.", valueName: "command"))
    var drive: String?
    @Option(help: ArgumentHelp("A shell command that must succeed after each step.", valueName: "command"))
    var check: String?
    @Option(
        help: ArgumentHelp(
            "Change this key twice a second during each step; {n} in the value is a counter. Can be repeated. "
                + "With --check, sibling keys are also created and deleted; {key} in the key stands for their names. "
                + "(default: nothing is written where the program watches)", valueName: "key=value"))
    var put: [String] = []
    @Option(help: ArgumentHelp("Value to write when the test steals the program's lock.", valueName: "value"))
    var rival = "quarterdeck-test"
    @Option(help: ArgumentHelp("Time limit for recovery after a fault. (default: 20s)", valueName: "time"))
    var patience: GoDuration?
    @Option(
        help: ArgumentHelp(
            "Duration of the long outage step. (default: 3 lease TTLs, from 30s to 1m)", valueName: "time"))
    var outage: GoDuration?
    @Option(
        help: ArgumentHelp("Minimum time to observe the program before any fault. (default: 3s)", valueName: "time"))
    var learn: GoDuration?
    @Option(
        help: ArgumentHelp(
            "Time limit for the whole test. Steps that do not fit are skipped. (default: none)", valueName: "time"))
    var timeLimit: GoDuration?
    @Option(help: ArgumentHelp("Random seed, to repeat an earlier run. (default: random)", valueName: "n"))
    var seed: UInt64?
    @Flag(help: "Print the result as JSON.")
    var json = false
    @Option(
        help: ArgumentHelp("Also write the result to this file, as JUnit XML.", valueName: "file"), completion: .file())
    var junit: String?
    @Flag(help: "Watch the test in the console.")
    var screen = false
    @OptionGroup var playground: PlaygroundFlags
    @OptionGroup var services: ProcfileFlag
    @OptionGroup var initialKeys: SeedFlags
    @OptionGroup var console: ConsoleFlags
    @Argument(
        parsing: .postTerminator,
        help: "After --, the program with its arguments. Words NAME=VALUE before it set its variables.")
    var command: [String] = []

    package init() {}

    package func validate() throws {
        guard !command.isEmpty || drive != nil else {
            throw ValidationError("give the program after --: quarterdeck test -- ./program")
        }
        guard !console.isReadOnly else {
            throw ValidationError("--read-only: a test changes its own cluster, and no other")
        }
        if let junit, junit.contains("/"),
            access(URL(fileURLWithPath: Paths.expanded(junit)).deletingLastPathComponent().path, W_OK) != 0
        {
            throw ValidationError("--junit \(junit): its directory does not exist, or cannot be written")
        }
        guard !(screen && console.plain) else { throw ValidationError("--screen and --plain exclude each other") }
        let times = [("--patience", patience), ("--learn", learn), ("--outage", outage), ("--time-limit", timeLimit)]
        for (flag, time) in times {
            guard let time, !(1_000_000_000...3_600_000_000_000).contains(time.nanoseconds) else { continue }
            throw ValidationError("\(flag): give a time from 1s to 1h")
        }
        guard drive?.trimmed != "" else {
            throw ValidationError("--drive: give a command, such as 'curl -fsS localhost:8080/orders'")
        }
        guard !supervised || !command.isEmpty else { throw ValidationError("--supervised: give the program after --") }
        _ = try expectations()
        _ = try puts()
    }

    private func steps(_ values: [String], of flag: String) throws -> Set<TestStep> {
        let words = values.flatMap { $0.split(separator: ",", omittingEmptySubsequences: false).map(\.trimmedOfBlanks) }
        for word in words where TestStep(rawValue: word) == nil {
            let near = Spelling.nearest(to: word, in: TestStep.allCases.map(\.rawValue))
            let hint = near.map { "Did you mean \($0)?" } ?? "The steps are \(TestStep.names)"
            throw ValidationError("\(flag): \"\(word)\" is not a step. \(hint)")
        }
        return Set(words.compactMap(TestStep.init))
    }

    private func steps() throws -> [TestStep] {
        let chosen = try steps(only, of: "--only")
        return TestStep.allCases.filter { chosen.isEmpty || chosen.contains($0) }
    }

    private func expectations() throws -> TestExpectations {
        var expectations = TestExpectations()
        expectations.skipped = try steps(skip, of: "--skip")
        expectations.required = try steps(require, of: "--require")
        expectations.knownFailures = try steps(knownFailure, of: "--known-failure")
        let played = try steps().filter { !expectations.skipped.contains($0) }
        guard !played.isEmpty else { throw ValidationError("--skip: no step is left") }
        if let step = TestStep.allCases.first(where: { expectations.required.contains($0) && !played.contains($0) }) {
            throw ValidationError("--require \(step.rawValue): --only or --skip leaves this step out")
        }
        return expectations
    }

    private func puts() throws -> [TestPlan.Put] {
        try put.map { text in
            guard let sign = text.firstIndex(of: "="), sign > text.startIndex else {
                throw ValidationError("--put \(text): write KEY=VALUE, such as /config/limit={n}")
            }
            return TestPlan.Put(key: Key(String(text[..<sign])), value: String(text[sign...].dropFirst()))
        }
    }

    private func plan() throws -> TestPlan {
        let words = command.isEmpty ? [] : try ForegroundCommand.resolve(afterAssignments: command)
        let assignments = words.prefix(while: ForegroundCommand.isAssignment)
        var plan = TestPlan(
            command: Array(words[assignments.endIndex...]), environment: ProcessInfo.processInfo.environment,
            seed: seed ?? .random(in: 1..<100_000))
        for word in assignments {
            let name = word.unicodeScalars.prefix { $0 != "=" }
            plan.variables[String(name)] = String(word.unicodeScalars.dropFirst(name.count + 1))
        }
        (plan.steps, plan.puts, plan.check, plan.rival) = (try steps(), try puts(), check, rival)
        (plan.expectations, plan.drive, plan.isSupervised) = (try expectations(), drive, supervised)
        plan.outageMilliseconds = outage.map { $0.nanoseconds / 1_000_000 }
        if let patience { plan.patienceMilliseconds = patience.nanoseconds / 1_000_000 }
        if let learn { plan.learnMilliseconds = learn.nanoseconds / 1_000_000 }
        plan.timeLimitMilliseconds = timeLimit.map { $0.nanoseconds / 1_000_000 }
        return plan
    }

    package func run() throws {
        var report: TestReport
        var interruption: ExitCode?
        do {
            (report, interruption) = try test()
        } catch let failure as CommandFailure {
            report = TestReport(seed: seed ?? 0)
            (report.program, report.obstacle) = (name, failure.description)
        }
        if json { try Say.json(report) }
        if let obstacle = report.obstacle {
            let program = report.program.isEmpty ? name : report.program
            let extent = report.steps.isEmpty ? "" : " to the end"
            Say.complain("\(program) could not be tested\(extent): \(obstacle)")
            for line in report.lastWords { Say.error("  | " + line) }
        }
        if let junit { try write(report.junit, to: junit) }
        throw interruption ?? ExitCode(report.status)
    }

    private var name: String { command.first { !ForegroundCommand.isAssignment($0) }?.fileName ?? "the program" }

    /// Also returns the status for the signal that has ended it.
    private func test() throws -> (TestReport, ExitCode?) {
        let plan = try plan()
        try playground.refuseKeptData(to: "a test would change")
        let setup = try playground.setup(seed: initialKeys)
        setup.notes.forEach(Say.complain)
        let signals = SignalInbox.install()
        let mailbox = Mailbox()
        let printer = TestPrinter(program: name, isASCII: console.ascii, isQuiet: json)
        let tester = Tester(plan, program: name, mailbox: mailbox, printer: screen ? nil : printer)
        let services = try services.companions(extra: [TraceRecorder.exemptionVariable: "1"], mailbox) { _, _, _ in }
        let start = PlaygroundStart(companions: [setup] + services + [tester], snapshot: setup.seed?.snapshot)
        var options = setup.options
        options.startsPrograms = true
        var console = console
        let folder = try console.record == nil ? temporaryPlace() : nil
        console.record = console.record ?? folder?.joined(path: "recording")
        let opened = try OpenedCluster(playground: options, start: start, tap: tester.recorder, mailbox: mailbox)
        let session = try PlaygroundCommand.session(opened, console, signals)
        playground.portWarnings(for: opened, options).forEach(Say.complain)
        var interruption: ExitCode?
        do {
            if screen {
                try session.run()
            } else {
                _ = try session.startAndWait(for: start)
                try session.finish(session.wait(for: tester.isOver).map { .signal($0) } ?? .quit)
            }
        } catch let status as ExitCode {
            interruption = status
        }
        var report = tester.report
        if report.program.isEmpty { report.program = name }
        report.engine = opened.cluster.engine ?? "embedded"
        report.recording = folder == nil ? console.record : console.record.flatMap { keep($0, of: report) }
        if screen { printer.repeatAll(of: report) }
        printer.conclude(report, again: again(report, of: plan))
        return (report, interruption)
    }

    // MARK: Files

    private func temporaryPlace() throws -> String {
        do { return try TemporaryDirectory.makeUntilExit() } catch { throw CommandFailure(description: "\(error)") }
    }

    /// Copies the recording into the working directory if there is something to see. It replaces no file.
    private func keep(_ path: String, of report: TestReport) -> String? {
        guard report.count(.failed) + report.count(.toLookAt) > 0 else { return nil }
        let names = (1...).lazy.map { Self.recordingName + ($0 == 1 ? "" : "-\($0)") + ".rec" }
        for name in names.prefix(1_000) where access(name, F_OK) != 0 {
            if (try? FileManager.default.copyItem(atPath: path, toPath: name)) != nil { return name }
            // Another test may have taken the name just now.
            if access(name, F_OK) != 0 { break }
        }
        Say.complain("the recording cannot be kept in this directory: name a file with --record")
        return nil
    }

    private func write(_ text: String, to path: String) throws {
        let file = open(Paths.expanded(path), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o666)
        let number = file < 0 ? errno : Descriptor.write(Array(text.utf8), to: file)
        close(file)
        guard number != 0 else { return }
        throw CommandFailure(description: "--junit \(FileFailure(path: path, number: number))", status: Self.cannotTest)
    }

    /// The command line that plays the steps to look into again.
    private func again(_ report: TestReport, of plan: TestPlan) -> String? {
        let steps = report.stepsToRepeat.map(\.rawValue)
        guard !steps.isEmpty else { return nil }
        // The files of the last three exist now.
        let replaced = ["--only", "--seed", "--skip", "--require", "--record", "--junit", "--data-dir"]
        var kept: [String] = []
        var rest = CommandLine.arguments.dropFirst(2).prefix { $0 != "--" }
        while let word = rest.popFirst() {
            if replaced.contains(word) { rest = rest.dropFirst() }
            if !replaced.contains(String(word.prefix { $0 != "=" })) { kept.append(word) }
        }
        let own = ["--only", steps.joined(separator: ","), "--seed", "\(report.seed)"]
        let required = report.stepsToRepeat.filter(plan.expectations.required.contains).map(\.rawValue)
        let demand = required.isEmpty ? [] : ["--require", required.joined(separator: ",")]
        let program = command.isEmpty ? [] : ["--"] + command
        return "\(OwnExecutable.calledAs) test " + ForeignText.masked(ShellText.line(kept + own + demand + program))
    }
}

extension TestStep {
    fileprivate static let names = Format.list(allCases.map(\.rawValue))
    fileprivate static var completion: CompletionKind { .list(allCases.map(\.rawValue)) }
}
