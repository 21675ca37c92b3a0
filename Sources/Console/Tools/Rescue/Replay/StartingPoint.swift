import Algorithms
import Base
import Store

/// A state, and the place in the log from which the replay continues it.
struct StartingPoint {
    /// Supplies the small tables. They have the entries up to its index.
    let commit: Commit
    /// The keys have the entries up to this one.
    private(set) var index: LogIndex
    private(set) var ids: [Record.ID]
    private(set) var leases: [Commit.Row]
    /// The commit's leases that the replay grants again. The log's grant may be a later one that failed, because the
    /// lease existed, so these times count.
    private(set) var grantedSeconds: [LeaseID: Int64] = [:]
    /// Records of these revisions may be missing.
    private(set) var lost: [ClosedRange<Revision>] = []
    /// The tree has holes, or loose pages have added to it.
    private(set) var isPatched = false

    /// Changes in `lost` that the log still has.
    var patch: [LogPatch.Change] = []

    /// For a lease whose record is lost. It is long enough for its owner to come back.
    static let unknownLeaseSeconds: Int64 = 3_600

    var isExact: Bool { !isPatched && commit.damagedTables.isDisjoint(with: Commit.ruleTables) }

    /// A commit as it is.
    init(_ commit: Commit) {
        self.commit = commit
        index = commit.applied.index
        ids = commit.ids
        leases = commit.tables[.lease] ?? []
    }

    /// A commit without its records after the anchor. The replay makes them again, and so checks or replaces them.
    init(_ commit: Commit, rewoundTo anchor: LogSurvey.Anchor, _ scan: DatabaseScan, _ survey: LogSurvey) {
        self.init(commit)
        move(to: anchor, scan, survey)
    }

    /// A commit with loose records in its holes and behind its end.
    /// - Parameter isCredible: false: the tree is the wrong one, and its records after the compaction are left out.
    init(patching commit: Commit, isCredible: Bool, _ scan: DatabaseScan, _ survey: LogSurvey) {
        self.init(commit)
        let holes = isCredible ? commit.holes : [Revision.first...Revision.limit]
        fill(holes + [commit.revision.next...max(commit.revision.next, .limit)], isCredible: isCredible, scan)
        isPatched = !holes.isEmpty || ids.count > commit.ids.count
        // Across a hole, a replay is a guess. So it starts as late as it can, but before the gaps that it can close.
        let anchors = survey.anchors.filter { $0.revision >= commit.compacted && contains($0.id) }
        if let last = anchors.last, survey.end >= index {
            let rules = survey.lastRuleChange(through: index)
            let first = anchors.first { $0.index >= rules } ?? last
            let end = ids.last.map { scan[$0].position.revision.next } ?? .limit
            let gap = gaps(scan, survey).first { $0.lowerBound > first.revision }?.lowerBound ?? end
            // The page that is lost there may begin with the last changes of the revision before it.
            let whole = isPatched ? gap.previous : gap
            move(to: anchors.last { $0.revision < max(whole, first.revision.next) } ?? last, scan, survey)
        }
        let compacted = holes.filter { $0.lowerBound <= commit.compacted }
        lost = compacted.map { $0.lowerBound...min($0.upperBound, commit.compacted) }.merged() + gaps(scan, survey)
        if commit.damagedTables.contains(.lease) {
            let logged = survey.leases(after: index, scan)
            set(scan.leases.mapValues { _ in true }.merging(logged) { $1 })
        }
    }

    func contains(_ id: Record.ID) -> Bool {
        let place = ids.partitioningIndex { $0 >= id }
        return place < ids.count && ids[place] == id
    }

    /// The updates and deletions of keys that did not exist. A sound history does not have any, so a key's name is
    /// damaged, in that record or in an earlier one.
    func orphans(in scan: DatabaseScan) -> [Record.ID] {
        // The number of live keys with each checksum. A collision can hide an orphan, but cannot make one.
        var live: [UInt32: Int32] = [:]
        var orphans: [Record.ID] = []
        for id in ids where !scan[id].isMark {
            let record = scan[id]
            let key = record.fingerprint.key
            if record.isCreation || record.position.revision <= commit.compacted {
                if record.isPut { live[key, default: 0] += 1 }
            } else if let count = live[key] {
                if record.isTombstone { live[key] = count > 1 ? count - 1 : nil }
            } else {
                orphans.append(id)
                if record.isPut { live[key] = 1 }
            }
        }
        return orphans
    }

    /// The creations that follow a put of their key across a loss, unless the key is deleted later. Either a deletion
    /// is lost, or a server has run without the put, and has taken an update for a creation.
    func repeatedCreations(in scan: DatabaseScan) -> [Record.ID] {
        guard !lost.isEmpty else { return [] }
        // By the checksum of the key.
        var lastPuts: [UInt32: Revision] = [:]
        var creations: [UInt32: Record.ID] = [:]
        for (place, record) in scan.records.enumerated() where !record.isMark {
            let (key, revision): (UInt32, Revision) = (record.fingerprint.key, record.position.revision)
            if record.isTombstone {
                (lastPuts[key], creations[key]) = (nil, nil)
            } else if let put = lastPuts.updateValue(revision, forKey: key), record.isCreation,
                revision > commit.compacted, lost.contains(where: { $0.overlaps(put...revision) })
            {
                creations[key] = Record.ID(place)
            }
        }
        return Array(creations.values)
    }

    /// The revisions above the compaction that lack changes, ascending.
    private func gaps(_ scan: DatabaseScan, _ survey: LogSurvey) -> [ClosedRange<Revision>] {
        let positions = ids.lazy.map { scan[$0].position }
        let cuts = positions.cuts(before: commit.missingPositions + survey.impliedPositions, above: commit.compacted)
        return (positions.gaps(above: commit.compacted) + cuts).merged()
    }

    private mutating func move(to anchor: LogSurvey.Anchor, _ scan: DatabaseScan, _ survey: LogSurvey) {
        index = anchor.index
        ids.removeSubrange(ids.partitioningIndex { scan[$0].position.revision > anchor.revision }...)
        let changed = survey.leasesChanged(between: anchor.index, commit.applied.index)
        let revoked = survey.leasesRevoked(through: commit.applied.index)
        for row in leases {
            guard
                let record = row.value.withUnsafeBytes({ raw in
                    var reader = ByteReader(raw)
                    return try? LeaseRecord.decode(&reader)
                }), changed.contains(record.id), !revoked.contains(record.id)
            else { continue }
            grantedSeconds[record.id] = record.grantedTTLSeconds
        }
        set(survey.leases(after: anchor.index, scan).filter { changed.contains($0.key) })
    }

    private mutating func set(_ exists: [LeaseID: Bool]) {
        var rows = Dictionary(leases.map { ($0.key, $0.value) }) { first, _ in first }
        for (lease, exists) in exists where lease != .none {
            var writer = ByteWriter()
            LeaseRecord(id: lease, grantedTTLSeconds: Self.unknownLeaseSeconds).encode(into: &writer)
            rows[LeaseRecord.key(lease)] = exists ? rows[LeaseRecord.key(lease)] ?? writer.bytes : nil
        }
        leases = rows.map { ($0.key, $0.value) }
    }

    /// Loose records are taken only in holes, since most others are records of deleted keys. But every deletion is
    /// taken, so that fewer of those come back.
    private mutating func fill(_ holes: [ClosedRange<Revision>], isCredible: Bool, _ scan: DatabaseScan) {
        let removed = scan.removedRecords()
        var holes = holes.sorted { $0.lowerBound < $1.lowerBound }[...]
        let firstHole = holes.first?.lowerBound ?? .limit
        ids = []
        for (place, record) in scan.records.enumerated() {
            let (id, revision) = (Record.ID(place), record.position.revision)
            while let hole = holes.first, hole.upperBound < revision { holes.removeFirst() }
            let isInTree = commit.contains(id)
            let isWanted =
                if isInTree {
                    isCredible || revision <= commit.compacted
                } else if record.isTombstone {
                    revision >= firstHole
                } else {
                    holes.first?.contains(revision) == true && !(removed[place] && revision <= commit.compacted)
                }
            guard isWanted else { continue }
            if let last = ids.last, scan[last].position == record.position {
                if isInTree == isCredible { ids[ids.count - 1] = id }
            } else {
                ids.append(id)
            }
        }
    }
}

extension [ClosedRange<Revision>] {
    /// Ascending, with one range for those that touch.
    fileprivate func merged() -> Self {
        sorted { $0.lowerBound < $1.lowerBound }.reduce(into: []) { merged, range in
            guard let last = merged.last, range.lowerBound <= last.upperBound.next else { return merged.append(range) }
            merged[merged.count - 1] = last.lowerBound...Swift.max(last.upperBound, range.upperBound)
        }
    }
}
