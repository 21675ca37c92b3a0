import Base

/// A point in the past as people write it: `48102`, `#48,102`, `-500` revisions, `20m`, `20 minutes ago`, `14:05`, `yesterday 14:05`, `2026-12-23 06:20`,
/// `now`.
package enum PastPhrase: Hashable, Sendable {
    case now
    case revision(Revision)
    /// A number of revisions before the newest one.
    case back(Int64)
    case time(Moment)

    /// The reason why a text is refused.
    package struct NotATime: Error, CustomStringConvertible {
        package var description: String
    }

    /// - Throws: if the text does not name exactly one point. The error says what to write.
    package static func read(_ text: String, now: Moment, zone: ZoneRules) throws(NotATime) -> PastPhrase {
        if let phrase = try recognize(text, now: now, zone: zone) { return phrase }
        throw NotATime(description: "neither a revision nor a time: 48102, -500, 20m, 14:05, 2026-12-23 06:20")
    }

    /// The moment that a text names, in a recording that ends at `end`.
    package static func moment(_ text: String, now: Moment, end: Moment, zone: ZoneRules) throws(NotATime) -> Moment {
        // The minute in which the recording ends belongs to it.
        switch try recognize(text, now: now, latest: min(now, end.later(by: .minutes(1))), zone: zone) {
        case .time(let moment): return moment
        case .now: return now
        default:
            throw NotATime(description: "not a time: write 03:12, yesterday 03:12, 2026-12-23 03:12 or 20 minutes ago")
        }
    }

    /// nil: the text does not look like a point in the past, so it may name something else.
    /// - Parameter latest: a time of day is the last one up to this moment. The default is `now`.
    /// - Throws: if the text has two meanings, or the clocks skipped that time.
    package static func recognize(
        _ text: String, now: Moment, latest: Moment? = nil, zone: ZoneRules
    ) throws(NotATime) -> PastPhrase? {
        if let question = question(text) { throw NotATime(description: question) }
        if let moment = try date(text, now: now, zone: zone) { return .time(moment) }
        var text = text.lowercased().filter { !$0.isWhitespace }
        if text.isEmpty || text == "now" { return .now }
        for prefix in ["revision", "rev", "#"] where text.hasPrefix(prefix) { text.removeFirst(prefix.count) }
        if text.hasSuffix("ago") { text.removeLast(3) }
        if let number = grouped(text) {
            if number == 0 || number == .min { return nil }
            return number > 0 ? .revision(Revision(number)) : .back(-number)
        }
        if let moment = try clock(text[...], now: latest ?? now, zone: zone) { return .time(moment) }
        return Written.milliseconds(text).map { .time(now.earlier(by: .milliseconds($0))) }
    }

    /// `48102`, `-500`, `48,102`, `48.102`, `48'102`, `48_102`: separators have to make groups of three digits. Otherwise the text may be a date.
    private static func grouped(_ text: String) -> Int64? {
        let digits = text.hasPrefix("-") ? text.dropFirst() : text[...]
        let groups = digits.split(omittingEmptySubsequences: false) { ",_'.".contains($0) }
        guard groups.allSatisfy({ !$0.isEmpty && $0.allSatisfy { $0.isASCII && $0.isNumber } }), groups.dropFirst().allSatisfy({ $0.count == 3 }) else { return nil }
        guard groups.count == 1 || groups[0].count <= 3 else { return nil }
        return Int64((text.hasPrefix("-") ? "-" : "") + groups.joined())
    }

    /// The question for a person whose text has two meanings, with the forms that have one. nil: it does not.
    package static func question(_ text: String) -> String? {
        let word = text.split { $0.isWhitespace || $0 == "," }.first ?? ""
        if word.count == 8, let number = Int64(word), (2015...2099).contains(number / 10_000), Moment(year: number / 10_000, month: number / 100 % 100, day: number % 100) != nil {
            return "a date or a revision? Write \(word.prefix(4))-\(word.dropFirst(4).prefix(2))-\(word.suffix(2)) or #\(word)"
        }
        guard let parts = dateParts(word), parts.first < 1_000, parts.sign != ".", parts.first != parts.second, parts.first <= 12, parts.second <= 12 else { return nil }
        func iso(_ month: Int64, _ day: Int64) -> String { "\(parts.third)-\(month < 10 ? "0" : "")\(month)-\(day < 10 ? "0" : "")\(day)" }
        return "day or month first? Write \(iso(parts.first, parts.second)) or \(iso(parts.second, parts.first))"
    }

    /// Three numbers with the same sign between them, one of which is a year.
    private static func dateParts(_ word: Substring) -> (first: Int64, second: Int64, third: Int64, sign: Character)? {
        guard let sign = word.first(where: { "-./".contains($0) }) else { return nil }
        let parts = word.split(separator: sign, omittingEmptySubsequences: false)
        guard parts.count == 3, parts.allSatisfy({ !$0.isEmpty && $0.count <= 4 && $0.allSatisfy { $0.isASCII && $0.isNumber } }), parts[0].count == 4 || parts[2].count == 4 else {
            return nil
        }
        return (Int64(parts[0])!, Int64(parts[1])!, Int64(parts[2])!, sign)
    }

    /// The first moment of a day: `2026-12-23`, `2026/12/23`, `23.12.2026`, `12/23/2026`, `23/12/2026`.
    private static func day(_ word: Substring) -> Moment? {
        guard let parts = dateParts(word) else { return nil }
        if parts.first >= 1_000 { return Moment(year: parts.first, month: parts.second, day: parts.third) }
        // Points are written where the day comes first.
        let isDayFirst = parts.sign == "." || parts.first > 12
        return Moment(year: parts.third, month: isDayFirst ? parts.second : parts.first, day: isDayFirst ? parts.first : parts.second)
    }

    /// `2026-12-23 06:20`, `2026-12-23T06:20:30.5Z`, `2026-12-23 06:20 +01:00`, `23.12.2026 06:20`, `yesterday 14:05`. A date alone is its first moment.
    private static func date(_ text: String, now: Moment, zone: ZoneRules) throws(NotATime) -> Moment? {
        let words = text.lowercased().split { $0.isWhitespace || $0 == "," }
        guard var date = words.first else { return nil }
        var rest = words.dropFirst().joined()[...]
        let isRelative = date == "today" || date == "yesterday"
        // The time follows a blank or a T.
        if !isRelative, let mark = date.firstIndex(of: "t") {
            (date, rest) = (date[..<mark], date[date.index(after: mark)...] + rest)
        }
        let zone = takeOffset(from: &rest) ?? zone
        guard let start = isRelative ? midnight(daysAgo: date == "today" ? 0 : 1, now, zone) : day(date) else {
            return nil
        }
        // Some zones skip or repeat midnight.
        if rest.isEmpty, !isRelative { return zone.candidates(for: start).first { zone.reading(at: $0) >= start } }
        guard let time = timeOfDay(rest) else { return nil }
        return try resolve(start.later(by: .milliseconds(time)), now: now, zone: zone)
    }

    /// Removes `z`, `utc`, `+01`, `-0330`, `+01:00` or `utc+01:00` from the end. nil: the text has no offset.
    private static func takeOffset(from text: inout Substring) -> ZoneRules? {
        var seconds: Int?
        if let sign = text.lastIndex(where: { $0 == "+" || $0 == "-" }) {
            let digits = String(text[sign...].dropFirst()).filter { $0 != ":" }
            guard [2, 4, 6].contains(digits.count), let number = Int((digits + "0000").prefix(6)) else { return nil }
            let (hour, minute, second) = (number / 10_000, number / 100 % 100, number % 100)
            guard hour <= 24, minute < 60, second < 60 else { return nil }
            let size = hour * 3_600 + minute * 60 + second
            seconds = text[sign] == "-" ? -size : size
            text = text[..<sign]
        }
        if let name = ["z", "utc"].first(where: { text.hasSuffix($0) }) {
            text.removeLast(name.count)
            seconds = seconds ?? 0
        }
        return seconds.map { ZoneRules(offsetSeconds: $0) }
    }

    /// The reading of the zone's clocks at the start of a day.
    private static func midnight(daysAgo: Int64, _ now: Moment, _ zone: ZoneRules) -> Moment {
        let day: Int64 = 86_400_000
        let local = zone.reading(at: now).milliseconds
        let elapsed = (local % day + day) % day
        return Moment(milliseconds: local - elapsed - daysAgo * day)
    }

    /// The one moment at which the zone's clocks showed a reading. A repetition that is still to come does not count.
    private static func resolve(_ reading: Moment, now: Moment, zone: ZoneRules) throws(NotATime) -> Moment {
        let moments = zone.moments(showing: reading)
        if let first = moments.first, moments.dropFirst().allSatisfy({ $0 > now }) { return first }
        let choices = (moments.isEmpty ? zone.candidates(for: reading) : moments).map { moment -> String in
            var time = Format.stamp(moment, zone: zone)
            for zeros in [".000", ":00"] where time.hasSuffix(zeros) { time.removeLast(zeros.count) }
            // Without blanks, a choice is one word for a shell.
            return "\(Format.day(moment, zone: zone))T\(time)\(Format.offset(moment, zone: zone))"
        }
        let reason = moments.isEmpty ? "the clocks skipped that time" : "the clocks showed that time twice"
        throw NotATime(description: "\(reason): write \(Format.list(choices, "or"))")
    }

    /// `06:20`, `06:20:30` or `06:20:30.25`, in milliseconds from midnight.
    private static func timeOfDay(_ text: Substring) -> Int64? {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count == 2 || parts.count == 3, let hour = Int64(parts[0]), let minute = Int64(parts[1]), (0..<24).contains(hour), (0..<60).contains(minute) else { return nil }
        var seconds: Int64 = 0, fraction: Int64 = 0
        if parts.count == 3 {
            let pieces = parts[2].split(separator: ".", omittingEmptySubsequences: false)
            guard let whole = Int64(pieces[0]), (0..<60).contains(whole), pieces.count <= 2 else { return nil }
            seconds = whole
            if pieces.count == 2 {
                guard let digits = Int64(pieces[1].prefix(3)), digits >= 0 else { return nil }
                fraction = digits * [100, 10, 1][min(3, pieces[1].count) - 1]
            }
        }
        return (hour * 3_600 + minute * 60 + seconds) * 1_000 + fraction
    }

    /// `14:05`, `14:05:30` or `14:05z`, on the last day on which that time has passed.
    private static func clock(_ text: Substring, now: Moment, zone: ZoneRules) throws(NotATime) -> Moment? {
        var text = text
        let zone = takeOffset(from: &text) ?? zone
        guard let time = timeOfDay(text) else { return nil }
        let today = midnight(daysAgo: 0, now, zone).later(by: .milliseconds(time))
        let hasPassed = today <= zone.reading(at: now) || zone.moments(showing: today).contains { $0 <= now }
        let start = midnight(daysAgo: hasPassed ? 0 : 1, now, zone)
        return try resolve(start.later(by: .milliseconds(time)), now: now, zone: zone)
    }
}
