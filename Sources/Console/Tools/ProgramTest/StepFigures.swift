import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckMonitoring

/// The calls of one process to one family of keys, or the runs of `--drive`, before, during and after a fault.
package struct StepFigures: Codable, Sendable {
    package struct Span: Codable, Sendable {
        package var seconds: Double
        package var answered: Int
        package var failed: Int
        package var longestWaitSeconds: Double

        init(_ figures: CallFigures) {
            (answered, failed) = (figures.answered, figures.failed)
            seconds = figures.span.seconds
            longestWaitSeconds = figures.longestWait.seconds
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
    /// The rate of the regular calls, beside the one before the fault.
    struct Pace: Equatable {
        /// `; 10 calls a second, as before`, or nothing for a program without such calls.
        var text = ""
        /// Over a third of the calls are missing.
        var isLow = false
        /// Slower answers, or slower runs of `--drive`, explain that.
        var hasCause = false
    }

    private struct Row {
        var process: String
        var calls: String
        var keys: String
        var figures: CallFigures
    }

    private var rows: [Row] = []
    private var calls = CallFigures(span: .zero)
    private var runs = CallFigures(span: .zero)
    /// The answered calls that belong to the baseline.
    private var regular = CallFigures(span: .zero)
    /// The sum of their waits, and of the times of the runs.
    private var waited: (calls: Milliseconds, runs: Milliseconds) = (0, 0)
    /// The age of the oldest call that has no answer yet.
    private var openWait: Milliseconds = 0

    init() {}

    /// A call counts in the span in which it ends.
    init(_ trace: CallTrace, _ baseline: Baseline, from start: Milliseconds, to end: Milliseconds) {
        let span = max(0, end - start)
        let ended = trace.calls(endedSince: start + 1).filter { $0.ended <= end && $0.isWork }
        calls = CallFigures(ended, span: span)
        openWait = trace.waiting.values.filter { $0.isWork && !$0.blocks }.map { end - $0.began }.max() ?? 0
        let workers = baseline.sorted(ended, in: trace, at: end)
        let answered = workers.values.flatMap { kinds in baseline.calls.flatMap { kinds[$0.kind] ?? [] } }
            .filter(\.hasSucceeded)
        regular = CallFigures(answered, span: span)
        waited.calls = answered.map(\.wait).reduce(0, +)
        for (worker, kinds) in workers.sorted(by: { $0.key < $1.key }) {
            rows += kinds.sorted { $0.key < $1.key }.map { kind, own in
                Row(
                    process: trace.name(of: worker), calls: kind.isWrite ? "writes" : "reads", keys: kind.keys,
                    figures: CallFigures(own, span: span))
            }
        }
        let finished = trace.runs.filter { $0.ended.map { $0 > start && $0 <= end } ?? false }
        runs = CallFigures(finished, span: span)
        waited.runs = finished.map { ($0.ended ?? end) - $0.began }.reduce(0, +)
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

    /// - Parameter usualRate: as it was learned. The nearer of the two counts, since either may include a burst.
    func pace(against before: Measurement, usualRate: Double) -> Pace {
        let isNearer = abs(before.regular.rate - regular.rate) < abs(usualRate - regular.rate)
        let earlier = before.regular.answered >= 5 && isNearer ? before.regular.rate : usualRate
        let due = earlier * Double(regular.span.microseconds) / 1e6
        guard regular.answered >= 2 || due >= 3 else { return Pace() }
        let rate = StepFigures.text(ofRate: regular.rate, "call")
        let then = StepFigures.text(ofRate: earlier)
        if StepFigures.text(ofRate: regular.rate) == then { return Pace(text: "; \(rate), as before") }
        // One call more or less depends on where the span begins.
        let missing = due - Double(regular.answered)
        if abs(missing) <= 1 + due / 5 { return Pace(text: "; \(rate), about as before") }
        guard missing > 1 + due / 3 else {
            // Whole numbers would show 1.4 and 1.9 as 1 and 2.
            let tenths = [regular.rate, earlier].map { ($0 * 10).rounded() / 10 }
            guard tenths.allSatisfy((0.7..<5).contains) else { return Pace(text: "; \(rate) (before: \(then))") }
            return Pace(text: "; \(tenths[0]) calls a second (before: \(tenths[1]) a second)")
        }
        let cause = slowdown(against: before)
        return Pace(text: "; only \(rate) (before: \(then))" + (cause ?? ""), isLow: true, hasCause: cause != nil)
    }

    /// nil: neither the answers nor the runs take longer, or they take too little of the time to set the pace.
    private func slowdown(against before: Measurement) -> String? {
        func text(_ noun: String, _ now: (sum: Milliseconds, count: Int), _ then: (sum: Milliseconds, count: Int))
            -> String?
        {
            guard now.count > 0, then.count > 0, now.sum * 5 >= regular.span.milliseconds else { return nil }
            let (mean, usual) = (now.sum / Milliseconds(now.count), then.sum / Milliseconds(then.count))
            guard 2 * mean >= 3 * usual else { return nil }
            let times = "\(Format.span(milliseconds: mean)) (before: \(Format.span(milliseconds: usual)))"
            return ", because \(noun) now takes \(times)"
        }
        return text("an answer", (waited.calls, regular.answered), (before.waited.calls, before.regular.answered))
            ?? text("a run of --drive", (waited.runs, runs.calls), (before.waited.runs, before.runs.calls))
    }

    /// `; 2 of 80 calls failed, longest wait 2,003 ms`, and the same for the drive.
    /// - Parameter namingNone: also say that no call failed.
    func losses(namingNone: Bool) -> String {
        func text(_ figures: CallFigures, _ noun: String, _ suffix: String, wait: TimeSpan) -> String {
            guard figures.calls > 0 else { return "" }
            let share = "\(Format.count(figures.failed)) of \(Format.plural(Int64(figures.calls), noun))"
            let wait = Format.span(wait)
            return "; \(figures.failed > 0 ? share : "no " + noun)\(suffix) failed, longest wait \(wait)"
        }
        // Calls that have not reached the cluster are not in the figures, and a failed run may have had some.
        let hasCalls = calls.failed > 0 || namingNone && runs.failed == 0
        return (hasCalls ? text(calls, "call", "", wait: max(calls.longestWait, .milliseconds(openWait))) : "")
            + text(runs, "run", " of --drive", wait: runs.longestWait)
    }
}

extension CallFigures {
    init(_ calls: some Sequence<TracedCall>, span: Milliseconds) {
        self.init(span: .milliseconds(span))
        for call in calls { add(hasFailed: !call.hasSucceeded, wait: call.blocks ? 0 : call.wait) }
    }

    init(_ runs: some Sequence<DriveRun>, span: Milliseconds) {
        self.init(span: .milliseconds(span))
        for run in runs { if let ended = run.ended { add(hasFailed: run.failure != nil, wait: ended - run.began) } }
    }

    private mutating func add(hasFailed: Bool, wait: Milliseconds) {
        if hasFailed { failed += 1 } else { answered += 1 }
        longestWait = max(longestWait, .milliseconds(wait))
    }
}
