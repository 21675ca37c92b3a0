import QuarterdeckPlatform
import QuarterdeckSystem

/// The text of a file from its beginning, byte by byte, as `TextFile.Reader` delivers it.
final class ByteInput {
    private let descriptor: Int32
    /// nil: the text is in memory.
    private var reader: TextFile.Reader?
    private var window: [UInt8] = []
    private var at = 0
    /// Of the next byte; counted by whoever takes line ends.
    private(set) var line = 1
    private(set) var readBytes = 0

    /// - Parameter file: one that can be read from its beginning again. Whoever has it may close it meanwhile.
    init(_ file: Int32) throws(RecordFault) {
        descriptor = dup(file)
        reader = TextFile.Reader(descriptor)
        guard lseek(descriptor, 0, SEEK_SET) == 0 else { throw RecordFault("cannot be read from its beginning: \(String(cString: strerror(errno)).lowercased())") }
    }

    /// Text that is in memory.
    init(text: [UInt8]) throws(RecordFault) {
        descriptor = -1
        do { window = Array(try TextFile.text(text).utf8) } catch { throw RecordFault(error.reason, line: error.line) }
    }

    deinit { if descriptor >= 0 { close(descriptor) } }

    // MARK: Taking

    /// nil: the end.
    func peek() throws(RecordFault) -> UInt8? {
        if at < window.count { return window[at] }
        return try fill() ? window[0] : nil
    }

    /// The byte that `peek` showed.
    func skip() {
        if window[at] == 10 { line += 1 }
        at += 1
    }

    func next() throws(RecordFault) -> UInt8? {
        guard let byte = try peek() else { return nil }
        skip()
        return byte
    }

    /// What comes next, without taking it: less than a piece of the file at its beginning.
    func preview(_ count: Int) throws(RecordFault) -> ArraySlice<UInt8> { try peek() == nil ? [] : window[at...].prefix(count) }

    /// Takes bytes up to one of `ends`, which stays. Returns false at the end of the file.
    func take(until isEnd: (UInt8) -> Bool, into text: inout [UInt8], limit: Int) throws(RecordFault) -> Bool {
        while try peek() != nil {
            let start = at
            var lines = 0
            let end = window.withUnsafeBufferPointer { bytes in
                var index = start
                while index < bytes.count, !isEnd(bytes[index]) {
                    if bytes[index] == 10 { lines += 1 }
                    index += 1
                }
                return index
            }
            guard text.count + end - start <= limit else { throw RecordFault("longer than \(limit >> 20) MiB: no key or value of etcd is", line: line) }
            text += window[start..<end]
            at = end
            line += lines
            if end < window.count { return true }
        }
        return false
    }

    // MARK: Reading

    private func fill() throws(RecordFault) -> Bool {
        at = 0
        window = []
        do throws(TextFile.Fault) {
            window = try reader?.next() ?? []
            if readBytes == 0 { try TextFile.refuseZeros(at: window) }
        } catch { throw RecordFault(error.reason, line: error.line.map { line + $0 - 1 }) }
        readBytes += window.count
        return !window.isEmpty
    }
}
