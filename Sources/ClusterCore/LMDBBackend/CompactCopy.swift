import CQuarterdeckLMDB
import QuarterdeckPlatform
import Store

/// A copy of the store without its free pages, which is written in steps between commits.
///
/// Records are copied in the order of table and key. After each step and each commit, the copy has exactly the store's
/// records before `next`. A commit repeats its changes before `next` in the copy, and then copies as many bytes as it
/// added from `next` on. So no change waits in memory, no snapshot stays open, and the uncopied part never grows.
final class CompactCopy: @unchecked Sendable {
    // @unchecked: everything that changes is used under the backend's `writer` lock.

    /// A record's cost beside its key and value: LMDB's node and the seal.
    private static let recordOverheadBytes = 16
    /// The copy leaves this much of the disk to the log and the store, whose failure would stop the node: two segments
    /// of the log. On a fuller disk it leaves half of what was free, so that a small store can still be rewritten.
    private static let mostReservedBytes: UInt64 = 128 << 20

    /// Commits to it do not sync.
    let file: LMDBEnvironment
    private let path: String
    private let source: any BackendReader
    private let reservedBytes: UInt64
    /// The first record that is not copied. An empty key is the beginning of the table. nil: all are copied.
    private var next: (table: Table, key: [UInt8])? = (Table.allCases[0], [])
    private var failure: BackendError?

    init(of source: any BackendReader, into file: LMDBEnvironment, at path: String) {
        self.source = source
        self.file = file
        self.path = path
        reservedBytes = min(Self.mostReservedBytes, (LMDBBackend.freeBytes(path) ?? 0) / 2)
        source.release()
    }

    /// Copies about so many bytes. Throws what went wrong in `follow`, too.
    /// - Returns: whether the copy is complete.
    func advance(byBytes bytes: Int) throws(BackendError) -> Bool {
        write([], thenCopy: bytes)
        if let failure { throw failure }
        return next == nil
    }

    /// Catches up with a batch that the store has just committed. A failure ends the copy, not the commit.
    func follow(_ batch: BackendBatch) {
        var addedBytes = 0
        for change in batch.sequence where !isCopied(change) {
            if case .put(_, let key, let value) = change {
                addedBytes += key.count + value.count + Self.recordOverheadBytes
            }
        }
        write(batch.sequence.lazy.filter(isCopied), thenCopy: addedBytes)
    }

    func fail(_ error: BackendError) { failure = failure ?? error }

    /// The last check before the complete copy replaces `store`. Checksums do not detect a missing record.
    func verify(against store: LMDBEnvironment) throws(BackendError) {
        if let failure { throw failure }
        precondition(next == nil && file.databases == store.databases, "\(path) cannot replace the store")
        for table in Table.allCases {
            let found = try file.countRecords(of: table)
            let expected = try store.countRecords(of: table)
            guard found == expected else {
                let message = "the copy has \(found) of the \(expected) records of table \(table.name)"
                throw BackendError(operation: "defragment", code: EIO, message: message)
            }
        }
    }

    private func isCopied(_ change: BackendBatch.Change) -> Bool {
        guard let next else { return true }
        switch change {
        case .put(let table, let key, _), .delete(let table, let key):
            return table == next.table ? key.lexicographicallyPrecedes(next.key) : table.rawValue < next.table.rawValue
        case .clear(let table):
            return table.rawValue <= next.table.rawValue
        }
    }

    /// One transaction of the copy.
    private func write(_ changes: some Sequence<BackendBatch.Change>, thenCopy bytes: Int) {
        guard failure == nil else { return }
        defer { source.release() }
        do throws(BackendError) {
            try checkRoom()
            try source.refresh()
            try file.write { transaction throws(BackendError) in
                try file.apply(changes, transaction)
                var left = bytes
                while left > 0, let start = next { try append(start.table, from: start.key, &left, transaction) }
            }
            try file.noteLastPage()
        } catch {
            failure = error
        }
    }

    private func checkRoom() throws(BackendError) {
        guard let free = LMDBBackend.freeBytes(path), free < reservedBytes else { return }
        let message = "No space left on device: the disk has no room for a copy of the data in use"
        throw BackendError(operation: "defragment", code: ENOSPC, message: message)
    }

    /// Copies records until the table ends or `left` bytes are used up, and moves `next`. Appending fills each page.
    private func append(
        _ table: Table, from start: [UInt8], _ left: inout Int, _ transaction: OpaquePointer
    ) throws(BackendError) {
        var cursor: OpaquePointer?
        try check(mdb_cursor_open(transaction, file.database(table), &cursor), "copy \(table.name)")
        defer { mdb_cursor_close(cursor) }
        var status = MDB_SUCCESS
        next = Table(rawValue: table.rawValue + 1).map { ($0, []) }
        try source.scan(table, from: start) { key, value in
            guard left > 0 else {
                next = (table, Array(key))
                return false
            }
            left -= key.count + value.count + Self.recordOverheadBytes
            status = file.put(table, raw: key, value) { mdb_cursor_put(cursor, $0, $1, LMDBEnvironment.appending) }
            return status == MDB_SUCCESS
        }
        try check(status, "copy \(table.name)")
    }
}
