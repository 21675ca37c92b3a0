import Base
import QuarterdeckModel
import QuarterdeckPlatform
import Synchronization

/// A task of a lesson: waits for the learner, or continues the learner's attempt with the solution.
extension ScenarioRunner {
    /// The pause between two checks of a task. A condition may start a process.
    private static let taskPollMilliseconds = 200
    /// The limit from the end of a solution until its task is done.
    private static let solvedMilliseconds: Int64 = 20_000
    /// The same for a task about data, if a new cluster can be tried next. Its commands have had their effect by then.
    private static let writtenMilliseconds: Int64 = 2_000

    func perform(_ task: Scenario.Task) async throws -> String {
        mark()
        var checks: [() async throws -> Bool] = []
        for condition in task.until { checks.append(try await check(condition)) }
        func isDone() async throws -> Bool {
            for check in checks where try await !check() { return false }
            return true
        }
        // The command may name a key that the learner has deleted already.
        let command = try? await commandLine(of: task)
        let shown = LessonPage.Task(text: try await expanded(task.text), command: command)
        reader?.change { $0.task = shown }
        if let reader, state.withLock({ !$0.isPreparing && $0.recovery != .task }) {
            try await attend(task, reader, isDone)
        } else {
            guard try await !isDone() else {
                throw Failure("the task is done before the learner has begun: its condition holds already")
            }
            for step in task.solution { _ = try await perform(step.action) }
            try await until("until the task is done", Self.solvedMilliseconds, isDone)
        }
        reader?.change { $0.task?.isDone = true }
        return "done: \(shown.text)"
    }

    private func attend(_ task: Scenario.Task, _ reader: LessonReader, _ isDone: () async throws -> Bool) async throws {
        var start = await checkpoint()
        let plan = TaskPlan(task, in: scene(), faults: start.faults)
        state.withLock { $0.hasLearnerActed = true }
        reader.change { $0.status = .task }
        var isSolved = false
        while !isSolved, reader.takeKey() == nil {
            isSolved = try await isDone()
            if !isSolved { try await Task.sleep(for: .milliseconds(Self.taskPollMilliseconds)) }
        }
        reader.change { $0.status = .working(nil) }
        state.withLock { $0.recovery = .task }
        let active = await stage.faults()
        if isSolved {
            let kept = plan.result(of: active)
            guard Set(kept) != Set(active) else { return }
            let isSlow = (stage.timeMode ?? .normal) != .normal
            return try await restore(
                Checkpoint(faults: kept, down: start.down, leader: nil, isSlow: isSlow, term: start.term))
        }
        start.faults = plan.basis(of: active)
        try await restore(start)
        if try await isDone() { return }
        for (index, step) in task.solution.enumerated() {
            try await complete(step.action, planned: plan.added[index], plan, wasDown: start.down)
        }
        let isBrief = task.isAboutData && state.withLock(\.mayStartOver)
        try await until("until the task is done", isBrief ? Self.writtenMilliseconds : Self.solvedMilliseconds, isDone)
    }

    /// Performs the part of a solution's step that the learner has not done.
    private func complete(_ action: Scenario.Action, planned: [Fault]?, _ plan: TaskPlan, wasDown: Set<MemberID>)
        async throws
    {
        switch action {
        case .fault(let pattern, let milliseconds):
            let active = await stage.faults()
            if planned?.allSatisfy({ plan.isDone($0, by: active) }) == true { return }
            // The roles may have changed, so the nodes are found again.
            var faults: [Fault] = []
            for fault in try await self.faults(pattern) where !plan.isDone(fault, by: active + faults) {
                faults.append(fault)
            }
            _ = try await add(faults, milliseconds: milliseconds)
        case .restart(let selector):
            let down = stage.views().filter { $0.process == .down }.map(\.id)
            let nodes = try await resolve(selector).filter { down.contains($0) || !wasDown.contains($0) }
            mark()
            for node in nodes { try await stage.restart(node) }
        case .ctl(let line) where line.background == nil:
            // A command fails if the learner has run it already. The task's conditions decide whether that matters.
            let lines = reader?.page.lines ?? []
            do { _ = try await perform(action) } catch {
                try Task.checkCancellation()
                reader?.change { $0.lines = lines }
            }
        default: _ = try await perform(action)
        }
    }

    /// A task that one command solves can be done in another terminal, too.
    private func commandLine(of task: Scenario.Task) async throws -> String? {
        guard task.solution.count == 1, case .ctl(let line) = task.solution[0].action, !line.isShell,
            line.input == nil, line.nodes == nil, !line.isForSpare
        else { return nil }
        return ctlCommand + " " + ShellText.line(try await words(of: line))
    }
}

extension Scenario.Task {
    /// Its solution only runs commands, and its conditions only read data.
    fileprivate var isAboutData: Bool {
        let runsCommands = solution.allSatisfy { step in
            switch step.action {
            case .ctl(let line): line.background == nil
            case .put, .note: true
            default: false
            }
        }
        let readsData = until.allSatisfy { condition in
            switch condition {
            case .key, .ctl: true
            default: false
            }
        }
        return runsCommands && readsData
    }
}
