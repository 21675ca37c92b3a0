import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckSystem
import Synchronization

/// Runs the steps of a scenario on a stage. Each wait has a condition and a time limit. At the end, the stage is restored to its original state. A failed
/// expectation is recorded, and the scenario continues. A step that cannot be carried out ends the scenario.
package final class ScenarioRunner: Sendable {
    package enum News: Sendable {
        case progress(ScenarioProgress)
        /// A new caption.
        case caption(String)
        case step(ScenarioReport.Step)
        /// A line that the user's program has printed.
        case output(String)
    }

    /// The reason why a step could not be carried out.
    typealias Failure = NodeHostError

    let scenario: Scenario
    let stage: any ScenarioStage
    private let engine: String
    /// nil: no person reads along, and nothing waits for a key.
    let reader: LessonReader?
    let processes = LessonProcesses()
    let report: @Sendable (News) -> Void
    let state: Mutex<State>

    struct State {
        var startedAt: Int64 = 0
        var step = 0
        var caption: String
        var picked: [String: [MemberID]] = [:]
        /// The time, leader and term of the latest action on the nodes.
        var mark: (at: Int64, leader: MemberID?, term: Term) = (0, nil, 0)
        /// From then on, `n3` is the node of that name, and no longer the third one.
        var hasChangedMembers = false
        var lastFaults: [Fault] = []
        var steps: [ScenarioReport.Step] = []
        var firstFailure: String?
        var expectations: [ScenarioReport.Expectation] = []
        /// The pages that a scenario has shown.
        var pages = 0
        /// A lesson plays the pages before its first one by itself.
        var isPreparing = false
        /// A page or a task has waited for the learner, who may have changed this cluster.
        var hasLearnerActed = false
        /// After a failure, the lesson may continue on a new cluster.
        var mayStartOver = false
        /// `.task`: a new cluster must not wait for the learner at the task of this page.
        var recovery: LessonStart.Recovery?
        /// The election that the placeholders describe, as long as the cluster is in the term `during`.
        var explainedTerm: (term: Term, during: Term)?
        /// The faults that steps have added with a time limit.
        var timedFaults: Set<Fault> = []
        /// A step has held the nodes' time, and no later one has released it.
        var isHolding: Bool = false
        var notes: [String: String] = [:]
        /// Of the latest question.
        var choices: [String] = [], guess: String?
        /// Of the latest command.
        var output = ""
        /// Commands in the background that have printed their expected text.
        var printed: Set<String> = []
    }

    /// The pause between two checks of a condition.
    private static let lookMilliseconds: Int64 = 20
    /// The limit until all nodes run and follow a leader, from the start of their processes.
    private static let startMilliseconds: Int64 = 30_000
    /// The limit for a single test write.
    private static let probeMilliseconds: Int64 = 1_000
    /// The limit until all members reach the revision of a comparison.
    private static let compareMilliseconds: Int64 = 10_000
    package static let probeKey = "/quarterdeck/scenario/probe"

    package init(_ scenario: Scenario, on stage: any ScenarioStage, engine: String, reader: LessonReader? = nil, report: @escaping @Sendable (News) -> Void) {
        self.scenario = scenario
        self.stage = stage
        self.engine = engine
        self.reader = reader
        self.report = report
        state = Mutex(State(caption: scenario.title))
    }

    // MARK: The whole scenario

    /// Ends early if its task is cancelled, and cleans up in any case.
    /// - Parameter startOver: called if a lesson cannot continue on the cluster that the learner has changed. It must
    ///   cancel this task.
    package func run(
        from first: LessonStart = LessonStart(), startOver: (@Sendable (LessonStart) -> Void)? = nil
    ) async -> ScenarioReport {
        let start = Clock.monotonicNanoseconds()
        state.withLock { $0.startedAt = Clock.now().milliseconds }
        tell()
        var outcome = ScenarioReport.Outcome.passed
        do {
            try await stage.begin()
            try await settle()
            if let reader, scenario.isLesson {
                try await teach(reader, from: first, startOver: startOver)
            } else {
                try await play(scenario.steps)
            }
            if !scenario.isLesson, state.withLock(\.pages) > 0 { _ = try await reader?.hold() }
        } catch {
            outcome = .failed
            fail("\(error)")
        }
        if Task.isCancelled { outcome = .stopped } else if state.withLock({ $0.firstFailure != nil }) { outcome = .failed }
        let seconds = Double(Clock.monotonicNanoseconds() - start) / 1e9
        let end: Moment = Clock.now()
        let writeGap: Int64 = stage.log.facts.canary.acknowledged == 0 ? 0 : await longestWriteGap(until: end)
        await ignoringCancellation { [stage, processes] in
            await processes.end()
            await stage.end()
        }
        let result = summarize(outcome, seconds: seconds, until: end, writeGap: writeGap)
        switch outcome {
        case .passed: tell(.passed)
        case .failed: tell(.failed(result.failure ?? "failed"))
        case .stopped: tell(.stopped)
        }
        return result
    }

    /// The page that stays after the end of a scenario.
    package func showSummary(_ report: ScenarioReport) {
        guard let reader else { return }
        let expectations = report.steps.flatMap { $0.expectations ?? [] }
        reader.begin(page: max(reader.page.count, reader.page.number + 1), isHidden: false)
        reader.change { page in
            page.text = "The scenario \(report.summary)."
            page.lines = expectations.map { .output("\($0.held ? "✓" : "✕") \($0.what): \($0.found)") }
            (page.problem, page.status) = (report.failure, .held)
        }
    }

    /// The pages of a scenario for a reader, with the summary.
    package static func pageCount(of scenario: Scenario) -> Int {
        func captions(_ steps: [Scenario.Step]) -> Int {
            steps.reduce(0) { sum, step in
                let inner = if case .repeated(let times, let inner) = step.action { times * min(captions(inner), 1_000_000) } else { 0 }
                return sum + inner + (step.say == nil ? 0 : 1)
            }
        }
        return captions(scenario.steps) + (scenario.isLesson ? 0 : 1)
    }

    /// Waits until all nodes run, follow one leader, and have caught up with it.
    private func settle() async throws {
        let what = "until all nodes run and follow a leader"
        do {
            try await until(what, ScenarioRunner.startMilliseconds) {
                if let trouble = self.stage.log.facts.trouble { throw Failure(trouble) }
                let views = self.stage.views()
                guard let leader = views.agreedLeader else { return false }
                return views.allSatisfy { $0.isUp && $0.leader == leader.id }
            }
        } catch let late as Late {
            let bad = stage.views().filter { !$0.isUp }.map { name($0.id) }
            throw Failure(bad.isEmpty ? late.description : "\(bad.joined(separator: ", ")) \(bad.count == 1 ? "does" : "do") not run: a scenario needs all nodes at its start")
        }
        state.withLock { $0.startedAt = Clock.now().milliseconds }
        mark()
    }

    func play(_ steps: [Scenario.Step]) async throws {
        for step in steps {
            if case .repeated(let times, let inner) = step.action {
                try await show(step)
                for _ in 0..<times { try await play(inner) }
            } else {
                try await play(step)
            }
        }
    }

    private func play(_ step: Scenario.Step) async throws {
        try Task.checkCancellation()
        let number = state.withLock { state in
            state.step += 1
            state.expectations = []
            return state.step
        }
        try await show(step)
        tell()
        let began = Clock.now().milliseconds, start = Clock.monotonicNanoseconds()
        var detail = "", failure: (any Error)?
        do { detail = try await perform(step.action) } catch { failure = error }
        if let name = processes.takeFailed(), failure == nil { failure = Failure("\(name) has failed in the background") }
        let expectations = state.withLock { $0.expectations }
        let broken = expectations.first { !$0.held }.map { "expected \($0.what): \($0.wanted), found \($0.found)" }
        let text = failure.map { "\($0)" } ?? broken ?? detail
        let done = ScenarioReport.Step(number: number, line: step.line, action: ScenarioText.name(step.action), caption: step.say, detail: text,
                                       startSeconds: rounded(Double(began - state.withLock { $0.startedAt }) / 1_000), seconds: rounded(Double(Clock.monotonicNanoseconds() - start) / 1e9),
                                       failed: failure != nil || broken != nil, expectations: expectations.isEmpty ? nil : expectations)
        state.withLock { $0.steps.append(done) }
        if !(failure is CancellationError) { report(.step(done)) }
        if let broken {
            fail("line \(step.line): \(broken)")
            reader?.change { $0.problem = $0.problem ?? broken }
        }
        if let failure {
            if failure is CancellationError { throw failure }
            throw Failure("line \(step.line): \(failure)")
        }
    }

    private func rounded(_ seconds: Double) -> Double { (seconds * 1_000).rounded() / 1_000 }
    private func fail(_ text: String) { state.withLock { $0.firstFailure = $0.firstFailure ?? text } }

    // MARK: Captions

    private static func count(_ steps: [Scenario.Step]) -> Int {
        steps.reduce(0) { sum, step in
            if case .repeated(let times, let inner) = step.action { sum + times * count(inner) } else { sum + 1 }
        }
    }

    private func tell(_ progress: ScenarioProgress.State = .running, waitingFor: String? = nil) {
        let (step, caption) = state.withLock { (max(1, $0.step), $0.caption) }
        report(.progress(ScenarioProgress(name: scenario.name, title: scenario.title, step: step, steps: ScenarioRunner.count(scenario.steps), caption: caption, waitingFor: waitingFor, state: progress)))
        reader?.change { if case .working = $0.status { $0.status = .working(waitingFor) } }
    }

    /// Shows the caption and the view of a step. The caption of a scenario waits until the reader has turned the page before.
    private func show(_ step: Scenario.Step) async throws {
        if let say = step.say {
            if let reader, !scenario.isLesson {
                if state.withLock(\.pages) > 0 { _ = try await reader.hold() }
                state.withLock { $0.pages += 1 }
                reader.begin(page: state.withLock(\.pages), isHidden: false)
            }
            let text: String
            do { text = try await expanded(say) } catch { throw Task.isCancelled ? error : Failure("line \(step.line): \(error)") }
            reader?.change { $0.text = text }
            if state.withLock({ exchange(&$0.caption, with: text) }) != text { report(.caption(text)) }
            tell()
        }
        if let view = step.view { reader?.change { $0.view = view } }
    }

    func name(_ node: MemberID) -> String { stage.nodes.first { $0.id == node }?.name ?? Format.hex(node) }
    private func names(_ nodes: [MemberID]) -> String { nodes.map(name).joined(separator: " ") }

    // MARK: Waiting

    private struct Late: Error, CustomStringConvertible {
        var description: String
    }

    /// - Parameter what: "until there is a leader".
    @discardableResult
    func until(_ what: String, _ milliseconds: Int64, _ condition: () async throws -> Bool) async throws -> Int64 {
        let start = Clock.monotonicNanoseconds()
        var told: Int64 = -200
        // The limit is in the nodes' time, which slow motion stretches.
        var (looked, counted): (Int64, Int64) = (0, 0)
        while true {
            // Measure the time before the check, so that a machine that stalls never turns a true condition into a failure.
            let waited = (Clock.monotonicNanoseconds() - start) / 1_000_000
            counted += countedMicroseconds(in: (waited - looked) * 1_000)
            looked = waited
            if try await condition() { return (Clock.monotonicNanoseconds() - start) / 1_000_000 }
            guard counted < milliseconds * 1_000 else {
                let limit = ScenarioText.milliseconds(milliseconds)
                throw Late(description: "waited \(limit) in vain \(what)\(situation())")
            }
            if waited - told >= 200 {
                told = waited
                let tenths = waited / 100
                tell(waitingFor: "waits \(what) (\(tenths / 10).\(tenths % 10) s)")
            }
            try await Task.sleep(for: .milliseconds(ScenarioRunner.lookMilliseconds))
        }
    }

    /// The state of the nodes, for a message about a failed wait.
    private func situation() -> String {
        let views = stage.views()
        let leader = views.agreedLeader.map { "\(name($0.id)) leads term \($0.term)" } ?? "there is no leader"
        return "; " + ([leader] + views.filter { !$0.isUp }.map { "\(name($0.id)) \($0.process == .answers ? "does not answer" : "is \($0.process)")" }).joined(separator: ", ")
    }

    /// Records the latest action.
    func mark() {
        let leader = stage.views().agreedLeader
        let now = Clock.now().milliseconds
        state.withLock { state in
            state.mark = (now, leader?.id, max(leader?.term ?? 0, state.mark.term))
        }
    }

    // MARK: Nodes

    func resolve(_ selector: Scenario.Selector) async throws -> [MemberID] {
        try await inScene { try $0.nodes(selector) }
    }

    /// Waits for a leader if `find` needs one.
    private func inScene<Value>(_ find: (FaultScene) throws -> Value) async throws -> Value {
        var found: Value?
        try await until("until there is a leader to be named", 5_000) {
            do { found = try find(self.scene()) } catch let mistake as FaultMistake where mistake.needsLeader {}
            return found != nil
        }
        return found!
    }

    func scene() -> FaultScene {
        var scene = FaultScene(stage.views())
        scene.picked = state.withLock(\.picked)
        guard state.withLock(\.hasChangedMembers) else { return scene }
        for node in stage.nodes { scene.picked[node.name] = [node.id] }
        return scene
    }

    func faults(_ pattern: FaultPattern) async throws -> [Fault] {
        try await inScene { try $0.faults(pattern) }
    }

    func add(_ faults: [Fault], milliseconds: Int64?) async throws -> String {
        mark()
        var told: [String] = []
        for fault in faults { told.append(try await stage.add(fault, milliseconds: milliseconds)) }
        state.withLock { state in
            state.lastFaults = faults
            if milliseconds == nil { state.timedFaults.subtract(faults) } else { state.timedFaults.formUnion(faults) }
        }
        return told.joined(separator: "; ")
    }

    // MARK: Steps

    /// - Returns: a description of the result.
    func perform(_ action: Scenario.Action) async throws -> String {
        switch action {
        case .say: return ""
        // Only in a solution, whose steps are not reported.
        case .repeated(let times, let steps):
            for step in repeatElement(steps, count: times).joined() { _ = try await perform(step.action) }
            return ""
        case .pick(let picks):
            var parts: [String] = []
            for pick in picks {
                let nodes = try await resolve(pick.nodes)
                state.withLock { $0.picked[pick.name] = nodes }
                parts.append("\(pick.name) is \(names(nodes))")
            }
            return parts.joined(separator: ", ")
        case .load(let settings):
            try await stage.setLoad(settings)
            guard let settings else { return "workload off, all writes read back: \(verdict())" }
            return "load: \(settings.putsPerSecond) puts/s, \(settings.readsPerSecond) reads/s"
        case .fault(let form, let milliseconds): return try await add(faults(form), milliseconds: milliseconds)
        case .heal(let healing): return try await heal(healing)
        case .restart(let selector):
            let nodes = try await resolve(selector)
            mark()
            for node in nodes { try await stage.restart(node) }
            return "\(names(nodes)) restarted"
        case .lead(let selector):
            let nodes = try await resolve(selector)
            guard nodes.count == 1 else { throw Failure("only one node can lead, not \(names(nodes))") }
            mark()
            try await stage.transferLeadership(to: nodes[0])
            // The old leader responds before the followers have reported the new one.
            try await until("until \(name(nodes[0])) leads", ScenarioRunner.startMilliseconds) {
                await self.stage.freshViews().agreedLeader?.id == nodes[0]
            }
            return "\(name(nodes[0])) leads"
        case .members(let order): return try await change(order)
        case .put(let key, let value, let times):
            for number in 1...times { try await stage.put(times > 1 ? "\(key)/\(number)" : key, value, timeoutMilliseconds: 5_000) }
            return times > 1 ? "\(times) keys put below \(key)" : "\(key) put"
        case .compact: return "compacted up to revision \(try await stage.compact())"
        case .time(let command): return try await changeTime(command)
        case .fire(let selector):
            let nodes: [MemberID] = try await resolve(selector)
            try await fireTimers(of: nodes)
            return "the timer has run out on \(names(nodes))"
        case .wait(let condition, let within):
            let waited = try await wait(condition, within)
            let leader = stage.views().agreedLeader.map { ", \(name($0.id)) leads term \($0.term)" } ?? ""
            return "after \(ScenarioText.milliseconds(waited)): \(await text(condition))\(leader)"
        case .hold(let milliseconds):
            try await Task.sleep(for: .milliseconds(milliseconds))
            return "held for \(ScenarioText.milliseconds(milliseconds))"
        case .pause(let milliseconds):
            guard reader != nil, !state.withLock(\.isPreparing) else { return "no pause, since no one is watching" }
            try await Task.sleep(for: .milliseconds(milliseconds))
            return ""
        case .task(let task): return try await perform(task)
        case .ask(let question): return try await ask(question)
        case .reveal(let answer): return try await reveal(answer)
        case .ctl(let line): return try await perform(line)
        case .program(let command): return try await start(program: command)
        case .note(let notes):
            for note in notes {
                let text = try await expanded(note.text)
                state.withLock { $0.notes[note.name] = text }
            }
            return state.withLock { state in notes.map { "\($0.name) is \(state.notes[$0.name] ?? "")" }.joined(separator: ", ") }
        case .end(let name):
            await processes.kill(name)
            reader?.add(.command("$ kill -KILL \(name)"))
            return "\(name) killed"
        case .spare(let spare):
            try await processes.start(spare) { reader?.add(.command("$ " + $0)) }
            return "the spare node listens at \(processes.spareURL ?? "")"
        case .simulate(let wish):
            guard !state.withLock(\.isPreparing) else { return "" }
            reader?.change { $0.status = .working("the simulator runs") }
            let path = try processes.folder() + "/simulation-\(state.withLock(\.step)).jsonl", (at, command) = try await stage.record(wish, to: path)
            reader?.add(.command("$ " + command))
            reader?.change { $0.replay = LessonPage.Replay(path: path, at: at) }
            return command
        case .expect(let expectations):
            for expectation in expectations {
                let result = try await check(expectation)
                state.withLock { $0.expectations.append(result) }
            }
            return state.withLock { $0.expectations.map { "\($0.what): \($0.found)" }.joined(separator: ", ") }
        }
    }

    private func change(_ order: MemberOrder) async throws -> String {
        state.withLock { $0.hasChangedMembers = true }
        mark()
        switch order {
        case .add(let names): return try await stage.addNodes(names)
        case .remove(let selector):
            let nodes = try await inScene { try $0.leaving(selector) }
            return try await stage.removeNodes(nodes)
        }
    }

    private func verdict() -> String {
        guard let verdict = stage.log.facts.pastLoads.last else { return "nothing was written" }
        return "\(Format.count(verdict.acknowledgedWrites)) acknowledged writes, "
            + "\(Format.count(verdict.confirmedWrites)) confirmed, \(verdict.violations.first ?? "consistent")"
    }

    private func heal(_ healing: FaultHealing) async throws -> String {
        let last = state.withLock { $0.lastFaults }
        let chosen = await stage.faults().filter { healing.includes($0, number: nil, last: last) }
        mark()
        for fault in chosen { try await stage.heal(fault) }
        // Nodes may have ended by themselves because of a disk fault.
        let dead = healing == .all ? stage.views().filter { $0.process == .down }.map(\.id).filter { node in !chosen.contains { $0.nodes == [node] && ["kill", "stop", "tear"].contains($0.verb) } } : []
        for node in dead { try await stage.restart(node) }
        let healed = chosen.map { FaultText.healed($0, name) } + dead.map { "\(name($0)) restarted" }
        return healed.isEmpty ? "nothing was on" : healed.joined(separator: "; ")
    }

    // MARK: Conditions

    private func text(_ condition: Scenario.Condition) async -> String {
        let picked = state.withLock { $0.picked }
        return ScenarioText.text(condition) { selector in
            if case .picked(let name) = selector, let nodes = picked[name] { self.names(nodes) } else { selector.text }
        }
    }

    private func wait(_ condition: Scenario.Condition, _ within: Int64) async throws -> Int64 {
        let what = "until " + (await text(condition))
        return try await until(what, within, try await check(condition))
    }

    /// A function that returns whether the condition holds. Its nodes and counts are those of this moment.
    func check(_ condition: Scenario.Condition) async throws -> () async throws -> Bool {
        /// Checks the views of some nodes.
        func each(_ selector: Scenario.Selector, _ isGood: @escaping (NodeView, [NodeView]) -> Bool) async throws -> () async throws -> Bool {
            let wanted = Set(try await resolve(selector))
            return {
                let views = self.stage.views()
                return views.filter { wanted.contains($0.id) }.allSatisfy { isGood($0, views) }
            }
        }
        switch condition {
        case .leader: return { self.stage.views().agreedLeader != nil }
        case .anotherLeader:
            let before = state.withLock { $0.mark.leader }
            return { self.stage.views().agreedLeader.map { $0.id != before } ?? false }
        case .noLeader: return { self.stage.views().agreedLeader == nil }
        case .leads(let selector): return try await each(selector) { view, views in views.agreedLeader?.id == view.id }
        case .follows(let selector): return try await each(selector) { view, views in view.isUp && views.agreedLeader.map { $0.id == view.leader } ?? false }
        case .down(let selector): return try await each(selector) { view, _ in view.process == .down }
        case .up(let selector): return try await each(selector) { view, _ in view.isUp }
        case .caughtUp(let selector):
            // The leader's commit index at the start of the wait. nil: there is no leader yet.
            var goal: UInt64?
            return try await each(selector) { view, views in
                guard let leader = views.agreedLeader, let commit = goal ?? views.first(where: { $0.id == leader.id })?.commit else { return false }
                goal = commit
                return view.isUp && view.leader == leader.id && view.applied >= commit
            }
        case .campaigns(let selector):
            return hasHappened(to: try await resolve(selector), since: state.withLock(\.mark.at)) { $0.campaignedAt }
        case .refused(let selector):
            return hasHappened(to: try await resolve(selector), since: state.withLock(\.mark.at)) { $0.refusedAt }
        case .writesSucceed: return { await self.canWrite() }
        case .writesFail: return { !(await self.canWrite()) }
        case .writes(let count):
            let goal = stage.log.facts.acknowledgedWrites + count
            return { self.stage.log.facts.acknowledgedWrites >= goal }
        case .snapshotInstalled: return { self.stage.log.facts.snapshotsInstalled > 0 }
        case .nodesDown(let count): return { self.stage.views().count { $0.process == .down } >= count }
        case .fault(let verb): return { await self.stage.faults().contains { $0.verb == verb } }
        case .exactFault(let pattern):
            let wanted = Set(try await faults(pattern))
            return { wanted.isSubset(of: await self.stage.faults()) }
        case .noFault: return { await self.stage.faults().isEmpty }
        case .ctl(let line): return { try await self.endsAsExpected(line) }
        case .key(let key, let version):
            return {
                // A read without an answer does not show that the key is gone.
                do {
                    let found = try await self.stage.key(key)?.summary.version ?? 0
                    return version == 0 ? found == 0 : found >= version
                } catch { return false }
            }
        }
    }

    private func canWrite() async -> Bool {
        (try? await stage.put(ScenarioRunner.probeKey, "probe", timeoutMilliseconds: ScenarioRunner.probeMilliseconds)) != nil
    }

    // MARK: Expectations

    private func check(_ expectation: Scenario.Expectation) async throws -> ScenarioReport.Expectation {
        let log = stage.log
        let mark = state.withLock { $0.mark }
        func result(_ what: String, _ wanted: String, _ found: String, _ held: Bool) -> ScenarioReport.Expectation {
            ScenarioReport.Expectation(what: what, wanted: wanted, found: found, held: held)
        }
        func yes(_ flag: Bool) -> String { flag ? "yes" : "no" }
        switch expectation {
        case .lostWrites(let most):
            // The watch receives the canary's writes a moment later than their acknowledgements.
            _ = try? await until("until the test writes are checked", 3_000) { log.facts.canaryCheck.confirmed + log.facts.canaryCheck.lost >= log.facts.canaryCheck.acknowledged - 10 }
            try Task.checkCancellation()
            let facts = log.facts
            let written = facts.acknowledgedWrites + facts.canaryCheck.acknowledged
            let found = written == 0 ? "nothing was written" : "\(facts.lostWrites) of \(Format.count(written))"
            return result("lost acknowledged writes", "at most \(most)", found, written > 0 && facts.lostWrites <= most)
        case .consistencyClean:
            let facts = log.facts
            let isEmpty = facts.verdicts.allSatisfy { $0.acknowledgedWrites + $0.checkedReads == 0 }
            let clean = "clean, \(Format.count(facts.verdicts.reduce(0) { $0 + $1.checkedReads })) reads checked"
            let found = isEmpty ? "nothing was written or read" : facts.violations.first ?? clean
            return result("consistency", "clean", found, !isEmpty && facts.violations.isEmpty)
        case .elections(let range):
            let count = log.facts.elections.changes.count
            let wanted = range.lowerBound == range.upperBound ? "\(range.lowerBound)" : range.upperBound == .max ? "at least \(range.lowerBound)" : "at most \(range.upperBound)"
            return result("elections", wanted, "\(count)", range.contains(count))
        case .writesResumed(let within):
            // The canary is exact, but it is only one client: if the node that it uses is cut off, its writes wait. A test write to the leader shows the state
            // of the cluster.
            var probed: Int64?
            _ = try? await until("until writes are acknowledged again", within + ScenarioRunner.probeMilliseconds) {
                if log.facts.canary.resumed(after: mark.at) != nil { return true }
                if await self.canWrite() { probed = Clock.now().milliseconds - mark.at }
                return probed != nil
            }
            if probed != nil { _ = try? await until("until the test writes are reported", 300) { log.facts.canary.resumed(after: mark.at) != nil } }
            try Task.checkCancellation()
            let found = log.facts.canary.resumed(after: mark.at).map { min($0, probed ?? $0) } ?? probed
            return result("writes resumed", "within \(ScenarioText.milliseconds(within))", found.map { "after \(ScenarioText.milliseconds($0))" } ?? "not yet", found.map { $0 <= within } ?? false)
        case .writeGap(let most):
            let gap = await longestWriteGap()
            try Task.checkCancellation()
            return result("write gap", "at most \(ScenarioText.milliseconds(most))", ScenarioText.milliseconds(gap), gap <= most)
        case .leaderless(let most):
            let longest = log.facts.leaderless.max() ?? 0
            return result("leaderless", "at most \(ScenarioText.milliseconds(most))", ScenarioText.milliseconds(longest), longest <= most)
        case .leaderUnchanged(let wanted):
            let leader = stage.views().agreedLeader?.id
            return result("leader unchanged", yes(wanted), leader == nil ? "there is no leader" : yes(leader == mark.leader), leader != nil && (leader == mark.leader) == wanted)
        case .termUnchanged(let wanted):
            let term = stage.views().filter(\.isUp).map(\.term).max() ?? 0
            return result("term unchanged", yes(wanted), term == mark.term ? "still \(term)" : "\(term) after \(mark.term)", (term == mark.term) == wanted)
        case .leaderIs(let selector):
            let nodes = try await resolve(selector)
            let leader = stage.views().agreedLeader?.id
            return result("leader", names(nodes), leader.map(name) ?? "none", leader.map(nodes.contains) ?? false)
        case .membersEqual(let wanted):
            let (isEqual, found) = try await compare()
            return result("all members equal", yes(wanted), found, isEqual == wanted)
        case .running(let count):
            let running = stage.views().count { $0.isUp }
            return result("running nodes", "\(count)", "\(running)", running == count)
        case .writesSucceed(let wanted):
            let can = await canWrite()
            return result("writes succeed", yes(wanted), yes(can), can == wanted)
        case .snapshotsInstalled(let least):
            let count = log.facts.snapshotsInstalled
            return result("snapshots installed", "at least \(least)", "\(count)", count >= least)
        case .programsRecovered(let wanted):
            let (isRecovered, found) = try await recovery()
            return result("programs recovered", yes(wanted), found, isRecovered == wanted)
        case .programWait(let most):
            let (longest, found) = longestProgramWait
            return result("program wait", "at most \(ScenarioText.milliseconds(most))", found, longest.map { $0 <= most } ?? false)
        case .failedOperations(let most):
            let facts = log.facts
            let count = facts.failedOperations + facts.canary.failed
            return result("failed operations", "at most \(most)", "\(count)", count <= most)
        }
    }

    /// In milliseconds. The test writes are reported late, so it waits for one that is sent from now on. Without one,
    /// the outage counts until `limit`, or else until the end of that wait.
    private func longestWriteGap(until limit: Moment? = nil) async -> Int64 {
        let now: Int64 = Clock.now().milliseconds
        func isReported() -> Bool { stage.log.facts.canary.resumed(after: now) != nil }
        _ = try? await until("until the test writes are reported", 2_500, isReported)
        let end: Int64? = isReported() || Task.isCancelled ? nil : (limit ?? Clock.now()).milliseconds
        return stage.log.facts.canary.longestGap(since: state.withLock(\.startedAt), until: end)
    }

    /// Whether all nodes have the same history up to one revision.
    private func compare() async throws -> (Bool, String) {
        var last = "they could not be asked"
        do {
            try await until("until all members can be compared", ScenarioRunner.compareMilliseconds) {
                do {
                    let (revision, hashes) = try await self.stage.hashes()
                    guard hashes.count == self.stage.nodes.count else {
                        last = "only \(self.names(hashes.keys.sorted())) can be compared"
                        return false
                    }
                    last = Set(hashes.values).count == 1 ? "equal at revision \(revision)"
                        : "different at revision \(revision): " + self.stage.nodes.map { "\($0.name) \(String(hashes[$0.id]!, radix: 16))" }.joined(separator: " ")
                    return true
                } catch {
                    try Task.checkCancellation()
                    last = "\(error)"
                    return false
                }
            }
        } catch is Late {}
        return (last.hasPrefix("equal"), last)
    }

    // MARK: The report

    private func summarize(
        _ outcome: ScenarioReport.Outcome, seconds: Double, until end: Moment, writeGap: Int64
    ) -> ScenarioReport {
        let facts = stage.log.facts
        let state = state.withLock { $0 }
        let verdicts = facts.verdicts
        let elections = facts.elections.changes.map { election in
            let at = election.electedAt ?? election.lostAt
            return ScenarioReport.Election(
                term: election.term, leader: name(election.leader ?? .none),
                atSeconds: rounded(Double(at.milliseconds - state.startedAt) / 1_000),
                leaderlessMilliseconds: election.vacancy(at: at)?.milliseconds ?? 0)
        }
        let leaderless: [Int64] = facts.elections.vacancies(at: end).map(\.milliseconds)
        return ScenarioReport(
            scenario: scenario.name, title: scenario.title, engine: engine, nodes: stage.nodes.count, outcome: outcome,
            failure: outcome == .stopped ? nil : state.firstFailure, seconds: rounded(seconds), steps: state.steps, elections: elections,
            leaderless: .init(
                count: leaderless.count, longestMilliseconds: leaderless.max() ?? 0,
                totalMilliseconds: leaderless.reduce(0, +)),
            canary: .init(acknowledged: facts.canary.acknowledged, retried: facts.canary.retried, failed: facts.canary.failed,
                          longestGapMilliseconds: writeGap,
                          confirmed: facts.canaryCheck.confirmed, lost: facts.canaryCheck.lost),
            load: .init(acknowledgedWrites: facts.acknowledgedWrites, confirmedWrites: verdicts.reduce(0) { $0 + $1.confirmedWrites }, unknownWrites: verdicts.reduce(0) { $0 + $1.unknownWrites },
                        checkedReads: verdicts.reduce(0) { $0 + $1.checkedReads }, failedOperations: facts.failedOperations),
            violations: facts.violations, programs: facts.accounts.flatMap(\.rows))
    }
}
