import Base

// Ranges in any other order than ascending keys. The sort holds 40 bytes a key, also when it compares values, and with
// a limit only the best candidates so far. The values are read afterwards.
extension StoreSnapshot {
    private struct Candidate {
        var rank: Int64
        /// Breaks ties of `rank`. Only a sort by value sets it.
        var detail: UInt64 = 0
        var change: StoredChange
        /// The position in key order.
        var place: UInt32
    }

    func appendSorted(
        _ request: RangeRequest, _ bounds: KeyBounds, at: Int64, reader: any BackendReader,
        into buffer: inout AnswerBuffer
    ) throws(ReadFault) -> (count: Int64, more: Bool, appended: Int) {
        let found = try sorted(request, bounds, at: at, maxReadBytes: buffer.maxBytes, reader: reader)
        for change in found.changes {
            try buffer.checkpoint()
            try append(change, keysOnly: request.keysOnly, reader: reader, into: &buffer.writer)
        }
        return (found.count, found.more, found.changes.count)
    }

    func append(
        _ change: StoredChange, keysOnly: Bool, reader: any BackendReader, into writer: inout ByteWriter
    ) throws(ReadFault) {
        let view = try withValue(change, reader) { raw in
            let view = KeyValueView(raw)
            if let view { writer.appendKeyValue(raw, withoutValue: keysOnly ? view : nil) }
            return view
        }
        _ = try view.orCorrupt(change)
    }

    /// etcd's quirk: without an explicit order and without filters only the first limit + 1 keys in key order are
    /// gathered, and the implied ascending order sorts just those. (§4.1)
    /// - Parameter maxReadBytes: a sort that compares more bytes of values throws `AnswerBuffer.stopped`.
    func sorted(
        _ request: RangeRequest, _ bounds: KeyBounds, at: Int64, maxReadBytes: Int = .max, reader: any BackendReader
    ) throws(ReadFault) -> (changes: [StoredChange], count: Int64, more: Bool) {
        let limit = request.fetchLimit ?? .max
        let isEarlyCut = request.sortOrder == .none && !request.hasFilter
        let isCurrent = at == revision.rawValue
        var candidates: [Candidate] = []
        var (count, passed, readableBytes) = (0, 0, maxReadBytes)
        var fault: ReadFault?
        index.forEach(in: bounds, skipsDead: isCurrent) { _, entry in
            guard let change = entry.pointee.visible(at: at) else { return true }
            count += 1
            if isEarlyCut, passed > limit { return !isCurrent }
            do throws(ReadFault) {
                if request.hasFilter, try !passesFilters(request, entry, change, reader: reader) { return true }
                let rank = try number(request.sortTarget, entry, change, reader) ?? Int64(passed)
                candidates.append(Candidate(rank: rank, change: change, place: UInt32(passed)))
                passed += 1
                if candidates.count / 2 > limit { try sort(&candidates, request, &readableBytes, reader) }
            } catch {
                fault = error
            }
            return fault == nil
        }
        if let fault { throw fault }
        try sort(&candidates, request, &readableBytes, reader)
        return (candidates.map(\.change), Int64(isCurrent ? index.liveCount(in: bounds) : count), passed > limit)
    }

    /// nil: the target is the key or the value.
    private func number(
        _ target: SortTarget, _ entry: UnsafePointer<KeyEntry>, _ change: StoredChange, _ reader: any BackendReader
    ) throws(ReadFault) -> Int64? {
        if target == .modRevision { return change.main }
        guard target == .version || target == .createRevision else { return nil }
        if change == entry.pointee.latest {
            return target == .version ? entry.pointee.version : entry.pointee.createRevision
        }
        let view = try withValue(change, reader) { KeyValueView($0) }.orCorrupt(change)
        return target == .version ? view.version : view.createRevision
    }

    /// Sorts, and cuts at the limit.
    private func sort(
        _ candidates: inout [Candidate], _ request: RangeRequest, _ readableBytes: inout Int,
        _ reader: any BackendReader
    ) throws(ReadFault) {
        let limit = request.fetchLimit ?? .max
        var groups = [candidates.indices]
        while let group = groups.popLast() {
            guard group.count > 1, group.lowerBound < limit else { continue }
            if request.sortTarget == .value { try rankByValue(&candidates, group, &readableBytes, reader) }
            StoreSnapshot.sort(&candidates, group, isDescending: request.sortOrder == .descending)
            if request.sortTarget == .value { groups += StoreSnapshot.undecided(in: candidates[group]) }
        }
        if candidates.count > limit { candidates.removeLast(candidates.count - limit) }
    }

    /// Ties keep key order in both directions, as etcd shows for small sets.
    private static func sort(_ candidates: inout [Candidate], _ group: Range<Int>, isDescending: Bool) {
        candidates.withUnsafeMutableBufferPointer { all in
            var part = UnsafeMutableBufferPointer(rebasing: all[group])
            part.sort {
                if $0.rank != $1.rank { return ($0.rank < $1.rank) != isDescending }
                return $0.detail == $1.detail ? $0.place < $1.place : ($0.detail < $1.detail) != isDescending
            }
        }
    }

    // MARK: Values

    // A multikey quicksort, so that no value but the pivot is held. `rank` is the side of the pivot and the length of
    // the common prefix. `detail` has the next seven bytes, and in its last byte the number of those left, up to 8.
    private static let detailBytes = 7

    private func rankByValue(
        _ candidates: inout [Candidate], _ group: Range<Int>, _ readableBytes: inout Int, _ reader: any BackendReader
    ) throws(ReadFault) {
        let middle = candidates[group.lowerBound + group.count / 2].change
        let stored = try withValue(middle, reader) { raw in KeyValueView(raw).map { [UInt8]($0.value(in: raw)) } }
        guard let pivot = stored else { throw .malformed(middle) }
        for at in group {
            let change = candidates[at].change
            let key = try withValue(change, reader) { raw in
                readableBytes -= raw.count
                return KeyValueView(raw).map { view in
                    pivot.withUnsafeBytes { StoreSnapshot.rank(of: view.value(in: raw), around: $0) }
                }
            }
            guard let key else { throw .malformed(change) }
            guard readableBytes >= 0 else { throw .service(AnswerBuffer.stopped) }
            candidates[at].rank = key.rank
            candidates[at].detail = key.detail
        }
    }

    private static func rank(
        of value: UnsafeRawBufferPointer, around pivot: UnsafeRawBufferPointer
    ) -> (rank: Int64, detail: UInt64) {
        let shorter = min(value.count, pivot.count)
        var common = 0
        while common + 8 <= shorter,
            value.loadUnaligned(fromByteOffset: common, as: UInt64.self)
                == pivot.loadUnaligned(fromByteOffset: common, as: UInt64.self)
        {
            common += 8
        }
        while common < shorter, value[common] == pivot[common] { common += 1 }
        if common == value.count, common == pivot.count { return (0, 0) }
        let isLess = common == value.count || common < pivot.count && value[common] < pivot[common]
        var detail: UInt64 = 0
        for at in common..<common + detailBytes { detail = detail << 8 | UInt64(at < value.count ? value[at] : 0) }
        let distance = Int64.max - Int64(common)
        return (isLess ? -distance : distance, detail << 8 | UInt64(min(value.count - common, detailBytes + 1)))
    }

    /// The runs of sorted candidates whose values may differ behind the bytes that were compared.
    private static func undecided(in candidates: ArraySlice<Candidate>) -> [Range<Int>] {
        var runs: [Range<Int>] = []
        var start = candidates.startIndex
        while start < candidates.endIndex {
            let first = candidates[start]
            let next = candidates[start...].firstIndex { $0.rank != first.rank || $0.detail != first.detail }
            let end = next ?? candidates.endIndex
            if end - start > 1, first.detail & 0xff > UInt64(detailBytes) { runs.append(start..<end) }
            start = end
        }
        return runs
    }
}
