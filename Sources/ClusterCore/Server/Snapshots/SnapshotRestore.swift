import Base
import LMDBBackend
import Log
import PosixDisk
import QuarterdeckAuth
import QuarterdeckBoltFile
import QuarterdeckPlatform
import Raft
import Replica
import Store

/// Builds a member's data directory from a snapshot of a real etcd (3.4 and newer) or of ours: the same keys, revisions, leases, users, roles and
/// alarms, in a new cluster. Every member of it is restored from the same file, with its own name.
public struct SnapshotRestore: Sendable {
    public var path: String
    /// Name, data directory, initial cluster, advertised peer URLs and token count.
    public var configuration: NodeConfiguration
    public var skipsHashCheck = false
    /// Above 0: the revision goes up by this much, and all that was before counts as compacted, so that a client that has seen more than the
    /// snapshot holds is told so instead of being shown other history under revisions that it knows.
    public var bumpRevision: UInt64 = 0

    public init(path: String, configuration: NodeConfiguration) {
        self.path = path
        self.configuration = configuration
    }

    public struct Outcome: Sendable {
        public var member: MemberID
        public var cluster: ClusterID
        public var revision: Int64
        public var entries: Int
        /// Buckets that are none of etcd's; they are left out.
        public var unknownBuckets: [String]
    }

    /// A batch of the backend: its commit is in memory until it is durable.
    private static let batchBytes = 8 << 20
    private static let workDirectory = "restore.partial"

    /// Blocks until everything is durable. Whatever is left of a failure is removed.
    public func run(progress: (SnapshotProgress) -> Void = { _ in }) throws -> Outcome {
        let (members, own): ([Member], MemberID)
        do { (members, own) = try configuration.initialMembers() } catch { throw SnapshotError("\(error)") }
        let directory = configuration.effectiveDataDirectory
        let disk = PosixDisk()
        if try disk.exists(directory) { try SnapshotRestore.checkVacancy("data-dir", directory, disk) }
        let logDirectory = configuration.separateLogDirectory
        guard logDirectory == nil || logDirectory != directory else { throw SnapshotError("--wal-dir must be a directory of its own, not --data-dir itself") }
        if let logDirectory, try disk.exists(logDirectory) { try SnapshotRestore.checkVacancy("wal-dir", logDirectory, disk) }
        let file = try SnapshotFile(path: path)
        try file.checkForm()
        if !skipsHashCheck { try file.verifyHash(progress) }
        if !file.hasHash { try refuseContradictions() }

        let isNew = try !disk.exists(directory)
        let isLogNew = try logDirectory.map { directory throws(DiskError) in try !disk.exists(directory) } ?? false
        let work = directory + "/" + SnapshotRestore.workDirectory
        if try disk.exists(work) {
            // Left over from a restore that was killed: one that runs has it locked.
            let lock = try SnapshotRestore.lock(work)
            defer { close(lock) }
            SnapshotRestore.removeTree(work, disk)
        }
        let outcome: Outcome
        var hasLog = false
        do {
            try disk.makeDirectory(work + "/member/store")
            let lock = try SnapshotRestore.lock(work)
            defer { close(lock) }
            do {
                outcome = try build(file, members, own, in: work, logDirectory, hasLog: &hasLog, disk, progress)
                // Under their own name only when whole: a member that starts finds everything or nothing.
                try disk.rename(work + "/member", to: directory + "/member")
            } catch {
                // A node may have started in these directories meanwhile, so only this restore's own files go.
                SnapshotRestore.removeTree(work, disk)
                if let logDirectory, hasLog { SnapshotRestore.removeLog(in: logDirectory, disk) }
                if let logDirectory, isLogNew { rmdir(logDirectory) }
                if isNew { rmdir(directory) }
                throw error
            }
        } catch let fault as BoltFault {
            throw SnapshotError("\(path): \(fault)")
        }
        try disk.remove(work)
        try disk.syncDirectory(directory)
        try disk.syncDirectory(SnapshotRestore.parent(of: directory))
        return outcome
    }

    /// A database from a data directory may have lost a part of its last commit, and still be a well-formed tree.
    private func refuseContradictions() throws {
        let finding: String
        do {
            let reader = try BoltReader(SnapshotFile(path: path))
            guard let contradiction = try DatabaseAudit.contradiction(in: reader) else { return }
            finding = "\(path) contradicts itself: \(contradiction)"
        } catch let fault as BoltFault {
            finding = "\(path): \(fault)"
        }
        throw SnapshotError("\(finding). \(SnapshotError.lastResort)")
    }

    /// - Parameter hasLog: set when this restore has created the log.
    private func build(_ file: SnapshotFile, _ members: [Member], _ own: MemberID, in work: String, _ logDirectory: String?,
                       hasLog: inout Bool, _ disk: PosixDisk,
                       _ progress: (SnapshotProgress) -> Void) throws -> Outcome {
        let cluster = Identifiers.cluster(members: members.map(\.id))
        let reader = try BoltReader(file)
        // Room for what a large file becomes, and for the quota that its server will have at the least.
        let mapSize = LMDBBackend.mapSizeBytes(quotaBytes: Int(clamping: max(file.size * 2, 2 << 30)))
        let stores = StoreDirectory.lmdb(in: work, disk: disk, mapSizeBytes: mapSize)
        var outcome = Outcome(member: own, cluster: cluster, revision: 0, entries: 0, unknownBuckets: [])
        // The first entries of the log would be the members' own, one each, in term 1: all members of the cluster stand behind them. (etcd)
        let position = LogPosition(index: LogIndex(UInt64(members.count)), term: Term(1))
        do {
            let backend = try stores.open(1)
            try copy(reader, to: backend, members, position, &outcome) {
                progress(SnapshotProgress(step: "restoring", doneBytes: min(file.readBytes - (skipsHashCheck ? 0 : file.fileSize), file.size), totalBytes: file.size))
            }
        }
        try stores.sync()
        let log = try WriteAheadLog.create(directory: logDirectory ?? work + "/member/log", disk: disk, identity: LogIdentity(cluster: cluster, member: own),
                                           hardState: HardState(term: position.term, vote: members.map(\.id).min()!), start: position)
        hasLog = true
        log.close()
        if let logDirectory { try MemberFiles.noteLogDirectory(logDirectory, in: work, disk: disk) }
        try EtcdGuardFile.create(in: work, disk: disk)
        try disk.syncDirectory(work + "/member")
        return outcome
    }

    private func copy(_ reader: BoltReader, to backend: any Backend, _ members: [Member], _ position: LogPosition, _ outcome: inout Outcome,
                      _ tell: () -> Void) throws {
        let walk = try BoltWalk(reader)
        let known = walk.buckets.map { Table(bucket: $0.name) }
        for needed in [Table.key, .meta] where !known.contains(needed) {
            throw SnapshotError("\(path) is no snapshot of etcd 3: it has no bucket \"\(needed.name)\"")
        }
        var batch = BackendBatch()
        func commit() throws {
            try backend.commit(batch)
            batch.removeAll()
            tell()
        }
        var tables = RestoredTables()
        for (bucket, table) in zip(walk.buckets, known) {
            var cursor = walk.cursor(bucket)
            guard let table else {
                outcome.unknownBuckets.append(bucket.text)
                while try cursor.advance() {}
                continue
            }
            while try cursor.advance() {
                let refusal: String? = cursor.withEntry { key, value in
                    if let fault = table.fault(key: key, value: value) { return "\(path) is damaged: \(fault)" }
                    guard key.count <= AuthStore.maxNameBytes else {
                        return "\(path): a name in \(table.name) has \(key.count) bytes, and this store takes "
                            + "\(AuthStore.maxNameBytes) at most: rename it before the snapshot"
                    }
                    tables.take(table, key: key, value: value, into: &batch)
                    return nil
                }
                if let refusal { throw SnapshotError(refusal) }
                if batch.bytes >= SnapshotRestore.batchBytes { try commit() }
            }
        }
        try walk.finish()
        if bumpRevision > 0, !tables.bumpRevision(by: bumpRevision, into: &batch) {
            throw SnapshotError("--bump-revision \(bumpRevision): revision \(tables.revision) cannot go up by so much")
        }
        try commit()
        tables.finish(members, applied: position, into: &batch)
        try commit()
        (outcome.revision, outcome.entries) = (tables.revision, tables.entries)
    }

    /// What may be in a directory before there is a member: the lock of one before, and what the file system puts into its root.
    private static let bystanders: Set<String> = ["LOCK", "lost+found"]

    /// - Throws: etcd's sentence, with the names that are in the way.
    private static func checkVacancy(_ flag: String, _ directory: String, _ disk: PosixDisk) throws(SnapshotError) {
        let message = "\(flag) \"\(directory)\" not empty or could not be read"
        let names: [String]
        do { names = try disk.list(directory) } catch { throw SnapshotError("\(message): \(error.message)") }
        let strangers = names.filter { !bystanders.contains($0) && $0 != workDirectory }.sorted()
        if strangers.isEmpty { return }
        throw SnapshotError("\(message): \(strangers.prefix(3).joined(separator: ", "))\(strangers.count > 3 ? " and \(strangers.count - 3) more are" : strangers.count > 1 ? " are" : " is") in it")
    }

    /// - Returns: the open directory. The lock ends with it, also when this process is killed.
    private static func lock(_ directory: String) throws(SnapshotError) -> Int32 {
        let file = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        // File systems without locks have other errors: then nothing is known of another restore.
        guard file >= 0, flock(file, LOCK_EX | LOCK_NB) != 0, errno == EWOULDBLOCK else { return file }
        close(file)
        throw SnapshotError("another restore is writing to \(directory)")
    }

    private static func parent(of path: String) -> String {
        guard let slash = path.lastIndex(of: "/") else { return "." }
        return slash == path.startIndex ? "/" : String(path[..<slash])
    }

    private static func removeLog(in directory: String, _ disk: PosixDisk) {
        for name in (try? disk.list(directory)) ?? [] where name.hasPrefix("wal-") {
            try? disk.remove(directory + "/" + name)
        }
    }

    private static func removeTree(_ path: String, _ disk: PosixDisk) {
        // First, so that a link is never followed.
        if (try? disk.remove(path)) != nil { return }
        for name in (try? disk.list(path)) ?? [] { removeTree(path + "/" + name, disk) }
        try? disk.remove(path)
    }
}
