/// The scales of counts. They begin at 0 and end at a round number, so that they rarely change.
package enum ChartScale {
    /// It replaces the top of a value that is above its scale.
    package static let cutMark: Unicode.Scalar = "↑"

    /// The end of the scale of a chart over time. It follows a rise that lasts for three values. One or two high
    /// values do not flatten the others: they are cut, and get `cutMark`.
    /// - Parameter values: one for each column, or for each measurement if those are fewer. nil: not measured.
    package static func top(of values: [Int?], atLeast least: Int) -> Int {
        let sorted: [Int] = values.compactMap(\.self).sorted()
        let usual: Int = top(for: max(least, sorted.dropLast(min(2, sorted.count / 10)).last ?? 0))
        let whole: Int = top(for: max(least, sorted.last ?? 0))
        // The next higher scale flattens nothing.
        return whole / 3 < usual ? whole : usual
    }

    /// The first of 1, 2, 5, 10, 20, 50 and so on that is at least `value`.
    package static func top(for value: Int) -> Int {
        var power = 1
        while value > 5 * power, power < .max / 100 { power *= 10 }
        return value <= power ? power : value <= 2 * power ? 2 * power : 5 * power
    }
}
