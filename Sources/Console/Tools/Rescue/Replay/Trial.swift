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
    /// An earlier trial has contradicted a database that looks sound, and nothing explains it.
    private(set) var followsContradiction = false

    /// Tries the exact starts in turn. The result of one is rejected if a sound database has more than it.
    static func best(of plan: RescuePlan, replay: (StartingPoint) throws -> Replay, _ meter: Meter) throws -> Trial {
        var isContradicted = false
        for start in plan.exactStarts.lazy.compactMap({ $0() }) {
            var trial = try Trial(try replay(start), plan, meter)
            trial.followsContradiction = isContradicted
            let isShorter = trial.replay.store.revision < plan.newest.newest
            let isExplained = trial.replay.hasMissedLease || !trial.replay.openCases.isEmpty
            let differs = isShorter || trial.conflicts.contains(where: plan.newest.contains)
            guard differs, isShorter || isExplained, plan.isNewestSound else { return trial }
            if !isExplained { isContradicted = true }
        }
        var start = plan.lastResort()
        if start.lost.contains(where: { $0.lowerBound <= start.commit.compacted }) {
            start.patch = try LogPatch.changes(before: replay(start), plan)
        }
        var trial = try Trial(try replay(start), plan, meter)
        trial.followsContradiction = isContradicted
        return trial
    }

    private init(_ replay: Replay, _ plan: RescuePlan, _ meter: Meter) throws {
        self.replay = replay
        differingKeys = try StartAudit.differingKeys(before: replay, plan, meter)
        hasStaleRecords = try !replay.start.isPatched && Self.hasStaleRecords(replay)
        try replay.run(meter)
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
