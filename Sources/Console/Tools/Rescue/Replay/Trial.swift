import Base
import Store

/// A replay from one starting point, compared with all records of the database.
struct Trial {
    let replay: Replay
    /// Keys of the starting point that contradict the log.
    let differingKeys: Set<[UInt8]>
    /// The starting point has records that its compaction had removed.
    let hasStaleRecords: Bool
    /// Records of the database for which the result has another change, or none.
    private(set) var conflicts: [Record.ID] = []
    /// Records of the database after the end of the result.
    let later: Range<Record.ID>
    /// At the index of a database that looks sound, the replay has more revisions. Either a write of that database is
    /// lost, or the member has refused an entry that the replay has applied.
    let outrunsDatabase: Bool
    /// An earlier trial has contradicted a database that looks sound, and nothing explains it.
    private(set) var followsContradiction = false
    /// Another release of etcd would give another result, and the database does not rule that out.
    private(set) var isReleaseOpen = false
    /// The keys that such a release would have changed at the end.
    private(set) var keysOfOtherReleases: [[UInt8]] = []
    /// A server has applied entries twice, so the records may continue after the end of a correct replay.
    private let hasRepeats: Bool

    /// The pages continue where the log ends.
    var endsBeforeRecords: Bool { !later.isEmpty && conflicts.isEmpty && replay.firstGuess == nil && !hasRepeats }
    /// The replay has guessed wrongly, and has fewer revisions than the pages.
    private var hasStrayed: Bool { !later.isEmpty && !conflicts.isEmpty && replay.firstGuess != nil && !hasRepeats }
    private var disagreements: Int { conflicts.count + later.count }
    /// The lower one fits the database better.
    private var misfit: (Int, Int) { (disagreements, outrunsDatabase ? 1 : 0) }
    /// The member may have applied an entry that the replay has refused.
    private var mayBeTooStrict: Bool {
        replay.mayHaveRefusedWrongly || replay.openCases.contains { $0.leniency != .inTransactions }
    }

    /// Tries the exact starts in turn, and then the last resort.
    static func best(of plan: RescuePlan) throws -> Trial {
        var isContradicted = false
        for start in plan.exactStarts.lazy.compactMap({ $0() }) {
            var trial = try Trial(forAnyRelease: start, plan)
            trial.followsContradiction = isContradicted
            guard trial.isRefuted(by: plan) else { return try trial.orLoosePages(plan) }
            if !trial.mayBeTooStrict, plan.isNewestSound { isContradicted = true }
        }
        var trial = try Trial(patching: plan.lastResort(), plan)
        if trial.hasStrayed {
            // The record whose absence has discredited the tree may only lie in a hole.
            let start = StartingPoint(patching: plan.newest, isCredible: true, plan.scan, plan.survey)
            let trusting = try Trial(patching: start, plan)
            if trusting.misfit < trial.misfit { trial = trusting }
        }
        trial.followsContradiction = isContradicted
        return try trial.orLoosePages(plan)
    }

    /// A server that starts on a torn commit can continue from a nearly empty tree, which then looks sound. It leaves
    /// two versions of some revisions, and most keys are only in loose pages.
    private func orLoosePages(_ plan: RescuePlan) throws -> Trial {
        guard !conflicts.isEmpty, replay.start.index > .zero else { return self }
        let start = StartingPoint(patching: plan.newest, isCredible: false, plan.scan, plan.survey)
        guard start.ids.count > 2 * replay.start.ids.count else { return self }
        let loose = try Trial(patching: start, plan)
        return loose.replay.store.keyCount > 2 * replay.store.keyCount ? loose : self
    }

    private init(patching start: StartingPoint, _ plan: RescuePlan) throws {
        var start = start
        if !start.lost.isEmpty { start.patch = try LogPatch.changes(before: Replay(start, [], plan), plan) }
        try self.init(forAnyRelease: start, plan)
    }

    /// A lost write makes a database shorter than the replay. So if the replay is the shorter one, its start or its
    /// rules were wrong.
    private func isRefuted(by plan: RescuePlan) -> Bool {
        // A damaged tree may be too short to show it.
        if replay.mayHaveRefusedWrongly, !conflicts.isEmpty, !plan.isNewestSound { return true }
        if hasRepeats { return false }
        let isShorter = replay.revisionAtNewest ?? replay.store.revision < plan.newest.newest
        guard endsBeforeRecords else { return isShorter && disagreements > 0 && plan.isNewestCredible }
        return plan.endsFarBeforeRecords(replay.store.revision) || isShorter && plan.isNewestSound
    }

    /// If the log has entries on which etcd's releases differ, the database decides between their rules.
    private init(forAnyRelease start: StartingPoint, _ plan: RescuePlan) throws {
        try self.init(Replay(start, plan.likelyLeniency, plan), plan)
        let met = replay.openCases.reduce([] as Leniency) { $0.union($1.leniency) }
        for variant in [.inTransactions, .underAlarm, [.inTransactions, .underAlarm]] as [Leniency]
        where met.isSuperset(of: variant) {
            let other = try Trial(Replay(start, plan.likelyLeniency.symmetricDifference(variant), plan), plan)
            if other.misfit < misfit {
                self = other
            } else if other.misfit == misfit, !other.replay.tables.hasSameRecords(as: replay.tables) {
                isReleaseOpen = true
                let tables = other.replay.tables
                keysOfOtherReleases += try tables.ids(from: tables.confirmedThrough.next).map(tables.key)
            }
        }
    }

    private init(_ replay: Replay, _ plan: RescuePlan) throws {
        self.replay = replay
        hasRepeats = plan.revisionBeforeRepeats != nil
        differingKeys = try StartAudit.differingKeys(before: replay, plan, plan.meter)
        hasStaleRecords = try !replay.start.isPatched && Self.hasStaleRecords(replay)
        try replay.run(plan.meter)
        outrunsDatabase = plan.isNewestSound && replay.revisionAtNewest ?? .zero > plan.newest.revision
        later = plan.scan.firstID(from: replay.store.revision.next)..<Record.ID(plan.scan.records.count)
        findConflicts(plan.scan)
    }

    /// A finished compaction leaves one put for each key that was alive.
    private static func hasStaleRecords(_ replay: Replay) throws -> Bool {
        let (commit, tables) = (replay.start.commit, replay.tables)
        guard commit.isCompactionFinished, commit.compacted > .zero else { return false }
        let request = RangeRequest(key: [0], rangeEnd: [0], revision: commit.compacted, countOnly: true)
        let puts = tables.ids.count { tables[$0].isPut && tables[$0].position.revision <= commit.compacted }
        return try replay.store.snapshot().range(request, reader: tables).count != puts
    }

    private mutating func findConflicts(_ scan: DatabaseScan) {
        let tables = replay.tables
        var place = 0
        for id in 0..<later.lowerBound {
            let record = scan[id]
            while place < tables.ids.count, tables[tables.ids[place]].position < record.position { place += 1 }
            guard place < tables.ids.count, case let own = tables[tables.ids[place]], own.position == record.position
            else {
                if record.position.revision > replay.start.commit.compacted { conflicts.append(id) }
                continue
            }
            // The log has checksums. If only the value differs from a replayed one, the database is wrong.
            let isRepaired =
                own.fingerprint.key == record.fingerprint.key && own.isTombstone == record.isTombstone
                && place >= replay.start.ids.count && record.fingerprint != own.fingerprint
            if tables.ids[place] != id, !isRepaired { conflicts.append(id) }
        }
    }
}
