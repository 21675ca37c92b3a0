import Base
import QuarterdeckModel

/// The parser of all filters.
extension Filter {
    private struct Refusal: Error {
        let reason: String

        init(_ reason: String) { self.reason = reason }
    }

    private static let kinds: KeyValuePairs<String, Set<ChangeKind>> = [
        "put": [.created, .changed, .unchanged, .newLease], "new": [.created], "changed": [.changed, .newLease],
        "same": [.unchanged], "del": [.deleted, .expired], "delete": [.deleted, .expired], "expired": [.expired],
    ]

    /// A word with a mistake is left out, and the others apply.
    package init(_ text: String, for facts: Facts) {
        self.init()
        (self.text, self.facts) = (text, facts)
        // A search reads values only if it is asked to. `=connection refused` asks for both words.
        var scope: Scope = facts.contains(.changes) ? .all : .names
        var hasValueWord = false
        for (index, word) in Self.words(of: text).enumerated() {
            do {
                if index == 0, word.first == ">", facts.contains(.sizes) {
                    sizePrefix = try KeyNotation.read(String(word.dropFirst()), isPart: true)
                    continue
                }
                if facts.contains(.deletions), ["is:del", "is:delete", "is:deleted"].contains(word.lowercased()) {
                    guard sizePrefix == nil else { throw Refusal("deleted keys have no order by size") }
                    listsDeleted = true
                    continue
                }
                guard word.count(where: { $0 == "\"" }) % 2 == 0 else { throw Refusal("the closing quote is missing") }
                let isNegated = word.first == "!"
                var parsed = try path(word) ?? test(word.dropFirst(isNegated ? 1 : 0), scope)
                // A pattern selects the same keys in every list, whatever their values are.
                if case .text(let wildcard, .all) = parsed, wildcard.glob != nil, !hasValueWord {
                    parsed = .text(wildcard, .names)
                }
                terms.append(Term(word: String(word), test: parsed, isNegated: isNegated))
                if word.first == "=" { (scope, hasValueWord) = (.all, true) }
            } catch {
                mistake = mistake ?? Mistake(word: String(word), reason: (error as? Refusal)?.reason ?? "\(error)")
            }
        }
    }

    /// The conditions of a search, without its ranking.
    package init(_ pattern: KeyPattern) throws {
        self.init(pattern.filter, for: .search)
        if let mistake { throw mistake }
    }

    /// A key as a word of a filter, or as its end.
    package static func word(_ key: some Collection<UInt8>) -> String {
        KeyNotation.write(key).replacing(" ", with: #"\x20"#).replacing("*", with: #"\x2a"#)
            .replacing("\"", with: #"\x22"#).replacing("^", with: #"\x5e"#).replacing("$", with: #"\x24"#)
            .replacing("…", with: #"\xe2\x80\xa6"#)
    }

    /// A text that selects the keys with this prefix, or with `isWhole` only this key.
    package static func text(selecting key: Key, isWhole: Bool) -> String {
        guard !key.bytes.isEmpty else { return "" }
        return (key.hasPrefix(Key("/")) ? "" : "^") + word(key.bytes) + (isWhole ? "$" : "")
    }

    /// The start of a key at the end of a text, for completion. nil: the last word is something else.
    package static func path(endingIn text: String, separator: UInt8) -> String? {
        guard text.last != " ", var word = words(of: text).last else { return nil }
        for label in ["!", ">", "key:"] where word.hasPrefix(label) { word.removeFirst(label.count) }
        guard word.utf8.contains(separator), let first = word.first, !"=~.\"".contains(first) else { return nil }
        return word.contains("*") ? nil : String(word)
    }

    /// Blanks separate words, except between quotes and after the name of a field, as in `="status": 0`.
    private static func words(of text: String) -> [Substring] {
        var (isQuoted, first, last) = (false, Character?.none, Character(" "))
        return text.split { character in
            if character == "\"" { isQuoted.toggle() }
            let isEnd = character == " " && !isQuoted && !(first == "=" && (last == ":" || last == ","))
            first = isEnd ? nil : first ?? (character == "!" ? nil : character)
            last = character
            return isEnd
        }
    }

    private static func unquoted(_ text: Substring) -> Substring {
        let isQuoted = text.first == "\"" && text.last == "\"" && text.count { $0 == "\"" } == 2
        return isQuoted ? text.dropFirst().dropLast() : text
    }

    private func require(_ fact: Facts, _ what: String) throws {
        if !facts.contains(fact) { throw Refusal("this list has no \(what); quotes search for the text") }
    }

    /// A word that begins with `/` begins with the key. After `!` it is a text, and excludes it at any place.
    private func path(_ word: Substring) -> Test? {
        let text = Self.unquoted(word)
        guard facts.contains(.keys), text.first == "/" || text.hasPrefix(#"\x2f"#) || text.hasPrefix(#"\x2F"#) else {
            return nil
        }
        return .text(Wildcard(String(text), isQuoted: text.count < word.count, isPath: true), .names)
    }

    /// `leased`, `lease=ID`, `size>1k` or `key</jobs/5`, after `is:`. nil: it is another word.
    private func property(_ word: Substring) throws -> Test? {
        let word = word == "leased" ? "lease!=0" : word
        guard let name = ["lease", "size", "key"].first(where: word.hasPrefix) else { return nil }
        var rest = word.dropFirst(name.count)
        guard let relation = Relation(takingFrom: &rest), !Self.unquoted(rest).isEmpty else {
            throw Refusal("write is:leased, is:lease=ID, is:size>1k or is:key</jobs/5")
        }
        switch name {
        case "lease":
            try require(.leases, "leases")
            guard let id = UInt64(rest.trimmingPrefix("0x"), radix: 16), relation.allowsLess == relation.allowsGreater
            else { throw Refusal("write is:lease=ID, with the hexadecimal ID") }
            return .lease(relation, LeaseID(Int64(bitPattern: id)))
        case "size":
            try require(.values, "values")
            guard let size = Written.size(rest) else { throw Refusal("write a size as 500, 10k or 1.5MB") }
            return .size(relation, bytes: size.bytes)
        default:
            try require(.keys, "keys")
            return .name(relation, Key(try KeyNotation.read(String(Self.unquoted(rest)), isPart: true)))
        }
    }

    /// - Parameter scope: the place of a word without a label.
    private func test(_ word: Substring, _ scope: Scope) throws -> Test {
        func after(_ labels: String...) -> Substring? {
            labels.first { word.hasPrefix($0) }.map { word.dropFirst($0.count) }
        }
        // Without changes, `.json` is a text.
        if word.first == "." || word.hasPrefix("old."),
            facts.contains(.changes) || word.contains(where: "=<>~".contains)
        {
            let isOld = word.first != "."
            try require(isOld ? .changes : .values, isOld ? "old values" : "fields")
            return try Self.field(word.dropFirst(isOld ? 3 : 0), isOld: isOld)
        }
        if word.first == "<" || word.first == ">" || word == "=" || word == "==" {
            try require(.values, "values")
            throw Refusal("a condition has no blanks, as in .lag>100")
        }
        if let property = try after("is:").flatMap(property) { return property }
        if let name = after("is:", "kind:") {
            if facts.contains(.deletions) { throw Refusal("this list has no changes; is:del lists the deleted keys") }
            try require(.kinds, "changes")
            if name == "txn" {
                try require(.changes, "transactions")
                return .transaction
            }
            guard let known = Self.kinds.first(where: { $0.key == name.lowercased() }) else {
                throw Refusal("the kinds are put, new, changed, same, del, expired and txn")
            }
            if known.key == "same" || known.key == "expired" { try require(.changes, "events") }
            return .kinds(known.value, orKey: nil)
        }
        if let name = after("by:", "writer:").map(Self.unquoted) {
            guard !name.isEmpty else { throw Refusal("the name of a program or a user is missing") }
            try require(.changes, "writers")
            guard facts.contains(.writers) else { throw Refusal("this cluster does not report who wrote a key") }
            return .writer(TextSearch(Array(name.utf8)))
        }
        if facts.contains(.changes), word == "put" || word == "del",
            let known = Self.kinds.first(where: { $0.key == word })
        {
            return .kinds(known.value, orKey: TextSearch(Array(word.utf8)))
        }
        if let rest = after("key:") {
            try require(.keys, "keys")
            return try Self.search(rest, .names)
        }
        guard let rest = after("=") else { return try Self.search(word, scope) }
        try require(.values, "values")
        return try Self.search(rest, .values)
    }

    private static func search(_ word: Substring, _ scope: Scope) throws -> Test {
        let isExpression = word.first == "~"
        let text = unquoted(word.dropFirst(isExpression ? 1 : 0))
        guard !text.isEmpty else { throw Refusal("a text is missing after it") }
        if isExpression { return .expression(try RegularExpression(Array(text.utf8)), scope) }
        return .text(Wildcard(String(text), isQuoted: text.count < word.count, isPath: false), scope)
    }

    private static func field(_ word: Substring, isOld: Bool) throws -> Test {
        var rest = word
        guard let path = DocumentPath(takingFrom: &rest) else {
            throw Refusal(#"write a field as .spec.ports[0].name or .labels["a.b"]"#)
        }
        if rest.isEmpty {
            if isOld { throw Refusal("a condition is missing, as in old.role=primary") }
            return .changed(path)
        }
        guard let sign = ["==", "!=", ">=", "<=", "=~", "=", ">", "<", "~"].first(where: rest.hasPrefix) else {
            throw Refusal("the comparisons are = != < <= > >= and ~")
        }
        rest.removeFirst(sign.count)
        guard !rest.isEmpty else { throw Refusal("a value is missing after \(sign)") }
        let text = Array(unquoted(rest).utf8)
        func order(_ signs: Int...) throws -> FieldCondition {
            guard FieldCondition.number(text) != nil else { throw Refusal("\(sign) needs a number") }
            return .order(text, signs: signs)
        }
        let condition: FieldCondition =
            switch sign {
            case "=", "==": .equal(text)
            case "!=": .different(text)
            case "<": try order(-1)
            case "<=": try order(-1, 0)
            case ">": try order(1)
            case ">=": try order(0, 1)
            default: .expression(try RegularExpression(text))
            }
        return .field(path, isOld: isOld, condition)
    }
}
