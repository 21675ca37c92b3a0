import Base
import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckProcesses
import QuarterdeckSystem

/// Starts a program, learns its habits, and plays the steps that apply to it. Each step begins with a program that has
/// all its habits. If one has lost them, it is started again, so that one bug does not fail the next step.
package final class TestRun {
    package enum News: Sendable {
        /// A line of the program or of the check.
        case output(String, isCheck: Bool)
        /// - Parameter program: its name in the ledger. nil: its process is not known.
        case learned(program: String?, habits: String, remarks: [String])
        case began(TestStep)
        case ended(StepResult)
    }

    /// The reason why the program cannot be tested.
    struct Obstacle: Error, CustomStringConvertible {
        var description: String
        init(_ description: String) { self.description = description }
    }

    static let lookPeriod = Duration.milliseconds(100)
    private static let firstCallLimit: Milliseconds = 60_000
    private static let checkLimit = 60_000
    private static let stopLimit = 5_000

    let plan: TestPlan
    let cluster: TestCluster
    let recorder: TraceRecorder
    private let report: @Sendable (News) -> Void
    private(set) var program: TestedProcess?
    /// As they were learned, and with the leases and ranges of the present life.
    private(set) var learned = Habits(CallTrace(), since: 0, at: 0)
    var habits = Habits(CallTrace(), since: 0, at: 0)
    /// The time from its first start to its first call.
    private(set) var startup: Milliseconds = 0
    /// The time from its first call until it had all its habits.
    private(set) var warmUp: Milliseconds = 0
    /// The program's last lines in lives that have ended during this step.
    private var earlierOutput: [String] = []
    /// The input of this step's last judge. nil without an `inputFolder`.
    private var lastInput: JudgeInput?

    /// - Parameter report: is called on any thread.
    package init(
        _ plan: TestPlan, on cluster: TestCluster, recorder: TraceRecorder, report: @escaping @Sendable (News) -> Void
    ) {
        self.plan = plan
        self.cluster = cluster
        self.recorder = recorder
        self.report = report
    }

    var now: Milliseconds { TraceRecorder.now }

    /// Ends early if its task is cancelled. The program has ended when this returns.
    package func run() async -> TestReport {
        let start = now
        var result = TestReport(seed: plan.seed)
        do {
            try await learn()
            result.uses = learned.text
            let rows = recorder.read(\.programs)
            let identities = cluster.host.programs.filter { rows.contains($0.number) }.map(\.identity)
            let name = identities.first { $0.process != 0 }?.word
            result.program = name ?? ""
            report(.learned(program: name, habits: learned.text, remarks: remarks))
            try await checkBeforeFaults()
            for step in plan.steps {
                let done = try await play(step)
                result.steps.append(done)
                report(.ended(done))
            }
            if result.steps.allSatisfy({ $0.outcome == .notTried }) {
                throw Obstacle("no step applies to this program")
            }
        } catch {
            result.obstacle = Task.isCancelled ? "it was stopped" : "\(error)"
            if !Task.isCancelled { result.output = takeOutput() }
        }
        await program?.stop(patience: Self.stopLimit)
        result.seconds = Double(now - start) / 1_000
        return result
    }

    private func play(_ step: TestStep) async throws -> StepResult {
        let usesAuth = cluster.access.credentials.password != nil
        if let reason = step.obstacle(for: learned, nodeCount: cluster.host.nodes.count, usesAuth: usesAuth) {
            return StepResult(step, .notTried, reason)
        }
        report(.began(step))
        let start = now
        try await prepare()
        _ = takeOutput()
        cluster.forgetChanges()
        // Each step has its own numbers, so that `--only` repeats it.
        var generator = SeededGenerator(seed: plan.seed).split(step.rawValue)
        try await Task.sleep(for: .milliseconds(Int.random(in: 0..<200, using: &generator)))
        lastInput = nil
        var result = try await perform(step, &generator)
        if let inputFolder { try lastInput?.write(to: "\(inputFolder)/\(step.rawValue).json") }
        if result.outcome != .notTried, recorder.read({ $0.droppedUntil ?? 0 }) >= start {
            result = StepResult(step, .toLookAt, "it made more calls than the test can keep", advice: "Lower its load.")
        }
        try await cluster.heal()
        var checkOutput: [String] = []
        if result.outcome != .failed, result.outcome != .notTried, program?.end == nil,
            let (failure, lines) = try await check(after: step.rawValue)
        {
            result = StepResult(step, .failed, failure)
            checkOutput = lines
        }
        if result.outcome == .failed || result.outcome == .toLookAt { result.output = takeOutput() + checkOutput }
        if result.outcome == .failed { try await stopProgram() }
        result.seconds = Double(now - start) / 1_000
        return result
    }

    // MARK: The judges' inputs

    private var inputFolder: String? { plan.environment[JudgeInput.folderVariable] }

    func keep(_ judge: JudgeInput.Judge, _ trace: CallTrace) {
        if inputFolder != nil { lastInput = JudgeInput(judge: judge, trace: trace) }
    }

    /// Keeps the same trace that `body` reads.
    func readTrace<Result: Sendable>(for judge: JudgeInput.Judge, _ body: (CallTrace) -> Result) -> Result {
        recorder.read { trace in
            keep(judge, trace)
            return body(trace)
        }
    }

    // MARK: The program's life

    private var environment: [String: String] { cluster.access.environment(over: plan.environment) }

    func startProgram() async throws {
        recorder.reset()
        program = try await TestedProcess(plan.command, environment: environment) { [report] in
            report(.output($0, isCheck: false))
        }
    }

    /// Also revokes the leases that it has renewed, for which its next life would have to wait.
    func stopProgram() async throws {
        guard let stopped = program.take() else { return }
        await stopped.stop(patience: Self.stopLimit)
        earlierOutput += stopped.takeOutput()
        let leases = recorder.read { $0.leases.values.filter { $0.renewedAt != nil || !$0.locks.isEmpty }.map(\.id) }
        let live = await cluster.leases(avoiding: nil)
        for lease in leases where live?.contains(lease) != false { try await cluster.data.revoke(lease) }
    }

    private func takeOutput() -> [String] { exchange(&earlierOutput, with: []) + (program?.takeOutput() ?? []) }

    /// Returns when the program has all its habits. It is started again if it must be.
    func prepare() async throws {
        if program != nil, try await awaitHabits(since: now, within: habitTime + 2_000) != nil {
            try await stopProgram()
        }
        if program == nil {
            try await startProgram()
            if let finding = try await awaitHabits(since: now, within: startup + warmUp + patience) {
                guard finding.isWeak else { throw Obstacle("after a restart on a healthy cluster, \(finding.seen)") }
                // Those calls were a part of its first start, and no habit.
                learned = recorder.read { Habits($0, since: now - plan.patienceMilliseconds, at: now) }
            }
            // The work of its start must be over, as it was for the first step.
            try await wait(warmUp) { [warmUp] in now - ($0.firstCallAt ?? 0) >= warmUp }
        }
        habits = learned
        recorder.read { habits.refresh(from: $0, at: now + Habits.steadyWatchAge) }
        // The program may have given a lease up without learning of its end.
        if let live = await cluster.leases(avoiding: nil) {
            habits.registrations.removeAll { !live.contains($0.lease) }
        }
        // Other watches are single waits, or belong to its start.
        let known = habits.watches.filter(learned.watches.contains)
        if known.count == learned.watches.count { habits.watches = known }
    }

    // MARK: Learning

    /// The habits must not change for this long.
    private static let quietTime: Milliseconds = 2_000
    private static let learnLimit: Milliseconds = 30_000
    /// The longest wait for a second call after a single one.
    private static let repeatLimit: Milliseconds = 12_000

    private func learn() async throws {
        let start = now
        try await startProgram()
        var changedAt = start
        var shape: [Int] = []
        var singleSince: Milliseconds?
        while true {
            try await Task.sleep(for: Self.lookPeriod)
            if let end = program?.end {
                let time = Format.span(milliseconds: now - start)
                throw Obstacle("the program ended \(end.phrase) after \(time). A test needs one that keeps running")
            }
            guard let first = recorder.read(\.firstCallAt) else {
                guard now - start > Self.firstCallLimit else { continue }
                throw Obstacle("the program made no call in 60 s. It must use the endpoints in ETCDCTL_ENDPOINTS")
            }
            let (current, awaitsRenewal) = recorder.read { ($0.shape, $0.awaitsFirstRenewal(at: now)) }
            if exchange(&shape, with: current) != current { changedAt = now }
            // The calls of its start are not habits.
            let since = min(max(first + 500, changedAt), now - Self.quietTime, first + Self.learnLimit / 2)
            learned = recorder.read { Habits($0, since: max(since, first + 500), at: now) }
            let isSlowing = recorder.read { $0.isSlowingDown(at: now, since: first) }
            (startup, warmUp) = (first - start, changedAt - first)
            let elapsed = now - first
            // A slow program may make the first of its regular writes long after its first call.
            singleSince = learned.hasSingleBurst ? singleSince ?? now : nil
            let isUndecided =
                elapsed < Self.repeatLimit && learned.isEmpty || singleSince.map { now - $0 < Self.repeatLimit } == true
            let isDelayed = recorder.read { $0.wasKeptWaiting(since: now - Self.quietTime, at: now) }
            let isQuiet = now - changedAt >= Self.quietTime && !isSlowing && !isDelayed
            let isSettled = isQuiet && !awaitsRenewal && !isUndecided
            if isSlowing { changedAt = now }
            guard elapsed >= plan.learnMilliseconds, isSettled || elapsed >= Self.learnLimit else { continue }
            guard learned.isEmpty else { return }
            throw Obstacle(recorder.read { Self.idleness(of: $0, after: elapsed) })
        }
    }

    private static func idleness(of trace: CallTrace, after elapsed: Milliseconds) -> String {
        if let failure = trace.calls.last?.failure { return "the program's calls fail without any fault: \(failure)" }
        return "in \(Format.span(milliseconds: elapsed)) the program kept no watch, renewed no lease and repeated no "
            + "call. Give it work, or give the test more time with --learn"
    }

    private var remarks: [String] {
        let unwatched = plan.puts.filter { put in !learned.watches.contains { $0.contains(put.key) } }
        return unwatched.map { "It does not watch \(Format.text($0.key)), the key of --put." }
    }

    // MARK: The user's check

    /// The program may still be starting, so this check has several tries.
    private func checkBeforeFaults() async throws {
        guard plan.check != nil else { return }
        await cluster.change(plan.puts)
        let deadline = now + plan.patienceMilliseconds
        while let (failure, lines) = try await check(after: "none") {
            guard now < deadline else {
                earlierOutput = lines
                _ = program?.takeOutput()
                throw Obstacle("before any fault, \(failure)")
            }
            try await Task.sleep(for: .milliseconds(500))
        }
    }

    /// nil: it has succeeded, or there is none.
    private func check(after step: String) async throws -> (failure: String, output: [String])? {
        guard let line = plan.check else { return nil }
        // The program must have had the time to receive the last change, and to return from the fault's end.
        _ = try await awaitHabits(since: now, within: habitTime + 2_000)
        if !plan.puts.isEmpty { try await Task.sleep(for: .milliseconds(300)) }
        let own = [TraceRecorder.exemptionVariable: "1", "QUARTERDECK_STEP": step]
        let process = try await TestedProcess(["/bin/sh", "-c", line], environment: environment.merging(own) { $1 }) {
            [report] in report(.output($0, isCheck: true))
        }
        let end = await process.ended(within: Self.checkLimit)
        if end == nil { await process.stop(patience: 0) }
        try Task.checkCancellation()
        guard end?.status != 0 else { return nil }
        let lines = process.takeOutput()
        let last = lines.last.map { ": \($0)" } ?? ""
        return ("the check " + (end.map { "ended \($0.phrase)" } ?? "did not end in 60 s") + last, lines)
    }
}

extension CallTrace {
    /// The numbers of its ranges, its renewed leases and the kinds of keys that it uses. They stop growing when the
    /// program has started.
    fileprivate var shape: [Int] {
        let families = Set(calls.lazy.flatMap { $0.writes.map(\.range) + $0.reads.map(\.range) }.map(\.start.root))
        let renewed = leases.values.count { $0.renewedAt != nil && !$0.keys.isEmpty }
        return [Set(watches.map(\.range)).count, min(renewed, 16), min(families.count, 256)]
    }

    /// Whether it has made far fewer calls in the last second than in the one before, as at the end of its start.
    fileprivate func isSlowingDown(at now: Milliseconds, since first: Milliseconds) -> Bool {
        let last = calls(endedSince: now - 1_000).count
        let before = calls(endedSince: max(now - 2_000, first + 500)).count - last
        return before >= 10 && before > 4 * last
    }

    /// Whether its first lease with a key is still too young to show that it is not renewed. Libraries renew after a
    /// third or a half of the time.
    fileprivate func awaitsFirstRenewal(at now: Milliseconds) -> Bool {
        let used = leases.values.filter { !$0.keys.isEmpty && !$0.isGone }
        guard let first = used.map(\.grantedAt).min() else { return false }
        return used.contains { lease in
            lease.renewedAt == nil && lease.grantedAt - first < 2_000 && lease.ttlSeconds <= 60
                && now - lease.grantedAt < lease.ttlSeconds * 500 + 1_000
        }
    }
}
