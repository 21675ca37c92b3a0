import CQuarterdeckISAL
import QuarterdeckGRPC

/// Compresses what goes through it, by ISA-L, into one gzip member that `gunzip` reads. (RFC 1952)
final class GzipWriter: ByteSink {
    private static let outputBytes = 128 << 10
    /// ISAL_DEF_LVL1_LARGE, a macro that Swift does not see.
    private static let levelBytes = 276 << 10

    private let next: any ByteSink
    private let state = QuarterdeckGRPC.Gzip.allocateCleared(isal_zstream.self)
    private let level = UnsafeMutablePointer<UInt8>.allocate(capacity: GzipWriter.levelBytes)
    private let output = UnsafeMutableRawPointer.allocate(byteCount: GzipWriter.outputBytes, alignment: 16)

    init(_ next: any ByteSink) {
        self.next = next
        isal_deflate_init(state)
        state.pointee.gzip_flag = UInt16(IGZIP_GZIP)
        state.pointee.level = 1
        state.pointee.level_buf = level
        state.pointee.level_buf_size = UInt32(GzipWriter.levelBytes)
    }

    deinit {
        state.deallocate()
        level.deallocate()
        output.deallocate()
    }

    func write(_ bytes: UnsafeRawBufferPointer) throws {
        var offset = 0
        while offset < bytes.count {
            let count = min(bytes.count - offset, 1 << 30)
            state.pointee.next_in = UnsafeMutablePointer(mutating: (bytes.baseAddress! + offset).assumingMemoryBound(to: UInt8.self))
            state.pointee.avail_in = UInt32(count)
            try drain()
            offset += count
        }
    }

    func finish() throws {
        state.pointee.next_in = nil
        state.pointee.avail_in = 0
        state.pointee.end_of_stream = 1
        repeat { try drain() } while state.pointee.internal_state.state != ZSTATE_END
        try next.finish()
    }

    /// Until it has taken the input, and has nothing more to say.
    private func drain() throws {
        repeat {
            state.pointee.next_out = output.assumingMemoryBound(to: UInt8.self)
            state.pointee.avail_out = UInt32(GzipWriter.outputBytes)
            let outcome = isal_deflate(state)
            precondition(outcome == COMP_OK, "isal_deflate: \(outcome)")
            let count = GzipWriter.outputBytes - Int(state.pointee.avail_out)
            if count > 0 { try next.write(UnsafeRawBufferPointer(start: output, count: count)) }
        } while state.pointee.avail_out == 0 || state.pointee.avail_in > 0
    }
}

/// Takes gzip members, one behind the other, and passes on what they hold.
final class GzipReader: ByteSink {
    private static let outputBytes = 256 << 10

    private let next: any ByteSink
    private let what: String
    private let state = QuarterdeckGRPC.Gzip.allocateCleared(inflate_state.self)
    private let output = UnsafeMutableRawPointer.allocate(byteCount: GzipReader.outputBytes, alignment: 16)
    /// In the middle of a member.
    private var isOpen = false
    private var members = 0

    /// - Parameter what: the file, for messages.
    init(_ next: any ByteSink, _ what: String) {
        self.next = next
        self.what = what
    }

    deinit {
        state.deallocate()
        output.deallocate()
    }

    func write(_ bytes: UnsafeRawBufferPointer) throws {
        guard var input = bytes.baseAddress?.assumingMemoryBound(to: UInt8.self) else { return }
        var left = bytes.count
        while left > 0 {
            if !isOpen {
                isal_inflate_init(state)
                state.pointee.crc_flag = UInt32(ISAL_GZIP)
                isOpen = true
            }
            let count = min(left, 1 << 30)
            state.pointee.next_in = UnsafeMutablePointer(mutating: input)
            state.pointee.avail_in = UInt32(count)
            repeat {
                state.pointee.next_out = output.assumingMemoryBound(to: UInt8.self)
                state.pointee.avail_out = UInt32(GzipReader.outputBytes)
                let outcome = isal_inflate(state)
                guard outcome == ISAL_DECOMP_OK else {
                    let isBegin = members == 0 && [ISAL_INVALID_WRAPPER, ISAL_UNSUPPORTED_METHOD].contains(outcome)
                    throw BrokenFile(.damaged, what, isBegin ? "is damaged: it is not compressed with gzip" : "is damaged: its gzip stream is broken")
                }
                let made = GzipReader.outputBytes - Int(state.pointee.avail_out)
                if made > 0 { try next.write(UnsafeRawBufferPointer(start: output, count: made)) }
                if state.pointee.block_state == ISAL_BLOCK_FINISH {
                    isOpen = false
                    members += 1
                    break
                }
            } while state.pointee.avail_in > 0 || state.pointee.avail_out == 0
            let used = count - Int(state.pointee.avail_in)
            input += used
            left -= used
        }
    }

    func finish() throws {
        guard members > 0, !isOpen else { throw BrokenFile(.cutOff, "\(what)", "is cut off: its end is missing") }
        try next.finish()
    }
}

/// gzip for other modules.
package enum Gzip {
    /// For a file of any size: passes the content of the compressed bytes that it takes to `next`.
    package static func reader(into next: any ByteSink, file: String) -> any ByteSink { GzipReader(next, file) }

    package static func packed(_ bytes: UnsafeRawBufferPointer) throws -> [UInt8] {
        let result = MemorySink(limit: .max, "memory"), writer = GzipWriter(result)
        try writer.write(bytes)
        try writer.finish()
        return result.bytes
    }

    /// - Parameters:
    ///   - file: its name, for messages.
    ///   - isWhole: false: `bytes` are only the beginning of the file, and the result is only the beginning of its content.
    package static func unpacked(_ bytes: UnsafeRawBufferPointer, file: String, limitBytes: Int, isWhole: Bool = true) throws -> [UInt8] {
        let result = MemorySink(limit: limitBytes, file), reader = GzipReader(result, file)
        try reader.write(bytes)
        if isWhole { try reader.finish() }
        return result.bytes
    }
}
