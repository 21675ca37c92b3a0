import Base
import Client

/// The number of operations that one transaction may have. Servers do not report their limits, so a writer begins with
/// etcd's default and halves it after each refusal. The console, `load` and `copy` all use this.
package struct TransactionLimit: Hashable, Sendable {
    package private(set) var operationCount: Int

    /// - Parameter operationCount: the default is that of etcd's `--max-txn-ops`.
    package init(operationCount: Int = 128) { self.operationCount = operationCount }

    package mutating func lower(afterRefusalOf count: Int) { operationCount = max(1, min(operationCount, count) / 2) }

    /// Whether a smaller transaction may succeed.
    package static func isExceeded(_ error: EtcdError) -> Bool { error.isService(.tooManyOps) || error.isAboutSize }
}

extension EtcdError {
    /// gRPC has refused a request or a response for its size.
    package var exceedsMessageLimit: Bool {
        guard case .service(let error) = self else { return false }
        return error.code == .resourceExhausted && error.message.contains("larger than max")
    }

    /// etcd refuses large requests itself, and its gRPC library refuses even larger ones before that.
    package var isAboutSize: Bool { isService(.requestTooLarge) || exceedsMessageLimit }
}
