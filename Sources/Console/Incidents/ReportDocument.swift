import QuarterdeckModel
import QuarterdeckMonitoring

/// A report for programs: the document of `report --json`.
package struct ReportDocument: Encodable {
    package struct Section: Encodable {
        var title: String
        var lines: [String]
    }

    /// The same in the report on a recording and in that on logs.
    struct ElectionRow: Encodable {
        var at: String
        /// nil: there is no new leader.
        var term: UInt64?
        var leader: String?
        var previousLeader: String?
        /// In microseconds. nil: that bound is not known.
        var noLeaderAtLeast: Int64?
        var noLeaderAtMost: Int64?
        var cause: String
        /// A name of `ReportDocument.cause`.
        var causeName: String
        var logged: String?

        init(_ election: Election, _ history: ElectionHistory, zone: ZoneRules) {
            at = Format.iso(election.electedAt ?? election.lostAt)
            term = election.leader.map { _ in election.term.rawValue }
            leader = election.leader.map(history.name)
            previousLeader = election.previous.map(history.name)
            noLeaderAtLeast = election.cause == .firstLeader ? nil : election.record.noLeader?.atLeast.microseconds
            noLeaderAtMost = election.record.noLeader?.atMost?.microseconds
            cause = election.causeText
            causeName = (Cause(of: election) ?? .unknown).rawValue
            logged = election.record.quote.map { $0.sentence(by: history.name(of: $0.writer), zone: zone) }
        }
    }

    package struct Exclusion: Encodable {
        package var cause: String
        /// Empty: the cluster as a whole.
        package var members: [String]
    }

    package struct Gap: Encodable {
        package var from: String
        package var until: String
        package var reason: String
        /// nil: the recorder saw no member.
        package var member: String?
    }

    package var title: String
    /// For an incident, its first cause with the evidence.
    package var summary: String
    /// The first paragraph of the page about an incident.
    package var opening: String?
    package var sections: [Section]
    /// The first of `causes`, or `unknown`. nil: there was no incident.
    package var cause: String?
    package var member: String?
    package var from: String?
    package var until: String?
    /// Those whose rivals are excluded.
    var causes: [Attribution] = []
    var doubts: [OpenQuestion] = []
    package var ruledOut: [Exclusion] = []
    package var gaps: [Gap] = []
    var elections: [ElectionRow] = []
    var programs: [ProgramHarm.Row] = []

    package init(_ report: Report) {
        title = report.title
        summary = report.summary
        sections = report.sections.map { Section(title: $0.title, lines: $0.lines + $0.code) }
    }

    /// The page about the incident at or near a moment.
    package init(_ history: RecordedHistory, around moment: Moment, zone: ZoneRules) {
        let page = IncidentReport(history, around: moment, zone: zone)
        let (faults, explanation) = (history.faultPage(near: moment), page.report)
        self.init(faults == nil ? explanation : history.report(.moment(moment), zone: zone))
        elections = page.elections
        programs = (faults?.accounts ?? page.accounts).flatMap(\.rows)
        ruledOut = page.ruledOut.map { Exclusion(cause: $0.cause.rawValue, members: $0.members) }
        gaps = page.gaps.map {
            Gap(from: Format.iso($0.from), until: Format.iso($0.until), reason: $0.text, member: $0.member)
        }
        guard let incident = page.incident, let diagnosis = page.diagnosis else { return }
        opening = summary
        summary = explanation.sections.first { $0.title == "Cause" }?.lines.first ?? summary
        from = Format.iso(incident.start)
        until = Format.iso(incident.span.upperBound)
        causes = diagnosis.causes
        doubts = diagnosis.questions
        cause = (causes.first?.cause ?? .unknown).rawValue
        member = causes.first?.member
    }
}
