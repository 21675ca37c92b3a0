import Base

/// One atomic change of the backend: everything or nothing, durable when `commit` returns.
public struct BackendBatch: Sendable {
    public enum Change: Sendable {
        case put(Table, key: [UInt8], value: [UInt8])
        case delete(Table, key: [UInt8])
        /// Empties the table.
        case clear(Table)
    }

    /// The store's revisions stay in its overlay. Listing those of a large deletion would take long, and much memory.
    private struct Revisions {
        var overlay: Overlay
        var firstSequence: Int
        /// They come before this place in `listed`.
        var place: Int
    }

    /// Counted keys and values for `Table.key`, before all other changes. Two arrays for each record of a snapshot would
    /// cost more than its write.
    private var packed = ByteWriter()
    private var listed: [Change] = []
    private var revisions: Revisions?
    /// Bytes of keys and values, to bound a batch.
    public var bytes = 0

    public init() {}

    /// All changes, in order. For a batch of a store this makes a new array; `sequence` does not.
    public var changes: [Change] {
        get { revisions == nil && packed.bytes.isEmpty ? listed : Array(sequence) }
        _modify {
            listRevisions()
            yield &listed
        }
    }

    public var isEmpty: Bool { listed.isEmpty && revisions == nil && packed.bytes.isEmpty }

    public mutating func put(_ table: Table, _ key: [UInt8], _ value: [UInt8]) {
        listed.append(.put(table, key: key, value: value))
        bytes += key.count + value.count
    }

    /// Copies a record of a snapshot. No earlier change of the batch may concern its key.
    package mutating func copy(_ table: Table, _ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) {
        guard table == .key else { return put(table, [UInt8](key), [UInt8](value)) }
        packed.writeVarint(UInt64(key.count))
        packed.write(key)
        packed.writeVarint(UInt64(value.count))
        packed.write(value)
        bytes += key.count + value.count
    }

    /// Keeps the memory of copied records: the allocator returns such a large block to the system.
    package mutating func removeAll() {
        packed.bytes.removeAll(keepingCapacity: true)
        (listed, revisions, bytes) = ([], nil, 0)
    }

    public mutating func delete(_ table: Table, _ key: [UInt8]) {
        listed.append(.delete(table, key: key))
        bytes += key.count
    }

    /// Puts the overlay's changes from `sequence` on, in constant time.
    mutating func putRevisions(of overlay: Overlay, from sequence: Int, bytes: Int) {
        guard sequence < overlay.end else { return }
        listRevisions()
        revisions = Revisions(overlay: overlay, firstSequence: sequence, place: listed.count)
        self.bytes += bytes
    }

    private mutating func listRevisions() {
        guard revisions != nil || !packed.bytes.isEmpty else { return }
        listed = Array(sequence)
        (revisions, packed) = (nil, ByteWriter())
    }

    /// All changes, in order, one at a time.
    package var sequence: Changes { Changes(self) }

    package struct Changes: Sequence, IteratorProtocol {
        private let listed: [Change]
        private let placeOfRevisions: Int
        private var slots: Overlay.Slots?
        private var place = 0
        private let packed: [UInt8]
        private var offset = 0

        fileprivate init(_ batch: BackendBatch) {
            listed = batch.listed
            packed = batch.packed.bytes
            placeOfRevisions = batch.revisions?.place ?? 0
            slots = batch.revisions.map { $0.overlay.slots(from: $0.firstSequence) }
        }

        /// Lends the next change if it is a copied record of `Table.key`. False: use `next` for the rest.
        package mutating func lendCopied(
            _ body: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> Void
        ) -> Bool {
            guard offset < packed.count else { return false }
            offset = packed.withUnsafeBytes { [offset] raw in
                var reader = ByteReader(raw)
                reader.offset = offset
                guard let key = try? reader.readCountedSlice(), let value = try? reader.readCountedSlice() else {
                    preconditionFailure("`copy` writes whole records")
                }
                body(key, value)
                return reader.offset
            }
            return true
        }

        package mutating func next() -> Change? {
            var copied: Change?
            if lendCopied({ copied = .put(.key, key: [UInt8]($0), value: [UInt8]($1)) }) { return copied }
            if place == placeOfRevisions, let slot = slots?.next() {
                let key = changeKey(main: slot.change.main, sub: slot.change.sub, tombstone: slot.change.isTombstone)
                return .put(.key, key: key, value: slot.value)
            }
            guard place < listed.count else { return nil }
            place += 1
            return listed[place - 1]
        }
    }
}
