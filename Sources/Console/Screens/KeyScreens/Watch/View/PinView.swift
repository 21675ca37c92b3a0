import Algorithms
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckValues
import QuarterdeckWidgets

/// Pinned fields on one time axis: a chart for numbers, bands for words.
extension WatchScreen {
    func drawPins(_ session: WatchSession, _ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        let oldest = session.pins.compactMap(\.samples.first?.at).min() ?? now
        let seconds =
            [60, 120].first { now.since(oldest).milliseconds <= $0 * 1_000 }
            ?? Int(PinnedField.spanMilliseconds / 1_000)
        let pins = session.pins.suffix(max(1, rect.content.rows))
        let hidden = session.pins.count - pins.count
        let facts = [
            Span(Format.span(seconds: Int64(seconds)), .dim), Span(hidden > 0 ? " · \(hidden) more" : "", .dim),
        ]
        var inside = canvas.panel(rect, title: [Span("Pinned", .title, .bold)], right: facts)
        let height = min(5, inside.rows / max(1, pins.count))
        // The values are not known while the watch is interrupted.
        let until: Moment =
            switch session.state {
            case .resuming(let since), .stopped(let since, _, _): since
            default: now
            }
        for pin in pins {
            var place = inside.takeTop(max(1, height))
            let label = height > 1 ? place.takeTop(1) : place.takeLeft(place.columns * 3 / 5)
            let axis = TimeAxis(column: place.column, columns: place.columns, lastSeconds: seconds, until: now)
            let chart = PinChart(pin: pin, axis: axis, until: until, showsSecrets: console.showsSecrets)
            chart.drawLabel(&canvas, label, gap: height > 1 ? 0 : 1)
            chart.draw(&canvas, place)
        }
    }
}

private struct PinChart {
    let pin: PinnedField
    let axis: TimeAxis
    let until: Moment
    let showsSecrets: Bool

    private func samples(from start: Moment, to end: Moment) -> ArraySlice<PinnedField.Sample> {
        start > until ? [] : pin.samples(from: start, to: end)
    }

    private func text(_ sample: PinnedField.Sample) -> String? {
        sample.isSecret && !showsSecrets ? Secrets.cover : sample.text
    }

    /// nil: a value in sight is not a number.
    private var range: ClosedRange<Double>? {
        let known = samples(from: axis.start, to: axis.end).filter { $0.text != nil }
        let numbers = known.compactMap { $0.isSecret && !showsSecrets ? nil : $0.numbers }
        guard numbers.count == known.count, let low = numbers.map(\.lowerBound).min() else { return nil }
        return low...(numbers.map(\.upperBound).max() ?? low)
    }

    func drawLabel(_ canvas: inout Canvas, _ rect: Rect, gap: Int) {
        func number(_ value: Double) -> String {
            value == value.rounded() && abs(value) < 1e15 ? Format.count(Int64(value)) : "\(Float(value))"
        }
        let width = rect.columns - gap
        var value = [Span(Format.fitted(pin.samples.last.flatMap(text) ?? "absent", width / 2), .title, .bold)]
        if let range, range.lowerBound < range.upperBound {
            let span = Span("  \(number(range.lowerBound)) to \(number(range.upperBound))", .dim)
            if (value + [span]).cellWidth <= width * 2 / 3 { value.append(span) }
        }
        canvas.text(Format.fittedTail(pin.id.name, width - value.cellWidth - 2), rect.column, rect.row, .ink(.text))
        canvas.spans(value, rect.column + width - value.cellWidth, rect.row)
    }

    func draw(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        guard let range else { return drawBands(&canvas, rect.row) }
        // Halves cannot overflow.
        let (low, span) = (range.lowerBound / 2, range.upperBound / 2 - range.lowerBound / 2)
        func level(_ start: Moment, _ end: Moment) -> Int? {
            samples(from: start, to: end).compactMap(\.numbers?.upperBound).max().map { value in
                span > 0 ? 1 + Int(min(1, max(0, (value / 2 - low) / span)) * 999) : 1
            }
        }
        if rect.rows > 1 { return canvas.curve(axis, rect, maximum: 1_000, until: until, value: level) }
        let levels = (axis.column..<axis.endColumn).map { level(axis.time(of: $0), axis.time(of: $0 + 1)) }
        canvas.sparkline(levels, axis.column, rect.row, width: axis.columns, maximum: 1_000) { _ in .slot(.series1) }
    }

    /// Each value has its name where its time begins. The time without a value is blank.
    private func drawBands(_ canvas: inout Canvas, _ row: Int) {
        let columns = (axis.column..<axis.endColumn).map { column in
            (column: column, sample: samples(from: axis.time(of: column), to: axis.time(of: column + 1)).last)
        }
        for band in columns.chunked(by: { $0.sample?.at == $1.sample?.at }) {
            guard let (start, sample) = band.first, let name = sample.flatMap(text) else { continue }
            canvas.glyph("├", start, row, .ink(.accent))
            let label = band.count > 2 ? Format.fitted(name, band.count - 1) : ""
            let used = 1 + canvas.text(label, start + 1, row, .ink(.text))
            canvas.line(start + used, row, width: band.count - used, .ink(.series1))
        }
    }
}
