import QuarterdeckGRPC
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem

/// A recording's file. Opening it reads the header and finds the lines. They are decoded later, in parts.
package struct Recording: Sendable {
    package let path: String
    package let header: RecordingHeader
    /// The range of each line after the header.
    package private(set) var lines: [Range<Int>]
    private let data: Data

    /// - Throws: `CommandFailure` with one line: missing file, not a recording, later version, damaged.
    package init(path: String) throws {
        let full = Paths.expanded(path)
        let data: Data
        do {
            data = try Data(contentsOf: URL(fileURLWithPath: full), options: .alwaysMapped)
        } catch {
            let reason = access(full, R_OK) == 0 ? "cannot be read" : String(cString: strerror(errno)).lowercased()
            throw CommandFailure(description: "\(path): \(reason)")
        }
        try self.init(data, path: full)
    }

    /// - Parameter path: the origin of `data`, for messages.
    package init(_ data: Data, path: String) throws {
        self.path = path
        let data = try Recording.plain(try Recording.unpacked(data, path: path), path)
        self.data = data
        let foreign = CommandFailure(description: "\(path): not a recording of quarterdeck")
        guard data.first == UInt8(ascii: "{") else { throw foreign }
        var lines: [Range<Int>] = []
        let count = data.count
        data.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) in
            var start = 0
            while start < count {
                let found = memchr(bytes.baseAddress! + start, 10, count - start)
                let end = found.map { $0 - UnsafeMutableRawPointer(mutating: bytes.baseAddress!) } ?? count
                // The last line may be incomplete, if the recorder was killed.
                if found == nil, bytes[end - 1] != UInt8(ascii: "}") { break }
                // Mail and version control may have converted the line ends to CR LF.
                lines.append(start..<(end > start && bytes[end - 1] == 13 ? end - 1 : end))
                start = end + 1
            }
        }
        guard let first = lines.first else { throw foreign }
        header = try Recording.header(data[first], path: path)
        self.lines = Array(lines.dropFirst())
        // Check every line now, so that damage is reported before a console opens. Decoding all of them would take too long.
        for (index, line) in self.lines.enumerated() {
            let isSound = line.count > 8 && data[line.lowerBound] == UInt8(ascii: "{") && data[line.upperBound - 1] == UInt8(ascii: "}")
            guard isSound else { throw CommandFailure(description: "\(path): damaged in line \(index + 2)") }
        }
        // An incomplete last line may end with a brace by chance.
        if let last = self.lines.last, last.upperBound == count, (try? decode(self.lines.count - 1, JSONDecoder())) == nil {
            self.lines.removeLast()
        }
    }

    /// Reads the first line of a file.
    static func header(_ line: Data, path: String) throws -> RecordingHeader {
        // JSONDecoder would guess UTF-16, in which a line feed is not one byte.
        guard !line.contains(0), let probe = try? JSONDecoder().decode(Probe.self, from: line), probe.format == RecordingHeader.formatName else {
            throw CommandFailure(description: "\(path): not a recording of quarterdeck")
        }
        guard probe.version <= RecordingHeader.newestVersion else {
            throw CommandFailure(description: "\(path): recorded by a later version of quarterdeck (format \(probe.version))")
        }
        guard var header = try? JSONDecoder().decode(RecordingHeader.self, from: line) else { throw CommandFailure(description: "\(path): damaged in line 1") }
        (header.start, header.cluster, header.summary) = (header.start.bounded, header.cluster.bounded, header.summary?.bounded)
        return header
    }

    /// The content of a file that is compressed with gzip. Other data stay as they are.
    /// - Parameter isWhole: false: `data` are only the beginning of the file.
    static func unpacked(_ data: Data, path: String, isWhole: Bool = true) throws -> Data {
        guard data.starts(with: [0x1f, 0x8b]) else { return data }
        func failure(_ phrase: String) -> CommandFailure { CommandFailure(description: "\(path) \(phrase)") }
        let inflater = Gzip.Inflater()
        var content: [UInt8] = []
        func append(_ piece: UnsafeRawBufferPointer) throws {
            guard content.count + piece.count <= rewrittenLimitBytes else {
                throw failure("has more than \(rewrittenLimitBytes >> 20) MB: it is none of ours")
            }
            content.append(contentsOf: piece)
        }
        do {
            try data.withUnsafeBytes { try inflater.write($0, to: append) }
        } catch let damage as Gzip.Damage {
            throw failure(damage.phrase)
        }
        guard inflater.isComplete || !isWhole else { throw failure("is cut off: its end is missing") }
        return Data(content)
    }

    /// Recordings that an editor has saved are converted like other text, if they fit into memory twice.
    private static let rewrittenLimitBytes = 256 << 20

    /// UTF-8 without a byte order mark. The recorder's own output is not copied.
    private static func plain(_ data: Data, _ path: String) throws -> Data {
        do {
            guard TextFile.Encoding(data) != .utf8, data.count <= rewrittenLimitBytes else {
                try TextFile.refuseZeros(at: data)
                return data
            }
            return Data(try TextFile.text([UInt8](data)).utf8)
        } catch { throw CommandFailure(description: error.described(in: path)) }
    }

    private struct Probe: Decodable {
        var format: String
        var version: Int
    }

    /// - Throws: `CommandFailure` with the line.
    package func decode(_ index: Int, _ decoder: JSONDecoder) throws -> RecordedEvent {
        do {
            return try decoder.decode(RecordedEvent.self, from: data[lines[index]])
        } catch {
            throw CommandFailure(description: "\(path): damaged in line \(index + 2)")
        }
    }

    /// All lines at once.
    package func events() throws -> [RecordedEvent] {
        let decoder = JSONDecoder()
        return try lines.indices.map { try decode($0, decoder) }
    }

    /// The time of the last line, read without the others.
    package var end: Moment {
        struct Time: Decodable { var t: Int64 }
        for line in lines.reversed() {
            if let time = try? JSONDecoder().decode(Time.self, from: data[line]) { return max(Moment(milliseconds: time.t).bounded, header.start) }
        }
        return header.start
    }
}
