import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension IncidentsScreen {
    /// Longer lines are hard to read.
    private static let textColumns = 130

    var sentence: Sentence {
        guard let recorded else {
            guard replay == nil else { return Sentence(.neutral, "Reading the recording.") }
            guard cluster.kind == .attached else { return Sentence(.neutral, "Faults and incidents appear here.") }
            let command = "quarterdeck record --endpoints HOST:2379"
            let advice = ["\(command) keeps the incidents while no console is open.", "Start one: \(command)"]
            return Sentence(
                .neutral, "This cluster has no recording.", "No recorder.",
                next: Sentence.Line(tone: .neutral, texts: advice + ["See quarterdeck record."]))
        }
        let length = Format.age(recorded.end.since(recorded.start)), age = replay == nil ? now.since(recorded.end).milliseconds : 0
        // The list is read once a minute.
        let stopped =
            age > 120_000 && cluster.kind == .attached
            ? Sentence.Line(tone: .warning, texts: ["The recording ended \(Format.age(milliseconds: age)) ago: its recorder does not run."]) : nil
        let facts = recorded.folder.map { [[Span(Format.fittedTail($0, 50), .dim)]] } ?? []
        guard let last = recorded.incidents.last else { return Sentence(.good, "No incident in \(length) of recording.", "No incident.", facts: facts, next: stopped) }
        let count = Format.plural(Int64(recorded.incidents.count), "incident"), when = Format.dayAndClock(last.at, zone: timeZone)
        return Sentence(.neutral, "\(count) in \(length) of recording, the last at \(when).", "\(count) in \(length).", facts: facts, next: stopped)
    }

    func places(_ body: Rect) -> [(panel: Panel, rect: Rect)] {
        if let enlargedPanel { return [(enlargedPanel, body)] }
        guard !rows.isEmpty else { return [(.incidents, body)] }
        var rest = body
        let list = body.columns >= 160 ? rest.takeLeft(70) : rest.takeTop(min(rows.count + 2, max(5, body.rows / 4)))
        return [(.incidents, list), (.report, rest)]
    }

    func canFocus(_ panel: Panel) -> Bool { panel == .incidents || !rows.isEmpty }

    func draw(_ canvas: inout Canvas, _ body: Rect) {
        for place in places(body) { if place.panel == .report { drawReport(&canvas, place.rect) } else { drawIncidents(&canvas, place.rect) } }
    }

    private func drawIncidents(_ canvas: inout Canvas, _ rect: Rect) {
        let zone = timeZone
        let columns: [Column<Row>] = [
            Column("", 15, rank: 0) { row in
                let day = row.incident.map { String(Format.dayAndClock($0.at, zone: zone).dropFirst(5)) }
                return .text(day ?? "Space", .dim)
            },
            Column("", 16, rank: 1, isFlexible: true) { row in
                .text(row.incident?.title ?? "when the quota is full, and who writes")
            },
        ]
        drawList(&canvas, rect, .incidents, title: [Span("Incidents", .title, .bold)], Table(rows, columns, empty: [noRows]))
    }

    private var noRows: [Span] { [Span("o", .key, .bold), Span(" saves a page about the last minutes", .dim)] }

    private func drawReport(_ canvas: inout Canvas, _ rect: Rect) {
        let column = Column<[Span]>("", 10, rank: 0, isFlexible: true) { .spans($0) }
        let table = Table(lines, [column], empty: [[Span(rows.isEmpty ? "" : "reading…", .dim)]])
        drawList(&canvas, rect, .report, title: [Span(report?.title ?? "Report", .title, .bold)], table)
    }

    /// The report, wrapped for its panel.
    var lines: [[Span]] {
        guard let report, let rect = places(bodyRect).first(where: { $0.panel == .report })?.rect else { return [] }
        let width = max(10, min(Self.textColumns, rect.content.columns))
        var lines = Format.wrapped(Format.oneLine(report.summary), width).map { [Span($0, .title, .bold)] }
        for section in report.sections {
            lines += [[], [Span(section.title, .title, .bold)]]
            for line in section.lines { lines += Format.wrapped(Format.oneLine(line), width - 2).enumerated().map { [Span($0 == 0 ? "· " : "  ", .faint), Span($1, .text)] } }
            lines += section.code.flatMap { Format.wrapped($0, width - 2) }.map { [Span("  " + $0, .dim)] }
        }
        return lines
    }
}
