import Base
import QuarterdeckPlatform

/// A mapping with a list of keys, for people: text of several lines stays readable. Takes everything, as the JSON lines do.
struct YAMLWriter: RecordWriter {
    func head(_ head: DumpHead, _ text: inout [UInt8]) {
        text += "quarterdeck_dump: 1\ncluster: \"\(String(head.cluster, radix: 16))\"\nrevision: \(head.revision)\nranges:\n".utf8
        for range in head.ranges {
            text += "- start: ".utf8
            YAMLText.scalar(range.start, indent: 4, &text)
            if let end = range.end {
                text += "  end: ".utf8
                YAMLText.scalar(end, indent: 4, &text)
            }
        }
        text += "keys:\n".utf8
    }

    func record(_ record: TransferRecord, _ text: inout [UInt8]) {
        text += "- key: ".utf8
        YAMLText.scalar(record.key, indent: 4, &text)
        text += "  value: ".utf8
        YAMLText.scalar(record.value, indent: 4, &text)
        if record.createRevision > 0 { text += "  created: \(record.createRevision)\n".utf8 }
        if record.modRevision > 0 { text += "  revision: \(record.modRevision)\n".utf8 }
        if record.version > 0 { text += "  version: \(record.version)\n".utf8 }
        if record.lease != .none {
            text += "  lease: \"\(String(UInt64(bitPattern: record.lease.rawValue), radix: 16))\"\n".utf8
            if let seconds = record.leaseSeconds { text += "  lease_ttl: \(seconds)\n".utf8 }
        }
    }

    func end(_ end: DumpEnd, _ text: inout [UInt8]) {
        text += "end_of_dump: \(end.keys)\n".utf8
        if end.turns.isEmpty { return }
        text += "other_revisions:\n".utf8
        for turn in end.turns {
            text += "- from_key: ".utf8
            YAMLText.scalar(turn.key, indent: 4, &text)
            text += "  revision: \(turn.revision)\n".utf8
        }
    }
}

enum YAMLText {
    /// A scalar and the end of its line. Any other reader takes it for the same text, never for a number or a date.
    static func scalar(_ bytes: [UInt8], indent: Int, _ text: inout [UInt8]) {
        if !YAMLString.isPlain(bytes), let string = string(bytes), isBlock(bytes, string) { return block(bytes, indent, &text) }
        name(bytes, &text)
        text.append(10)
    }

    /// A scalar in one line, without its end.
    static func name(_ bytes: [UInt8], _ text: inout [UInt8]) {
        if YAMLString.isPlain(bytes) {
            text += bytes
        } else if let string = string(bytes) {
            YAMLString.append(string, to: &text)
        } else {
            text += "!!binary ".utf8
            text += Data(bytes).base64EncodedData()
        }
    }

    /// nil: it is written as bytes. Readers drop a byte order mark at the beginning of any text, however it is written.
    private static func string(_ bytes: [UInt8]) -> String? {
        String(validating: bytes, as: UTF8.self).flatMap { $0.unicodeScalars.first == "\u{feff}" ? nil : $0 }
    }

    /// Lines that can be written as they are: nothing hidden, no blanks at their ends (editors take those away), one line end at the end or none.
    private static func isBlock(_ bytes: [UInt8], _ string: String) -> Bool {
        guard bytes.contains(10), bytes[0] != 10, bytes[0] != 0x20, bytes[0] != 9 else { return false }
        if bytes.count > 1, bytes[bytes.count - 1] == 10, bytes[bytes.count - 2] == 10 { return false }
        for index in bytes.indices where bytes[index] == 10 && (bytes[index - 1] == 0x20 || bytes[index - 1] == 9) { return false }
        if bytes.last == 0x20 || bytes.last == 9 { return false }
        return string.unicodeScalars.allSatisfy { $0 == "\n" || $0 == "\t" || YAMLString.isVisible($0) }
    }

    private static func block(_ bytes: [UInt8], _ indent: Int, _ text: inout [UInt8]) {
        let endsLine = bytes.last == 10
        text += (endsLine ? "|\n" : "|-\n").utf8
        for line in (endsLine ? bytes.dropLast() : bytes[...]).split(separator: 10, omittingEmptySubsequences: false) {
            if !line.isEmpty {
                text += repeatElement(0x20, count: indent)
                text += line
            }
            text.append(10)
        }
    }
}
