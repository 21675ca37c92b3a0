import QuarterdeckGRPC
import QuarterdeckIncidents
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem

/// Reads a recording's file of any length for reports, in bounded memory. The first pass sums it up in parts. A report
/// reads the file again, and decodes only the parts of its own time.
package struct RecordingScan {
    private struct Part {
        var lines: Range<Int>
        var summary: RecordingSummary
    }

    /// Splits bytes into numbered lines.
    private final class LineSink {
        /// No line of a recording is this long.
        private static let limitBytes = 16 << 20
        private let path: String
        private let take: (_ number: Int, _ line: Data, _ isWhole: Bool) throws -> Void
        private var pending = Data()
        private var count = 0

        init(_ path: String, take: @escaping (Int, Data, Bool) throws -> Void) {
            self.path = path
            self.take = take
        }

        func write(_ bytes: UnsafeRawBufferPointer) throws {
            var rest = bytes
            while let start = rest.baseAddress, let end = memchr(start, 10, rest.count) {
                let length = UnsafeRawPointer(end) - start
                pending.append(start.assumingMemoryBound(to: UInt8.self), count: length)
                count += 1
                try take(count, exchange(&pending, with: Data()), true)
                rest = UnsafeRawBufferPointer(rebasing: rest[(length + 1)...])
            }
            pending.append(contentsOf: rest)
            if pending.count > Self.limitBytes {
                throw CommandFailure(description: "\(path): damaged in line \(count + 1)")
            }
        }

        func finish() throws { if !pending.isEmpty { try take(count + 1, exchange(&pending, with: Data()), false) } }
    }

    private struct Enough: Error {}

    private static let partBytes = 2 << 20
    private static let blockBytes = 256 << 10

    private let path: String

    package init(path: String) { self.path = path }

    /// - Parameter moment: if there are too many findings, those near it are kept. nil: the newest.
    /// - Throws: `CommandFailure` with one line: missing file, not a recording, later version, damaged.
    package func history(near moment: Moment? = nil) throws -> RecordedHistory {
        var header: RecordingHeader?
        var parts: [Part] = []
        var builder: SummaryBuilder?
        var part = (firstLine: 2, bytes: 0)
        var lastLine = 1
        var state: RecordedEvent?
        var earlyEnd: String?
        let decoder = JSONDecoder()
        do {
            let isWhole = try scan { number, line, isWhole in
                guard let start = header?.start else { return header = try Recording.header(line, path: path) }
                guard let event = try? decoder.decode(RecordedEvent.self, from: line) else {
                    if isWhole { throw CommandFailure(description: "\(path): damaged in line \(number)") }
                    return earlyEnd = "the file ends in the middle of line \(number)"
                }
                if part.bytes >= Self.partBytes, let summary = builder?.summary {
                    parts.append(Part(lines: part.firstLine..<number, summary: summary))
                    part = (number, 0)
                    builder = SummaryBuilder(start: summary.end)
                    // Each part needs the names of the members.
                    if let state { builder?.add(RecordedEvent(at: summary.end, event: state.event)) }
                }
                if builder == nil { builder = SummaryBuilder(start: start) }
                builder?.add(event)
                if case .cluster = event.event { state = event }
                part.bytes += line.count
                lastLine = number
            }
            if !isWhole { earlyEnd = "the compressed file is cut off after line \(lastLine)" }
        } catch  where header == nil {
            // An editor may have saved it in another encoding. This reader also names what is wrong with the file.
            let file = try Recording(path: path)
            return RecordedHistory(header: file.header, events: try file.events())
        } catch let damage as Gzip.Damage {
            throw CommandFailure(description: "\(path) \(damage.phrase)")
        }
        guard let header else { throw CommandFailure(description: "\(path): not a recording of quarterdeck") }
        var last = (builder ?? SummaryBuilder(start: header.start)).summary
        if header.summary?.end ?? last.end > last.end {
            earlyEnd = earlyEnd ?? "the file lacks its lines after line \(lastLine)"
        }
        if let earlyEnd { last.noteEarlyEnd(earlyEnd) }
        parts.append(Part(lines: part.firstLine..<max(part.firstLine, lastLine + 1), summary: last))
        let spans = parts.map { (lines: $0.lines, span: $0.summary.start...$0.summary.end) }
        let summaries = FindingBudget.summaries(of: parts, near: moment, start: \.summary.start) { part, _ in
            part.summary
        }
        return RecordedHistory(header: header, summaries: summaries) { span in
            let wanted = spans.filter { $0.span.overlaps(span) }.map(\.lines)
            guard let first = wanted.first, let last = wanted.last else { return [] }
            return events(inLines: first.lowerBound..<last.upperBound, during: span)
        }
    }

    private func events(inLines lines: Range<Int>, during span: ClosedRange<Moment>) -> [RecordedEvent] {
        var events: [RecordedEvent] = []
        let decoder = JSONDecoder()
        // The first pass has reported any damage.
        _ = try? scan { number, line, _ in
            guard number < lines.upperBound else { throw Enough() }
            guard number >= lines.lowerBound, let event = try? decoder.decode(RecordedEvent.self, from: line),
                span.contains(event.at)
            else { return }
            switch event.event {
            case .canary, .workload, .clients: break
            default: events.append(event)
            }
        }
        return events
    }

    /// - Returns: false if the file is compressed, and its end is missing.
    private func scan(_ take: (Int, Data, Bool) throws -> Void) throws -> Bool {
        let file = open(Paths.expanded(path), O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { throw FileFailure(path: path, number: errno) }
        defer { close(file) }
        return try withoutActuallyEscaping(take) { take in
            let lines = LineSink(path, take: take)
            var inflater: Gzip.Inflater?
            var isFirst = true
            while true {
                let block: [UInt8]
                do throws(FileReader.Failure) { block = try FileReader.piece(of: file, limit: Self.blockBytes) } catch {
                    throw FileFailure(path: path, number: error.number)
                }
                if block.isEmpty { break }
                if isFirst, block.starts(with: [0x1f, 0x8b]) { inflater = Gzip.Inflater() }
                isFirst = false
                try block.withUnsafeBytes { bytes in
                    if let inflater { try inflater.write(bytes, to: lines.write) } else { try lines.write(bytes) }
                }
            }
            guard inflater?.isComplete != false else { return false }
            try lines.finish()
            return true
        }
    }
}
