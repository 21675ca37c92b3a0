import Base
import Raft
import Store

/// What a new cluster takes over from the tables of an old one: all but who the members were, and where consensus stood.
public struct RestoredTables {
    /// The newest one that came.
    public private(set) var revision: Int64 = 0
    public private(set) var entries = 0
    /// Members that were restored from different files would hold different things for ever: their first comparison tells.
    private var stateHash = StateHash.initial
    /// Of compaction.
    private var marks: [(key: [UInt8], value: [UInt8])] = []

    public init() {}

    /// The entries of a table come in the order of their keys.
    public mutating func take(
        _ table: Table, key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, into batch: inout BackendBatch
    ) {
        switch table {
        // Of another cluster, and written anew.
        case .members, .membersRemoved: return
        // What else is there is consensus' and the old cluster's.
        case .meta:
            guard MetaKey.ofCompaction.contains([UInt8](key)), !planted(.restoresForgetCompaction) else { return }
            marks.append(([UInt8](key), [UInt8](value)))
            return
        case .key, .lease, .cluster, .alarm, .auth, .authUsers, .authRoles:
            if table == .lease, planted(.leavesLeasesOutOfRestores) { return }
            if table == .key, let main = Table.mainRevision(ofKey: key) { revision = main }
            batch.copy(table, key, value)
            stateHash.fold(UInt64(table.rawValue), UInt64(key.count), UInt64(value.count))
            stateHash.fold(key)
            stateHash.fold(value)
            entries += 1
        }
    }

    /// The revision goes up, and all that was before counts as compacted.
    /// - Returns: false when there is no such revision.
    public mutating func bumpRevision(by amount: UInt64, into batch: inout BackendBatch) -> Bool {
        // A compaction may have removed the record of the newest revision, such as that of an earlier restore.
        for (_, mark) in marks { revision = max(revision, mark.withUnsafeBytes(Table.mainRevision) ?? 0) }
        guard let amount = Int64(exactly: amount), !revision.addingReportingOverflow(amount).overflow else { return false }
        revision += amount
        let mark = Table.revisionKey(main: revision)
        batch.put(.key, mark, [])
        stateHash.fold(mark)
        entries += 1
        marks.removeAll { $0.key == MetaKey.scheduledCompactRevision }
        marks.append((MetaKey.scheduledCompactRevision, mark))
        return true
    }

    /// The last batch, so that a store that was not finished is none.
    public func finish(_ members: [Member], applied: LogPosition, into batch: inout BackendBatch) {
        for (key, value) in marks { batch.put(.meta, key, value) }
        batch.changes += ReplicaState.bootstrap(members, applied: applied, stateHash: stateHash).changes
    }
}
