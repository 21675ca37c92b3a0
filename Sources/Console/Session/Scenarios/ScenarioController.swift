import QuarterdeckModel
import QuarterdeckPlayground
import QuarterdeckSystem
import Synchronization

/// The scenarios and lessons of a console with its own nodes: the lists of them, and the running one.
package final class ScenarioController: Sendable {
    private let library = ScenarioLibrary()
    private let host: any NodeHost
    private let playground: PlaygroundOptions
    /// Started as soon as the nodes run.
    private let first: Scenario?
    /// The page with which `first` begins, if it is a lesson.
    private let firstPage: LessonStart
    private let state = Mutex(State())

    private struct State {
        var run: (name: String, isLesson: Bool, task: ChildTask<Void>, stage: SessionStage, runner: ScenarioRunner)?
        /// Of the running scenario, or of the summary of the last one.
        var reader: LessonReader?
        var isAttended = false
        var isClosed = false
        /// Another playground is taking the place of this one.
        var isLeaving = false
        var successor: OpenedCluster?
    }

    package init(host: any NodeHost, playground: PlaygroundOptions, first: Scenario?, firstPage: LessonStart) {
        self.host = host
        self.playground = playground
        self.first = first
        self.firstPage = firstPage
    }

    var isRunning: Bool { state.withLock { $0.run != nil } }

    /// Called when the nodes run.
    package func begin(in session: ClusterSession) {
        if let first {
            do { try run(first, in: session) } catch { session.mailbox.post(.notice("scenario \(first.name): \(error)", isBad: true)) }
        }
        session.mailbox.post(.scenarios(library.summaries { $0.obstacle(on: host, playground: playground) }))
        if first?.isLesson == true { session.mailbox.post(.lessons(Course().summaries())) }
    }

    /// - Throws: the reason why it cannot run, in one line.
    package func run(_ name: String, in session: ClusterSession) throws {
        // The scenario with which the console was opened may be outside of the library.
        let scenario = first?.name == name ? first! : try library.scenario(name)
        guard !scenario.isLesson else { throw NodeHostError("it is a lesson, which needs a cluster of its own: quarterdeck scenario \(name) --screen") }
        try run(scenario, in: session)
    }

    private func run(_ scenario: Scenario, in session: ClusterSession) throws {
        if let obstacle = scenario.obstacle(on: host, playground: playground) { throw NodeHostError(obstacle) }
        let isLesson = scenario.isLesson
        let stage = try SessionStage(
            session, scenario: isLesson ? "the lesson" : scenario.name, isOwner: false, isLesson: isLesson,
            mayFillQuota: scenario.options.quotaBytes != nil)
        try state.withLock { state in
            if let running = state.run { throw NodeHostError("scenario \(running.name) runs already") }
            guard !state.isClosed else { return }
            let reader = state.isAttended ? reader(of: scenario, session.mailbox) : nil
            let runner = ScenarioRunner(scenario, on: stage, engine: host.engine ?? "embedded", reader: reader) { [weak session] news in
                guard let session, !isLesson else { return }
                switch news {
                case .progress(let progress): session.mailbox.post(.scenario(progress))
                case .caption, .output: break
                case .step(let step):
                    if step.failed { session.mailbox.publish(.event(.note("scenario \(scenario.name): \(step.detail)", isBad: true))) }
                }
            }
            if !isLesson { session.mailbox.publish(.event(.note("scenario \(scenario.name) starts: \(scenario.title)", isBad: false))) }
            let task = session.tasks.start { [self] in
                let startOver: @Sendable (LessonStart) -> Void = { start in
                    self.replace(session) { (scenario, start) }
                }
                // Only the learner's key may repeat the commands of a shell.
                let report = await runner.run(from: firstPage, startOver: playground.mayRunCommands ? nil : startOver)
                self.state.withLock { $0.run = nil }
                if !isLesson { session.mailbox.publish(.event(.note("scenario \(scenario.name) \(report.summary)", isBad: report.outcome == .failed))) }
                if !self.state.withLock({ $0.isClosed || $0.isLeaving }) { runner.showSummary(report) }
            }
            (state.run, state.reader) = ((scenario.name, isLesson, task, stage, runner), reader)
        }
    }

    private func reader(of scenario: Scenario, _ mailbox: Mailbox) -> LessonReader {
        var page = LessonPage(title: scenario.title, isLesson: scenario.isLesson, count: ScenarioRunner.pageCount(of: scenario))
        page.number = scenario.isLesson ? firstPage.page + 1 : 1
        let keeper = scenario.isLesson ? ProgressKeeper(lesson: scenario.name, mailbox) : nil
        return LessonReader(page) { [weak mailbox] page in
            mailbox?.post(.lesson(page))
            keeper?.reached(page)
        }
    }

    /// Returns when everything has been restored. False: no scenario was running.
    package func stop() async -> Bool {
        guard let run = state.withLock({ $0.run }) else { return false }
        run.task.cancel()
        await run.task.ended()
        return true
    }

    /// Called before the session's tasks are cancelled, so that a scenario restores nothing.
    /// - Returns: the task of a lesson. Its commands must end before the nodes do.
    func close() -> ChildTask<Void>? {
        let run = state.withLock { state in
            state.isClosed = true
            return state.run
        }
        run?.stage.abandon()
        return first?.isLesson == true ? run?.task : nil
    }

    // MARK: The reader's keys

    package func perform(_ control: LessonControl, in session: ClusterSession) {
        let (reader, runner) = state.withLock { ($0.reader, $0.run?.runner) }
        let page = reader?.page, lesson = page?.isLesson == true ? first : nil
        switch control {
        case .attend: state.withLock { $0.isAttended = true }
        case .answer: reader?.press(control)
        case .open(let name):
            replace(session) {
                let (lesson, page) = try Course().lesson(name)
                return (lesson, LessonStart(page: page))
            }
        case .again: if let lesson, let page { replace(session) { (lesson, LessonStart(page: self.shownIndex(page))) } }
        case .back:
            guard let lesson, let page else { return }
            if runner?.canTurnBack(from: page) == true { return reader?.press(.back) ?? () }
            replace(session) { (lesson, LessonStart(page: max(0, self.shownIndex(page) - 1))) }
        case .next:
            guard let page else { return }
            guard page.status == .held, runner == nil || lesson != nil && page.number == page.count else { return reader?.press(.next) ?? () }
            if runner != nil, let next = lesson.flatMap({ Course().name(after: $0.name) }) {
                return replace(session) { (try Course().lesson(next).lesson, LessonStart()) }
            }
            // The end of the course leaves a playground, without the lesson's faults.
            state.withLock { ($0.reader, $0.isLeaving) = (nil, runner != nil) }
            session.tasks.add { [self] in
                _ = await stop()
                state.withLock { $0.isLeaving = false }
                session.mailbox.post(.lesson(nil))
                guard let lesson else { return }
                let whole = Course().names().contains(lesson.name) ? "course" : "lesson"
                session.mailbox.post(.notice("the \(whole) is finished: this cluster is your playground", isBad: false))
            }
        }
    }

    /// While earlier pages are played, the reader sees the first one.
    private func shownIndex(_ page: LessonPage) -> Int {
        let isPreparing = state.withLock(\.reader)?.isPreparing == true
        return min(first?.pages.count ?? 1, isPreparing ? firstPage.page + 1 : page.number) - 1
    }

    /// Ends this playground, and starts a new one with a lesson on the same ports.
    private func replace(_ session: ClusterSession, by next: @escaping @Sendable () throws -> (Scenario, LessonStart)) {
        guard !state.withLock({ exchange(&$0.isLeaving, with: true) }) else { return }
        // This task outlives the session, so it cannot be one of its children.
        Task.detached { [self] in
            do {
                let (lesson, page) = try next()
                await session.stop()
                var options = lesson.playground(engine: first?.isLesson == true ? playground.engine : .embedded)
                options.basePort = playground.basePort
                options.mayRunCommands = playground.mayRunCommands && lesson == first
                let successor = try OpenedCluster(playground: options, scenario: lesson, firstPage: page)
                state.withLock { $0.successor = successor }
                session.mailbox.post(.notice("starting \(lesson.title)", isBad: false))
            } catch {
                state.withLock { $0.isLeaving = false }
                session.mailbox.post(.notice("the lesson did not start: \(error)", isBad: true))
            }
        }
    }

    func takeSuccessor() -> OpenedCluster? { state.withLock { $0.successor.take() } }
}
