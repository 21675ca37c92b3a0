import Base
import QuarterdeckModel

/// One row of a list, as a filter sees it. Its documents are decoded once, and only for a test that needs them.
package struct FilterRow {
    package var keys: [[UInt8]]
    /// Names, IDs and messages.
    package var texts: [[UInt8]]
    /// nil: the key was deleted, or the value is not known.
    package var value: [UInt8]?
    package var oldValue: [UInt8]?
    package var kind: ChangeKind?
    private var lease = LeaseID.none
    package var isInTransaction = false
    /// The program and the user.
    package var writers: [String] = []
    /// The two values are the sides of a comparison, so a field may meet its condition in either.
    private var hasSides = false
    private(set) var work = 0
    private var documents: [Bool: FieldDocument] = [:]

    package init(keys: [[UInt8]] = [], texts: [[UInt8]] = [], value: [UInt8]? = nil, kind: ChangeKind? = nil) {
        (self.keys, self.texts, self.value, self.kind) = (keys, texts, value, kind)
    }

    /// A key of a cluster or a dump.
    package init(key: [UInt8], value: [UInt8], lease: LeaseID) {
        self.init(keys: [key], value: value)
        self.lease = lease
    }

    /// - Parameter isCopy: two directories are compared. The kinds are then those of a copy, like the signs.
    package init(_ difference: KeyDifference, isCopy: Bool, other: [UInt8]? = nil, present: [UInt8]? = nil) {
        let isNew = difference.kind == (isCopy ? .removed : .added)
        let kind: ChangeKind = difference.kind == .changed ? .changed : isNew ? .created : .deleted
        self.init(keys: [difference.key.bytes], value: present, kind: kind)
        (oldValue, hasSides) = (other, true)
    }

    mutating func meets(_ test: Filter.Test) -> Bool {
        switch test {
        case .text(let wildcard, let scope):
            let isNamed =
                scope != .values
                && (keys.contains(where: wildcard.occursInKey) || texts.contains(where: wildcard.occurs))
            return isNamed || scope != .names && anyValue(wildcard.forms, cost: 1, wildcard.occurs)
        case .expression(let expression, let scope):
            let isNamed =
                scope != .values
                && (keys.contains(where: expression.occurs) || texts.contains(where: expression.occurs))
            return isNamed || scope != .names && anyValue(SearchedForms(for: nil), cost: 20, expression.occurs)
        case .kinds(let kinds, let key):
            return kind.map(kinds.contains) == true || key.map { keys.contains(where: $0.occurs) } == true
        case .transaction: return isInTransaction
        case .name(let relation, let bound): return keys.contains { relation.holds(Key($0), bound) }
        case .lease(let relation, let id): return relation.holds(lease.rawValue, id.rawValue)
        case .size(let relation, let bytes):
            let versions = hasSides ? [value, oldValue] : [value ?? oldValue]
            return versions.compactMap { $0?.count }.contains { relation.holds(Int64($0), bytes) }
        case .writer(let search): return writers.contains { search.occurs(in: Array($0.utf8)) }
        case .changed(let path):
            let versions = [true, false].map { isOld in
                document(isOld: isOld).map { $0.nodes(endingWith: path).map($0.text) } ?? []
            }
            return versions[0] != versions[1]
        case .field(let path, let isOld, let condition):
            // A deletion has the value that was deleted.
            return (hasSides ? [false, true] : [isOld || value == nil]).contains { isOld in
                guard let document = document(isOld: isOld) else { return false }
                return condition.holds(for: document.nodes(endingWith: path).flatMap(document.items).map(document.text))
            }
        }
    }

    /// Protobuf, gzip and YAML need slow decoders.
    private static func weight(_ value: [UInt8]) -> Int {
        let isPacked = value.prefix(8).contains { $0 < 0x09 }
        return value.count * (isPacked ? 200 : value.first == UInt8(ascii: "{") ? 1 : 10)
    }

    private mutating func anyValue(_ forms: SearchedForms, cost: Int, _ test: ([UInt8]) -> Bool) -> Bool {
        for case let version? in [value, oldValue] {
            work += cost * Self.weight(version)
            if forms.any(of: version, passes: test) { return true }
        }
        return false
    }

    private mutating func document(isOld: Bool) -> FieldDocument? {
        if documents[isOld] == nil, let version = isOld ? oldValue : value {
            work += 4 * Self.weight(version)
            documents[isOld] = FieldDocument(version)
        }
        return documents[isOld]
    }
}
