import QuarterdeckPlatform
import QuarterdeckSystem

/// Variables in a `.env` file, as goreman reads it: `NAME=value`, with `export` before it or not, and comments. In double quotes `\n` and the like mean
/// what they do elsewhere; there and without quotes `$NAME` stands for a value; single quotes leave all as it is. Quoted values may have several lines.
/// A comment has a blank before it, and a `$` that begins no known name stays: `#ff8800` and `s3cr$et` are values.
package struct EnvironmentFile: Hashable, Sendable {
    package private(set) var variables: [String: String] = [:]
    /// Values that may not be what the person means.
    package private(set) var remarks: [TextFile.Fault] = []
    /// The line of each variable's last assignment.
    package private(set) var lines: [String: Int] = [:]
    /// The variables whose values refer to a variable that is not set.
    package private(set) var incomplete: Set<String> = []
    /// The lines without an assignment. Only with `isLenient`.
    package private(set) var skippedLines: [Int] = []

    /// - Parameter outside: what `$NAME` stands for where the file does not say it.
    /// - Parameter isLenient: skips other lines, as systemd does, and reads `${NAME:-default}`, as Compose does.
    /// - Parameter isKnown: whether a `NAME=` in an unquoted value begins a variable. After `export`, any does.
    package init(
        _ text: String, outside: [String: String] = [:], isLenient: Bool = false,
        isKnown: @escaping (String) -> Bool = { _ in false }
    ) throws(TextFile.Fault) {
        var reader = Reader(rest: Substring(text), isLenient: isLenient, isKnown: isKnown)
        let budget = ExpansionBudget()
        while let name = try reader.name() {
            let line = reader.line
            var unset: [String] = []
            let value = try reader.value { [variables] word, hasDefault in
                let value = variables[word] ?? outside[word]
                if value == nil, !hasDefault { unset.append(word) }
                return value.map(budget.spend)
            }
            try budget.check(line: line)
            variables[name] = value
            lines[name] = line
            if let inner = reader.swallowedName.take() {
                let remedy = "put it on a line of its own, or put quotes around the value"
                remarks.append(TextFile.Fault("\(inner)= is a part of the value of \(name): \(remedy)", line: line))
            }
            if unset.allSatisfy(Reader.isText) { incomplete.remove(name) } else { incomplete.insert(name) }
            // A password may have such a part.
            for word in unset where !Reader.isText(word) {
                let remedy = "to keep the text, write \\$\(word), or put single quotes around the value"
                remarks.append(TextFile.Fault("$\(word) is not set, so \(name) has nothing in its place: \(remedy)", line: line))
            }
        }
        skippedLines = reader.skippedLines
    }

    /// The variables of all these files, under those that are there already. One that is missing counts only where it was asked for.
    /// - Parameter remark: gets each remark about a file, with the file's name.
    /// - Throws: with the file's name; one line.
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

    private struct Reader {
        /// The value of a variable. nil: it is not set.
        typealias Lookup = (_ name: String, _ hasDefault: Bool) -> String?

        var rest: Substring
        let isLenient: Bool
        let isKnown: (String) -> Bool
        var line = 1
        var skippedLines: [Int] = []
        /// The last line that began with `export`.
        var exportLine = 0
        /// A name in capitals that the last value has, with `=` behind it.
        var swallowedName: String?

        private func fault(_ reason: String) -> TextFile.Fault { TextFile.Fault(reason, line: line) }

        /// Whether a name that no variable has is a part of the text: names of variables are written in capitals.
        static func isText(_ name: String) -> Bool { name.contains(where: \.isLowercase) }

        private mutating func next() -> Character? {
            guard let character = rest.popFirst() else { return nil }
            if character == "\n" { line += 1 }
            return character
        }

        private mutating func skipLine() { while let character = next(), character != "\n" {} }

        /// The next variable's, up to the sign behind it; nil at the end.
        mutating func name() throws(TextFile.Fault) -> String? {
            while true {
                do { return try nextName() } catch {
                    guard isLenient else { throw error }
                    skippedLines.append(line)
                    skipLine()
                }
            }
        }

        private mutating func nextName() throws(TextFile.Fault) -> String? {
            while let first = rest.first {
                if first == "#" { skipLine() } else if first.isWhitespace { _ = next() } else { break }
            }
            guard !rest.isEmpty else { return nil }
            var head = rest.prefix { $0 != "\n" }
            if head.hasPrefix("export"), head.dropFirst(6).first?.isWhitespace == true {
                head = head.dropFirst(6)
                exportLine = line
            }
            guard let sign = head.firstIndex(where: { $0 == "=" || $0 == ":" }) else { throw fault("no NAME=value") }
            let name = head[..<sign].trimmed
            guard let first = name.first, !first.isNumber, name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_" || $0 == ".") }) else {
                throw fault("\"\(name)\" is no name of a variable")
            }
            rest = rest[head.index(after: sign)...]
            return name
        }

        mutating func value(_ known: Lookup) throws(TextFile.Fault) -> String {
            let afterSign = rest.startIndex
            var isBehindBlank = false
            while let first = rest.first, first != "\n", first.isWhitespace {
                _ = next()
                isBehindBlank = true
            }
            let value: String
            switch rest.first {
            case "'": value = try quoted("'") { _, _ in nil }
            case "\"": value = try quoted("\"", known)
            default:
                // A comment has a blank before it.
                let whole = rest.prefix { $0 != "\n" }
                var end = whole.startIndex
                while end < whole.endIndex, whole[end] != "#" || !isBehindBlank {
                    isBehindBlank = whole[end].isWhitespace
                    end = whole.index(after: end)
                }
                let next = nextAssignment(in: rest.base[afterSign..<end])
                value = expanded(rest.base[afterSign..<(next?.end ?? end)].trimmed, known)
                rest = rest.base[(next?.start ?? whole.endIndex)...]
                return value
            }
            if let next = nextAssignment(in: rest.prefix { $0 != "\n" }), next.end == rest.startIndex {
                rest = rest[next.start...]
                return value
            }
            let behind = rest.prefix { $0 != "\n" }.trimmed
            guard behind.isEmpty || behind.hasPrefix("#") else { throw fault("text behind a quoted value") }
            skipLine()
            return value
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
                guard quote == nil, next.startIndex > end else { continue }
                let assignment: Substring = next.trimmingPrefix("export ")
                let name = String(assignment.prefix { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") })
                guard name.first?.isNumber == false, assignment.dropFirst(name.count).first == "=" else { continue }
                // `host=a;port=1` is one value.
                if text[end..<assignment.startIndex] == ";", !isKnown(name) { continue }
                if exportLine == line || next.hasPrefix("export ") || isKnown(name) {
                    return (end: end, start: next.startIndex)
                }
                if !Self.isText(name) { swallowedName = swallowedName ?? name }
            }
            return nil
        }

        /// - Parameter known: nil for what stays as it is.
        private mutating func quoted(_ quote: Character, _ known: Lookup) throws(TextFile.Fault) -> String {
            let start = line
            _ = next()
            var value = ""
            while let character = next() {
                if character == quote { return value }
                guard quote == "\"" else {
                    value.append(character)
                    continue
                }
                switch character {
                case "\\":
                    guard let escaped = next() else { break }
                    value += ["n": "\n", "r": "\r", "t": "\t"][escaped] ?? String(escaped)
                case "$": value += variable(known)
                default: value.append(character)
                }
            }
            throw TextFile.Fault("a quoted value that does not end", line: start)
        }

        private func expanded(_ text: String, _ known: Lookup) -> String {
            var reader = Reader(rest: text[...], isLenient: isLenient, isKnown: isKnown)
            var value = ""
            while let character = reader.next() {
                if character == "\\", reader.rest.first == "$" {
                    value.append(reader.next()!)
                } else if character == "$" {
                    value += reader.variable(known)
                } else {
                    value.append(character)
                }
            }
            return value
        }

        /// Behind `$`: `NAME` or `{NAME}`. Anything else is text, and so is a name that no variable has, unless it is written like one: `$UNSET` is empty.
        private mutating func variable(_ known: Lookup) -> String {
            let isBraced = rest.first == "{"
            let name = rest.dropFirst(isBraced ? 1 : 0).prefix { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }
            let behind = rest[name.endIndex...]
            if isLenient, isBraced, let sign = [":-", "-"].first(where: { behind.hasPrefix($0) }) {
                let fallback = behind.dropFirst(sign.count).prefix { $0 != "}" && $0 != "\n" }
                guard behind[fallback.endIndex...].first == "}" else { return "$" }
                rest = behind[fallback.endIndex...].dropFirst()
                let value = known(String(name), true)
                return value == "" && sign == ":-" ? String(fallback) : value ?? String(fallback)
            }
            guard let first = name.first, !first.isNumber, !isBraced || behind.first == "}" else { return "$" }
            let value = known(String(name), false)
            if value == nil, Reader.isText(String(name)) { return "$" }
            rest = isBraced ? behind.dropFirst() : behind
            return value ?? ""
        }
    }
}
