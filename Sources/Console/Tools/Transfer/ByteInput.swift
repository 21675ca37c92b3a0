import QuarterdeckPlatform
import QuarterdeckSystem

/// The bytes of a file from its beginning, in pieces, as UTF-8 without a byte order mark. Text that Windows saved as UTF-16 is converted on the way.
final class ByteInput {
    private let descriptor: Int32
    private var window: [UInt8] = []
    private var at = 0
    /// Of the next byte; counted by whoever takes line ends.
    private(set) var line = 1
    private(set) var readBytes = 0

    private enum Encoding { case unknown, utf8, utf16(isBig: Bool) }
    private var encoding = Encoding.unknown
    /// Of UTF-16: the bytes of half a character.
    private var rest: [UInt8] = []

    private static let pieceBytes = 256 << 10

    /// - Parameter file: one that can be read from its beginning again. Whoever has it may close it meanwhile.
    init(_ file: Int32) throws(RecordFault) {
        descriptor = dup(file)
        guard lseek(descriptor, 0, SEEK_SET) == 0 else { throw RecordFault("cannot be read from its beginning: \(String(cString: strerror(errno)).lowercased())") }
    }

    /// Text that is in memory.
    init(text: [UInt8]) throws(RecordFault) {
        descriptor = -1
        var piece = text
        try begin(&piece)
        if case .utf16(let isBig) = encoding { piece = try converted(piece, isBig: isBig) }
        if !rest.isEmpty { throw RecordFault("this is UTF-16, and ends in the middle of a character: save it as UTF-8") }
        window = piece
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
        if descriptor < 0 { return false }
        while window.isEmpty {
            var piece = try read()
            if case .unknown = encoding { try begin(&piece) }
            switch encoding {
            case .utf16(let isBig):
                if piece.isEmpty, !rest.isEmpty { throw RecordFault("this is UTF-16, and ends in the middle of a character: save it as UTF-8", line: line) }
                if piece.isEmpty { return false }
                window = try converted(rest + piece, isBig: isBig)
            case .utf8, .unknown:
                if piece.isEmpty { return false }
                window = piece
            }
        }
        return true
    }

    private func read() throws(RecordFault) -> [UInt8] {
        while true {
            var failure: Int32 = 0
            let piece = [UInt8](unsafeUninitializedCapacity: ByteInput.pieceBytes) { buffer, count in
                let moved = Glibc.read(descriptor, buffer.baseAddress!, buffer.count)
                count = max(0, moved)
                if moved < 0 { failure = errno }
            }
            if failure == EINTR { continue }
            guard failure == 0 else { throw RecordFault("cannot be read: \(String(cString: strerror(failure)).lowercased())") }
            readBytes += piece.count
            return piece
        }
    }

    /// What the first bytes say, as in `TextFile`.
    private func begin(_ piece: inout [UInt8]) throws(RecordFault) {
        let head = Array(piece.prefix(4)) + [1, 1, 1, 1]
        switch (head[0], head[1]) {
        case (0xff, 0xfe) where head[2] != 0 || head[3] != 0: encoding = .utf16(isBig: false)
        case (0xfe, 0xff): encoding = .utf16(isBig: true)
        case (0xff, 0xfe), (0, 0): throw RecordFault("this is UTF-32: save it as UTF-8")
        case (0, _) where head[1] < 0x80 && piece.count > 1: encoding = .utf16(isBig: true)
        case (_, 0) where head[0] < 0x80 && piece.count > 1: encoding = .utf16(isBig: false)
        default: encoding = .utf8
        }
        if case .utf16 = encoding, head[0] >= 0xfe { piece.removeFirst(2) }
        if head.starts(with: [0xef, 0xbb, 0xbf]) { piece.removeFirst(3) }
    }

    private func converted(_ bytes: [UInt8], isBig: Bool) throws(RecordFault) -> [UInt8] {
        var units: [UInt16] = []
        units.reserveCapacity(bytes.count / 2)
        var index = 0
        while index + 1 < bytes.count {
            units.append(isBig ? UInt16(bytes[index]) << 8 | UInt16(bytes[index + 1]) : UInt16(bytes[index + 1]) << 8 | UInt16(bytes[index]))
            index += 2
        }
        // The second half of a character may be in the next piece.
        if let last = units.last, UTF16.isLeadSurrogate(last) {
            units.removeLast()
            index -= 2
        }
        rest = Array(bytes[index...])
        guard let text = String(validating: units, as: UTF16.self) else { throw RecordFault("this is UTF-16, but damaged: save it as UTF-8", line: line) }
        return Array(text.utf8)
    }
}
