import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckPlatform

/// A line of a log, split into etcd's own record and a collector's additions.
struct LogEnvelope: Equatable {
    /// A prefix is never longer.
    private static let prefixLimit = 300
    /// The fields in which journald, Docker, Fluent Bit, Loki and the clouds keep the line.
    private static let textFields = ["MESSAGE", "log", "message", "line", "textPayload"]

    var text: String
    /// The collector's time and level.
    var at: Moment?
    var level: LogLine.Level?
    /// The host, pod or container that the collector names. One file may have the lines of several.
    var label = ""
    /// Whether `text` has one of etcd's formats.
    var isRecord = false

    init(_ line: String) {
        var bytes = Array(line.utf8)[...]
        if bytes.starts(with: [0xef, 0xbb, 0xbf]) { bytes = bytes.dropFirst(3) }
        while bytes.last == 13 || bytes.last == 10 { bytes = bytes.dropLast() }
        if bytes.prefix(Self.prefixLimit).contains(27) { bytes = ForeignText.withoutColours(bytes) }
        text = String(decoding: bytes, as: UTF8.self)
        if bytes.first == UInt8(ascii: "{"), !bytes.starts(with: #"{"level""#.utf8), let inner = Self.unwrapped(text) {
            self = inner
            return
        }
        let record = Self.recordStart(in: bytes)
        isRecord = record != nil
        guard let start = record ?? Self.endOfKnownPrefix(in: bytes), start > bytes.startIndex else { return }
        text = String(decoding: bytes[start...], as: UTF8.self)
        read(prefix: String(decoding: bytes[..<start], as: UTF8.self))
    }

    // MARK: The record

    /// The beginnings of etcd's formats. `9` stands for a digit, and `L` for a level.
    private static let shapes = ["9999-99-99 99:99:99", "raft9999/99/99 ", "9999/99/99 99:99:99 ", "L | "].map {
        Array($0.utf8)
    }

    private static func recordStart(in bytes: ArraySlice<UInt8>) -> Int? {
        bytes.indices.prefix(prefixLimit).first { place in
            let rest = bytes[place...]
            if rest.starts(with: #"{""#.utf8) {
                return rest.has(#""msg""#) && (rest.has(#""ts""#) || rest.has(#""level""#))
            }
            guard place == bytes.startIndex || bytes[place - 1] <= 32 else { return false }
            if rest.matches(shapes[0]) {
                return rest.drop { $0 != 32 }.dropFirst().drop { $0 != 32 }.dropFirst().matches(shapes[3])
            }
            if rest.matches(shapes[2]) { return rest.prefix(30).has("INFO: ") || rest.prefix(30).has("WARN: ") }
            if rest.matches(shapes[1]) || rest.matches(shapes[3]) { return true }
            let time = rest.prefix { $0 > 32 }
            let isConsole = rest.dropFirst(time.count).first == 9 || time.has("#011")
            return isConsole && ConsoleLogFormat.fields(String(decoding: rest, as: UTF8.self)) != nil
        }
    }

    /// The start of a line without a record, such as a panic, behind a prefix that cannot be a part of it.
    private static func endOfKnownPrefix(in bytes: ArraySlice<UInt8>) -> Int? {
        let head = bytes.prefix(prefixLimit)
        let words = head.split(separator: 32, maxSplits: 7)
        for (index, word) in words.enumerated().dropLast() {
            let isSyslog = index >= 2 && (word.reversed().starts(with: ":]".utf8) || word.elementsEqual("etcd:".utf8))
            let isCRI = index == 2 && word.count == 1 && words[1].starts(with: "std".utf8)
            guard isSyslog || isCRI, time(in: words[..<index].map { String(decoding: $0, as: UTF8.self) }) != nil else {
                continue
            }
            return word.endIndex + 1
        }
        return ["| panic: ", "] panic: ", ": panic: ", "Z panic: "].lazy.compactMap { head.firstRange(of: $0.utf8) }
            .first
            .map { $0.lowerBound + 2 }
    }

    // MARK: The collector's part

    /// nil: the object is not a collector's.
    private static func unwrapped(_ text: String) -> LogEnvelope? {
        guard let fields = FlatJSON.fields(text, keepsTabs: true) else { return nil }
        guard fields["msg"] == nil, let line = textFields.lazy.compactMap({ fields[$0] }).first else { return nil }
        var inner = LogEnvelope((listedBytes(line) ?? line).trimmedOfBlanks)
        let microseconds = fields["__REALTIME_TIMESTAMP"].flatMap { Int64($0) }
        guard inner.isRecord || microseconds != nil || fields["stream"] != nil else { return nil }
        let time = ["time", "timestamp", "@timestamp"].lazy.compactMap { fields[$0] }.first.flatMap(LogTime.moment)
        inner.at = inner.at ?? microseconds.map { Moment(milliseconds: $0 / 1_000) } ?? time?.wholeMilliseconds
        inner.label = fields["_HOSTNAME"] ?? inner.label
        inner.level =
            switch fields["PRIORITY"].flatMap({ Int($0) }) {
            case 0, 1, 2: .critical
            case 3: .error
            case 4: .warning
            case 5, 6: .info
            case 7: .debug
            default: nil
            }
        return inner
    }

    /// journald writes a message that is not text as a list of bytes.
    private static func listedBytes(_ message: String) -> String? {
        guard message.first == "[", message.last == "]" else { return nil }
        let numbers = message.dropFirst().dropLast().split(separator: ",").map { UInt8($0.trimmedOfBlanks) }
        guard !numbers.isEmpty, numbers.allSatisfy({ $0 != nil }) else { return nil }
        return String(decoding: numbers.compactMap(\.self), as: UTF8.self)
    }

    /// The label is the first word that is not a part of the time.
    private mutating func read(prefix: String) {
        // syslog's priority and version, as in `<30>1`.
        let rest = prefix.hasPrefix("<") ? prefix.drop { $0.isNumber || "<>".contains($0) } : prefix[...]
        var words = rest.utf8.split { $0 <= 32 }.map { String(Substring($0)) }
        // A terminal echoes ^C, and `journalctl -o export` names the field.
        words.removeAll { $0.hasPrefix("^") || $0.hasSuffix("=") }
        if let (moment, range) = Self.time(in: words) {
            at = moment.wholeMilliseconds
            words.removeSubrange(range)
        }
        guard let word = words.first(where: { !["stdout", "stderr", "F", "P", "|"].contains($0) }) else { return }
        // kubectl writes `[pod/NAME/CONTAINER]`, and grep `FILE:` or a line's number.
        let name =
            word.hasPrefix("[pod/") ? word.dropFirst(5).prefix { $0 != "/" } : word.prefix { !":[|".contains($0) }
        label = name.allSatisfy(\.isNumber) ? "" : String(name)
    }

    /// `2026-12-23T02:33:53Z`, `Wed 2026-12-23 02:33:53 UTC` or `Dec 23 02:33:53`, and the words that it takes.
    private static func time(in words: [String]) -> (Moment, Range<Int>)? {
        for (place, word) in words.enumerated() {
            let rest = words[(place + 1)...]
            if word.contains("T"), let at = LogTime.moment(word) { return (at, place..<place + 1) }
            guard let next = rest.first else { break }
            if let month = UTCTime.monthNames.firstIndex(of: word), let day = Int32(next),
                let time = rest.dropFirst().first
            {
                return LogTime.latest(month: Int32(month) + 1, day: day, time: time[...]).map {
                    ($0, place..<place + 3)
                }
            }
            guard let local = LogTime.moment(date: word[...], time: next[...]) else { continue }
            let zone = rest.dropFirst().first.flatMap {
                $0.count <= 5 && $0.uppercased() == $0 && $0.count > 2 ? $0 : nil
            }
            let isKnown = zone.map { ["UTC", "GMT"].contains($0) || "+-".contains($0.prefix(1)) } ?? false
            let at = isKnown ? LogTime.moment("\(word)T\(next)\(zone ?? "")") : nil
            let hasWeekday = place > 0 && words[place - 1].count == 3 && zone != nil
            return (at ?? local, place - (hasWeekday ? 1 : 0)..<place + (zone == nil ? 2 : 3))
        }
        return nil
    }
}

extension ArraySlice<UInt8> {
    package func has(_ text: String) -> Bool {
        var text = text
        return text.withUTF8 { needle in
            withUnsafeBufferPointer { bytes in
                guard let first = needle.first, let base = bytes.baseAddress, let wanted = needle.baseAddress else {
                    return false
                }
                var place = 0
                while place + needle.count <= bytes.count,
                    let found = memchr(base + place, Int32(first), bytes.count - needle.count - place + 1)
                {
                    if memcmp(found, wanted, needle.count) == 0 { return true }
                    place = UnsafeRawPointer(found) - UnsafeRawPointer(base) + 1
                }
                return false
            }
        }
    }

    fileprivate func matches(_ shape: [UInt8]) -> Bool {
        count >= shape.count
            && zip(self, shape).allSatisfy { byte, wanted in
                switch wanted {
                case UInt8(ascii: "9"): (48...57).contains(byte)
                case UInt8(ascii: "L"): "CEWNIDT".utf8.contains(byte)
                default: byte == wanted
                }
            }
    }
}
