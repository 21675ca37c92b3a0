/// The scales of charts. They begin at 0 and end at a round number, so that they rarely change.
package enum ChartScale {
    /// No scale of times ends below this. The noise of a fast cluster then stays near the floor.
    package static let calmMicroseconds = 20_000

    /// The first of 1, 2, 5, 10, 20, 50 and so on that is at least `value`.
    package static func top(for value: Int) -> Int {
        var power = 1
        while value > 5 * power, power < .max / 100 { power *= 10 }
        return value <= power ? power : value <= 2 * power ? 2 * power : 5 * power
    }
}
