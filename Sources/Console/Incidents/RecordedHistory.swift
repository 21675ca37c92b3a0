import QuarterdeckModel
import QuarterdeckMonitoring

/// A recording as reports read it.
package struct RecordedHistory {
    /// A person who names a time is this far off at most.
    private static let nearMilliseconds: Int64 = 5 * 60_000
    /// A list reads the lines of earlier versions for this many of the newest incidents. Each may cost a whole file.
    private static let rereadLimit = 20

    /// Of its newest file.
    let header: RecordingHeader
    /// Of each file, oldest first. Never empty.
    let summaries: [RecordingSummary]
    /// The lines of a span of time, and perhaps some around it.
    let events: (ClosedRange<Moment>) -> [RecordedEvent]
    /// Trouble, gaps and omissions, by their start.
    let findings: [Finding]
    let incidents: [Incident]
    /// The faults of a playground, oldest first.
    private let faultPages: [FaultPage]
    private let problems: [ProblemEpisode]
    private let blindness: Blindness
    /// The times of the files whose summaries do not have the console's problems.
    private let olderFiles: SpanSet

    package init(
        header: RecordingHeader, summaries: [RecordingSummary],
        events: @escaping (ClosedRange<Moment>) -> [RecordedEvent]
    ) {
        precondition(!summaries.isEmpty, "a recording without a file")
        self.header = header
        self.summaries = summaries
        self.events = events
        var list = FindingList()
        var timeline = ProblemTimeline()
        var marks: [String: RecordingSummary.Mark] = [:]
        var lastEnd: Moment?
        var accounts: [HarmAccount] = []
        for summary in summaries {
            var gap = summary.findings.first { $0.kind == .gap && $0.from < summary.start }?.span
            // A damaged file leaves a gap, too. A console's recording has no lines while nothing changes.
            if let lastEnd, header.logs != nil, summary.start.since(lastEnd) > FindingReader.silenceLimit {
                list.add(Finding(.gap, nil, from: lastEnd, until: summary.start, Finding.unexplainedGap))
                gap = lastEnd...summary.start
            }
            // A playground stops and starts its nodes with the console.
            if header.isOfConsole == true { marks = [:] }
            for finding in marks.events(until: summary.firstMarks ?? [:], across: gap) { list.add(finding) }
            for finding in summary.findings { list.add(finding) }
            for account in summary.accounts ?? [] { accounts.update(account) }
            for episode in summary.problems ?? [] { timeline.add(episode) }
            if summary.lastMarks?.values.contains(where: { $0.leadingTerm != nil }) == true {
                for name in marks.keys { marks[name]?.leadingTerm = nil }
            }
            marks = summary.lastMarks.map { marks.merging($0) { $1.filled(from: $0) } } ?? [:]
            lastEnd = summary.end
        }
        let blindness = Blindness(list.all)
        self.blindness = blindness
        findings = list.all.compactMap(blindness.corrected).byStart
        problems = timeline.episodes.filter { !blindness.explains($0) }
        let older: [RecordingSummary] = summaries.filter { $0.problems == nil }
        olderFiles = SpanSet(older.map { $0.start...max($0.start, $0.end) })
        incidents = Incident.all(in: findings, problems: problems)
        faultPages = FaultPage.all(in: accounts)
    }

    /// A recording that is in memory as a whole.
    package init(header: RecordingHeader, events: [RecordedEvent]) {
        self.init(header: header, summaries: [RecordingSummary(of: events, start: header.start)]) { _ in events }
    }

    package var span: ClosedRange<Moment> {
        summaries[0].start...summaries.map(\.end).reduce(summaries[0].start, max)
    }

    /// The incidents and the faults, oldest first. An incident that a fault explains has no row of its own.
    package var rows: [(title: String, span: ClosedRange<Moment>)] {
        let own: [Int] = incidents.indices.filter { faultPage(at: incidents[$0].start) == nil }
        let rows = own.map { index -> (title: String, span: ClosedRange<Moment>) in
            let incident = incidents[index]
            let worst = problem(of: incident, mayReadLines: incidents.count - index <= Self.rereadLimit)
            return (title: worst?.title ?? incident.main.text, span: incident.start...incident.span.upperBound)
        }
        return (rows + faultPages.map { ($0.title, $0.span) }).sorted { $0.span.lowerBound < $1.span.lowerBound }
    }

    /// The faults that were on at a time, or shortly before it.
    func faultPage(at moment: Moment) -> FaultPage? {
        faultPages.last { $0.span.widened(before: 2_000, after: Incident.lagMilliseconds).contains(moment) }
    }

    /// The page that is wanted for a time: that of its faults, or of the nearest ones if no incident is nearer.
    func faultPage(near moment: Moment) -> FaultPage? {
        if let page = faultPage(at: moment) { return page }
        if let incident = incident(near: moment) { return faultPage(at: incident.start) }
        let (limit, time) = (Self.nearMilliseconds, moment...moment)
        return faultPages.last { $0.span.widened(before: limit, after: limit).overlaps(time) }
    }

    /// `demo, 2027-01-08 17:10:10 UTC`.
    func title(at moment: Moment, zone: ZoneRules) -> String {
        let hours = zone.offsetSeconds(at: moment) == 0 ? "" : Format.offset(moment, zone: zone)
        return "\(header.cluster.name), \(Format.dayAndClock(moment, zone: zone)) UTC\(hours)"
    }

    /// The console's worst problem during the incident. For files of earlier versions it comes from their states.
    func problem(of incident: Incident, mayReadLines: Bool = true) -> ProblemEpisode? {
        guard mayReadLines, olderFiles.overlaps(incident.onset) else { return incident.worstProblem(among: problems) }
        // The margins show whether a problem is older than the incident, and whether it lasts.
        let time = incident.onset.widened(before: 90_000, after: 30_000)
        var timeline = ProblemTimeline()
        for recorded in events(time) where time.contains(recorded.at) {
            guard case .cluster(let state) = recorded.event else { continue }
            timeline.read(state.problems(at: recorded.at), at: recorded.at)
        }
        return incident.worstProblem(among: timeline.episodes.filter { !blindness.explains($0) })
    }

    /// A sentence for each thing that a limit or damage has cut from the recording.
    package func omissions(zone: ZoneRules) -> [String] {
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

    /// The start of the newest incident or faults. nil: there is none.
    package var lastIncident: Moment? {
        let own: Incident? = incidents.last { faultPage(at: $0.start) == nil }
        return [own?.start, faultPages.last?.span.lowerBound].compactMap(\.self).max()
    }

    package func report(_ topic: Report.Topic, zone: ZoneRules) -> Report {
        switch topic {
        case .moment(let moment):
            faultPage(near: moment).map {
                $0.report(titled: title(at: $0.span.lowerBound, zone: zone), engine: header.cluster.engine, zone: zone)
            } ?? IncidentReport(self, around: moment, zone: zone).report
        case .now: report(.moment(lastIncident ?? span.upperBound), zone: zone)
        case .space: SpaceReport(self, zone: zone).report
        }
    }

    /// The incident that began nearest to the moment, or else the newest one that still lasted.
    func incident(near moment: Moment) -> Incident? {
        // Lists show whole seconds.
        if let named = incidents.first(where: { (0..<1_000).contains($0.start.since(moment).milliseconds) }) { return named }
        func distance(_ incident: Incident) -> Int64 {
            max(0, incident.onset.lowerBound.since(moment).milliseconds, moment.since(incident.onset.upperBound).milliseconds)
        }
        let candidates = incidents.filter {
            $0.span.widened(before: Self.nearMilliseconds, after: Self.nearMilliseconds).contains(moment)
        }
        let nearest = candidates.min { distance($0) < distance($1) }
        return nearest.flatMap { distance($0) <= Self.nearMilliseconds ? $0 : nil }
            ?? candidates.last { $0.span.contains(moment) }
    }
}
