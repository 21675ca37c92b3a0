import Base
import Client
import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckPlayground
import QuarterdeckProcesses
import QuarterdeckSystem
import Server

/// The step in which a program is paused until its lock has expired, and a rival holds the lock when it continues.
extension TestRun {
    /// A longer lease is revoked after this time.
    private static let pauseLimit: Milliseconds = 60_000
    /// The time for which its writes are watched after it has competed for the lock again.
    private static let aftermath: Milliseconds = 1_500

    func takeLock() async throws -> StepResult {
        guard let (lock, registration) = habits.lock, let program else {
            return StepResult(.lock, .notTried, "it holds no lock now")
        }
        let rows = recorder.read(\.programs)
        let own = program.descendants()
        let processes = cluster.host.programs.filter { rows.contains($0.number) }.map { Int32($0.identity.process) }
        guard !own.isDisjoint(with: processes) else {
            return StepResult(.lock, .notTried, "its process is not a child of the command, so it cannot be paused")
        }
        let callsBeforePause = recorder.read(\.calls.count)

        let paused = try await program.pause()
        let replaced = await Result.awaiting { try await replace(lock, ttlSeconds: registration.ttlSeconds) }
        let resumedAt = now
        await paused.resume()
        let rival = try replaced.get()

        try await wait(patience) { WriteJudge.firstAttempt(at: lock, in: $0, since: resumedAt) != nil }
        let waitedUntil = now
        try await wait(max(Self.aftermath, min(habitTime, 2 * Milliseconds(learned.writePeriod ?? 0)))) { _ in false }
        var judge = LockJudge(
            lock: lock, lockCount: habits.registrations.flatMap(\.locks).count, rival: rival,
            callsBeforePause: callsBeforePause, resumedAt: resumedAt, waitedUntil: waitedUntil, end: program.end?.phrase
        )
        // The restart below clears the recorder.
        let trace = recorder.read(\.self)
        let suspects = judge.suspects(in: trace)
        if !suspects.isEmpty { judge.free = try await familiesWritten(without: lock, awaiting: suspects) }
        try await cluster.data.revoke(rival.lease)
        keep(.lock(judge), trace)
        return judge.result(in: trace)
    }

    /// Waits until its leases at this lock have expired, and takes the lock as a rival would. A session that it has
    /// given up may still have a place in the queue.
    private func replace(_ lock: HeldKey, ttlSeconds: Int64) async throws -> LockJudge.Rival {
        let deadline = now + min(ttlSeconds * 1_000 + 5_000, Self.pauseLimit)
        var left: Set<LeaseID>
        repeat {
            try await Task.sleep(for: Self.lookPeriod)
            left = recorder.read {
                Set($0.leases.values.filter { $0.keys.contains(where: lock.range.contains) }.map(\.id))
            }
            if let live = await cluster.leases(avoiding: nil) { left.formIntersection(live) }
        } while !left.isEmpty && now < deadline
        for lease in left { try await cluster.data.revoke(lease) }
        let rival = try await cluster.data.addRival(
            at: lock.queue ?? lock.key, isQueue: lock.queue != nil, value: plan.rival)
        return .init(lease: rival.lease, key: rival.key, revision: rival.revision, hasExpired: left.isEmpty)
    }

    /// Starts the program again while the rival has the lock. The keys that it writes then do not need the lock.
    /// - Parameter suspects: the program has the usual time to write these, however fast its first start was.
    private func familiesWritten(without lock: HeldKey, awaiting suspects: Set<Key>) async throws -> Set<Key> {
        func written(_ trace: CallTrace) -> Set<Key> {
            Set(WriteJudge.work(in: trace.calls[...], under: lock).map(\.key.family))
        }
        try await stopProgram()
        try await startProgram()
        try await wait(startup + patience) { $0.firstCallAt != nil }
        try await wait(warmUp + max(Self.aftermath, 2 * Milliseconds(learned.writePeriod ?? 0))) { _ in false }
        let deadline = now + patience
        while !recorder.read(written).isSuperset(of: suspects), now < deadline, program?.end == nil {
            try await Task.sleep(for: Self.lookPeriod)
        }
        return recorder.read(written)
    }
}
