import QuarterdeckModel

/// Trouble that began together: findings of which each starts soon after the one before.
struct Incident {
    /// An election follows its cause within seconds, and measurements come five seconds late.
    private static let chainMilliseconds: Int64 = 20_000
    /// Continuous trouble is split into incidents of this length.
    private static let longestMilliseconds: Int64 = 10 * 60_000

    /// By their start. Never empty.
    private(set) var findings: [Finding]

    /// - Parameter findings: by their start.
    static func all(in findings: [Finding]) -> [Incident] {
        var incidents: [Incident] = []
        for finding in findings where finding.isTrouble {
            // The start of a member ends the incident of its absence, however long that was.
            let absence =
                finding.kind != .restart
                ? nil : incidents.lastIndex { $0.findings.of(.down, .silent).contains { $0.member == finding.member && finding.from - $0.until < chainMilliseconds } }
            if let absence {
                incidents[absence].findings.append(finding)
            } else if let last = incidents.last, finding.from - last.lastStart <= chainMilliseconds, finding.from - last.span.lowerBound <= longestMilliseconds {
                incidents[incidents.count - 1].findings.append(finding)
            } else {
                incidents.append(Incident(findings: [finding]))
            }
        }
        return incidents
    }

    private var lastStart: Moment { findings[findings.count - 1].from }

    var span: ClosedRange<Moment> { findings[0].from...findings.map(\.until).reduce(findings[0].from, max) }

    /// The time in which its findings began.
    var onset: ClosedRange<Moment> { findings[0].from...findings.filter { $0.kind != .restart }.map(\.from).reduce(findings[0].from, max) }

    /// The finding that names it in a list.
    var main: Finding {
        let order: [Finding.Kind] = [.corrupt, .noSpace, .down, .silent, .cutOff, .noAnswer, .unseen, .slowFsync, .election, .noLeader, .clocks, .compaction]
        return order.lazy.compactMap { kind in findings.first { $0.kind == kind } }.first ?? findings[0]
    }

    var isOver: Bool { findings.allSatisfy(\.isOver) }
}

/// A recording as reports read it.
package struct RecordedHistory {
    /// A recorder writes every five seconds.
    private static let gapMilliseconds: Int64 = 15_000
    /// A person who names a time is this far off at most.
    private static let nearMilliseconds: Int64 = 5 * 60_000

    /// Of its newest file.
    let header: RecordingHeader
    /// Of each file, oldest first. Never empty.
    let summaries: [RecordingSummary]
    /// The lines of a span of time, and perhaps some around it.
    let events: (ClosedRange<Moment>) -> [RecordedEvent]
    /// Trouble and gaps, by their start.
    let findings: [Finding]
    let incidents: [Incident]

    package init(header: RecordingHeader, summaries: [RecordingSummary], events: @escaping (ClosedRange<Moment>) -> [RecordedEvent]) {
        precondition(!summaries.isEmpty, "a recording without a file")
        (self.header, self.summaries, self.events) = (header, summaries, events)
        var list = FindingList()
        for finding in summaries.flatMap(\.findings) { list.add(finding) }
        for (before, next) in zip(summaries, summaries.dropFirst()) where next.start - before.end > RecordedHistory.gapMilliseconds {
            list.add(Finding(.gap, nil, from: before.end, until: next.start, "nothing was recorded"))
        }
        findings = list.all.byStart
        incidents = Incident.all(in: findings)
    }

    /// A recording that is in memory as a whole.
    package init(header: RecordingHeader, events: [RecordedEvent]) {
        self.init(header: header, summaries: [RecordingSummary(of: events, start: header.start)]) { _ in events }
    }

    package var span: ClosedRange<Moment> { summaries[0].start...summaries.map(\.end).reduce(summaries[0].start, max) }

    package func past(folder: String?) -> RecordedPast {
        let list = incidents.map { RecordedPast.Incident(at: $0.main.from, title: $0.main.text) }.sorted { $0.at < $1.at }
        return RecordedPast(start: span.lowerBound, end: span.upperBound, folder: folder, incidents: list)
    }

    /// The start of the newest incident. nil: there is none.
    package var lastIncident: Moment? { incidents.last?.span.lowerBound }

    /// - Parameter zone: seconds to add to UTC for the times in the text.
    package func report(_ topic: Report.Topic, zone: Int) -> Report {
        switch topic {
        case .moment(let moment): IncidentReport(self, around: moment, zone: zone).report
        case .space: SpaceReport(self, zone: zone).report
        }
    }

    /// The incident that began nearest to the moment, or else the newest one that still lasted.
    func incident(near moment: Moment) -> Incident? {
        func distance(_ incident: Incident) -> Int64 { max(0, incident.onset.lowerBound - moment, moment - incident.onset.upperBound) }
        let nearest = incidents.min { distance($0) < distance($1) }
        return nearest.flatMap { distance($0) <= RecordedHistory.nearMilliseconds ? $0 : nil } ?? incidents.last { $0.span.contains(moment) }
    }
}

extension RecordingSummary {
    /// Enough for trouble that lasts the whole time. More would make the header of a file slow to read.
    private static let findingLimit = 500
    private static let prefixLimit = 40

    package init(of events: [RecordedEvent], start: Moment) {
        self.init(start: start, end: events.map(\.at).reduce(start, max))
        var reader = FindingReader()
        for recorded in events {
            reader.read(recorded)
            if case .writes(let sample) = recorded.event { writes.add(sample, limit: RecordingSummary.prefixLimit) }
            if case .cluster(let state) = recorded.event, let size = Size(state, at: recorded.at) { sizes = [sizes.first ?? size, size] }
        }
        findings = Array(reader.findings.filter(\.isTrouble).prefix(RecordingSummary.findingLimit))
    }
}
