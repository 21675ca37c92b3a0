import QuarterdeckModel

/// The page about one moment: what clients felt, the time line, the most likely cause, what is ruled out, and what to do.
struct IncidentReport {
    /// A cause is looked for this long before the first finding, and measurements may come this long after the last.
    private static let marginMilliseconds: Int64 = 15_000
    /// A quiet time is described this far around the moment.
    private static let quietMilliseconds: Int64 = 5 * 60_000
    private static let timeLineLimit = 30

    private let history: RecordedHistory
    private let moment: Moment
    private let zone: Int
    private let incident: Incident?
    /// The time that the page is about.
    private let span: ClosedRange<Moment>
    /// All findings of that time.
    private let findings: [Finding]
    private let coverage: Coverage

    init(_ history: RecordedHistory, around moment: Moment, zone: Int) {
        (self.history, self.moment, self.zone) = (history, moment, zone)
        let incident = history.incident(near: moment), core = incident?.onset ?? moment...moment
        let margin = incident == nil ? IncidentReport.quietMilliseconds : IncidentReport.marginMilliseconds
        let span = core.lowerBound.advanced(byMilliseconds: -margin)...core.upperBound.advanced(byMilliseconds: margin)
        let events = history.events(span.lowerBound.advanced(byMilliseconds: -IncidentReport.marginMilliseconds)...span.upperBound)
        var reader = FindingReader()
        for event in events { reader.read(event) }
        // The list of the whole recording has the true start and end of each trouble.
        let own = incident?.findings ?? [], others = (history.findings + reader.findings.filter { !$0.isTrouble }).filter { $0.touches(span) && !own.contains($0) }
        (self.incident, self.span, findings) = (incident, span, (own + others).byStart)
        coverage = Coverage(events, during: span, header: history.header)
    }

    var diagnosis: Diagnosis? { incident.map { Diagnosis(findings, of: $0) } }

    var report: Report {
        guard let incident, let diagnosis else { return quiet }
        let evidence = diagnosis.evidence.prefix(8).map(line)
        return Report(
            title: title(incident.span.lowerBound), summary: diagnosis.statement,
            sections: [
                .init("What clients felt", felt), .init("Time line", timeLine), .init("Evidence for this cause", evidence.count < timeLine.count ? evidence : []),
                .init("Ruled out", coverage.ruledOut(besides: findings, at: incident.onset)), .init("Will it happen again?", outlook(incident)),
                .init("What to do", diagnosis.advice), .init("Not seen", coverage.blindSpots(at: incident.onset)),
            ])
    }

    private func title(_ moment: Moment) -> String {
        let hours = zone == 0 ? "" : (zone < 0 ? "-" : "+") + Format.pad(abs(zone) / 3_600, 2) + ":" + Format.pad(abs(zone) % 3_600 / 60, 2)
        return "\(history.header.cluster.name), \(Format.dayAndClock(moment, zone: zone)) UTC\(hours)"
    }

    /// With the day, if that is another one than the page's.
    private func time(_ other: Moment) -> String {
        let isSameDay = Format.day(other, zone: zone) == Format.day(incident?.span.lowerBound ?? moment, zone: zone)
        return isSameDay ? Format.clock(other, zone: zone) : Format.dayAndClock(other, zone: zone)
    }

    private func times(_ finding: Finding) -> String {
        if !finding.isOver { return "\(time(finding.from)) to at least \(time(finding.until))" }
        return time(finding.from) == time(finding.until) ? time(finding.from) : "\(time(finding.from)) to \(time(finding.until))"
    }

    private func line(_ finding: Finding) -> String { "\(times(finding)): \(finding.text)" }

    // MARK: Sections

    private var timeLine: [String] {
        // The verdict on a member that does not answer comes a few seconds late.
        let shown = findings.filter { finding in finding.kind != .unseen || !findings.of(.silent, .down, .unreached).contains { $0.member == finding.member } }
        let rest = shown.count - IncidentReport.timeLineLimit
        return shown.prefix(IncidentReport.timeLineLimit).map(line) + (rest > 0 ? ["\(rest) more: quarterdeck replay shows them"] : [])
    }

    private var felt: [String] {
        var lines = findings.of(.noSpace).map { "Every put was refused, \(times($0))." } + findings.of(.corrupt).map { "Every write was refused, \(times($0))." }
        lines += findings.of(.noLeader).filter { $0.until - $0.from >= 1_000 || !$0.isOver }.map { "Writes waited for a leader, \(times($0))." }
        let gaps = findings.of(.election).filter { $0.figure > 0 }
        if lines.isEmpty, !gaps.isEmpty { lines.append("Writes waited for a leader for about \(Format.span(milliseconds: gaps.reduce(0) { $0 + $1.figure } / 1_000)).") }
        lines += findings.of(.down).map { "Clients of \($0.member ?? "a member") had to use another member, \(times($0))." }
        let stalls = Dictionary(grouping: findings.of(.stalledReads)) { $0.member ?? "" }
        for (member, stalls) in stalls.sorted(by: { $0.key < $1.key }) where !findings.of(.down).contains(where: { $0.member == member }) {
            let total = Format.span(milliseconds: stalls.reduce(0) { $0 + ($1.until - $1.from) })
            lines.append("Linearizable reads through \(member) got no answer for about \(total), from \(time(stalls[0].from)) on.")
        }
        for (kind, text) in [(Finding.Kind.failedCalls, "ended with an error of the server's"), (.slowApplies, "took more than 100 ms to apply")] {
            // Every member applies every write.
            let counts = findings.of(kind).map(\.figure), count = kind == .failedCalls ? counts.reduce(0, +) : counts.max() ?? 0
            if count > 0 { lines.append("\(Format.plural(count, "request")) \(text).") }
        }
        guard lines.isEmpty else { return lines }
        let isChecked = coverage.hasReadChecks && findings.of(.noAnswer, .unseen, .silent, .gap).isEmpty
        return [isChecked ? "No effect was measured: each member answered the recorder's linearizable reads within a second. The recorder does not time writes." : "Not known."]
    }

    private func outlook(_ incident: Incident) -> [String] {
        let main = incident.main, same = history.incidents.filter { $0.main.kind == main.kind && $0.main.member == main.member }.map(\.span.lowerBound)
        let length = Format.span(milliseconds: history.span.upperBound - history.span.lowerBound), others = same.filter { $0 != incident.span.lowerBound }
        var lines = [
            others.isEmpty
                ? "This is the only such incident in \(length) of recording."
                : "It happened \(same.count) times in \(length) of recording, also at \(Format.list(others.suffix(4).map(time)))."
        ]
        if !incident.isOver { lines.append("It was not over at \(time(incident.span.upperBound)), where its data end.") }
        if !findings.of(.noSpace, .nearlyFull).isEmpty, let busiest = coverage.writes.prefixes.max(by: { $0.bytes < $1.bytes }), busiest.bytes > 0 {
            lines.append("Most bytes at that time went to \(busiest.name): \(Format.bytes(Int(busiest.bytes))) in \(Format.span(milliseconds: coverage.writes.spanMilliseconds)).")
        }
        return lines
    }

    // MARK: Without an incident

    private var quiet: Report {
        let before = history.incidents.last { $0.span.lowerBound < moment }, after = history.incidents.first { $0.span.lowerBound > moment }
        let nearest = Report.Section("The nearest incidents", [before, after].compactMap(\.self).map { line($0.main) })
        guard history.span.overlaps(moment...moment.advanced(byMilliseconds: 60_000)) || history.span.contains(moment.advanced(byMilliseconds: -60_000)) else {
            let summary = "Nothing was recorded at that time. The recording lasts from \(time(history.span.lowerBound)) to \(time(history.span.upperBound))."
            return Report(title: title(moment), summary: summary, sections: [nearest])
        }
        if let gap = findings.of(.gap).first(where: { $0.touches(moment...moment) }) {
            return Report(title: title(moment), summary: "Nothing was recorded from \(times(gap)): the recorder did not run, or could not write.", sections: [nearest])
        }
        let covered = span.clamped(to: history.span), inner = moment.clamped(to: covered)
        return Report(
            title: title(moment), summary: "The recording shows no trouble from \(time(covered.lowerBound)) to \(time(covered.upperBound)).",
            sections: [
                .init("What clients felt", felt), .init("Time line", timeLine), .init("Ruled out", coverage.ruledOut(besides: findings, at: inner...inner)), nearest,
                .init("Not seen", coverage.blindSpots(at: inner...inner)),
            ])
    }
}

extension RecordedHistory {
    /// The cause of the incident near a moment, for programs. nil: there is no incident.
    package func cause(near moment: Moment) -> (name: String, member: String?)? {
        IncidentReport(self, around: moment, zone: 0).diagnosis.map { (name: $0.cause.rawValue, member: $0.member) }
    }
}
