import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Asks for a time of the recording.
struct TimeForm: FormContent {
    let title = "Go to a time", action = "shows it"
    var time = FormField.text("time", hint: "03:12 · yesterday 03:12 · 2026-12-23 03:12 · 20 minutes ago")
    var fields: [FieldPath] { [\.time] }

    /// A recorder's directory grows while the cluster is shown live.
    private func span(_ model: Model) -> ClosedRange<Moment>? {
        model.replay.map { $0.start...max($0.start, $0.end) } ?? model.recorded.map { min($0.start, model.now)...model.now }
    }

    func notes(_ model: Model) -> [[Span]] {
        guard let span = span(model) else { return [] }
        let zone = model.timeZone
        return [[Span("recorded: \(Format.dayAndClock(span.lowerBound, zone: zone)) to \(Format.dayAndClock(span.upperBound, zone: zone))", .dim)]]
    }

    func submit(in model: inout Model) throws(Refusal) {
        guard let span = span(model) else { return }
        guard !time.text.isEmpty else { throw time.refusal("a time is missing") }
        let moment: Moment
        do { moment = try PastPhrase.moment(time.text, now: span.upperBound, end: span.upperBound, zone: model.timeZone) } catch {
            throw time.refusal(error.description)
        }
        // A time without seconds names the whole minute.
        guard moment.later(by: .minutes(1)) > span.lowerBound, moment <= span.upperBound else {
            throw time.refusal("\(Format.dayAndClock(moment, zone: model.timeZone)) is outside of the recording")
        }
        model.show(moment)
    }
}
