import Base
import CQuarterdeckISAL

/// gzip for messages and files, by ISA-L. Its states take some hundred kilobytes, and are not kept between messages.
package enum Gzip {
    package enum Fault: Error, Equatable {
        /// More than the limit comes out of it.
        case tooLarge
        /// No gzip stream, or a damaged one.
        case damaged(String)
    }

    /// What `compressed` holds, at most `limit` bytes of it: memory grows with what comes out, never beyond the limit.
    package static func decompress(_ compressed: UnsafeRawBufferPointer, limit: Int) throws(Fault) -> [UInt8] {
        let inflater = Inflater(bufferBytes: min(max(4 * compressed.count, 1 << 10), 256 << 10))
        var output: [UInt8] = []
        do {
            try inflater.write(compressed) { piece in
                guard piece.count <= limit - output.count else { throw Fault.tooLarge }
                output.append(contentsOf: piece)
            }
        } catch let damage as Damage {
            throw .damaged(word(damage.outcome))
        } catch {
            throw .tooLarge
        }
        guard inflater.isComplete else { throw .damaged("unexpected EOF") }
        return output
    }

    /// ISA-L 2.30 does not initialize all fields. Old heap bytes in `hist_bits` would choose the window's size.
    static func allocateCleared<State>(_: State.Type) -> UnsafeMutablePointer<State> {
        let bytes = MemoryLayout<State>.size
        let memory = UnsafeMutableRawPointer.allocate(byteCount: bytes, alignment: MemoryLayout<State>.alignment)
        memory.initializeMemory(as: UInt8.self, repeating: 0, count: bytes)
        return memory.bindMemory(to: State.self, capacity: 1)
    }

    /// As Go's reader says it.
    private static func word(_ outcome: Int32) -> String {
        switch outcome {
        case ISAL_END_INPUT: "unexpected EOF"
        case ISAL_INVALID_WRAPPER, ISAL_UNSUPPORTED_METHOD: "gzip: invalid header"
        case ISAL_INCORRECT_CHECKSUM: "gzip: invalid checksum"
        default: "flate: corrupt input"
        }
    }

    /// Below this a message is sent as it is: gzip's own 18 bytes and the work would gain nothing.
    static let leastBytes = 1 << 10

    /// nil when it would not get smaller.
    package static func compress(_ message: [UInt8]) -> [UInt8]? {
        guard message.count >= leastBytes, message.count <= Int(Int32.max) else { return nil }
        let state = allocateCleared(isal_zstream.self)
        defer { state.deallocate() }
        isal_deflate_stateless_init(state)
        state.pointee.end_of_stream = 1
        state.pointee.gzip_flag = UInt16(IGZIP_GZIP)
        var output = [UInt8](repeating: 0, count: message.count)
        let outcome = message.withUnsafeBytes { input in
            output.withUnsafeMutableBytes { output in
                state.pointee.next_in = UnsafeMutablePointer(mutating: input.baseAddress!.assumingMemoryBound(to: UInt8.self))
                state.pointee.avail_in = UInt32(input.count)
                state.pointee.next_out = output.baseAddress!.assumingMemoryBound(to: UInt8.self)
                state.pointee.avail_out = UInt32(output.count)
                return isal_deflate_stateless(state)
            }
        }
        guard outcome == COMP_OK, state.pointee.avail_in == 0 else { return nil }
        output.removeLast(Int(state.pointee.avail_out))
        return output
    }
}
