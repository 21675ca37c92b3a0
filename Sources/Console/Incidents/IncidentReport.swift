import Algorithms
import QuarterdeckModel
import QuarterdeckMonitoring

/// The page about one moment. The console's problem and the harm come first, then the causes, and last the three lists.
struct IncidentReport {
    /// A cause is looked for this long before the first finding, and measurements may come this long after the last.
    private static let marginMilliseconds: Int64 = 15_000
    /// The usual figures come from this time around the incident, and so do the other steps of a rolling restart.
    private static let surroundingMilliseconds: Int64 = 90_000
    /// A quiet time is described this far around the moment.
    private static let quietMilliseconds: Int64 = 5 * 60_000
    private static let lineLimit = 30

    private let history: RecordedHistory
    private let moment: Moment
    private let zone: ZoneRules
    let incident: Incident?
    let diagnosis: Diagnosis?
    let elections: [ReportDocument.ElectionRow]
    /// Those of the incident's time.
    let accounts: [HarmAccount]
    /// The console's worst problem during the incident, unless that is the absence of a member that has returned.
    private let problem: ProblemEpisode?
    /// The time that the page is about.
    private let span: ClosedRange<Moment>
    /// All findings of that time.
    private let findings: [Finding]
    private let coverage: Coverage
    private let facts: FactLists

    init(_ history: RecordedHistory, around moment: Moment, zone: ZoneRules) {
        let unusual = Self.unusualTime(in: history, around: moment)
        let incident = unusual == nil ? history.incident(near: moment) : nil
        let margin = incident == nil ? Self.quietMilliseconds : Self.marginMilliseconds
        let span = unusual ?? (incident?.onset ?? moment...moment).widened(before: margin, after: margin)
        let around = span.widened(before: Self.surroundingMilliseconds, after: Self.surroundingMilliseconds / 3)
        let events = history.events(around).filter { around.contains($0.at) }
        var reader = FindingReader()
        for event in events { reader.read(event) }
        // The list of the whole recording has the true start and end of each trouble.
        let context = reader.findings.filter { !$0.isTrouble && !$0.isBlindness && $0.kind != .refusedCalls }
        let own = Set(incident?.findings ?? [])
        let all = (history.findings.filter { $0.touches(around) || own.contains($0) } + context).byStart
        self.history = history
        self.moment = moment
        self.zone = zone
        self.incident = incident
        self.span = span
        let problem = incident.flatMap { history.problem(of: $0) }
        // The advice for an absent member would harm one that is back.
        let isBack: Bool =
            problem?.isOver == true
            && own.contains {
                [.down, .silent, .cutOff].contains($0.kind) && $0.isOver && $0.member != nil && $0.member == problem?.subject
            }
        self.problem = isBack ? nil : problem
        // An incident that only the console has detected has one finding, which is not stored.
        let derived = Array(own.subtracting(all))
        findings = (all.filter { $0.touches(span) || own.contains($0) } + derived).byStart
        let changes = history.summaries.flatMap { $0.changes ?? [] }
        let facts = FactLists(events.facts, older: changes, during: span, core: incident?.onset)
        self.facts = facts
        let evidence = Evidence(events, findings: all, hasTimedReads: history.header.isOfConsole != true)
        let core: TimeRange = incident?.onset.widened(before: 3_000, after: 3_000) ?? span
        accounts = evidence.accounts.filter { $0.span.overlaps(core) }
        diagnosis = incident.map { Diagnosis(of: $0, evidence, oddities: facts.oddities(beside: all), problem: problem) }
        // An election at the end of a gap has two findings.
        let numbers = Set(findings.of(.election).compactMap { evidence.election($0)?.number })
        elections = evidence.history.elections.filter { numbers.contains($0.number) }.map {
            ReportDocument.ElectionRow($0, evidence.history, zone: zone)
        }
        coverage = Coverage(events, during: span, header: history.header)
    }

    /// The minute from a moment between incidents, if it has oddities. An incident nearby must not hide them.
    private static func unusualTime(in history: RecordedHistory, around moment: Moment) -> TimeRange? {
        let time = (moment...moment).widened(before: 10_000, after: 45_000)
        guard history.incident(near: moment) != nil, !history.incidents.contains(where: { $0.span.overlaps(time) })
        else { return nil }
        let facts = FactLists(history.events(time).facts, older: [], during: time)
        return facts.oddities(beside: []).contains { time.contains($0.at ?? $0.span.lowerBound) } ? time : nil
    }

    var report: Report {
        guard let incident, let diagnosis else { return quiet }
        let suspects = diagnosis.explanations.map(\.suspect)
        let evidence = (suspects.flatMap(\.evidence) + diagnosis.explanations.flatMap(\.elections)).byStart.distinct
        let others = diagnosis.explanations.dropFirst().map { "From \(time($0.start)) on: \($0.statement)" }
        let lists = lists
        return Report(
            title: title(incident.start), summary: opening(incident, diagnosis),
            sections: [
                .init("What clients felt", felt), .init("Cause", [conclusion].compactMap(\.self)),
                .init("Other causes", others), .init("Keys that changed", accounts.flatMap { $0.keys ?? [] }),
                .init("Time line", timeLine),
                .init("Evidence", evidence.count < timeLine.count ? lines(evidence) : []),
                .init("Ruled out", ruledOut.map(\.line)), .init("Will it happen again?", outlook(incident)),
                .init("What to do", advice(suspects)), .init("Not seen", notSeen(at: incident.onset)),
            ] + lists.first + [lists.more])
    }

    /// The first cause with its evidence. nil: there was no incident.
    private var conclusion: String? {
        guard let all = diagnosis?.explanations else { return nil }
        return all[0].statement + (all.count == 1 ? "" : " It does not explain all of the harm: see \"Other causes\".")
    }

    private var lists: (first: [Report.Section], more: Report.Section) {
        facts.sections(hasLogs: history.header.logs != [], time: time)
    }

    /// The worst of the measured harm, in one or two sentences.
    private func harm(of incident: Incident) -> String {
        // Reads fail in any outage.
        let checks = findings.of(.failedCheck).filter { !$0.text.contains("linearizable reads") }
        let leaderless = incident.findings.of(.noLeader).filter { $0.span.milliseconds >= 3_000 }
        let shown = ([incident.main] + checks + leaderless + incident.findings.of(.failedWrites)).distinct.prefix(2)
        let sentences: [String] = shown.map { "\($0.text) (\(times($0)))".asSentence }
        guard let problem else { return sentences.joined(separator: " ") }
        return incident.main.text == problem.title ? "Seen: \(times(incident.main))." : sentences[0]
    }

    /// The console's advice comes first, and replaces the advice for guesses.
    private func advice(_ suspects: [Suspect]) -> [String] {
        guard let problem else { return suspects.flatMap(\.advice).distinct }
        let proven: [String] = suspects.filter { $0.question == nil }.flatMap(\.advice)
        return ([problem.remedy] + proven).distinct.filter { $0 != Diagnosis.generalAdvice }
    }

    private func opening(_ incident: Incident, _ diagnosis: Diagnosis) -> String {
        let suspects = diagnosis.explanations.map(\.suspect)
        let first = suspects[0]
        var sentences: [String] = []
        if let problem { sentences = [problem.cause, problem.remedy] }
        sentences.append(harm(of: incident))
        let worst: ProgramHarm? = accounts.flatMap(\.programs).max { $0.severity < $1.severity }
        if let worst, worst.isHarmed { sentences.insert(worst.fact, at: 0) }
        sentences += accounts.compactMap(\.outside).filter(\.hasHarm).prefix(1).map { $0.texts[0] }
        if first.attribution.cause == .unknown {
            sentences += first.details
        } else if first.question == nil, "\(first.fact)." != incident.main.text.asSentence {
            sentences.append("\(first.fact).")
        }
        if let fact = suspects.compactMap(\.openFact).first { sentences.append("Around that time: \(fact).") }
        return sentences.distinct.joined(separator: " ")
    }

    var ruledOut: [Coverage.Exclusion] {
        guard let incident, let diagnosis else {
            // The measurements are those of the whole page, so any gap in it counts.
            guard history.span.contains(moment), !findings.contains(where: \.isBlindness) else { return [] }
            return coverage.ruledOut(besides: findings, at: quietSpan.inner)
        }
        var named = (diagnosis.causes + diagnosis.questions.flatMap(\.candidates)).map(\.cause)
        // The console's thresholds are lower than those of the findings.
        if let problem, problem.isDegradation, problem.rule != .refusedCalls { named += [.slowDisk, .slowNetwork] }
        return coverage.ruledOut(besides: findings, at: incident.onset).filter { !named.contains($0.cause) }
    }

    /// Those of the page's time, and those near the moment that was asked for.
    var gaps: [Finding] {
        let near = (moment...moment).widened(before: 60_000, after: 60_000)
        return history.findings.filter { $0.isBlindness && ($0.touches(span) || $0.touches(near)) }
    }

    private func notSeen(at time: ClosedRange<Moment>) -> [String] {
        lines((gaps + findings.of(.omission)).byStart) + coverage.blindSpots(at: time)
    }

    private func lines(_ findings: [Finding]) -> [String] {
        let rest = findings.count - Self.lineLimit
        return findings.prefix(Self.lineLimit).map(line)
            + (rest > 0 ? ["\(rest) more: quarterdeck replay shows them"] : [])
    }

    private func title(_ moment: Moment) -> String { history.title(at: moment, zone: zone) }

    /// With the day, if that is another one than the page's.
    private func time(_ other: Moment) -> String {
        let isSameDay = Format.day(other, zone: zone) == Format.day(incident?.start ?? moment, zone: zone)
        return isSameDay ? Format.clock(other, zone: zone) : Format.dayAndClock(other, zone: zone)
    }

    private func times(_ finding: Finding) -> String {
        if !finding.isOver { return "\(time(finding.from)) to at least \(time(finding.until))" }
        return time(finding.from) == time(finding.until)
            ? time(finding.from) : "\(time(finding.from)) to \(time(finding.until))"
    }

    private func line(_ finding: Finding) -> String { "\(times(finding)): \(finding.text)" }

    // MARK: Sections

    private var timeLine: [String] {
        // The verdict on a member that does not answer comes a few seconds late.
        let shown = findings.filter { finding in
            finding.kind != .unseen || !findings.of(.silent, .down, .unreached).contains { $0.member == finding.member }
        }
        return lines(shown)
    }

    private var felt: [String] {
        let programs: [String] = accounts.flatMap { FaultPage.lines(of: $0.programs) }
        guard programs.isEmpty else { return programs }
        // The time line also has the harm of other incidents nearby.
        let findings = findings.filter { !$0.isHarm || incident?.findings.contains($0) == true }
        var lines =
            findings.of(.noSpace).map { "Every put was refused, \(times($0))." }
            + findings.of(.corrupt).map { "Every write was refused, \(times($0))." }
        lines += findings.of(.noLeader).filter { $0.until.since($0.from) >= .seconds(1) || !$0.isOver }.map {
            "The cluster had no leader, \(times($0))."
        }
        let gaps = findings.of(.election).filter { $0.figure > 0 }
        if lines.isEmpty, !gaps.isEmpty {
            let length = Format.span(milliseconds: gaps.reduce(0) { $0 + $1.figure } / 1_000)
            lines.append("The cluster committed no write for about \(length).")
        }
        lines += findings.of(.down).map {
            "Clients of \($0.member ?? "a member") had to use another member, \(times($0))."
        }
        let stalls = findings.of(.stalledReads).filter { stall in
            !findings.of(.down).contains { $0.member == stall.member ?? "" }
        }
        for (reads, outcome) in [(stalls, "got no answer"), (findings.of(.slowReads), "waited or failed")] {
            let byMember = Dictionary(grouping: reads) { $0.member ?? "" }
            for (member, waits) in byMember.sorted(by: { $0.key < $1.key }) {
                let total = Format.span(milliseconds: waits.reduce(0) { $0 + $1.span.milliseconds })
                let start = time(waits[0].from)
                lines.append("Linearizable reads through \(member) \(outcome) for about \(total), from \(start) on.")
            }
        }
        if let worst = findings.of(.slowCalls).max(by: { $0.figure < $1.figure }) {
            lines.append(worst.text.asSentence)
        }
        for (kind, text) in [
            (Finding.Kind.failedCalls, "ended with an error of the server's"),
            (.slowApplies, "took more than 100 ms to apply"),
        ] {
            // Every member applies every write.
            let counts = findings.of(kind).map(\.figure),
                count = kind == .failedCalls ? counts.reduce(0, +) : counts.max() ?? 0
            if count > 0 { lines.append("\(Format.plural(count, "request")) \(text).") }
        }
        lines += findings.of(.failedWrites, .refusedCalls).map(\.text.asSentence)
        let outside: [OutsideHarm] = accounts.compactMap(\.outside)
        lines += outside.flatMap(\.hangSentences)
        lines += outside.compactMap(\.proof).map { "The members report that \($0)." }
        if !gaps.isEmpty || !findings.of(.noLeader, .down, .silent, .cutOff).isEmpty {
            lines.append(
                "These are lower bounds, since the clients' own calls were not seen. A write that was passed to a lost "
                    + "leader waits until its time limit, which is 7 s by default.")
        }
        guard lines.isEmpty else { return lines }
        guard let limit = coverage.readLimit,
            !findings.contains(where: \.isBlindness),
            findings.of(.noAnswer, .unseen, .silent, .loginRefused, .failedCheck).isEmpty
        else { return ["Not known."] }
        return [
            "No effect was measured: each member answered the recorder's linearizable reads within \(limit). "
                + "The recorder does not time writes."
        ]
    }

    private func outlook(_ incident: Incident) -> [String] {
        let kind = incident.main.kind
        let same = history.incidents.filter { $0.main.kind == kind }.map(\.start)
        let length = Format.span(milliseconds: history.span.milliseconds)
        let others = same.filter { $0 != incident.start }
        var lines = [
            others.isEmpty
                ? "This is the only such incident in \(length) of recording."
                : "\(same.count) incidents in \(length) of recording had this kind of harm, the last others at "
                    + "\(Format.list(others.suffix(4).map(time)))."
        ]
        if !incident.isOver {
            lines.append("It was not over at \(time(incident.span.upperBound)), where its data end.")
        }
        if !findings.of(.noSpace, .nearlyFull).isEmpty,
            let busiest = coverage.writes.prefixes.max(by: { $0.bytes < $1.bytes }), busiest.bytes > 0
        {
            lines.append(
                "Most bytes at that time went to \(busiest.name): \(Format.bytes(Int(busiest.bytes))) "
                    + "in \(Format.span(milliseconds: coverage.writes.spanMilliseconds))."
            )
        }
        return lines
    }

    // MARK: Without an incident

    private var quiet: Report {
        let before = history.incidents.last { $0.span.lowerBound < moment },
            after = history.incidents.first { $0.span.lowerBound > moment }
        let nearest = Report.Section("The nearest incidents", [before, after].compactMap(\.self).map { line($0.main) })
        guard
            history.span.overlaps(moment...moment.later(by: .minutes(1)))
                || history.span.contains(moment.earlier(by: .minutes(1)))
        else {
            let summary =
                "Nothing was recorded at that time. "
                + "The recording lasts from \(time(history.span.lowerBound)) to \(time(history.span.upperBound))."
            return Report(title: title(moment), summary: summary, sections: [nearest])
        }
        if let gap = gaps.first(where: { $0.member == nil && $0.touches(moment...moment) }) {
            let summary = "Nothing was recorded from \(times(gap)): \(gap.text)."
            return Report(
                title: title(moment), summary: summary, sections: [.init("Across the gap", across(gap)), nearest])
        }
        let covered = quietSpan
        let lists = lists
        let oddity = facts.oddities(beside: findings).first { $0.span.overlaps(covered) }
        let times = "from \(time(covered.lowerBound)) to \(time(covered.upperBound))"
        return Report(
            title: title(moment),
            summary: oddity.map { "No harm to clients was measured \(times). Most unusual: \($0.text)." }
                ?? "The recording shows no trouble \(times).",
            sections: [
                .init("What clients felt", felt), .init("Time line", timeLine),
                .init("Ruled out", ruledOut.map(\.line)), nearest, .init("Not seen", notSeen(at: covered.inner)),
            ] + lists.first + [lists.more])
    }

    /// The time around the moment that has neither a gap nor an omission.
    private var quietSpan: ClosedRange<Moment> {
        let whole = span.clamped(to: history.span)
        let inner = moment.clamped(to: whole)
        let holes = findings.filter { $0.isBlindness && $0.member == nil || $0.kind == .omission }
        let start = holes.map(\.until).filter { $0 <= inner }.reduce(whole.lowerBound, max)
        return start...holes.map(\.from).filter { $0 >= inner }.reduce(whole.upperBound, min)
    }

    /// An incident in the gap would have a page of its own.
    private func across(_ gap: Finding) -> [String] {
        let states = history.events(gap.span.widened(before: 10_000, after: 10_000)).compactMap {
            recorded -> (at: Moment, state: ClusterState)? in
            guard case .cluster(let state) = recorded.event, state.leader != nil,
                state.members.allSatisfy({ $0.startedAt != nil })
            else { return nil }
            return (recorded.at, state)
        }
        guard let before = states.last(where: { $0.at <= gap.from })?.state,
            let after = states.first(where: { $0.at.since(gap.until) >= .seconds(5) })?.state
        else { return ["The start times and terms before and after it are not known."] }
        var starts = MemberStarts()
        _ = starts.read(before, at: gap.from)
        let started: [String] = starts.read(after, at: gap.until).map(\.name)
        return [
            started.isEmpty ? "The same processes ran before and after it." : "\(Format.list(started)) started again.",
            before.leader?.term == after.leader?.term ? "The term was the same." : "The term changed.",
        ]
    }
}

extension ClosedRange<Moment> {
    /// Its middle, which metrics can cover on both sides.
    fileprivate var inner: TimeRange { widened(before: -milliseconds / 2, after: -milliseconds / 2) }
}

extension Array where Element: Hashable {
    var distinct: [Element] { Array(uniqued()) }
}
