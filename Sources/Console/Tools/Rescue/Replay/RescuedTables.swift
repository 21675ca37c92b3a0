import Algorithms
import Base
import QuarterdeckSystem
import Server
import Store

/// The tables of the rescued state, as a store's backend. The key table is a list of records, whose bytes stay in the
/// member's database or in the spool. It is its own reader, and always shows the latest commit.
final class RescuedTables: Backend, BackendReader, @unchecked Sendable {
    // @unchecked: one thread at a time uses it.
    let scan: DatabaseScan
    /// Ascending by position. IDs beyond those of the scan are places in `made`.
    private(set) var ids: [Record.ID]
    /// The last revision in which the replay has made a record that the database has too.
    private(set) var confirmedThrough = Revision.zero
    /// The step that a scan of the key table reports. nil: none.
    var step: String?
    private var made: [Record] = []
    /// By place in `ids`: a compaction has removed the record.
    private var isRemoved: [Bool]
    private let small = MemoryBackend()
    private let spool: Spool
    private let meter: Meter

    init(_ start: StartingPoint, _ scan: DatabaseScan, _ spool: Spool, _ meter: Meter) throws(BackendError) {
        self.scan = scan
        self.spool = spool
        self.meter = meter
        ids = start.ids
        isRemoved = Array(repeating: false, count: ids.count)
        var batch = BackendBatch()
        for table in Commit.ruleTables {
            for row in table == .lease ? start.leases : start.commit.tables[table] ?? [] {
                batch.put(table, row.key, row.value)
            }
        }
        if start.commit.compacted > .zero {
            // The store runs this compaction again, which also removes the stale ones among loose records.
            batch.put(.meta, MetaKey.scheduledCompactRevision, Table.revisionKey(main: start.commit.compacted.rawValue))
        }
        try small.commit(batch)
    }

    subscript(id: Record.ID) -> Record { id < scan.records.count ? scan[id] : made[Int(id) - scan.records.count] }

    /// The records from this revision on.
    func ids(from revision: Revision) -> ArraySlice<Record.ID> {
        ids[ids.partitioningIndex { self[$0].position.revision >= revision }...]
    }

    /// Adds a record of the database behind all others.
    func append(_ id: Record.ID) {
        ids.append(id)
        isRemoved.append(false)
    }

    /// Adds rows at any place in the key table. Call it before a store loads the tables.
    func insert(_ rows: some Sequence<Commit.Row>) throws(BackendError) {
        for row in rows { try add(row.key, row.value) }
        if !made.isEmpty { ids = ids.sorted { self[$0].position < self[$1].position } }
    }

    func hasSameRecords(as other: RescuedTables) -> Bool {
        ids.elementsEqual(other.ids) { self[$0].hasSameBytes(as: other[$1]) }
    }

    func hasAlarm() throws(BackendError) -> Bool {
        var isFound = false
        try scan(.alarm, from: []) { _, _ in
            isFound = true
            return false
        }
        return isFound
    }

    func key(of id: Record.ID) throws -> [UInt8] { try decodeKeyValue(bytes(of: id)).key }

    private func bytes(of id: Record.ID) throws(BackendError) -> [UInt8] {
        let record = self[id]
        let bytes =
            id < scan.records.count
            ? scan.pages?.file.read(at: record.offset, count: Int(record.length))
            : spool.read(at: record.offset, count: Int(record.length))
        guard let bytes, CRC32C.checksum(bytes) == record.checksum else {
            let message = "revision \(record.position.revision) has changed on the disk: stop the member, and try again"
            throw BackendError(operation: "read", code: BackendError.damagedCode, message: message)
        }
        return bytes
    }

    private func place(of key: [UInt8]) -> Int? {
        guard let position = Record.Position(tableKey: key) else { return nil }
        let place = ids.partitioningIndex { self[$0].position >= position }
        return place < ids.count && self[ids[place]].position == position ? place : nil
    }

    // MARK: Backend

    var size: BackendSize { BackendSize(allocatedBytes: 0, usedBytes: 0) }
    func makeReader() -> any BackendReader { self }

    func commit(_ batch: BackendBatch) throws(BackendError) {
        var others = BackendBatch()
        for change in batch.sequence {
            switch change {
            case .put(.key, let key, let value): try add(key, value)
            case .delete(.key, let key): if let place = place(of: key) { isRemoved[place] = true }
            default: others.changes.append(change)
            }
        }
        try small.commit(others)
    }

    private func add(_ key: [UInt8], _ value: [UInt8]) throws(BackendError) {
        var lease = LeaseID.none
        guard var record = Record(key: key, value: value, offset: 0, lease: &lease) else {
            throw BackendError(operation: "put", code: BackendError.damagedCode, message: "the revision is too high")
        }
        let first = scan.records.partitioningIndex { $0.position >= record.position }
        let rivals = scan.records[first...].prefix { $0.position == record.position }
        if let same = rivals.firstIndex(where: record.hasSameBytes) {
            confirmedThrough = record.position.revision
            return append(Record.ID(same))
        }
        do { record.offset = try spool.append(value) } catch {
            throw BackendError(operation: "put", code: 0, message: "\(error)")
        }
        append(Record.ID(scan.records.count + made.count))
        made.append(record)
    }

    // MARK: BackendReader

    func refresh() {}
    func release() {}

    func get<R>(_ table: Table, _ key: [UInt8], _ body: (UnsafeRawBufferPointer) -> R) throws(BackendError) -> R? {
        guard table == .key else { return try small.makeReader().get(table, key, body) }
        guard let place = place(of: key), !isRemoved[place] else { return nil }
        return try bytes(of: ids[place]).withUnsafeBytes(body)
    }

    func scan(
        _ table: Table, from start: [UInt8], _ body: (UnsafeRawBufferPointer, UnsafeRawBufferPointer) -> Bool
    ) throws(BackendError) {
        guard table == .key else { return try small.makeReader().scan(table, from: start, body) }
        let first = ids.partitioningIndex { compareBytes(self[$0].tableKey, start) >= 0 }
        for place in first..<ids.count where !isRemoved[place] {
            if let step { meter.show(step, place, of: ids.count) }
            let value = try bytes(of: ids[place])
            guard self[ids[place]].tableKey.withUnsafeBytes({ key in value.withUnsafeBytes { body(key, $0) } }) else {
                return
            }
        }
    }
}
