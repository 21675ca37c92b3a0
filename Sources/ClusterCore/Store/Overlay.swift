import Algorithms
import Base

/// One change not known to be in the backend yet.
struct OverlaySlot {
    var change: StoredChange
    /// Where the value starts in `bytes`, if the tombstones of a large deletion share that array. Otherwise `.max`.
    var packedAt = UInt32.max
    var bytes: [UInt8]

    var value: [UInt8] { packedAt == .max ? bytes : withValue { [UInt8]($0) } }

    /// Lends the value of Table.key: an encoded key-value, for a tombstone one with only the key.
    @inline(__always)
    func withValue<R>(_ body: (UnsafeRawBufferPointer) -> R) -> R {
        bytes.withUnsafeBytes { raw in
            guard packedAt != .max else { return body(raw) }
            // A tombstone is one field: a tag of one byte, a length and the key.
            let start = Int(packedAt)
            var reader = ByteReader(raw, offset: start + 1, count: raw.count - start - 1)
            guard let length = try? reader.readCount() else { preconditionFailure("no tombstone at \(start)") }
            return body(UnsafeRawBufferPointer(rebasing: raw[start..<reader.offset + length]))
        }
    }
}

/// A fixed number of slots, filled in order.
///
/// `@unchecked Sendable`: a slot is written once, by the store, before any snapshot that covers it is made; readers touch only
/// slots below the sequence number that their snapshot carries. `count` belongs to the store and to deinit.
final class OverlayChunk: @unchecked Sendable {
    /// Enough to make chunks rare, few enough that a durable chunk goes soon.
    static let capacity = 256
    /// A chunk with more bytes than this takes no further slot: its memory must not wait for 256 large values.
    static let maxBytes = 256 << 10

    /// Sequence number of slot 0.
    let base: Int
    let first: StoredChange
    private let slots: UnsafeMutablePointer<OverlaySlot>
    fileprivate var count = 0
    fileprivate var bytes = 0

    init(base: Int, first: StoredChange) {
        self.base = base
        self.first = first
        slots = .allocate(capacity: OverlayChunk.capacity)
    }

    deinit {
        slots.deinitialize(count: count)
        slots.deallocate()
    }

    fileprivate var isFull: Bool { count == OverlayChunk.capacity || bytes >= OverlayChunk.maxBytes }

    fileprivate func append(_ slot: OverlaySlot, valueBytes: Int) {
        (slots + count).initialize(to: slot)
        count += 1
        bytes += valueBytes
    }

    /// Precondition: below the reader's own bound.
    func slot(_ at: Int) -> OverlaySlot { slots[at] }
    func change(_ at: Int) -> StoredChange { slots[at].change }
}

/// The changes that are not in the backend yet (and some that already are), in order. A copy is O(1) and never changes,
/// while the store appends to and trims its own.
struct Overlay: Sendable {
    private(set) var chunks: [OverlayChunk] = []
    /// Sequence numbers count changes from the start of the process; this is the next one.
    private(set) var end = 0

    /// The oldest change here; every change since is here too. (At hand without a look at its chunk: each value that is read asks.)
    private(set) var first: StoredChange?
    /// The sequence number of the oldest change here.
    var start: Int { chunks.first?.base ?? end }

    /// The memory of all changes since the start of the process, and of those that are here.
    private(set) var appendedBytes = 0

    mutating func append(_ slot: OverlaySlot, valueBytes: Int) {
        if chunks.isEmpty || chunks[chunks.count - 1].isFull {
            chunks.append(OverlayChunk(base: end, first: slot.change))
            if first == nil { first = slot.change }
        }
        chunks[chunks.count - 1].append(slot, valueBytes: valueBytes)
        end += 1
        appendedBytes += valueBytes + MemoryLayout<OverlaySlot>.stride
    }

    /// Lets go of chunks whose slots are all below `sequence`.
    mutating func trim(below sequence: Int) {
        var gone = 0
        while gone < chunks.count && chunkEnd(gone) <= sequence { gone += 1 }
        guard gone > 0 else { return }
        chunks.removeFirst(gone)
        first = chunks.first?.first
    }

    private func chunkEnd(_ at: Int) -> Int {
        at + 1 < chunks.count ? chunks[at + 1].base : end
    }

    func find(_ change: StoredChange) -> OverlaySlot? {
        guard let first, !(change < first) else { return nil }
        let low = chunks[1...].partitioningIndex { change < $0.first }
        let chunk = chunks[low - 1]
        var from = 0
        var to = chunkEnd(low - 1) - chunk.base
        while from < to {
            let middle = (from + to) / 2
            let there = chunk.change(middle)
            if there == change { return chunk.slot(middle) }
            if there < change { from = middle + 1 } else { to = middle }
        }
        return nil
    }

    /// Visits changes at or behind `from` in order until `body` returns false.
    func forEach(from: StoredChange, _ body: (OverlaySlot) -> Bool) {
        for at in chunks.indices {
            let count = chunkEnd(at) - chunks[at].base
            if count > 0 && chunks[at].change(count - 1) < from { continue }
            for slot in 0..<count where !(chunks[at].change(slot) < from) {
                if !body(chunks[at].slot(slot)) { return }
            }
        }
    }

    /// The changes from `sequence` on, in order.
    func slots(from sequence: Int) -> Slots {
        Slots(overlay: self, chunk: max(chunks.partitioningIndex { $0.base > sequence } - 1, 0), sequence: sequence)
    }

    struct Slots: IteratorProtocol {
        fileprivate let overlay: Overlay
        fileprivate var chunk: Int
        fileprivate var sequence: Int

        mutating func next() -> OverlaySlot? {
            guard sequence < overlay.end else { return nil }
            if sequence == overlay.chunkEnd(chunk) { chunk += 1 }
            defer { sequence += 1 }
            return overlay.chunks[chunk].slot(sequence - overlay.chunks[chunk].base)
        }
    }
}

/// Held by every snapshot of one stretch between compactions: while one lives, the store deletes nothing that it could read.
final class SnapshotEpoch: Sendable {}
