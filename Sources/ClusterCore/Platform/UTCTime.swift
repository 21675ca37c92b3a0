/// A time in the proleptic Gregorian calendar, and its texts. glibc does the arithmetic. `ISO8601FormatStyle` would
/// lose nanoseconds.
package struct UTCTime: Hashable, Sendable {
    /// Since 1970.
    package var seconds: Int64
    package var nanoseconds: Int64

    /// `strftime` would translate these names, since the console sets the locale.
    package static let monthNames: [String] = [
        "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
    ]
    private static let dayNames: [String] = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"]

    package init(seconds: Int64, nanoseconds: Int64 = 0) {
        self.seconds = seconds
        self.nanoseconds = nanoseconds
    }

    /// nil: there is no such time between the years 0 and 9999. A leap second counts as the second after it.
    package init?(year: Int64, month: Int64, day: Int64, hour: Int64 = 0, minute: Int64 = 0, second: Int64 = 0) {
        guard (0...9_999).contains(year), (1...12).contains(month), (1...31).contains(day),
            (0..<24).contains(hour), (0..<60).contains(minute), (0...60).contains(second)
        else { return nil }
        var parts = tm()
        (parts.tm_year, parts.tm_mon, parts.tm_mday) = (Int32(year - 1_900), Int32(month - 1), Int32(day))
        self.init(seconds: Int64(timegm(&parts)) + (hour * 60 + minute) * 60 + second)
        // timegm moves 30 February into March.
        guard parts.tm_mday == day else { return nil }
    }

    // MARK: ISO 8601

    /// As logs have it: `2026-11-26T19:12:01.123+02:00` with any separators. A time without an offset is in UTC, and
    /// other text may follow.
    package init?(iso text: String) {
        let bytes = Array(text.utf8)
        func number(at start: Int, _ count: Int = 2) -> Int64? {
            let digits = bytes.dropFirst(start).prefix(count)
            guard digits.count == count, digits.allSatisfy(Self.isDigit) else { return nil }
            return digits.reduce(0) { 10 * $0 + Int64($1 - 48) }
        }
        guard let year = number(at: 0, 4), let month = number(at: 5), let day = number(at: 8),
            let hour = number(at: 11), let minute = number(at: 14), let second = number(at: 17)
        else { return nil }
        self.init(year: year, month: month, day: day, hour: hour, minute: minute, second: second)
        let hasFraction: Bool = bytes.dropFirst(19).first == UInt8(ascii: ".")
        let fraction = hasFraction ? bytes.dropFirst(20).prefix(while: Self.isDigit) : []
        nanoseconds = (0..<9).reduce(0) { 10 * $0 + Int64((fraction.dropFirst($1).first ?? 48) - 48) }
        let zone: Int = hasFraction ? 20 + fraction.count : 19
        if let sign = bytes.dropFirst(zone).first, "+-".utf8.contains(sign), let hours = number(at: zone + 1) {
            let minutes: Int64 = number(at: zone + 3) ?? number(at: zone + 4) ?? 0
            guard hours < 24, minutes < 60 else { return nil }
            seconds -= (hours * 60 + minutes) * (sign == UInt8(ascii: "-") ? -60 : 60)
        }
    }

    /// Only RFC 3339, without leap seconds, and with at most nine digits of a fraction.
    package init?(rfc3339 text: String) {
        let shape = String(decoding: text.utf8.map { Self.isDigit($0) ? UInt8(ascii: "9") : $0 }, as: UTF8.self)
        let digits: Int = shape.dropFirst(20).prefix(9).prefix { $0 == "9" }.count
        let starts: [String] = ["", "." + String(repeating: "9", count: max(1, digits))].map {
            "9999-99-99T99:99:99" + $0
        }
        let shapes: [String] = starts.flatMap { [$0 + "Z", $0 + "+99:99", $0 + "-99:99"] }
        guard shapes.contains(shape.uppercased()), !text.dropFirst(17).hasPrefix("60") else { return nil }
        self.init(iso: text)
    }

    /// `2026-07-24T04:09:49Z`
    /// - Parameter fractionDigits: from 0 to 9.
    package func isoText(fractionDigits: Int = 0) -> String {
        let fraction = String(1_000_000_000 + nanoseconds).dropFirst().prefix(fractionDigits)
        return text("%04Y-%m-%dT%H:%M:%S") + (fraction.isEmpty ? "" : ".") + fraction + "Z"
    }

    // MARK: HTTP

    /// `Sun, 06 Nov 1994 08:49:37 GMT`. (RFC 9110, 5.6.7; servers no longer send the older forms.)
    package init?(http text: String) {
        let words: [Substring] = text.split(separator: " ")
        guard words.count == 6, words[5] == "GMT", let month = Self.monthNames.firstIndex(of: String(words[2])),
            let day = Int64(words[1]), let year = Int64(words[3]),
            case let clock = words[4].split(separator: ":").compactMap({ Int64($0) }), clock.count == 3
        else { return nil }
        self.init(year: year, month: Int64(month + 1), day: day, hour: clock[0], minute: clock[1], second: clock[2])
    }

    package var httpText: String {
        let parts: tm = parts
        return text("\(Self.dayNames[Int(parts.tm_wday)]), %d \(Self.monthNames[Int(parts.tm_mon)]) %Y %H:%M:%S GMT")
    }

    private var parts: tm {
        var (time, parts) = (time_t(seconds), tm())
        gmtime_r(&time, &parts)
        return parts
    }

    private func text(_ format: String) -> String {
        var parts: tm = parts
        return String(unsafeUninitializedCapacity: 64) { buffer in
            buffer.withMemoryRebound(to: CChar.self) { Int(strftime($0.baseAddress!, $0.count, format, &parts)) }
        }
    }

    private static func isDigit(_ byte: UInt8) -> Bool { (48...57).contains(byte) }
}
