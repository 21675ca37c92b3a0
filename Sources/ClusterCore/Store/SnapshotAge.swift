import Base

/// When a snapshot was taken, for an estimate of the memory that it keeps alive. It holds nothing of the snapshot.
package struct SnapshotAge: Sendable {
    /// The changes that the store had made since the process started.
    package let changes: Int
    /// Their memory.
    package let writtenBytes: Int
    package let compactRevision: Revision
    fileprivate let keys: Int

    /// About the memory of its index that a `newer` snapshot does not share.
    package func indexBytes(before newer: SnapshotAge) -> Int {
        let all = keys / KeyIndex.maxLeafCount + 1
        // A change copies at most one leaf. A compaction may copy all.
        let leaves = newer.compactRevision == compactRevision ? min(max(0, newer.changes - changes), all) : all
        return leaves * KeyIndex.maxLeafCount * MemoryLayout<KeyEntry>.stride
    }
}

extension StoreSnapshot {
    package var age: SnapshotAge {
        SnapshotAge(
            changes: overlay.end, writtenBytes: overlay.appendedBytes, compactRevision: compactRevision, keys: keyCount)
    }
}
