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

    private var listed: [Change] = []
    private var revisions: Revisions?
    /// Bytes of keys and values, to bound a batch.
    public var bytes = 0

    public init() {}

    /// All changes, in order. For a batch of a store this makes a new array; `sequence` does not.
    public var changes: [Change] {
        get { revisions == nil ? listed : Array(sequence) }
        _modify {
            listRevisions()
            yield &listed
        }
    }

    public var isEmpty: Bool { listed.isEmpty && revisions == nil }

    public mutating func put(_ table: Table, _ key: [UInt8], _ value: [UInt8]) {
        listed.append(.put(table, key: key, value: value))
        bytes += key.count + value.count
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
        guard revisions != nil else { return }
        listed = Array(sequence)
        revisions = nil
    }

    /// All changes, in order, one at a time.
    package var sequence: Changes { Changes(self) }

    package struct Changes: Sequence, IteratorProtocol {
        private let listed: [Change]
        private let placeOfRevisions: Int
        private var slots: Overlay.Slots?
        private var place = 0

        fileprivate init(_ batch: BackendBatch) {
            listed = batch.listed
            placeOfRevisions = batch.revisions?.place ?? 0
            slots = batch.revisions.map { $0.overlay.slots(from: $0.firstSequence) }
        }

        package mutating func next() -> Change? {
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
