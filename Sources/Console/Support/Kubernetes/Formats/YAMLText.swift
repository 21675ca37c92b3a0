import Base
import QuarterdeckModel

/// A `Tree` as YAML in the layout of `kubectl get -o yaml`. It reads back as the same tree.
package struct YAMLText: Hashable, Sendable {
    package enum Kind: Hashable, Sendable { case key, string, number, literal, punctuation, comment }

    package struct Piece: Hashable, Sendable {
        package var kind: Kind
        package var text: String
    }

    /// Each without its line end.
    package private(set) var lines: [[Piece]] = []
    /// There are more lines than were asked for.
    package private(set) var isCut = false
    private let limit: Int

    package var plainLines: [String] { lines.map { $0.map(\.text).joined() } }
    package var text: String { plainLines.map { $0 + "\n" }.joined() }

    /// - Parameter limit: no more lines than this, and a few, for who only looks at the beginning.
    init(_ tree: Tree, comments: [String] = [], limit: Int = .max) {
        self.limit = limit
        for comment in comments { lines.append([Piece(kind: .comment, text: "# " + comment)]) }
        switch tree {
        case .object(let members) where !members.isEmpty: add(members, indent: 0, isInItem: false)
        case .list(let values) where !values.isEmpty: add(values, indent: 0, isInItem: false)
        default:
            lines.append([])
            addInline(tree, indent: 0)
        }
    }

    private mutating func append(_ kind: Kind, _ text: String) { lines[lines.count - 1].append(Piece(kind: kind, text: text)) }

    private mutating func isFull() -> Bool {
        if lines.count > limit { isCut = true }
        return isCut
    }

    private mutating func beginLine(_ indent: Int) { lines.append(indent > 0 ? [Piece(kind: .punctuation, text: String(repeating: " ", count: indent))] : []) }

    /// - Parameter isInItem: the first member stands behind the dash of a list.
    private mutating func add(_ members: [Tree.Member], indent: Int, isInItem: Bool) {
        for (index, member) in members.enumerated() {
            if isFull() { return }
            if index > 0 || !isInItem { beginLine(indent) }
            append(.key, YAMLText.scalar(member.name))
            append(.punctuation, ":")
            switch member.value {
            case .object(let inner) where !inner.isEmpty: add(inner, indent: indent + 2, isInItem: false)
            // Lists stand below their name, not to the right of it.
            case .list(let values) where !values.isEmpty: add(values, indent: indent, isInItem: false)
            default:
                append(.punctuation, " ")
                addInline(member.value, indent: indent)
            }
        }
    }

    private mutating func add(_ values: [Tree], indent: Int, isInItem: Bool) {
        for (index, value) in values.enumerated() {
            if isFull() { return }
            if index > 0 || !isInItem { beginLine(indent) }
            append(.punctuation, "- ")
            switch value {
            case .object(let members) where !members.isEmpty: add(members, indent: indent + 2, isInItem: true)
            case .list(let inner) where !inner.isEmpty: add(inner, indent: indent + 2, isInItem: true)
            default: addInline(value, indent: indent)
            }
        }
    }

    /// What fits on the line, and texts of several lines.
    private mutating func addInline(_ tree: Tree, indent: Int) {
        switch tree {
        case .null: append(.literal, "null")
        case .boolean(let value): append(.literal, value ? "true" : "false")
        case .number(let text): append(.number, text)
        case .object: append(.punctuation, "{}")
        case .list: append(.punctuation, "[]")
        case .text(let text):
            guard let block = YAMLText.block(text) else { return append(.string, YAMLText.scalar(text)) }
            append(.punctuation, block.head)
            for line in block.lines {
                if isFull() { return }
                beginLine(line.isEmpty ? 0 : indent + 2)
                if !line.isEmpty { append(.string, line) }
            }
        }
    }

    // MARK: Text

    /// A text of several lines as it is, where YAML gives back the same.
    private static func block(_ text: String) -> (head: String, lines: [String])? {
        let scalars = text.unicodeScalars
        guard scalars.contains("\n"), scalars.allSatisfy({ $0 == "\n" || $0 == "\t" || YAMLString.isVisible($0) }) else { return nil }
        var lines = scalars.split(separator: "\n", omittingEmptySubsequences: false).map { String($0) }
        // The first line with text tells how far the block is indented.
        guard let first = lines.first(where: { !$0.isEmpty }), ![" ", "\t"].contains(first.unicodeScalars.first) else { return nil }
        guard lines.last == "" else { return ("|-", lines) }
        lines.removeLast()
        return (lines.last == "" ? "|+" : "|", lines)
    }

    /// On one line: as it is, or in quotes where it would be read as something else.
    static func scalar(_ text: String) -> String {
        if isPlain(text) { return text }
        let scalars = text.unicodeScalars
        if scalars.allSatisfy(YAMLString.isVisible), !scalars.contains("'"), scalars.contains(where: { $0 == "\"" || $0 == "\\" }) { return "'" + text + "'" }
        return YAMLString.quoted(text)
    }

    private static func isPlain(_ text: String) -> Bool {
        let scalars = text.unicodeScalars
        guard let first = scalars.first, let last = scalars.last, last != " ", last != ":" else { return false }
        guard PlainScalar(text) == .text, scalars.allSatisfy(YAMLString.isVisible), !isTime(Array(text.utf8)) else { return false }
        var before: Unicode.Scalar = " "
        for scalar in scalars {
            if scalar == " " && before == ":" || scalar == "#" && before == " " { return false }
            before = scalar
        }
        // At the beginning of a line, three dots end the document.
        if text.hasPrefix("...") { return false }
        if first == "-" {
            return scalars.dropFirst().first.map { $0 != " " && $0 != "-" } ?? false || text.hasPrefix("--") && !text.hasPrefix("---") && scalars.contains { $0 != "-" }
        }
        return !" ,[]{}#&*!|>'\"%@`?:=~<".unicodeScalars.contains(first)
    }

    /// A date, or `12:30`: some programs read a time, or minutes in seconds.
    private static func isTime(_ bytes: [UInt8]) -> Bool {
        func isDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }
        guard let first = bytes.first, isDigit(first) else { return false }
        if bytes.count >= 8, bytes[..<4].allSatisfy(isDigit), bytes[4] == UInt8(ascii: "-") { return bytes[5...].prefix(2).contains(where: isDigit) }
        return bytes.contains(UInt8(ascii: ":")) && bytes.allSatisfy { isDigit($0) || $0 == UInt8(ascii: ":") || $0 == UInt8(ascii: ".") }
    }
}

/// What YAML, as `kubectl` reads it, takes a text without quotes for.
enum PlainScalar: Hashable {
    case null
    case boolean(Bool)
    /// With its JSON form; nil for what JSON cannot say.
    case number(String?)
    case text

    init(_ text: String) {
        switch text {
        case "", "~", "null", "Null", "NULL": self = .null
        case "true", "True", "TRUE", "yes", "Yes", "YES", "on", "On", "ON", "y", "Y": self = .boolean(true)
        case "false", "False", "FALSE", "no", "No", "NO", "off", "Off", "OFF", "n", "N": self = .boolean(false)
        case "<<", "=": self = .text
        default: self = PlainScalar.parsed(Array(text.utf8)) ?? .text
        }
    }

    private static func parsed(_ bytes: [UInt8]) -> PlainScalar? {
        let isNegative = bytes[0] == UInt8(ascii: "-")
        let body = bytes[(isNegative || bytes[0] == UInt8(ascii: "+") ? 1 : 0)...]
        guard let first = body.first, first == UInt8(ascii: ".") || isDigit(first) else { return nil }
        if [".inf", ".Inf", ".INF", ".nan", ".NaN", ".NAN"].contains(String(decoding: body, as: UTF8.self)) { return .number(nil) }
        let digits = body.filter { $0 != UInt8(ascii: "_") }
        if digits.count > 1, digits[0] == UInt8(ascii: "0") {
            let rest = String(decoding: digits.dropFirst(2), as: UTF8.self)
            let radix: Int? =
                switch digits[1] | 0x20 {
                case UInt8(ascii: "x"): 16;
                case UInt8(ascii: "o"): 8;
                case UInt8(ascii: "b"): 2;
                default: nil
                }
            if let radix { return rest.first.map { $0 != "+" && $0 != "-" } == true ? Int64(rest, radix: radix).map { .number(String(isNegative ? -$0 : $0)) } : nil }
            // 0644: octal to YAML 1.1.
            if digits.allSatisfy({ (0x30..<0x38).contains($0) }) { return Int64(String(decoding: digits, as: UTF8.self), radix: 8).map { .number(String(isNegative ? -$0 : $0)) } }
        }
        // Digits, a fraction, an exponent.
        var index = 0
        func skipDigits() -> Int {
            let start = index
            while index < digits.count, isDigit(digits[index]) { index += 1 }
            return index - start
        }
        var count = skipDigits()
        let whole = index
        if index < digits.count, digits[index] == UInt8(ascii: ".") {
            index += 1
            count += skipDigits()
        }
        guard count > 0 else { return nil }
        let mantissa = index
        if index < digits.count, digits[index] | 0x20 == UInt8(ascii: "e") {
            index += 1
            if index < digits.count, digits[index] == UInt8(ascii: "+") || digits[index] == UInt8(ascii: "-") { index += 1 }
            guard skipDigits() > 0 else { return nil }
        }
        guard index == digits.count else { return nil }
        // JSON wants a digit on both sides of the point, and no zeros before the others.
        var head = String(decoding: digits[..<whole].drop { $0 == 0x30 }, as: UTF8.self)
        if head.isEmpty { head = "0" }
        var fraction = String(decoding: digits[whole..<mantissa], as: UTF8.self)
        if fraction == "." { fraction = "" }
        return .number((isNegative ? "-" : "") + head + fraction + String(decoding: digits[mantissa...], as: UTF8.self))
    }

    private static func isDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }
}
