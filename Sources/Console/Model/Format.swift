import Base
import QuarterdeckPlatform

/// Numbers, sizes, times and bytes as text for people. Each text takes few and predictable columns.
package enum Format {
    /// 48213 → `48,213`.
    package static func count(_ value: Int64) -> String {
        let digits = Array(String(value.magnitude).utf8)
        var result: [UInt8] = value < 0 ? [UInt8(ascii: "-")] : []
        for (index, digit) in digits.enumerated() {
            if index > 0, (digits.count - index) % 3 == 0 { result.append(UInt8(ascii: ",")) }
            result.append(digit)
        }
        return String(decoding: result, as: UTF8.self)
    }

    package static func count(_ value: Int) -> String { count(Int64(value)) }
    package static func count(_ value: UInt64) -> String { count(Int64(clamping: value)) }

    /// At most four columns: 412, 1.9k, 18k, 2.1M.
    package static func short(_ value: Int) -> String {
        switch value {
        case ..<1_000: String(value)
        case ..<10_000: tenths(value, 1_000) + "k"
        case ..<1_000_000: String(value / 1_000) + "k"
        case ..<10_000_000: tenths(value, 1_000_000) + "M"
        default: String(value / 1_000_000) + "M"
        }
    }

    private static func tenths(_ value: Int, _ unit: Int) -> String {
        "\(value / unit).\(value % unit * 10 / unit)"
    }

    /// 22 → `22 B`, 2150 → `2.1 kB`.
    package static func bytes(_ value: Int) -> String {
        switch value {
        case ..<1_000: "\(value) B"
        case ..<1_000_000: tenths(value, 1_000) + " kB"
        case ..<1_000_000_000: tenths(value, 1_000_000) + " MB"
        default: tenths(value, 1_000_000_000) + " GB"
        }
    }

    /// At most five columns, for tables: 22B, 2.1k, 640k, 12.4M, 2.0G.
    package static func shortBytes(_ value: Int64) -> String {
        let value = Int(value)
        return switch value {
        case ..<1_000: "\(value)B"
        case ..<10_000: tenths(value, 1_000) + "k"
        case ..<1_000_000: "\(value / 1_000)k"
        case ..<100_000_000: tenths(value, 1_000_000) + "M"
        case ..<1_000_000_000: "\(value / 1_000_000)M"
        default: tenths(value, 1_000_000_000) + "G"
        }
    }

    /// Microseconds as milliseconds with the precision that matters: 0.42, 1.9, 41.0, 1,083.
    package static func milliseconds(_ microseconds: Int) -> String {
        switch microseconds {
        case ..<1_000:
            "\((microseconds + 5) / 1_000)." + pad((microseconds + 5) / 10 % 100, 2)
        case ..<100_000: tenths((microseconds + 50) / 100, 10)
        default: count(microseconds / 1_000 + (microseconds % 1_000 >= 500 ? 1 : 0))
        }
    }

    /// `18:42:07` in the person's time zone.
    package static func clock(_ moment: Moment, zone: ZoneRules) -> String {
        let seconds = daySeconds(moment, zone)
        return pad(seconds / 3_600, 2) + ":" + pad(seconds % 3_600 / 60, 2) + ":" + pad(seconds % 60, 2)
    }

    /// `2025-11-23` in the person's time zone.
    package static func day(_ moment: Moment, zone: ZoneRules) -> String {
        String(iso(zone.reading(at: moment)).prefix(10))
    }

    /// `2025-11-23 18:42:07` in the person's time zone.
    package static func dayAndClock(_ moment: Moment, zone: ZoneRules) -> String { day(moment, zone: zone) + " " + clock(moment, zone: zone) }

    /// `+01:00`: the zone's offset at that moment. It has seconds only if they are not 0.
    package static func offset(_ moment: Moment, zone: ZoneRules) -> String {
        let offset = zone.offsetSeconds(at: moment)
        let size = abs(offset)
        let parts: [Int] = [size / 3_600, size / 60 % 60, size % 60]
        let shown = parts.prefix(parts[2] == 0 ? 2 : 3).map { pad($0, 2) }
        return (offset < 0 ? "-" : "+") + shown.joined(separator: ":")
    }

    /// `2025-11-23 18:42:07 +01:00`. `PastPhrase` reads it as the same second in every zone.
    package static func withOffset(_ moment: Moment, zone: ZoneRules) -> String {
        dayAndClock(moment, zone: zone) + " " + offset(moment, zone: zone)
    }

    /// `n1`, `n1 and n2`, `n1, n2 and n3`.
    package static func list(_ words: [String], _ conjunction: String = "and") -> String {
        words.count < 2 ? words.joined() : words.dropLast().joined(separator: ", ") + " \(conjunction) \(words[words.count - 1])"
    }

    /// `18:42:07.114`.
    package static func stamp(_ moment: Moment, zone: ZoneRules) -> String { clock(moment, zone: zone) + "." + pad(Int(floorMod(moment.milliseconds, 1_000)), 3) }

    /// `2025-11-23T18:42:07.114Z`, for files.
    package static func iso(_ moment: Moment) -> String {
        let seconds = (moment.milliseconds - floorMod(moment.milliseconds, 1_000)) / 1_000
        let nanoseconds: Int64 = floorMod(moment.milliseconds, 1_000) * 1_000_000
        return UTCTime(seconds: seconds, nanoseconds: nanoseconds).isoText(fractionDigits: 3)
    }

    private static func daySeconds(_ moment: Moment, _ zone: ZoneRules) -> Int {
        let seconds = (moment.milliseconds - floorMod(moment.milliseconds, 1_000)) / 1_000
        return Int(floorMod(seconds + Int64(zone.offsetSeconds(at: moment)), 86_400))
    }

    private static func floorMod(_ a: Int64, _ b: Int64) -> Int64 { ((a % b) + b) % b }

    package static func pad(_ value: Int, _ width: Int) -> String {
        let digits = String(value)
        return String(repeating: "0", count: max(0, width - digits.utf8.count)) + digits
    }

    package static func hex(_ value: UInt64) -> String { String(value, radix: 16) }

    /// Bytes as one line of text: valid UTF-8 as it is, newline as `\n`, control characters and all other bytes as `\xNN`. Reads at most `limit` bytes, so that
    /// a megabyte costs no more than a line.
    package static func text(_ bytes: some Collection<UInt8>, limit: Int = 400) -> String {
        let head = bytes.prefix(limit)
        if head.allSatisfy({ $0 >= 0x20 && $0 < 0x7f }) { return String(decoding: head, as: UTF8.self) }
        var result = ""
        var buffer = Array(head)
        if bytes.count > limit { while let last = buffer.last, last & 0xc0 == 0x80 { buffer.removeLast() } ; if let last = buffer.last, last >= 0xc0 { buffer.removeLast() } }
        var index = 0
        while index < buffer.count {
            let byte = buffer[index]
            let length = byte < 0x80 ? 1 : byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : byte >= 0xc0 ? 2 : 0
            if length > 1, index + length <= buffer.count, let piece = String(validating: buffer[index..<index + length], as: UTF8.self) {
                let scalar = piece.unicodeScalars.first!
                if scalar.value >= 0xa0, !isInvisible(scalar) { result.unicodeScalars.append(scalar) } else { result += "\\u{\(String(scalar.value, radix: 16))}" }
                index += length
                continue
            }
            switch byte {
            case 0x0a: result += "\\n"
            case 0x0d: result += "\\r"
            case 0x09: result += "\\t"
            case 0x20..<0x7f: result.unicodeScalars.append(Unicode.Scalar(byte))
            default: result += "\\x" + hexByte(byte)
            }
            index += 1
        }
        return result
    }

    /// A key for drawing. Fields and requests use `KeyNotation.write`, which never shortens it.
    package static func text(_ key: Key) -> String { KeyNotation.drawn(key.bytes) }

    /// Text on one row: line ends and tabs become blanks.
    package static func oneLine(_ text: String) -> String {
        text.utf8.contains { $0 < 0x20 } ? String(text.map { $0.isNewline || $0 == "\t" ? " " : $0 }) : text
    }

    /// Whether the character would reorder or hide the text around it.
    private static func isInvisible(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.value {
        case 0x200b, 0x200e, 0x200f, 0x2028...0x202e, 0x2060...0x206f, 0xfeff, 0xfff9...0xfffb: true
        default: false
        }
    }

    package static func hexByte(_ byte: UInt8) -> String { Hexadecimal.text(CollectionOfOne(byte)) }

    package static func isText(_ bytes: [UInt8]) -> Bool {
        guard String(validating: bytes, as: UTF8.self) != nil else { return false }
        return !bytes.contains { $0 < 0x20 && $0 != 0x0a && $0 != 0x0d && $0 != 0x09 || $0 == 0x7f }
    }

    /// Text as a cell of a CSV file. Spreadsheets calculate text that begins like a formula, even between quotes. An apostrophe before it prevents that.
    package static func cell(_ text: String) -> String {
        let text = text.first.map { "=+-@\t\r\n".contains($0) } ?? false ? "'" + text : text
        guard text.contains(where: { ",;\"\n\r\t".contains($0) }) else { return text }
        return "\"" + text.split(separator: "\"", omittingEmptySubsequences: false).joined(separator: "\"\"") + "\""
    }

    package static func plural(_ count: Int64, _ word: String) -> String { "\(Format.count(count)) \(word)\(count == 1 ? "" : "s")" }

    /// `text` cut to `width` cells, with `…` for the missing part. A number is shown whole or not at all.
    package static func fitted(_ text: String, _ width: Int) -> String {
        if CharacterWidth.of(text) <= width { return text }
        guard width > 0 else { return "" }
        var used = 0
        var result = ""
        for character in text {
            let w = CharacterWidth.of(character)
            if used + w > width - 1 { break }
            result.append(character)
            used += w
        }
        return String(result.dropLast(cutDigits(result, text.dropFirst(result.count)))) + "…"
    }

    /// The characters at the end of `head` that begin a number which continues in `rest`. A part of a number would
    /// read as another number. IDs and other long runs of digits are not numbers.
    private static func cutDigits(_ head: String, _ rest: Substring) -> Int {
        func isDigit(_ character: Character?) -> Bool { character.map { $0.isASCII && $0.isNumber } ?? false }
        func isPart(_ character: Character) -> Bool { isDigit(character) || character == "," || character == "." }
        let begun = head.reversed().prefix(while: isPart).reversed().drop { !isDigit($0) }
        let following = rest.prefix(16).prefix(while: isPart)
        guard following.contains(where: isDigit), begun.count + following.count < 16 else { return 0 }
        let neighbours = [head.dropLast(begun.count).last, rest.dropFirst(following.count).first]
        return neighbours.contains { $0?.isLetter == true } ? 0 : begun.count
    }

    /// `text` in lines of at most `width` cells, broken at blanks.
    package static func wrapped(_ text: String, _ width: Int) -> [String] {
        guard width > 0 else { return [] }
        var lines: [String] = []
        for paragraph in text.split(separator: "\n", omittingEmptySubsequences: false) {
            var line = ""
            for word in paragraph.split(separator: " ") {
                if !line.isEmpty, line.cellWidth + 1 + String(word).cellWidth > width {
                    lines.append(line)
                    line = ""
                }
                line += (line.isEmpty ? "" : " ") + word
                // A word longer than the line is cut into pieces.
                while line.cellWidth > width {
                    var used = 0
                    let head = line.prefix { character in
                        used += CharacterWidth.of(character)
                        return used <= width
                    }
                    if head.isEmpty { break }
                    lines.append(String(head))
                    line = String(line.dropFirst(head.count))
                }
            }
            lines.append(line)
        }
        return lines
    }

    /// `text` without its middle, for a line of a log: it begins with the subject and ends with the cause.
    package static func fittedMiddle(_ text: String, _ width: Int) -> String {
        guard text.utf8.count > width, CharacterWidth.of(text) > width else { return text }
        return fitted(text, width - width / 2) + fittedTail(text, width / 2 + 1).dropFirst()
    }

    /// `text` without its start: `…web/cfg/flags`.
    package static func fittedTail(_ text: String, _ width: Int) -> String {
        if CharacterWidth.of(text) <= width { return text }
        guard width > 0 else { return "" }
        var used = 0
        var tail: [Character] = []
        for character in text.reversed() {
            let w = CharacterWidth.of(character)
            if used + w > width - 1 { break }
            tail.append(character)
            used += w
        }
        return "…" + String(tail.reversed())
    }
}

extension String {
    /// The number of cells that this text takes.
    package var cellWidth: Int { CharacterWidth.of(self) }

    package func padded(_ width: Int) -> String { self + String(repeating: " ", count: max(0, width - cellWidth)) }
    package func leftPadded(_ width: Int) -> String { String(repeating: " ", count: max(0, width - cellWidth)) + self }
}
