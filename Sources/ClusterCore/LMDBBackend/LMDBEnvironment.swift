import CQuarterdeckLMDB
import QuarterdeckPlatform
import Store
import Synchronization

/// One open LMDB file and the writes to it. It closes with its last reference.
final class LMDBEnvironment: @unchecked Sendable {
    // @unchecked: LMDB allows the use of an environment from any thread, and only the one writer uses `committedPages`.
    let handle: OpaquePointer
    let databases: [MDB_dbi]
    let claim: PathClaim
    private var committedPages = ReadPages()
    private let isDiscarded = Atomic(false)

    init(_ handle: OpaquePointer, _ databases: [MDB_dbi], _ claim: PathClaim) {
        self.handle = handle
        self.databases = databases
        self.claim = claim
    }

    deinit {
        if isDiscarded.load(ordering: .acquiring) {
            FileDisposal(environment: handle).start()
        } else {
            Self.close(handle)
        }
    }

    /// The file has lost its name, so closing it frees its blocks. That takes long, and is left to another thread.
    func discard() { isDiscarded.store(true, ordering: .releasing) }

    // MARK: The descriptor

    static func descriptor(of handle: OpaquePointer) -> Int32 {
        var descriptor: Int32 = -1
        mdb_env_get_fd(handle, &descriptor)
        return descriptor
    }

    /// Refuses a file that another process writes: the two would not see each other's table of readers.
    static func lock(_ handle: OpaquePointer, _ path: String) throws(BackendError) {
        let descriptor = descriptor(of: handle)
        // A child process would keep the lock, and the blocks of a file that was replaced.
        _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        // Other errors mean that the file system has no locks.
        guard flock(descriptor, LOCK_EX | LOCK_NB) != 0, errno == EWOULDBLOCK else { return }
        throw BackendError(operation: "open \(path)", code: EBUSY, message: "the file is open in another process")
    }

    /// Root may defragment the store of a stopped node, and the node's user must still be able to open it.
    func takeOwnerAndMode(of other: LMDBEnvironment) {
        var facts = stat()
        guard fstat(Self.descriptor(of: other.handle), &facts) == 0 else { return }
        // Other users cannot give a file away, and some file systems have no owners.
        _ = fchown(Self.descriptor(of: handle), facts.st_uid, facts.st_gid)
        _ = fchmod(Self.descriptor(of: handle), facts.st_mode & 0o777)
    }

    static func close(_ handle: OpaquePointer) {
        // A child process that is just starting has a copy of the descriptor.
        _ = flock(descriptor(of: handle), LOCK_UN)
        mdb_env_close(handle)
    }

    // MARK: Writing

    static var appending: UInt32 { UInt32(MDB_APPEND | MDB_RESERVE) }
    private static var inserting: UInt32 { UInt32(MDB_RESERVE) }

    func commit(_ batch: BackendBatch) throws(BackendError) {
        try write { transaction throws(BackendError) in
            var changes = batch.sequence
            try putCopied(&changes, transaction)
            try apply(changes, transaction)
        }
        if batch.sequence.contains(where: { if case .put(.key, _, _) = $0 { true } else { false } }) {
            try noteLastPage()
        }
    }

    /// Runs `body` in a write transaction, and commits it.
    func write(_ body: (_ transaction: OpaquePointer) throws(BackendError) -> Void) throws(BackendError) {
        var transaction: OpaquePointer?
        try check(mdb_txn_begin(handle, nil, 0, &transaction), "commit")
        do throws(BackendError) {
            try body(transaction!)
        } catch {
            mdb_txn_abort(transaction)
            throw error
        }
        // Syncs data pages, then the meta page. Frees the transaction, also on failure.
        try check(mdb_txn_commit(transaction), "commit")
    }

    func apply(_ changes: some Sequence<BackendBatch.Change>, _ transaction: OpaquePointer) throws(BackendError) {
        // Revisions come in ascending order: a cursor that stays at the end appends without a search, and pages are
        // filled instead of split in halves.
        var appender: OpaquePointer?
        defer { if let appender { mdb_cursor_close(appender) } }
        for change in changes {
            switch change {
            case .put(.key, let key, let value):
                if appender == nil {
                    try check(mdb_cursor_open(transaction, database(.key), &appender), "put into key")
                }
                let status = key.withUnsafeBytes { key in value.withUnsafeBytes { append(key, $0, with: appender) } }
                try check(status, "put into key")
            case .put(let table, let key, let value):
                let status = put(table, key, value) { mdb_put(transaction, database(table), $0, $1, Self.inserting) }
                try check(status, "put into \(table.name)")
            case .delete(let table, let key):
                let status = key.withUnsafeBytes { raw in
                    var name = MDB_val(raw)
                    return mdb_del(transaction, database(table), &name, nil)
                }
                // Nothing there is fine; neither is a key that cannot be there.
                if status == MDB_NOTFOUND || status == MDB_BAD_VALSIZE { continue }
                try check(status, "delete from \(table.name)")
            case .clear(let table):
                try check(mdb_drop(transaction, database(table), 0), "clear \(table.name)")
            }
        }
    }

    private func putCopied(_ changes: inout BackendBatch.Changes, _ transaction: OpaquePointer) throws(BackendError) {
        var appender: OpaquePointer?
        var status = mdb_cursor_open(transaction, database(.key), &appender)
        defer { if let appender { mdb_cursor_close(appender) } }
        while status == MDB_SUCCESS, changes.lendCopied({ status = append($0, $1, with: appender) }) {}
        try check(status, "put into key")
    }

    private func append(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer, with cursor: OpaquePointer?) -> Int32 {
        let status = put(.key, raw: key, value) { mdb_cursor_put(cursor, $0, $1, Self.appending) }
        guard status == MDB_KEYEXIST else { return status }
        return put(.key, raw: key, value) { mdb_cursor_put(cursor, $0, $1, Self.inserting) }
    }

    @inline(__always)
    func database(_ table: Table) -> MDB_dbi { databases[Int(table.rawValue)] }

    typealias Reserve = (_ key: UnsafeMutablePointer<MDB_val>, _ room: UnsafeMutablePointer<MDB_val>) -> Int32

    @inline(__always)
    private func put(_ table: Table, _ key: [UInt8], _ value: [UInt8], _ reserve: Reserve) -> Int32 {
        key.withUnsafeBytes { key in value.withUnsafeBytes { put(table, raw: key, $0, reserve) } }
    }

    /// LMDB makes room in the page; value and seal go right there.
    @inline(__always)
    func put(
        _ table: Table, raw key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer, _ reserve: Reserve
    ) -> Int32 {
        var name = MDB_val(key)
        var room = MDB_val(mv_size: value.count + RecordSeal.size, mv_data: nil)
        let status = reserve(&name, &room)
        if status == MDB_SUCCESS { RecordSeal.write(table, key, value, to: room.mv_data) }
        return status
    }

    /// The next commit reads the page of the newest revision through the map. Without this, a node that only gets
    /// writes would keep all those pages.
    func noteLastPage() throws(BackendError) {
        var transaction: OpaquePointer?
        try check(mdb_txn_begin(handle, nil, UInt32(MDB_RDONLY), &transaction), "commit")
        defer { mdb_txn_abort(transaction) }
        var cursor: OpaquePointer?
        try check(mdb_cursor_open(transaction, database(.key), &cursor), "commit")
        defer { mdb_cursor_close(cursor) }
        var key = MDB_val()
        var value = MDB_val()
        guard mdb_cursor_get(cursor, &key, &value, MDB_LAST) == MDB_SUCCESS else { return }
        committedPages.noteCommit(at: UInt(bitPattern: key.mv_data))
    }

    // MARK: Sizes

    /// Free pages are listed in LMDB's own table 0, a list per transaction that freed them.
    func measure() throws(BackendError) -> BackendSize {
        var info = MDB_envinfo()
        try check(mdb_env_info(handle, &info), "size")
        var facts = MDB_stat()
        try check(mdb_env_stat(handle, &facts), "size")
        var transaction: OpaquePointer?
        try check(mdb_txn_begin(handle, nil, UInt32(MDB_RDONLY), &transaction), "size")
        defer { mdb_txn_abort(transaction) }
        var cursor: OpaquePointer?
        try check(mdb_cursor_open(transaction, 0, &cursor), "size")
        defer { mdb_cursor_close(cursor) }
        var free = 0
        var key = MDB_val()
        var value = MDB_val()
        var status = mdb_cursor_get(cursor, &key, &value, MDB_FIRST)
        while status == MDB_SUCCESS {
            free += UnsafeRawBufferPointer(value).loadUnaligned(as: Int.self)
            status = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)
        }
        if status != MDB_NOTFOUND { try check(status, "size") }
        let allocated = Int64(info.me_last_pgno + 1) * Int64(facts.ms_psize)
        let used = max(0, allocated - Int64(free) * Int64(facts.ms_psize))
        return BackendSize(allocatedBytes: allocated, usedBytes: used)
    }

    func countRecords(of table: Table) throws(BackendError) -> Int {
        var transaction: OpaquePointer?
        try check(mdb_txn_begin(handle, nil, UInt32(MDB_RDONLY), &transaction), "count \(table.name)")
        defer { mdb_txn_abort(transaction) }
        var facts = MDB_stat()
        try check(mdb_stat(transaction, database(table), &facts), "count \(table.name)")
        return facts.ms_entries
    }
}
