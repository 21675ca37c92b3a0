import QuarterdeckLaunch
import QuarterdeckPlatform
import QuarterdeckSystem

/// Lists the commands of a container's shell script, without running any. It follows plain assignments.
struct ShellScript {
    /// Stands for text that only the running shell knows, such as `$(hostname)`.
    static let unknown: Character = "\u{1}"

    private static let openers: Set<String> = ["if", "case", "for", "while", "until"]
    private static let closers: Set<String> = ["fi", "esac", "done"]
    private static let fillers: Set<String> = ["then", "else", "elif", "do", "{", "}", "!"]

    private var rest: Substring
    private let budget: ExpansionBudget
    private var variables: [String: String]
    /// The variables that a command gets.
    private var exported: Set<String>
    /// The number of open `if`, `case` and loops.
    private var depth: Int = 0
    /// The previous command was a test, or `||` followed it.
    private var followsCondition: Bool = false
    /// The last line of a here-document that begins after this line.
    private var documentEnd: String?

    init(_ text: String, environment: [String: String], budget: ExpansionBudget) {
        rest = text[...]
        self.budget = budget
        variables = environment
        exported = Set(environment.keys)
    }

    var environment: [String: String] { variables.filter { exported.contains($0.key) } }

    /// The name and value of `NAME=value`.
    static func assignment(_ word: String) -> (name: String, value: String)? {
        let name: Substring = ComposeTemplate.name(atStartOf: word[...])
        guard !name.isEmpty, word[name.endIndex...].first == "=" else { return nil }
        return (String(name), String(word[name.endIndex...].dropFirst()))
    }

    /// The words of the next command, with the assignments before it. nil: the script has ended.
    mutating func next() -> [String]? {
        while !rest.isEmpty {
            let isConditional: Bool = followsCondition
            var words: ArraySlice<String> = command()[...]
            while let first = words.first,
                Self.openers.contains(first) || Self.closers.contains(first) || Self.fillers.contains(first)
            {
                depth += Self.openers.contains(first) ? 1 : Self.closers.contains(first) ? -1 : 0
                words = words.dropFirst()
            }
            guard let first = words.first else {
                followsCondition = followsCondition || isConditional
                continue
            }
            guard first == "export" || words.allSatisfy({ Self.assignment($0) != nil }) else { return Array(words) }
            for word in words.dropFirst(first == "export" ? 1 : 0) {
                let assignment = Self.assignment(word)
                if first == "export" { exported.insert(assignment?.name ?? word) }
                guard let assignment else { continue }
                variables[assignment.name] = depth > 0 || isConditional ? String(Self.unknown) : assignment.value
            }
        }
        return nil
    }

    /// Reads up to the next operator or line end, and drops redirections.
    private mutating func command() -> [String] {
        var words: [String] = []
        followsCondition = false
        while let character = rest.first {
            if character == "#" {
                rest = rest.drop { $0 != "\n" }
            } else if character == "<" || character == ">" {
                skipRedirection()
            } else if ";&|()\n".contains(character) {
                let isTest: Bool = ["[", "[[", "test"].contains(words.first ?? "")
                followsCondition = rest.hasPrefix("||") || rest.hasPrefix("&&") && isTest
                rest = rest.dropFirst()
                if character == "\n" { skipDocument() }
                break
            } else if character.isWhitespace || rest.hasPrefix("\\\n") {
                rest = rest.dropFirst(character == "\\" ? 2 : 1)
            } else if character.isNumber, rest.dropFirst().first == ">" {
                rest = rest.dropFirst()
            } else {
                let isAssigned: Bool = words.last.map { $0 == "export" || Self.assignment($0) != nil } ?? true
                let name: Substring = ComposeTemplate.name(atStartOf: rest)
                words += fields(splits: !(isAssigned && rest[name.endIndex...].first == "="))
            }
        }
        return words
    }

    private mutating func skipRedirection() {
        let isDocument: Bool = rest.hasPrefix("<<") && !rest.hasPrefix("<<<")
        rest = rest.drop { "<>&-".contains($0) }.drop { $0 == " " || $0 == "\t" }
        let target: String? = fields(splits: false).first
        if isDocument { documentEnd = target }
    }

    private mutating func skipDocument() {
        guard let end = documentEnd.take() else { return }
        while !rest.isEmpty {
            let line: Substring = rest.prefix { $0 != "\n" }
            rest = rest[line.endIndex...].dropFirst()
            if line.trimmed == end { return }
        }
    }

    /// Reads one word.
    /// - Parameter splits: blanks in a variable outside of quotes make several words of it.
    private mutating func fields(splits: Bool) -> [String] {
        var fields: [String] = []
        var field: String?
        var quote: Character?
        func append(_ text: some StringProtocol) {
            if field == nil { field = "" }
            field?.append(contentsOf: text)
        }
        while let character = rest.first, quote != nil || !character.isWhitespace && !";&|()<>".contains(character) {
            rest = rest.dropFirst()
            if character == quote || quote == nil && (character == "'" || character == "\"") {
                quote = quote == nil ? character : nil
                append("")
            } else if quote == "'" || !"\\$`".contains(character) {
                append(String(character))
            } else if character == "\\" {
                guard let escaped = rest.popFirst(), escaped != "\n" else { continue }
                append(quote == nil || "\"\\$`".contains(escaped) ? String(escaped) : "\\\(escaped)")
            } else if quote != nil || !splits {
                append(substitution(after: character))
            } else {
                for part in substitution(after: character) {
                    if !part.isWhitespace {
                        append(String(part))
                    } else if let whole = field.take() {
                        fields.append(whole)
                    }
                }
            }
        }
        return fields + [field].compactMap(\.self)
    }

    private mutating func substitution(after sign: Character) -> String {
        let unknown = String(Self.unknown)
        if sign == "`" {
            rest = rest.drop { $0 != "`" }.dropFirst()
            return unknown
        }
        if rest.first == "(" {
            var open: Int = 0
            repeat {
                let character: Character? = rest.popFirst()
                open += character == "(" ? 1 : character == ")" ? -1 : 0
            } while open > 0 && !rest.isEmpty
            return unknown
        }
        if let first = rest.first, first.isNumber || "$@*#?!".contains(first) {
            rest = rest.dropFirst()
            return unknown
        }
        // The image may set a variable that the file does not have.
        let template = ComposeTemplate(budget: budget, value: { [variables] in variables[$0] }) { _ in unknown }
        let start: String.Index = rest.startIndex
        if let value = try? template.reference(&rest) { return value }
        // A shell ends at a brace that is not closed.
        if rest.startIndex == start { rest = rest[rest.endIndex...] }
        return unknown
    }
}
