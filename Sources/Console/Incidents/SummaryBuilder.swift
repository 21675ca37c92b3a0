import Base
import QuarterdeckModel

/// Makes the summary of a file from its lines, without keeping them.
package struct SummaryBuilder {
    /// Enough for trouble that lasts the whole time. More would make the header of a file slow to read.
    private static let findingLimit = 500
    private static let problemLimit = 100
    private static let prefixLimit = 40
    /// A report finds the changes near its own time in the lines. These are for the reports on later times.
    private static let changeLimit = 20

    private var result: RecordingSummary
    private var reader = FindingReader()
    private var first: [String: RecordingSummary.Mark] = [:]
    private var last: [String: RecordingSummary.Mark] = [:]

    package init(start: Moment) { result = RecordingSummary(start: start, end: start) }

    package mutating func add(_ recorded: RecordedEvent) {
        result.end = max(result.end, recorded.at)
        reader.read(recorded)
        switch recorded.event {
        case .writes(let sample): result.writes.add(sample, limit: Self.prefixLimit)
        case .harm(let accounts):
            var all: [HarmAccount] = result.accounts.take() ?? []
            for account in accounts where account.outside == nil { all.update(account) }
            result.accounts = all.isEmpty ? nil : all
        case .measured(let measured):
            guard let fresh = measured.facts?.changes else { break }
            result.changes = ((result.changes ?? []) + fresh).mostImportant(Self.changeLimit)
        case .cluster(let state):
            if let size = RecordingSummary.Size(state, at: recorded.at) {
                result.sizes = [result.sizes.first ?? size, size]
            }
            let hasLeader = first.values.contains { $0.leadingTerm != nil }
            if state.leader != nil { for name in last.keys { last[name]?.leadingTerm = nil } }
            for member in state.members {
                var mark = RecordingSummary.Mark()
                mark.startedAt = member.startedAt
                mark.seenAt = ProcessStart(member, at: recorded.at)?.seenAt
                if member.id == state.leader?.id { mark.leadingTerm = member.term }
                last[member.name] = mark.filled(from: last[member.name])
                if hasLeader { mark.leadingTerm = nil }
                first[member.name] = (first[member.name] ?? mark).filled(from: mark)
            }
        case .metrics(let samples):
            for sample in samples {
                var mark = RecordingSummary.Mark()
                mark.slowFsyncs = sample.activity?[.allSlowFsyncs]
                mark.failedCalls = sample.activity?[.allFailedCalls]
                let name = reader.name(sample.node)
                last[name] = mark.filled(from: last[name])
                first[name] = (first[name] ?? mark).filled(from: mark)
            }
        default: break
        }
    }

    package var summary: RecordingSummary {
        var summary = result
        summary.firstMarks = first
        summary.lastMarks = last
        summary.findings = reader.findings.filter { $0.isTrouble || $0.isBlindness }
        summary.omitFindings(beyond: Self.findingLimit, "the file of that time has too many")
        let longest = reader.timeline.episodes.sorted { $0.span.milliseconds > $1.span.milliseconds }
        summary.problems = longest.prefix(Self.problemLimit).sorted { $0.from < $1.from }
        return summary
    }
}

extension RecordingSummary {
    package init(of events: [RecordedEvent], start: Moment) {
        var builder = SummaryBuilder(start: start)
        for recorded in events { builder.add(recorded) }
        self = builder.summary
    }

    /// Replaces the later findings by one that reports their absence.
    package mutating func omitFindings(beyond limit: Int, _ reason: String) {
        guard findings.count > limit else { return }
        let rest = findings[limit...]
        let text = "\(Format.plural(Int64(rest.count), "finding")) left out of the list of incidents: \(reason)"
        findings = findings[..<limit] + [Finding(.omission, nil, from: findings[limit].from, until: end, text)]
    }

    /// Notes that the lines of the file end early.
    package mutating func noteEarlyEnd(_ text: String) {
        findings.append(Finding(.omission, nil, from: end, until: end, text))
    }
}

extension RecordingSummary.Mark {
    var process: ProcessStart? { startedAt.map { ProcessStart(reported: $0, seenAt: seenAt ?? $0) } }

    /// Takes the facts that it lacks from another mark.
    func filled(from other: Self?) -> Self {
        var result = self
        result.startedAt = startedAt ?? other?.startedAt
        result.seenAt = startedAt == nil ? other?.seenAt : seenAt
        result.leadingTerm = leadingTerm ?? other?.leadingTerm
        result.slowFsyncs = slowFsyncs ?? other?.slowFsyncs
        result.failedCalls = failedCalls ?? other?.failedCalls
        return result
    }
}
