/// A time zone: the offset from UTC at each moment. An integer literal is a fixed offset in seconds.
package struct ZoneRules: Hashable, Sendable, ExpressibleByIntegerLiteral {
    /// Zones with the same name are equal.
    private let name: String
    private let rule: @Sendable (Moment) -> Int

    package init(name: String, offsetSeconds: @escaping @Sendable (Moment) -> Int) {
        self.name = name
        rule = offsetSeconds
    }

    package init(offsetSeconds: Int) { self.init(name: String(offsetSeconds)) { _ in offsetSeconds } }
    package init(integerLiteral value: Int) { self.init(offsetSeconds: value) }

    package static func == (a: ZoneRules, b: ZoneRules) -> Bool { a.name == b.name }
    package func hash(into hasher: inout Hasher) { hasher.combine(name) }

    /// Seconds east of UTC.
    package func offsetSeconds(at moment: Moment) -> Int { rule(moment) }

    /// The reading of the zone's clocks, as the moment at which a clock in UTC shows the same.
    func reading(at moment: Moment) -> Moment { moment.later(by: .milliseconds(Int64(rule(moment)) * 1_000)) }

    /// The moments that a reading would mean with each offset that is in use around it, oldest first.
    func candidates(for reading: Moment) -> [Moment] {
        // An offset is at most a day.
        let hours: ClosedRange<Int64> = -25...25
        let offsets = Set(hours.map { rule(reading.later(by: .milliseconds($0 * 3_600_000))) })
        return offsets.map { reading.later(by: .milliseconds(Int64($0) * -1_000)) }.sorted()
    }

    /// The moments with a reading, oldest first: two if the clocks were set back, and none if they skipped it.
    func moments(showing reading: Moment) -> [Moment] {
        candidates(for: reading).filter { self.reading(at: $0) == reading }
    }
}
