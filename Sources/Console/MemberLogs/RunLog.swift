import Algorithms
import QuarterdeckModel

/// The starts in a member's log, and the times of the lines around them. They show when each run ended.
package struct RunLog {
    /// etcd 3.4 has only the second in its JSON format.
    static let ready = ["ready to serve client requests", "serving client traffic"]
    static let start = "starting an etcd server"
    static let loaded = "starting etcd server"
    /// The first lines of a process, in the versions and formats of etcd, and in our engine.
    static let startKeywords = [
        "\"Running: \"", "Running: \t", "etcd Version: ", "used environment variable", "already initialized",
        start, ownStart,
    ]
    static let ownStart = #""msg":"serving""#
    /// A process may log a warning for this long before the first of those lines.
    private static let leadTime = TimeSpan.milliseconds(200)

    private var starts: [Moment] = []
    private var readies: [Moment] = []
    /// Some of the times at which the member wrote a line, in any order.
    private var moments: [Moment] = []

    package init() {}

    mutating func add(_ moment: Moment) { if moments.last != moment { moments.append(moment) } }
    mutating func addStart(at moment: Moment) { starts.append(moment) }
    mutating func addReady(at moment: Moment) { readies.append(moment) }

    /// Adds another file of the same member.
    package mutating func add(_ other: RunLog) {
        starts += other.starts
        readies += other.readies
        moments += other.moments
    }

    /// The time of the last line of each run that has served. A start that fails does not end an absence.
    package var lastLines: [Moment] {
        let moments = moments.sorted()
        let readies = readies.sorted()
        let firstLines = starts.sorted().chunked { $1.since($0) < Self.leadTime }.compactMap(\.first)
        let bounds = [Moment.distantPast] + firstLines.map { $0.earlier(by: Self.leadTime) } + [.distantFuture]
        return bounds.adjacentPairs().compactMap { start, end in
            // A log may begin in the middle of a run.
            let nextReady = readies[readies.partitioningIndex { $0 >= start }...].first
            guard start == .distantPast || nextReady ?? .distantFuture < end else { return nil }
            return moments[..<moments.partitioningIndex { $0 >= end }].last.flatMap { $0 >= start ? $0 : nil }
        }
    }
}
