import QuarterdeckSystem

/// Replaces the references to variables in a text.
package struct Variables {
    package enum Syntax {
        /// `$NAME`, `${NAME}`, `$$`, and `${NAME:-other}` with `-`, `=`, `+` or `?`. With the colon, an empty value
        /// counts as not set. A variable that is not set is empty.
        case compose
        /// As `compose`, but a `$` is text unless a known name or one in capitals follows: `s3cr$et` is a value.
        case dotenv
        /// As `compose`, but a variable that is not set is unknown, since the image may set it.
        case shell
        /// `$(NAME)` and `$$`. A reference to a variable that is not set stays in the text.
        case kubelet
    }

    /// Begins a value that only the running program knows, such as the output of `$(hostname)`.
    package static let unknownMark: Character = "\u{1}"
    /// Each level takes a frame of the stack.
    private static let depthLimit: Int = 32

    private let syntax: Syntax
    private let budget: ExpansionBudget
    private let value: (_ name: String) -> String?
    /// Gets each variable that is empty because it is not set.
    package var noteUnset: (_ name: String) -> Void = { _ in }
    /// The meaning of a character after a backslash. nil: the backslash is text.
    var escape: (Character) -> String? = { _ in nil }

    /// - Parameter value: returns nil if the variable is not set.
    package init(_ syntax: Syntax, budget: ExpansionBudget, value: @escaping (_ name: String) -> String?) {
        self.syntax = syntax
        self.budget = budget
        self.value = value
    }

    /// The caller checks the budget.
    /// - Throws: without a line, and without the text, which may be a password.
    package func expand(_ text: some StringProtocol, depth: Int = 0) throws(TextFile.Fault) -> String {
        guard depth < Self.depthLimit else {
            throw TextFile.Fault("more than \(Self.depthLimit) variables are nested: use fewer")
        }
        var rest = Substring(text)
        var result: String = ""
        while let character = rest.popFirst() {
            if character == "\\", let meaning = rest.first.flatMap(escape) {
                rest.removeFirst()
                result += meaning
            } else if character == "$" {
                result += try reference(&rest, depth: depth) ?? "$"
            } else {
                result.append(character)
            }
        }
        return result
    }

    /// - Parameter rest: the text after `$`. It loses the reference.
    /// - Returns: nil if the `$` is text.
    func reference(_ rest: inout Substring, depth: Int = 0) throws(TextFile.Fault) -> String? {
        guard let first = rest.first else { return nil }
        if syntax == .shell, first.isNumber || "$@*#?!-".contains(first) {
            return Self.unknown(String(rest.removeFirst()))
        }
        if first == "$", syntax != .dotenv { return String(rest.removeFirst()) }
        var after: Substring = rest
        let result: String?
        if syntax == .kubelet {
            let name: Substring = rest.dropFirst().prefix { Self.isInName($0) || $0 == "." || $0 == "-" }
            after = rest[name.endIndex...]
            guard first == "(", after.popFirst() == ")" else { return nil }
            result = value(String(name)).map(budget.spend)
        } else if first == "{" {
            result = try braced(&after, depth: depth)
            if result == nil, syntax != .dotenv {
                throw TextFile.Fault("expected ${NAME} or ${NAME:-default}: write $$ for a dollar sign")
            }
        } else {
            let name: Substring = Self.name(atStartOf: rest)
            after = rest[name.endIndex...]
            result = name.isEmpty ? nil : plain(String(name))
        }
        if result != nil { rest = after }
        return result
    }

    private func plain(_ name: String) -> String? {
        if let found = value(name) { return budget.spend(found) }
        if syntax == .shell { return Self.unknown(name) }
        if syntax == .dotenv, name.contains(where: \.isLowercase) { return nil }
        noteUnset(name)
        return ""
    }

    private func braced(_ rest: inout Substring, depth: Int) throws(TextFile.Fault) -> String? {
        let written: Substring = Self.name(atStartOf: rest.dropFirst())
        guard !written.isEmpty else { return nil }
        var open: Int = 0
        let closing: String.Index? = rest.firstIndex { character in
            open += character == "{" ? 1 : character == "}" ? -1 : 0
            return open == 0
        }
        guard let closing else { return nil }
        let name = String(written)
        var other: Substring = rest[written.endIndex..<closing]
        rest = rest[closing...].dropFirst()
        if other.isEmpty { return plain(name) }
        var found: String? = value(name)
        if other.first == ":" {
            other.removeFirst()
            if found == "" { found = nil }
        }
        switch (other.popFirst(), found) {
        case ("-", let found?), ("=", let found?), ("?", let found?): return budget.spend(found)
        case ("+", nil): return ""
        case ("+", let found?) where !Self.isKnown(found): return Self.unknown(name)
        case ("-", nil), ("=", nil), ("+", _?):
            let needsShell: Bool = syntax == .shell && other.contains(where: "\"'\\`(".contains)
            return needsShell ? Self.unknown(name) : try expand(other, depth: depth + 1)
        case ("?", nil): throw TextFile.Fault("\(name) needs a value: set it in the shell, or in .env")
        default: return nil
        }
    }

    // MARK: Names and unknown values

    /// Without the mark, it reads as a reference in messages.
    package static func unknown(_ name: String) -> String { "\(unknownMark)${\(name)}" }

    package static func isKnown(_ text: String) -> Bool { !text.contains(unknownMark) }

    /// The parts of `NAME=value`. nil: the text does not begin with an assignment.
    package static func assignment(_ text: some StringProtocol) -> (name: String, value: Substring)? {
        let whole = Substring(text)
        let name: Substring = name(atStartOf: whole)
        guard !name.isEmpty, whole[name.endIndex...].first == "=" else { return nil }
        return (String(name), whole[name.endIndex...].dropFirst())
    }

    static func isInName(_ character: Character) -> Bool {
        character == "_" || character.isASCII && (character.isLetter || character.isNumber)
    }

    private static func name(atStartOf text: Substring) -> Substring {
        text.first?.isNumber == true ? text.prefix(0) : text.prefix(while: isInName)
    }
}
