import Base
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckTransfer
import Server
import Store

/// Makes a snapshot file at a wanted point from what a target has. Memory: a delta, and a page of each level of the file; disk: the full backup beside the
/// new file while it is written.
package struct Restore: Sendable {
    package var target: any BackupTarget
    package var coding: FileCoding
    package var plan: Catalogue.Plan

    package init(_ plan: Catalogue.Plan, from target: any BackupTarget, coding: FileCoding) {
        self.plan = plan
        self.target = target
        self.coding = coding
    }

    package struct Outcome: Sendable {
        package var revision: Int64
        package var bytes: UInt64
        /// When the last change in it was heard of; nil: it is in the full backup.
        package var lastChange: Moment?
        /// The first change that is left out: it happened between these two moments. nil: the backup has no more.
        package var nextChange: (since: Moment, at: Moment)?
        /// By then nothing else had happened.
        package var until: Moment
        /// Leases that keys refer to and that nobody could be asked about any more.
        package var unknownLeases: Int
        package var accounts: Accounts
    }

    /// The file has the users and roles of the full backup. This says whether they were those of its revision.
    package enum Accounts: Equatable, Sendable {
        case ofRevision
        /// They were up to this revision. Then they changed, or the backup could not read them.
        case outdated(after: Int64)
        /// The revision is from the history inside the full backup, or from a delta of a version before 2.0.
        case unrecorded
    }

    /// Finds what the point needs, and restores it. What one file should have and has not is taken from others, where they have it as well.
    /// - Parameter takesOldAccounts: false: a file whose keys are newer than its accounts is refused.
    /// - Parameter mayReplace: called when the new file is complete, if `path` exists. It throws to keep the old file.
    package static func run(
        _ point: RestorePoint, timeline: String? = nil, takesOldAccounts: Bool = false, from target: any BackupTarget,
        coding: FileCoding, to path: String, _ stop: StopSign,
        progress: @escaping (SnapshotProgress) -> Void = { _ in },
        mayReplace: (Catalogue.Plan, Outcome, [BrokenFile]) throws -> Void = { _, _, _ in }
    ) throws -> (plan: Catalogue.Plan, outcome: Outcome, broken: [BrokenFile]) {
        let catalogue = Catalogue(names: try target.list(stop))
        try catalogue.requireOneChoice(for: point, timeline: timeline, on: target, stop)
        let (file, plan, outcome, broken) = try prepare(point, timeline, from: target, coding, to: path, stop, progress)
        if case .outdated(let certain) = outcome.accounts, !takesOldAccounts {
            let line: Catalogue.Line? = catalogue.lines.first { $0.timeline == plan.full.timeline }
            let later: BackupName? = line?.fulls.first { $0.revision >= outcome.revision }
            throw CommandFailure(
                description: "the backup does not have the users and roles of revision \(outcome.revision): they "
                    + "changed after revision \(certain), or could not be read. Restore --revision \(certain)"
                    + (later.map { " or \($0.revision)" } ?? "")
                    + ". With --old-accounts, the newer keys get the earlier users and roles")
        }
        if access(path, F_OK) == 0 {
            try mayReplace(plan, outcome, broken)
            _ = try SnapshotSummary.read(file.temporaryPath, verifiesHash: true) { _ in try stop.check() }
        }
        try file.commit()
        return (plan, outcome, broken)
    }

    private static func prepare(
        _ point: RestorePoint, _ timeline: String?, from target: any BackupTarget, _ coding: FileCoding,
        to path: String, _ stop: StopSign, _ progress: @escaping (SnapshotProgress) -> Void
    ) throws -> (AtomicFile, Catalogue.Plan, Outcome, [BrokenFile]) {
        var broken: [BrokenFile] = [], reach: Int64 = 0, last: String?
        while true {
            // The list changes while a backup runs: small deltas become one.
            let names = try target.list(stop).filter { name in !broken.contains { $0.file == name } }
            do {
                let plan = try Catalogue(names: names).plan(for: point, timeline: timeline, in: target.title)
                if case .revision = point {
                } else if let first = broken.first, plan.reach < reach, first.cause != .cutOff || first.file != last {
                    // Less than there should be is no substitute. But what a killed writer left at the very end was never more.
                    throw CommandFailure(description: "\(first); revisions up to \(plan.reach) can be restored: --revision \(plan.reach)")
                }
                if let stranded = plan.stranded {
                    throw CommandFailure(
                        description: "\(target.title) lacks revisions \(plan.reach + 1) to \(stranded.revision - 1), "
                            + "so the later ones cannot be restored. Earlier ones can: --revision \(plan.reach)")
                }
                if broken.isEmpty { (reach, last) = (plan.reach, plan.deltas.last?.description) }
                let file = try AtomicFile(path)
                if let earlier = try planBeforeAccountsChanged(plan, names, target, stop) {
                    let outcome = try Restore(earlier, from: target, coding: coding).write(to: file, stop, progress)
                    if outcome.accounts == .ofRevision { return (file, earlier, outcome, broken) }
                    guard truncate(file.temporaryPath, 0) == 0 else { throw FileFailure(path: path, number: errno) }
                }
                let outcome = try Restore(plan, from: target, coding: coding).write(to: file, stop, progress)
                return (file, plan, outcome, broken.filter { $0.cause != .gone })
            } catch let fault as BrokenFile {
                guard [.cutOff, .damaged, .otherFile, .gone].contains(fault.cause), !broken.contains(where: { $0.file == fault.file }) else { throw broken.first ?? fault }
                broken.append(fault)
            } catch let failure as CommandFailure { throw broken.first ?? failure }
        }
    }

    /// The accounts may have changed before the wanted revision was written, or after it. Only its delta knows.
    /// - Returns: nil unless the plan is an extra backup of that very revision, and deltas lead there too.
    private static func planBeforeAccountsChanged(
        _ plan: Catalogue.Plan, _ names: [String], _ target: any BackupTarget, _ stop: StopSign
    ) throws -> Catalogue.Plan? {
        guard plan.point == .revision(plan.full.revision),
            try BackupNote.read(plan.full, from: target, stop).isExtra == true
        else { return nil }
        let others = Catalogue(names: names.filter { BackupName($0)?.content != plan.full.content })
        let earlier = try? others.plan(for: plan.point, timeline: plan.full.timeline.description, in: target.title)
        return earlier?.deltas.isEmpty == false ? earlier : nil
    }

    /// - Parameter path: the new file. It has its name when it is whole and durable.
    package func run(to path: String, _ stop: StopSign, progress: @escaping (SnapshotProgress) -> Void = { _ in }) throws -> Outcome {
        let file = try AtomicFile(path)
        let outcome = try write(to: file, stop, progress)
        try file.commit()
        return outcome
    }

    private func write(
        to file: AtomicFile, _ stop: StopSign, _ progress: @escaping (SnapshotProgress) -> Void
    ) throws -> Outcome {
        // The full backup is only needed here, so it never gets a name.
        let full = try AtomicFile(file.temporaryPath + ".base", temporaryPath: file.path + ".base.part")
        defer { full.discard() }
        let (base, part) = (full.temporaryPath, file.temporaryPath)
        func told(_ progressed: SnapshotProgress) throws {
            try stop.check()
            progress(progressed)
        }
        try Restore.fetch(plan.full, from: target, coding, to: base, stop)
        var limit: Int64?
        if case .revision(let revision) = plan.point { limit = revision }
        let advance = try SnapshotAdvance(base: base, through: limit.map { Revision($0) }, to: part, progress: told)
        guard advance.baseRevision.rawValue == plan.full.revision else {
            throw BrokenFile(.otherFile, "\(plan.full)", "is another file: it has revision \(advance.baseRevision.rawValue)")
        }
        let saved = try AccountsVersion(ofSnapshot: base)
        var changes = Changes(base: plan.full.revision, saved, limit: limit, point: plan.point)
        if advance.revision < advance.baseRevision { changes.accounts = .unrecorded }
        changes.until = plan.full.at
        var isComplete = false
        for name in plan.deltas where !isComplete {
            try stop.check()
            // To its end, also when no more is wanted: only there its checksum tells whether all before was right.
            try coding.get(
                name, from: target, stop,
                into: Delta.Reader(name) { delta in if !isComplete { isComplete = try !changes.take(delta, name, into: advance) } })
        }
        if let limit, advance.revision.rawValue != limit {
            throw BrokenFile(.damaged, "\(plan.deltas.last ?? plan.full)", "ends at revision \(advance.revision.rawValue): revision \(limit) is not in it")
        }
        if changes.next == nil, advance.revision.rawValue == plan.reach, let quiet = plan.quietUntil,
            try plan.laterFull.flatMap({ try BackupNote.read($0, from: target, stop).accounts }) ?? saved == saved
        {
            changes.until = max(changes.until, quiet)
        }
        let leases = Set(changes.leased.values)
        let bytes = try advance.finish(
            leases: leases.map {
                LeaseRecord(
                    id: LeaseID($0), grantedTTLSeconds: changes.granted[$0] ?? TransferRecord.unknownLeaseSeconds)
            })
        return Outcome(
            revision: advance.revision.rawValue, bytes: bytes, lastChange: changes.last, nextChange: changes.next, until: changes.until,
            unknownLeases: advance.addedLeases.count { changes.granted[$0.rawValue] == nil },
            accounts: changes.accounts)
    }

    /// A full backup as the snapshot that it was, checked against its note and its own checksum.
    static func fetch(_ name: BackupName, from target: any BackupTarget, _ coding: FileCoding, to path: String, _ stop: StopSign) throws {
        let file = try FileSink(path, replaces: true)
        let note = try BackupNote.read(name, from: target, stop)
        let stored = try coding.get(name, from: target, stop, into: file)
        guard stored.sha256 == note.sha256 else {
            throw BrokenFile(.otherFile, "\(name)", "is not the file that was written: it has the sha256 \(stored.sha256), its note says \(note.sha256)")
        }
        do { _ = try SnapshotSummary.read(path, verifiesHash: true) { _ in try stop.check() } } catch let fault as SnapshotError {
            throw BrokenFile(.damaged, "\(name)", "holds no whole snapshot: \(fault)")
        }
    }

    /// Which changes of the deltas belong to the point.
    private struct Changes {
        var reach: Int64
        let limit: Int64?
        let point: RestorePoint
        var sub: UInt32 = 0
        var last: Moment?
        var next: (since: Moment, at: Moment)?
        var until = Moment(milliseconds: 0)
        /// Keys that were put with a lease and are still there, with it.
        var leased: [[UInt8]: Int64] = [:]
        /// Seconds, by lease, as far as is known.
        var granted: [Int64: Int64] = [:]

        /// Of the full backup.
        let saved: AccountsVersion
        var accounts = Accounts.ofRevision

        init(base: Int64, _ saved: AccountsVersion, limit: Int64?, point: RestorePoint) {
            (reach, self.saved, self.limit, self.point) = (base, saved, limit, point)
        }

        /// The version only rises, so a change that has that of the full backup proves it for all earlier ones.
        private mutating func note(_ reported: AccountsVersion?, after revision: Int64) {
            if reported == saved {
                accounts = .ofRevision
            } else if case .outdated = accounts {
                return
            } else {
                accounts = reported == nil ? .unrecorded : .outdated(after: revision)
            }
        }

        /// False: what follows is not wanted.
        mutating func take(_ delta: Delta, _ name: BackupName, into snapshot: SnapshotAdvance) throws -> Bool {
            guard delta.from <= reach + 1 else { throw BrokenFile(.otherFile, "\(name)", "begins at revision \(delta.from), but the one before it ends at \(reach)") }
            for lease in delta.leases { granted[lease.id.rawValue] = lease.grantedTTLSeconds }
            for arrival in delta.arrivals {
                guard let end = arrival.changes.last?.revision, end > reach else { continue }
                if case .time(let moment) = point, arrival.at > moment {
                    next = (arrival.since, arrival.at)
                    until = max(until, min(arrival.since, moment))
                    return false
                }
                for change in arrival.changes where change.revision > snapshot.baseRevision.rawValue && change.revision > reach {
                    if let limit, change.revision > limit {
                        next = (arrival.since, arrival.at)
                        return false
                    }
                    note(arrival.accounts, after: change.revision - 1)
                    sub = change.revision == snapshot.revision.rawValue ? sub + 1 : 0
                    try snapshot.add(main: change.revision, sub: sub, isDeletion: change.isDeletion, value: change.stored)
                    last = arrival.at
                    if change.lease != 0 { leased[change.key] = change.lease } else if !leased.isEmpty { leased[change.key] = nil }
                }
                reach = min(end, limit ?? end)
                until = max(until, arrival.at)
            }
            reach = max(reach, min(delta.through, limit ?? delta.through))
            until = max(until, delta.until)
            return limit.map { reach < $0 } ?? true
        }
    }
}
