import Base

/// A response message while it is written. A large one is cut into parts, and its owner is asked before it grows.
package struct AnswerBuffer {
    package enum Verdict {
        case keep
        /// Frees the parts and then only counts, so that the error can name the answer's size.
        case count
        /// The read throws `AnswerBuffer.stopped`.
        case stop
    }

    /// The error of a read that the owner stopped. The owner knows why, and reports that to the client.
    package static let stopped = ServiceError(.resourceExhausted, "the answer was stopped")

    /// The place of a message's length.
    struct Mark {
        fileprivate let part: Int
        fileprivate let offset: Int
        fileprivate let bytesBefore: Int
    }

    /// The last part.
    package var writer: ByteWriter
    let partBytes: Int
    private var sealed: [[UInt8]] = []
    private var sealedBytes = 0
    private var isCounting = false
    private let grow: ((_ bytes: Int) -> Verdict)?

    /// One part. The read stops if it has more to write after `maxBytes`.
    package init(_ writer: ByteWriter = ByteWriter(), maxBytes: Int = .max) {
        self.writer = writer
        partBytes = maxBytes
        grow = nil
    }

    /// - Parameter grow: gets the size after each full part and between operations. It includes the memory of a sort.
    package init(_ writer: ByteWriter = ByteWriter(), partBytes: Int, grow: @escaping (_ bytes: Int) -> Verdict) {
        self.writer = writer
        self.partBytes = partBytes
        self.grow = grow
    }

    package var count: Int { sealedBytes + writer.bytes.count }
    /// Empty after the verdict `count`.
    package var parts: [[UInt8]] { isCounting ? [] : sealed + [writer.bytes] }

    /// Call it before more is written.
    @inline(__always)
    mutating func checkpoint(betweenOperations: Bool = false) throws(ReadFault) {
        if writer.bytes.count >= partBytes {
            try seal()
        } else if betweenOperations {
            try ask(scratchBytes: 0)
        }
    }

    /// The read holds `scratchBytes` besides the answer.
    mutating func ask(scratchBytes: Int) throws(ReadFault) {
        switch grow?(count + scratchBytes) ?? (count + scratchBytes < partBytes ? .keep : .stop) {
        case .keep: break
        case .count where scratchBytes == 0:
            isCounting = true
            sealed = []
        case .count, .stop: throw .service(AnswerBuffer.stopped)
        }
    }

    private mutating func seal() throws(ReadFault) {
        try ask(scratchBytes: 0)
        sealedBytes += writer.bytes.count
        // A buffer that grew by doubling has up to twice the memory that its owner counts.
        let isTight = writer.bytes.capacity - writer.bytes.count <= writer.bytes.count / 4
        if !isCounting { sealed.append(isTight ? writer.bytes : writer.bytes.withUnsafeBytes { [UInt8]($0) }) }
        writer = ByteWriter(capacity: partBytes + partBytes / 16)
    }

    /// Begins a field that is a message. `endMessage` puts its length in front of it.
    mutating func beginMessage(_ field: UInt32) -> Mark {
        writer.writeTag(field, .lengthDelimited)
        writer.write(0 as UInt8)
        return Mark(part: sealed.count, offset: writer.bytes.count - 1, bytesBefore: count)
    }

    mutating func endMessage(_ mark: Mark) {
        let length = count - mark.bytesBefore
        if length < 0x80, mark.part == sealed.count, !isCounting {
            writer.bytes[mark.offset] = UInt8(length)
            return
        }
        var prefix = ByteWriter(capacity: 10)
        prefix.writeVarint(UInt64(length))
        if !isCounting, mark.part == sealed.count {
            writer.bytes.replaceSubrange(mark.offset...mark.offset, with: prefix.bytes)
            return
        }
        if !isCounting { sealed[mark.part].replaceSubrange(mark.offset...mark.offset, with: prefix.bytes) }
        sealedBytes += prefix.bytes.count - 1
    }
}
