/// Durations have one spelling: a number, a blank and a unit. Fields and flags also read `300ms` and `1h30m`.
extension Format {
    /// A measured time: `340 ms`, `1,236 ms`, `41 s`, `2 min 5 s`, `2 h 11 min`, `3 d 4 h`.
    package static func span(milliseconds: Int64) -> String {
        milliseconds < 10_000 ? "\(count(max(0, milliseconds))) ms" : span(seconds: milliseconds / 1_000)
    }

    /// A time that a person has set: `500 ms`, `3 s`, `1 min 30 s`.
    package static func period(milliseconds: Int64) -> String {
        let value = max(0, milliseconds)
        return value % 1_000 == 0 || value >= 100_000 ? span(seconds: value / 1_000) : "\(count(value)) ms"
    }

    /// The two largest units.
    package static func span(seconds: Int64) -> String {
        func two(_ large: Int64, _ name: String, _ small: Int64, _ smallName: String) -> String {
            let rest = seconds % large / small
            return "\(count(seconds / large)) \(name)" + (rest > 0 ? " \(rest) \(smallName)" : "")
        }
        return switch seconds {
        case ..<60: "\(max(0, seconds)) s"
        case ..<3_600: two(60, "min", 1, "s")
        case ..<86_400: two(3_600, "h", 60, "min")
        default: two(86_400, "d", 3_600, "h")
        }
    }

    /// An age in one unit, rounded down, in at most six columns: `41 s`, `99 min`, `47 h`, `3 d`.
    package static func age(milliseconds: Int64) -> String {
        let seconds = max(0, milliseconds) / 1_000
        return switch seconds {
        case ..<120: "\(seconds) s"
        case ..<6_000: "\(seconds / 60) min"
        case ..<172_800: "\(seconds / 3_600) h"
        default: "\(seconds / 86_400) d"
        }
    }
}

extension Format {
    /// Microseconds as `span` spells them, with tenths for short times: `27 ms`, `1,040 ms`, `0.4 ms`.
    package static func exact(_ microseconds: Int64) -> String {
        microseconds < 10_000_000 ? inMilliseconds(microseconds) : span(milliseconds: microseconds / 1_000)
    }

    private static func inMilliseconds(_ microseconds: Int64) -> String {
        let value = abs(microseconds)
        if value < 10_000, value % 1_000 >= 50 {
            return (microseconds < 0 ? "-" : "") + "\((value + 50) / 1_000).\((value + 50) / 100 % 10) ms"
        }
        return "\(count((microseconds + (microseconds < 0 ? -500 : 500)) / 1_000)) ms"
    }

    /// `+1,040 ms` after something.
    package static func relative(_ microseconds: Int64) -> String { (microseconds < 0 ? "" : "+") + inMilliseconds(microseconds) }
}

extension Format {
    package static func span(_ length: TimeSpan) -> String { span(milliseconds: length.milliseconds) }
    package static func period(_ length: TimeSpan) -> String { period(milliseconds: length.milliseconds) }
    package static func age(_ length: TimeSpan) -> String { age(milliseconds: length.milliseconds) }
    package static func exact(_ length: TimeSpan) -> String { exact(length.microseconds) }
    package static func relative(_ length: TimeSpan) -> String { relative(length.microseconds) }
}
