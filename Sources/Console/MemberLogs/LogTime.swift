import Base
import QuarterdeckModel
import QuarterdeckPlatform

/// Reads the times of logs. Those without a zone are in this machine's zone.
enum LogTime {
    /// ISO 8601 with a time zone: 2026-11-26T19:12:01.123Z, …+0200, …+02:00.
    static func moment(_ text: String) -> Moment? {
        // zap's own default is the seconds since 1970.
        if !text.contains("-"), let seconds = Double(text), (1e9..<1e10).contains(seconds) {
            return Moment(microseconds: Int64(seconds * 1e6))
        }
        return UTCTime(iso: text).map { Moment(microseconds: $0.seconds * 1_000_000 + $0.nanoseconds / 1_000) }
    }

    /// - Parameters:
    ///   - date: `2026-12-23` or `2026/12/23`.
    ///   - time: `02:33:53`, with or without a fraction.
    static func moment(date: Substring, time: Substring) -> Moment? {
        let parts = date.split { $0 == "-" || $0 == "/" }.compactMap { Int16($0).map(Int32.init) }
        return parts.count == 3 ? moment(year: parts[0], month: parts[1], day: parts[2], time: time) : nil
    }

    /// syslog has no year. Takes the latest one for which the time is not in the future.
    static func latest(month: Int32, day: Int32, time: Substring) -> Moment? {
        var parts = tm()
        var seconds = time_t(Date().timeIntervalSince1970)
        localtime_r(&seconds, &parts)
        let year = parts.tm_year + 1_900
        let at = moment(year: year, month: month, day: day, time: time)
        guard let at, at.second > Int64(seconds) + 86_400 else { return at }
        return moment(year: year - 1, month: month, day: day, time: time)
    }

    private static func moment(year: Int32, month: Int32, day: Int32, time: Substring) -> Moment? {
        let pieces = time.split(separator: ":")
        guard pieces.count == 3, let hour = Int32(pieces[0]), let minute = Int32(pieces[1]),
            let second = Double(pieces[2]), (0..<61).contains(second), year >= 1_970
        else { return nil }
        var parts = tm()
        parts.tm_year = year - 1_900
        parts.tm_mon = month - 1
        parts.tm_mday = day
        parts.tm_hour = hour
        parts.tm_min = minute
        parts.tm_sec = Int32(second)
        parts.tm_isdst = -1
        let seconds = mktime(&parts)
        let fraction = Int64((second - second.rounded(.down)) * 1_000)
        return seconds == -1 ? nil : Moment(milliseconds: Int64(seconds) * 1_000 + fraction)
    }
}
