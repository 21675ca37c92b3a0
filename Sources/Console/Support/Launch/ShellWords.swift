/// Reads words with a shell's quotes, escapes and substitutions. It never runs a command: its output is unknown.
package struct ShellWords {
    var rest: Substring
    /// False after a quote or a substitution without an end.
    private var isComplete: Bool = true

    init(_ text: String) { rest = text[...] }

    /// Splits a line that no shell runs, as Compose and systemd do.
    /// - Parameters:
    ///   - variables: nil: references stay as they are, and a backslash works as in C.
    ///   - operators: the line ends at the first of these outside of quotes.
    /// - Returns: nil if a quote or a substitution is not closed.
    package static func split(_ line: String, variables: Variables? = nil, operators: String = "") -> [String]? {
        var reader = ShellWords(line)
        var words: [String] = []
        while let character = reader.rest.first, !operators.contains(character) {
            if isBlank(character) {
                reader.rest.removeFirst()
            } else if operators.contains(">"), reader.isAtRedirection {
                break
            } else {
                words += reader.fields(variables: variables, operators: operators, splits: true)
            }
        }
        return reader.isComplete ? words : nil
    }

    static func isBlank(_ character: Character) -> Bool { character.isASCII && character.isWhitespace }

    /// A redirection may begin with the number of a descriptor, as in `2>&1`.
    var isAtRedirection: Bool { rest.drop(while: \.isNumber).first.map("<>".contains) == true }

    /// Reads one word.
    /// - Parameter splits: blanks in a variable outside of quotes make several words of it.
    mutating func fields(variables: Variables?, operators: String, splits: Bool) -> [String] {
        var fields: [String] = []
        var field: String?
        var quote: Character?
        func append(_ text: String) { field = (field.take() ?? "") + text }
        while let character = rest.first, quote != nil || !Self.isBlank(character) && !operators.contains(character) {
            if character == quote || quote == nil && (character == "'" || character == "\"") {
                quote = quote == nil ? character : nil
                rest.removeFirst()
                append("")
            } else if character == "\\", quote != "'" {
                if let text = escape(isQuoted: quote != nil, asInC: variables == nil) { append(text) }
            } else if !"$`".contains(character) || quote == "'" || quote != nil && variables == nil {
                append(String(rest.removeFirst()))
            } else if quote != nil || !splits || variables == nil {
                append(substitution(variables))
            } else {
                for part in substitution(variables) {
                    if !Self.isBlank(part) {
                        append(String(part))
                    } else if let whole = field.take() {
                        fields.append(whole)
                    }
                }
            }
        }
        if quote != nil { isComplete = false }
        return fields + [field].compactMap(\.self)
    }

    /// nil: the backslash continues the line.
    private mutating func escape(isQuoted: Bool, asInC: Bool) -> String? {
        rest.removeFirst()
        guard let character = rest.popFirst() else { return "\\" }
        if asInC { return character == "n" ? "\n" : character == "t" ? "\t" : String(character) }
        if character.isNewline { return nil }
        return !isQuoted || "\"\\$`".contains(character) ? String(character) : "\\\(character)"
    }

    /// Reads a reference or a command substitution.
    private mutating func substitution(_ variables: Variables?) -> String {
        let start: Substring = rest
        if rest.removeFirst() == "`" {
            skip(through: "`")
        } else if rest.first == "(" {
            rest.removeFirst()
            skip(through: ")", nesting: "(")
        } else {
            guard let variables else { return "$" }
            do { return try variables.reference(&rest) ?? "$" } catch {
                // The braces have a form that only a shell can evaluate, such as ${NAME##*-}.
                rest.removeFirst()
                skip(through: "}", nesting: "{")
            }
        }
        return variables == nil ? String(start[..<rest.startIndex]) : Variables.unknown("output")
    }

    private mutating func skip(through closer: Character, nesting opener: Character? = nil) {
        var level: Int = 1
        var quote: Character?
        while level > 0, let character = rest.popFirst() {
            if character == "\\", quote != "'" {
                rest = rest.dropFirst()
            } else if character == quote || quote == nil && (character == "'" || character == "\"") {
                quote = quote == nil ? character : nil
            } else if quote == nil {
                level += character == opener ? 1 : character == closer ? -1 : 0
            }
        }
        if level > 0 { isComplete = false }
    }
}
