import Base
import QuarterdeckIncidents
import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckPlatform

/// The lines that a session remembers: in a playground's directory, or else only in memory. Confined to one queue.
final class MemoryStore: @unchecked Sendable {
    // @unchecked: `SessionMemory` uses it only on its queue, except for the constant `folder`.

    /// `docs/reference/playground.md` states these.
    private static let limits = RecordingLimits(bytes: 32 << 20, milliseconds: 30 * 86_400_000)
    private static let recentTime: TimeSpan = .minutes(30)
    private static let recentLimit: Int = 10_000

    let folder: RecordingFolder?
    private let logs: [String]
    private var writer: SegmentWriter?
    private var recent: [RecordedEvent] = []
    private var cluster: ClusterState

    init(_ cluster: ClusterState, path: String?, logs: [String]) {
        (self.cluster, self.logs) = (cluster, logs)
        folder = path.map(RecordingFolder.init(unchecked:))
    }

    private func header(at start: Moment) -> RecordingHeader {
        var header = RecordingHeader(program: "quarterdeck \(Version.text)", start: start, cluster: cluster, logs: logs)
        header.isOfConsole = true
        return header
    }

    /// - Parameter opening: the first lines of a new file.
    func append(_ lines: [RecordedEvent], opening: [RecordedEvent], cluster: ClusterState, at now: Moment) throws {
        self.cluster = cluster
        guard let folder else {
            recent += lines
            let old: Int = recent.prefix { now.since($0.at) > Self.recentTime }.count
            return recent.removeFirst(max(old, recent.count - Self.recentLimit))
        }
        let writer: SegmentWriter = try writer ?? SegmentWriter(folder.path, limits: Self.limits)
        self.writer = writer
        let isNew: Bool = writer.needsSegment(at: now)
        if isNew { writer.begin(header(at: min(now, lines.first?.at ?? now))) }
        try writer.append(lines + (isNew ? opening : []))
    }

    /// The next start compresses the last file.
    func close() { writer = nil }

    func history(near moment: Moment?, now: Moment) throws -> RecordedHistory {
        try folder?.history(near: moment)
            ?? RecordedHistory(header: header(at: recent.first?.at ?? now), events: recent)
    }

    /// The authors of revisions of earlier sessions.
    func authors(of revisions: [Revision]) -> [WriteAuthor] {
        let wanted = Set(revisions)
        let files: [[RecordedEvent]] = folder?.events(around: revisions) ?? []
        var found: [Revision: WriteAuthor] = [:]
        for case .clients(.authors(let authors)) in files.joined().map(\.event) {
            for author in authors where wanted.contains(author.revision) { found[author.revision] = author }
        }
        return Array(found.values)
    }

    /// The observations of earlier sessions around a time.
    func revisions(around moment: Moment) -> RevisionClock {
        var clock = RevisionClock()
        for line in folder?.events(during: moment...moment.later(by: .minutes(1))) ?? [] {
            if case .cluster(let state) = line.event, let revision = state.revision { clock.saw(revision, at: line.at) }
        }
        return clock
    }
}
