import QuarterdeckPlatform

/// Files that people write, as editors and Windows save them: in an `Encoding`, and with any line ends.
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
        let bytes: [UInt8]
        do { bytes = try FileReader.bytes(at: path, limit: maxBytes + 1) } catch {
            if error.number == ENOENT || error.number == ENOTDIR { return nil }
            throw Fault(reason: "cannot be read: \(error)")
        }
        guard bytes.count <= maxBytes else { throw Fault(reason: "longer than \(maxBytes >> 10) KB") }
        return bytes
    }

    // MARK: Text of bytes

    /// The text of a whole file, without its byte order mark. Its lines end with LF.
    package static func text(_ bytes: [UInt8]) throws(Fault) -> String {
        let encoding = Encoding(bytes)
        let text: String = try encoding.decode(bytes.dropFirst(encoding.mark.count))
        try refuseZeros(at: text.utf8)
        guard memchr(bytes, 0x0d, bytes.count) != nil else { return text }
        var lines = String.UnicodeScalarView()
        var before: Unicode.Scalar = " "
        for scalar in text.unicodeScalars {
            if scalar == "\r" { lines.append("\n") } else if scalar != "\n" || before != "\r" { lines.append(scalar) }
            before = scalar
        }
        return String(lines)
    }

    /// At the end of `text`.
    package static func fault(_ text: String, _ reason: String) -> Fault {
        let lines = text.split(omittingEmptySubsequences: false) { $0.isNewline }
        return Fault(line: lines.count, column: (lines.last?.count ?? 0) + 1, reason: reason)
    }
}
