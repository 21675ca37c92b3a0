import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The Overview's stream: the newest changes of the selected watch.
extension WatchScreen {
    /// The rate is that of the rows in sight, so it is the mean of a short time.
    private static let rateSeconds = 3

    /// Opens a watch of all keys on a playground that has none.
    /// - Parameter rows: of the Overview's panel. 0: it is not shown.
    package mutating func settlePreview(rows: Int) {
        state.previewRows = rows
        guard rows > 0, state.sessions.isEmpty, cluster.kind == .playground, replay == nil, cluster.revision != nil
        else { return }
        let focus = panel
        begin()
        panel = focus
        state.previewID = state.selected?.id
    }

    mutating func endPreview() {
        guard let id = state.previewID.take() else { return }
        ask(.closeWatch(id))
        state.sessions.removeAll { $0.id == id }
    }

    /// - Parameter title: makes the panel's title from the name of the watch.
    package func drawPreview(_ canvas: inout Canvas, _ rect: Rect, isFocused: Bool, title: ([Span]) -> [Span]) {
        guard let session = state.selected else {
            let inside = canvas.panel(rect, isFocused: isFocused, title: title([]))
            return drawLines(waitingLines, &canvas, inside)
        }
        let watchesAll = session.target == .prefix(Key([]))
        var name = watchesAll ? [] : [Span(" " + Format.fittedTail(session.target.title, rect.columns / 2), .text)]
        if session.isNarrowed { name.append(Span(" filtered", .match)) }
        let inside = canvas.panel(rect, isFocused: isFocused, title: title(name), right: facts(of: session))
        let rows = session.previewRows(inside.rows)
        var table = streamTable(rows, inSight: rows, of: session, inside.columns)
        guard !rows.isEmpty else {
            let isUnused = watchesAll && session.total == 0 && !session.isInterrupted && cluster.kind == .playground
            return drawLines(isUnused ? waitingLines : table.empty, &canvas, inside)
        }
        for index in table.columns.indices { table.columns[index].title = "" }
        canvas.rowButtons(inside) { line in rows.dropFirst(line).first.map { row in Self.button { $0.show(row.line) } }
        }
        canvas.list(table, ListCursor(isPage: true), inside)
    }

    /// Holds the selected watch, with a line selected.
    private mutating func show(_ line: Int) {
        guard let index = state.index else { return }
        state.sessions[index].list.follow()
        state.sessions[index].list.arrange(
            nextLine: state.sessions[index].log.nextNumber, atMilliseconds: now.milliseconds)
        state.sessions[index].list.hold(selecting: line)
    }

    private func facts(of session: WatchSession) -> [Span] {
        if let seconds = session.behindSeconds { return [Span("\(Format.span(seconds: seconds)) behind", .warn)] }
        if session.isInterrupted { return [Span("not live", .warn)] }
        guard session.hasRate(at: now), !session.isNarrowed else { return [] }
        let count = session.traffic.seconds(until: now).suffix(Self.rateSeconds).reduce(0) { $0 + $1.events }
        return [Span("\(Format.rate(Double(count) / Double(Self.rateSeconds)))/s", .dim)]
    }

    /// Says what fills the panel.
    private var waitingLines: [[Span]] {
        if replay != nil { return [[Span("A recording has no watches.", .dim)]] }
        guard cluster.kind == .playground else {
            return [[Span("No watch is open.", .dim)], [Span("3", .key, .bold), Span(" watches the keys.", .dim)]]
        }
        guard let member = cluster.members.first(where: \.isUp) ?? cluster.members.first else { return [] }
        let endpoint = member.endpoint == "127.0.0.1:2379" ? "" : " --endpoints \(member.endpoint)"
        let command = "\(ctlCommand)\(endpoint) put /greeting hello"
        return [[Span("Changes appear here. In another terminal:", .dim)], [Span(command, .text)]]
    }
}

extension WatchSession {
    /// The user has chosen some of its events in the Watch view.
    fileprivate var isNarrowed: Bool {
        !selection.filter.terms.isEmpty || selection.family != nil || selection.part != nil
    }
}
