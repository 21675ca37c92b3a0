import Base
import QuarterdeckCommandKit
import QuarterdeckConnections
import QuarterdeckMemberLogs
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckProgramTest
import QuarterdeckSession
import QuarterdeckSystem
import Synchronization

/// Runs a `TestRun` beside a playground's session, and gives its news to the screen, the recording and the printer.
final class Tester: PlaygroundCompanion {
    private static let scenarioName = "test"

    let recorder = TraceRecorder()
    let isOver = Completion()
    private let plan: TestPlan
    private let program: String
    private let mailbox: Mailbox
    private let logs: LogFunnel
    private let printer: TestPrinter?
    private let tasks = TaskTree.started()
    private let result: Mutex<TestReport>

    init(_ plan: TestPlan, program: String, mailbox: Mailbox, printer: TestPrinter?) {
        self.plan = plan
        self.program = program
        self.mailbox = mailbox
        self.printer = printer
        logs = LogFunnel(mailbox)
        var report = TestReport(seed: plan.seed)
        report.obstacle = TestReport.stopped
        result = Mutex(report)
    }

    /// Before the test's end it has the steps so far.
    var report: TestReport { result.withLock(\.self) }

    func begin(on playground: RunningPlayground) async throws {
        let cluster = TestCluster(
            host: playground.host, board: playground.board, survey: playground.survey, client: playground.client,
            access: playground.access)
        narrate(nil, "learning what \(program) uses")
        tasks.add { [self] in
            let report = await TestRun(plan, on: cluster, recorder: recorder) { self.take($0) }.run()
            result.withLock { $0 = report }
            let summary = report.obstacle ?? report.summary
            mailbox.note("test of \(program): \(summary)", isBad: report.status != 0)
            narrate(plan.steps.last, summary, state: report.status == 0 ? .passed : .failed(summary))
            isOver.complete()
        }
    }

    func end() async { await tasks.stop() }

    private func take(_ news: TestRun.News) {
        printer?.print(news)
        switch news {
        case .output(let text, let isCheck):
            var reader = SourceLineReader(name: isCheck ? "check" : program)
            if let line = reader.line(text, names: [:], now: Clock.now()) { logs.add(line) }
        case .learned(let name, let baseline, _):
            result.withLock { ($0.program, $0.uses) = (name ?? "", baseline) }
            mailbox.note("\(name ?? program) uses \(baseline)", isBad: false)
        case .began(let step): narrate(step, step.title)
        case .ended(let result):
            self.result.withLock { report in
                report.take(result)
                report.seconds = report.steps.map(\.seconds).reduce(0, +)
            }
            mailbox.note(Self.line(result.words, result.step) + result.seen, isBad: result.outcome == .failed)
        }
    }

    private func narrate(_ step: TestStep?, _ caption: String, state: ScenarioProgress.State = .running) {
        let number = step.flatMap(plan.steps.firstIndex).map { $0 + 1 } ?? 1
        let progress = ScenarioProgress(
            name: Self.scenarioName, title: "Test of \(program)", step: number, steps: plan.steps.count,
            caption: caption,
            state: state)
        mailbox.post(.scenario(progress))
    }
}

extension Tester {
    /// The beginning of the note on a step's result.
    private static func line(_ outcome: String, _ step: TestStep) -> String { "\(outcome): \(step.title): " }

    /// The start of the first step that failed in a recording, or else of the first one to look at. nil: there is none,
    /// or it is not the recording of a test.
    static func firstFailure(in recording: Recording) -> Moment? {
        // The first step is announced when the nodes have started. The lines with reports are longer than this.
        let (startLimit, lineLimit) = (recording.header.start.later(by: .minutes(1)), 8_000)
        var starts: [String: Moment] = [:]
        var notes: [String] = []
        let decoder = JSONDecoder()
        for index in recording.lines.indices where recording.lines[index].count < lineLimit {
            guard let line = try? recording.decode(index, decoder), !starts.isEmpty || line.at < startLimit else {
                break
            }
            switch line.event {
            case .scenario(let progress) where progress.name == scenarioName: starts[progress.caption] = line.at
            case .events(let events): for case .note(let text, _) in events.map(\.kind) { notes.append(text) }
            default: break
            }
        }
        for outcome in [StepResult.Outcome.failed, .toLookAt] {
            let steps = TestStep.allCases.filter { step in notes.contains { $0.hasPrefix(line(outcome.words, step)) } }
            if let start = steps.compactMap({ starts[$0.title] }).first { return start }
        }
        return nil
    }
}

/// The lines of `quarterdeck test` for a person.
struct TestPrinter: Sendable {
    let program: String
    let isASCII: Bool
    let isQuiet: Bool

    func print(_ news: TestRun.News) {
        switch news {
        case .learned(let name, let baseline, let remarks):
            say(["\(name ?? program) uses \(baseline)."] + remarks + [""])
        case .ended(let result): say(result.lines(isASCII: isASCII))
        case .output, .began: break
        }
    }

    /// After the screen has closed.
    func repeatAll(of report: TestReport) {
        if let baseline = report.uses { print(.learned(program: report.program, baseline: baseline, remarks: [])) }
        for result in report.steps { print(.ended(result)) }
    }

    /// - Parameter again: the command line that repeats the steps that did not pass.
    func conclude(_ report: TestReport, again: String?) {
        guard !report.steps.isEmpty else { return }
        let replay = report.recording.map { "Watch it: \(OwnExecutable.calledAs) replay \(ShellText.word($0))" }
        say(["", report.summary] + [again.map { "Again: " + $0 }, replay, report.delay].compactMap(\.self))
    }

    private func say(_ lines: [String]) { if !isQuiet { Say.out(lines.joined(separator: "\n")) } }
}
