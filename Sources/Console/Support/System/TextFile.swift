import QuarterdeckPlatform

/// Files that people write, read as editors and Windows save them: with a byte order mark, in UTF-16, with CR LF. The one place that makes
/// text of them.
package enum TextFile {
    /// A place in a text and what is wrong there, with the remedy.
    package struct Fault: Error, Hashable, CustomStringConvertible {
        /// From 1; nil: the file as a whole.
        package var line: Int?
        package var column: Int?
        package var reason: String

        /// `line 3, column 5: …`
        package var description: String {
            guard let line else { return reason }
            return "line \(line)" + (column.map { ", column \($0)" } ?? "") + ": " + reason
        }

        /// `path:3:5: …`, as compilers write it.
        package func described(in path: String) -> String {
            ([path] + [line, column].compactMap { $0.map(String.init) }).joined(separator: ":") + ": " + reason
        }
    }

    /// Scenarios, themes and configurations are written by hand; the longest that comes along has 2 KB.
    package static let maxBytes = 256 << 10

    /// nil: there is no such file.
    package static func read(_ path: String) throws(Fault) -> String? {
        guard let bytes = try bytes(path) else { return nil }
        return try text(bytes)
    }

    /// To see what a file is about: also of one that `read` refuses for its encoding. nil: there is none, or it is too long.
    package static func draft(_ path: String) -> String? {
        guard let bytes = try? bytes(path) else { return nil }
        return (try? text(bytes)) ?? String(decoding: bytes, as: UTF8.self)
    }

    /// Reads no more than what is allowed, whatever kind of file it is.
    private static func bytes(_ path: String) throws(Fault) -> [UInt8]? {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else {
            if errno == ENOENT || errno == ENOTDIR { return nil }
            throw Fault(reason: "cannot be read: \(String(cString: strerror(errno)).lowercased())")
        }
        defer { close(file) }
        var bytes: [UInt8] = []
        var piece = [UInt8](repeating: 0, count: 65_536)
        while bytes.count <= maxBytes {
            let count = Glibc.read(file, &piece, piece.count)
            if count == 0 { return bytes }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { throw Fault(reason: "cannot be read: \(String(cString: strerror(errno)).lowercased())") }
            bytes += piece[..<count]
        }
        throw Fault(reason: "longer than \(maxBytes >> 10) KB")
    }

    // MARK: Text of bytes

    /// UTF-8, or what its first bytes say. Lines end with LF afterwards, and the byte order mark is gone.
    package static func text(_ bytes: [UInt8]) throws(Fault) -> String {
        let text: String
        switch Encoding(bytes) {
        case .utf8(let mark): text = try utf8(bytes[mark...])
        case .utf16(let isBig, let mark): text = try utf16(bytes[mark...], isBig: isBig)
        case .utf32: throw Fault(reason: "this is UTF-32: save it as UTF-8")
        }
        guard text.utf8.contains(0x0d) else { return text }
        var lines = String.UnicodeScalarView()
        var before: Unicode.Scalar = " "
        for scalar in text.unicodeScalars {
            if scalar == "\r" { lines.append("\n") } else if scalar != "\n" || before != "\r" { lines.append(scalar) }
            before = scalar
        }
        return String(lines)
    }

    /// What the first bytes say. Text has no zeros: where every other byte is one, it is UTF-16 without its mark. (YAML 1.2, 5.2)
    private enum Encoding {
        case utf8(mark: Int)
        case utf16(isBig: Bool, mark: Int)
        case utf32

        init(_ bytes: [UInt8]) {
            let head = Array(bytes.prefix(4)) + [1, 1]
            self =
                switch (head[0], head[1]) {
                case (0xff, 0xfe): head[2] == 0 && head[3] == 0 ? .utf32 : .utf16(isBig: false, mark: 2)
                case (0xfe, 0xff): .utf16(isBig: true, mark: 2)
                case (0xef, 0xbb) where head[2] == 0xbf: .utf8(mark: 3)
                case (0, 0): .utf32
                case (0, _): .utf16(isBig: true, mark: 0)
                case (_, 0): .utf16(isBig: false, mark: 0)
                default: .utf8(mark: 0)
                }
        }
    }

    private static func utf8(_ bytes: ArraySlice<UInt8>) throws(Fault) -> String {
        if let text = String(validating: bytes, as: UTF8.self) { return text }
        // The longest valid beginning ends before the byte in question.
        var good = bytes.startIndex
        while good < bytes.endIndex {
            let byte = bytes[good]
            let length = byte < 0x80 ? 1 : byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : 2
            guard good + length <= bytes.endIndex, length == 1 || String(validating: bytes[good..<good + length], as: UTF8.self) != nil else { break }
            good += length
        }
        let byte = bytes[good]
        let name = "byte 0x" + String(byte, radix: 16, uppercase: true)
        let likely = String(data: Data([byte]), encoding: .windowsCP1252).map { ", in Windows-1252 it is \"\($0)\"" } ?? ""
        throw fault(String(decoding: bytes[..<good], as: UTF8.self), "\(name) is not UTF-8\(likely): save the file as UTF-8")
    }

    private static func utf16(_ bytes: ArraySlice<UInt8>, isBig: Bool) throws(Fault) -> String {
        var units: [UInt16] = []
        units.reserveCapacity(bytes.count / 2)
        var index = bytes.startIndex
        while index + 1 < bytes.endIndex {
            units.append(isBig ? UInt16(bytes[index]) << 8 | UInt16(bytes[index + 1]) : UInt16(bytes[index + 1]) << 8 | UInt16(bytes[index]))
            index += 2
        }
        guard bytes.count % 2 == 0, let text = String(validating: units, as: UTF16.self) else {
            throw Fault(reason: "this is UTF-16, but damaged: save it as UTF-8")
        }
        return text
    }

    /// At the end of `text`.
    package static func fault(_ text: String, _ reason: String) -> Fault {
        let lines = text.split(omittingEmptySubsequences: false) { $0.isNewline }
        return Fault(line: lines.count, column: (lines.last?.count ?? 0) + 1, reason: reason)
    }
}
