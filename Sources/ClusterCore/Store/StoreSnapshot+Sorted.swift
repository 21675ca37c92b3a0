import Base

// Ranges in any other order than ascending keys. The sort holds only what it compares, and with a limit only the
// best candidates so far. The values are read afterwards.
extension StoreSnapshot {
    private struct Candidate<SortKey: Comparable> {
        var sortKey: SortKey
        var change: StoredChange
        /// The position in key order.
        var place: UInt32
    }

    private typealias Counts = (count: Int64, more: Bool, appended: Int)
    private typealias Entry = UnsafePointer<KeyEntry>

    func appendSorted(
        _ request: RangeRequest, _ bounds: KeyBounds, at: Int64, reader: any BackendReader,
        into buffer: inout AnswerBuffer
    ) throws(ReadFault) -> (count: Int64, more: Bool, appended: Int) {
        guard request.sortTarget == .value else {
            return try append(request, bounds, at, reader, &buffer, bytes: { _ in 0 }) {
                entry, change, place throws(ReadFault) in
                try number(request.sortTarget, entry, change, reader) ?? Int64(place)
            }
        }
        return try append(request, bounds, at, reader, &buffer, bytes: { $0.bytes.count + 32 }) {
            _, change, _ throws(ReadFault) in
            let value = try withValue(change, reader) { raw in KeyValueView(raw).map { Key([UInt8]($0.value(in: raw))) }
            }
            guard let value else { throw .malformed(change) }
            return value
        }
    }

    /// nil: the target is the key.
    private func number(
        _ target: SortTarget, _ entry: Entry, _ change: StoredChange, _ reader: any BackendReader
    ) throws(ReadFault) -> Int64? {
        if target == .modRevision { return change.main }
        guard target == .version || target == .createRevision else { return nil }
        if change == entry.pointee.latest {
            return target == .version ? entry.pointee.version : entry.pointee.createRevision
        }
        let view = try withValue(change, reader) { KeyValueView($0) }.orCorrupt(change)
        return target == .version ? view.version : view.createRevision
    }

    /// etcd's quirk: without an explicit order and without filters only the first limit + 1 keys in key order are
    /// gathered, and the implied ascending order sorts just those. (§4.1)
    private func append<SortKey: Comparable>(
        _ request: RangeRequest, _ bounds: KeyBounds, _ at: Int64, _ reader: any BackendReader,
        _ buffer: inout AnswerBuffer, bytes: (SortKey) -> Int,
        sortKey: (Entry, StoredChange, Int) throws(ReadFault) -> SortKey
    ) throws(ReadFault) -> Counts {
        let limit = request.fetchLimit ?? .max
        let isEarlyCut = request.sortOrder == .none && !request.hasFilter
        let isCurrent = at == revision.rawValue
        // The array grows by doubling, and the sort needs half of it again.
        let bytesEach = 2 * MemoryLayout<Candidate<SortKey>>.stride
        var candidates: [Candidate<SortKey>] = []
        var (count, passed, heldBytes, askedBytes) = (0, 0, 0, 0)
        var fault: ReadFault?
        index.forEach(in: bounds, skipsDead: isCurrent) { _, entry in
            guard let change = entry.pointee.visible(at: at) else { return true }
            count += 1
            if isEarlyCut, passed > limit { return !isCurrent }
            do throws(ReadFault) {
                if request.hasFilter, try !passesFilters(request, entry, change, reader: reader) { return true }
                let key = try sortKey(entry, change, passed)
                candidates.append(Candidate(sortKey: key, change: change, place: UInt32(passed)))
                passed += 1
                heldBytes += bytesEach + bytes(key)
                if candidates.count / 2 > limit {
                    StoreSnapshot.sort(&candidates, request)
                    heldBytes = candidates.reduce(0) { $0 + bytesEach + bytes($1.sortKey) }
                }
                if heldBytes - askedBytes >= buffer.partBytes {
                    askedBytes = heldBytes
                    try buffer.ask(scratchBytes: heldBytes)
                }
            } catch {
                fault = error
            }
            return fault == nil
        }
        if let fault { throw fault }
        StoreSnapshot.sort(&candidates, request)
        let changes = candidates.map(\.change)
        candidates = []
        for change in changes {
            try buffer.checkpoint()
            let view = try withValue(change, reader) { raw in
                let view = KeyValueView(raw)
                if let view { buffer.writer.appendKeyValue(raw, withoutValue: request.keysOnly ? view : nil) }
                return view
            }
            _ = try view.orCorrupt(change)
        }
        return (Int64(isCurrent ? index.liveCount(in: bounds) : count), passed > changes.count, changes.count)
    }

    /// Sorts, and cuts at the limit. Ties keep key order in both directions, as etcd shows for small sets.
    private static func sort<SortKey>(_ candidates: inout [Candidate<SortKey>], _ request: RangeRequest) {
        let isDescending = request.sortOrder == .descending
        candidates.sort { $0.sortKey == $1.sortKey ? $0.place < $1.place : ($0.sortKey < $1.sortKey) != isDescending }
        if let limit = request.fetchLimit, candidates.count > limit { candidates.removeLast(candidates.count - limit) }
    }
}
