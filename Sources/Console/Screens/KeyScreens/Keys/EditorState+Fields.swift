import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckValues

/// The editing that depends on the format of the text.
extension EditorState {
    /// The text is JSON, or is meant to be. This may read the whole text.
    var isJSON: Bool {
        guard format == .text, LooseJSON.begins(text.utf8) else { return false }
        return spacing != nil || JSON.check(text.utf8) == nil
            || ValueCheck.expectsJSON(text.utf8, replacing: base?.value)
    }

    /// Why the text cannot be formatted. It reads only the start of the text, so it is cheap enough for each frame.
    var jsonObstacle: Obstacle? {
        if format == .text, LooseJSON.begins(text.utf8), !ValueCheck.beginsWithSection(text.utf8) {
            return nil
        }
        return Obstacle("this works only for JSON", text.isEmpty ? .passing : .unrelated)
    }

    private var cursorLine: FieldLine { FieldLine(text.lines[text.cursor.line]) }

    /// The columns of the value in the cursor's line. nil: the line is not a field.
    var fieldValue: Range<Int>? {
        if isJSON { return cursorLine.jsonValue(from: text.cursor.column) }
        // A single line such as `host=db port=5432` is one value.
        let hasLines = text.lines.count > 2 || text.lines.dropFirst().first?.isEmpty == false
        return format != .hex && hasLines ? cursorLine.settingValue : nil
    }

    /// Clears the field at the cursor. A second call, or one in a text that has no field there, clears all.
    /// - Returns: false for a line of JSON that has only brackets.
    mutating func clearValue() -> Bool {
        defer { cleared = [text.state, text.cursor.line] }
        if cleared == [text.state, text.cursor.line] || fieldValue == nil && !isJSON {
            text.replaceAll("")
        } else if let columns = fieldValue {
            text.clear(columns: columns)
        } else {
            return false
        }
        return true
    }

    /// Inserts a paste. In a field of JSON, several lines become one string.
    /// - Returns: true if the text was escaped.
    mutating func paste(_ pasted: String) -> Bool {
        guard isJSON, pasted.utf8.contains(0x0a) else {
            text.paste(pasted)
            return false
        }
        let isOneLine = !pasted.dropLast().contains(where: \.isNewline)
        if cursorLine.isInJSONString(text.cursor.column) {
            // A copied line often comes with its line end.
            let quoted = JSONString.quoted(isOneLine ? String(pasted.dropLast()) : pasted)
            text.paste(String(decoding: quoted.utf8.dropFirst().dropLast(), as: UTF8.self))
            return !isOneLine
        }
        let followsName = text.lines[text.cursor.line][..<text.cursor.column].last { !$0.isWhitespace } == ":"
        let needsQuotes = followsName && !isOneLine && !"{[\"".contains(pasted.first { !$0.isWhitespace } ?? "{")
        text.paste(needsQuotes ? JSONString.quoted(pasted) : pasted)
        return needsQuotes
    }

    /// Lets $EDITOR choose its colours and indentation.
    var fileExtension: String {
        if case .object = format { return "yaml" }
        if format == .hex { return "bin" }
        if isJSON { return "json" }
        let named = Self.knownExtensions.first { key.bytes.reversed().starts(with: ".\($0)".utf8.reversed()) }
        if let named { return named }
        if text.utf8.starts(with: "-----BEGIN ".utf8) { return "pem" }
        if text.utf8.starts(with: "<?xml".utf8) { return "xml" }
        return ValueCheck.beginsWithSection(text.utf8) ? "toml" : isYAML ? "yaml" : "txt"
    }

    private static let knownExtensions = [
        "json", "yaml", "yml", "toml", "ini", "conf", "properties", "env", "xml", "pem", "sh", "lua", "sql",
    ]
}
