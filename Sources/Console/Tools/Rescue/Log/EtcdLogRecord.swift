import Base

/// A record of etcd's write-ahead log. It borrows the memory of its segment. (docs/internals/etcd-storage.md §6.1)
package struct EtcdLogRecord {
    package enum Kind: UInt64 { case metadata = 1, entry, hardState, checksum, snapshot }

    package private(set) var kind: Kind?
    /// CRC-32C of the data of all records up to this one.
    private(set) var checksum: UInt32 = 0
    package private(set) var data: ByteReader

    /// - Returns: nil at the end of the file, or at space that was reserved and not written yet.
    package init?(from segment: inout ByteReader) throws(DecodingFault) {
        guard segment.remaining >= 8, case let length = try segment.read(UInt64.self), length != 0 else { return nil }
        // The size is in the lower 56 bits. With the highest bit set, the next three are the size of the padding.
        let size = Int(length & 0x00ff_ffff_ffff_ffff)
        let start = segment.offset
        _ = try segment.readSlice(size + (length >> 63 == 1 ? Int(length >> 56 & 7) : 0))
        var fields = ByteReader(segment.base, offset: start, count: size)
        data = ByteReader(segment.base, offset: start, count: 0)
        var last: UInt32 = 0
        while let (field, type) = try fields.readTag() {
            switch (field, type) {
            case _ where field <= last: throw .malformed("a field of a record is repeated")
            case (1, .varint): kind = Kind(rawValue: try fields.readVarint())
            case (2, .varint): checksum = UInt32(truncatingIfNeeded: try fields.readVarint())
            case (3, .lengthDelimited): data = try fields.readMessage()
            default: throw .malformed("field \(field) of a record")
            }
            last = field
        }
    }
}

/// The first fields of a protobuf message. etcd's entries, hard states, snapshots and small requests need no more.
package struct EtcdFields {
    private var numbers: (UInt64, UInt64, UInt64) = (0, 0, 0)
    /// Field 4, which is the data of an entry.
    package private(set) var payload = UnsafeRawBufferPointer(start: nil, count: 0)

    package init(_ message: ByteReader) throws(DecodingFault) {
        var message = message
        while let (field, type) = try message.readTag() {
            switch (field, type) {
            case (1, .varint): numbers.0 = try message.readVarint()
            case (2, .varint): numbers.1 = try message.readVarint()
            case (3, .varint): numbers.2 = try message.readVarint()
            case (4, .lengthDelimited): payload = try message.readCountedSlice()
            default: try message.skip(type)
            }
        }
    }

    /// `raftpb.Entry`. Kind 0 is a request, and the others change the members.
    package var entry: (kind: UInt64, term: UInt64, index: UInt64) { numbers }
    /// `walpb.Snapshot`
    package var snapshot: (index: UInt64, term: UInt64) { (numbers.0, numbers.1) }
    /// `raftpb.HardState`
    var commit: UInt64 { numbers.2 }
    /// `raftpb.ConfChange`. Kind 0 adds a voter, and 1 removes a member.
    var memberChange: (kind: UInt64, member: MemberID) { (numbers.1, MemberID(numbers.2)) }
    /// Of `LeaseRevokeRequest`, `CompactionRequest` and `AlarmRequest`.
    var first: UInt64 { numbers.0 }
    /// Of `LeaseGrantRequest`.
    var second: UInt64 { numbers.1 }
}
