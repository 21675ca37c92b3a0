import QuarterdeckModel

/// The three lists of a page: what changed, which counters moved, and which log lines are new.
struct FactLists {
    /// The movements of one family of series, on all members.
    struct Counter {
        var name: SeriesName
        /// The farthest from its past.
        var peak: Movement
        var rows: [Movement]
        /// It also moved well before this time.
        var isFamiliar: Bool

        var span: TimeRange { rows.reduce(peak.span) { $0.joined(with: $1.span) } }
        var total: Double { rows.reduce(0) { $0 + $1.value * Double($1.span.milliseconds) / 1_000 } }

        var text: String {
            let members = Format.list(Set(rows.map(\.member)).sorted())
            let usual = name.figure(peak.usual)
            let figures =
                if name.isError, peak.isRate {
                    "\(Format.count(max(1, Int64(total.rounded())))) in all, usually "
                        + (peak.usual < 0.05 ? "none" : "\(usual) a second")
                } else {
                    "\(peak.value > peak.usual ? "up" : "down") to \(name.figure(peak.value))"
                        + "\(peak.isRate ? " a second" : ""), usually \(usual)"
                }
            return "\(name.phrase) on \(members): \(figures)"
        }
    }

    /// The lines of one pattern, in all logs.
    struct Pattern {
        /// By their start. Never empty.
        var rows: [LogPattern]
        var isNew: Bool

        var first: LogPattern { rows[0] }
        var count: Int { rows.reduce(0) { $0 + $1.count } }
        var span: TimeRange { rows.reduce(first.span) { $0.joined(with: $1.span) } }
        var sources: String { Format.list(Set(rows.map(\.source)).sorted()) }

        /// The message and its error, or else as many fields as fit.
        var quotation: String {
            let parts = LogText(first.example)
            guard parts.error.isEmpty else {
                return "\(Format.fitted(String(parts.message), 70)): \(Format.fittedMiddle(String(parts.error), 130))"
            }
            // The line names its source already.
            let fields = parts.fields.prefix { !$0.hasPrefix("stacktrace=") }.filter { !$0.hasPrefix("local-") }
            return Format.fitted(([parts.message] + fields).joined(separator: " "), 170)
        }
    }

    /// The rows of each list on the first screen, and in all.
    private static let firstRows = 4
    private static let rowLimit = 12
    /// A change counts as recent for this long.
    private static let recentMilliseconds: Int64 = 60_000
    /// The same change on several members within this time is one.
    private static let rolloutTime: TimeSpan = .minutes(10)
    static let changeMemoryMilliseconds: Int64 = 7 * 86_400_000
    /// The signs of trouble may begin this long before the time of a page.
    private static let leadMilliseconds: Int64 = 45_000
    private static let lateLimit: TimeSpan = .seconds(20)

    private let span: TimeRange
    /// The time of the harm itself.
    private let core: TimeRange
    /// By their time.
    let changes: [ClusterChange]
    /// The most significant one first.
    private(set) var counters: [Counter] = []
    private(set) var patterns: [Pattern] = []
    private var unreadLogs: [String: String] = [:]
    private var pastSeconds: Int?
    private var omittedCount = 0

    /// - Parameters:
    ///   - facts: of this time, and of a minute or two before it.
    ///   - older: changes of any time.
    ///   - core: the time of the harm. Rows outside of it count less. nil: all of `span`.
    init(_ facts: [DatedFacts], older: [ClusterChange], during span: TimeRange, core: TimeRange? = nil) {
        self.span = span
        self.core = core?.widened(before: 3_000) ?? span
        let remembered = span.widened(before: Self.changeMemoryMilliseconds)
        changes = (older + facts.flatMap { $0.facts.changes ?? [] }).distinct.filter { remembered.contains($0.at) }
            .compactMap(SettingChange.reworded).mostImportant(.max)
        for (at, period) in facts where span.widened(after: FactWatch.periodMilliseconds).contains(at) {
            unreadLogs.merge(period.unreadLogs ?? [:]) { $1 }
            pastSeconds = pastSeconds ?? period.pastSeconds
            omittedCount += period.omittedCount ?? 0
        }
        counters = counters(in: facts.flatMap { $0.facts.movements ?? [] })
        patterns = patterns(in: facts.flatMap { $0.facts.patterns ?? [] })
    }

    private var leadStart: Moment { span.widened(before: Self.leadMilliseconds).lowerBound }

    private func counters(in movements: [Movement]) -> [Counter] {
        let names = Dictionary(uniqueKeysWithValues: Set(movements.map(\.series)).map { ($0, SeriesName($0)) })
        let familiar = Set(movements.filter { $0.until < leadStart }.map(\.series))
        let own = movements.filter { $0.span.overlaps(span) }.compactMap { row in
            names[row.series].map { (row: row, name: $0, score: $0.score(of: row) * share(of: row.span)) }
        }
        let all = Dictionary(grouping: own, by: \.name.family).values.compactMap { group -> Counter? in
            guard let peak = group.max(by: { $0.score < $1.score }) else { return nil }
            let alike = group.filter {
                $0.name.name == peak.name.name && ($0.name.method != nil || $0.row.series == peak.row.series)
                    && $0.row.isRate == peak.row.isRate
                    && ($0.row.value > $0.row.usual) == (peak.row.value > peak.row.usual)
            }
            // A member that moved far less would seem to have the peak's figures.
            let rows = alike.filter { peak.name.isError || 2 * $0.score >= peak.score }.map(\.row)
            return Counter(name: peak.name, peak: peak.row, rows: rows, isFamiliar: familiar.contains(peak.row.series))
        }
        return all.mostSignificant(.max) { counter in
            // A cause begins with the harm, or before it.
            let isLate = core != span && counter.span.lowerBound.since(core.lowerBound) > Self.lateLimit
            let factor = share(of: counter.peak.span) * (counter.isFamiliar || isLate ? 0.5 : 1)
            return (counter.name, counter.peak, counter.oddity == nil ? factor : 2.5 * factor)
        }
    }

    private func share(of time: TimeRange) -> Double { time.overlaps(core) ? 1 : 0.3 }

    private func patterns(in rows: [LogPattern]) -> [Pattern] {
        let all = Dictionary(grouping: rows, by: \.id).values.compactMap { group -> Pattern? in
            let own = group.filter { $0.span.overlaps(span) }.sorted { ($0.from, $0.source) < ($1.from, $1.source) }
            guard let first = own.first else { return nil }
            let pattern = Pattern(rows: own, isNew: first.firstAt >= leadStart)
            // A line that came all the time before counts only if it has become much more frequent.
            let earlier = group.filter { $0.until < leadStart }
            let periods = Set(earlier.map { $0.from.milliseconds / FactWatch.periodMilliseconds }).count
            let usual = earlier.map(\.count).max() ?? 0
            let isSteady = periods >= 3 && group.contains { $0.until >= leadStart && $0.from < span.lowerBound }
            return isSteady && own.allSatisfy { $0.count < 3 * usual } ? nil : pattern
        }
        func rank(_ pattern: Pattern) -> Int {
            let level = pattern.first.level
            let urgency = pattern.hasStrangeError ? 1 : 0
            let weight = level == .critical ? 8 : level < .warning ? 0 : pattern.isOdd ? 6 : 2 + urgency
            let isAside = !pattern.span.overlaps(core)
            return weight - (isAside ? 3 : 0) + (pattern.isAftermath ? 0 : 1) + (pattern.isNew ? 1 : 0)
        }
        return all.map { (rank: rank($0), count: $0.count, pattern: $0) }.sorted {
            ($1.rank, $1.count, $0.pattern.first.from, $0.pattern.first.id)
                < ($0.rank, $0.count, $1.pattern.first.from, $1.pattern.first.id)
        }.map(\.pattern)
    }

    // MARK: Text

    /// - Parameters:
    ///   - hasLogs: whether any log is read.
    ///   - time: the text of a moment.
    /// - Returns: the three lists, and a section with their further rows.
    func sections(hasLogs: Bool, time: (Moment) -> String) -> (first: [Report.Section], more: Report.Section) {
        let lists: [(noun: String, rows: [String])] = [
            ("change", changeLines(time)),
            ("counter", counters.map { "\($0.text), from \(time($0.span.lowerBound))" }),
            ("log pattern", patterns.map { line($0, time) }),
        ]
        let heads = lists.map { Array($0.rows.prefix(Self.firstRows)) }
        let unread = BlindSpots.of(unreadLogs: unreadLogs)
        let noCounter =
            pastSeconds.map { "None, compared with the \(Format.age(milliseconds: Int64($0) * 1_000)) before." }
            ?? "Not known: the counters of that time were not read, or have no past to be compared with."
        let noLine = hasLogs ? "None." : "Not known: no log is read. --logs names one."
        let first: [Report.Section] = [
            .init(
                "What changed", heads[0].nonEmpty ?? ["No change of members, versions, certificates or users was seen."]
            ),
            .init("Counters that moved", heads[1].nonEmpty ?? [noCounter]),
            .init("New log lines", (unread + heads[2]).nonEmpty ?? [noLine]),
        ]
        var more = lists.flatMap { noun, rows in
            let rest = Int64(rows.count - Self.rowLimit)
            return rows.prefix(Self.rowLimit).dropFirst(Self.firstRows)
                + (rest > 0 ? ["\(Format.plural(rest, "further \(noun)")) \(rest == 1 ? "is" : "are") not shown."] : [])
        }
        if omittedCount > 0 { more.append("Limits have cut \(Format.plural(Int64(omittedCount), "minor row")).") }
        return (first, .init("More changes, counters and log lines", more))
    }

    private func line(_ pattern: Pattern, _ time: (Moment) -> String) -> String {
        let count = pattern.count == 1 ? "at" : "\(Format.count(pattern.count)) times from"
        return "\(pattern.first.level.label) \(pattern.quotation) (\(pattern.sources), \(count) "
            + "\(time(pattern.first.from))\(pattern.isNew ? "" : ", also earlier"))"
    }

    /// One line for each kind of recent change, then one for each kind of older change.
    private func changeLines(_ time: (Moment) -> String) -> [String] {
        let recent = span.widened(before: Self.recentMilliseconds)
        let parts = [changes.filter { recent.contains($0.at) }, changes.filter { !recent.contains($0.at) }]
        return parts.flatMap { part in
            Dictionary(grouping: part, by: \.kind).sorted { $0.key.rank < $1.key.rank }.map { _, group in
                let phrases = Self.phrases(of: group)
                // The changes that precede the harm matter more than its repair.
                let before = phrases.count { $0.at <= core.lowerBound }
                let shown = phrases.dropFirst(max(0, min(before - 1, phrases.count - 2))).prefix(2)
                let rest = phrases.count - shown.count
                return shown.map { "\(time($0.at)): \($0.text)" }.joined(separator: "; ")
                    + (rest > 0 ? "; and \(rest) more of this kind" : "")
            }
        }
    }

    /// Joins the same change on several members.
    static func phrases(of changes: [ClusterChange]) -> [(at: Moment, text: String)] {
        var joined: [ClusterChange] = []
        for change in changes {
            let place = joined.suffix(10).lastIndex {
                $0.text == change.text && !$0.members.isEmpty && change.at.since($0.at) <= rolloutTime
            }
            if let place { joined[place].members += change.members } else { joined.append(change) }
        }
        return joined.map { change in
            let names = change.members.distinct.sorted()
            let most = names.map { name in change.members.count { $0 == name } }.max() ?? 0
            let repeats = most > 1 ? " (\(names.count > 1 ? "up to " : "")\(most) times)" : ""
            return (change.at, (names.isEmpty ? "" : Format.list(names) + " ") + change.text + repeats)
        }
    }
}
