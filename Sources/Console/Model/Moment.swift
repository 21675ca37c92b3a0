@_exported import struct Base.TimeSpan

/// A wall-clock time. The screens and the judgements never read a clock: the runtime passes it in.
///
/// The console's clock has whole milliseconds. The nodes and their logs report microseconds.
public struct Moment: Hashable, Comparable, Sendable {
    /// Since 1970 (UTC).
    package let microseconds: Int64

    package init(microseconds: Int64) { self.microseconds = microseconds }

    /// Saturates, since the number may come from a file.
    public init(milliseconds: Int64) {
        let (product, overflow) = milliseconds.multipliedReportingOverflow(by: 1_000)
        microseconds = overflow ? (milliseconds < 0 ? .min : .max) : product
    }

    package static let epoch = Moment(microseconds: 0)
    package static let distantPast = Moment(microseconds: .min)
    package static let distantFuture = Moment(microseconds: .max)

    public var milliseconds: Int64 { microseconds / 1_000 }
    package var second: Int64 { microseconds / 1_000_000 }
    /// The precision that a recording keeps.
    package var wholeMilliseconds: Moment { Moment(milliseconds: milliseconds) }

    public static func < (a: Moment, b: Moment) -> Bool { a.microseconds < b.microseconds }

    /// Negative if `start` is later. Saturates.
    package func since(_ start: Moment) -> TimeSpan {
        let (difference, overflow) = microseconds.subtractingReportingOverflow(start.microseconds)
        return .microseconds(overflow ? (self < start ? .min : .max) : difference)
    }

    /// Saturates.
    package func later(by span: TimeSpan) -> Moment { adding(microseconds: span.microseconds) }
    package func earlier(by span: TimeSpan) -> Moment { adding(microseconds: -span.microseconds) }

    /// For a bound that excludes or includes this moment.
    package var justBefore: Moment { adding(microseconds: -1) }

    private func adding(microseconds count: Int64) -> Moment {
        let (sum, overflow) = microseconds.addingReportingOverflow(count)
        return Moment(microseconds: overflow ? (count < 0 ? .min : .max) : sum)
    }
}

extension Moment: Codable {
    private enum Key: CodingKey { case milliseconds }

    public init(from decoder: any Decoder) throws {
        self.init(milliseconds: try decoder.container(keyedBy: Key.self).decode(Int64.self, forKey: .milliseconds))
    }

    public func encode(to encoder: any Encoder) throws {
        var values = encoder.container(keyedBy: Key.self)
        try values.encode(milliseconds, forKey: .milliseconds)
    }
}

extension TimeSpan {
    /// Longer than any limit.
    package static let forever = TimeSpan(nanoseconds: .max)

    package static func minutes(_ n: Int64) -> TimeSpan { .seconds(60 * n) }

    /// Saturates.
    package static func - (a: TimeSpan, b: TimeSpan) -> TimeSpan {
        let (difference, overflow) = a.nanoseconds.subtractingReportingOverflow(b.nanoseconds)
        return TimeSpan(nanoseconds: overflow ? (a < b ? .min : .max) : difference)
    }

    /// This span times the ratio of two others.
    package func scaled(by part: TimeSpan, over whole: TimeSpan) -> TimeSpan {
        TimeSpan(clampingNanoseconds: Double(nanoseconds) * Double(part.nanoseconds) / Double(whole.nanoseconds))
    }

    /// How often `unit` fits into this span.
    package func count(of unit: TimeSpan) -> Int { Int(nanoseconds / unit.nanoseconds) }

    /// Rounds toward zero.
    package func truncated(to step: TimeSpan) -> TimeSpan {
        TimeSpan(nanoseconds: nanoseconds - nanoseconds % step.nanoseconds)
    }

    /// A sum that saturates, where `+` wraps.
    package func adding(_ other: TimeSpan) -> TimeSpan { self - other.negated }

    package var negated: TimeSpan { .zero - self }
    package var magnitude: TimeSpan { max(self, negated) }
}
