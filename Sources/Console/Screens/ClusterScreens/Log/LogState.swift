import QuarterdeckMemberLogs
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckValues

/// The node or the log that a line comes from.
package enum LogOrigin: Hashable, Sendable {
    case console
    case node(MemberID)
    /// A log that a person named.
    case source(String)
}

extension LogLine {
    package var origin: LogOrigin { source.map { .source($0) } ?? (node == 0 ? .console : .node(node)) }
}

/// The lines that the Log screen shows.
struct LogFilter: Hashable, Sendable {
    /// Lines below this level are left out.
    var level: LogLine.Level = .info
    /// nil: all.
    var origin: LogOrigin?
    var words = Filter()
    var nodeNames: [MemberID: String] = [:]
    /// Set while a word begins like a time of day. Otherwise the times would match most numbers.
    var zoneOfTimes: ZoneRules?
    /// The text only marks what matches, and leaves no line out.
    var showsAll = false

    var passesAll: Bool { level == .debug && origin == nil && (showsAll || words.terms.isEmpty) }

    func passes(_ line: LogLine) -> Bool {
        line.level >= level && (origin == nil || line.origin == origin) && (showsAll || matches(line))
    }

    func matches(_ line: LogLine) -> Bool {
        let origin = line.origin == .console ? "console" : line.source ?? nodeNames[line.node] ?? ""
        let time = zoneOfTimes.map { Format.stamp(line.at, zone: $0) } ?? ""
        return words.passes(FilterRow(texts: [line.text, line.part, line.level.label, origin, time].map { Array($0.utf8) }))
    }
}

/// State of the Log view: the newest lines of all nodes and of the console's own journal.
struct LogState: Hashable, Sendable {
    static let limit = 20_000
    private static let sourceLimit = 32

    var lines = LineBuffer<LogLine>(limit: LogState.limit)
    var filter = LogFilter() { didSet { if filter != oldValue { refilter() } } }
    /// The newest line with an error. It stays known when newer lines have replaced it.
    private(set) var lastError: LogLine?
    /// Names of the logs that sent lines, sorted.
    private(set) var sources: [String] = []

    init() { refilter() }

    private mutating func refilter() {
        let filter = filter
        lines.filter(isOn: !filter.passesAll) { filter.passes($0) }
    }

    mutating func restoreCleared() {
        lines.restore()
        refilter()
    }

    mutating func heard(_ batch: [LogLine]) {
        // Lines of several nodes arrive in batches, and are sorted by time in each. Of a batch that is larger than the buffer, only the end is kept.
        let isSorted = zip(batch, batch.dropFirst()).allSatisfy { $0.at <= $1.at }
        let fresh = (isSorted ? batch : batch.enumerated().sorted { ($0.element.at, $0.offset) < ($1.element.at, $1.offset) }.map(\.element)).suffix(LogState.limit)
        for name in batch.compactMap(\.source) where !sources.contains(name) && sources.count < LogState.sourceLimit { sources = (sources + [name]).sorted() }
        guard let first = fresh.first else { return }
        let error = fresh.last { $0.level >= .error && !$0.isStackTrace }
        if let error, lastError.map({ $0.at <= error.at }) ?? true { lastError = error }
        // Another log may send older lines late. The newer lines are taken out and appended again behind them.
        let chosen = lines.selectedNumber
        let held = lines.end
        var start = lines.appended, selected: Int?, end: Int?
        while start > lines.oldest, lines[start - 1].at > first.at { start -= 1 }
        var merged: [LogLine] = [], rest = fresh[...]
        let newer = lines.takeBack(from: start)
        for (offset, line) in newer.enumerated() {
            while let late = rest.first, late.at < line.at { merged.append(rest.removeFirst()) }
            if chosen == start + offset { selected = start + merged.count }
            merged.append(line)
            if held == start + offset + 1 { end = start + merged.count }
        }
        let filter = filter
        lines.append(newer.isEmpty ? Array(fresh) : merged + rest, selected: selected, end: end) { filter.passes($0) }
    }

    /// Selects the next line that has the text of the filter: an older one with -1, a newer one with 1. Returns false if there is none.
    mutating func jump(_ step: Int) -> Bool {
        if step > 0, lines.isHeld { lines.showNewer() }
        let rows = lines.rows
        // The newest line is the first candidate for a search that starts while the list follows.
        var row = lines.cursor.selection + (lines.isHeld || step > 0 ? step : 0)
        while rows.indices.contains(row), !filter.matches(rows[row]) { row += step }
        guard rows.indices.contains(row) else { return false }
        lines.cursor.select(row)
        return true
    }

    /// - Parameter origins: the choices, in order. nil (all) comes before them.
    mutating func cycle(_ step: Int, _ origins: [LogOrigin]) {
        let choices: [LogOrigin?] = [nil] + origins.map { $0 }
        let index = choices.firstIndex(of: filter.origin) ?? 0
        filter.origin = choices[(index + step + choices.count) % choices.count]
    }
}
