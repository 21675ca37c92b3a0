import Base
import QuarterdeckAuth
import Store

/// Fills the holes of a starting point from the log. A replay cannot go back across a compaction or a change of users,
/// because the state before it is gone. So this follows each key by itself, and takes the revisions of the entries from
/// the anchors around them.
struct LogPatch {
    /// The last change of a key that the starting point lacks. It is a guess.
    struct Change {
        var key: [UInt8]
        /// The entry with its put. nil: the key was deleted.
        var index: LogIndex?
        /// It has one of these revisions.
        var revisions: ClosedRange<Revision>
    }

    private let replay: Replay
    private let snapshot: StoreSnapshot
    private let revocations: [LeaseID: LogIndex]
    private var changes: [[UInt8]: Change] = [:]
    /// The pages had the records of these changes. If the starting point does not, a compaction has removed them.
    private var anchored: Set<LogIndex> = []

    /// - Parameter replay: has not run.
    static func changes(before replay: Replay, _ plan: RescuePlan) throws -> [Change] {
        var patch = LogPatch(replay: replay, snapshot: replay.store.snapshot(), revocations: plan.survey.revocations)
        var anchors = plan.survey.anchors[...]
        var previous: LogSurvey.Anchor?
        var writes = 0
        for index in plan.log.indexes(after: plan.survey.start).prefix(while: { $0 <= replay.start.index }) {
            guard let request = plan.log.request(at: index) else { continue }
            if case .revoke = request.effect { writes += 1 }
            guard case .write(let write) = request.effect else { continue }
            writes += 1
            while let anchor = anchors.first, anchor.index < index { previous = anchors.removeFirst() }
            guard let next = anchors.first, let revisions = revisions(of: writes, previous, next) else { continue }
            if next.index == index { patch.anchored.insert(index) }
            try patch.take(write, by: request.command?.caller, at: index, revisions)
        }
        try patch.deleteKeysWithoutLease()
        return try patch.changes.values.filter(patch.isNeeded).sorted { Key($0.key) < Key($1.key) }
    }

    /// Each write makes one revision or none. nil: none is left for this one, so it has failed.
    private static func revisions(
        of write: Int, _ previous: LogSurvey.Anchor?, _ next: LogSurvey.Anchor
    ) -> ClosedRange<Revision>? {
        guard write < next.writes else { return next.revision...next.revision }
        let before = previous?.revision ?? .first
        let lowest = max(before.next, Revision(next.revision.rawValue - Int64(next.writes - write)))
        let reached = previous.map { Revision(before.rawValue + Int64(write - $0.writes)) }
        let highest = min(next.revision.previous, reached ?? .limit)
        return lowest <= highest ? lowest...highest : nil
    }

    private mutating func take(
        _ write: TxnRequest, by caller: Caller?, at index: LogIndex, _ revisions: ClosedRange<Revision>
    ) throws {
        // A write without a user was made while authentication was off. The others are judged by the rights of today.
        let then = caller.map { Caller(user: $0.user, revision: replay.auth.revision) }
        let isPermitted = caller?.user.isEmpty != false || replay.auth.permits(write, by: then)
        let isPossible = isPermitted && !write.success.contains { lacksLease($0, at: index) }
        guard try anchored.contains(index) || isPossible && write.compare.allSatisfy(holds) else { return }
        for operation in write.success {
            var change = Change(key: [], index: nil, revisions: revisions)
            switch operation {
            case .put(let put) where put.lease == .none || replay.hasLease(put.lease):
                (change.key, change.index) = (put.key, index)
            // Its lease has ended since.
            case .put(let put) where replay.tables.scan.leases[put.lease] != nil: change.key = put.key
            case .deleteRange(let deletion) where deletion.rangeEnd.isEmpty: change.key = deletion.key
            case .deleteRange(let deletion):
                try delete(deletion, at: revisions)
                continue
            default: continue
            }
            if try storedRevision(of: change.key) ?? .zero < revisions.lowerBound { changes[change.key] = change }
        }
    }

    /// A lease that is gone now, and that no later entry revokes, was gone then too. The whole write has failed.
    private func lacksLease(_ operation: RequestOp, at index: LogIndex) -> Bool {
        guard case .put(let put) = operation, put.lease != .none, !replay.hasLease(put.lease) else { return false }
        return revocations[put.lease, default: .zero] < index
    }

    private mutating func delete(_ deletion: DeleteRangeRequest, at revisions: ClosedRange<Revision>) throws {
        let stored = try replay.keys(in: deletion, unchangedAfter: revisions.lowerBound.previous)
        for key in stored + changes.keys.filter({ deletion.range.contains(Key($0)) }) {
            changes[key] = Change(key: key, index: nil, revisions: revisions)
        }
    }

    /// The keys of a lease that has ended were deleted with it.
    private mutating func deleteKeysWithoutLease() throws {
        var keys: [[UInt8]] = []
        replay.store.forEachLeasedKey { key, lease in if !replay.hasLease(lease) { keys.append(key.bytes) } }
        for key in keys where changes[key] == nil {
            guard let stored = try storedRevision(of: key), let last = replay.start.lost.last?.upperBound,
                stored <= last
            else { continue }
            changes[key] = Change(key: key, index: nil, revisions: stored...last)
        }
    }

    /// Knows the two guards that most clients use: a key is absent, or has not changed.
    private func holds(_ compare: Compare) throws -> Bool {
        let change = changes[compare.key]
        let stored = try storedRevision(of: compare.key)
        if compare.requiresAbsence(of: compare.key) { return change.map { $0.index == nil } ?? (stored == nil) }
        guard compare.target == .modRevision, compare.result == .equal, compare.rangeEnd.isEmpty,
            case .modRevision(let seen) = compare.operand
        else { return false }
        if let change { return change.index != nil && change.revisions.contains(Revision(seen)) }
        return stored == Revision(seen) || stored ?? .zero < Revision(seen) && isLost(Revision(seen)...Revision(seen))
    }

    private func isNeeded(_ change: Change) throws -> Bool {
        guard let index = change.index else {
            // A deletion leaves a tombstone. Unless that is lost or compacted, the member has refused the deletion.
            guard let stored = try storedRevision(of: change.key) else { return false }
            let mayBeCompacted = change.revisions.lowerBound <= replay.start.commit.compacted
            return isLost(change.revisions) || mayBeCompacted && isLost(stored...stored)
        }
        return isLost(change.revisions) && !anchored.contains(index)
    }

    private func isLost(_ revisions: ClosedRange<Revision>) -> Bool {
        replay.start.lost.contains { $0.overlaps(revisions) }
    }

    private func storedRevision(of key: [UInt8]) throws -> Revision? {
        let request = RangeRequest(key: key, keysOnly: true)
        return key.isEmpty ? nil : try snapshot.range(request, reader: replay.tables).kvs.keyValues.first?.modRevision
    }
}

extension LogPatch.Change {
    /// A row of the key table. Its place in the revision is one that no transaction reaches.
    /// - Parameter number: differs for each change.
    func row(number: Int, _ log: SalvagedLog) -> Commit.Row? {
        let revision = revisions.lowerBound
        let place = Table.revisionKey(main: revision.rawValue, sub: 1 << 30 + UInt32(number), isTombstone: index == nil)
        guard let index else { return (place, KeyValue(key: key).encoded()) }
        guard case .write(let write) = log.request(at: index)?.effect,
            let put = write.puts.first(where: { $0.key == key }), !put.ignoreValue
        else { return nil }
        let value = encodeKeyValue(
            key: key, createRevision: revision, modRevision: revision, version: 1, value: put.value, lease: put.lease)
        return (place, value)
    }
}
