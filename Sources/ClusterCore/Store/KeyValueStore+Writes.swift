import Base

/// A request that may change keys.
package enum WriteRequest: Sendable {
    case put(PutRequest)
    case deleteRange(DeleteRangeRequest)
    case txn(TxnRequest)

    /// The bytes that the request counts against the quota.
    package var quotaCost: Int {
        switch self {
        case .put(let request): request.quotaCost
        case .deleteRange: 0
        case .txn(let request): request.quotaCost
        }
    }
}

/// Takes the events of a large deletion piece by piece, so that they are never in memory together.
package protocol EventSink: AnyObject {
    /// The store hands its events over when it has more than this.
    var maxListedEvents: Int { get }
    func take(_ events: [StoreEvent])
}

// Applying a write does only what changes the state. The reads for its answer are noted in a `WriteAnswer`.
extension KeyValueStore {
    /// The keys that a deletion ends in one walk through the index. Their tombstones share one array.
    private static let keysPerPiece = 256
    /// Each event of a deletion has two copies of its key. Beyond this many bytes of keys the sink gets the events.
    private static let maxListedKeyBytes = 4 << 20

    /// Applies a write. Errors, without effect: `.keyNotFound`, `.leaseNotFound`, `.futureRev`, `.compacted`.
    /// - Parameters:
    ///   - isAnswered: false if no client waits at this member. The answer then has no reads.
    ///   - reader: is used only for VALUE compares and ignore_value. Refresh it after each `batchCommitted`.
    package func apply(
        _ request: WriteRequest, isAnswered: Bool, reader: any BackendReader, sink: (any EventSink)? = nil,
        leaseExists: (LeaseID) -> Bool
    ) throws(ServiceError) -> WriteAnswer {
        var transaction = Transaction(main: revision.next, isAnswered: isAnswered, sink: sink)
        let outcome: WriteAnswer.Outcome
        do throws(ReadFault) {
            switch request {
            case .put(let request):
                if request.lease != .none && !leaseExists(request.lease) { throw .service(.leaseNotFound) }
                if request.ignoreValue || request.ignoreLease {
                    guard let entry = index.find(request.key), entry.isLive else { throw .service(.keyNotFound) }
                }
                outcome = try put(request, in: &transaction, reader: reader)
            case .deleteRange(let request):
                outcome = deleteRange(request, in: &transaction)
            case .txn(let request):
                let path = try checkedPath(request, reader: reader, leaseExists)
                var at = 0
                outcome = try execute(request, path, &at, in: &transaction, reader: reader)
            }
        } catch {
            throw report(error)
        }
        finish(transaction)
        return WriteAnswer(outcome: outcome, after: transaction.hasReads ? snapshot() : nil)
    }

    /// Deletes the live ones of `keys` in one revision, numbered in the order given.
    package func deleteKeys(_ keys: [Key], sink: (any EventSink)?) {
        var transaction = Transaction(main: revision.next, isAnswered: false, sink: sink)
        for key in keys where index.find(key.bytes)?.isLive ?? false {
            delete(key.bytes, in: &transaction)
            counters.delete()
        }
        finish(transaction)
    }

    // MARK: One transaction

    /// The changes of one main revision while they are made.
    private struct Transaction {
        let main: Revision
        let isAnswered: Bool
        let sink: (any EventSink)?
        var sub: UInt32 = 0
        /// The answer needs values or ranges.
        var hasReads = false
        /// The deleted keys whose events the sink has not got yet.
        var listedKeyBytes = 0
        var hasChanges: Bool { sub > 0 }
        /// The revision of a sub-response's header, and of a range.
        var visibleRevision: Revision { hasChanges ? main : Revision(main.rawValue - 1) }
        mutating func next(tombstone: Bool) -> StoredChange {
            defer { sub += 1 }
            return StoredChange(main: main.rawValue, sub: sub, tombstone: tombstone)
        }
    }

    private func finish(_ transaction: Transaction) {
        counters.endTransaction()
        if transaction.hasChanges { revision = transaction.main }
    }

    func report(_ error: ReadFault) -> ServiceError {
        counters.endTransaction()
        if case .backend(let failure) = error, fault == nil { fault = failure }
        return error.serviceError
    }

    /// The store as it is now, at `revision`. The next change copies the tree nodes that this still shares.
    private func view(at revision: Revision) -> StoreSnapshot {
        StoreSnapshot(revision: revision, compactRevision: compactRevision, index: index, overlay: overlay, epoch: nil)
    }

    /// Notes a read of the store as it is at this point of the transaction.
    private func read(_ request: RangeRequest, in transaction: inout Transaction) -> WriteAnswer.Read? {
        guard transaction.isAnswered else { return nil }
        transaction.hasReads = true
        return WriteAnswer.Read(request, on: view(at: transaction.visibleRevision))
    }

    private func put(
        _ request: PutRequest, in transaction: inout Transaction, reader: any BackendReader
    ) throws(ReadFault) -> WriteAnswer.Outcome {
        var previous: StoredChange?
        var value = request.value
        // An ignore_value put whose key an earlier operation of the same transaction deleted writes an empty value.
        // The check before the transaction does not see this; etcd 3.5 panics here.
        if request.prevKV || request.ignoreValue, let entry = index.find(request.key), entry.isLive {
            if request.ignoreValue {
                let old = try view(at: revision).withValue(entry.latest, reader) { raw in
                    KeyValueView(raw).map { [UInt8]($0.value(in: raw)) }
                }
                guard let old else { throw .malformed(entry.latest) }
                value = old
            }
            if request.prevKV, transaction.isAnswered {
                previous = entry.latest
                transaction.hasReads = true
            }
        }
        if request.prevKV || request.ignoreValue || request.ignoreLease { counters.range() }
        counters.put(bytes: request.key.count + value.count)
        let change = transaction.next(tombstone: false)
        let main = transaction.main.rawValue
        let (created, version, lease, previousLease) = index.modify(request.key) { entry in
            let previousLease = entry.lease
            let created = entry.isLive ? entry.createRevision : main
            let version = entry.isLive ? entry.version + 1 : 1
            let lease = request.ignoreLease ? entry.lease : request.lease.rawValue
            entry.record(change, createRevision: created, version: version, lease: lease)
            return (created, version, LeaseID(lease), LeaseID(previousLease))
        }
        let kv = encodeKeyValue(
            key: request.key, createRevision: Revision(created), modRevision: transaction.main, version: version,
            value: value, lease: lease)
        remember(OverlaySlot(change: change, bytes: kv), valueBytes: kv.count)
        events.append(
            StoreEvent(
                kind: .put, key: Key(request.key), change: change.id, kv: kv, isCreate: created == main, lease: lease,
                previousLease: previousLease))
        return .put(transaction.main, previous: previous)
    }

    private func deleteRange(_ request: DeleteRangeRequest, in transaction: inout Transaction) -> WriteAnswer.Outcome {
        let bounds = KeyBounds(request.range)
        let count = index.liveCount(in: bounds)
        var previous: WriteAnswer.Read?
        if request.prevKV {
            counters.range()
            let range = RangeRequest(key: request.key, rangeEnd: request.rangeEnd)
            if count > 0 { previous = read(range, in: &transaction) }
        }
        counters.delete()
        var left = count
        while left > 0 { left -= deletePiece(of: bounds, in: &transaction) }
        return .deleteRange(transaction.visibleRevision, deleted: Int64(count), previous: previous)
    }

    /// Deletes the first keys that are still alive, and returns their number.
    private func deletePiece(of bounds: KeyBounds, in transaction: inout Transaction) -> Int {
        var tombstones = ByteWriter()
        var slots: [(change: StoredChange, start: Int, end: Int)] = []
        var deletions: [StoreEvent] = []
        index.endLive(in: bounds, limit: KeyValueStore.keysPerPiece) { key, entry in
            let change = transaction.next(tombstone: true)
            deletions.append(.deletion(of: Key([UInt8](key)), change, previousLease: LeaseID(entry.lease)))
            entry.record(change, createRevision: 0, version: 0, lease: 0)
            let start = tombstones.bytes.count
            tombstones.writeEncodedMessage(1, key)
            slots.append((change, start, tombstones.bytes.count))
        }
        // A copy has no spare capacity.
        let bytes = tombstones.bytes.withUnsafeBytes { [UInt8]($0) }
        for (change, start, end) in slots {
            remember(OverlaySlot(change: change, packedAt: UInt32(start), bytes: bytes), valueBytes: end - start)
        }
        precondition(!deletions.isEmpty, "the index counts live keys that it does not have")
        events += deletions
        handOverEvents(of: &transaction, adding: bytes.count)
        return deletions.count
    }

    /// Precondition: the key is alive.
    private func delete(_ key: [UInt8], in transaction: inout Transaction) {
        let change = transaction.next(tombstone: true)
        let previousLease = index.modify(key) { entry in
            precondition(entry.isLive, "deletion of a key that is not alive at \(change.id)")
            let previousLease = entry.lease
            entry.record(change, createRevision: 0, version: 0, lease: 0)
            return previousLease
        }
        let tombstone = KeyValue(key: key).encoded()
        remember(OverlaySlot(change: change, bytes: tombstone), valueBytes: tombstone.count)
        events.append(.deletion(of: Key(key), change, previousLease: LeaseID(previousLease)))
        handOverEvents(of: &transaction, adding: key.count)
    }

    private func handOverEvents(of transaction: inout Transaction, adding keyBytes: Int) {
        guard let sink = transaction.sink else { return }
        transaction.listedKeyBytes += keyBytes
        if events.count > sink.maxListedEvents || transaction.listedKeyBytes > KeyValueStore.maxListedKeyBytes {
            transaction.listedKeyBytes = 0
            sink.take(takeEvents())
        }
    }

    private func remember(_ slot: OverlaySlot, valueBytes: Int) {
        overlay.append(slot, valueBytes: valueBytes)
        pendingBytes += valueBytes + 18
    }

    // MARK: Transactions of requests

    /// The branches that the transaction takes, after all its checks.
    private func checkedPath(
        _ request: TxnRequest, reader: any BackendReader, _ leaseExists: (LeaseID) -> Bool
    ) throws(ReadFault) -> TxnPath {
        let before = view(at: revision)
        var compared = 0
        let path = try before.choosePath(request, reader: reader, compared: &compared)
        counters.range(compared)
        counters.endTransaction()
        // etcd 3.5 checks all puts before any range.
        var at = 0
        try checkPuts(request, path, &at, leaseExists)
        try before.checkRanges(request, path)
        return path
    }

    /// Refuses puts along the path that cannot be done on the state before the transaction.
    private func checkPuts(
        _ request: TxnRequest, _ path: TxnPath, _ at: inout Int, _ leaseExists: (LeaseID) -> Bool
    ) throws(ReadFault) {
        let ops = path[at] ? request.success : request.failure
        at += 1
        for op in ops {
            switch op {
            case .put(let put):
                if put.ignoreValue || put.ignoreLease {
                    guard let entry = index.find(put.key), entry.isLive else { throw .service(.keyNotFound) }
                }
                if put.lease != .none && !leaseExists(put.lease) { throw .service(.leaseNotFound) }
            case .txn(let nested): try checkPuts(nested, path, &at, leaseExists)
            case .none, .range, .deleteRange: continue
            }
        }
    }

    private func execute(
        _ request: TxnRequest, _ path: TxnPath, _ at: inout Int, in transaction: inout Transaction,
        reader: any BackendReader
    ) throws(ReadFault) -> WriteAnswer.Outcome {
        let succeeded = path[at]
        at += 1
        let ops = succeeded ? request.success : request.failure
        var outcomes: [WriteAnswer.Outcome] = []
        if transaction.isAnswered { outcomes.reserveCapacity(ops.count) }
        for op in ops {
            var outcome = WriteAnswer.Outcome.none
            switch op {
            case .none: break
            case .range(let range):
                counters.range()
                if let read = read(range, in: &transaction) { outcome = .range(read) }
            case .put(let put): outcome = try self.put(put, in: &transaction, reader: reader)
            case .deleteRange(let delete): outcome = deleteRange(delete, in: &transaction)
            case .txn(let nested): outcome = try execute(nested, path, &at, in: &transaction, reader: reader)
            }
            if transaction.isAnswered { outcomes.append(outcome) }
        }
        return .txn(transaction.visibleRevision, succeeded: succeeded, outcomes)
    }
}
