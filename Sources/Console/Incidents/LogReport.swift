import QuarterdeckModel
import QuarterdeckMonitoring

/// The page of `report --logs`: each election in the members' logs, and how much of them was read.
package struct LogReport {
    /// The document of `--json`.
    package struct Document: Encodable {
        var title: String
        var summary: String
        var sections: [ReportDocument.Section]
        var elections: [ReportDocument.ElectionRow]
        var absences: [Absence]
        var logs: [Log]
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
        past = LoggedPast(digests, names: names)
        logs = digests.map(\.coverage).sorted { $0.name < $1.name }
        self.zone = zone
    }

    /// Whether any line is one of etcd.
    package var isUnderstood: Bool { logs.contains { $0.understoodCount > 0 } }

    /// Whether an election names a member that has no log here.
    package var hasUnnamedMembers: Bool {
        let members = all.flatMap { $0.missingLogs + [$0.leader, $0.previous].compactMap(\.self) }
        return members.contains { past.history.name(of: $0) == Format.hex($0) }
    }

    private var all: [Election] { past.elections + [past.unfinished].compactMap(\.self) }

    /// One for each election.
    package var lines: [String] {
        all.map { election in
            let time = Format.dayAndClock(election.electedAt ?? election.lostAt, zone: zone)
            guard election.cause != .firstLeader else {
                let before: String =
                    election.term == past.elections.first?.term
                    ? "No log has an earlier one." : "The logs have a gap before it, so outage and cause are unknown."
                return "\(time), term \(election.term): \(name(election.leader) ?? "") leads. \(before)"
            }
            let cause = ["Cause: \(election.causeText).", past.history.testimony(about: election, zone: zone)]
                .compactMap(\.self).joined(separator: " ")
            guard election.leader != nil else {
                let loss = name(election.previous).map { "\($0) is lost as the leader" } ?? "A member has no leader"
                return "\(time): \(loss), and no log shows a new one. \(cause)"
            }
            let outage = election.record.noLeader == nil ? "The logs do not bound the outage." : election.outageText
            return "\(time), term \(election.term): \(election.takeoverText(past.history.name)). \(outage) \(cause)"
        }
    }

    package var report: Report {
        var coverage = logs.map { $0.text(zone: zone) }
        let absent = Set(all.flatMap(\.missingLogs)).filter { id in !logs.contains { $0.member == id } }
        if !absent.isEmpty { coverage.append("No log: \(Format.list(absent.map(past.history.name).sorted()))") }
        if let terms = past.history.missingTermsText, past.elections.count == past.history.elections.count {
            coverage.append("No election in these logs: \(terms)")
        }
        let sections = [
            Report.Section("Elections", lines), Report.Section("Absences", past.absences.map(line)),
            Report.Section("Other lines about trouble", remarks), Report.Section("Coverage", coverage),
        ]
        return Report(title: "Elections in the logs", summary: summary, sections: sections)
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
        let end = logs.count == 1 ? " The log of \(logs[0].name) ends" : " They end"
        let open = past.unfinished == nil ? "" : "\(end) without a leader."
        if let last = changes.last {
            let count = Format.plural(Int64(changes.count), "change")
            return "The logs show \(count) of the leader. The last: \(last.causeText).\(open)"
        }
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
                + "Those show no change of the leader.\(open)"
        }
        guard past.otherRemarks.isEmpty, past.absences.isEmpty, past.elections.count <= 1 else {
            return "The logs have signs of trouble, but not the steps of a change of the leader.\(open)"
        }
        return "The logs show no change of the leader in the time that they cover.\(open)"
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

    package var document: Document {
        let page = ReportDocument(report)
        let rows = all.map { election in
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
        return Document(
            title: page.title, summary: page.summary, sections: page.sections, elections: rows, absences: absences,
            logs: read)
    }
}
