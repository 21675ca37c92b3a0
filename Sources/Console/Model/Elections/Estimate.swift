import Base

/// A duration that was measured, or that lies between bounds.
package struct Estimate: Hashable, Codable, Sendable {
    /// A smaller lower bound says nothing without an upper one: every election takes some time.
    private static let leastUseful = TimeSpan.milliseconds(500)
    private static let roundingMilliseconds: Int64 = 10

    @InMicroseconds package private(set) var atLeast: TimeSpan
    /// nil: its start is not known.
    @InMicroseconds package private(set) var atMost: TimeSpan?

    package init(exactly length: TimeSpan) {
        atLeast = max(.zero, length)
        atMost = atLeast
    }

    /// nil: the bounds are not worth showing.
    package init?(atLeast: TimeSpan, atMost: TimeSpan?) {
        guard atMost != nil || atLeast >= Self.leastUseful else { return nil }
        self.atLeast = max(.zero, min(atLeast, atMost ?? atLeast))
        self.atMost = atMost.map { max(.zero, $0) }
    }

    /// nil: only bounds are known.
    package var exact: TimeSpan? { atLeast == atMost ? atLeast : nil }

    /// For formats that have one number and a tolerance. nil: there is only one bound.
    package var middle: (value: TimeSpan, tolerance: TimeSpan)? {
        guard let atMost, atLeast > .zero || atMost == .zero else { return nil }
        let half = (atMost - atLeast).microseconds / 2
        return (atLeast + .microseconds(half), .microseconds(half))
    }

    /// The bounds in milliseconds, rounded outwards.
    private var rounded: (least: Int64, most: Int64?) {
        let unit = Self.roundingMilliseconds
        let most = atMost.map { ($0.microseconds + unit * 1_000 - 1) / 1_000 / unit * unit }
        return (atLeast.milliseconds / unit * unit, most)
    }

    /// `1,040 ms`, `900 to 1,400 ms`, `at most 500 ms` or `at least 12 s`.
    package var text: String {
        if let exact { return Format.exact(exact) }
        let least = Format.span(milliseconds: rounded.least)
        guard let most = rounded.most.map({ Format.span(milliseconds: $0) }) else { return "at least \(least)" }
        if rounded.least == 0 { return "at most \(most)" }
        if least == most { return most }
        return "\(most.hasSuffix(" ms") ? Format.count(rounded.least) : least) to \(most)"
    }

    /// For a column: `0.9-1.4 s`, `<500 ms` or `>12 s`.
    package var shortText: String {
        if let exact { return Format.exact(exact) }
        let (least, most) = rounded
        if least == 0, let most { return "<" + Format.span(milliseconds: most) }
        guard let most, most < 999_000 else { return ">" + Format.span(milliseconds: least) }
        guard most <= 9_900 else { return "\(least / 1_000)-\((most + 999) / 1_000) s" }
        let (low, high) = (least / 100, (most + 99) / 100)
        return "\(low / 10).\(low % 10)-\(high / 10).\(high % 10) s"
    }
}
