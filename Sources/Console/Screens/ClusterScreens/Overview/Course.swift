import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The 99th percentile of the slowest group of series, for each second.
struct LatencyCurve: Sendable {
    var title: String
    var slowest: [Int64: Int]
}

/// What happened over time: who led, how much was written, and how long clients waited, on one time axis.
extension OverviewScreen {
    struct Curve {
        var title: String
        /// The highest value between two times. nil: not measured.
        var value: (Moment, Moment) -> Int?
        var text: (Int) -> String
        /// Its values are microseconds.
        var isTime = true
    }

    /// Calls in fewer seconds than this do not make a curve.
    private static let trafficSeconds = 3
    /// The width of a scale, such as `0.3–10k`, with a blank on each side.
    private static let scaleWidth = 9

    var curves: [Curve] {
        let writes = Curve(
            title: "writes/s", value: { rates.highest(from: $0, to: $1) },
            text: { Format.count($0) }, isTime: false)
        return [writes] + state.latencies.map(curve)
    }

    /// The metrics of a curve. It shows the slowest group.
    struct CurveSource {
        var title: String
        var groups: [[LatencyKey]]
    }

    /// The curves below the writes. Without traffic, the first has the console's own probes.
    var latencyCurves: [LatencyCurve] {
        let count = SizeClass(bodyRect) == .large ? 2 : 1
        let (sources, isTraffic) = curveSources(count: count)
        let curves = sources.map(latencyCurve)
        if isTraffic, curves.contains(where: { $0.slowest.count >= Self.trafficSeconds }) { return curves }
        return [LatencyCurve(title: "own probe ms", slowest: world.probes.slowest)] + curves.prefix(count - 1)
    }

    /// The curves that have data, and whether they show the work of clients.
    private func curveSources(count: Int) -> (sources: [CurveSource], isTraffic: Bool) {
        let (latency, range) = (latency, curveSeconds)
        func hasData(_ source: CurveSource) -> Bool {
            source.groups.contains { keys in keys.contains { latency.series[$0]?.hasRecords(in: range) == true } }
        }
        let calls = timedKinds.map { kind in
            let keys = latencyKeys(LatencyScope(.calls(kind)))
            return CurveSource(title: "\(kind.rawValue) p99 ms", groups: [keys])
        }.filter(hasData)
        guard calls.isEmpty, cluster.kind == .attached else { return (Array(calls.prefix(count)), !calls.isEmpty) }
        let metrics = [("log fsync ms", LatencySource.walFsync), ("commit ms", .backendCommit)]
        let disks = metrics.prefix(count).map { title, metric in
            let keys = latencyKeys(LatencyScope(.members(metric)))
            return CurveSource(title: title, groups: keys.map { [$0] })
        }.filter(hasData)
        return (disks, rates.perSecond.suffix(courseSeconds).count { $0 ?? 0 > 0 } >= Self.trafficSeconds)
    }

    private var curveSeconds: Range<Second> { Second(now).advanced(by: -courseSeconds - 5)..<Second(now).next }

    /// The kinds of calls whose whole time is known, and that were made in the last ten minutes.
    var timedKinds: [CallKind] {
        let (latency, second, members) = (latency, Second(now), cluster.members.map(\.id))
        guard !latency.series.isEmpty else { return [] }
        guard latency.source(of: LatencyScope(.calls(.put)), at: second) != .store else { return [] }
        return [CallKind.put, .get, .txn, .del].filter { kind in
            latency.keys(LatencyScope(.calls(kind)), members: members, at: second).contains {
                latency.series[$0]?.fine.last?.second ?? .epoch > second.earlier(by: .minutes(10))
            }
        }
    }

    private func latencyCurve(_ source: CurveSource) -> LatencyCurve {
        var slowest: [Int64: Int] = [:]
        for slot in source.groups.flatMap({ latency.slots($0, curveSeconds) }) {
            guard let value = slot.percentile(0.99) else { continue }
            // A page of metrics has the figures since the one before.
            for second in max(slot.firstSecond, slot.second.earlier(by: Self.longestPageGap).next)...slot.second {
                slowest[second.start.second] = max(Int(value.microseconds), slowest[second.start.second] ?? 0)
            }
        }
        return LatencyCurve(title: source.title, slowest: slowest)
    }

    private func curve(_ source: LatencyCurve) -> Curve {
        let slowest = source.slowest
        let (newest, present) = (slowest.keys.max() ?? 0, now.second)
        // The figures of the last seconds are still on their way.
        let patience = cluster.kind == .attached ? LatencySeries.coarseStep.count(of: .seconds(1)) + 1 : 2
        return Curve(
            title: source.title,
            value: { from, to in
                let seconds = from.second...max(from, to.justBefore).second
                let isAwaited = seconds.lowerBound > newest && present - newest <= patience
                return isAwaited ? slowest[newest] : seconds.compactMap { slowest[$0] }.max()
            }, text: { Format.milliseconds($0) })
    }

    /// After that, nothing was measured.
    private static let longestPageGap = TimeSpan.seconds(20)

    /// Grows with the session, so that the curves are never mostly empty.
    private var courseSeconds: Int {
        let spans = [15, 30, 60, 90, 120, 180, 240, 300, 600], known = rates.perSecond.count
        let longest = cluster.kind == .attached ? 600 : SizeClass(bodyRect) == .large ? 120 : 60
        return min(longest, spans.first { $0 >= known } ?? longest)
    }

    func drawCourse(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        // A low panel keeps the last curve, which is the latency.
        let seconds = courseSeconds, curves = Array(curves.suffix(max(1, rect.rows - 3))), isWide = rect.columns >= 110
        let title =
            [Span("4 ", .key, .bold), Span("Terms", .title, .bold), Span(" · ", .dim)] + ViewID.latency.panelTitle
        let facts = courseFacts + (courseFacts.isEmpty || workloadKeys.isEmpty ? [] : [Span("  ")]) + workloadKeys
        let inside = canvas.panel(rect, isFocused: panel == .course, title: title, right: facts)
        let labelWidth = max(10, curves.map(\.title.cellWidth).max() ?? 0) + Self.scaleWidth
        let valueWidth = isWide ? 9 : 6
        guard inside.rows > 0, inside.columns > labelWidth + valueWidth + 20 else { return }
        guard !elections.lanes.isEmpty else {
            return drawPlaceholder(&canvas, inside, "Leaders, writes and latency appear when a node responds.")
        }
        let axis = TimeAxis(column: inside.column + labelWidth, columns: inside.columns - labelWidth - valueWidth, lastSeconds: seconds, until: now)

        var row = inside.row
        if inside.rows > curves.count {
            canvas.button(Rect(column: inside.column, row: row, columns: inside.columns, rows: 1), .open(.elections))
            canvas.text("leader", inside.column, row, .ink(.text))
            canvas.leaders(elections.lanes, axis, row, until: now, term: term)
            row += 1
        }

        // The last curves get the rows that are left over.
        let room = inside.endRow - row, height = room / curves.count, more = room % curves.count
        // All times have the same scale, so that they can be compared.
        let scale = LogScale(covering: [300] + curves.filter(\.isTime).flatMap { values(of: $0, axis) }.compactMap(\.self).map { max(300, $0) })
        for (index, curve) in curves.enumerated() where height > 0 {
            let rows = height + (index >= curves.count - more ? 1 : 0)
            let place = Rect(column: inside.column, row: row, columns: inside.columns, rows: rows)
            drawCurve(&canvas, curve, axis, scale, place)
            row += rows
        }
        drawCourseLabels(&canvas, axis, inside.endRow, seconds)
    }

    /// nil: the member was not seen to win an election before that time, and does not lead now.
    private func term(of leader: MemberID, at time: Moment) -> Term? {
        let won = elections.elections.last { $0.electedAt.map { $0 <= time } == true }
        if let won, won.leader == leader { return won.term }
        let isUnchanged = elections.elections.last.map { $0.end <= time } ?? true
        return isUnchanged && world.leader?.id == leader ? world.leader?.term : nil
    }

    /// The value of one second counts once, however many columns it has.
    private func values(of curve: Curve, _ axis: TimeAxis) -> [Int?] {
        let step = max(.seconds(1), axis.perColumn)
        let starts = sequence(first: axis.start) { $0.later(by: step) }.prefix { $0 < axis.end }
        return starts.map { curve.value($0, $0.later(by: step)) }
    }

    private func drawCurve(_ canvas: inout Canvas, _ curve: Curve, _ axis: TimeAxis, _ scale: LogScale, _ rect: Rect) {
        canvas.text(curve.title, rect.column, rect.row, .ink(.text))
        func number(_ value: Int) -> String { Format.short(value).replacing(".0", with: "") }
        func time(_ value: Int) -> String { value < 1_000 ? "0.\(value / 100)" : number(value / 1_000) }
        var labels: [(level: Int, text: String)]
        if curve.isTime {
            let eighths = rect.rows * 8
            canvas.curve(
                axis, rect, maximum: eighths, until: now, color: Color.ofCall,
                height: { scale.level(of: $0, in: eighths) + 1 }, value: curve.value)
            labels = scale.labels(in: rect.rows).map { ($0.level, time($0.time)) }
            if rect.rows <= 2 { labels = [(0, time(scale.low)), (1, time(scale.high))] }
        } else {
            let top = ChartScale.top(of: values(of: curve, axis), atLeast: 10)
            canvas.curve(axis, rect, maximum: top, until: now, peak: { "peak " + curve.text($0) }, value: curve.value)
            labels = [(0, "0"), (rect.rows - 1, number(top))]
        }
        if rect.rows == 1 { labels = [(0, labels.map(\.text).joined(separator: "–"))] }
        for label in labels {
            canvas.textRight(label.text, endingAt: axis.column - 1, rect.endRow - 1 - label.level, .ink(.faint))
        }
        // The last second is known when it is over.
        if let last = curve.value(now.earlier(by: .milliseconds(1_500)), now) {
            canvas.textRight(curve.text(last), endingAt: rect.endColumn, rect.endRow - 1, .ink(.title, .bold))
        } else {
            canvas.textRight("—", endingAt: rect.endColumn, rect.endRow - 1, .ink(.faint))
        }
    }

    private func drawCourseLabels(_ canvas: inout Canvas, _ axis: TimeAxis, _ row: Int, _ seconds: Int) {
        func age(_ part: Int) -> String { "-" + Format.period(seconds: seconds * part / 4) }
        var labels: [AxisLabel] = [(axis.endColumn - 3, [Span("now", .faint)]), (axis.column, [Span(age(4), .faint)])]
        for election in elections.listed where election.cause != .firstLeader {
            guard let column = axis.column(of: election.lostAt) else { continue }
            labels += .event([Self.label(of: election)], .warn, at: column, before: axis.endColumn - 5)
            labels.append((column, [Span("↑", .warn, .bold)]))
        }
        for part in [2, 3, 1] where seconds * part % (seconds < 120 ? 4 : 240) == 0 { labels.append((axis.column + axis.columns * (4 - part) / 4, [Span(age(part), .faint)])) }
        canvas.labels(axis.cells, row, labels)
    }

    /// With the same figure as the headline.
    private static func label(of election: Election) -> String {
        let loss = election.record.isHandOver == true ? "hand-over" : "no leader"
        guard !election.isSlowed else { return loss }
        if let outage = election.record.outage { return "no writes \(outage.shortText)" }
        return loss + (election.record.noLeader.map { " " + $0.shortText } ?? "")
    }

    private var courseFacts: [Span] {
        guard workload.isOn, let sample = workload.last else { return [] }
        let facts = [Span("\(sample.put?.count ?? 0) put/s  \(sample.read?.count ?? 0) get/s", .dim)]
        return sample.failedCalls > 0 ? [Span("\(Format.count(sample.failedCalls)) failed  ", .bad)] + facts : facts
    }

    private var workloadKeys: [Span] {
        if mode == .readOnly || cluster.kind == .attached && !workload.isOn { return [] }
        return [Span("W", .key, .bold), Span(isSwitchingWorkload ? " …" : workload.isOn ? " stops" : " starts a workload", .dim)]
    }
}

extension Format {
    /// `60 s`, `10 min`.
    static func period(seconds: Int) -> String { seconds < 120 || seconds % 60 > 0 ? "\(seconds) s" : "\(seconds / 60) min" }
}
