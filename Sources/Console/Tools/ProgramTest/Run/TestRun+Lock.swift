import Base
import Client
import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckPlayground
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
        guard cluster.host.programs.contains(where: { rows.contains($0.number) && own.contains(Int32($0.process)) })
        else {
            return StepResult(.lock, .notTried, "its process is not a child of the command, so it cannot be paused")
        }
        let before = recorder.read { WriteJudge.work(in: $0.calls[...], under: lock) }

        program.setPaused(true)
        let rival = await Result.awaiting { try await replace(lock, ttlSeconds: registration.ttlSeconds) }
        let resumedAt = now
        program.setPaused(false)
        let (rivalLease, hasExpired) = try rival.get()

        let hasCompeted = try await wait(patience) {
            WriteJudge.firstAttempt(at: lock, in: $0, since: resumedAt) != nil
        }
        let reaction = Format.span(milliseconds: now - resumedAt)
        try await wait(max(Self.aftermath, min(habitTime, 2 * Milliseconds(learned.writePeriod ?? 0)))) { _ in false }
        let end = program.end
        let after = recorder.read { WriteJudge.work(in: $0.calls(endedSince: resumedAt), under: lock) }
        let free = after.isEmpty ? [] : try await familiesWritten(without: lock)
        try await cluster.revoke(rivalLease)

        let name = Format.text(lock.name)
        let late = after.filter { !free.contains($0.key.family) }
        if let first = late.first {
            let count = Format.plural(Int64(late.count), "write")
            let seen = "\(count), first to \(Format.text(first.key)), while a rival held \(name)"
            // A program may count on the time of a lease that was revoked early.
            return StepResult(.lock, Finding(isFailure: hasExpired, seen: seen, advice: Advice.fence))
        }
        guard hasCompeted || end != nil else {
            let seen = "it neither ended nor asked for \(name) again in \(reaction)"
            return StepResult(
                .lock, .failure(seen, "Watch the session of a lock (Go: session.Done()), and lock again."))
        }
        let noticed = end.map { "it ended \($0.phrase)" } ?? "it asked for \(name) again after \(reaction)"
        let work = before.filter { !free.contains($0.key.family) }
        guard !work.isEmpty else {
            let seen = "\(noticed), but its work under the lock is not in etcd"
            return StepResult(
                .lock, .doubt(seen, "Check that the work stops, or is refused by the system that takes it."))
        }
        guard work.allSatisfy(\.isFenced) else {
            let seen = "\(noticed) and wrote nothing, but a pause just before a write would let that write through"
            return StepResult(.lock, .doubt(seen, Advice.fence))
        }
        return StepResult(.lock, .passed, "\(noticed), and wrote nothing under it")
    }

    /// Waits until its leases at this lock have expired, and takes the lock as a rival would. A session that it has
    /// given up may still have a place in the queue.
    private func replace(_ lock: HeldKey, ttlSeconds: Int64) async throws -> (rival: LeaseID, hasExpired: Bool) {
        let deadline = now + min(ttlSeconds * 1_000 + 5_000, Self.pauseLimit)
        var left: Set<LeaseID>
        repeat {
            try await Task.sleep(for: Self.lookPeriod)
            left = recorder.read {
                Set($0.leases.values.filter { $0.keys.contains(where: lock.range.contains) }.map(\.id))
            }
            if let live = await cluster.leases(avoiding: nil) { left.formIntersection(live) }
        } while !left.isEmpty && now < deadline
        for lease in left { try await cluster.revoke(lease) }
        let lease = try await cluster.client.grantLease(ttlSeconds: 3_600, options: cluster.options()).id
        let place = lock.queue.map { $0.bytes + "/\(String(lease.rawValue, radix: 16))".utf8 } ?? lock.key.bytes
        _ = try await cluster.client.put(place, Array(plan.rival.utf8), lease: lease, options: cluster.options())
        try await cluster.awaitApplied()
        return (lease, left.isEmpty)
    }

    /// Starts the program again while the rival has the lock. The keys that it writes then do not need the lock.
    private func familiesWritten(without lock: HeldKey) async throws -> Set<Key> {
        try await stopProgram()
        try await startProgram()
        try await wait(startup + patience) { $0.firstCallAt != nil }
        try await wait(warmUp + max(Self.aftermath, 2 * Milliseconds(learned.writePeriod ?? 0))) { _ in false }
        return recorder.read { Set(WriteJudge.work(in: $0.calls[...], under: lock).map(\.key.family)) }
    }
}
