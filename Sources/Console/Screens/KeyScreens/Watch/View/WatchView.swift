import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension WatchScreen {
    package func draw(_ canvas: inout Canvas, _ body: Rect) {
        let layout = layout(body)
        guard let session = state.selected else { return drawOffers(&canvas, layout.list) }
        drawWatchList(&canvas, layout.list)
        drawBusy(session, &canvas, layout.busy)
        drawStream(session, &canvas, layout.stream)
        drawDetail(&canvas, layout.change)
        drawPins(session, &canvas, layout.pins)
    }

    private var otherWatches: [Span] {
        let count = clients.userPrograms.reduce(0) { $0 + $1.report.watchCount }
        return count == 0
            ? [] : [Span(" here, \(Format.count(count)) in other programs: ", .dim), Span("#", .key, .bold)]
    }

    private func drawOffers(_ canvas: inout Canvas, _ rect: Rect) {
        let offers = state.offers
        let longest = offers.list.rows.map(\.title.cellWidth).max() ?? 0
        let columns: [Column<WatchTarget>] = [
            Column("KEY OR PREFIX", min(max(16, longest), max(16, rect.columns - 20)), rank: 0) {
                .tail($0.title, .ink(.text))
            },
            Column("KEYS", 11, .right, rank: 1) { target in
                let count = target.bytes.bytes.isEmpty ? cluster.keyCount : offers.keyCounts[target]
                return .text(count.map { Format.count($0) }, .dim)
            },
        ]
        let remark =
            offers.failure.map { Span(" · not listed: \($0)", .warn) }
            ?? Span(offers.isReading ? " · reading…" : offers.hasMore ? " · the first prefixes" : "", .dim)
        let empty = replay != nil ? "A recording has no watches." : "This user may read no prefix. a opens any watch."
        drawList(
            &canvas, rect, .watchList, title: [Span("Choose what to watch", .title, .bold)],
            right: [Span("none open", .dim)] + otherWatches + [remark],
            Table(replay == nil ? offers.list.rows : [], columns, empty: [[Span(empty, .dim)]]))
    }

    private func drawWatchList(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        let longest = state.sessions.map(\.target.title.cellWidth).max() ?? 0
        var columns: [Column<WatchSession>] = [
            Column("KEY OR PREFIX", min(max(16, longest), max(16, rect.columns - 70)), rank: 1) {
                .tail($0.target.title, .ink(.text))
            },
            Column("AT REV", 10, .right, rank: 5) { .text($0.revision.map { Format.count($0) }, .dim) },
            Column("EVENTS", 9, .right, rank: 4) { .text(Format.count($0.total), .dim) },
            Column("/S", 6, .right, rank: 2) { .text(Format.rate($0.traffic.rates(at: now).events), .dim) },
            Column("LAST 60 s", 15, rank: 6) { sparkline($0.traffic) },
            Column("STATE", 14, rank: 3, isFlexible: true, stateCell),
        ]
        if state.sessions.contains(where: { $0.fromRevision != nil && !$0.isLookingBack }) {
            let from = Column<WatchSession>("FROM", 9, .right, rank: 7) { session in
                .text(session.fromRevision.map { Format.count($0) } ?? "now", .dim)
            }
            columns.insert(from, at: 1)
        }
        drawList(
            &canvas, rect, .watchList, title: [Span("Watches", .title, .bold)],
            right: [Span("\(state.sessions.count) open", .dim)] + otherWatches, Table(state.sessions, columns))
    }

    private func stateCell(_ session: WatchSession) -> TableCell {
        switch session.state {
        case .opening: .text("opening…", .dim)
        case .live:
            session.behindSeconds.map { .text("! \(Format.span(seconds: $0)) behind", .warn) }
                ?? .text(session.list.isHeld ? "frozen" : "live", .dim)
        case .resuming(let since): .text("! resuming \(Format.age(now.since(since)))", .warn)
        case .stopped(_, let reason, let nextTry):
            .text("! again in \(Format.age(nextTry.since(now))): \(reason)", .warn)
        case .failed(let reason): .text("✕ failed: \(reason)", .bad)
        }
    }

    /// The last minute, in as many cells as the column has.
    func sparkline(_ traffic: Traffic) -> TableCell {
        .drawing { [now] canvas, place in
            let counts = traffic.seconds(until: now).map(\.events)
            let step = max(1, Traffic.secondCount / max(1, place.columns))
            // Cells end at fixed times, so that they keep their heights.
            let ends = stride(from: counts.count - Int(now.milliseconds / 1_000) % step, to: 0, by: -step).reversed()
            let cells = ends.map { counts[max(0, $0 - step)..<$0].reduce(0, +) }
            canvas.sparkline(
                cells.map { $0 > 0 ? $0 : nil }, place.column, place.row, width: place.columns,
                maximum: ChartScale.top(of: cells, atLeast: 4)
            ) { _ in .slot(.series1) }
        }
    }

    private func drawDetail(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        let detail = state.detail
        let title = Format.fittedTail(detail.title, rect.content.columns * 3 / 5)
        let facts = detail.facts.split(separator: " · ").enumerated().map { Span(($0 > 0 ? " · " : "") + $1, .dim) }
        drawList(
            &canvas, rect, .change, title: [Span(title, .title, .bold)], right: facts,
            keys: console.secretKeys(if: detail.hasSecret),
            Table(detail.rows, [Column("", 1, rank: 0, isFlexible: true) { .spans($0) }]))
    }
}

extension Format {
    /// A key without its middle. Its start says what it is, and its end which one.
    static func fitted(key: String, _ width: Int) -> String {
        guard key.cellWidth > width else { return key }
        guard width >= 30 else {
            // A short cell has room for the directory, and for the end of the name.
            let parts = key.split(separator: "/", omittingEmptySubsequences: false)
            let directory = (parts.dropLast().last ?? "") + "/"
            let room = width - String(directory).cellWidth
            guard parts.count > 1, let name = parts.last, room >= 5 else { return fittedTail(key, width) }
            let own = String(directory) + fittedTail(String(name), room)
            return parts.count > 3 && own.cellWidth + 2 <= width ? "…/" + own : own
        }
        let head = fitted(key, width * 2 / 5)
        return head + fittedTail(key, width - head.cellWidth + 1).dropFirst()
    }

    /// Events a second: `0.2`, `14`, `9,870`.
    static func rate(_ value: Double) -> String {
        value > 0 && value < 0.95 ? "0.\(max(1, Int((value * 10).rounded())))" : count(Int(value.rounded()))
    }
}
