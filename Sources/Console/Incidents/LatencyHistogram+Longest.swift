import QuarterdeckModel

extension LatencyHistogram {
    /// The range in which the longest record lies, in microseconds.
    struct Longest {
        var least: Int
        /// nil: it is beyond the last bucket.
        var most: Int?

        var text: String {
            let low = Format.span(milliseconds: Int64(least / 1_000))
            guard let most else { return "more than \(low)" }
            return most == least ? low : "\(low) to \(Format.span(milliseconds: Int64(most / 1_000)))"
        }
    }

    /// nil: there is no record.
    var longest: Longest? {
        guard let place = counts.lastIndex(where: { $0 > 0 }) else { return nil }
        let low = place == 0 ? 0 : boundsMicroseconds[place - 1]
        let high = place < boundsMicroseconds.count ? boundsMicroseconds[place] : nil
        // The sum of a single record is its exact length.
        if total == 1, sumMicroseconds >= low, sumMicroseconds <= high ?? .max {
            return Longest(least: Int(sumMicroseconds), most: Int(sumMicroseconds))
        }
        return Longest(least: low, most: high)
    }

    /// The number of records that are known to be at least this long.
    func count(atLeastMicroseconds limit: Int) -> Int {
        zip(boundsMicroseconds, counts.dropFirst()).filter { $0.0 >= limit }.reduce(0) { $0 + $1.1 }
    }

    /// The mean, if several records were slow and it is long enough that a write of a few steps takes a second.
    var sustainedMilliseconds: Int64? {
        guard count(atLeastMicroseconds: 128_000) >= 3 else { return nil }
        let mean = sumMicroseconds / Int64(total) / 1_000
        return mean >= 200 ? mean : nil
    }
}
