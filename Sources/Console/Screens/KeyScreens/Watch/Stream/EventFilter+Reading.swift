import QuarterdeckModel
import QuarterdeckValues

extension EventFilter {
    struct Mistake: Error, Sendable {
        var word: String
        var reason: String

        var text: String { "\(Format.fitted(Format.text(word.utf8), 30)): \(reason)" }
    }

    private struct Refusal: Error {
        let reason: String

        init(_ reason: String) { self.reason = reason }
    }

    private static let kinds: KeyValuePairs<String, Set<ChangeKind>> = [
        "put": [.created, .changed, .unchanged, .newLease], "new": [.created], "changed": [.changed, .newLease],
        "same": [.unchanged], "del": [.deleted, .expired], "delete": [.deleted, .expired], "expired": [.expired],
    ]

    /// - Parameter knowsWriters: the cluster has a ledger of its clients' calls.
    init(_ text: String, knowsWriters: Bool) throws(Mistake) {
        self.init()
        for word in try Self.words(of: text) {
            let isNegated = word.first == "!"
            do {
                let test = try Self.test(word.dropFirst(isNegated ? 1 : 0))
                if case .writer = test, !knowsWriters { throw Refusal("this cluster does not report who wrote a key") }
                terms.append(Term(test: test, isNegated: isNegated))
            } catch {
                throw Mistake(word: String(word), reason: (error as? Refusal)?.reason ?? "\(error)")
            }
        }
    }

    /// Blanks separate words, except between quotes.
    private static func words(of text: String) throws(Mistake) -> [Substring] {
        var isQuoted = false
        let words = text.split { character in
            if character == "\"" { isQuoted.toggle() }
            return character == " " && !isQuoted
        }
        guard isQuoted, let last = words.last else { return words }
        throw Mistake(word: String(last), reason: "the closing quote is missing")
    }

    private static func unquoted(_ text: Substring) -> Substring {
        let isQuoted = text.first == "\"" && text.last == "\"" && text.count { $0 == "\"" } == 2
        return isQuoted ? text.dropFirst().dropLast() : text
    }

    private static func test(_ word: Substring) throws -> Test {
        func after(_ labels: String...) -> Substring? {
            labels.first { word.hasPrefix($0) }.map { word.dropFirst($0.count) }
        }
        if word.first == "." { return try field(word, isOld: false) }
        if word.hasPrefix("old.") { return try field(word.dropFirst(3), isOld: true) }
        if word.first == "<" || word.first == ">" || word == "=" || word == "==" {
            throw Refusal("a condition has no blanks, as in .lag>100")
        }
        if let name = after("is:", "kind:") {
            if name == "txn" { return .transaction }
            guard let known = kinds.first(where: { $0.key == name.lowercased() }) else {
                throw Refusal("the kinds are put, new, changed, same, del, expired and txn")
            }
            return .kinds(known.value, orKey: nil)
        }
        if let name = after("by:", "writer:").map(unquoted) {
            guard !name.isEmpty else { throw Refusal("the name of a program or a user is missing") }
            return .writer(TextSearch(Array(name.utf8)))
        }
        if word == "put" || word == "del", let known = kinds.first(where: { $0.key == word }) {
            return .kinds(known.value, orKey: TextSearch(Array(word.utf8)))
        }
        if let rest = after("key:") { return try search(rest, .key) }
        return try after("=").map { try search($0, .values) } ?? search(word, .all)
    }

    private static func search(_ word: Substring, _ scope: Scope) throws -> Test {
        let isExpression = word.first == "~"
        let text = unquoted(word.dropFirst(isExpression ? 1 : 0))
        guard !text.isEmpty else { throw Refusal("a text is missing after it") }
        let bytes = Array(text.utf8)
        if isExpression { return .expression(try RegularExpression(bytes), scope) }
        let key = (try? KeyNotation.read(String(text), isPart: true)) ?? bytes
        return .text(key: TextSearch(key), value: TextSearch(bytes), SearchedForms(for: bytes), scope)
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
