import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The line about the workload: its own queue, and the result of its checks.
extension LatencyScreen {
    /// A small window has no row for it.
    var showsWorkload: Bool { !isSmall && !workload.samples.isEmpty }
    var violations: [String] { workload.last?.verdict.violations ?? [] }

    func workloadLine(width: Int) -> [Span] {
        guard let last = workload.last else { return [] }
        if let newest = violations.last {
            return [
                Span("✕ \(Format.plural(Int64(violations.count), "violation")): ", .bad, .bold), Span(newest, .bad),
            ]
        }
        let (queue, verdict) = (queueSpans(last, isShort: true), verdictSpans(last, isShort: true))
        let brief = queue.isEmpty ? [] : [Span("send queue: \(LatencyText.time(last.queue?.mean ?? .zero))  ", .warn)]
        let long = queueSpans(last, isShort: false) + verdictSpans(last, isShort: false)
        let short = [brief + verdict.prefix(3), brief + verdict.prefix(2)]
        let all = [long, queue + verdict, queue + verdict.prefix(3)] + short
        return all.first { $0.cellWidth <= width } ?? Array(verdict.prefix(2))
    }

    /// Empty while its clients keep up.
    private func queueSpans(_ last: WorkloadSample, isShort: Bool) -> [Span] {
        guard workload.isOn, let wait = last.queue?.mean, wait >= .milliseconds(20) else { return [] }
        let unsent = last.unsent.flatMap { $0 > 0 ? ", \(Format.count($0))/s not sent" : nil } ?? ""
        let fact = "workload send queue: \(LatencyText.time(wait))\(unsent)"
        let advice = isShort ? "" : "; \(Format.plural(Int64(last.settings.clients), "client")) are too few"
        return [Span(fact + advice, .warn), Span(" (", .dim), Span("e", .key, .bold), Span(")  ", .dim)]
    }

    private func verdictSpans(_ last: WorkloadSample, isShort: Bool) -> [Span] {
        let verdict = last.verdict
        let (confirmed, all) = (Format.count(verdict.confirmedWrites), Format.count(verdict.acknowledgedWrites))
        let isWhole = verdict.confirmedWrites >= verdict.acknowledgedWrites
        let partly = last.isFinal ? "\(confirmed) of \(all) writes read back" : "\(confirmed) writes checked, none lost"
        var spans = [
            isWhole || !last.isFinal ? Span("✓ ", .ok, .bold) : Span("? ", .warn, .bold),
            Span(isWhole ? "\(all) acknowledged writes readable" : partly, .text),
        ]
        let history = last.settings.consistency == .linearizable ? "history linearizable" : "history sound"
        spans.append(Span(isShort ? " · \(history)" : " · per-key \(history)\(last.isFinal ? "" : " so far")", .text))
        if verdict.unknownWrites > 0 {
            let count = Format.count(verdict.unknownWrites)
            spans.append(Span(" · \(count) \(isShort ? "unanswered" : "without an answer")", .warn))
        }
        if !workload.isOn { spans.append(Span(last.isFinal ? " · ended" : " · reading everything back…", .dim)) }
        return spans
    }
}
