/// The facts of a recording that matter days later. Each finished file of a recorder has them in its header, so that nothing else of it has to be read.
public struct RecordingSummary: Hashable, Codable, Sendable {
    /// The largest database at one moment.
    public struct Size: Hashable, Codable, Sendable {
        public var at: Moment
        public var member: String
        public var bytes: Int64
        public var usedBytes: Int64?
        public var quotaBytes: Int64?
        public var revision: Revision?
        public var compactRevision: Revision?
        /// As in `MemberState`.
        public var isQuotaOnUsedBytes: Bool?

        /// The size that the quota limits.
        package var limitedBytes: Int64 { isQuotaOnUsedBytes == true ? usedBytes ?? bytes : bytes }

        /// nil: no member that answers has reported its size.
        package init?(_ cluster: ClusterState, at: Moment) {
            let largest = cluster.members.filter(\.isUp).max { ($0.limitedBytes ?? 0) < ($1.limitedBytes ?? 0) }
            guard let largest, let bytes = largest.dbSizeBytes else { return nil }
            (self.at, member, self.bytes, usedBytes, quotaBytes) = (at, largest.name, bytes, largest.dbSizeInUseBytes, largest.quotaBytes)
            (revision, compactRevision, isQuotaOnUsedBytes) = (cluster.revision, cluster.compactRevision, largest.isQuotaOnUsedBytes)
        }

        fileprivate var bounded: Size {
            func size(_ value: Int64) -> Int64 { value.clamped(to: -1...Int64(Bounds.bytes.upperBound)) }
            var result = self
            (result.at, result.bytes, result.usedBytes, result.quotaBytes) = (at.bounded, size(bytes), usedBytes.map(size), quotaBytes.map(size))
            result.revision = revision.map { Revision(size($0.rawValue)) }
            result.compactRevision = compactRevision.map { Revision(size($0.rawValue)) }
            return result
        }
    }

    /// The facts about a member that show what happened between two files.
    public struct Mark: Hashable, Codable, Sendable {
        public var startedAt: Moment?
        /// A time at which that process ran. nil: not recorded.
        package var seenAt: Moment?
        /// Set while it leads.
        public var leadingTerm: Term?
        /// Counts since its start.
        public var slowFsyncs: Int?
        public var failedCalls: Int?

        package init() {}

        fileprivate var bounded: Mark {
            var result = self
            result.startedAt = startedAt?.bounded
            result.seenAt = seenAt?.bounded
            result.slowFsyncs = slowFsyncs?.clamped(to: Bounds.count)
            result.failedCalls = failedCalls?.clamped(to: Bounds.count)
            return result
        }
    }

    public var start: Moment
    public var end: Moment
    /// The first and the last known facts, by the members' names. nil: not recorded.
    public var firstMarks: [String: Mark]?
    public var lastMarks: [String: Mark]?
    /// Trouble, gaps and omissions, by their start.
    public var findings: [Finding] = []
    /// The first and the last one.
    public var sizes: [Size] = []
    public var writes = WriteSample()
    /// Oldest first. nil: none, or not recorded.
    package var changes: [ClusterChange]?
    /// The console's problems, by their start. nil: not recorded.
    package var problems: [ProblemEpisode]?
    /// The newest form of each account with client statistics, by their start. nil: none, or not recorded.
    package var accounts: [HarmAccount]?

    package init(start: Moment, end: Moment) { (self.start, self.end) = (start, end) }

    package var bounded: RecordingSummary {
        var result = RecordingSummary(start: start.bounded, end: max(start, end).bounded)
        (result.findings, result.sizes, result.writes) = (findings.map(\.bounded), sizes.map(\.bounded), writes.bounded)
        result.changes = changes?.map(\.bounded)
        result.problems = problems?.map(\.bounded)
        result.accounts = accounts?.map(\.bounded)
        result.firstMarks = firstMarks?.mapValues(\.bounded)
        result.lastMarks = lastMarks?.mapValues(\.bounded)
        return result
    }
}

/// The recorded past of the cluster on the screen.
public struct RecordedPast: Hashable, Sendable {
    public struct Incident: Hashable, Sendable {
        public var at: Moment
        public var title: String

        package init(at: Moment, title: String) { (self.at, self.title) = (at, title) }
    }

    public var start: Moment
    public var end: Moment
    /// The directory of a recorder. nil: a single file.
    public var folder: String?
    /// Oldest first.
    public var incidents: [Incident]

    package init(start: Moment, end: Moment, folder: String?, incidents: [Incident]) { (self.start, self.end, self.folder, self.incidents) = (start, end, folder, incidents) }
}
