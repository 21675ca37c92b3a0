import Base
import QuarterdeckModel
import QuarterdeckPlatform
import Replica
import Store

/// The findings of a rescue, and how far they can be trusted. Each doubt is a problem, which makes it partial.
package struct RescueReport: Sendable {
    package enum Authentication: String, Sendable {
        case enabled, disabled
        /// The member may have had it enabled, so the result has it enabled, with a new root.
        case lost
    }

    package internal(set) var notice: RescueNotice
    /// Whole sentences that do not make the result partial.
    package private(set) var notes: [String] = []
    package let engine: MemberDirectory.Engine
    /// As the database lists them.
    package let members: [Member]
    package let isOnlyVoter: Bool
    package private(set) var authentication = Authentication.disabled
    /// Only if the authentication is lost.
    package internal(set) var rootPassword: String?
    package private(set) var compactRevision = Revision.zero
    package private(set) var keys = 0
    /// The doubtful keys that the result does not have.
    package internal(set) var absentDoubtfulKeys = 0
    package let leases: Int
    package let users: Int
    /// The requests of the log that were replayed, also those that the database had already.
    package let appliedEntries: Int
    package private(set) var uncommittedEntries = 0

    init(_ directory: MemberDirectory, _ plan: RescuePlan, _ trial: Trial) throws {
        let replay = trial.replay
        notice = RescueNotice(revision: replay.store.revision)
        engine = directory.engine
        members = plan.newest.members
        isOnlyVoter = replay.isOnlyVoter
        leases = replay.leaseCount
        users = replay.auth.userNames.count
        appliedEntries = replay.appliedEntries
        judgeFiles(directory, plan)
        judgeStart(plan, replay)
        try judgeNames(replay)
        judgeLeases(replay)
        try judgeContradictions(plan, trial)
        try judgeReplay(plan, replay)
        let firstOpen: Revision? = try judgeOpenCases(plan, trial)
        try judgeEnd(directory, plan, trial, firstOpen: firstOpen)
        judgeUsers(replay)
        if engine == .etcd, !replay.start.ids.isEmpty {
            notes.append("etcd's database does not have checksums, so damage inside of an old value cannot be found.")
        }
    }

    mutating func count(in store: KeyValueStore) {
        notice.revision = store.revision
        compactRevision = max(.zero, store.compactRevision)
        keys = store.keyCount
    }

    /// Loose pages have revisions that the log does not have, and they were added to `tables`.
    mutating func noteLaterRecords(after revision: Revision, in tables: RescuedTables, _ commit: Commit) throws {
        let gaps = tables.ids(from: revision.next).lazy.map { tables[$0].position }.gaps(above: revision)
        notice.lost.removeAll { $0.to == nil }
        notice.lost += gaps.map { .init(from: $0.lowerBound, to: $0.upperBound) }
        let end: Revision? = try tables.ids.last.map { try judgeLastRecord($0, in: tables, commit) }
        notice.lost.append(.init(from: end ?? revision.next, to: nil))
        if let gap = gaps.last { notice.doubts.insert(.first...gap.upperBound) }
        try doubtChanges(from: revision.next, in: tables)
    }

    /// A page can end inside of a transaction, and a lost page after it may have had the rest.
    /// - Returns: the revision at which the lost end begins.
    private mutating func judgeLastRecord(
        _ id: Record.ID, in tables: RescuedTables, _ commit: Commit
    ) throws -> Revision {
        let revision: Revision = tables[id].position.revision
        guard !commit.provesEnd(after: id), notice.lost.last?.to != revision else { return revision.next }
        try doubtChanges(from: revision, in: tables)
        return revision
    }

    private mutating func problem(_ text: String) { notice.problems.append(text) }

    private mutating func doubtChanges(from revision: Revision, in tables: RescuedTables) throws {
        notice.doubts.insert(revision...max(revision, .limit))
        for id in tables.ids(from: revision) where tables[id].isTombstone {
            notice.doubts.keys.insert(try tables.key(of: id))
        }
    }

    /// A guess is not doubtful if the database has the very record that it has made.
    private mutating func doubtGuesses(of replay: Replay) throws {
        guard let first = replay.firstGuess else { return }
        let tables = replay.tables
        var keys = replay.guessedKeys
        for id in tables.ids(from: first) {
            let (key, revision) = (try tables.key(of: id), tables[id].position.revision)
            if id >= tables.scan.records.count {
                keys[key] = max(keys[key] ?? .zero, revision)
            } else if let guessed = keys[key], guessed < revision {
                keys[key] = nil
            }
        }
        notice.doubts.keys.formUnion(keys.keys)
        try doubtSurvivors(of: replay.guessedRanges, in: replay)
    }

    /// The member may have run a deletion that the replay has skipped.
    private mutating func doubtSurvivors(of deletions: [DeleteRangeRequest: Revision], in replay: Replay) throws {
        for (deletion, revision) in deletions {
            notice.doubts.keys.formUnion(try replay.keys(in: deletion, unchangedAfter: revision))
        }
    }

    private mutating func judgeFiles(_ directory: MemberDirectory, _ plan: RescuePlan) {
        let files = plan.log.files + [plan.scan.pages?.file].compactMap(\.self)
        if directory.isInUse || files.contains(where: \.hasChanged) {
            problem("A server is using these files, so they may not fit together. Stop it, and read them again.")
        }
        for file in files where file.unreadableBytes > 0 {
            problem("The disk could not read a part of \(file.path), so values may be wrong.")
            notice.doubts.insert(.first ... .limit)
        }
        if let path = plan.scan.pages?.file.path, directory.databases.count > 1 {
            notes.append("Of \(directory.databases.count) databases, \(path) was used.")
        }
        for path in plan.log.damagedSegments { notes.append("\(path) is damaged. Its intact entries were read.") }
    }

    private mutating func judgeStart(_ plan: RescuePlan, _ replay: Replay) {
        let start = replay.start
        if start.isExact, replay.lostEntries.isEmpty {
            guard !plan.newest.isWhole() else { return }
            return notes.append("The database is damaged or missing. The log and older pages have replaced it.")
        }
        if plan.scan.records.isEmpty {
            problem("The database is missing or empty, and the log does not have all entries since the first.")
        } else if start.isPatched {
            problem("Some pages of the database are lost. Keys may be missing, and deleted keys may be back.")
        }
        notice.doubts.keys.formUnion(start.patch.map(\.key))
        for range in start.lost {
            notice.lost.append(.init(from: range.lowerBound, to: range.upperBound))
            // A finished compaction leaves one record of each key, so a loss there does not hide a later change.
            let isCompacted = start.commit.isCompactionFinished && range.upperBound <= start.commit.compacted
            notice.doubts.insert(isCompacted ? range : .first...range.upperBound)
        }
        if start.commit.damagedTables.contains(.lease) {
            problem("Leases are lost. Those that keys name were granted again, for one hour.")
        }
        if start.commit.damagedTables.contains(.alarm) { problem("The alarms are lost.") }
    }

    /// Any older key may be the one that an orphan has changed. In a patched start, the lost pages explain orphans.
    private mutating func judgeNames(_ replay: Replay) throws {
        let tables = replay.tables
        notice.doubts.keys.formUnion(try replay.start.repeatedCreations(in: tables.scan).map(tables.key))
        let orphans = replay.start.isPatched ? [] : replay.start.orphans(in: tables.scan)
        guard let last = orphans.last.map({ tables[$0].position.revision }) else { return }
        problem(
            "Revision \(Format.count(last)) changes a key that did not exist. The name of a key may be damaged, so an "
                + "older key may be outdated or deleted.")
        notice.doubts.insert(.first...last)
        notice.doubts.keys.formUnion(try orphans.map(tables.key))
    }

    /// A lease ends together with its keys. If only its end was stored, any write of that commit may be lost.
    private mutating func judgeLeases(_ replay: Replay) {
        guard replay.start.isExact, replay.lostEntries.isEmpty else { return }
        var count: Int64 = 0
        replay.store.forEachLeasedKey { _, lease in count += replay.hasLease(lease) ? 0 : 1 }
        guard count > 0 else { return }
        problem("The database has \(Format.plural(count, "key")) whose lease is gone, so other writes may be lost.")
        notice.doubts.insert(.first ... .limit)
    }

    private mutating func judgeContradictions(_ plan: RescuePlan, _ trial: Trial) throws {
        let (replay, tables) = (trial.replay, trial.replay.tables)
        if !trial.differingKeys.isEmpty {
            problem("The database contradicts the log about \(Format.plural(Int64(trial.differingKeys.count), "key")).")
            notice.doubts.keys.formUnion(trial.differingKeys)
        }
        if trial.hasStaleRecords {
            problem("The database has records that a compaction had removed, so deleted keys may be back.")
            notice.doubts.insert(.first...replay.start.commit.compacted)
        }
        if trial.followsContradiction || !plan.isLogOfDatabase {
            problem("The log does not lead to this database. One of them may belong to another member or time.")
            notice.doubts.insert(.first ... .limit)
        }
        if let revision = plan.revisionBeforeRepeats {
            problem("The database has some writes twice. A server has started on damaged data and repeated its log.")
            for id in trial.later { notice.doubts.keys.insert(try tables.key(of: id)) }
            try doubtChanges(from: revision.next, in: tables)
        }
        if replay.firstGuess != nil {
            // The guess has missed these changes.
            for id in trial.conflicts + trial.later { notice.doubts.keys.insert(try tables.key(of: id)) }
            // After a fork, a record that confirms a guess may be of the wrong branch.
            if let fork = trial.conflicts.first(where: plan.scan.isAtFork) {
                try doubtChanges(from: tables[fork].position.revision, in: tables)
            }
        }
        guard let first = trial.conflicts.first.map({ tables[$0].position.revision }), replay.firstGuess == nil else {
            return
        }
        problem(
            "The files have two versions of revision \(Format.count(first)). A server may have started on damaged data."
        )
        for id in trial.conflicts { notice.doubts.keys.insert(try tables.key(of: id)) }
        // Only a replay from before the fork is sure to follow the right branch. A start that contradicts the
        // log is damaged itself, also in keys that the audit cannot judge.
        let isInStart = replay.start.ids.last.map { tables[$0].position.revision >= first } ?? false
        let isStartWrong: Bool = !trial.differingKeys.isEmpty
        if isStartWrong { notice.lost.insert(.init(from: .first, to: first), at: 0) }
        try doubtChanges(from: isInStart || isStartWrong ? .first : first, in: tables)
    }

    private mutating func judgeReplay(_ plan: RescuePlan, _ replay: Replay) throws {
        if let entries = replay.lostEntries.first, let revision = replay.revisionAtLoss {
            let more = replay.lostEntries.count > 1 ? ", and more" : ""
            problem(
                "The log lacks entries \(Format.count(entries.lowerBound.rawValue)) to "
                    + "\(Format.count(entries.upperBound.rawValue))\(more). Later entries were applied as a guess.")
            notice.doubts.insert(.first ... .limit)
            notice.lost.append(.init(from: min(revision.next, replay.firstGuess ?? .limit), to: nil))
        }
        try doubtGuesses(of: replay)
        guard !isOnlyVoter else { return }
        notes.append("If the cluster has other members, they may have later writes than this one.")
        if plan.log.mayBeReplacedThrough > max(replay.start.index, plan.newest.applied.index) {
            problem("A new leader may have replaced entries in the damaged part of the log.")
            notice.doubts.insert(plan.newest.revision.next...max(plan.newest.revision.next, .limit))
        }
        guard let (entries, first) = replay.uncommitted else { return }
        uncommittedEntries = entries
        let count = entries == 1 ? "1 entry is" : "\(Format.count(entries)) entries are"
        problem(
            "\(count) not known to be committed. The cluster may have acknowledged or dropped the writes after "
                + "revision \(Format.count(first.previous)).")
        try doubtChanges(from: first, in: replay.tables)
    }

    /// If the database agrees with a later revision, an entry has gone as in the replay.
    /// - Returns: the first revision whose number may differ from the member's.
    private mutating func judgeOpenCases(_ plan: RescuePlan, _ trial: Trial) throws -> Revision? {
        let tables = trial.replay.tables
        let open = trial.replay.openCases.filter {
            (trial.isReleaseOpen || $0.leniency.isEmpty) && $0.revision >= tables.confirmedThrough
                && ($0.index > plan.newest.applied.index || !plan.isNewestSound || trial.outrunsDatabase)
        }
        guard let first = open.first else { return nil }
        problem(
            "Some releases of etcd refuse entry \(Format.count(first.index.rawValue)) and others apply it. "
                + "The files do not show which one ran: check the doubtful keys.")
        notice.doubts.keys.formUnion(open.flatMap(\.keys) + trial.keysOfOtherReleases)
        let deletions = open.flatMap { entry in entry.ranges.map { ($0, entry.revision) } }
        try doubtSurvivors(of: Dictionary(deletions) { $1 }, in: trial.replay)
        try doubtChanges(from: first.revision.next, in: tables)
        return first.revision.next
    }

    private mutating func judgeEnd(
        _ directory: MemberDirectory, _ plan: RescuePlan, _ trial: Trial, firstOpen: Revision?
    ) throws {
        let (log, applied) = (plan.log, plan.newest.applied.index)
        if log.files.isEmpty {
            problem(
                "The log is missing, and with it the last writes. If it is elsewhere, give its path with --wal-dir."
            )
        } else if log.isEndLost || max(log.last, applied) < log.reach || log.reach < applied || trial.endsBeforeRecords
        {
            problem("The end of the log is torn or lost. Writes that were acknowledged there may be missing.")
        } else {
            return
        }
        guard notice.lost.last?.to != nil || notice.lost.isEmpty else { return }
        let (start, tables) = (trial.replay.start, trial.replay.tables)
        var end: Revision = notice.revision.next
        // A replay makes whole revisions.
        if let last = start.ids.last, tables[last].position.revision == notice.revision {
            end = try judgeLastRecord(last, in: tables, start.commit)
        }
        // If the replay has applied more than the member, a lost write may have a revision that the result has too.
        notice.lost.append(.init(from: min(end, firstOpen ?? .limit), to: nil))
    }

    private mutating func judgeUsers(_ replay: Replay) {
        let commit = replay.start.commit
        let isDamaged = !commit.damagedTables.isDisjoint(with: Commit.authTables.keys)
        if replay.auth.isEnabled, replay.auth.user(.root)?.roles.contains(.root) == true {
            authentication = .enabled
            if isDamaged { problem("Some users or roles are lost. Authentication stays enabled.") }
        } else if isDamaged || replay.auth.isEnabled
            || !replay.lostEntries.isEmpty && (replay.hasSeenUser || commit.applied.index == .zero)
        {
            authentication = .lost
            problem("Users and roles are lost. Authentication may have been on, so it is on, with a new user root.")
        }
        if (try? replay.tables.hasAlarm()) == true {
            notes.append("An alarm is active. After the restore, `etcdctl alarm list` shows it.")
        }
    }
}
