import Base

extension StoreSnapshot {
    /// Up to this many keys the index gives the changes of exactly those keys; for more, one walk over all revisions with a
    /// filter is cheaper than sorting theirs.
    private static let maxKeysByIndex = 256

    /// The changes of `ranges` with from <= revision <= through, whole revisions in (main, sub) order, within `limits`.
    /// The page ends before a revision that takes more than `limits.largeRevisionBytes`, also the first.
    ///
    /// Errors: `.compacted` when `from` is below the compact revision; `.internal` when the backend fails.
    func history(
        of ranges: [KeyRange], from: Revision, through: Revision, limits: WatchHistoryLimits, reader: any BackendReader
    ) throws(ServiceError) -> HistoryPage {
        let maxRevisions = limits.revisions
        precondition(maxRevisions > 0, "history of \(maxRevisions) revisions asked for")
        guard from >= compactRevision else { throw .compacted }
        let through = min(through, revision)
        guard from <= through else { return HistoryPage(events: [], next: from) }
        let set = KeyRangeSet(ranges)
        do throws(ReadFault) {
            if let changes = changesByIndex(set, from: from.rawValue, through: through.rawValue, maxRevisions: maxRevisions) {
                return try page(changes, limits: limits, reader: reader)
            }
            return try pageByScan(set, from: from, through: through, limits: limits, reader: reader)
        } catch {
            throw error.serviceError
        }
    }

    /// The encoded key-value of `key` at revision `change.main - 1`: an event's prev_kv. nil when absent or compacted.
    /// Errors: `.internal` when the backend fails.
    public func previousValue(of key: Key, before change: ChangeID, reader: any BackendReader) throws(ServiceError) -> [UInt8]? {
        let at = change.main.rawValue - 1
        guard at >= compactRevision.rawValue, let entry = index.find(key.bytes), let previous = entry.visible(at: at) else { return nil }
        do throws(ReadFault) { return try withValue(previous, reader) { [UInt8]($0) } } catch { throw error.serviceError }
    }

    /// Ascending changes of the few keys in `set`, complete up to and including `completeThrough`.
    private struct IndexedChanges {
        var changes: [StoredChange] = []
        var completeThrough: Int64
    }

    /// nil when the set holds too many keys.
    private func changesByIndex(_ set: KeyRangeSet, from: Int64, through: Int64, maxRevisions: Int) -> IndexedChanges? {
        var keys = 0
        var found = IndexedChanges(completeThrough: through)
        set.forEach { bounds in
            index.forEach(in: bounds) { _, entry in
                keys += 1
                guard keys <= StoreSnapshot.maxKeysByIndex else { return false }
                var at = entry.pointee.changeCount(through: from - 1)
                let end = entry.pointee.changeCount(through: through)
                // More than maxRevisions changes of one key are never needed: a long history is not gathered again and
                // again for each of its pages.
                let cut = min(end, at + maxRevisions)
                while at < cut {
                    found.changes.append(entry.pointee.change(at: at))
                    at += 1
                }
                if cut < end {
                    // The cut may part a revision: complete it, then nothing behind it counts.
                    let last = entry.pointee.change(at: cut - 1).main
                    while at < end, entry.pointee.change(at: at).main == last {
                        found.changes.append(entry.pointee.change(at: at))
                        at += 1
                    }
                    found.completeThrough = min(found.completeThrough, last)
                }
                return true
            }
        }
        guard keys <= StoreSnapshot.maxKeysByIndex else { return nil }
        found.changes.sort(by: <)
        return found
    }

    private func page(
        _ found: IndexedChanges, limits: WatchHistoryLimits, reader: any BackendReader
    ) throws(ReadFault) -> HistoryPage {
        var builder = PageBuilder(limits, next: Revision(found.completeThrough).next)
        for change in found.changes where change.main <= found.completeThrough {
            guard builder.admits(change) else { break }
            let event = try withValue(change, reader) { StoreEvent(change, stored: $0) }
            guard let event else { throw .malformed(change) }
            builder.add(event)
        }
        return builder.page
    }

    private func pageByScan(
        _ set: KeyRangeSet, from: Revision, through: Revision, limits: WatchHistoryLimits, reader: any BackendReader
    ) throws(ReadFault) -> HistoryPage {
        var builder = PageBuilder(limits, next: through.next)
        try scan(set, from: ChangeID(main: from, sub: 0), reader: reader, into: &builder) { change, builder in
            change.main <= through.rawValue && builder.admits(change)
        }
        return builder.page
    }

    /// The events of `range` in one revision, from `start` on, until about `bytes` of memory or work are used.
    func part(
        of range: KeyRange, from start: ChangeID, bytes: Int, reader: any BackendReader
    ) throws(ServiceError) -> WatchRevisionPart {
        var builder = PageBuilder(WatchHistoryLimits(revisions: 1, bytes: bytes), next: start.main)
        var next: Int64?
        do throws(ReadFault) {
            try scan(KeyRangeSet([range]), from: start, reader: reader, into: &builder) { change, builder in
                guard change.main == start.main.rawValue else { return false }
                if builder.work >= bytes { next = Int64(change.sub) }
                return next == nil
            }
        } catch {
            throw error.serviceError
        }
        return WatchRevisionPart(events: builder.page.events, nextSub: next)
    }

    private func scan(
        _ set: KeyRangeSet, from: ChangeID, reader: any BackendReader, into builder: inout PageBuilder,
        while continues: (StoredChange, inout PageBuilder) -> Bool
    ) throws(ReadFault) {
        var broken: StoredChange?
        try scanChanges(from: from.main.rawValue, sub: UInt32(from.sub), reader: reader) { change, _, value in
            guard continues(change, &builder) else { return false }
            // Written by etcd's --bump-revision: a revision without a key.
            if value.count == 0 { return true }
            guard let view = KeyValueView(value) else {
                broken = change
                return false
            }
            if set.contains(view.key(in: value)) {
                builder.add(StoreEvent(change, view, value))
            } else {
                builder.skip(valueBytes: value.count)
            }
            return true
        }
        if let broken { throw .malformed(broken) }
    }
}

/// Collects the events of whole revisions within the limits of a page.
private struct PageBuilder {
    /// An event in memory takes this much besides its key-value.
    private static let bytesPerEvent = 200

    private let limits: WatchHistoryLimits
    private(set) var page: HistoryPage
    /// The memory of the events, and a part of what was read and skipped, in bytes.
    private(set) var work = 0
    private var bytes = 0
    private var revisions = 0
    /// The revision that is being read, and the state before it.
    private var current: (main: Int64, events: Int, work: Int) = (-1, 0, 0)

    init(_ limits: WatchHistoryLimits, next: Revision) {
        self.limits = limits
        page = HistoryPage(events: [], next: next)
    }

    /// false: the page is complete without this change.
    mutating func admits(_ change: StoredChange) -> Bool {
        if change.main == current.main {
            guard work - current.work > limits.largeRevisionBytes else { return true }
            page.events.removeSubrange(current.events...)
            page.endsAtLargeRevision = true
        } else if revisions == 0
            || revisions < limits.revisions && bytes < limits.bytes && work < limits.largeRevisionBytes
        {
            revisions += 1
            current = (change.main, page.events.count, work)
            return true
        }
        page.next = Revision(change.main)
        return false
    }

    mutating func add(_ event: StoreEvent) {
        bytes += event.kv.count
        work += event.kv.count + PageBuilder.bytesPerEvent
        page.events.append(event)
    }

    mutating func skip(valueBytes: Int) { work += 64 + valueBytes / 4 }
}

extension ReadFault {
    static func malformed(_ change: StoredChange) -> ReadFault {
        .backend(BackendError(operation: "decode", code: 0, message: "revision \(change.main).\(change.sub) is not a key-value"))
    }
}

extension StoreEvent {
    /// nil when `raw` is not a key-value.
    fileprivate init?(_ change: StoredChange, stored raw: UnsafeRawBufferPointer) {
        guard let view = KeyValueView(raw) else { return nil }
        self.init(change, view, raw)
    }

    fileprivate init(_ change: StoredChange, _ view: KeyValueView, _ raw: UnsafeRawBufferPointer) {
        let key = Key([UInt8](view.key(in: raw)))
        if change.isTombstone {
            self = .deletion(of: key, change, previousLease: .none)
        } else {
            self.init(
                kind: .put, key: key, change: change.id, kv: [UInt8](raw), isCreate: view.createRevision == change.main,
                lease: LeaseID(view.lease))
        }
    }

    /// A delete event shows key and mod_revision only, while the table holds only the key.
    static func deletion(of key: Key, _ change: StoredChange, previousLease: LeaseID) -> StoreEvent {
        let kv = encodeKeyValue(
            key: key.bytes, createRevision: .zero, modRevision: Revision(change.main), version: 0, value: [], lease: .none)
        return StoreEvent(kind: .delete, key: key, change: change.id, kv: kv, isCreate: false, previousLease: previousLease)
    }
}
