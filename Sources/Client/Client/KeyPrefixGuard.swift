import Base

/// Refuses the requests for keys that do not begin with a prefix, before they are sent.
package struct KeyPrefixGuard: Sendable {
    package let prefix: Key
    private let keys: KeyRangeSet
    private let refusal: String

    package init(_ prefix: Key, refusal: String) {
        (self.prefix, self.refusal) = (prefix, refusal)
        keys = KeyRangeSet([.prefix(prefix)])
    }

    package func check(_ range: KeyRange) throws(EtcdError) {
        guard keys.covers(range) else { throw .configuration(refusal) }
    }

    func check(_ transaction: Transaction) throws(EtcdError) {
        for comparison in transaction.comparisons { try check(comparison.range) }
        for operation in transaction.success + transaction.failure {
            switch operation {
            case .range(let query): try check(query.range)
            case .put(let command): try check(.single(Key(command.key)))
            case .delete(let command): try check(command.range)
            case .transaction(let nested): try check(nested)
            }
        }
    }
}
