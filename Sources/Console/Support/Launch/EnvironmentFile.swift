import QuarterdeckPlatform
import QuarterdeckSystem

/// A file of `NAME=value` lines, with or without `export`, and comments. The last line for a name wins.
package struct EnvironmentFile {
    package enum Dialect {
        /// `.env` as goreman reads it. Quoted values may have several lines, and single quotes keep all text. A comment
        /// has a blank before it, so `#ff8800` is a value. After `export`, a line may set several variables.
        case dotenv
        /// `.env` or an `env_file` as Compose reads it. A name without a value passes on an outer variable.
        case compose
        /// Compose's `format: raw`: quotes and `$` are text.
        case raw
        /// systemd's `EnvironmentFile`: `$` is text, and other lines are skipped. No text is refused.
        case systemd
        /// A file for systemd, a shell or Compose: the lines of `systemd` with the values of `dotenv`.
        case mixed

        fileprivate var isCompose: Bool { self == .compose || self == .raw }
        fileprivate var skipsLines: Bool { self == .systemd || self == .mixed }
    }

    package private(set) var variables: [String: String] = [:]
    /// Values that may not be what the person means.
    package private(set) var remarks: [TextFile.Fault] = []
    /// The line of each variable's last assignment.
    package private(set) var lines: [String: Int] = [:]
    /// For each variable, the variables in its value that are not set.
    package private(set) var unset: [String: [String]] = [:]
    /// The lines without an assignment, in a dialect that skips them.
    package private(set) var skippedLines: [Int] = []

    /// - Parameters:
    ///   - outside: the values of `$NAME` that the file does not set. In Compose's dialect they take precedence.
    ///   - earlier: the variables of earlier files. All others take precedence.
    ///   - isKnown: whether a `NAME=` in an unquoted value begins a variable. After `export`, any does.
    package init(
        _ text: String, _ dialect: Dialect = .dotenv, outside: [String: String] = [:], earlier: [String: String] = [:],
        budget: ExpansionBudget = ExpansionBudget(), isKnown: @escaping (String) -> Bool = { _ in false }
    ) throws(TextFile.Fault) {
        let whole: String = dialect.skipsLines ? Self.joinedLines(of: text).joined(separator: "\n") : text
        var reader = Reader(rest: whole[...], dialect: dialect, isKnown: isKnown)
        while let name = try reader.name() {
            let line: Int = reader.line
            var missing: [String] = []
            let value: String?
            do {
                var known = Variables(dialect.isCompose ? .compose : .dotenv, budget: budget) { [variables] word in
                    (dialect.isCompose ? outside[word] : nil) ?? variables[word] ?? outside[word] ?? earlier[word]
                }
                known.noteUnset = { missing.append($0) }
                value = try reader.value(&known) ?? outside[name]
            } catch { throw TextFile.Fault(error.reason, line: error.line ?? line) }
            try budget.check(line: line)
            guard let value else { continue }
            variables[name] = value
            lines[name] = line
            unset[name] = missing.isEmpty ? nil : missing
            if let inner = reader.swallowedName.take() {
                let remedy: String = "put it on a line of its own, or put quotes around the value"
                remarks.append(TextFile.Fault("\(inner)= is a part of the value of \(name): \(remedy)", line: line))
            }
            // A password may have such a part.
            for word in missing {
                let remedy: String = "to keep the text, write \\$\(word), or put single quotes around the value"
                remarks.append(
                    TextFile.Fault("$\(word) is not set, so \(name) has nothing in its place: \(remedy)", line: line))
            }
        }
        skippedLines = reader.skippedLines
    }

    /// The variables of a file for systemd.
    package static func systemdVariables(in text: String) -> [String: String] {
        (try? EnvironmentFile(text, .systemd))?.variables ?? [:]
    }

    /// The variables of these `.env` files, under those of the environment.
    /// - Parameter remark: gets each remark about a file, with the file's name.
    /// - Throws: one line with the file's name.
    package static func merged(
        _ paths: [String], isOptional: Bool, under environment: [String: String], remark: (String) -> Void = { _ in }
    ) throws(CommandFailure) -> [String: String] {
        var result = environment
        for path in paths {
            do throws(TextFile.Fault) {
                guard let text = try TextFile.read(path) else {
                    if isOptional { continue }
                    throw TextFile.Fault("there is no such file")
                }
                let file = try EnvironmentFile(text, outside: result)
                for found in file.remarks { remark(found.described(in: path)) }
                result.merge(file.variables) { before, _ in before }
            } catch { throw CommandFailure(description: error.described(in: path)) }
        }
        return result
    }

    /// The lines without systemd's comments and continuations, and without the dashes of a list. Their numbers stay.
    package static func joinedLines(of text: String) -> [String] {
        var lines: [String] = []
        var continued: Int?
        for raw in text.split(omittingEmptySubsequences: false, whereSeparator: { $0 == "\n" || $0 == "\r\n" }) {
            let content: String = raw.trimmed(of: "\u{FEFF}").trimmed
            let index: Int = continued ?? lines.count
            lines.append("")
            if content.hasPrefix(";") || content.hasPrefix("#") { continue }
            let part: String = continued == nil && content.hasPrefix("- ") ? item(content) : content
            continued = part.hasSuffix("\\") ? index : nil
            lines[index] += continued == nil ? part : String(part.dropLast())
        }
        return lines
    }

    /// `- "NAME=value"` becomes `NAME="value"`.
    private static func item(_ line: String) -> String {
        let text: String = line.dropFirst(2).trimmed
        guard let quote = text.first, quote == "\"" || quote == "'", let sign = text.firstIndex(of: "=")
        else { return text }
        return String(text[...sign].dropFirst()) + String(quote) + String(text[sign...].dropFirst())
    }
}

private struct Reader {
    private static let escapes: [Character: String] = ["n": "\n", "r": "\r", "t": "\t"]
    private static let composeEscapes: [Character: String] = [
        "a": "\u{7}", "b": "\u{8}", "f": "\u{c}", "v": "\u{b}", "\\": "\\", "$": "$", "\"": "\"",
    ]

    var rest: Substring
    let dialect: EnvironmentFile.Dialect
    let isKnown: (String) -> Bool
    var line: Int = 1
    var skippedLines: [Int] = []
    /// The last line that began with `export`.
    var exportLine: Int = 0
    /// A name in capitals that the last value has, with `=` behind it.
    var swallowedName: String?

    private var restOfLine: Substring { rest.prefix { $0 != "\n" } }

    @discardableResult private mutating func take(_ text: Substring) -> Substring {
        line += rest[..<text.endIndex].count { $0 == "\n" }
        rest = rest[text.endIndex...]
        return text
    }

    /// Reads up to the sign behind the next name. nil: the file has ended.
    mutating func name() throws(TextFile.Fault) -> String? {
        while let first = rest.first {
            if first == "#" || first.isWhitespace {
                take(first == "#" ? restOfLine : rest.prefix(1))
                continue
            }
            if rest.hasPrefix("export ") || rest.hasPrefix("export\t") {
                take(rest.prefix("export".count))
                exportLine = line
            }
            let head: Substring = rest.prefix { $0 != "=" && $0 != "\n" && ($0 != ":" || dialect == .systemd) }
            let hasSign: Bool = rest[head.endIndex...].first ?? "\n" != "\n"
            guard let reason = objection(to: head.trimmed, hasSign: hasSign) else { return take(head).trimmed }
            guard dialect.skipsLines else { throw TextFile.Fault(reason, line: line) }
            skippedLines.append(line)
            take(restOfLine)
        }
        return nil
    }

    private func objection(to name: String, hasSign: Bool) -> String? {
        if dialect.isCompose {
            return name.allSatisfy { $0.isLetter || $0.isNumber || "_.-[]".contains($0) } ? nil : "expected NAME=value"
        }
        guard hasSign else { return "no NAME=value" }
        let isName: Bool = name.first?.isNumber == false && name.allSatisfy { Variables.isInName($0) || $0 == "." }
        return isName ? nil : "\"\(name)\" is no name of a variable"
    }

    /// nil: the line has only a name.
    mutating func value(_ known: inout Variables) throws(TextFile.Fault) -> String? {
        guard !restOfLine.isEmpty else { return nil }
        take(rest.prefix(1))
        if dialect == .raw { return String(take(restOfLine)) }
        if dialect == .systemd {
            let text: String = take(restOfLine).trimmed
            let isQuoted: Bool = text.count > 1 && ["\"", "'"].contains(text.first) && text.first == text.last
            return isQuoted ? String(text.dropFirst().dropLast()) : text
        }
        let start: Substring = restOfLine.drop(while: \.isWhitespace)
        guard let quote = start.first, quote == "'" || quote == "\"" else {
            if dialect != .compose { known.escape = { $0 == "$" ? "$" : nil } }
            return try known.expand(unquoted(dialect == .compose ? start : restOfLine))
        }
        take(start.prefix(1))
        let text: Substring = try quoted(by: quote)
        if quote == "'" { return dialect == .compose ? String(text).replacing("\\'", with: "'") : String(text) }
        known.escape = { [dialect] in Self.escapes[$0] ?? (dialect == .compose ? Self.composeEscapes[$0] : String($0)) }
        return try known.expand(text)
    }

    private mutating func unquoted(_ whole: Substring) -> String {
        let blank: String.Index? = whole.indices.first { index in
            whole[index...].hasPrefix(" #") || dialect != .compose && whole[index...].hasPrefix("\t#")
        }
        let text: Substring = whole[..<(blank ?? whole.endIndex)]
        let next = dialect == .compose ? nil : nextAssignment(in: text)
        take(whole[..<(next?.start ?? whole.endIndex)])
        return text[..<(next?.end ?? text.endIndex)].trimmed
    }

    /// Reads the text after an opening quote, and the rest of its line.
    private mutating func quoted(by quote: Character) throws(TextFile.Fault) -> Substring {
        var isEscaped: Bool = false
        let text: Substring = rest.prefix { character in
            defer { isEscaped = !isEscaped && character == "\\" && (quote == "\"" || dialect == .compose) }
            return isEscaped || character != quote
        }
        guard text.endIndex < rest.endIndex else {
            throw TextFile.Fault("a quoted value that does not end: add the closing quote", line: line)
        }
        take(rest[...text.endIndex])
        guard dialect != .compose else { return text }
        if let next = nextAssignment(in: restOfLine), next.end == rest.startIndex {
            take(rest[..<next.start])
        } else if take(restOfLine).trimmed.first ?? "#" != "#" {
            throw TextFile.Fault("text behind a quoted value", line: line)
        }
        return text
    }

    /// Finds a further assignment on the line, as a shell has it: `A=1 B=2` or `A=1; export B=2`.
    /// - Returns: the end of the value before it, and its own start.
    private mutating func nextAssignment(in text: Substring) -> (end: String.Index, start: String.Index)? {
        var quote: Character?
        for end in text.indices {
            if text[end] == quote || quote == nil && "'\"".contains(text[end]) {
                quote = quote == nil ? text[end] : nil
            }
            let next: Substring = text[end...].drop { $0 == ";" || $0.isWhitespace }.trimmingPrefix("&& ")
            let assignment: Substring = next.trimmingPrefix("export ")
            guard quote == nil, next.startIndex > end, let name = Variables.assignment(assignment)?.name else {
                continue
            }
            // `host=a;port=1` is one value.
            if text[end..<assignment.startIndex] == ";", !isKnown(name) { continue }
            if exportLine == line || next.hasPrefix("export ") || isKnown(name) {
                return (end: end, start: next.startIndex)
            }
            if !name.contains(where: \.isLowercase) { swallowedName = swallowedName ?? name }
        }
        return nil
    }
}
