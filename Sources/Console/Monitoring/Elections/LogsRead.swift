import Algorithms
import QuarterdeckModel

/// The logs that are read, and the time that each covers.
package struct LogsRead: Hashable, Sendable {
    private static let limit = 64

    /// By name.
    package private(set) var coverage: [LogCoverage] = []
    /// The time of the oldest line of each member's log.
    private var starts: [MemberID: Moment] = [:]

    package var isEmpty: Bool { starts.isEmpty }

    func hasLog(of member: MemberID, by moment: Moment) -> Bool { starts[member].map { $0 <= moment } ?? false }

    /// - Returns: whether the line is the member's oldest.
    @discardableResult
    mutating func include(_ moment: Moment, of member: MemberID) -> Bool {
        guard !hasLog(of: member, by: moment) else { return false }
        starts[member] = moment
        return true
    }

    /// The past of a log replaces the count of its last lines, which it includes.
    /// - Returns: false if there are too many logs.
    mutating func add(_ past: LogCoverage) -> Bool {
        guard let place = place(of: past.name) else { return false }
        coverage[place] = past
        if let member = past.member, let start = past.span?.lowerBound { include(start, of: member) }
        return true
    }

    mutating func count(_ line: LogLine) {
        guard line.part != "console", let name = line.source, let place = place(of: name),
            coverage[place].span.map({ line.at >= $0.upperBound }) ?? true
        else { return }
        coverage[place].lineCount += 1
        // A line without a record, such as the banner of ssh, may have the time of its arrival.
        guard line.part != "process" || !line.consensus.isEmpty else { return }
        coverage[place].include(line.at)
        coverage[place].understoodCount += 1
        if line.level <= .info { coverage[place].hasInfoLines = true }
    }

    mutating func merge(_ other: LogsRead) {
        starts.merge(other.starts, uniquingKeysWith: min)
        if coverage.isEmpty { coverage = other.coverage }
    }

    private mutating func place(of name: String) -> Int? {
        let place = coverage.partitioningIndex { $0.name >= name }
        if coverage[place...].first?.name == name { return place }
        guard coverage.count < Self.limit else { return nil }
        coverage.insert(LogCoverage(name: name), at: place)
        return place
    }
}
