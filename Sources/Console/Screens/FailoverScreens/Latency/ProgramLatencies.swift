import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The user's programs in the Latency view.
extension LatencyScreen {
    /// The programs with a call in the last minute, the slowest first.
    var timedPrograms: [ClientProgram] {
        let recent = clients.userPrograms.filter {
            now.microseconds - $0.report.lastAt < 60_000_000 || $0.report.waitingSince > 0
        }
        let slowest = recent.map(slowestMicroseconds(of:))
        return recent.indices.sorted { (slowest[$1], $0) < (slowest[$0], $1) }.map { recent[$0] }
    }

    /// The rows of their panel in this body. 0: it is not shown.
    func programRows(in body: Rect) -> Int {
        guard clients.hasLedger, enlargedPanel == nil, case let count = timedPrograms.count, count > 0 else { return 0 }
        return min(count, body.rows >= 40 ? 6 : body.rows >= 28 ? 3 : 1) + 3
    }

    private func slowest(of program: ClientProgram, seconds: Int) -> [Int?] {
        program.series(seconds, at: now.microseconds + 1_000_000) { Int($0.slowestMicroseconds) }
    }

    private func slowestMicroseconds(of program: ClientProgram) -> Int {
        let waiting = program.report.waitingSince > 0 ? Int(now.microseconds - program.report.waitingSince) : 0
        return max(waiting, slowest(of: program, seconds: 60).compactMap(\.self).max() ?? 0)
    }

    /// nil: no program has made a call lately.
    var programSentence: Sentence? {
        guard let program = timedPrograms.first, let p99 = program.latencyMicroseconds(0.99) else { return nil }
        let longest = slowestMicroseconds(of: program)
        let fact = "99 % of the calls of \(program.label) took at most \(Format.milliseconds(p99)) ms"
        return Sentence(
            longest >= 1_000_000 ? .warning : .neutral,
            "\(fact), and the slowest \(Format.milliseconds(longest)) ms.", "\(fact).")
    }

    func drawPrograms(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        let programs = timedPrograms
        let hidden = programs.count - (rect.rows - 3)
        let right = [
            Span((hidden > 0 ? "\(hidden) more in " : "measured at the nodes · "), .dim), Span("#", .key, .bold),
        ]
        var area = canvas.panel(rect, title: [Span("Programs", .title, .bold)], right: right)
        _ = area.takeTop(1)
        func time(_ microseconds: Int?) -> TableCell {
            .text(microseconds.map { Format.milliseconds($0) + " ms" }, microseconds ?? 0 >= 100_000 ? .warn : .text)
        }
        let width = min(20, max(8, programs.map(\.label.cellWidth).max() ?? 0))
        let columns: [Column<ClientProgram>] = [
            Column("PROGRAM", width, rank: 0) { .text($0.label) },
            Column("p50", 9, .right, rank: 4) { time($0.latencyMicroseconds(0.5)) },
            Column("p99", 9, .right, rank: 1) { time($0.latencyMicroseconds(0.99)) },
            Column("SLOWEST", 10, .right, rank: 1) { time(slowestMicroseconds(of: $0)) },
            Column("FAILED", 7, .right, rank: 2) { program in
                let count = program.series(60, at: now.microseconds + 1_000_000, \.failed).reduce(0) { $0 + ($1 ?? 0) }
                return .text(Format.short(count), count > 0 ? .bad : .dim)
            },
            Column("", 1, rank: 3) { _ in .empty },
            Column("EACH SECOND", 12, rank: 3, isFlexible: true) { program in .drawing { drawLane(&$0, $1, program) } },
        ]
        canvas.list(Table(programs.prefix(rect.rows - 3), columns), ListCursor(isPage: true), area)
    }

    /// The slowest call of each second, on a logarithmic scale from 0.1 ms to 2 s.
    private func drawLane(_ canvas: inout Canvas, _ rect: Rect, _ program: ClientProgram) {
        let count = min(60, rect.columns)
        let levels = slowest(of: program, seconds: count).map { value in
            value.flatMap { $0 == 0 ? nil : Int.bitWidth - ($0 / 128).leadingZeroBitCount }
        }
        canvas.sparkline(levels, rect.column, rect.row, width: count, maximum: 14) { .slot($0 > 10 ? .warn : .series1) }
        let failures = program.series(count, at: now.microseconds + 1_000_000, \.failed)
        for (offset, failed) in failures.enumerated() where failed ?? 0 > 0 {
            canvas.glyph("✕", rect.column + offset, rect.row, .ink(.bad, .bold))
        }
    }
}
