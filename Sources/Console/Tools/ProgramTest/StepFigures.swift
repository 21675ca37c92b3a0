import QuarterdeckLedger
import QuarterdeckModel

/// The calls of one process to one family of keys, or the runs of `--drive`, before, during and after a fault.
package struct StepFigures: Codable, Sendable {
    package struct Span: Codable, Sendable {
        package var seconds: Double
        package var answered: Int
        package var failed: Int
        package var longestWaitSeconds: Double

        init(_ figures: CallFigures) {
            (answered, failed) = (figures.answered, figures.failed)
            seconds = Double(figures.spanMicroseconds) / 1e6
            longestWaitSeconds = Double(figures.longestWaitMicroseconds) / 1e6
        }
    }

    @Masked package var process = ""
    /// `writes`, `reads` or `runs`.
    package var calls: String
    @Masked package var keys = ""
    /// nil: it made no such call then.
    package var before: Span?
    package var during: Span?
    package var after: Span?

    init(process: String, calls: String, keys: String) {
        self.calls = calls
        self.process = process
        self.keys = keys
    }

    /// `10 a second`, `1 every 5 s`.
    static func text(ofRate rate: Double, _ noun: String? = nil) -> String {
        func counted(_ count: Int64) -> String { noun.map { Format.plural(count, $0) } ?? Format.count(count) }
        guard rate > 0, rate < 2.0 / 3 else { return "\(counted(Int64(rate.rounded()))) a second" }
        return "\(counted(1)) every \(Format.span(seconds: Int64((1 / rate).rounded())))"
    }
}

/// The figures of one span of time.
struct Measurement {
    private struct Row {
        var process: String
        var calls: String
        var keys: String
        var figures: CallFigures
    }

    private var rows: [Row] = []
    private var calls = CallFigures(spanMicroseconds: 0)
    private var runs = CallFigures(spanMicroseconds: 0)

    init() {}

    /// A call counts in the span in which it ends.
    init(_ trace: CallTrace, _ habits: Habits, from start: Milliseconds, to end: Milliseconds) {
        let span = max(0, end - start)
        let ended = trace.calls(endedSince: start + 1).filter { $0.ended <= end && $0.subject != nil }
        calls = CallFigures(ended, span: span)
        for (worker, kinds) in habits.sorted(ended, in: trace, at: end).sorted(by: { $0.key < $1.key }) {
            rows += kinds.sorted { $0.key < $1.key }.map { kind, own in
                Row(
                    process: trace.name(of: worker), calls: kind.isWrite ? "writes" : "reads", keys: kind.keys,
                    figures: CallFigures(own, span: span))
            }
        }
        runs = CallFigures(trace.runs.filter { $0.ended.map { $0 > start && $0 <= end } ?? false }, span: span)
        if runs.calls > 0 { rows.append(Row(process: "--drive", calls: "runs", keys: "", figures: runs)) }
    }

    static func table(before: Measurement, during: Measurement, after: Measurement) -> [StepFigures] {
        (before.rows + during.rows + after.rows).uniqued { [$0.process, $0.calls, $0.keys] }.map { row in
            func span(_ measurement: Measurement) -> StepFigures.Span? {
                let own = measurement.rows.first {
                    ($0.process, $0.calls, $0.keys) == (row.process, row.calls, row.keys)
                }
                return own.map { StepFigures.Span($0.figures) }
            }
            var figures = StepFigures(process: row.process, calls: row.calls, keys: row.keys)
            (figures.before, figures.during, figures.after) = (span(before), span(during), span(after))
            return figures
        }
    }

    /// `; 10 calls a second (before: 10 a second)`, or nothing if there are too few calls for a rate.
    func rate(against before: Measurement) -> String {
        guard calls.answered >= 2, before.calls.answered >= 2 else { return "" }
        // A rate from a few calls would look like a change.
        if min(calls.answered, before.calls.answered) < 10 {
            func time(_ figures: CallFigures) -> String {
                Format.span(seconds: (figures.spanMicroseconds + 500_000) / 1_000_000)
            }
            let earlier = "\(Format.count(before.calls.answered)) in \(time(before.calls))"
            return "; \(Format.count(calls.answered)) calls in \(time(calls)) (before: \(earlier))"
        }
        let (now, then) = (StepFigures.text(ofRate: calls.rate), StepFigures.text(ofRate: before.calls.rate))
        return "; \(StepFigures.text(ofRate: calls.rate, "call"))"
            + (now == then ? ", as before" : " (before: \(then))")
    }

    /// `; 2 of 80 calls failed, longest wait 2,003 ms`, and the same for the drive.
    var losses: String {
        func text(_ figures: CallFigures, _ noun: String, _ suffix: String) -> String {
            guard figures.calls > 0 else { return "" }
            let share = "\(Format.count(figures.failed)) of \(Format.plural(Int64(figures.calls), noun))"
            let wait = Format.span(milliseconds: figures.longestWait)
            return "; \(figures.failed > 0 ? share : "no " + noun)\(suffix) failed, longest wait \(wait)"
        }
        return text(calls, "call", "") + text(runs, "run", " of --drive")
    }
}

extension CallFigures {
    init(_ calls: some Sequence<TracedCall>, span: Milliseconds) {
        self.init(spanMicroseconds: span * 1_000)
        for call in calls { add(hasFailed: !call.hasSucceeded, wait: call.blocks ? 0 : call.wait) }
    }

    init(_ runs: some Sequence<DriveRun>, span: Milliseconds) {
        self.init(spanMicroseconds: span * 1_000)
        for run in runs { if let ended = run.ended { add(hasFailed: run.failure != nil, wait: ended - run.began) } }
    }

    private mutating func add(hasFailed: Bool, wait: Milliseconds) {
        if hasFailed { failed += 1 } else { answered += 1 }
        longestWaitMicroseconds = max(longestWaitMicroseconds, wait * 1_000)
    }

    var longestWait: Milliseconds { longestWaitMicroseconds / 1_000 }
}
