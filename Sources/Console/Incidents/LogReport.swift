import QuarterdeckModel
import QuarterdeckMonitoring

/// The page of `report --logs`: the elections, the times without a leader, and how much of the logs was read.
package struct LogReport {
    /// The document of `--json`.
    package struct Document: Encodable {
        var title: String
        var summary: String
        var sections: [ReportDocument.Section]
        var elections: [ReportDocument.ElectionRow]
        var withoutLeader: [Gap]
        var absences: [Absence]
        var logs: [Log]
    }

    struct Gap: Encodable {
        /// nil: the cluster.
        var member: String?
        var from: String
        var until: String?
        var down: [String]
        var silent: [String]
        var othersLeader: String?
    }

    struct Absence: Encodable {
        var member: String
        /// The earliest and the latest possible time of its end.
        var from: String
        var fromAtLatest: String
        var until: String?
        var reason: String?
    }

    struct Log: Encodable {
        var name: String
        var lines: Int
        var understood: Int
        var from: String?
        var until: String?
    }

    private static let remarkLimit = 20

    private let past: LoggedPast
    private let logs: [LogCoverage]
    private let zone: ZoneRules

    /// - Parameter names: of the members that have no log here.
    package init(_ digests: [LogDigest], names: [MemberID: String] = [:], zone: ZoneRules) {
        var digests = digests
        // Standard input and commands have no name that suits a member.
        for place in digests.indices where digests[place].coverage.name == LogSource(place: .file("-")).name {
            let step = digests[place].entries.first { $0.event != nil }
            if let step { digests[place].coverage.name = Format.hex(step.writer) }
        }
        past = LoggedPast(digests, names: names)
        logs = digests.map(\.coverage).sorted { $0.name < $1.name }
        self.zone = zone
    }

    /// Whether any line is one of etcd.
    package var isUnderstood: Bool { logs.contains { $0.understoodCount > 0 } }

    /// Whether the page names a member that has no log here.
    package var hasUnnamedMembers: Bool {
        let members = past.voters + past.elections.flatMap { [$0.leader, $0.previous].compactMap(\.self) }
        return members.contains { past.history.name(of: $0) == Format.hex($0) }
    }

    /// One for each election, and for each time without a leader that has not ended.
    package var lines: [String] { electionLines + past.gaps.filter { $0.until == nil }.map(line) }

    private var electionLines: [String] {
        past.elections.map { election in
            let time = Format.dayAndClock(election.electedAt ?? election.lostAt, zone: zone)
            guard election.cause != .firstLeader else {
                let before: String =
                    election.term == past.elections.first?.term
                    ? "No log has an earlier one." : "The logs have a gap before it, so outage and cause are unknown."
                return "\(time), term \(election.term): \(name(election.leader) ?? "") leads. \(before)"
            }
            let cause = ["Cause: \(election.causeText).", past.history.testimony(about: election, zone: zone)]
                .compactMap(\.self).joined(separator: " ")
            let outage = election.record.noLeader == nil ? "The logs do not bound the outage." : election.outageText
            return "\(time), term \(election.term): \(election.takeoverText(past.history.name)). \(outage) \(cause)"
        }
    }

    package var report: Report {
        var coverage = logs.map { $0.text(zone: zone) }
        let absent = past.voters.filter { id in !logs.contains { $0.member == id } }
        if !absent.isEmpty { coverage.append("No log: \(list(absent))") }
        if let terms = past.history.missingTermsText, past.elections.count == past.history.elections.count {
            coverage.append("No election in these logs: \(terms)")
        }
        let sections = [
            Report.Section("Elections", electionLines), Report.Section("Without a leader", past.gaps.map(line)),
            Report.Section("Absences", past.absences.map(line)),
            Report.Section("Other lines about trouble", remarks), Report.Section("Coverage", coverage),
        ]
        return Report(title: "Elections in the logs", summary: summary, sections: sections)
    }

    private func line(about gap: LeaderGap) -> String {
        "\(Format.dayAndClock(gap.from, zone: zone)): \(text(about: gap))"
    }

    private func text(about gap: LeaderGap) -> String {
        let subject = name(gap.member) ?? (gap.isCertain ? "The cluster" : "If these logs are complete, the cluster")
        let fact =
            gap.until.map {
                "had no leader for \(Format.span($0.since(gap.from))), until \(Format.clock($0, zone: zone))"
            } ?? "has had no leader since \(Format.clock(gap.from, zone: zone))"
        var sentences = ["\(subject) \(fact)."]
        if !gap.down.isEmpty { sentences.append("\(list(gap.down)) went down.") }
        if !gap.silent.isEmpty { sentences.append("\(list(gap.silent)) logged nothing, as if down or hanging.") }
        for campaign in gap.campaigns {
            let peers = past.voters.filter { $0 != campaign.member }
            let nobody = peers.count == 2 ? "neither answered" : "got no answer"
            let answer = campaign.responders.isEmpty ? nobody : "\(list(campaign.responders)) answered"
            let asks = "asked \(peers.isEmpty ? "" : list(peers) + " ")for votes"
            let who = gap.member == nil ? past.history.name(of: campaign.member) : "It"
            sentences.append("\(who) \(asks) \(Format.plural(Int64(campaign.count), "time")), and \(answer).")
        }
        if let leader = name(gap.othersLeader) {
            sentences.append("\(leader) led the others during that time, so \(subject) was cut off.")
        } else if gap.member != nil, let campaign = gap.campaigns.first, campaign.responders.isEmpty, campaign.count > 1
        {
            let (it, they) = gap.until == nil ? ("is", "are") : ("was", "were")
            sentences.append("It \(it) cut off, or \(past.voters.count == 3 ? "both" : "all others") \(they) down.")
        }
        return sentences.joined(separator: " ")
    }

    private func line(about absence: LoggedAbsence) -> String {
        let name = past.history.name(of: absence.member)
        let time = Format.dayAndClock(absence.began.upperBound, zone: zone)
        let length = absence.length.map { " was absent for \($0.text)" } ?? " ended, and its log shows no return"
        let fact = name + length + (absence.until.map { ", until \(Format.clock($0, zone: zone))" } ?? "")
        if let quote = absence.quote { return "\(time): \(fact). \(quote.sentence(by: name, zone: nil))" }
        guard absence.began.lowerBound < absence.began.upperBound else {
            return "\(time): \(fact). Its peers lost their connections to it, and it logged no reason."
        }
        let last = Format.dayAndClock(absence.began.lowerBound, zone: zone)
        return "Before \(time): \(fact). It logged its last line at \(last), and no reason."
    }

    private var summary: String {
        guard isUnderstood else { return "No line is a record of etcd, so nothing is known about its elections." }
        let changes = past.elections.filter { $0.cause != .firstLeader }
        // The state at the end of the logs comes first. The cluster's gaps take precedence over those of members.
        let open = past.gaps.filter { $0.until == nil }
        let gaps = open.isEmpty ? past.gaps : open
        var facts = (gaps.last { $0.member == nil } ?? gaps.last).map { [text(about: $0)] } ?? []
        if let last = changes.last {
            let cause = last.cause == .unknown ? "The cause of the last is not known" : "The last: \(last.causeText)"
            facts.append("The logs show \(Format.plural(Int64(changes.count), "change")) of the leader. \(cause).")
        }
        guard facts.isEmpty else { return facts.joined(separator: " ") }
        guard logs.contains(where: { $0.understoodCount > 0 && $0.span != nil }) else {
            return "The lines have no date, so no election can be read from them."
        }
        guard logs.contains(where: \.hasInfoLines) else {
            return "The logs have no info lines, so they cannot show whether the leader changed."
        }
        let understood: Int = logs.reduce(0) { $0 + $1.understoodCount }
        let lines: Int = logs.reduce(0) { $0 + $1.lineCount }
        guard 2 * understood > lines else {
            return "Only \(Format.count(understood)) of \(Format.count(lines)) lines could be read as records of etcd. "
                + "Those show no change of the leader."
        }
        guard past.otherRemarks.isEmpty, past.absences.isEmpty, past.elections.count <= 1 else {
            return "The logs have signs of trouble, but not the steps of a change of the leader."
        }
        return "The logs show no change of the leader in the time that they cover."
    }

    private var remarks: [String] {
        let shown = past.otherRemarks.suffix(Self.remarkLimit).map { remark in
            let day = remark.at.map { Format.dayAndClock($0, zone: zone) + ": " } ?? ""
            let writer: String = past.history.name(of: remark.writer)
            return day + (remark.kind == .restart ? "\(writer) restarted." : remark.sentence(by: writer, zone: nil))
        }
        let left = past.otherRemarks.count - shown.count
        return (left > 0 ? ["\(Format.count(left)) earlier ones are left out."] : []) + shown
    }

    private func name(_ member: MemberID?) -> String? { member.map(past.history.name) }
    private func names(_ members: some Sequence<MemberID>) -> [String] { members.map(past.history.name).sorted() }
    private func list(_ members: some Sequence<MemberID>) -> String { Format.list(names(members)) }

    package var document: Document {
        let page = ReportDocument(report)
        let rows = (past.elections + [past.unfinished].compactMap(\.self)).map { election in
            var row = ReportDocument.ElectionRow(election, past.history, zone: zone)
            row.logged = past.history.testimony(about: election, zone: zone)
            return row
        }
        let read = logs.map { log in
            Log(
                name: log.name, lines: log.lineCount, understood: log.understoodCount,
                from: log.span.map { Format.iso($0.lowerBound) }, until: log.span.map { Format.iso($0.upperBound) })
        }
        let absences = past.absences.map { absence in
            Absence(
                member: past.history.name(of: absence.member), from: Format.iso(absence.began.lowerBound),
                fromAtLatest: Format.iso(absence.began.upperBound), until: absence.until.map(Format.iso),
                reason: absence.quote?.text)
        }
        let gaps = past.gaps.map { gap in
            Gap(
                member: name(gap.member), from: Format.iso(gap.from), until: gap.until.map(Format.iso),
                down: names(gap.down), silent: names(gap.silent), othersLeader: name(gap.othersLeader))
        }
        return Document(
            title: page.title, summary: page.summary, sections: page.sections, elections: rows, withoutLeader: gaps,
            absences: absences, logs: read)
    }
}
