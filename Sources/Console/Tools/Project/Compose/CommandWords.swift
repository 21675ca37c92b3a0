/// Splits a service's `command` or `entrypoint`, as Compose does if it is a text. No shell takes part: variables stay,
/// and the line ends at the first `;`, `&`, `|`, `<` or `>` outside of quotes.
enum CommandWords {
    /// nil: a quote or a parenthesis is not closed.
    static func split(_ line: String) -> [String]? {
        var words: [String] = []
        var word: String?
        /// The end of the quotes, or of a command substitution, which keeps its signs.
        var closer: Character?
        var rest: Substring = line[...]
        func append(_ character: Character) {
            if word == nil { word = "" }
            word?.append(character)
        }
        while let character = rest.popFirst() {
            if character == "\\", closer != "'" {
                guard let escaped = rest.popFirst() else { return nil }
                append(escaped == "n" ? "\n" : escaped == "t" ? "\t" : escaped)
            } else if let end = closer {
                if character != end || end == ")" || end == "`" { append(character) }
                if character == end { closer = nil }
            } else if character == "'" || character == "\"" {
                closer = character
                word = word ?? ""
            } else if character == "`" || character == "(" && word?.last == "$" {
                closer = character == "`" ? "`" : ")"
                append(character)
            } else if ";&|<>".contains(character) {
                // The number of a descriptor, as in 2>&1.
                if character == ">", word?.first?.isNumber == true { word = nil }
                break
            } else if !character.isASCII || !character.isWhitespace {
                append(character)
            } else if let whole = word.take() {
                words.append(whole)
            }
        }
        return closer == nil ? words + [word].compactMap(\.self) : nil
    }
}
