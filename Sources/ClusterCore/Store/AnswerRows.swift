import Base

/// A position in a repeated field of an `AnswerStream`. A copy writes the same bytes again.
protocol AnswerRows: Sendable {
    /// nil: the rows do not come from the store.
    var view: StoreView? { get set }
    var isDone: Bool { get }
    /// `prepare` has to sort.
    var needsSort: Bool { get }
    /// The memory of a sorted list.
    var heldBytes: Int { get }

    /// Call it before `write`.
    mutating func prepare(maxListed: Int, reader: (any BackendReader)?) throws(ReadFault)
    /// Frees what `prepare` can make again.
    mutating func shed()
    /// Writes whole rows until `writer` has `maxBytes`, and behind the last row the fields that follow it. It may
    /// return earlier, to limit its time.
    mutating func write(maxBytes: Int, reader: (any BackendReader)?, into writer: inout ByteWriter) throws(ReadFault)
}

extension AnswerRows {
    var needsSort: Bool { false }
    var heldBytes: Int { 0 }
    mutating func prepare(maxListed: Int, reader: (any BackendReader)?) throws(ReadFault) {}
    mutating func shed() {}
}

/// The store at the revision that rows are read at.
struct StoreView: Sendable {
    var store: StoreSnapshot
    let revision: Revision
    /// false: it shows a part of a transaction's changes, so no later snapshot can replace it.
    let isWhole: Bool

    /// - Parameter after: the store when the transaction was over.
    init(_ store: StoreSnapshot, at asked: Revision, after: StoreSnapshot) throws(ReadFault) {
        self.store = store
        revision = asked.rawValue <= 0 ? store.revision : asked
        isWhole = revision < after.revision || store.overlay.end == after.overlay.end
        guard revision <= store.revision else { throw .service(.futureRev) }
        guard revision >= store.compactRevision else { throw .service(.compacted) }
    }

    /// The store before the transaction that ended in `after`, for the previous value of a put.
    init(before after: StoreSnapshot) {
        store = after
        revision = Revision(after.revision.rawValue - 1)
        isWhole = true
    }

    /// Moves to a later snapshot of the same store.
    /// - Returns: false if it has to keep its index. It lets go of its overlay all the same: what a newer overlay
    ///   lacks is in the backend.
    mutating func follow(_ newer: StoreSnapshot) -> Bool {
        if isWhole, revision >= newer.compactRevision {
            store = newer
            return true
        }
        store = StoreSnapshot(
            revision: store.revision, compactRevision: store.compactRevision, index: store.index,
            overlay: newer.overlay, epoch: store.epoch)
        return false
    }
}

/// The key-values of a range in key order, or the previous values of a deletion.
struct KeyOrderRows: AnswerRows {
    /// The index entries that one `write` visits: a few milliseconds.
    private static let maxSteps = 16_384

    var view: StoreView?
    private(set) var isDone = false
    private let request: RangeRequest
    private let isOfDeletion: Bool
    private var bounds: KeyBounds
    /// The rows that the limit still allows.
    private var room: Int
    private var count = 0
    private var hasMore = false

    init(_ request: RangeRequest, in view: StoreView, isOfDeletion: Bool = false) {
        self.request = isOfDeletion ? RangeRequest(key: request.key, rangeEnd: request.rangeEnd) : request
        self.view = view
        self.isOfDeletion = isOfDeletion
        bounds = KeyBounds(request.range)
        room = self.request.fetchLimit ?? .max
    }

    mutating func write(maxBytes: Int, reader: (any BackendReader)?, into writer: inout ByteWriter) throws(ReadFault) {
        guard let view, let reader else { preconditionFailure("a range needs a store and a reader") }
        if let next = try walk(view, maxBytes: maxBytes, reader: reader, into: &writer) {
            bounds = KeyBounds(start: next, end: bounds.end)
            return
        }
        isDone = true
        guard !isOfDeletion else { return }
        let isCurrent = view.revision == view.store.revision
        writer.writeField(3, hasMore)
        writer.writeField(4, Int64(isCurrent ? view.store.index.liveCount(in: KeyBounds(request.range)) : count))
    }

    /// - Returns: the key at which it continues. nil: the range is complete.
    private mutating func walk(
        _ view: StoreView, maxBytes: Int, reader: any BackendReader, into writer: inout ByteWriter
    ) throws(ReadFault) -> [UInt8]? {
        let (store, request, bounds) = (view.store, request, bounds)
        let field: UInt32 = isOfDeletion ? 3 : 2
        let isCurrent = view.revision == store.revision
        var steps = 0
        var next: [UInt8]?
        var fault: ReadFault?
        // The last key's value is copied while the next one is prefetched.
        var waiting: StoredChange?
        func writeWaiting() throws(ReadFault) {
            guard let change = waiting.take() else { return }
            try store.withValue(change, reader) { writer.writeEncodedMessage(field, $0) }
        }
        store.index.forEach(in: bounds, skipsDead: isCurrent) { key, entry in
            let onlyCounts = hasMore || request.countOnly
            // At the current revision the tree knows the count.
            if onlyCounts, isCurrent { return false }
            let change = entry.pointee.visible(at: view.revision.rawValue)
            do throws(ReadFault) {
                if let change, waiting != nil { store.expectValue(change, reader) }
                try writeWaiting()
                steps += 1
                guard steps <= KeyOrderRows.maxSteps, writer.bytes.count < maxBytes else {
                    next = [UInt8](key)
                    return false
                }
                guard let change else { return true }
                count += 1
                if onlyCounts { return true }
                if request.hasFilter, try !store.passesFilters(request, entry, change, reader: reader) { return true }
                hasMore = room == 0
                if hasMore { return true }
                room -= 1
                if request.keysOnly {
                    try store.append(request, key: key, entry, change, reader: reader, into: &writer)
                } else {
                    waiting = change
                }
            } catch {
                fault = error
            }
            return fault == nil
        }
        if let fault { throw fault }
        try writeWaiting()
        return next
    }
}

/// The key-values of a sorted range. It holds a window of the sorted list, and sorts again for the next one.
struct SortedRows: AnswerRows {
    var view: StoreView?
    private(set) var isDone = false
    private let request: RangeRequest
    private var window: [StoredChange] = []
    /// The place of the window's first row, and of the next row to write.
    private var start = 0
    private var next = 0
    private var totals: (rows: Int, count: Int64, more: Bool)?

    init(_ request: RangeRequest, in view: StoreView) {
        self.request = request
        self.view = view
    }

    var needsSort: Bool { next == start + window.count && next != totals?.rows }
    var heldBytes: Int { window.count * MemoryLayout<StoredChange>.stride }

    mutating func prepare(maxListed: Int, reader: (any BackendReader)?) throws(ReadFault) {
        guard needsSort else { return }
        guard let view, let reader else { preconditionFailure("a range needs a store and a reader") }
        let found = try view.store.sorted(request, KeyBounds(request.range), at: view.revision.rawValue, reader: reader)
        totals = (found.changes.count, found.count, found.more)
        (start, window) = (next, Array(found.changes[next...].prefix(maxListed)))
    }

    mutating func shed() { (start, window) = (next, []) }

    mutating func write(maxBytes: Int, reader: (any BackendReader)?, into writer: inout ByteWriter) throws(ReadFault) {
        guard let view, let reader, let totals else { preconditionFailure("a sorted range was not prepared") }
        while next < start + window.count, writer.bytes.count < maxBytes {
            try view.store.append(window[next - start], keysOnly: request.keysOnly, reader: reader, into: &writer)
            next += 1
        }
        guard next == totals.rows else { return }
        isDone = true
        writer.writeField(3, totals.more)
        writer.writeField(4, totals.count)
    }
}

/// The previous value of a put.
struct PreviousRow: AnswerRows {
    var view: StoreView?
    let change: StoredChange
    var isDone = false

    mutating func write(maxBytes: Int, reader: (any BackendReader)?, into writer: inout ByteWriter) throws(ReadFault) {
        guard let view, let reader else { preconditionFailure("a value needs a store and a reader") }
        try view.store.withValue(change, reader) { writer.writeEncodedMessage(2, $0) }
        isDone = true
    }
}

/// The rows of a list in memory.
struct ListRows: AnswerRows {
    var view: StoreView?
    var places: Range<Int>
    let row: @Sendable (Int, inout ByteWriter) -> Void

    var isDone: Bool { places.isEmpty }

    mutating func write(maxBytes: Int, reader: (any BackendReader)?, into writer: inout ByteWriter) throws(ReadFault) {
        while writer.bytes.count < maxBytes, let place = places.popFirst() { row(place, &writer) }
    }
}
