import Base
import DequeModule

/// A large response message that is made piece by piece, as its client reads.
///
/// A message begins with its length, so there are two passes. `measure` writes everything once. It keeps the bytes that
/// its owner has room for, and of the others only their position. `make` writes those again.
///
/// It holds no reader between two calls, so each can run on any thread, with a reader that was refreshed for it.
package struct AnswerStream: Sendable {
    private enum Piece: Sendable {
        case bytes([UInt8])
        case rows(any AnswerRows)
        /// The start and the end of a field that is a message.
        case open(UInt32)
        case close
    }

    /// Measuring keeps rows up to this size without room: their position would be as large.
    private static let tinyBytes = 256

    /// The size of the message, or of its measured part.
    package private(set) var count = 0
    /// The bytes that are written, and that `take` has not returned yet.
    package private(set) var keptBytes = 0
    /// The bytes that `make` still has to write.
    package private(set) var deferredBytes = 0
    /// The oldest snapshot whose index the rest needs. nil: it needs none.
    package private(set) var age: SnapshotAge?

    private var unmeasured = Deque<Piece>()
    private var measured = Deque<Piece>()
    private var ready = Deque<[UInt8]>()
    private var opened: [(place: Int, field: UInt32, countBefore: Int)] = []
    /// `measured` has the position of the rows that are being measured.
    private var isDeferring = false
    /// The bytes behind the first position in `measured` that `make` has written: it may stop inside a large value.
    private var skippedBytes = 0
    private var epoch: SnapshotEpoch?
    private let partBytes: Int
    private let maxListed: Int

    /// - Parameter partBytes: the size in which `measure` keeps bytes.
    /// - Parameter maxListed: the rows of a sorted range that are held between two calls of `make`, at 16 bytes each.
    /// - Throws: as `StoreSnapshot.range`.
    package init(
        _ answer: WriteAnswer, header: ResponseHeader, partBytes: Int = 256 << 10, maxListed: Int = 256 << 10
    ) throws(ServiceError) {
        self.partBytes = partBytes
        self.maxListed = maxListed
        age = answer.after?.age
        epoch = answer.after?.epoch
        if case .txn(let revision, _, _) = answer.outcome { add { header.at(revision).encodeAsField(into: &$0) } }
        do throws(ReadFault) { try add(answer.outcome, header, after: answer.after) } catch { throw error.serviceError }
    }

    /// A message that has `head`, and then a list that is in memory.
    package init(head: [UInt8], rows: Int, row: @escaping @Sendable (Int, inout ByteWriter) -> Void) {
        partBytes = 256 << 10
        maxListed = 0
        unmeasured = [.bytes(head), .rows(ListRows(places: 0..<rows, row: row))]
    }

    package var isMeasured: Bool { unmeasured.isEmpty }
    /// `take` has bytes to return.
    package var isReady: Bool { !ready.isEmpty }
    package var isFinished: Bool { isMeasured && measured.isEmpty && ready.isEmpty }

    /// The next call of `measure` or `make` sorts, which cannot be interrupted.
    package var needsSort: Bool { firstRows?.needsSort ?? false }
    /// The memory of a sorted list.
    package var listedBytes: Int { firstRows?.heldBytes ?? 0 }

    private var firstRows: (any AnswerRows)? {
        if case .rows(let rows) = unmeasured.first ?? measured.first { rows } else { nil }
    }

    // MARK: The outline

    private mutating func add(_ write: (inout ByteWriter) -> Void) {
        var writer = ByteWriter()
        write(&writer)
        unmeasured.append(.bytes(writer.bytes))
    }

    /// The same fields as `WriteAnswer.write`.
    private mutating func add(
        _ outcome: WriteAnswer.Outcome, _ header: ResponseHeader, after: StoreSnapshot?
    ) throws(ReadFault) {
        switch outcome {
        case .none: break
        case .range(let read):
            let request = read.request
            let view = try StoreView(read.store, at: request.revision, after: after ?? read.store)
            add { header.at(read.store.revision).encodeAsField(into: &$0) }
            let isSorted = !request.isInKeyOrder && !request.countOnly && !request.rangeEnd.isEmpty
            unmeasured.append(isSorted ? .rows(SortedRows(request, in: view)) : .rows(KeyOrderRows(request, in: view)))
        case .put(let revision, let previous):
            add { header.at(revision).encodeAsField(into: &$0) }
            guard let previous, let after else { break }
            unmeasured.append(.rows(PreviousRow(view: StoreView(before: after), change: previous)))
        case .deleteRange(let revision, let deleted, let previous):
            add {
                header.at(revision).encodeAsField(into: &$0)
                $0.writeField(2, deleted)
            }
            guard let previous else { break }
            let view = try StoreView(previous.store, at: .zero, after: after ?? previous.store)
            unmeasured.append(.rows(KeyOrderRows(previous.request, in: view, isOfDeletion: true)))
        case .txn(_, let succeeded, let outcomes):
            add { $0.writeField(2, succeeded) }
            for inner in outcomes {
                unmeasured.append(.open(3))
                if let field = inner.field {
                    unmeasured.append(.open(field))
                    if case .txn = inner { add { $0.writeMessage(1) { _ in } } }
                    try add(inner, ResponseHeader(), after: after)
                    unmeasured.append(.close)
                }
                unmeasured.append(.close)
            }
        }
    }

    // MARK: The first pass

    /// Measures about `maxBytes` more, or one sorted range, and keeps up to `keepBytes` of that.
    /// - Parameter reader: nil for a list.
    package mutating func measure(maxBytes: Int, keepBytes: Int, reader: (any BackendReader)?) throws(ServiceError) {
        var (workBytes, room) = (0, keepBytes)
        while workBytes < maxBytes, workBytes == 0 || !needsSort, let piece = unmeasured.popFirst() {
            workBytes += 1
            switch piece {
            case .bytes(let bytes): keep(bytes)
            case .open(let field):
                opened.append((measured.count, field, count))
                measured.append(.bytes([]))
            case .close:
                let start = opened.removeLast()
                var prefix = ByteWriter(capacity: 12)
                prefix.writeTag(start.field, .lengthDelimited)
                prefix.writeVarint(UInt64(count - start.countBefore))
                measured[start.place] = .bytes(prefix.bytes)
                count += prefix.bytes.count
                keptBytes += prefix.bytes.count
            case .rows(var rows):
                do throws(ReadFault) {
                    // A sorted range is measured to its end, so that its whole list is held during one call only.
                    let isSorted = rows.needsSort
                    try rows.prepare(maxListed: .max, reader: reader)
                    repeat { workBytes += try measure(&rows, &room, reader) } while isSorted && !rows.isDone
                } catch {
                    throw error.serviceError
                }
                if rows.isDone { isDeferring = false } else { unmeasured.prepend(.rows(rows)) }
            }
        }
        if isMeasured { releaseBytes() }
    }

    /// Measures one part.
    /// - Returns: its cost, in bytes. A part that ends early has used up its steps.
    private mutating func measure(
        _ rows: inout any AnswerRows, _ room: inout Int, _ reader: (any BackendReader)?
    ) throws(ReadFault) -> Int {
        var before = rows
        var writer = ByteWriter(capacity: partBytes + partBytes / 16)
        try rows.write(maxBytes: partBytes, reader: reader, into: &writer)
        let size = writer.bytes.count
        if !isDeferring, size <= max(room, min(AnswerStream.tinyBytes, partBytes / 2)) {
            room -= size
            keep(writer.tightBytes)
        } else {
            before.shed()
            if !isDeferring { measured.append(.rows(before)) }
            isDeferring = true
            count += size
            deferredBytes += size
        }
        return max(size, rows.isDone ? partBytes / 16 : partBytes)
    }

    private mutating func keep(_ bytes: [UInt8]) {
        measured.append(.bytes(bytes))
        count += bytes.count
        keptBytes += bytes.count
    }

    // MARK: The second pass

    /// Writes about `maxBytes` more for `take`, and at most twice as many. Call it when the message is measured.
    package mutating func make(maxBytes: Int, reader: (any BackendReader)?) throws(ServiceError) {
        precondition(isMeasured, "an answer is made before it is measured")
        guard case .rows(var before) = measured.popFirst() else { return }
        var rows: any AnswerRows
        var writer = ByteWriter(capacity: skippedBytes + min(maxBytes, deferredBytes) / 16 * 17)
        do throws(ReadFault) {
            try before.prepare(maxListed: maxListed, reader: reader)
            rows = before
            try rows.write(maxBytes: skippedBytes + maxBytes, reader: reader, into: &writer)
        } catch {
            throw error.serviceError
        }
        let start = min(skippedBytes, writer.bytes.count)
        let isCut = writer.bytes.count - start > 2 * maxBytes
        let end = isCut ? start + maxBytes : writer.bytes.count
        append(start == 0 && !isCut ? writer.tightBytes : Array(writer.bytes[start..<end]))
        keptBytes += end - start
        deferredBytes -= end - start
        skippedBytes = isCut ? end : skippedBytes - start
        if isCut || !rows.isDone { measured.prepend(.rows(isCut ? before : rows)) }
        releaseBytes()
        guard measured.isEmpty ? deferredBytes == 0 : deferredBytes >= 0 else {
            throw ServiceError(.internal, "etcdserver: an answer is \(deferredBytes) bytes off its measured size")
        }
    }

    /// The next bytes of the message. nil: `make` has to write more, or the message is complete.
    package mutating func take() -> [UInt8]? {
        guard let bytes = ready.popFirst() else { return nil }
        keptBytes -= bytes.count
        return bytes
    }

    /// Passes on the bytes in front of the first position.
    private mutating func releaseBytes() {
        while case .bytes(let bytes) = measured.first {
            measured.removeFirst()
            append(bytes)
        }
        if measured.isEmpty { (age, epoch) = (nil, nil) }
    }

    private mutating func append(_ bytes: [UInt8]) {
        guard !bytes.isEmpty else { return }
        // The ledger reads the beginning of a message from its first part.
        guard let last = ready.last?.count, last < 4 * AnswerStream.tinyBytes else { return ready.append(bytes) }
        ready[ready.count - 1].reserveCapacity(last + bytes.count)
        ready[ready.count - 1] += bytes
    }

    // MARK: A slow client

    /// Reads the rest from a later snapshot of the same store, so that the old one can go. `age` stays if that is not
    /// possible: the revision is compacted, or the rest shows the middle of a transaction.
    package mutating func follow(_ newer: StoreSnapshot) {
        guard let age, age.changes <= newer.age.changes else { return }
        var hasMoved = true
        func follow(_ piece: Piece) -> Piece {
            guard case .rows(var rows) = piece else { return piece }
            if rows.view?.follow(newer) == false { hasMoved = false }
            return .rows(rows)
        }
        unmeasured = Deque(unmeasured.map(follow))
        measured = Deque(measured.map(follow))
        if hasMoved { (self.age, epoch) = (newer.age, newer.epoch) }
    }
}

extension ByteWriter {
    /// The bytes, with at most a quarter more memory than they need.
    fileprivate var tightBytes: [UInt8] {
        bytes.capacity - bytes.count <= bytes.count / 4 ? bytes : bytes.withUnsafeBytes { [UInt8]($0) }
    }
}
