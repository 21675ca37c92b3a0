import QuarterdeckTestSupport
import Synchronization
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckPlayground

/// A learner does a part of a task, something else, or too much. The next page still finds the state that it needs.
@Suite struct LessonAttemptTests {
    enum Act: CaseIterable {
        case killLeader, killFirst, killLast, pauseLast, isolateFirst, moveLeader, healOldest

        func perform(on stage: FakeStage) async throws {
            let views = stage.views()
            let leader = views.agreedLeader?.id
            let others = views.filter { $0.isUp && $0.id != leader }.map(\.id)
            let fault: Fault?
            switch self {
            case .killLeader: fault = leader.map(Fault.kill)
            case .killFirst: fault = others.first.map(Fault.kill)
            case .killLast: fault = others.last.map(Fault.kill)
            case .pauseLast: fault = others.last.map(Fault.pause)
            case .isolateFirst: fault = others.first.map(Fault.isolate)
            case .moveLeader:
                if leader != nil, let last = others.last { try await stage.transferLeadership(to: last) }
                return
            case .healOldest:
                if let oldest = await stage.faults().first { try await stage.heal(oldest) }
                return
            }
            guard let fault, await !stage.faults().contains(fault) else { return }
            _ = try await stage.add(fault, milliseconds: nil)
        }
    }

    /// The kinds of tasks about nodes that the course has, each with the faults that it must leave.
    private static let tasks: [(before: String, until: String, solution: String, verbs: [String])] = [
        ("heal: all", "[old down, another leader]", "{fault: kill old}", ["kill"]),
        ("heal: all", "[fault pause old, another leader]", "{fault: pause old}", ["pause"]),
        ("heal: all", "fault isolate own", "{fault: isolate own}", ["isolate"]),
        (
            "heal: all", "[2 nodes down, a leader]", "{pick: {two: minority without leader}}, {fault: kill two}",
            ["kill", "kill"]
        ),
        ("fault: kill n4 n5", "[3 nodes down, no leader]", "{fault: kill any follower}", ["kill", "kill", "kill"]),
        ("fault: kill own", "[own up, a leader]", "{restart: own}", []),
        ("fault: kill n3 n4 n5", "[all up, no fault]", "{heal: all}", []),
    ]

    /// A lesson that waits at its first page.
    private struct Lesson {
        let stage = FakeStage()
        let reader = LessonReader(LessonPage(title: "t", isLesson: true, count: 2)) { _ in }
        let run: Task<ScenarioReport, Never>

        init(
            _ steps: String, from start: LessonStart = LessonStart(),
            startOver: (@Sendable (LessonStart) -> Void)? = nil
        ) async throws {
            let scenario = try ScenarioParser.parse("title: t\nnodes: 5\nsteps:\n" + steps, file: "t.yaml")
            let runner = ScenarioRunner(scenario, on: stage, engine: "fake", reader: reader) { _ in }
            run = Task { await runner.run(from: start, startOver: startOver) }
            try await eventually("the first page") { [reader] in [.task, .held].contains(reader.page.status) }
        }

        /// Presses `^n` until the second page waits.
        func finish() async throws {
            try await eventually("the second page") {
                let page = reader.page
                #expect(page.problem == nil, "\(stage.done)")
                if page.number == 1, [.task, .held].contains(page.status) { reader.press(.next) }
                return page.number == 2 && page.status == .held
            }
            run.cancel()
            _ = await run.value
        }
    }

    private static func steps(of index: Int) -> String {
        let task = tasks[index]
        return """
              - say: one
                pick: {old: leader, own: any follower}
              - \(task.before)
              - task: t
                until: \(task.until)
                solution: [\(task.solution)]
              - say: two
            """
    }

    @Test(arguments: tasks.indices) func everyAttemptEndsInTheStateOfTheSolution(index: Int) async throws {
        let pairs: [[Act]] = Act.allCases.flatMap { first in Act.allCases.map { [first, $0] } }
        let attempts: [[Act]] = [[], [.killLeader, .killLeader, .killFirst]] + Act.allCases.map { [$0] } + pairs
        try await withThrowingTaskGroup(of: Void.self) { group in
            for attempt in attempts {
                group.addTask {
                    let lesson = try await Lesson(Self.steps(of: index))
                    for act in attempt { try await act.perform(on: lesson.stage) }
                    try await lesson.finish()
                    let verbs = await lesson.stage.faults().map(\.verb)
                    #expect(verbs == Self.tasks[index].verbs, "\(attempt): \(lesson.stage.done)")
                }
            }
            try await group.waitForAll()
        }
    }

    @Test func theSolutionKeepsTheLearnersKill() async throws {
        let lesson = try await Lesson(Self.steps(of: 3))
        try await Act.killLast.perform(on: lesson.stage)
        try await lesson.finish()
        #expect(lesson.stage.done == ["add kill n5", "add kill n2", "end"])
    }

    @Test func theNextPageUndoesALaterFaultAndSaysSo() async throws {
        let lesson = try await Lesson(Self.steps(of: 0))
        try await Act.killLeader.perform(on: lesson.stage)
        try await eventually("the end of the task") { lesson.reader.page.status == .held }
        try await Act.killLeader.perform(on: lesson.stage)
        try await lesson.finish()
        let note = "The lesson adjusted the cluster for this step (n2 restarted, n2 leads again)."
        #expect(lesson.reader.page.notes == [note])
    }

    @Test func anotherWayToDoATaskStays() async throws {
        let steps = "  - {say: one, task: t, until: another leader, solution: [{fault: pause leader}]}\n  - say: two"
        let lesson = try await Lesson(steps)
        try await Act.killLeader.perform(on: lesson.stage)
        try await eventually("the end of the task") { lesson.reader.page.status == .held }
        try await lesson.finish()
        #expect(lesson.stage.done == ["add kill n1", "end"])
    }

    private static let holding: String = """
          - {say: one, time: hold}
          - {say: two, task: t, until: n2 down, solution: [{fault: kill n2}]}
        """

    @Test func theNextPageHoldsTheTimeAgain() async throws {
        let lesson: Lesson = try await Lesson(Self.holding)
        try await lesson.stage.changeTime(.slow)
        lesson.reader.press(.next)
        try await eventually("the task") { lesson.reader.page.status == .task }
        #expect(lesson.stage.timeMode == .held)
        lesson.run.cancel()
    }

    @Test(arguments: [Act.killLast, .moveLeader]) func aChangeDuringAHoldNeedsANewCluster(act: Act) async throws {
        let starts: Mutex<[LessonStart]> = Mutex([])
        let lesson: Lesson = try await Lesson(Self.holding) { start in starts.withLock { $0.append(start) } }
        try await act.perform(on: lesson.stage)
        lesson.reader.press(.next)
        try await eventually("the request for a new cluster") { starts.withLock { !$0.isEmpty } }
        #expect(starts.withLock { $0 } == [LessonStart(page: 1, recovery: .page)])
        lesson.run.cancel()
    }

    @Test func aWaitEndsWhileAStepHoldsTheTime() async throws {
        let text: String = "title: t\nsteps:\n  - time: hold\n  - wait: {for: n2 refused, within: 50ms}"
        let scenario: Scenario = try ScenarioParser.parse(text, file: "t.yaml")
        let report: ScenarioReport = await ScenarioRunner(scenario, on: FakeStage(), engine: "fake") { _ in }.run()
        #expect(report.failure?.contains("in vain until a vote for n2 is refused") == true, "\(report)")
    }

    @Test func aFailureIsShownOnlyOnANewCluster() async throws {
        let steps = "  - {say: one, task: t, until: n2 down, solution: [{fault: kill n2}]}\n  - expect: {leader: n5}"
        let starts = Mutex<[LessonStart]>([])
        let first = try await Lesson(steps) { start in starts.withLock { $0.append(start) } }
        first.reader.press(.next)
        try await eventually("the request for a new cluster") { starts.withLock { !$0.isEmpty } }
        #expect(first.reader.page.problem == nil)
        let start = LessonStart(page: 0, recovery: .task)
        let second = try await Lesson(steps, from: start) { start in starts.withLock { $0.append(start) } }
        #expect(second.reader.page.task?.isDone == true && second.reader.page.problem != nil)
        #expect(starts.withLock { $0 } == [start])
        for lesson in [first, second] {
            lesson.run.cancel()
            _ = await lesson.run.value
        }
    }
}
