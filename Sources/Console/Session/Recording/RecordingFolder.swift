import QuarterdeckIncidents
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import Synchronization

/// Reads the directory of `quarterdeck record`. Each file in it is a whole recording of a quarter of an hour at most, named after its start. A recorder may add,
/// compress and remove files at any time.
package final class RecordingFolder: Sendable {
    /// One file: `2026-12-25T03-00-00.000Z.jsonl`, with `.gz` once it is finished.
    struct Segment: Hashable, Sendable {
        var start: Moment
        var path: String

        var isPacked: Bool { path.hasSuffix(".gz") }

        init(start: Moment, in folder: String) { (self.start, path) = (start, folder + "/" + Format.iso(start).replacing(":", with: "-") + ".jsonl") }

        /// nil: another file.
        init?(name: String, in folder: String) {
            let numbers = name.prefix(23).split { !$0.isASCII || !$0.isNumber }.compactMap { Int64($0) }
            guard numbers.count == 7, numbers.allSatisfy({ $0 < 10_000 }), let day = Moment(year: numbers[0], month: numbers[1], day: numbers[2]) else { return nil }
            self.init(start: day.later(by: .milliseconds(((numbers[3] * 60 + numbers[4]) * 60 + numbers[5]) * 1_000 + numbers[6])), in: folder)
            guard [path, path + ".gz"].contains(folder + "/" + name) else { return nil }
            path = folder + "/" + name
        }
    }

    struct Content: Sendable {
        var header: RecordingHeader
        var events: [RecordedEvent]
        /// The length of its text.
        var bytes = 0
        /// Why its lines end early. nil: they do not.
        var earlyEnd: String?

        var summary: RecordingSummary {
            var summary = RecordingSummary(of: events, start: header.start)
            if let earlyEnd { summary.noteEarlyEnd(earlyEnd) }
            return summary
        }
    }

    /// Finished files do not change.
    private struct Cache {
        var summaries: [Segment: RecordingSummary] = [:]
        /// The last one was used last.
        var contents: [(segment: Segment, content: Content)] = []
        var damage: [String: String] = [:]
    }

    /// Two hours of a calm cluster.
    private static let contentLimit = 8
    private static let contentLimitBytes = 12 << 20
    /// Enough for nearly every header, compressed or not.
    private static let headBytes = 24 << 10

    package let path: String
    private let cache = Mutex(Cache())

    init(unchecked path: String) { self.path = path }

    /// - Parameter path: also the directory of a kept playground.
    /// - Throws: `CommandFailure` if it cannot be read, or has no recording.
    package convenience init(path: String) throws {
        let memory = Paths.expanded(path).joined(path: SessionMemory.folderName)
        self.init(unchecked: Self.isFolder(memory) ? memory : Paths.expanded(path))
        _ = try newestHeader()
    }

    package static func isFolder(_ path: String) -> Bool { LogFiles.isFolder(Paths.expanded(path)) }

    /// Oldest first. A file that is being compressed is listed once.
    func segments() -> [Segment] {
        let all = ((try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []).compactMap { Segment(name: $0, in: path) }
        return Dictionary(all.map { ($0.start, $0) }) { $0.isPacked ? $0 : $1 }.values.sorted { $0.start < $1.start }
    }

    /// Why files were left out so far, a line for each.
    package var damage: [String] { cache.withLock { $0.damage.values.sorted() } }

    // MARK: One file

    private func data(of segment: Segment) throws -> Data {
        // The recorder may have compressed it since it was listed.
        for path in [segment.path, segment.path + ".gz"] {
            if let data = try? Data(contentsOf: URL(fileURLWithPath: path), options: segment.isPacked ? .mappedIfSafe : []) { return data }
        }
        throw CommandFailure(description: "\(FileFailure(path: segment.path, number: access(segment.path, R_OK) == 0 ? EIO : errno))")
    }

    func header(of segment: Segment) throws -> RecordingHeader {
        try Recording.header(try firstLine(of: segment), path: segment.path)
    }

    private func firstLine(of segment: Segment) throws -> Data {
        let data = try data(of: segment)
        var text = try Recording.unpacked(data.prefix(RecordingFolder.headBytes), path: segment.path, isWhole: false)
        if !text.withUnsafeBytes({ $0.contains(10) }) { text = try Recording.unpacked(data, path: segment.path) }
        return text.withUnsafeBytes { Data($0.prefix { $0 != 10 }) }
    }

    /// The lines up to the first one that cannot be read: a crash or a power cut may leave anything at the end of a file.
    /// - Returns: also the bytes of those lines.
    func read(_ segment: Segment) throws -> (content: Content, lines: Data) {
        let text = try Recording.unpacked(try data(of: segment), path: segment.path), lines = [UInt8](text).split(separator: 10, omittingEmptySubsequences: false).dropLast()
        var content = Content(header: try Recording.header(Data(lines.first ?? []), path: segment.path), events: [])
        let decoder = JSONDecoder(), start = lines[0].endIndex + 1
        var end = start
        for line in lines.dropFirst() {
            guard var event = try? decoder.decode(RecordedEvent.self, from: Data(line)) else { break }
            event.at = max(event.at, content.events.last?.at ?? content.header.start)
            content.events.append(event)
            end = line.endIndex + 1
        }
        content.bytes = end
        if end < text.count {
            let name = segment.path.split(separator: "/").last ?? ""
            let lost = Format.bytes(text.count - end)
            content.earlyEnd = "\(name) ends early: \(lost) from line \(content.events.count + 2) on cannot be read"
        }
        return (content, text.dropFirst(start).prefix(end - start))
    }

    /// nil: the file is damaged or gone.
    func content(of segment: Segment) -> Content? {
        let known = cache.withLock { cache -> Content? in
            guard let place = cache.contents.firstIndex(where: { $0.segment == segment }) else { return nil }
            cache.contents.append(cache.contents.remove(at: place))
            return cache.contents.last?.content
        }
        if let known { return known }
        guard let content = noting(segment, { try read(segment).content }) else { return nil }
        guard segment.isPacked else { return content }
        cache.withLock { cache in
            cache.contents = cache.contents.suffix(RecordingFolder.contentLimit - 1) + [(segment, content)]
            var bytes = cache.contents.reduce(0) { $0 + $1.content.bytes }
            while cache.contents.count > 1, bytes > Self.contentLimitBytes {
                bytes -= cache.contents.removeFirst().content.bytes
            }
        }
        return content
    }

    /// - Parameter withFindings: false: they may be left out.
    private func summary(of segment: Segment, withFindings: Bool = true) -> RecordingSummary? {
        guard segment.isPacked else { return content(of: segment)?.summary }
        if let known = cache.withLock({ $0.summaries[segment] }) { return known }
        let stored = (try? firstLine(of: segment)).flatMap { RecordingSummary(header: $0, withFindings: withFindings) }
        // A person may have compressed the file, and not the recorder. Or it is damaged, and this names the damage.
        let summary = stored ?? content(of: segment)?.summary
        cache.withLock { $0.summaries[segment] = withFindings ? summary : nil }
        return summary
    }

    private func noting<T>(_ segment: Segment, _ read: () throws -> T) -> T? {
        do { return try read() } catch {
            if access(segment.path, F_OK) == 0 { cache.withLock { $0.damage[segment.path] = "\(error)" } }
            return nil
        }
    }

    // MARK: All files

    package func newestHeader() throws -> RecordingHeader {
        guard access(path, R_OK | X_OK) == 0 else { throw CommandFailure(description: "\(FileFailure(path: path, number: errno))") }
        var failure: any Error = CommandFailure(description: "\(Paths.abbreviated(path)): this directory has no recording. quarterdeck record makes one")
        for segment in segments().reversed() { do { return try header(of: segment) } catch { failure = error } }
        throw failure
    }

    /// The files that have the lines of a span of time.
    func segments(during span: ClosedRange<Moment>) -> ArraySlice<Segment> {
        let all = segments(), first = all.lastIndex { $0.start <= span.lowerBound } ?? 0
        return all[first...].prefix { $0.start <= span.upperBound }
    }

    func events(during span: ClosedRange<Moment>) -> [RecordedEvent] { segments(during: span).flatMap { content(of: $0)?.events ?? [] } }

    /// The lines of the files in which these revisions were written, oldest first. A restore repeats revisions, so
    /// the newest file that has one counts.
    func events(around revisions: [Revision]) -> [[RecordedEvent]] {
        let all = segments()
        let firsts: [Revision?] = all.map { summary(of: $0)?.sizes.first?.revision }
        let places = Set(revisions.compactMap { revision in firsts.lastIndex { $0.map { $0 < revision } ?? false } })
        // The lines about a revision follow it by some seconds.
        let wanted = places.union(places.map { $0 + 1 }).union(revisions.isEmpty ? [] : [0])
        return wanted.filter(all.indices.contains).sorted().compactMap { content(of: all[$0])?.events }
    }

    /// The time of the last line. It reads one file.
    package var end: Moment? { segments().reversed().lazy.compactMap { self.summary(of: $0) }.first?.end }

    /// Reads the header of each file, and all of the newest one.
    /// - Parameter moment: if there are too many findings, those near it are kept. nil: the newest.
    package func history(near moment: Moment? = nil) throws -> RecordedHistory {
        let header = try newestHeader(), segments = segments()
        let summaries = FindingBudget.summaries(of: segments, near: moment, start: \.start, summary: summary)
        cache.withLock { [kept = Set(segments)] cache in cache.summaries = cache.summaries.filter { kept.contains($0.key) } }
        guard !summaries.isEmpty else { throw CommandFailure(description: damage.first ?? "\(Paths.abbreviated(path)): its files are gone") }
        return RecordedHistory(header: header, summaries: summaries) { span in
            self.segments(during: span).flatMap { self.content(of: $0)?.events.filter { span.contains($0.at) } ?? [] }
        }
    }
}
