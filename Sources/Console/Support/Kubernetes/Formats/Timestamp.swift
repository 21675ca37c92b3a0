import Base

/// Times as Kubernetes writes them: RFC 3339, in UTC.
struct Timestamp: Hashable {
    var seconds: Int64
    var nanoseconds: Int64 = 0

    /// `2026-07-24T04:09:49Z`; with six digits of a second's fraction for those that have microseconds.
    func text(withMicroseconds: Bool) -> String {
        let date = CivilDate(unixSeconds: seconds)
        let time = seconds - date.unixSeconds
        func digits(_ value: Int64, _ count: Int) -> String {
            let text = String(value)
            return String(repeating: "0", count: max(0, count - text.utf8.count)) + text
        }
        let clock = "\(digits(time / 3_600, 2)):\(digits(time / 60 % 60, 2)):\(digits(time % 60, 2))"
        return date.text + "T" + clock + (withMicroseconds ? "." + digits(nanoseconds / 1_000, 6) : "") + "Z"
    }

    init(seconds: Int64, nanoseconds: Int64 = 0) {
        self.seconds = seconds
        self.nanoseconds = nanoseconds
    }

    /// nil: not RFC 3339.
    init?(_ text: String) {
        let bytes = Array(text.utf8)
        guard bytes.count >= 20, bytes[4] == UInt8(ascii: "-"), bytes[7] == UInt8(ascii: "-"), bytes[10] | 0x20 == UInt8(ascii: "t"), bytes[13] == UInt8(ascii: ":"),
            bytes[16] == UInt8(ascii: ":")
        else { return nil }
        func number(_ range: Range<Int>) -> Int64? {
            guard range.upperBound <= bytes.count, bytes[range].allSatisfy({ (0x30...0x39).contains($0) }) else { return nil }
            return bytes[range].reduce(0) { $0 * 10 + Int64($1 - 0x30) }
        }
        guard let year = number(0..<4), let month = number(5..<7), let day = number(8..<10), let hour = number(11..<13), let minute = number(14..<16), let second = number(17..<19)
        else { return nil }
        guard let date = CivilDate(year: year, month: month, day: day), hour < 24, minute < 60, second < 60
        else { return nil }
        var index = 19
        if bytes[index] == UInt8(ascii: ".") {
            let end = bytes[20...].firstIndex { !(0x30...0x39).contains($0) } ?? bytes.endIndex
            guard end > 20, end - 20 <= 9, let fraction = number(20..<end) else { return nil }
            nanoseconds = (0..<(9 - (end - 20))).reduce(fraction) { value, _ in value * 10 }
            index = end
        }
        var offset: Int64 = 0
        switch bytes[index...].first {
        case UInt8(ascii: "Z"), UInt8(ascii: "z"): guard index + 1 == bytes.count else { return nil }
        case UInt8(ascii: "+"), UInt8(ascii: "-"):
            guard index + 6 == bytes.count, bytes[index + 3] == UInt8(ascii: ":"), let hours = number(index + 1..<index + 3), let minutes = number(index + 4..<index + 6),
                hours < 24, minutes < 60
            else { return nil }
            offset = (hours * 3_600 + minutes * 60) * (bytes[index] == UInt8(ascii: "-") ? -1 : 1)
        default: return nil
        }
        seconds = date.unixSeconds + hour * 3_600 + minute * 60 + second - offset
    }
}

extension Timestamp {
    /// From year 1 to 9999, as RFC 3339 can say it.
    static let seconds: ClosedRange<Int64> = -62_135_596_800...253_402_300_799
}
