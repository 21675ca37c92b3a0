import QuarterdeckModel

/// A recording as reports read it.
package struct RecordedHistory {
    /// A person who names a time is this far off at most.
    private static let nearMilliseconds: Int64 = 5 * 60_000

    /// Of its newest file.
    let header: RecordingHeader
    /// Of each file, oldest first. Never empty.
    let summaries: [RecordingSummary]
    /// The lines of a span of time, and perhaps some around it.
    let events: (ClosedRange<Moment>) -> [RecordedEvent]
    /// Trouble, gaps and omissions, by their start.
    let findings: [Finding]
    let incidents: [Incident]

    package init(
        header: RecordingHeader, summaries: [RecordingSummary],
        events: @escaping (ClosedRange<Moment>) -> [RecordedEvent]
    ) {
        precondition(!summaries.isEmpty, "a recording without a file")
        self.header = header
        self.summaries = summaries
        self.events = events
        var list = FindingList()
        var marks: [String: RecordingSummary.Mark] = [:]
        var lastEnd: Moment?
        for summary in summaries {
            var gap = summary.findings.first { $0.kind == .gap && $0.from < summary.start }?.span
            // A damaged file leaves a gap, too. A console's recording has no lines while nothing changes.
            if let lastEnd, header.logs != nil, summary.start - lastEnd > FindingReader.silenceMilliseconds {
                list.add(Finding(.gap, nil, from: lastEnd, until: summary.start, Finding.unexplainedGap))
                gap = lastEnd...summary.start
            }
            for finding in marks.events(until: summary.firstMarks ?? [:], across: gap) { list.add(finding) }
            for finding in summary.findings { list.add(finding) }
            if summary.lastMarks?.values.contains(where: { $0.leadingTerm != nil }) == true {
                for name in marks.keys { marks[name]?.leadingTerm = nil }
            }
            marks = summary.lastMarks.map { marks.merging($0) { $1.filled(from: $0) } } ?? [:]
            lastEnd = summary.end
        }
        findings = list.all.compactMap(Blindness(list.all).corrected).byStart
        incidents = Incident.all(in: findings)
    }

    /// A recording that is in memory as a whole.
    package init(header: RecordingHeader, events: [RecordedEvent]) {
        self.init(header: header, summaries: [RecordingSummary(of: events, start: header.start)]) { _ in events }
    }

    package var span: ClosedRange<Moment> {
        summaries[0].start...summaries.map(\.end).reduce(summaries[0].start, max)
    }

    /// The incidents, oldest first.
    package var rows: [(title: String, span: ClosedRange<Moment>)] {
        incidents.map { ($0.main.text, $0.start...$0.span.upperBound) }
    }

    /// A sentence for each thing that a limit or damage has cut from the recording.
    package func omissions(zone: Int) -> [String] {
        findings.of(.omission).map { "\(Format.dayAndClock($0.from, zone: zone)): \($0.text)" }
    }

    /// Whether findings around this time were left out.
    package func hasOmission(at moment: Moment) -> Bool {
        let near = (moment...moment).widened(before: Self.nearMilliseconds, after: Self.nearMilliseconds)
        return findings.of(.omission).contains { $0.from < $0.until && $0.touches(near) }
    }

    package func past(folder: String?) -> RecordedPast {
        let list = rows.map { RecordedPast.Incident(at: $0.span.lowerBound, title: $0.title) }
        return RecordedPast(start: span.lowerBound, end: span.upperBound, folder: folder, incidents: list)
    }

    /// The start of the newest incident. nil: there is none.
    package var lastIncident: Moment? { incidents.last?.start }

    /// - Parameter zone: seconds to add to UTC for the times in the text.
    package func report(_ topic: Report.Topic, zone: Int) -> Report {
        switch topic {
        case .moment(let moment): IncidentReport(self, around: moment, zone: zone).report
        case .now: IncidentReport(self, around: span.upperBound, zone: zone).report
        case .space: SpaceReport(self, zone: zone).report
        }
    }

    /// The incident that began nearest to the moment, or else the newest one that still lasted.
    func incident(near moment: Moment) -> Incident? {
        // Lists show whole seconds.
        if let named = incidents.first(where: { (0..<1_000).contains($0.start - moment) }) { return named }
        func distance(_ incident: Incident) -> Int64 {
            max(0, incident.onset.lowerBound - moment, moment - incident.onset.upperBound)
        }
        let candidates = incidents.filter {
            $0.span.widened(before: Self.nearMilliseconds, after: Self.nearMilliseconds).contains(moment)
        }
        let nearest = candidates.min { distance($0) < distance($1) }
        return nearest.flatMap { distance($0) <= Self.nearMilliseconds ? $0 : nil }
            ?? candidates.last { $0.span.contains(moment) }
    }
}
