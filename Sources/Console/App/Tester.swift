import Base
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlayground
import QuarterdeckProgramTest
import QuarterdeckSession
import QuarterdeckSystem
import Synchronization

/// Runs a `TestRun` beside a playground's session, and gives its news to the screen, the recording and the printer.
final class Tester: PlaygroundCompanion {
    let recorder = TraceRecorder()
    let isOver = Completion()
    private let plan: TestPlan
    private let program: String
    private let mailbox: Mailbox
    private let logs: LogFunnel
    private let printer: TestPrinter?
    private let tasks = TaskTree.started()
    private let result = Mutex<TestReport?>(nil)

    init(_ plan: TestPlan, program: String, mailbox: Mailbox, printer: TestPrinter?) {
        self.plan = plan
        self.program = program
        self.mailbox = mailbox
        self.printer = printer
        logs = LogFunnel(mailbox)
    }

    /// nil: the test has not ended.
    var report: TestReport? { result.withLock(\.self) }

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
        case .learned(let name, let habits, _): mailbox.note("\(name ?? program) uses \(habits)", isBad: false)
        case .began(let step): narrate(step, step.title)
        case .ended(let result):
            let line = "\(result.outcome.words): \(result.step.title): \(result.seen)"
            mailbox.note(line, isBad: result.outcome == .failed)
        }
    }

    private func narrate(_ step: TestStep?, _ caption: String, state: ScenarioProgress.State = .running) {
        let number = step.flatMap(plan.steps.firstIndex).map { $0 + 1 } ?? 1
        let progress = ScenarioProgress(
            name: "test", title: "Test of \(program)", step: number, steps: plan.steps.count, caption: caption,
            state: state)
        mailbox.post(.scenario(progress))
    }
}

/// The lines of `quarterdeck test` for a person.
struct TestPrinter: Sendable {
    let program: String
    let isASCII: Bool
    let isQuiet: Bool

    func print(_ news: TestRun.News) {
        switch news {
        case .learned(let name, let habits, let remarks): say(["\(name ?? program) uses \(habits)."] + remarks + [""])
        case .ended(let result): say(result.lines(isASCII: isASCII))
        case .output, .began: break
        }
    }

    /// After the screen has closed.
    func repeatAll(of report: TestReport) {
        if let habits = report.uses { print(.learned(program: report.program, habits: habits, remarks: [])) }
        for result in report.steps { print(.ended(result)) }
    }

    /// - Parameter again: the command line that repeats the steps that did not pass.
    func conclude(_ report: TestReport, again: String?) {
        guard !report.steps.isEmpty else { return }
        let replay = report.recording.map { "Watch it: \(OwnExecutable.calledAs) replay \(ShellText.word($0))" }
        say(["", report.summary] + [again.map { "Again: " + $0 }, replay].compactMap(\.self))
    }

    private func say(_ lines: [String]) { if !isQuiet { Say.out(lines.joined(separator: "\n")) } }
}
