import QuarterdeckLaunch
import QuarterdeckSystem

/// Replaces the variables in a text, as Compose does: `$NAME`, `${NAME}`, `$$`, and `${NAME:-other}` with `-`, `+` or
/// `?`. With the colon, an empty value counts as not set.
struct ComposeTemplate {
    /// Each level takes a frame of the stack.
    private static let depthLimit: Int = 32

    let budget: ExpansionBudget
    /// nil: the variable is not set.
    let value: (_ name: String) -> String?
    /// The text for a variable that is not set and has no default.
    let unset: (_ name: String) -> String

    static func name(atStartOf text: Substring) -> Substring {
        guard text.first?.isNumber == false else { return text.prefix(0) }
        return text.prefix { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }
    }

    /// - Throws: without a line, and without the text, which may be a password.
    func expand(_ text: some StringProtocol, depth: Int = 0) throws(TextFile.Fault) -> String {
        guard depth < Self.depthLimit else {
            throw TextFile.Fault("more than \(Self.depthLimit) variables are nested: use fewer")
        }
        var rest = Substring(text)
        var result: String = ""
        while let character = rest.popFirst() {
            if character == "$" { result += try reference(&rest, depth: depth) } else { result.append(character) }
        }
        try budget.check(line: nil)
        return result
    }

    /// - Parameter rest: the text after `$`. It loses the reference, also after an error in its braces.
    func reference(_ rest: inout Substring, depth: Int = 0) throws(TextFile.Fault) -> String {
        if rest.first == "$" { return String(rest.removeFirst()) }
        guard rest.first == "{" else {
            let name = String(Self.name(atStartOf: rest))
            rest = rest.dropFirst(name.count)
            return name.isEmpty ? "$" : budget.spend(value(name) ?? unset(name))
        }
        var open: Int = 0
        let closing: String.Index? = rest.firstIndex { character in
            if character == "{" { open += 1 }
            if character == "}" { open -= 1 }
            return open == 0
        }
        guard let closing else { throw Self.malformed }
        let inside: Substring = rest[..<closing].dropFirst()
        rest = rest[closing...].dropFirst()
        return try braced(inside, depth: depth)
    }

    private static var malformed: TextFile.Fault {
        TextFile.Fault("expected ${NAME} or ${NAME:-default}: write $$ for a dollar sign")
    }

    private func braced(_ inside: Substring, depth: Int) throws(TextFile.Fault) -> String {
        let name = String(Self.name(atStartOf: inside))
        guard !name.isEmpty else { throw Self.malformed }
        var other: Substring = inside.dropFirst(name.count)
        var found: String? = value(name)
        if other.isEmpty { return budget.spend(found ?? unset(name)) }
        if other.first == ":" {
            other = other.dropFirst()
            if found == "" { found = nil }
        }
        switch (other.popFirst(), found) {
        case ("-", let found?), ("?", let found?): return budget.spend(found)
        case ("-", nil), ("+", _?): return try expand(other, depth: depth + 1)
        case ("+", nil): return ""
        case ("?", nil): throw TextFile.Fault("\(name) needs a value: set it in the shell, or in .env")
        default: throw Self.malformed
        }
    }
}
