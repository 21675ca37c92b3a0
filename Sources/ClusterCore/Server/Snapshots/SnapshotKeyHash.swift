import Base
import QuarterdeckBoltFile
import Store

/// etcd's HashKV of a snapshot, or of the database file of a member that is stopped: the number that members with the same history answer with.
public enum SnapshotKeyHash {
    /// Reads the file three times: for the index of its keys, for the compaction, and for the hash. Memory: the index.
    /// - Parameters:
    ///   - revision: the last one to hash; `.zero`: the newest.
    ///   - compacted: hash what a member would have left that has compacted up to here. The number depends on it, so this is what a member's answer names.
    public static func read(_ path: String, revision: Revision = .zero, compactedTo compacted: Revision? = nil) throws -> HashKVResult {
        try read(path, revision: revision, compactedTo: compacted, asEtcd: false)
    }

    /// - Parameter asEtcd: see `StoreSnapshot.hashKV(revision:reader:asEtcd:)`.
    package static func read(
        _ path: String, revision: Revision, compactedTo compacted: Revision?, asEtcd: Bool
    ) throws -> HashKVResult {
        let file = try SnapshotFile(path: path)
        try file.checkForm()
        let tables = SnapshotTables(file)
        do {
            let store = try KeyValueStore.load(from: tables)
            if let compacted, compacted > store.compactRevision { try store.compact(to: compacted) }
            return try store.snapshot().hashKV(revision: revision, reader: tables, asEtcd: asEtcd)
        } catch let error as ServiceError { throw SnapshotError(error.message) } catch StoreLoadError.backend(let error) {
            throw SnapshotError("\(path): \(error.message)")
        } catch StoreLoadError.corrupt(let detail) { throw SnapshotError("\(path) is damaged: \(detail)") }
    }
}

/// A database file as the store reads its tables.
private final class SnapshotTables: BackendReader {
    private let file: SnapshotFile

    init(_ file: SnapshotFile) { self.file = file }

    func refresh() {}
    func release() {}

    func get<R>(_ table: Table, _ key: [UInt8], _ body: (UnsafeRawBufferPointer) -> R) throws(BackendError) -> R? {
        var result: R?
        try scan(table, from: key) { found, value in
            if key.withUnsafeBytes({ compareBytes($0, found) }) == 0 { result = body(value) }
            return false
        }
        return result
    }

    func scan(_ table: Table, from: [UInt8], _ body: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> Bool) throws(BackendError) {
        do throws(BoltFault) {
            // A walk meets each page once.
            let walk = try BoltWalk(BoltReader(file))
            guard let bucket = walk.buckets.first(where: { $0.name == Array(table.name.utf8) }) else { return }
            var cursor = walk.cursor(bucket), goesOn = true
            while goesOn, try cursor.advance() {
                cursor.withEntry { key, value in
                    if from.withUnsafeBytes({ compareBytes($0, key) }) <= 0 { goesOn = body(key, value) }
                }
            }
        } catch { throw BackendError(operation: "read", code: BackendError.damagedCode, message: "\(error)") }
    }
}
