import Algorithms
import QuarterdeckModel

// The evidence in the members' logs, and its gaps.
extension ElectionHistory {
    /// The old leader's deciding line, or why there is none. nil: logs have no part in this election.
    package func testimony(about election: Election, zone: ZoneRules) -> String? {
        if let quote = election.record.quote { return quote.sentence(by: name(of: quote.writer), zone: zone) }
        guard !logs.isEmpty, let previous = election.previous else { return nil }
        let name = name(of: previous)
        guard let log = logs.coverage.first(where: { $0.member == previous || $0.name == name }), let span = log.span,
            span.lowerBound <= election.lostAt
        else { return "The log of \(name) is missing for this time." }
        if span.upperBound < election.lostAt {
            return "The log of \(name) ends at \(Format.dayAndClock(span.upperBound, zone: zone)), without a reason."
        }
        guard log.problems.isEmpty else { return "The usable part of the log of \(name) has no reason." }
        return "\(name) logged no reason" + (log.hasInfoLines ? "." : ", but its log has no info lines.")
    }

    /// The terms that no listed election accounts for. The first leader of a new cluster has term 2.
    package var termsWithoutElection: [ClosedRange<UInt64>] {
        var missing: [ClosedRange<UInt64>] = []
        var next: UInt64 = 2
        for election in elections {
            // The terms after the predecessor's had no winner.
            let first = election.fromTerm.map { $0.rawValue + 1 } ?? election.term.rawValue
            if next < first { missing.append(next...first - 1) }
            next = max(next, election.term.rawValue + 1)
        }
        if let newest = evidence.leaders.last?.term.rawValue, next <= newest { missing.append(next...newest) }
        return missing
    }

    /// `terms 2 to 4 and 9`. nil: every term has its election.
    package var missingTermsText: String? {
        let ranges = termsWithoutElection
        guard let first = ranges.first else { return nil }
        let isOne = ranges.count == 1 && first.lowerBound == first.upperBound
        let texts = ranges.map {
            $0.lowerBound == $0.upperBound ? "\($0.lowerBound)" : "\($0.lowerBound) to \($0.upperBound)"
        }
        return (isOne ? "term " : "terms ") + Format.list(texts)
    }
}

extension LogRemark {
    /// `cp1 logged at 03:12:07: "slow fdatasync took=3.9s".`
    /// - Parameter zone: nil: without the time.
    package func sentence(by name: String, zone: ZoneRules?) -> String {
        let time = zone.flatMap { zone in at.map { " at " + Format.clock($0, zone: zone) } } ?? ""
        guard kind != .restart else { return "\(name) logged no reason before its next start\(time)." }
        let writer = kind == .ended ? "The supervisor of \(name)" : name
        return "\(writer) logged\(time): \"\(text.replacing("  ", with: " ").trimmingSuffix { $0 == "." })\"."
    }
}
