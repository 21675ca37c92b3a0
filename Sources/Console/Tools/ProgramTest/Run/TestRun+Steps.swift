import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground

/// The faults of the steps. The caller heals them.
extension TestRun {
    /// The killed leader starts again after this time, when another one has been elected.
    private static let leaderAbsence: Milliseconds = 3_000
    /// Longer than the 5 s for which many programs wait for their first connection.
    private static let startAbsence: Milliseconds = 6_000
    private static let quotaTime: Milliseconds = 2_000

    func perform(_ step: TestStep, _ generator: inout SeededGenerator) async throws -> StepResult {
        switch step {
        case .leader: try await killLeader(ownMember(&generator))
        case .hang: try await disturb(.hung, &generator)
        case .cutOff: try await disturb(.cutOff, &generator)
        case .compaction: try await compact()
        case .lease: try await expireLeases()
        case .lock: try await takeLock()
        case .token: try await expireTokens()
        case .lostAnswer: try await loseAnswer()
        case .restore: try await restore()
        case .quota: try await fillQuota()
        case .start: try await startWithoutCluster()
        }
    }

    // MARK: Members

    /// The member of its watch, or else that of its renewals, or else one that it calls.
    private func ownMember(_ generator: inout SeededGenerator) -> MemberID {
        let used = recorder.read { trace in
            [
                trace.watches.filter { $0.isOpen && habits.watches.contains($0.range) }.map(\.member),
                trace.keptLeases(at: now).map(\.member), trace.calls.suffix(20).map(\.member),
            ].first { !$0.isEmpty } ?? []
        }
        let all = cluster.host.nodes.map(\.id)
        return all.shuffled(using: &generator).first(where: used.contains) ?? all[0]
    }

    private func killLeader(_ member: MemberID) async throws -> StepResult {
        try await cluster.lead(member)
        let situation = situation(since: now)
        try await cluster.add(.kill(member), milliseconds: Self.leaderAbsence)
        return try await awaitRecovery(from: .leader, situation, notBefore: now + Self.leaderAbsence)
    }

    private func disturb(_ trouble: Situation.Trouble, _ generator: inout SeededGenerator) async throws -> StepResult {
        let member = ownMember(&generator)
        let others = cluster.host.nodes.map(\.id).filter { $0 != member }
        // The seed decides whether its member leads.
        let leads = Bool.random(using: &generator)
        try await cluster.lead(leads ? member : others.randomElement(using: &generator) ?? member)
        var situation = situation(since: now)
        situation.bad = .init(member: member, trouble: trouble)
        try await cluster.add(trouble == .hung ? .pause(member) : .isolate(member))
        let name = situation.name(member)
        return try await awaitRecovery(from: trouble == .hung ? .hang : .cutOff, situation) {
            "works without \(name) after \($0)"
        }
    }

    // MARK: While it is away

    /// Ends the program's connections, and holds its new ones until `work` is done.
    private func whileAway(_ work: () async throws -> Void) async throws -> Situation {
        let programs = recorder.read(\.programs)
        try await cluster.add(.cut(nil), to: programs)
        let situation = situation(since: now)
        try await cluster.add(.reset, to: programs)
        try await work()
        try await cluster.board.healAll()
        return situation
    }

    /// A key outside of all that the program reads and watches, or else one of `--put`. nil: there is neither.
    private func advanceRevision(by count: Int) async throws -> Revision? {
        let used = recorder.read { Set($0.watches.map(\.range) + $0.calls.flatMap(\.reads).map(\.range)) }
        let candidates = [PlaygroundData.scratchKey, String(PlaygroundData.scratchKey.dropFirst())].map { Key($0) }
        if let key = candidates.first(where: { key in !used.contains { $0.contains(key) } }) {
            return try await cluster.data.advanceRevision(by: count, on: key)
        }
        guard !plan.puts.isEmpty else { return nil }
        for _ in 0..<count { await cluster.change(plan.puts) }
        try await cluster.data.awaitApplied()
        return cluster.changes.last?.revision
    }

    private static let noKeyLeft = "it reads or watches every key: name one that the test may write with --put"

    private func compact() async throws -> StepResult {
        var revision: Revision?
        let situation = try await whileAway {
            await cluster.change(plan.puts)
            revision = try await advanceRevision(by: 3)
            guard let revision else { return }
            try await cluster.data.compact(revision)
        }
        guard revision != nil else { return StepResult(.compaction, .notTried, Self.noKeyLeft) }
        return try await awaitRecovery(from: .compaction, situation) { "read and watched again after \($0)" }
    }

    private func expireTokens() async throws -> StepResult {
        let situation = try await whileAway { try await cluster.data.expireTokens() }
        return try await awaitRecovery(from: .token, situation) { "logged in again, and back after \($0)" }
    }

    // MARK: Leases

    private func expireLeases() async throws -> StepResult {
        var situation = situation(since: now)
        situation.revokedLeases = Set(habits.registrations.map(\.lease))
        try await cluster.data.expire(habits.registrations.map(\.lease))
        return try await awaitRecovery(from: .lease, situation) { time in
            let key = recorder.read { $0.keptLeases(at: now).last?.keys.first }
            return "a new lease\(key.map { " and \(Format.text($0))" } ?? "") after \(time)"
        }
    }

    // MARK: Writes

    private func loseAnswer() async throws -> StepResult {
        let since = now
        try await cluster.add(.loseAnswer, to: recorder.read(\.programs))
        let isLost = try await wait(patience) { $0.calls(endedSince: since).contains(where: \.isLost) }
        var situation = situation(since: now)
        situation.hasLostAnswer = true
        try await cluster.board.healAll()
        guard isLost else {
            return endOfProgram(in: .lostAnswer) ?? StepResult(.lostAnswer, .notTried, "it made no write in time")
        }
        let result = try await awaitRecovery(from: .lostAnswer, situation, notBefore: now + 2_000)
        guard result.outcome != .failed else { return result }
        switch readTrace(for: .lostAnswer(since: since), { WriteJudge.reactionToLostAnswer(in: $0, since: since) }) {
        case .safe(let seen): return result.outcome == .passed ? StepResult(.lostAnswer, .passed, seen) : result
        case .unclear(let finding): return StepResult(.lostAnswer, finding)
        case nil: return StepResult(.lostAnswer, .toLookAt, "the key of the lost write is not known")
        }
    }

    private func fillQuota() async throws -> StepResult {
        let since = now
        func refusals(_ trace: CallTrace) -> Int {
            trace.calls(endedSince: since).count { $0.failure?.contains("database space exceeded") == true }
        }
        try await cluster.add(.data(.fullQuota))
        let isRefused = try await wait(patience) { refusals($0) > 0 }
        if isRefused { try await wait(Self.quotaTime) { _ in false } }
        try await cluster.board.heal(.data(.fullQuota))
        guard isRefused else {
            return endOfProgram(in: .quota) ?? StepResult(.quota, .notTried, "it made no write in time")
        }
        let count = recorder.read(refusals)
        let refused = "\(Format.plural(Int64(count), "write")) refused"
        let result = try await awaitRecovery(from: .quota, situation(since: now)) {
            "\(refused); back \($0) after the alarm"
        }
        let usual = Double(Self.quotaTime) / (learned.writePeriod ?? 1_000)
        guard result.outcome == .passed, count > 400, Double(count) > 20 * usual else { return result }
        return StepResult(.quota, .doubt("it repeats writes without a pause: \(refused) in 2 s", Advice.carryOn))
    }

    // MARK: The whole cluster

    /// The program starts on a revision far beyond that of the snapshot, so that it has seen that revision even if none
    /// of its keys changes.
    private func restore() async throws -> StepResult {
        try await stopProgram()
        let path = cluster.host.dataDirectory + "/test-snapshot.db"
        defer { unlink(path) }
        try await cluster.data.saveSnapshot(to: path)
        // Its own writes must not bring the revision back there during the step.
        let writes = learned.writePeriod.map { Int(2 * Double(patience) / $0) } ?? 0
        guard try await advanceRevision(by: min(500 + writes, 20_000)) != nil else {
            return StepResult(.restore, .notTried, Self.noKeyLeft)
        }
        await cluster.change(plan.puts)
        try await prepare()
        try await cluster.killAll()
        var situation = situation(since: now)
        situation.isRestored = true
        cluster.forgetChanges()
        try await cluster.data.restore(from: path)
        try await cluster.heal()
        return try await awaitRecovery(from: .restore, situation)
    }

    private func startWithoutCluster() async throws -> StepResult {
        try await stopProgram()
        try await cluster.killAll()
        try await startProgram()
        try await wait(startup + Self.startAbsence) { _ in false }
        if let result = endOfProgram(in: .start) { return result }
        try await cluster.heal()
        let since = now
        if var finding = try await awaitHabits(since: since, within: warmUp + patience) {
            finding.advice = Advice.connect
            return endOfProgram(in: .start) ?? StepResult(.start, finding)
        }
        return StepResult(.start, .passed, "at work \(Format.span(milliseconds: now - since)) after the cluster")
    }
}
