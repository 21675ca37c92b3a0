import Base

/// Iterates over the fields of a protobuf message. It stops at a malformed field, and accepts a message that is cut
/// off: the ledger sees only the beginning of a large one.
struct ProtobufFields: Sequence, IteratorProtocol {
    struct Field {
        var number: UInt64
        /// Of a varint.
        var value: Int64 = 0
        /// Of a string or a message.
        var bytes = UnsafeRawBufferPointer(start: nil, count: 0)

        var fields: ProtobufFields { ProtobufFields(bytes) }
    }

    private var reader: ByteReader

    init(_ message: UnsafeRawBufferPointer) { reader = ByteReader(message) }

    @inline(__always)
    mutating func next() -> Field? {
        do throws(DecodingFault) {
            guard let (number, type) = try reader.readTag() else { return nil }
            var field = Field(number: UInt64(number))
            switch type {
            case .varint: field.value = Int64(bitPattern: try reader.readVarint())
            case .lengthDelimited:
                let length = try reader.readVarint()
                field.bytes = try reader.readSlice(Swift.min(Int(clamping: length), reader.remaining))
            default: try reader.skip(type)
            }
            return field
        } catch {
            return nil
        }
    }

    /// The first field with this number. A missing field is 0 and empty, as in proto3.
    @inline(__always)
    subscript(number: UInt64) -> Field {
        var rest = self
        while !rest.reader.isAtEnd {
            // Every header begins with two IDs of ten bytes, which the ledger does not need.
            let tag = UInt64(reader.base[rest.reader.offset])
            if tag & 0x87 == 0, tag >> 3 != number, rest.reader.skipShortTagAndVarint() { continue }
            guard let field = rest.next() else { break }
            if field.number == number { return field }
        }
        return Field(number: number)
    }
}

extension ByteReader {
    /// Returns false, and skips nothing, near the end of the message and for a malformed number.
    @inline(__always)
    fileprivate mutating func skipShortTagAndVarint() -> Bool {
        guard remaining >= 11 else { return false }
        let word = UInt64(littleEndian: base.loadUnaligned(fromByteOffset: offset &+ 1, as: UInt64.self))
        let lastBytes = ~word & 0x8080_8080_8080_8080
        if lastBytes != 0 {
            offset &+= 2 &+ lastBytes.trailingZeroBitCount / 8
        } else if base[offset &+ 9] < 0x80 {
            offset &+= 10
        } else if base[offset &+ 10] < 0x80 {
            offset &+= 11
        } else {
            return false
        }
        return true
    }
}
