import QuarterdeckModel

// A ledger counts calls by the second, and a lease lives for whole seconds.

extension Moment {
    var startOfSecond: Moment { Moment(microseconds: second * 1_000_000) }
    var startOfNextSecond: Moment { startOfSecond.later(by: .seconds(1)) }
}

extension TimeSpan {
    var wholeSeconds: TimeSpan { .seconds(milliseconds / 1_000) }
}
