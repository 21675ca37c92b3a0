import Base
import Log
import QuarterdeckBoltFile
import Replica
import Store
import Synchronization

/// The keys of a snapshot file, at every revision that it has. The file is read in place: only where each revision is stays in memory, as in a node.
public final class SnapshotKeys: @unchecked Sendable {
    // @unchecked: the tables are only touched under the lock.
    /// The newest revision.
    public let revision: Revision
    /// Older ones are gone; -1: never compacted.
    public let compactRevision: Revision
    public let keyCount: Int
    /// Of the database.
    public let sizeBytes: UInt64
    /// Of the cluster that it was taken from.
    public let members: [Member]
    private let snapshot: StoreSnapshot
    private let tables: any BackendReader
    private let lock = Mutex(())

    /// Reads the whole key table once, which takes time: see `progress`.
    /// - Throws: `SnapshotError`, or what `progress` throws, to stop it.
    public init(_ path: String, progress: @escaping (SnapshotProgress) throws -> Void = { _ in }) throws {
        let file = try SnapshotFile(path: path)
        try file.checkForm()
        do {
            let tables = try SnapshotTables(file, path)
            for needed in [Table.key, .meta] where tables.lookups[needed] == nil { throw SnapshotError("\(path) is no snapshot of etcd 3: it has no bucket \"\(needed.name)\"") }
            tables.progress = { try progress(SnapshotProgress(step: "reading", doneBytes: min(file.readBytes, file.size), totalBytes: file.size)) }
            let store: KeyValueStore
            do throws(StoreLoadError) { store = try KeyValueStore.load(from: tables) } catch {
                if let stopped = tables.stopped { throw stopped }
                switch error {
                case .backend(let fault): throw SnapshotError("\(path): \(fault.message)")
                case .corrupt(let what): throw SnapshotError("\(path) is damaged: \(what)")
                }
            }
            tables.progress = nil
            snapshot = store.snapshot()
            revision = snapshot.revision
            compactRevision = snapshot.compactRevision
            keyCount = snapshot.keyCount
            sizeBytes = file.size
            var members: [Member] = []
            try tables.scan(.members, from: []) { _, value in
                members += (try? Member.decodeList([UInt8(ascii: "[")] + Array(value) + [UInt8(ascii: "]")])) ?? []
                return true
            }
            self.members = members
            self.tables = tables
        } catch let fault as BoltFault { throw SnapshotError("\(path): \(fault)") } catch let fault as BackendError { throw SnapshotError("\(path): \(fault.message)") }
    }

    /// The keys of a store that was loaded elsewhere. The caller must not use `tables` afterwards.
    package init(_ snapshot: StoreSnapshot, tables: any BackendReader, sizeBytes: UInt64) {
        self.snapshot = snapshot
        self.tables = tables
        self.sizeBytes = sizeBytes
        revision = snapshot.revision
        compactRevision = snapshot.compactRevision
        keyCount = snapshot.keyCount
        members = []
    }

    /// As a node answers it.
    public func range(_ request: RangeRequest) throws(ServiceError) -> RangeResult {
        let result: Result<RangeResult, ServiceError> = lock.withLock { _ in
            do throws(ServiceError) { return .success(try snapshot.range(request, reader: tables)) } catch { return .failure(error) }
        }
        return try result.get()
    }
}

/// The buckets of a file as the tables of a store.
private final class SnapshotTables: BackendReader {
    let lookups: [Table: BoltLookup]
    /// Asked now and then while a table is read; what it throws ends that.
    var progress: (() throws -> Void)?
    private(set) var stopped: (any Error)?
    private let path: String

    init(_ file: SnapshotFile, _ path: String) throws(BoltFault) {
        self.path = path
        let reader = try BoltReader(file)
        var lookups: [Table: BoltLookup] = [:]
        for bucket in try BoltWalk(reader).buckets { if let table = Table(bucket: bucket.name) { lookups[table] = BoltLookup(reader, bucket) } }
        self.lookups = lookups
    }

    /// The file does not change.
    func refresh() {}
    func release() {}

    private func reading<R>(_ body: () throws(BoltFault) -> R) throws(BackendError) -> R {
        do throws(BoltFault) { return try body() } catch { throw BackendError(operation: "read of \(path)", code: BackendError.damagedCode, message: "\(error)") }
    }

    func get<R>(_ table: Table, _ key: [UInt8], _ body: (UnsafeRawBufferPointer) -> R) throws(BackendError) -> R? {
        guard let lookup = lookups[table] else { return nil }
        return try reading { () throws(BoltFault) -> R? in try lookup.withValue(key, body) }
    }

    func scan(_ table: Table, from start: [UInt8], _ body: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> Bool) throws(BackendError) {
        guard let lookup = lookups[table] else { return }
        var count = 0
        try reading { () throws(BoltFault) in
            try lookup.scan(from: start) { key, value in
                count += 1
                if count % 512 == 0, let progress {
                    do { try progress() } catch {
                        stopped = error
                        return false
                    }
                }
                return body(key, value)
            }
        }
        if stopped != nil { throw BackendError(operation: "read of \(path)", code: 0, message: "stopped") }
    }
}
