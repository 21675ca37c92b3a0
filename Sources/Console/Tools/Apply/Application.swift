import Base
import Client
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckPlatform
import QuarterdeckSystem
import enum Server.Identifiers
import Synchronization

/// Makes a cluster what its file says: looks, plans, does the first step, and looks again, until nothing differs.
package final class Application: Sendable {
    package enum News: Sendable {
        /// `number` of `count`, as far as is known now.
        case began(PlannedStep, number: Int, count: Int)
        /// What the step waits for; nil: nothing any more.
        case waits(String?)
        case ended(PlannedStep, fact: String?, milliseconds: Int64)
    }

    package struct Done: Sendable {
        package var step: PlannedStep
        package var fact: String?
        package var milliseconds: Int64
    }

    private struct State {
        var record: ApplyRecord
        var options: Planner.Options
        var file: ProgressFile
        /// The minor releases before which a snapshot was saved.
        var saved: Set<String> = []
        var health: Health?
    }

    package let blueprint: Blueprint
    private let link: ClusterLink
    private let password: @Sendable (String) async throws -> String
    private let limit: Duration
    private let state: Mutex<State>

    /// How long a cluster that answers may have no leader before that counts: an election is soon over.
    private static let electionLimit = Duration.seconds(3)
    /// A step that was done and is due again at once does not help.
    private static let repeatLimit = 2
    /// Steps without an answer, in one run.
    private static let unansweredLimit = 5

    /// - Parameters:
    ///   - path: of the file, for whoever goes on.
    ///   - limit: how long a condition is waited for while nothing changes.
    ///   - route: the file's tunnel, if it has one.
    ///   - password: runs a line of the file that prints a password.
    package init(
        _ blueprint: Blueprint, path: String, options: Planner.Options, limit: Duration, route: (any ConnectionRoute)?,
        password: @escaping @Sendable (String) async throws -> String
    ) throws(CommandFailure) {
        self.blueprint = blueprint
        self.password = password
        self.limit = limit
        let record = try ApplyRecord.read(in: blueprint.directory)
        var rootPassword: (@Sendable () async throws -> String)?
        if let command = blueprint.access.root?.passwordCommand { rootPassword = { try await password(command) } }
        link = try ClusterLink(blueprint, record: record, route: route, rootPassword: rootPassword)
        state = Mutex(State(record: record, options: options, file: ProgressFile(blueprint, path: path)))
    }

    package func close() async { await link.close() }

    // MARK: Looking

    /// - Throws: `CancellationError` in a cancelled task, whose calls end early and leave the findings incomplete.
    package func look() async throws -> Findings {
        var findings = Findings()
        let record = state.withLock { $0.record }
        findings.record = record
        findings.saved = state.withLock { $0.saved }
        let members = blueprint.members + record.members.filter { blueprint.member($0.name) == nil }
        let name = blueprint.name
        async let places = members.concurrentMap(width: members.count) { await MemberHost($0, cluster: name).look() }
        let deadline = ContinuousClock.now + Application.electionLimit
        findings.cluster = try await link.look()
        while let cluster = findings.cluster, cluster.leader == nil, ContinuousClock.now < deadline {
            try await Task.sleep(for: .milliseconds(50))
            findings.cluster = try await link.look()
        }
        if findings.cluster?.leader != nil {
            let examined = await link.examine()
            findings.cluster?.checks = examined.checks
            findings.cluster?.health = examined.checks?.at.map(examined.health)
        }
        state.withLock { [health = findings.cluster?.health] in $0.health = health }
        for (index, place) in await places.enumerated() { findings.places[members[index].name] = place }
        if let snapshot = blueprint.snapshot, blueprint.members.contains(where: { $0.keeper.run == nil }), access(snapshot, R_OK) != 0 {
            findings.snapshotProblem = "the snapshot \(FileFailure(path: snapshot, number: errno))"
        }
        if blueprint.snapshot != nil, record.phase != .founded, findings.snapshotProblem == nil {
            findings.snapshotProblem = await missingRestoreTool(findings)
        }
        if findings.cluster?.leader != nil, needsLogins(findings) { findings.logins = await link.logins() }
        if !blueprint.access.isEmpty || record.accounts != nil, findings.cluster?.leader != nil {
            do { findings.access = try await link.access() } catch { findings.accessProblem = "\(error)" }
        }
        try Task.checkCancellation()
        return findings
    }

    /// Checks all members without data, so that the plan is refused before the first one is restored.
    private func missingRestoreTool(_ findings: Findings) async -> String? {
        for member in blueprint.members {
            guard let place = findings.places[member.name], place.process == .stopped, !place.hasData else { continue }
            do {
                _ = try await MemberHost(member, cluster: blueprint.name).restoreTool(bump: blueprint.bumpRevision)
            } catch {
                return "\(member.name): \(error)"
            }
        }
        return nil
    }

    /// The verdict of the last look. nil: the cluster had no leader.
    package var health: Health? { state.withLock { $0.health } }

    /// Only one change of releases depends on it.
    private func needsLogins(_ findings: Findings) -> Bool {
        let running = (findings.cluster?.members ?? []).compactMap { $0.answer.flatMap { Release(reported: $0.version) } }
        let wanted = blueprint.members.filter { $0.program.kind == .etcd }.compactMap { findings.places[$0.name]?.version.flatMap { Release(reported: $0) } }
        return Set((running + wanted).map(\.minor)).count > 1 && (running + wanted).contains { $0.minor == Release("3.4") }
    }

    package func plan(_ findings: Findings) -> ApplyPlan { Planner(blueprint, state.withLock { $0.options }).plan(findings) }

    // MARK: Doing

    /// - Parameter agreed: what a person has said yes to; nil: to everything.
    /// - Throws: why it stops, with what is left to do.
    package func run(agreed: ApplyPlan?, tell: @escaping @Sendable (News) -> Void) async throws -> [Done] {
        var done: [Done] = []
        // A step whose answer was lost. The next look shows whether it was done.
        var open: (step: PlannedStep, since: ContinuousClock.Instant)?
        // The steps that follow the current one, according to the last plan.
        var expected = agreed?.steps ?? []
        var unanswered = 0
        /// The releases that members were to run when this run began.
        var releases: [String: Set<String>]?
        while true {
            let findings: Findings
            do { findings = try await look() } catch is CancellationError {
                guard let open else { throw stopped(nil, done, ApplyPlan(steps: expected)) }
                throw stoppedInDoubt("no answer came", done, ApplyPlan(steps: [open.step] + expected))
            }
            let plan = plan(findings)
            expected = Array(plan.steps.dropFirst())
            if let (step, start) = open, !plan.steps.contains(where: { $0.isSame(as: step) }) {
                let (fact, milliseconds) = ("no answer came, and it is done", TimeSpan(.now - start).milliseconds)
                done.append(Done(step: step, fact: fact, milliseconds: milliseconds))
                tell(.ended(step, fact: fact, milliseconds: milliseconds))
            }
            open = nil
            state.withLock { $0.file.belongs(to: findings.cluster?.id ?? foundersID) }
            if let obstacle = plan.obstacle { throw stopped(obstacle, done, plan) }
            guard let next = plan.steps.first else {
                try remember(findings)
                if !done.isEmpty { show(done, [], state: .finished) }
                return done
            }
            if let agreed, !next.step.isHarmless, !agreed.steps.contains(where: { $0.isSame(as: next) }) {
                throw stopped("the cluster has changed meanwhile, and needs a step that was not in the plan: \(next.step.text)", done, plan)
            }
            // Also with --yes: the program may have been replaced by any other release during this run.
            if releases == nil { releases = Application.releases(in: plan) }
            if case .restart(let name) = next.step, let version = next.versions[name], version != findings.cluster?.members.first(where: { $0.name == name })?.answer?.version,
                releases?[name]?.contains(version) != true
            {
                throw stopped("\(name) was to run \(releases?[name]?.sorted().joined(separator: " or ") ?? "the same release") when this began, and now \(version)", done, plan)
            }
            if done.count(where: { $0.step.isSame(as: next) }) >= Application.repeatLimit {
                throw stopped("\(next.step.text) was done, and did not help" + (next.reason.map { ": \($0)" } ?? ""), done, plan)
            }
            try remember(findings)
            tell(.began(next, number: done.count + 1, count: done.count + plan.steps.count))
            show(done, plan.steps, state: .running)
            let start = ContinuousClock.now
            let patience = Patience(limit: limit) { [self] reason in
                state.withLock { $0.file.change { progress, _ in progress.waits = reason } }
                tell(.waits(reason))
            }
            let runner = StepRunner(blueprint: blueprint, record: state.withLock { $0.record }, link: link, patience: patience, password: password)
            let fact: String?
            do { fact = try await runner.perform(next, findings.cluster) } catch let error as EtcdError where error.leavesWriteOpen {
                unanswered += 1
                do {
                    if unanswered > Application.unansweredLimit { throw error }
                    try await leader(patience)
                } catch {
                    throw stoppedInDoubt(error is CancellationError ? "no answer came" : "\(error)", done, plan)
                }
                open = (next, start)
                continue
            } catch { throw stopped(error is CancellationError ? nil : "\(error)", done, plan) }
            // Once: it begins anew after this.
            if case .setAside(let name) = next.step { state.withLock { _ = $0.options.replaced.remove(name) } }
            if case .save(let release) = next.step { state.withLock { _ = $0.saved.insert(release) } }
            let milliseconds = TimeSpan(.now - start).milliseconds
            done.append(Done(step: next, fact: fact, milliseconds: milliseconds))
            tell(.ended(next, fact: fact, milliseconds: milliseconds))
        }
    }

    private static func releases(in plan: ApplyPlan) -> [String: Set<String>] {
        var found: [String: Set<String>] = [:]
        for step in plan.steps { for (name, version) in step.versions { found[name, default: []].insert(version) } }
        return found
    }

    /// Waits for a leader: only a cluster that has one shows which writes it has carried out.
    private func leader(_ patience: Patience) async throws {
        try await patience.wait { () -> Patience.Look<Void> in
            try await link.look()?.leader != nil ? .done(()) : .missing("no answer, and there is no leader: looking whether it was done")
        }
    }

    /// - Parameter reason: nil: the person stopped it.
    private func stopped(_ reason: String?, _ done: [Done], _ plan: ApplyPlan, status: Int32 = 1) -> CommandFailure {
        show(done, plan.steps, state: .stopped, failure: reason)
        let place = plan.steps.first.map { "at step \(done.count + 1) of \(done.count + plan.steps.count), \($0.step.text)" } ?? "after \(Format.plural(Int64(done.count), "step"))"
        return CommandFailure(description: "stopped \(place)" + (reason.map { ": \($0)" } ?? "") + ". The same command goes on from there", status: status)
    }

    private func stoppedInDoubt(_ reason: String, _ done: [Done], _ plan: ApplyPlan) -> CommandFailure {
        stopped("\(reason). It may or may not have been done", done, plan, status: CommandFailure.unanswered)
    }

    private func show(_ done: [Done], _ rest: [PlannedStep], state phase: DeploymentProgress.State, failure: String? = nil) {
        state.withLock { state in
            state.file.change { progress, now in
                progress.state = phase
                progress.waits = nil
                progress.steps = done.map { DeploymentProgress.Step(text: $0.step.step.text, state: .done($0.fact)) }
                progress.steps += rest.map { DeploymentProgress.Step(text: $0.step.text, cost: $0.cost) }
                guard progress.steps.indices.contains(done.count) else { return }
                if phase == .running { progress.steps[done.count].state = .running(since: now) }
                if let failure { progress.steps[done.count].state = .failed(failure) }
            }
        }
    }

    /// A new cluster's number follows from its first members, so that it has one before it runs.
    private var foundersID: UInt64 { Identifiers.cluster(members: blueprint.members.map { Identifiers.member(peerURLs: $0.peerURLs, token: blueprint.token) }).rawValue }

    /// Before the step that needs it: a cluster that is being founded, and where each member is.
    private func remember(_ findings: Findings) throws(CommandFailure) {
        var record = findings.record
        if let cluster = findings.cluster, cluster.leader != nil {
            record.phase = .founded
            record.cluster = Format.hex(cluster.id)
        } else if record.phase == .new {
            let isBare = blueprint.members.allSatisfy { findings.places[$0.name].map { !$0.runs && [.none, .unknown].contains($0.data) } ?? true }
            record.phase = isBare ? .founding : .new
            if isBare { record.unitUser = UnitSandbox.defaultUser }
        }
        // Those that are gone and at rest are forgotten.
        let former = record.members.filter { member in
            blueprint.member(member.name) == nil && (findings.places[member.name]?.process != .stopped || findings.cluster?.member(at: member.peerURLs) != nil)
        }
        record.members = blueprint.members + former
        for member in blueprint.members where member.program.kind == .etcd {
            guard let version = findings.cluster?.member(at: member.peerURLs)?.answer?.version, !version.isEmpty else { continue }
            record.versions = (record.versions ?? [:]).merging([member.name: version]) { $1 }
        }
        record.accounts = ApplyRecord.Accounts(blueprint.access, after: record.accounts, found: findings.access)
        guard record != findings.record else { return }
        try record.write(in: blueprint.directory)
        state.withLock { $0.record = record }
    }

    // MARK: The end of a cluster

    /// Stops all members at once, and takes away what runs them. Their data stay, unless they are to go, too.
    /// - Returns: data directories in which others have files.
    package func delete(withData: Bool, tell: @escaping @Sendable (String) -> Void) async throws -> [String] {
        let record = state.withLock { $0.record }
        let members = blueprint.members + record.members.filter { blueprint.member($0.name) == nil }
        let patience = Patience(limit: limit) { if let reason = $0 { tell(reason) } }
        let runner = StepRunner(blueprint: blueprint, record: record, link: link, patience: patience, password: password)
        let left = try await members.concurrentMap(width: members.count) { member in
            try await runner.stop(member)
            return try await MemberHost(member, cluster: self.blueprint.name).clean(withData: withData)
        }.compactMap(\.self)
        guard withData else { return left.sorted() }
        for file in [ApplyRecord.path(in: blueprint.directory), ApplyLock.path(in: blueprint.directory)] { unlink(file) }
        // Those of members that were removed or replaced before stay, and so does whatever else is there.
        if rmdir(blueprint.directory) != 0, errno == ENOTEMPTY { return left.isEmpty ? [blueprint.directory] : left.sorted() }
        return left.sorted()
    }
}
