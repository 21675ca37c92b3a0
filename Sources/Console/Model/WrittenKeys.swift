import Base

/// The keys that one command changed, with their earlier versions. Undo needs them.
public struct WrittenKeys: Hashable, Sendable {
    public struct Item: Hashable, Sendable {
        public var key: Key
        /// nil: the write created the key.
        public var before: KeyValue?
        /// The key's revision after the write. nil: the write deleted the key.
        public var revision: Revision?

        public init(_ key: Key, before: KeyValue?, revision: Revision?) {
            self.key = key
            self.before = before
            self.revision = revision
        }

        package var sizeBytes: Int { key.bytes.count + (before?.value.count ?? 0) }
    }

    /// Past one of these limits only the number of keys is kept.
    package static let keyLimit = 10_000
    package static let sizeLimitBytes = 32 << 20

    /// Empty unless `isComplete`.
    public private(set) var items: [Item] = []
    public private(set) var count = 0
    private var sizeBytes = 0

    public init(_ items: [Item] = []) {
        for item in items { add(item) }
    }

    /// A deletion whose answer has the keys only if they were few.
    package init(deleted: [KeyValue], count: Int64) {
        self.init(Int64(deleted.count) < count ? [] : deleted.map { Item($0.path, before: $0, revision: nil) })
        self.count = max(deleted.count, Int(count))
    }

    public var isComplete: Bool { items.count == count }

    public mutating func add(_ item: Item) {
        count += 1
        sizeBytes += item.sizeBytes
        if count <= Self.keyLimit, sizeBytes <= Self.sizeLimitBytes { items.append(item) } else { items = [] }
    }
}

extension ClusterCommand {
    /// Whether it changes keys, leases, users or roles. A renewal does not.
    package var changesData: Bool {
        switch self {
        case .put, .delete, .rename, .move, .deleteKeys, .deleteUnguarded, .deletePrefix, .restore: true
        case .leases(.renew), .leases(.keepRenewing): false
        case .past, .transfer, .keyText, .leases, .access: changesCluster
        default: false
        }
    }

    /// The keys that the command changed, also before it failed. nil: the result does not list them.
    package func writtenKeys(by result: CommandResult) -> WrittenKeys? {
        func single(_ items: (Revision) -> [WrittenKeys.Item]) -> WrittenKeys? {
            guard case .done(let revision, _) = result.outcome else { return WrittenKeys() }
            return revision.map { WrittenKeys(items($0)) }
        }
        switch self {
        case .put(_, _, _, _, .modRevision) where result.removed.isEmpty:
            // The put replaced a version that the result does not have. Undo must not delete the key.
            if case .done = result.outcome { return nil }
            return WrittenKeys()
        case .put(_, let key, _, _, _), .leases(.attach(_, let key, _, _)):
            return single { [WrittenKeys.Item(key, before: result.removed.first, revision: $0)] }
        case .rename(_, let from, let to, _, _, _):
            if case .done = result.outcome, result.removed.isEmpty { return nil }
            let deletion = WrittenKeys.Item(from, before: result.removed.first, revision: nil)
            return single { [deletion, WrittenKeys.Item(to, before: nil, revision: $0)] }
        case .delete, .deleteKeys, .deleteUnguarded, .deletePrefix, .leases(.revoke):
            return WrittenKeys(deleted: result.removed, count: result.removedCount)
        default:
            return result.written
        }
    }
}
