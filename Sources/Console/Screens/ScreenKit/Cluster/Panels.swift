import QuarterdeckModel
import QuarterdeckWidgets

extension ClusterReader {
    package func drawPlaceholder(_ canvas: inout Canvas, _ inside: Rect, _ text: String, _ slot: Slot = .dim) { drawLines([[Span(text, slot)]], &canvas, inside) }

    /// nil: the figures of the nodes are current.
    package var dataAge: Span? {
        guard let last = clusterHeardAt, now.since(last).milliseconds > 3 * max(1_000, cluster.periodMilliseconds)
        else { return nil }
        return Span("\(Format.age(now.since(last))) old", .warn)
    }

    var liveText: String {
        if let replay { return replay.isPlaying ? "playing" : "paused" }
        return switch cluster.connection {
        case .connected: "live"
        case .connecting: "connecting"
        case .lost: "no answer"
        case .refused: "not logged in"
        }
    }

    package var connectionText: String {
        switch cluster.connection {
        case .connecting where cluster.file != nil: cluster.engine ?? "reading the file…"
        case .connecting: cluster.kind == .playground ? "starting nodes…" : "connecting…"
        case .lost(_, let reason) where cluster.file != nil: reason
        case .lost(_, let reason): ConnectionState.silence(reason)
        case .refused(_, let reason): "the cluster does not accept the login: \(reason)"
        case .connected: "waiting for the first metrics…"
        }
    }

    /// Lines from the left edge on. A line is broken at blanks where it is too long: the remedy is often at its end.
    package func drawLines(_ lines: [[Span]], _ canvas: inout Canvas, _ inside: Rect) {
        let rows = self.rows(of: lines, inside.columns)
        for (index, row) in rows.prefix(max(0, inside.rows)).enumerated() { canvas.spans(row, inside.column, inside.row + index, width: inside.columns) }
    }

    /// The rows that `drawLines` needs.
    package func rows(of lines: [[Span]], _ columns: Int) -> [[Span]] {
        lines.flatMap { line in
            line.count == 1 && line.cellWidth > columns
                ? Format.wrapped(line[0].text, columns).map { [Span($0, line[0].style)] }
                : line.wrapped(columns)
        }
    }
}

extension Span {
    package static func highlighted(_ text: String, _ needle: String, _ ink: Slot = .text) -> [Span] {
        guard !needle.isEmpty else { return [Span(text, ink)] }
        let characters = Array(text), wanted = Array(needle)
        let folds = needle == needle.lowercased()
        func same(_ a: Character, _ b: Character) -> Bool { a == b || folds && a.lowercased() == String(b) }
        guard characters.count >= wanted.count else { return [Span(text, ink)] }
        for start in 0...(characters.count - wanted.count) where (0..<wanted.count).allSatisfy({ same(characters[start + $0], wanted[$0]) }) {
            return [
                Span(String(characters[..<start]), ink), Span(String(characters[start..<start + wanted.count]), .match, .bold),
                Span(String(characters[(start + wanted.count)...]), ink),
            ]
        }
        return [Span(text, ink)]
    }
}

extension [Span] {
    /// In rows of at most `width` cells, broken at blanks; a word that is longer is cut into pieces.
    package func wrapped(_ width: Int) -> [[Span]] {
        guard cellWidth > width, width > 0 else { return [self] }
        var rows: [[Span]] = [[]], used = 0
        for span in self {
            // The words of a span in one row stay one span, so that they remain the meaning of the key before them.
            var isBegun = false
            func add(_ text: String) {
                if used > 0, used + text.cellWidth > width {
                    rows.append([])
                    used = 0
                    isBegun = false
                }
                let shown = used == 0 && text.first == " " ? String(text.dropFirst()) : text
                let start = isBegun ? rows[rows.count - 1].removeLast().text : ""
                rows[rows.count - 1].append(span.with(text: start + shown))
                used += shown.cellWidth
                isBegun = true
            }
            for (index, word) in span.text.split(separator: " ", omittingEmptySubsequences: false).enumerated() {
                let text = (index > 0 ? " " : "") + word
                if text.cellWidth <= width { add(text) } else { Format.wrapped(text, width).forEach(add) }
            }
        }
        return rows
    }
}
