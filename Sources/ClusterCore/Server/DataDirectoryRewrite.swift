import LMDBBackend
import Log
import PosixDisk
import QuarterdeckPlatform
import Replica
import Store

/// Defragments the store of a stopped node: `etcdutl defrag` for a data directory of `quarterdeck serve`.
package enum DataDirectoryRewrite {
    /// - Returns: the sizes before and after, in bytes.
    package static func run(_ directory: String) throws -> (before: UInt64, after: UInt64) {
        let lock: DirectoryLock
        do {
            lock = try DirectoryLock(directory: directory, leavesNoTrace: true)
        } catch DirectoryLockError.inUse {
            throw SnapshotError("\(directory) is in use by a running node: to defragment it, omit --data-dir")
        }
        defer { withExtendedLifetime(lock) {} }
        // The node's quota is not known here, so this maps as much as a node with the largest quota does.
        let mapSize = LMDBBackend.mapSizeBytes(quotaBytes: 1 << 40)
        let stores = StoreDirectory.lmdb(in: directory, disk: PosixDisk(), mapSizeBytes: mapSize)
        var sizes: (before: UInt64, after: UInt64) = (0, 0)
        for number in try stores.numbers() {
            let backend = try stores.open(number)
            sizes.before += UInt64(backend.size.allocatedBytes)
            try backend.defragment {}
            sizes.after += UInt64(backend.size.allocatedBytes)
        }
        return sizes
    }
}
