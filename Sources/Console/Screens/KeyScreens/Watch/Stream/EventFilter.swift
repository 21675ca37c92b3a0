import QuarterdeckModel
import QuarterdeckValues

/// The filter of a watch. An event passes if it meets every term. `docs/watch.md` has the grammar.
struct EventFilter: Sendable {
    enum Scope: Sendable { case all, key, values }

    enum Test: Sendable {
        /// A key is typed as it is drawn, so it has its own search.
        case text(key: TextSearch, value: TextSearch, SearchedForms, Scope)
        case expression(RegularExpression, Scope)
        /// The words `put` and `del` also match in a key.
        case kinds(Set<ChangeKind>, orKey: TextSearch?)
        case transaction
        case writer(TextSearch)
        case changed(DocumentPath)
        case field(DocumentPath, isOld: Bool, FieldCondition)
    }

    struct Term: Sendable {
        var test: Test
        var isNegated: Bool
    }

    var terms: [Term] = []

    /// It asks for some events, and does not only exclude others.
    var selects: Bool { terms.contains { !$0.isNegated } }
    var needsWriter: Bool { terms.contains { if case .writer = $0.test { true } else { false } } }

    /// - Parameter work: grows by the cost. One unit is about the search of one byte.
    func passes(_ change: KeptChange, in line: StreamLine, work: inout Int) -> Bool {
        guard !terms.isEmpty else { return true }
        var subject = Subject(change: change, line: line)
        defer { work += subject.work }
        return terms.allSatisfy { subject.meets($0.test) != $0.isNegated }
    }
}

/// One event under the tests. Its documents are decoded once, and only for a test that needs them.
private struct Subject {
    let change: KeptChange
    let line: StreamLine
    var work = 0
    var documents: [Bool: FieldDocument] = [:]

    mutating func meets(_ test: EventFilter.Test) -> Bool {
        switch test {
        case .text(let key, let value, let forms, let scope):
            return scope != .values && key.occurs(in: change.event.kv.key)
                || scope != .key && anyValue(forms, cost: 1, value.occurs)
        case .expression(let expression, let scope):
            return scope != .values && expression.occurs(in: change.event.kv.key)
                || scope != .key && anyValue(SearchedForms(for: nil), cost: 20, expression.occurs)
        case .kinds(let kinds, let key):
            return kinds.contains(change.kind) || key?.occurs(in: change.event.kv.key) == true
        case .transaction: return line.eventCount > 1
        case .writer(let search):
            guard case .known(let name, let user, _) = line.writer else { return false }
            return search.occurs(in: Array(name.utf8)) || search.occurs(in: Array(user.utf8))
        case .changed(let path):
            let texts = [true, false].map { isOld in
                document(isOld: isOld).map { $0.nodes(endingWith: path).map($0.text) } ?? []
            }
            return texts[0] != texts[1]
        case .field(let path, let isOld, let condition):
            // A deletion has the value that was deleted.
            guard let document = document(isOld: isOld || change.event.isDelete) else { return false }
            return condition.holds(for: document.nodes(endingWith: path).flatMap(document.items).map(document.text))
        }
    }

    private func value(isOld: Bool) -> [UInt8]? {
        guard change.droppedBytes == nil else { return nil }
        return isOld ? change.event.previousValue : change.event.isDelete ? nil : change.event.kv.value
    }

    /// Protobuf, gzip and YAML need slow decoders.
    private static func weight(_ value: [UInt8]) -> Int {
        let isPacked = value.prefix(8).contains { $0 < 0x09 }
        return value.count * (isPacked ? 200 : value.first == UInt8(ascii: "{") ? 1 : 10)
    }

    private mutating func anyValue(_ forms: SearchedForms, cost: Int, _ test: ([UInt8]) -> Bool) -> Bool {
        for value in [value(isOld: false), value(isOld: true)].compactMap(\.self) {
            work += cost * Self.weight(value)
            if forms.any(of: value, passes: test) { return true }
        }
        return false
    }

    private mutating func document(isOld: Bool) -> FieldDocument? {
        if documents[isOld] == nil, let value = value(isOld: isOld) {
            work += 4 * Self.weight(value)
            documents[isOld] = FieldDocument(value)
        }
        return documents[isOld]
    }
}

/// The right side of `.lag>100`.
enum FieldCondition: Sendable {
    case equal([UInt8])
    case different([UInt8])
    case expression(RegularExpression)
    /// The field is below the bound (-1), equal to it (0) or above it (1).
    case order([UInt8], signs: [Int])

    /// - Parameter texts: the field, or the items of a list. One of them is enough.
    func holds(for texts: [[UInt8]]) -> Bool {
        switch self {
        case .equal(let wanted): return texts.contains { $0 == wanted || Self.sign(of: $0, to: wanted) == 0 }
        case .different(let text): return !texts.isEmpty && !Self.equal(text).holds(for: texts)
        case .expression(let expression): return texts.contains(where: expression.occurs)
        case .order(let bound, let signs):
            return texts.contains { Self.sign(of: $0, to: bound).map(signs.contains) ?? false }
        }
    }

    /// nil: one of them is not a number. Integers are exact, since a Double cannot distinguish large IDs.
    private static func sign(of text: [UInt8], to bound: [UInt8]) -> Int? {
        func sign<Number: Comparable>(_ a: Number, _ b: Number) -> Int { a < b ? -1 : a > b ? 1 : 0 }
        guard let a = number(text), let b = number(bound) else { return nil }
        let integers = [text, bound].compactMap { Int128(String(decoding: $0, as: UTF8.self)) }
        return integers.count == 2 ? sign(integers[0], integers[1]) : sign(a, b)
    }

    /// nil: the text is not a finite decimal number.
    static func number(_ text: [UInt8]) -> Double? {
        guard text.count <= 40, text.allSatisfy({ $0 &- 0x30 < 10 || "+-.eE".utf8.contains($0) }) else { return nil }
        return Double(String(decoding: text, as: UTF8.self)).flatMap { $0.isFinite ? $0 : nil }
    }
}
