import QuarterdeckPlatform
import QuarterdeckSystem

/// `.env` or an `env_file`, in Compose's dialect. It differs from `EnvironmentFile` in quotes, escapes and `$`.
struct ComposeVariableFile {
    struct Assignment {
        var name: String
        var line: Int
        /// In the notation of `ComposeTemplate`. nil: the line has only the name, which passes on an outer variable.
        var template: String?
    }

    private static let escapes: [Character: String] = [
        "a": "\u{7}", "b": "\u{8}", "f": "\u{c}", "n": "\n", "r": "\r", "t": "\t", "v": "\u{b}", "\\": "\\", "$": "$$",
    ]

    private var rest: Substring
    private var line: Int = 1
    /// `format: raw`: quotes and `$` are text.
    private let isRaw: Bool

    init(_ text: String, isRaw: Bool) {
        rest = text[...]
        self.isRaw = isRaw
    }

    /// nil: the file has ended.
    mutating func next() throws(TextFile.Fault) -> Assignment? {
        while let first = rest.first, first == "#" || first.isWhitespace {
            if first == "#" { _ = restOfLine() } else { _ = pop() }
        }
        guard !rest.isEmpty else { return nil }
        if rest.hasPrefix("export ") || rest.hasPrefix("export\t") { rest = rest.dropFirst("export".count) }
        let head: Substring = rest.prefix { !"=:\n".contains($0) }
        rest = rest[head.endIndex...]
        var assignment = Assignment(name: head.trimmed, line: line)
        guard assignment.name.allSatisfy({ $0.isLetter || $0.isNumber || "_.-[]".contains($0) }) else {
            throw TextFile.Fault("expected NAME=value", line: line)
        }
        if let sign = pop(), sign != "\n" { assignment.template = try template() }
        return assignment
    }

    private mutating func template() throws(TextFile.Fault) -> String {
        if isRaw { return restOfLine().replacing("$", with: "$$") }
        rest = rest.drop { $0.isWhitespace && $0 != "\n" }
        guard let quote = rest.first, quote == "'" || quote == "\"" else {
            let text: String = restOfLine()
            return text[..<(text.firstRange(of: " #")?.lowerBound ?? text.endIndex)].trimmed
        }
        let start: Int = line
        var text: String = ""
        _ = pop()
        while let character = pop() {
            if character == quote { return quote == "'" ? text.replacing("$", with: "$$") : text }
            guard character == "\\", let escaped = pop() else {
                text.append(character)
                continue
            }
            let meaning: String? = escaped == quote ? String(quote) : quote == "\"" ? Self.escapes[escaped] : nil
            text += meaning ?? "\\\(escaped)"
        }
        throw TextFile.Fault("a quoted value does not end: add the closing quote", line: start)
    }

    private mutating func pop() -> Character? {
        if rest.first == "\n" { line += 1 }
        return rest.popFirst()
    }

    private mutating func restOfLine() -> String {
        let text: Substring = rest.prefix { $0 != "\n" }
        rest = rest[text.endIndex...]
        return String(text)
    }
}
