import Base
import Store

/// One change of a key, as the key table stores it. It has the place of the bytes, and not the bytes.
///
/// A store never rewrites a record. So a record is a fact about the history, in whichever page it is found.
struct Record {
    /// A place in `DatabaseScan.records`.
    typealias ID = Int32

    struct Position: Comparable {
        var revision: Revision
        /// The number of the change in its transaction.
        var sub: UInt32

        /// In the same transaction.
        var next: Position { Position(revision: revision, sub: sub &+ 1) }

        static func < (a: Position, b: Position) -> Bool {
            a.revision.rawValue != b.revision.rawValue ? a.revision.rawValue < b.revision.rawValue : a.sub < b.sub
        }
    }

    let position: Position
    let isTombstone: Bool
    /// The put has created its key.
    let isCreation: Bool
    /// Of the stored bytes.
    let checksum: UInt32
    let length: UInt32
    let fingerprint: Fingerprint
    var offset: UInt64

    /// The mark that a restore leaves when it raises the revision.
    var isMark: Bool { length == 0 }
    var isPut: Bool { !isTombstone && !isMark }
    var tableKey: [UInt8] {
        Table.revisionKey(main: position.revision.rawValue, sub: position.sub, isTombstone: isTombstone)
    }

    /// nil if no store can have written this.
    init?(key: [UInt8], value: [UInt8], offset: UInt64, lease: inout LeaseID) {
        guard let position = Position(tableKey: key), position.revision > .zero else { return nil }
        guard let stored = try? decodeKeyValue(value) else { return nil }
        isTombstone = key.count == 18
        let revision = position.revision
        let isPossible =
            if isTombstone {
                stored.version == 0 && stored.value.isEmpty
            } else {
                stored.modRevision == revision && stored.createRevision > .zero && stored.createRevision <= revision
                    && stored.version > 0 && stored.version < Revision.limit.rawValue
            }
        guard value.isEmpty ? !isTombstone : isPossible && !stored.key.isEmpty else { return nil }
        self.position = position
        isCreation = stored.version == 1
        self.offset = offset
        checksum = CRC32C.checksum(value)
        length = UInt32(value.count)
        fingerprint = Fingerprint(key: stored.key, value: stored.value)
        lease = stored.lease
    }

    func hasSameBytes(as other: Record) -> Bool {
        position == other.position && checksum == other.checksum && length == other.length
            && isTombstone == other.isTombstone
    }
}

/// Identifies a key with a value, in a record and in a logged put alike.
struct Fingerprint: Hashable {
    let key: UInt32
    let value: UInt32

    init(key: [UInt8], value: [UInt8]) {
        self.key = CRC32C.checksum(key)
        self.value = CRC32C.checksum(value, seed: self.key)
    }
}

extension Record.Position {
    init?(tableKey key: [UInt8]) {
        guard let main = key.withUnsafeBytes({ Table.mainRevision(ofKey: $0) }), Revision(main) < .limit else {
            return nil
        }
        self.init(revision: Revision(main), sub: key.number(UInt32.self, at: 13).byteSwapped)
    }
}

extension Revision {
    /// Higher numbers are damage. Sums below it cannot overflow.
    static let limit = Revision(1 << 61)
    /// The revision of an empty store.
    static let first = Revision(1)

    var previous: Revision { Revision(rawValue - 1) }
}
