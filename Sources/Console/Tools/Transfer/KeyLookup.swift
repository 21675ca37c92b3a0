import Base
import Client
import QuarterdeckModel
import QuarterdeckSystem

/// Reads several keys as they were at one revision.
///
/// A read-only transaction would do that in one call. But etcd 3.5.0 to 3.5.6 crash if such a call is cancelled or
/// times out while they serve it (etcd issues 14110 and 14891). So the default is one call for each key.
package struct KeyLookup: Sendable {
    private let client: EtcdClient
    /// Zero: the current revision.
    private let revision: Revision
    private let keysOnly: Bool
    package var options = CallOptions()
    /// Set it only for servers for which `survivesCancellation` is true.
    package var usesTransaction = false

    package init(_ client: EtcdClient, at revision: Revision = .zero, keysOnly: Bool = false) {
        self.client = client
        self.revision = revision
        self.keysOnly = keysOnly
    }

    package static func survivesCancellation(version: String) -> Bool {
        Release(reported: version).map { $0 >= Release("3.5.7") } ?? false
    }

    /// Returns the keys in the given order, and nil for each that does not exist. Pass at most 128.
    package func read(_ keys: [Key]) async throws -> [KeyValue?] {
        guard let firstKey = keys.first else { return [] }
        if usesTransaction {
            let transaction = Transaction(then: keys.map { .range(query($0, at: revision)) })
            let result = try await client.txn(transaction, options: options)
            return result.outcomes.map { if case .range(let range) = $0 { range.kvs.first } else { nil } }
        }
        // The first response names the revision for the others.
        let first = revision == .zero ? try await client.range(query(firstKey, at: .zero), options: options) : nil
        let shared = first?.header.revision ?? revision
        let others = try await keys.dropFirst(first == nil ? 0 : 1).concurrentMap(width: keys.count) {
            try await client.range(query($0, at: shared), options: options)
        }
        return ([first].compactMap(\.self) + others).map(\.kvs.first)
    }

    /// The keys that exist.
    package func existing(_ keys: some Sequence<Key>) async throws -> [KeyValue] {
        try await read(Array(keys)).compactMap(\.self)
    }

    private func query(_ key: Key, at revision: Revision) -> RangeQuery {
        RangeQuery(.single(key), revision: revision, keysOnly: keysOnly)
    }
}
