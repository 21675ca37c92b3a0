/// How much of a member's log was read. Without it, a log that is not understood would look like a quiet night.
package struct LogCoverage: Hashable, Sendable {
    package var name: String
    /// nil: no line names its writer.
    package var member: MemberID?
    package var lineCount = 0
    /// The lines that have a record of etcd.
    package var understoodCount = 0
    /// nil: no line has a time.
    package var span: ClosedRange<Moment>?
    /// etcd logs its elections at the level `info`.
    package var hasInfoLines = false
    package var lacksZone = false
    /// The parts that could not be read, each as a clause.
    package var problems: [String] = []

    package init(name: String) { self.name = name }

    package mutating func include(_ moment: Moment) {
        span = min(span?.lowerBound ?? moment, moment)...max(span?.upperBound ?? moment, moment)
    }

    /// `cp1: 482 lines, 2027-01-02 22:41:07 to 22:43:10, 0 understood`.
    package func text(zone: ZoneRules) -> String {
        var parts = [Format.plural(Int64(lineCount), "line")]
        if let span {
            let isOneDay = Format.day(span.lowerBound, zone: zone) == Format.day(span.upperBound, zone: zone)
            let end =
                isOneDay ? Format.clock(span.upperBound, zone: zone) : Format.dayAndClock(span.upperBound, zone: zone)
            parts.append("\(Format.dayAndClock(span.lowerBound, zone: zone)) to \(end)")
        }
        if lineCount > 0 { parts.append("\(Format.count(understoodCount)) understood") }
        var remarks = problems
        if understoodCount > 0, !hasInfoLines { remarks.append("it has no info lines, in which etcd logs elections") }
        if understoodCount > 0, span == nil { remarks.append("its lines have no date, which an election needs") }
        if lacksZone { remarks.append("its times have no zone, and are read as local time") }
        return "\(name): " + ([parts.joined(separator: ", ")] + remarks).joined(separator: "; ")
    }
}

/// The lines about elections in the past of one member's log.
package struct LogDigest: Sendable {
    package var coverage: LogCoverage
    /// Oldest first, by the log's own clock.
    package var entries: [LogEntry] = []
    /// By its newest line about them. Empty: it has none.
    package var voters: [MemberID] = []
    /// Its newest lines that decide whether the member has ended with an error.
    package var endings: [LogLine] = []

    package init(_ coverage: LogCoverage) { self.coverage = coverage }
}
