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

    private let message: UnsafeRawBufferPointer
    private var offset = 0

    init(_ message: UnsafeRawBufferPointer) { self.message = message }

    @inline(__always)
    mutating func next() -> Field? {
        guard let tag = varint() else { return nil }
        var field = Field(number: tag >> 3)
        switch tag & 7 {
        case 0:
            guard let value = varint() else { return nil }
            field.value = Int64(bitPattern: value)
        case 1: offset += 8
        case 5: offset += 4
        case 2:
            guard let length = varint() else { return nil }
            let count = Int(Swift.min(length, UInt64(message.count - offset)))
            field.bytes = UnsafeRawBufferPointer(start: message.baseAddress?.advanced(by: offset), count: count)
            offset += count
        default: return nil
        }
        return field
    }

    /// The first field with this number. A missing field is 0 and empty, as in proto3.
    @inline(__always)
    subscript(number: UInt64) -> Field {
        var rest = self
        while rest.offset < message.count {
            // Every header begins with two IDs of ten bytes, which the ledger does not need.
            let tag = UInt64(message[rest.offset])
            if tag & 0x87 == 0, tag >> 3 != number, rest.skipShortTagAndVarint() { continue }
            guard let field = rest.next() else { break }
            if field.number == number { return field }
        }
        return Field(number: number)
    }

    /// Returns false, and skips nothing, near the end of the message and for a malformed number.
    @inline(__always)
    private mutating func skipShortTagAndVarint() -> Bool {
        guard message.count &- offset >= 11 else { return false }
        let word = UInt64(littleEndian: message.loadUnaligned(fromByteOffset: offset &+ 1, as: UInt64.self))
        let lastBytes = ~word & 0x8080_8080_8080_8080
        if lastBytes != 0 {
            offset &+= 2 &+ lastBytes.trailingZeroBitCount / 8
        } else if message[offset &+ 9] < 0x80 {
            offset &+= 10
        } else if message[offset &+ 10] < 0x80 {
            offset &+= 11
        } else {
            return false
        }
        return true
    }

    @inline(__always)
    private mutating func varint() -> UInt64? {
        if offset < message.count, case let byte = message[offset], byte < 0x80 {
            offset &+= 1
            return UInt64(byte)
        }
        var value: UInt64 = 0
        var shift: UInt64 = 0
        while offset < message.count, shift < 70 {
            let byte = message[offset]
            offset += 1
            value |= UInt64(byte & 0x7f) &<< shift
            if byte < 0x80 { return value }
            shift += 7
        }
        return nil
    }
}
