import Algorithms
import QuarterdeckModel

/// A time in which a member did not run, by its own log.
package struct LoggedAbsence: Hashable, Sendable {
    /// A panic follows the last record of its process within this time.
    private static let crashLength = TimeSpan.seconds(2)

    package let member: MemberID
    /// The earliest and the latest possible time of its end. A quiet member logs nothing for hours.
    package var began: ClosedRange<Moment>
    /// The start of the next run that served. nil: its log has none.
    package let until: Moment?
    /// The line about its end, by the member or by its supervisor. nil: there is none, as after a power cut.
    package let quote: LogRemark?

    /// nil: it has not ended.
    package var length: Estimate? {
        until.flatMap { Estimate(atLeast: $0.since(began.upperBound), atMost: $0.since(began.lowerBound)) }
    }

    /// - Parameter remarks: in order of time.
    /// - Returns: in order of their beginnings.
    static func all(in remarks: some Sequence<Remark>) -> [LoggedAbsence] {
        let own = Dictionary(grouping: remarks.filter { $0.line.writer == $0.node }, by: \.node)
        let all = own.values.flatMap(absences)
        return all.sorted { ($0.began.upperBound, $0.member) < ($1.began.upperBound, $1.member) }
    }

    private static func absences(_ remarks: [Remark]) -> [LoggedAbsence] {
        let runs = remarks.chunked { $1.kind != .restart }
        func lastLine(_ run: ArraySlice<Remark>) -> Remark? { run.first { $0.kind == .lastLine } }
        func ending(_ run: ArraySlice<Remark>) -> Remark? {
            run.first { [.fatal, .stopSignal, .removed, .ended].contains($0.kind) }
        }
        return runs.indices.compactMap { place in
            let later = runs[(place + 1)...]
            guard let last = lastLine(runs[place]) else { return nil }
            let end = ending(runs[place])
            guard let gone = end?.at ?? later.first?.first?.at else { return nil }
            // A later fatal line is that of a start that failed.
            let isOwnEnd = end.map { $0.kind == .ended || $0.at.since(last.at) <= crashLength } ?? false
            let latest = max(gone, last.at)
            let earliest = isOwnEnd ? max(last.at, end?.earliest ?? latest) : last.at
            let next = later.first { lastLine($0) != nil } ?? later.last.flatMap { ending($0) == nil ? $0 : nil }
            return LoggedAbsence(
                member: last.node, began: earliest...latest, until: next?.first?.at,
                quote: isOwnEnd ? end?.line : nil)
        }
    }
}

extension TermEnd {
    /// Bounds the work for each of thousands of elections.
    private static let earlierRemarks = 200

    /// The absences that the logs show between the leader's victory and that of its successor.
    var loggedAbsences: [LoggedAbsence] {
        let limit = end.later(by: ElectionEvidence.seriesLength)
        let during = evidence.remarks(after: start).prefix { $0.at <= limit }
        guard during.contains(where: { [.restart, .ended, .fatal, .stopSignal].contains($0.kind) }) else { return [] }
        // The last line of a quiet member may be older than this term.
        let remarks = evidence.remarks[..<during.endIndex].suffix(during.count + Self.earlierRemarks)
        return LoggedAbsence.all(in: remarks).filter { $0.began.upperBound > start && $0.began.upperBound <= end }
    }
}
