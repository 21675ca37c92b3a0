import QuarterdeckModel

/// One whole second of the wall clock. The latency series have a slot for each.
package struct Second: Hashable, Strideable, Sendable {
    /// Since 1970 (UTC). It is within the range of `Moment`, so its sums and differences cannot overflow.
    private var number: Int64

    /// The second that contains the moment.
    package init(_ moment: Moment) { number = moment.microseconds / 1_000_000 }

    package static let epoch = Second(.epoch)
    package static let distantPast = Second(.distantPast)
    package static let distantFuture = Second(.distantFuture)

    package var start: Moment { Moment(milliseconds: number * 1_000) }
    package var next: Second { advanced(by: 1) }
    package var previous: Second { advanced(by: -1) }

    package static func == (a: Second, b: Second) -> Bool { a.number == b.number }
    package static func < (a: Second, b: Second) -> Bool { a.number < b.number }

    package func distance(to other: Second) -> Int { Int(other.number - number) }

    package func advanced(by count: Int) -> Second {
        var result = self
        result.number += Int64(count)
        return result
    }

    /// Negative if `other` is later. Saturates.
    package func since(_ other: Second) -> TimeSpan { .seconds(number - other.number) }

    /// These ignore a fraction of a second.
    package func later(by span: TimeSpan) -> Second { advanced(by: span.count(of: .seconds(1))) }
    package func earlier(by span: TimeSpan) -> Second { advanced(by: -span.count(of: .seconds(1))) }

    /// The seconds that end where this one starts.
    package func preceding(_ span: TimeSpan) -> Range<Second> { earlier(by: span)..<self }

    /// The first second of its step, if steps of this length are counted from 1970.
    package func aligned(to step: TimeSpan) -> Second { advanced(by: -(Int(number) % step.count(of: .seconds(1)))) }
}

extension Range<Second> {
    package var length: TimeSpan { upperBound.since(lowerBound) }
}
