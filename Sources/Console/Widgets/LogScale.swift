/// The logarithmic scale of every chart of latencies, in microseconds. One timeout does not flatten the other values.
package struct LogScale: Hashable, Sendable {
    /// The ends of a scale, and its labels: 0.1 ms, 0.3 ms, 1 ms, and so on to 300 s.
    private static let ladder: [Int] = (0..<7).flatMap { (power: Int) -> [Int] in
        let decade: Int = (0..<power).reduce(100) { value, _ in value * 10 }
        return [decade, 3 * decade]
    }

    /// All sparklines of times have this one, so that they can be compared.
    package static let sparkline: LogScale = LogScale(covering: [300, 1_000_000])

    package let low: Int
    package let high: Int

    /// It reaches from 1 ms to 30 ms at least, so that the noise of a fast cluster stays near the floor.
    package init(covering times: some Sequence<Int>) {
        let (least, most) = times.reduce((1_000, 30_000)) { (min($0.0, $1), max($0.1, $1)) }
        low = Self.ladder.last { $0 <= least } ?? Self.ladder[0]
        high = Self.ladder.first { $0 >= most } ?? Self.ladder[Self.ladder.count - 1]
    }

    /// From 0 for the low end to `count - 1` for the high end. Each round time is in the middle of its level.
    package func level(of time: Int, in count: Int) -> Int {
        let time: Int = min(high, max(low, time))
        let step: Int = Self.ladder.firstIndex { $0 >= time && $0 > low } ?? 1
        let (from, to) = (Self.log(Self.ladder[step - 1]), Self.log(Self.ladder[step]))
        func level(_ log: Double) -> Double {
            ((log - Self.log(low)) / (Self.log(high) - Self.log(low)) * Double(max(0, count - 1))).rounded()
        }
        return Int((level(from) + (level(to) - level(from)) * (Self.log(time) - from) / (to - from)).rounded())
    }

    /// The round times that label a scale of so many rows, each with its level. Powers of ten come first.
    package func labels(in count: Int) -> [(level: Int, time: Int)] {
        let steps: [Int] = Self.ladder.indices.filter { (low...high).contains(Self.ladder[$0]) }
        let isRoomy: Bool = count >= 2 * steps.count - 1
        var labels: [(level: Int, time: Int)] = []
        for step in steps.filter({ $0 % 2 == 0 }).reversed() + steps.filter({ $0 % 2 == 1 }) {
            let time: Int = Self.ladder[step]
            let level: Int = level(of: time, in: count)
            let distance: Int = labels.map { abs($0.level - level) }.min() ?? .max
            if step % 2 == 0
                ? distance > 0 : distance > (steps.count <= 4 ? 0 : 1) && (isRoomy || time == high || steps.count <= 4)
            {
                labels.append((level, time))
            }
        }
        return labels
    }

    /// `0.3 ms`, `10 ms`, `2.5 s`, `3 s`.
    package static func text(of microseconds: Int) -> String {
        switch microseconds {
        case ..<1_000: "0.\(microseconds / 100) ms"
        case ..<1_000_000: "\(microseconds / 1_000) ms"
        case _ where microseconds % 1_000_000 == 0: "\(microseconds / 1_000_000) s"
        default: "\(microseconds / 1_000_000).\(microseconds / 100_000 % 10) s"
        }
    }

    /// The base is 2. It is linear between powers, which is exact enough for rows and the same on every machine.
    private static func log(_ value: Int) -> Double { Double(Double(value).exponent) + Double(value).significand - 1 }
}
