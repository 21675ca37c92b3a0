import Base

/// A point in the past as people write it: `48102`, `#48,102`, `-500` revisions, `20m`, `20 minutes ago`, `14:05`, `yesterday 14:05`, `2026-12-23 06:20`,
/// `now`.
package enum PastPhrase: Hashable, Sendable {
    case now
    case revision(Revision)
    /// A number of revisions before the newest one.
    case back(Int64)
    case time(Moment)

    /// nil: the text is not a point in the past, or has two meanings. `question` then returns the question.
    /// - Parameter zone: seconds to add to UTC for the clock that the person sees.
    package init?(_ text: String, now: Moment, zone: Int) {
        if PastPhrase.question(text) != nil { return nil }
        if let moment = PastPhrase.date(text, now: now, zone: zone) {
            self = .time(moment)
            return
        }
        var text = text.lowercased().filter { !$0.isWhitespace }
        if text.isEmpty || text == "now" {
            self = .now
            return
        }
        for prefix in ["revision", "rev", "#"] where text.hasPrefix(prefix) { text.removeFirst(prefix.count) }
        if text.hasSuffix("ago") { text.removeLast(3) }
        if let number = PastPhrase.grouped(text) {
            if number == 0 { return nil }
            self = number > 0 ? .revision(Revision(number)) : .back(-number)
        } else if let moment = PastPhrase.clock(text, now: now, zone: zone) ?? Written.milliseconds(text).map({ now.advanced(byMilliseconds: -$0) }) {
            self = .time(moment)
        } else {
            return nil
        }
    }

    /// The error for a text that is not a time.
    package struct NotATime: Error, CustomStringConvertible { package var description: String }

    /// The moment that a text names, in a recording that ends at `end`. A time of day is the last one that the recording can have.
    package static func moment(_ text: String, now: Moment, end: Moment, zone: Int) throws(NotATime) -> Moment {
        // The minute in which the recording ends belongs to it.
        if let moment = clock(text.filter { !$0.isWhitespace }, now: min(now, end.advanced(byMilliseconds: 60_000)), zone: zone) { return moment }
        switch PastPhrase(text, now: now, zone: zone) {
        case .time(let moment): return moment
        case .now: return now
        default: throw NotATime(description: question(text) ?? "not a time: write 03:12, yesterday 03:12, 2026-12-23 03:12 or 20 minutes ago")
        }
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
    private static func date(_ text: String, now: Moment, zone: Int) -> Moment? {
        let words = text.lowercased().split { $0.isWhitespace || $0 == "," }
        guard let first = words.first else { return nil }
        let day: Int64 = 86_400_000
        var offset = Int64(zone) * 1_000
        if first == "today" || first == "yesterday" {
            guard words.count == 2, let time = timeOfDay(words[1]) else { return nil }
            let local = now.milliseconds + offset
            return Moment(milliseconds: local - (local % day + day) % day - (first == "today" ? 0 : day) + time - offset)
        }
        // The time follows a blank or a T; the zone may follow it at once.
        var rest = words.dropFirst().joined()[...], date = first
        if let mark = first.firstIndex(of: "t") { (date, rest) = (first[..<mark], first[first.index(after: mark)...] + rest) }
        guard let start = PastPhrase.day(date) else { return nil }
        if rest.hasSuffix("z") || rest.hasSuffix("utc") {
            rest.removeLast(rest.hasSuffix("z") ? 1 : 3)
            offset = 0
        } else if let sign = rest.lastIndex(where: { $0 == "+" || $0 == "-" }) {
            let digits = rest[rest.index(after: sign)...].filter { $0 != ":" }
            guard let number = Int64(digits), digits.count == 4 || digits.count == 2 else { return nil }
            let minutes = digits.count == 2 ? number * 60 : number / 100 * 60 + number % 100
            offset = (rest[sign] == "-" ? -minutes : minutes) * 60_000
            rest = rest[..<sign]
        }
        guard let time = rest.isEmpty ? 0 : timeOfDay(rest) else { return nil }
        return Moment(milliseconds: start.milliseconds + time - offset)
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

    /// `14:05` or `14:05:30`: the last time that the clock showed it.
    private static func clock(_ text: String, now: Moment, zone: Int) -> Moment? {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false).map { Int64($0) }
        guard parts.count == 2 || parts.count == 3, let hour = parts[0], let minute = parts[1], let second = parts.count == 3 ? parts[2] : 0,
            (0..<24).contains(hour), (0..<60).contains(minute), (0..<60).contains(second)
        else { return nil }
        let day: Int64 = 86_400_000, local = now.milliseconds + Int64(zone) * 1_000
        let midnight = local - (local % day + day) % day
        let wanted = midnight + (hour * 3_600 + minute * 60 + second) * 1_000
        return Moment(milliseconds: (wanted > local ? wanted - day : wanted) - Int64(zone) * 1_000)
    }
}
