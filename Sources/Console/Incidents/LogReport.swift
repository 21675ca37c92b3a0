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
        var logs: [Log]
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

    package init(_ digests: [LogDigest], zone: ZoneRules) {
        past = LoggedPast(digests)
        logs = digests.map(\.coverage).sorted { $0.name < $1.name }
        self.zone = zone
    }

    /// Whether any line is one of etcd.
    package var isUnderstood: Bool { logs.contains { $0.understoodCount > 0 } }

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
            Report.Section("Elections", lines), Report.Section("Other lines about trouble", remarks),
            Report.Section("Coverage", coverage),
        ]
        return Report(title: "Elections in the logs", summary: summary, sections: sections)
    }

    private var summary: String {
        guard isUnderstood else { return "No line is a record of etcd, so nothing is known about its elections." }
        let changes = past.elections.filter { $0.cause != .firstLeader }
        let open = past.unfinished == nil ? "" : " They end without a leader."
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
        guard past.otherRemarks.isEmpty, past.elections.count <= 1 else {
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
        return Document(title: page.title, summary: page.summary, sections: page.sections, elections: rows, logs: read)
    }
}
