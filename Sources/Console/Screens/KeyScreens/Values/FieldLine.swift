import QuarterdeckWidgets

/// Finds the values in one line of JSON, YAML or a settings file. The text around it need not be valid.
struct FieldLine {
    private let characters: [Character]

    init(_ characters: [Character]) { self.characters = characters }

    /// The columns of the first string, number or literal that does not end before a column, or else of the last one.
    /// The quotes of a string are left out.
    func jsonValue(from column: Int) -> Range<Int>? {
        var last: Range<Int>?
        var index = 0
        while index < characters.count {
            let start = index
            if characters[index] == "\"" {
                let end = endOfString(at: start)
                index = min(end + 1, characters.count)
                if characters[index...].first(where: { !$0.isWhitespace }) == ":" { continue }
                last = start + 1..<end
            } else if Self.isSeparator(characters[index]) {
                index += 1
                continue
            } else {
                index = characters[index...].firstIndex(where: Self.isSeparator) ?? characters.count
                last = start..<index
            }
            if index >= column { break }
        }
        return last
    }

    func isInJSONString(_ column: Int) -> Bool {
        var index = 0
        while let start = characters[min(index, column)..<column].firstIndex(of: "\"") {
            let end = endOfString(at: start)
            if end >= column { return true }
            index = end + 1
        }
        return false
    }

    /// The columns of the value in `name: value` or `name = value`, without its quotes and without a comment.
    var settingValue: Range<Int>? {
        let name = characters.drop { $0.isWhitespace || $0 == "-" }.prefix { $0.isWordPart || ".-/\"'".contains($0) }
        var rest = characters[name.endIndex...].drop(while: \.isWhitespace)
        guard !name.isEmpty, let sign = rest.popFirst() else { return nil }
        // A URL has no blank after its colon, and base64 has nothing after its padding.
        let isSetting = sign == ":" ? rest.first?.isWhitespace == true : sign == "=" && rest.first ?? "=" != "="
        guard isSetting else { return nil }
        rest = rest.drop(while: \.isWhitespace)
        if rest.first == "\"" { return rest.startIndex + 1..<endOfString(at: rest.startIndex) }
        if rest.first == "'", let end = rest.dropFirst().firstIndex(of: "'") { return rest.startIndex + 1..<end }
        let comment = rest.indices.first { rest[$0] == "#" && characters[$0 - 1].isWhitespace }
        rest = rest[..<(comment ?? rest.endIndex)]
        while rest.last?.isWhitespace == true { rest.removeLast() }
        return rest.indices
    }

    /// The column of the closing quote, or the end of the line.
    private func endOfString(at start: Int) -> Int {
        var index = start + 1
        while index < characters.count, characters[index] != "\"" { index += characters[index] == "\\" ? 2 : 1 }
        return min(index, characters.count)
    }

    private static func isSeparator(_ character: Character) -> Bool {
        character.isWhitespace || "{}[],:\"".contains(character)
    }
}
