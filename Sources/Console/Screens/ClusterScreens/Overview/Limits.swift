import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// A figure of an attached cluster, and the value at which it makes trouble.
struct Limit {
    /// The figure needs attention above this share of its limit, and action above the next one.
    static let warningShare = 80, criticalShare = 95

    var title: String
    var value: String
    var bound: String
    /// In percent of the limit. nil: there is no limit, only a count.
    var share: Int?
    var member: String?
    /// The highest value of each minute of the last hour, in percent of the limit.
    var hour: [Int?] = []
    /// Replaces the figures: why there are none.
    var remark: String?
    /// For a count: more than 0 needs attention.
    var isHigh = false

    var slot: Slot { isHigh || share ?? 0 > Limit.warningShare ? share ?? 0 > Limit.criticalShare ? .bad : .warn : .ok }
}

extension OverviewScreen {
    private static let minutes: Int64 = 5

    /// The worst member for each limit.
    var limits: [Limit] {
        var list: [Limit] = []
        if let fullest = cluster.members.filter({ $0.quotaPercent != nil }).max(by: { $0.quotaPercent! < $1.quotaPercent! }), let size = fullest.limitedBytes,
            let quota = fullest.quotaBytes
        {
            list.append(Limit(title: "database", value: Format.bytes(Int(size)), bound: Format.bytes(Int(quota)), share: Int(fullest.quotaPercent!), member: fullest.name))
        }
        if list.isEmpty, let size = cluster.members.compactMap(\.dbSizeBytes).max() {
            list.append(Limit(title: "database", value: Format.bytes(Int(size)), bound: "", remark: "the quota is not known"))
        }
        // The rule for it is only about databases of some size.
        let shares = cluster.members.compactMap { member -> (name: String, percent: Int)? in
            guard let size = member.dbSizeBytes, let used = member.dbSizeInUseBytes,
                used > Thresholds.smallDatabaseBytes
            else { return nil }
            return (member.name, Int(max(0, size - used) * 100 / max(1, size)))
        }
        if let worst = shares.max(by: { $0.percent < $1.percent }) {
            list.append(Limit(title: "unused space in it", value: "\(worst.percent) %", bound: "50 %", share: worst.percent * 2, member: worst.name))
        }
        list += [
            latencyLimit("log fsync, p99", .walFsync, Thresholds.goodFsync),
            latencyLimit("backend commit, p99", .backendCommit, Thresholds.commitStall),
            latencyLimit("peer round trip, p99", .peerRoundTrip, Thresholds.roundTrip),
        ].compactMap(\.self)
        if let failure = cluster.metricsFailure {
            list.append(Limit(title: "latencies", value: "—", bound: "", remark: "no member shows its /metrics: \(failure). --metrics-endpoints names other addresses"))
        }
        return list + counts
    }

    private func latencyLimit(_ title: String, _ source: LatencySource, _ level: TimeSpan) -> Limit? {
        let limit = level.microseconds
        let figures = cluster.members.compactMap { member -> (name: String, p99: Int, isRough: Bool)? in
            guard let sum = latencySum(source, of: member.id, seconds: Self.minutes * 60),
                let p99 = sum.quantile(0.99)
            else { return nil }
            return (member.name, p99, sum.isRough)
        }
        guard let worst = figures.max(by: { $0.p99 < $1.p99 }) else { return nil }
        let keys = latencyKeys(LatencyScope(.members(source))), isLarge = SizeClass(bodyRect) == .large
        let hour =
            isLarge
            ? (0..<60).map { minute -> Int? in
                let start = Second(now).advanced(by: (minute - 60) * 60)
                return keys.compactMap { latency.sum([$0], start..<start.advanced(by: 60))?.histogram.quantile(0.99) }.max()
            } : []
        return Limit(
            title: title, value: (worst.isRough ? "≤" : "") + Format.milliseconds(worst.p99), bound: "\(limit / 1_000) ms",
            share: max(1, Int(Double(worst.p99) * 100 / Double(limit))), member: worst.name,
            hour: hour.map { $0.map { Int(Double($0) * 100 / Double(limit)) } })
    }

    /// Events that should be rare, over the time for which they are known.
    private var counts: [Limit] {
        guard let first = latency.counts.keys.min() else { return [] }
        let known = min(LatencyHistory.countSpan, Second(now).since(first))
        let recent = latency.counts.filter { $0.key >= Second(now).earlier(by: known) }.values
        func count(_ title: String, _ part: (LatencyHistory.Counts) -> Int?) -> Limit? {
            let figures = recent.compactMap(part), sum = figures.reduce(0, +)
            return figures.isEmpty ? nil : Limit(title: title, value: Format.count(sum), bound: "in \(Format.age(known))", isHigh: sum > 0)
        }
        return [count("failed proposals", \.failedProposals), count("leader changes", \.leaderChanges)].compactMap(\.self)
    }

    func drawLimits(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        let isWide = rect.columns >= 110, rows = rect.content.rows
        var shown = limits
        // Where not all have room, those that are nearest.
        if shown.count > rows { shown = Array(shown.enumerated().sorted { ($1.element.share ?? -1, $0.offset) < ($0.element.share ?? -1, $1.offset) }.prefix(rows).map(\.element)) }
        var columns: [Column<Limit>] = [
            Column("", isWide ? 24 : 20, rank: 0) { .text($0.title) }, Column("", isWide ? 10 : 8, .right, rank: 0) { .text($0.value, $0.isHigh ? .warn : .title, .bold) },
            Column("", isWide ? 16 : 10, rank: 0) { .text(($0.share == nil ? "" : "of ") + $0.bound, .dim) },
            Column("", 10, rank: 2, isFlexible: true) { limit in
                guard let share = limit.share else { return .empty }
                return .drawing { $0.gauge(min(100, share), of: 100, $1.column, $1.row, width: min(60, $1.columns), .ink(limit.slot)) }
            },
            Column("", 6, .right, rank: 1) { limit in limit.share.map { .text("\($0) %", limit.slot == .ok ? .dim : limit.slot) } ?? .empty },
            Column("", isWide ? 16 : 10, rank: 3) { limit in limit.member.map { .text("  " + $0, .dim) } ?? .empty },
        ]
        var facts = [Span("the worst member, last \(Self.minutes) minutes", .dim)]
        if SizeClass(bodyRect) == .large, shown.contains(where: { !$0.hour.isEmpty }) {
            columns.append(
                Column("", 62, rank: 4) { limit in
                    .drawing { $0.sparkline(limit.hour, $1.column, $1.row, width: 60, maximum: 100) { $0 > Limit.warningShare ? .slot(.warn) : .slot(.series1) } }
                })
            facts.append(Span("; the last hour beside it", .dim))
        }
        let inside = canvas.panel(rect, title: [Span("Usage and limits", .title, .bold)], right: facts)
        var table = Table(shown, columns)
        table.remark = { limit in limit.remark.map { (2, [Span($0, .dim)]) } }
        canvas.list(table, ListCursor(isPage: true), inside)
    }
}
