import Base
import QuarterdeckModel

/// The filter of a list. A row passes if it meets every term. `docs/reference/filter.md` has the grammar.
package struct Filter: Hashable, Sendable {
    /// The facts that the rows of a list have, besides their texts. A word about any other fact is a mistake.
    package struct Facts: OptionSet, Hashable, Sendable {
        package let rawValue: Int

        package init(rawValue: Int) { self.rawValue = rawValue }

        package static let keys = Facts(rawValue: 1)
        package static let values = Facts(rawValue: 2)
        package static let kinds = Facts(rawValue: 4)
        /// Old values and transactions.
        package static let changes = Facts(rawValue: 8)
        package static let writers = Facts(rawValue: 16)
        /// The list can be ordered by the size of the values.
        package static let sizes = Facts(rawValue: 32)
        /// The list can show deleted keys in place of the present ones.
        package static let deletions = Facts(rawValue: 64)
        package static let leases = Facts(rawValue: 128)

        /// The keys of a cluster or a dump.
        package static let stored: Facts = [.keys, .values, .leases]
        package static let search: Facts = [.stored, .sizes, .deletions]
        package static let differences: Facts = [.keys, .values, .kinds]
        package static let events: Facts = [.keys, .values, .kinds, .changes]
    }

    package struct Mistake: Error, Hashable, Sendable, CustomStringConvertible {
        package var word: String
        package var reason: String

        package var description: String { "\(Format.fitted(Format.text(word.utf8), 30)): \(reason)" }
    }

    enum Scope: Sendable { case all, names, values }

    enum Test: Sendable {
        case text(Wildcard, Scope)
        case expression(RegularExpression, Scope)
        /// The words `put` and `del` also match in a key.
        case kinds(Set<ChangeKind>, orKey: TextSearch?)
        case transaction
        case writer(TextSearch)
        case changed(DocumentPath)
        case field(DocumentPath, isOld: Bool, FieldCondition)
        case name(Relation, Key)
        case size(Relation, bytes: Int64)
        case lease(Relation, LeaseID)

        /// etcd does not report sizes, and from 3.7 on a list of names does not have the leases.
        var needsValues: Bool {
            switch self {
            case .text(_, let scope), .expression(_, let scope): scope != .names
            case .changed, .field, .size, .lease: true
            case .kinds, .transaction, .writer, .name: false
            }
        }
    }

    package struct Term: Sendable {
        /// As it was typed.
        package var word: String
        var test: Test
        var isNegated = false

        /// It is a text without any sign of the grammar.
        package var isPlain: Bool {
            guard case .text(let wildcard, _) = test else { return false }
            return !isNegated && wildcard.isLiteral && wildcard.source == word
        }
    }

    package internal(set) var text = ""
    package internal(set) var facts: Facts = []
    /// The words without a mistake.
    package internal(set) var terms: [Term] = []
    /// The first word that is not applied.
    package internal(set) var mistake: Mistake?
    /// The prefix of a first word `>prefix`, which orders the keys below it by size.
    package internal(set) var sizePrefix: [UInt8]?
    /// A search has the word `is:del`. Its terms then apply to the deleted keys and their last values.
    package internal(set) var listsDeleted = false

    /// Lets every row pass.
    package init() {}

    package static func == (a: Filter, b: Filter) -> Bool { a.text == b.text && a.facts == b.facts }
    package func hash(into hasher: inout Hasher) { hasher.combine(text) }

    /// It asks for some rows, and does not only exclude others.
    package var selects: Bool { terms.contains { !$0.isNegated } }
    package var needsWriter: Bool { terms.contains { if case .writer = $0.test { true } else { false } } }

    package var needsValues: Bool { terms.contains { $0.test.needsValues } }

    /// Each key that passes begins with it.
    package var keyPrefix: [UInt8] {
        terms.reduce([]) { longest, term in
            guard !term.isNegated, case .text(let wildcard, .names) = term.test, let prefix = wildcard.glob?.prefix
            else { return longest }
            return prefix.count > longest.count ? prefix : longest
        }
    }

    /// Each key that passes is in it. nil: no key can pass.
    package var bounds: KeyBounds? {
        terms.reduce(KeyBounds(prefix: Key(keyPrefix))) { (bounds: KeyBounds?, term) in
            guard !term.isNegated, case .name(let relation, let key) = term.test else { return bounds }
            let start = relation.allowsLess ? [] : relation.allowsEqual ? key.bytes : key.bytes + [0]
            let end = relation.allowsGreater ? nil : relation.allowsEqual ? key.bytes + [0] : key.bytes
            return bounds?.intersection(KeyBounds(start: start, end: end))
        }
    }

    /// Exactly the keys that pass. nil: they are not one key, or all keys with one prefix.
    package var range: KeyRange? {
        guard let term = terms.first else { return .prefix(Key([])) }
        guard terms.count == 1, !term.isNegated, case .text(let wildcard, .names) = term.test else { return nil }
        return wildcard.glob?.range
    }

    /// In a tree on `:`, a first word such as `:app` may be meant as a path, but only `/` begins one.
    package func ambiguity(separator: UInt8?) -> Mistake? {
        guard let term = terms.first, !term.isNegated, case .text(let wildcard, .names) = term.test,
            wildcard.glob == nil, !term.word.hasPrefix("key:"), let separator, wildcard.start.first == separator
        else { return nil }
        let text = Self.word(wildcard.start)
        return Mistake(word: term.word, reason: "write ^\(text) for a prefix, or key:\(text) for any place")
    }

    /// Whether the key passes the terms that need no value.
    package func mayPass(_ key: Key) -> Bool {
        var row = FilterRow(keys: [key.bytes])
        return terms.allSatisfy { $0.test.needsValues || row.meets($0.test) != $0.isNegated }
    }

    /// The first text of the filter that occurs in a drawn text, to highlight it. Empty if there is none.
    package func match(in drawn: String) -> String {
        let bytes = Array(drawn.utf8)
        for term in terms where !term.isNegated {
            guard case .text(let wildcard, let scope) = term.test, scope != .values else { continue }
            if let part = wildcard.parts.first(where: { TextSearch(Array($0.utf8)).occurs(in: bytes) }) { return part }
        }
        return ""
    }

    /// - Parameter work: grows by the cost. One unit is about the search of one byte.
    package func passes(_ row: FilterRow, work: inout Int) -> Bool {
        var row = row
        defer { work += row.work }
        return terms.allSatisfy { row.meets($0.test) != $0.isNegated }
    }

    package func passes(_ row: @autoclosure () -> FilterRow) -> Bool {
        var work = 0
        return terms.isEmpty || passes(row(), work: &work)
    }
}
