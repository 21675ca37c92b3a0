import Base
import QuarterdeckLedger
import QuarterdeckModel

/// A program's key in a lock or an election.
package struct LockClaim: Sendable {
    package let program: ProgramSource
    package let lock: LockReport
    fileprivate let process: Int
    fileprivate let name: String
    /// Its lease is renewed in time, as far as the ledgers show.
    fileprivate let isAlive: Bool
    /// The earliest time at which its lease can have expired.
    fileprivate let expiry: Moment?
    /// The times of its program's first and last calls.
    fileprivate let firstSeen: Moment
    fileprivate let lastSeen: Moment

    fileprivate var evidence: LockOrder.Claim {
        // A `Lock` call has no revision. Writes of a single key count by time, since a restore lowers the revision.
        switch lock.state {
        case .queued: LockOrder.Claim(.queued, revision: lock.revision, isAlive: isAlive)
        case .waits: LockOrder.Claim(.requested, revision: nil, isAlive: isAlive)
        case .holds: LockOrder.Claim(lock.isSingleKey ? .singleKey : .granted, revision: nil, isAlive: isAlive)
        }
    }
}

/// The holder of a lock, and the programs that wait for it.
package struct LockRecord: Sendable {
    package let name: Key
    package let holder: LockClaim?
    /// In the order of their turns. The rivals for a single key are not known.
    package let waiters: [LockClaim]
    /// A response or an event has shown that no other claim is before the holder.
    let isProven: Bool
    /// Another program has asked for the lock, or stands by for it.
    fileprivate var isWanted = false

    fileprivate init(name: Key, claims: [LockClaim]) {
        let claims = claims.sorted { $0.lock.start < $1.lock.start }
        let order = LockOrder(claims.map(\.evidence))
        self.name = name
        holder = order.holder.map { claims[$0] }
        waiters = order.waiters.map { claims[$0] }
        let lastExpiry = order.skipped.compactMap { claims[$0].expiry }.max() ?? .distantPast
        isProven = holder.map { lastExpiry < $0.lock.start } ?? false
    }
}

/// A lock has passed from one program to another.
package struct LockTakeover: Hashable, Sendable {
    /// Counts the takeovers of a session.
    package let number: Int
    package let lock: Key
    package let at: Moment
    let loser: ProgramSource
    let from: String
    let to: String
    /// The time from the end of the old holder's key to the new holder's start.
    let gap: TimeSpan
    /// No watch has shown the end of the key, so the gap begins at the earliest time of its expiry.
    let isGapBound: Bool
    let hasExpired: Bool

    /// From the longest to the shortest.
    package var texts: [String] {
        let length = (isGapBound ? "at most " : "") + Format.span(gap)
        let ending = gap < .milliseconds(1) ? "it was next in line." : "no holder for \(length)."
        let cause = hasExpired ? ", whose lease had expired" : ""
        // Replicas differ only in their process IDs.
        let brief =
            from.split(separator: " ").dropLast() == to.split(separator: " ").dropLast()
            ? from.split(separator: " ").last : nil
        return [
            "\(to) took \(Format.text(lock)) from \(from)\(cause); \(ending)",
            "\(to) took \(Format.text(lock)) from \(from); \(ending)",
            "\(to) took over from \(from)\(cause); \(ending)", "\(to) took over from \(from); \(ending)",
            "\(to) took over from \(brief ?? from[...]); \(ending)", "\(to) took over from \(from).",
        ]
    }
}

/// The one record of the programs' locks: who holds them, who waits, and who took one over.
package struct LockBook: Sendable {
    private enum Limit {
        static let takeovers = 64
        static let holders = 1_024
    }

    /// A lock that is released sooner guards one piece of work, and does not choose a leader.
    private static let leadershipTime = TimeSpan.seconds(5)

    /// By name.
    package private(set) var records: [LockRecord] = []
    /// Oldest first.
    package private(set) var takeovers: [LockTakeover] = []
    private var lastHolders: [Key: (claim: LockClaim, since: Moment)] = [:]
    /// The verdicts that stay when their evidence has gone, such as the end of a rival.
    private var settled: [Key: LockRule.Verdict] = [:]

    /// The locks that a program holds or waits for.
    package func claims(of program: ProgramSource) -> [(lock: LockReport, isHeld: Bool)] {
        claims.filter { $0.claim.program == program }.map { ($0.claim.lock, $0.isHeld) }
    }

    package var claims: [(claim: LockClaim, isHeld: Bool)] {
        records.flatMap { record in (record.holder.map { [($0, true)] } ?? []) + record.waiters.map { ($0, false) } }
    }

    /// Whether a program holds a lock with this key and this lease.
    package func isHeld(with key: Key, lease: LeaseID) -> Bool {
        records.contains { $0.holder?.lock.lease == lease && $0.holder?.lock.key == key }
    }

    /// Whether a program holds a lock that others want.
    package func leads(_ program: ClientProgram) -> Bool {
        records.contains { record in
            record.holder?.program == program.id && (record.isWanted || takeovers.contains { $0.lock == record.name })
        }
    }

    /// - Parameter now: the time of the newest report.
    mutating func update(_ programs: [ClientProgram], releases: [LockRelease], time: TimeHistory, at now: Moment) {
        guard !records.isEmpty || programs.contains(where: { !$0.report.locks.isEmpty }) else { return }
        let leases = Dictionary(programs.flatMap(\.report.leases).map { ($0.id, $0) }) {
            $0.lastRenewal < $1.lastRenewal ? $1 : $0
        }
        let kept = programs.map { $0.report.locks.filter { Self.release(of: $0, in: releases) == nil } }
        let rule = LockRule(zip(programs, kept).map { $0.lockEvidence($1, at: now) })
        let claims = zip(programs, kept).flatMap { program, locks in
            locks.compactMap { claim($0, of: program, lease: leases[$0.lease], at: now) }
        }
        let all = Dictionary(grouping: claims, by: \.lock.name).sorted { $0.key < $1.key }.map(LockRecord.init)
        records = []
        for var record in all {
            let verdict = settle(record, rule.verdicts[record.name] ?? .undecided)
            if let holder = record.holder, record.isProven {
                note(holder, isLock: verdict.isLock, programs, leases, releases, time)
            }
            guard verdict.isLock else { continue }
            record.isWanted = Self.isWanted(record, verdict, among: programs, at: now)
            records.append(record)
        }
        guard max(lastHolders.count, settled.count) > Limit.holders else { return }
        let names = Set(all.map(\.name))
        lastHolders = lastHolders.filter { names.contains($0.key) }
        settled = settled.filter { names.contains($0.key) }
    }

    /// Joins the verdict on the present evidence with the past of the name.
    private mutating func settle(_ record: LockRecord, _ verdict: LockRule.Verdict) -> LockRule.Verdict {
        if verdict == .proven || hasPassedToStandby(record) { settled[record.name] = .proven }
        if verdict == .registration, settled[record.name] == nil { settled[record.name] = .registration }
        return settled[record.name] ?? verdict
    }

    /// A standby may ask for a single key only when it is free. Unlike a restarted service, it ran beside the holder.
    private func hasPassedToStandby(_ record: LockRecord) -> Bool {
        guard let holder = record.holder, holder.lock.isSingleKey, holder.lock.isPlainPut != true,
            let last = lastHolders[record.name]?.claim
        else { return false }
        return last.program != holder.program && holder.firstSeen < last.lastSeen
    }

    private static func isWanted(
        _ record: LockRecord, _ verdict: LockRule.Verdict, among programs: [ClientProgram], at now: Moment
    ) -> Bool {
        guard let holder = record.holder, holder.lock.isSingleKey else { return !record.waiters.isEmpty }
        return verdict == .proven
            || programs.contains {
                $0.id != holder.program && $0.name == holder.name && $0.isPresent(at: now) && $0.follows(record.name)
            }
    }

    /// nil: a single key whose lease is not renewed only lives for a time.
    private func claim(_ lock: LockReport, of program: ClientProgram, lease: LeaseReport?, at now: Moment) -> LockClaim?
    {
        let isKept = lease?.renewals ?? 0 > 0 || lock.key.isNamedByRecipe || lastHolders[lock.name] != nil
        guard !lock.isSingleKey || isKept else { return nil }
        let time: TimeHistory = program.time
        return LockClaim(
            program: program.id, lock: lock, process: program.report.identity.process, name: program.name,
            isAlive: lease.map { $0.state == .granted && !time.isOverdue($0, at: now) } ?? program.isPresent(at: now),
            expiry: lease.map(time.expiry), firstSeen: program.report.firstSeen, lastSeen: program.report.lastSeen)
    }

    private static func release(of lock: LockReport, in releases: [LockRelease]) -> LockRelease? {
        releases.first { release in
            let hasRevisions = release.revision > 0 && lock.revision > 0
            return release.key == lock.key
                && (hasRevisions ? release.revision > lock.revision : release.time > lock.start)
        }
    }

    private mutating func note(
        _ holder: LockClaim, isLock: Bool, _ programs: [ClientProgram], _ leases: [LeaseID: LeaseReport],
        _ releases: [LockRelease], _ time: TimeHistory
    ) {
        let name = holder.lock.name
        guard let (last, heldSince) = lastHolders[name], last.program != holder.program else {
            let isSame = lastHolders[name]?.claim.lock == holder.lock
            return lastHolders[name] = (holder, (isSame ? lastHolders[name]?.since : nil) ?? holder.lock.start)
        }
        let expiry = leases[last.lock.lease].map(time.expiry) ?? last.expiry
        // A call that replaces the key after its expiry does not show when the key ended. Only an event does.
        let release = Self.release(of: last.lock, in: releases).flatMap {
            $0.revision > 0 || $0.time < expiry ?? .distantFuture ? $0 : nil
        }
        // A contender in a queue has the lock as soon as the key before it is gone.
        let isWaiting = holder.lock.state == .queued
        let end = release?.time ?? (isWaiting ? expiry : expiry.map { min($0, holder.lock.start) }) ?? holder.lock.start
        let start = isWaiting ? max(holder.lock.start, end) : holder.lock.start
        lastHolders[name] = (holder, start)
        let hasExpired = expiry.map { time.nodeTime(from: end, to: $0) <= .milliseconds(200) } ?? false
        guard hasExpired || time.nodeTime(from: heldSince, to: end) >= Self.leadershipTime else { return }
        guard isLock else { return }
        func label(_ claim: LockClaim) -> String {
            // The old holder may have ended, so that the new one is the only one of its name.
            if last.name == holder.name, claim.process != 0 { return "\(claim.name) \(claim.process)" }
            return programs.first { $0.id == claim.program }?.label ?? claim.name
        }
        takeovers.append(
            LockTakeover(
                number: (takeovers.last?.number ?? 0) + 1, lock: name, at: start, loser: last.program,
                from: label(last), to: label(holder),
                gap: time.nodeTime(from: end, to: start), isGapBound: release == nil && start > end,
                hasExpired: hasExpired)
        )
        if takeovers.count > Limit.takeovers { takeovers.removeFirst() }
    }
}
