import Base

/// A response message that is written at once. `AnswerStream` makes those that turn out too large for it.
package struct AnswerBuffer {
    /// The error of a read that has more to write after `maxBytes`. It never reaches a client.
    package static let stopped = ServiceError(.resourceExhausted, "the answer was stopped")

    /// The place of a message's length.
    struct Mark { fileprivate let offset: Int }

    package var writer: ByteWriter
    let maxBytes: Int

    package init(_ writer: ByteWriter = ByteWriter(), maxBytes: Int = .max) {
        self.writer = writer
        self.maxBytes = maxBytes
    }

    package var count: Int { writer.bytes.count }

    /// Call it before more is written.
    @inline(__always)
    func checkpoint() throws(ReadFault) {
        if count >= maxBytes { throw .service(AnswerBuffer.stopped) }
    }

    /// Begins a field that is a message. `endMessage` puts its length in front of it.
    mutating func beginMessage(_ field: UInt32) -> Mark {
        writer.writeTag(field, .lengthDelimited)
        writer.write(0 as UInt8)
        return Mark(offset: count - 1)
    }

    mutating func endMessage(_ mark: Mark) {
        let length = count - mark.offset - 1
        if length < 0x80 {
            writer.bytes[mark.offset] = UInt8(length)
            return
        }
        var prefix = ByteWriter(capacity: 10)
        prefix.writeVarint(UInt64(length))
        writer.bytes.replaceSubrange(mark.offset...mark.offset, with: prefix.bytes)
    }
}
