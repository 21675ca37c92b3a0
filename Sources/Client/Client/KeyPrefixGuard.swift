import Base
import QuarterdeckWire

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

    /// The same for the messages of `EtcdClient.call`. Those without a key pass.
    func check(message: some ProtobufMessage) throws(EtcdError) {
        switch message {
        case let request as PBRangeRequest: try check(key: request.key, end: request.rangeEnd)
        case let request as PBPutRequest: try check(key: request.key, end: [])
        case let request as PBDeleteRangeRequest: try check(key: request.key, end: request.rangeEnd)
        case let request as PBTxnRequest:
            for comparison in request.compare { try check(key: comparison.key, end: comparison.rangeEnd) }
            for operation in request.success + request.failure {
                switch operation.request {
                case .requestRange(let inner)?: try check(message: inner)
                case .requestPut(let inner)?: try check(message: inner)
                case .requestDeleteRange(let inner)?: try check(message: inner)
                case .requestTxn(let inner)?: try check(message: inner)
                case nil: break
                }
            }
        default: break
        }
    }

    private func check(key: some Sequence<UInt8>, end: some Sequence<UInt8>) throws(EtcdError) {
        try check(KeyRange(key: Array(key), rangeEnd: Array(end)))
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
