import QuarterdeckModel
import QuarterdeckMonitoring

/// The facts of a console's last minutes, for the page about the present. A value without clock or I/O.
package struct RecentFacts {
    /// The page is about this time, or begins with the trouble if that is older.
    private static let calmMilliseconds: Int64 = 120_000
    /// The signs of trouble precede the verdict.
    private static let leadMilliseconds: Int64 = 30_000
    private static let contextMilliseconds: Int64 = 90_000
    /// Ten minutes. Of longer trouble, the first half and the newest periods are kept.
    private static let periodLimit = 120
    private static let changeLimit = 100

    private var watch: FactWatch
    private var periods: [DatedFacts] = []
    private var changes: [ClusterChange] = []
    private var cluster: ClusterState?
    private var troubleSince: Moment?
    /// The worst problem at the start.
    private var firstProblem: Problem.Kind?
    private var hasLogs: Bool
    private var takenAt: Moment
    private let start: Moment

    package init(at start: Moment, logs: [String]) {
        watch = FactWatch(from: start, logs: logs)
        hasLogs = !logs.isEmpty
        takenAt = start
        self.start = start
    }

    package mutating func receive(_ event: DataEvent, at now: Moment) {
        switch event {
        case .cluster(let state): cluster = state
        case .logs(let lines): hasLogs = hasLogs || lines.contains { $0.source != nil || $0.node != 0 }
        case .metrics, .events: break
        default: return
        }
        watch.receive(event, at: now)
        advance(to: now)
    }

    private mutating func advance(to now: Moment) {
        guard !(0..<FactWatch.periodMilliseconds).contains(now.since(takenAt).milliseconds) else { return }
        let worst = cluster?.health(at: now).problems.first { $0.severity > .note }?.kind
        // A problem that is older than the console, such as an old release, has no start that it has seen.
        if takenAt == start { firstProblem = worst }
        troubleSince = worst == nil || worst == firstProblem ? nil : troubleSince ?? takenAt
        takenAt = now
        var facts = watch.take(at: now)
        changes = (changes + (facts.changes.take() ?? [])).mostImportant(Self.changeLimit)
        // `report` adds those of its own moment.
        facts.unreadLogs = nil
        periods.append((now, facts))
        let oldest = span(at: now).widened(before: Self.contextMilliseconds).lowerBound
        periods.removeAll { $0.at < oldest }
        if periods.count > Self.periodLimit { periods.remove(at: Self.periodLimit / 2) }
    }

    private func span(at now: Moment) -> TimeRange {
        let calm = (now...now).widened(before: Self.calmMilliseconds)
        return troubleSince.map { calm.joined(with: ($0...$0).widened(before: Self.leadMilliseconds)) } ?? calm
    }

    package mutating func report(at now: Moment, zone: ZoneRules) -> Report {
        advance(to: now)
        let span = span(at: now)
        var present = Facts()
        if now.since(start).milliseconds >= FactWatch.periodMilliseconds { present.unreadLogs = watch.unreadLogs }
        func time(_ moment: Moment) -> String { Format.time(moment, besides: now, zone: zone) }
        let lists = FactLists(periods + [(now, present)], older: changes, during: span)
            .sections(hasLogs: hasLogs, time: time)
        return Report(
            title: "Since \(time(max(start, span.lowerBound)))",
            summary: cluster?.health(at: now).sentence ?? "No answer yet.", sections: lists.first + [lists.more])
    }
}

extension Format {
    /// The time of day, with the day if that is another one than the page's.
    static func time(_ moment: Moment, besides page: Moment, zone: ZoneRules) -> String {
        day(moment, zone: zone) == day(page, zone: zone) ? clock(moment, zone: zone) : dayAndClock(moment, zone: zone)
    }
}
