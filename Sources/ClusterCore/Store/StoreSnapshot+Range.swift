import Base

extension StoreSnapshot {
    func evaluateRange(_ request: RangeRequest, reader: any BackendReader) throws(ReadFault) -> RangeResult {
        var buffer = AnswerBuffer()
        let outcome = try appendRange(request, reader: reader, into: &buffer)
        var kvs = EncodedKeyValues()
        kvs.bytes = buffer.writer.bytes
        kvs.count = outcome.appended
        return RangeResult(revision: revision, kvs: kvs, more: outcome.more, count: outcome.count)
    }

    /// Appends the range's key-values to `buffer` as fields of a RangeResponse. On a throw it may have got some.
    func appendRange(
        _ request: RangeRequest, reader: any BackendReader, into buffer: inout AnswerBuffer
    ) throws(ReadFault) -> (count: Int64, more: Bool, appended: Int) {
        let at = request.revision.rawValue <= 0 ? revision : request.revision
        guard at <= revision else { throw .service(.futureRev) }
        guard at >= compactRevision else { throw .service(.compacted) }

        if request.rangeEnd.isEmpty {
            return try appendSingle(request, at: at.rawValue, reader: reader, into: &buffer.writer)
        }
        let bounds = KeyBounds(request.range)
        if request.countOnly { return (Int64(count(in: bounds, at: at.rawValue)), false, 0) }
        if request.isInKeyOrder {
            return try appendInOrder(request, bounds, at: at.rawValue, reader: reader, into: &buffer)
        }
        if at == revision,
            let first = try appendFirst(request, bounds, at: at.rawValue, reader: reader, into: &buffer.writer)
        {
            return first
        }
        return try appendSorted(request, bounds, at: at.rawValue, reader: reader, into: &buffer)
    }

    /// Keys alive at `at`.
    private func count(in bounds: KeyBounds, at: Int64) -> Int {
        if at == revision.rawValue { return index.liveCount(in: bounds) }
        var count = 0
        index.forEach(in: bounds) { _, entry in
            if entry.pointee.visible(at: at) != nil { count += 1 }
            return true
        }
        return count
    }

    private func appendSingle(
        _ request: RangeRequest, at: Int64, reader: any BackendReader, into writer: inout ByteWriter
    ) throws(ReadFault) -> (count: Int64, more: Bool, appended: Int) {
        guard let entry = index.find(request.key), let change = entry.visible(at: at) else { return (0, false, 0) }
        if request.countOnly { return (1, false, 0) }
        // withUnsafeBytes does not carry a typed error through.
        var fault: ReadFault?
        let appended = request.key.withUnsafeBytes { key in
            do throws(ReadFault) {
                return try withUnsafePointer(to: entry) { entry throws(ReadFault) in
                    try append(request, key: key, entry, change, reader: reader, into: &writer)
                }
            } catch {
                fault = error
                return false
            }
        }
        if let fault { throw fault }
        return (1, false, appended ? 1 : 0)
    }

    /// Ascending keys: each value goes straight to the answer and the walk ends as soon as the answer is known.
    private func appendInOrder(
        _ request: RangeRequest, _ bounds: KeyBounds, at: Int64, reader: any BackendReader,
        into buffer: inout AnswerBuffer
    ) throws(ReadFault) -> (count: Int64, more: Bool, appended: Int) {
        let limit = request.fetchLimit ?? .max
        let isCurrent = at == revision.rawValue
        var count = 0
        var appended = 0
        var more = false
        var fault: ReadFault?
        index.forEach(in: bounds, skipsDead: isCurrent) { key, entry in
            guard let change = entry.pointee.visible(at: at) else { return true }
            count += 1
            if more { return true }
            do throws(ReadFault) {
                if appended < limit {
                    try buffer.checkpoint()
                    if try append(request, key: key, entry, change, reader: reader, into: &buffer.writer) {
                        appended += 1
                    }
                } else {
                    more = try passesFilters(request, entry, change, reader: reader)
                }
            } catch {
                fault = error
                return false
            }
            // At the current revision the tree knows the count; at an older one the walk has to go on for it.
            return !(more && isCurrent)
        }
        if let fault { throw fault }
        if isCurrent && more { count = index.liveCount(in: bounds) }
        return (Int64(count), more, appended)
    }

    /// The first key of an order that the index knows, at the current revision: one walk and one value, where sorting reads them all. It is what
    /// whoever waits for a lock or a leadership asks, of queues as long as there are such. nil: not such a request.
    private func appendFirst(
        _ request: RangeRequest, _ bounds: KeyBounds, at: Int64, reader: any BackendReader, into writer: inout ByteWriter
    ) throws(ReadFault) -> (count: Int64, more: Bool, appended: Int)? {
        // Without an order or a filter etcd's early cut decides, see below.
        guard request.limit == 1, request.sortOrder != .none || request.hasFilter else { return nil }
        let number: (KeyEntry) -> Int64
        switch request.sortTarget {
        case .version: number = { $0.version }
        case .createRevision: number = { $0.createRevision }
        case .modRevision: number = { $0.latestMain }
        default: return nil
        }
        let isDescending = request.sortOrder == .descending
        var best: (number: Int64, change: StoredChange)?
        var passed = 0
        var fault: ReadFault?
        var isNewest = true
        index.forEach(in: bounds, skipsDead: true) { _, entry in
            guard let change = entry.pointee.visible(at: at) else { return true }
            guard change == entry.pointee.latest else {
                isNewest = false
                return false
            }
            do throws(ReadFault) {
                if request.hasFilter, try !passesFilters(request, entry, change, reader: reader) { return true }
            } catch {
                fault = error
                return false
            }
            passed += 1
            let own = number(entry.pointee)
            // Of equals the first key in key order, whichever the direction.
            if best.map({ isDescending ? own > $0.number : own < $0.number }) ?? true { best = (own, change) }
            return true
        }
        if let fault { throw fault }
        guard isNewest else { return nil }
        if let best {
            let view = try withValue(best.change, reader) { raw in
                let view = KeyValueView(raw)
                if let view { writer.appendKeyValue(raw, withoutValue: request.keysOnly ? view : nil) }
                return view
            }
            _ = try view.orCorrupt(best.change)
        }
        return (Int64(index.liveCount(in: bounds)), passed > 1, best == nil ? 0 : 1)
    }

    /// Appends one key-value unless a filter drops it. Returns whether it was appended.
    @discardableResult
    func append(
        _ request: RangeRequest, key: UnsafeRawBufferPointer, _ entry: UnsafePointer<KeyEntry>, _ change: StoredChange,
        reader: any BackendReader, into writer: inout ByteWriter
    ) throws(ReadFault) -> Bool {
        if request.hasFilter, try !passesFilters(request, entry, change, reader: reader) { return false }
        if request.keysOnly {
            if change == entry.pointee.latest {
                // The index knows everything but the value.
                writer.appendKeyValueWithoutValue(key: key, entry.pointee)
                return true
            }
            let view = try withValue(change, reader) { raw in
                let view = KeyValueView(raw)
                if let view { writer.appendKeyValue(raw, withoutValue: view) }
                return view
            }
            _ = try view.orCorrupt(change)
            return true
        }
        try withValue(change, reader) { writer.appendKeyValue($0, withoutValue: nil) }
        return true
    }

    func passesFilters(
        _ request: RangeRequest, _ entry: UnsafePointer<KeyEntry>, _ change: StoredChange, reader: any BackendReader
    ) throws(ReadFault) -> Bool {
        func isOutside(_ value: Int64, _ low: Revision, _ high: Revision) -> Bool {
            (high != .zero && value > high.rawValue) || (low != .zero && value < low.rawValue)
        }
        if isOutside(change.main, request.minModRevision, request.maxModRevision) { return false }
        guard request.minCreateRevision != .zero || request.maxCreateRevision != .zero else { return true }
        let created: Int64
        if change == entry.pointee.latest {
            created = entry.pointee.createRevision
        } else {
            created = try withValue(change, reader) { KeyValueView($0) }.orCorrupt(change).createRevision
        }
        return !isOutside(created, request.minCreateRevision, request.maxCreateRevision)
    }
}

extension RangeRequest {
    var isInKeyOrder: Bool { sortTarget == .key && sortOrder != .descending }
    /// nil: no limit.
    var fetchLimit: Int? { limit > 0 && limit < Int64.max ? Int(limit) : nil }
}

extension Optional where Wrapped == KeyValueView {
    func orCorrupt(_ change: StoredChange) throws(ReadFault) -> KeyValueView {
        guard let self else {
            throw .malformed(change)
        }
        return self
    }
}

extension ByteWriter {
    /// Field 2 of a RangeResponse. `withoutValue`: the fields of `kv` when its value is to be left out.
    mutating func appendKeyValue(_ kv: UnsafeRawBufferPointer, withoutValue view: KeyValueView?) {
        write(EncodedKeyValues.rangeTag)
        guard let view, view.valueFieldEnd > view.valueFieldAt else {
            writeVarint(UInt64(kv.count))
            write(kv)
            return
        }
        writeVarint(UInt64(kv.count - (view.valueFieldEnd - view.valueFieldAt)))
        write(UnsafeRawBufferPointer(rebasing: kv[0..<view.valueFieldAt]))
        write(UnsafeRawBufferPointer(rebasing: kv[view.valueFieldEnd...]))
    }

    /// The same, for the newest version of a key, from the index alone.
    mutating func appendKeyValueWithoutValue(key: UnsafeRawBufferPointer, _ entry: KeyEntry) {
        writeMessage(2) { writer in
            if key.count > 0 { writer.writeEncodedMessage(1, key) }
            writer.writeField(2, entry.createRevision)
            writer.writeField(3, entry.latestMain)
            writer.writeField(4, entry.version)
            writer.writeField(6, entry.lease)
        }
    }
}
