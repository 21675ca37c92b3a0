import Base
import Log
import PosixDisk
import QuarterdeckBoltFile
import QuarterdeckPlatform
import Store

/// Writes a snapshot anew at another revision: what the file holds and the changes behind it, or the file without its last ones. Users, roles, alarms and
/// members are those of the file.
///
/// Changes are appended to the bucket of keys, which lies in the order of revisions. So this is one pass over the file, with a page of each level in memory.
/// Confined to one thread.
public final class SnapshotAdvance {
    /// The file's own.
    public let baseRevision: Revision
    /// Of the file: what is older is not in it. -1: never compacted.
    public let compactRevision: Revision
    /// Written so far.
    public private(set) var revision: Revision
    /// Those given to `finish` that the file did not have.
    public private(set) var addedLeases: [LeaseID] = []
    private let file: SnapshotFile
    private let walk: BoltWalk
    private let path: String
    private let disk = PosixDisk()
    private let output: any DiskFile
    private var writer: BoltWriter
    private let progress: (SnapshotProgress) throws -> Void

    /// Copies what lies before the changes.
    /// - Parameters:
    ///   - limit: leave out what came later; nil: nothing.
    ///   - path: the new file, which may exist if it is empty. It is removed if this fails;
    ///     afterwards that is up to the caller, until `finish`.
    ///   - progress: what it throws ends the work.
    public init(base: String, through limit: Revision? = nil, to path: String, progress: @escaping (SnapshotProgress) throws -> Void = { _ in }) throws {
        let summary = try SnapshotSummary.read(base)
        (baseRevision, compactRevision) = (summary.revision, summary.compactRevision)
        if let limit, limit < compactRevision || limit < Revision(1) {
            throw SnapshotError("revision \(limit.rawValue) is not in \(base): it was compacted up to revision \(compactRevision.rawValue)")
        }
        revision = min(baseRevision, limit ?? baseRevision)
        file = try SnapshotFile(path: base)
        self.path = path
        self.progress = progress
        walk = try BoltWalk(BoltReader(file))
        var existing = stat()
        let isPrepared = lstat(path, &existing) == 0 && existing.st_mode & S_IFMT == S_IFREG && existing.st_size == 0
        output = try disk.open(path, isPrepared ? .existing : .new)
        writer = BoltWriter(to: DiskFileSink(output))
        do { for bucket in walk.buckets where compareBytes(bucket.name, SnapshotAdvance.keyBucket) <= 0 { try copy(bucket, through: limit) } } catch {
            output.close()
            try? disk.remove(path)
            throw error
        }
    }

    private static let keyBucket = Array(Table.key.name.utf8), leaseBucket = Array(Table.lease.name.utf8)

    private func copy(_ bucket: BoltBucket, through limit: Revision? = nil, leases: [LeaseRecord] = []) throws {
        try writer.begin(bucket: bucket.name)
        var cursor = walk.cursor(bucket), count = 0
        var added = leases.sorted { $0.id.rawValue.magnitudeOrder < $1.id.rawValue.magnitudeOrder }[...]
        func put(_ lease: LeaseRecord) throws {
            var value = ByteWriter(capacity: 32)
            lease.encode(into: &value)
            try writer.put(LeaseRecord.key(lease.id), value.bytes)
            addedLeases.append(lease.id)
        }
        while try cursor.advance() {
            count += 1
            if count % 1_024 == 0 { try progress(SnapshotProgress(step: "restoring", doneBytes: min(file.readBytes, file.size), totalBytes: file.size)) }
            while let lease = added.first, case let order = compareBytes(LeaseRecord.key(lease.id), cursor.key), order <= 0 {
                // What the file says of a lease counts.
                if order < 0 { try put(lease) }
                added.removeFirst()
            }
            if let limit, bucket.name == SnapshotAdvance.keyBucket, let main = cursor.withEntry({ key, _ in Table.mainRevision(ofKey: key) }), main > limit.rawValue { continue }
            var fault: BoltFault?
            cursor.withEntry { key, value in do throws(BoltFault) { try writer.put(key, value) } catch { fault = error } }
            if let fault { throw fault }
        }
        for lease in added { try put(lease) }
    }

    /// The next change.
    /// - Parameters:
    ///   - main: above the file's revision; changes ascend.
    ///   - sub: its place in the transaction, from 0.
    ///   - value: as the store keeps it: an encoded key-value, of a deletion with nothing but the key.
    public func add(main: Int64, sub: UInt32, isDeletion: Bool, value: [UInt8]) throws {
        precondition(main > baseRevision.rawValue, "change \(main).\(sub) belongs to the file, which has revision \(baseRevision.rawValue)")
        try writer.put(Table.revisionKey(main: main, sub: sub, isTombstone: isDeletion), value)
        revision = Revision(main)
    }

    /// Writes the rest and the checksum, and makes all of it durable.
    /// - Parameter leases: that were granted since the file was made.
    /// - Returns: the size of the file.
    @discardableResult
    public func finish(leases: [LeaseRecord] = []) throws -> UInt64 {
        defer { output.close() }
        for bucket in walk.buckets where compareBytes(bucket.name, SnapshotAdvance.keyBucket) > 0 {
            try copy(bucket, leases: bucket.name == SnapshotAdvance.leaseBucket ? leases : [])
        }
        try walk.finish()
        return try SnapshotExport.appendHash(to: output, at: path, size: try writer.finish(), progress)
    }
}

extension Int64 {
    /// In the order of its bytes, big-endian: negative numbers are the largest.
    fileprivate var magnitudeOrder: UInt64 { UInt64(bitPattern: self) }
}
