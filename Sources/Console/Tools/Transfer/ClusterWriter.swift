import Base
import Client
import QuarterdeckModel
import QuarterdeckSystem

/// What happens to a key where others arrive.
package enum TransferChange: String, CaseIterable, Sendable {
    case added, changed, removed
    /// It has that value already.
    case same
    /// It has another value, and was to be left alone.
    case kept
}

/// What was done, or would be.
package struct TransferTally: Hashable, Sendable {
    package var added = 0
    package var changed = 0
    package var removed = 0
    package var same = 0
    package var kept = 0
    /// Of keys and values that were written.
    package var writtenBytes = 0
    /// Keys that have a lease afterwards.
    package var expiring = 0
    /// Keys that are written without the lease that they have at the source or at the destination.
    package var madePermanent = 0
    /// Of the last write.
    package var revision: Int64 = 0

    package var effect: WriteEffect { WriteEffect(added: added, overwritten: changed, removed: removed) }
    package var arrived: Int { added + changed + same + kept }
    package var writes: Int { added + changed + removed }

    /// One sentence for the keys that will expire, and one for those that lose a lease.
    package var leaseNotes: [String] {
        let (keys, others) = (Format.plural(Int64(expiring), "key"), Format.plural(Int64(madePermanent), "key"))
        return (expiring > 0 ? ["\(keys) with a lease will expire, unless a client renews that"] : [])
            + (madePermanent > 0 ? ["\(others) had a lease, and will be permanent"] : [])
    }

    package mutating func count(_ change: TransferChange) {
        switch change {
        case .added: added += 1
        case .changed: changed += 1
        case .removed: removed += 1
        case .same: same += 1
        case .kept: kept += 1
        }
    }
}

/// Brings keys into a cluster, in transactions. What is there already is read first and left alone, so the same transfer begins where it was interrupted.
///
/// Each transaction has the condition that its keys are as they were read. If somebody else writes one of them in between, they are read again: nothing is
/// overwritten that was not counted.
package final class ClusterWriter {
    package struct Order: Sendable {
        /// Only find out what would happen.
        package var isRehearsal = false
        /// False: the same command would begin anew, so a failure does not promise that it continues.
        package var canResume = true
        /// Leave keys alone that exist.
        package var keepsExisting = false
        /// Fail where a key has another value: another client wrote it after the plan was made.
        package var onlyAdds = false
        /// Grant each lease again, with the same ID, so that its owner can renew it. False: keys become permanent.
        package var keepsLeases = true
        /// Keys in here that do not arrive are removed. Disjoint and ascending; keys have to arrive in order then.
        package var removesIn: [KeyBounds] = []
        package var pace = Pace()
        /// How long a cluster may refuse to serve before this gives up.
        package var patience = Duration.seconds(60)
        /// For each transaction.
        package var timeout = TimeSpan.seconds(20)

        package init() {}
    }

    private let client: EtcdClient
    private let order: Order
    private let told: (TransferChange, [UInt8]) -> Void
    package private(set) var tally = TransferTally()
    /// Keys whose last write got no answer, and that were not read since: they may or may not be written.
    package private(set) var unanswered: [[UInt8]] = []

    private var batch: [TransferRecord] = []
    private var batchBytes = 0
    private var batchKeys: Set<Key> = []
    private var limit = TransactionLimit()
    private var operations: Int { limit.operationCount }
    private var pace: Pace
    private let start = ContinuousClock.now
    private var granted: Set<LeaseID> = []
    /// One that was never reached is not waited for.
    private var hasAnswered = false
    /// The version of the member that was asked. nil: not asked yet.
    private var serverVersion: String?
    /// The last keys were new, so the next ones are probably, too: they are written by the request that looks for them.
    private var expectsNew = true
    /// Everything before it was looked through for keys to remove.
    private var swept: [UInt8] = []
    private var lastKey: [UInt8]?

    /// etcd takes requests of 1.5 MiB, with all that is in them. Small ones also keep others from waiting long.
    private static let batchLimitBytes = 1 << 20
    /// Socket buffers hide the progress of a request, so it gets the time that it would need on such a link.
    private static let slowestBytesPerSecond = 20_000
    private static let leaseMemory = 100_000
    /// How often one transaction has its leases granted again. Only another client would end them that fast.
    private static let expiryLimit = 3

    /// - Parameter told: hears of every key, once it is certain what happened to it.
    package init(_ client: EtcdClient, _ order: Order, told: @escaping (TransferChange, [UInt8]) -> Void = { _, _ in }) {
        self.client = client
        self.order = order
        self.told = told
        pace = order.pace
    }

    package func take(_ record: TransferRecord) async throws {
        // The client would refuse the whole batch without naming the key.
        do { try client.configuration.keyGuard?.check(.single(Key(record.key))) } catch {
            let outcome = order.isRehearsal || tally.writes == 0 ? "Nothing was written" : "Other keys were written"
            throw CommandFailure(description: "\(KeyNotation.drawn(record.key)): \(error). \(outcome)")
        }
        if !order.removesIn.isEmpty {
            if let lastKey, compareBytes(lastKey, record.key) >= 0 {
                throw CommandFailure(
                    description: "\(KeyNotation.drawn(record.key)) comes after \(KeyNotation.drawn(lastKey)): what is missing can only be removed when keys arrive in order")
            }
            lastKey = record.key
        }
        // A key is there three times: in the condition, in the write, and in what is read if the condition fails.
        let bytes = 3 * record.key.count + record.value.count
        // A transaction writes a key only once.
        if batch.count >= operations || batchBytes + bytes > ClusterWriter.batchLimitBytes && !batch.isEmpty || batchKeys.contains(Key(record.key)) { try await flush() }
        batch.append(record)
        batchKeys.insert(Key(record.key))
        batchBytes += bytes
    }

    /// Nothing else comes.
    package func finish() async throws {
        try await flush()
        if !order.removesIn.isEmpty { try await sweep(upTo: nil, but: []) }
    }

    private func flush() async throws {
        guard !batch.isEmpty else { return }
        let (records, keys) = (batch, batchKeys)
        batch = []
        batchKeys = []
        batchBytes = 0
        try await write(records)
        if !order.removesIn.isEmpty { try await sweep(upTo: records[records.count - 1].key + [0], but: keys) }
    }

    // MARK: Writing

    private func write(_ records: [TransferRecord]) async throws {
        var first: [TransferChange]?
        var rest = Duration.zero
        var conflicts = 0
        var expiries = 0
        var since: ContinuousClock.Instant?
        var mayBeWritten = false
        while true {
            try Task.checkCancellation()
            do {
                let present: [KeyValue?]
                if expectsNew, hasAnswered, !order.isRehearsal, first == nil, !mayBeWritten {
                    mayBeWritten = true
                    guard let found = try await writeNew(records, rest: &rest) else {
                        for record in records { note(.added, record, nil) }
                        if rest > .zero { try await Task.sleep(for: rest) }
                        return
                    }
                    mayBeWritten = false
                    present = found
                } else {
                    present = try await read(records.map(\.key))
                    unanswered = []
                    if mayBeWritten, ClusterWriter.areOfOneWrite(present) { first = records.map { _ in .added } }
                    mayBeWritten = false
                }
                let changes = zip(records, present).map(change)
                expectsNew = changes.allSatisfy { $0 == .added }
                // A write whose answer was lost has happened after all.
                let meanings = first.map { zip($0, changes).map { $1 == .same && $0 != .kept ? $0 : $1 } } ?? changes
                first = first ?? changes
                let wanted = changes.indices.filter { changes[$0] == .added || changes[$0] == .changed }
                if order.onlyAdds, !order.isRehearsal, let index = wanted.first(where: { changes[$0] == .changed }) {
                    throw CommandFailure(description: "\(KeyNotation.drawn(records[index].key)) has another value by now. Start the command again to see what would change")
                }
                if !order.isRehearsal, !wanted.isEmpty {
                    let puts = try await puts(of: wanted.map { (records[$0], present[$0]) })
                    // One key that somebody writes all the time has to be written at some time.
                    let isGuarded = records.count > 1 || conflicts < 8 || order.keepsExisting
                    let guards = wanted.map { Comparison(.single(Key(records[$0].key)), .equal, .modRevision(present[$0]?.modRevision ?? .zero)) }
                    let began = ContinuousClock.now
                    let result = try await send(
                        Transaction(if: isGuarded ? guards : [], then: puts), writing: wanted.map { records[$0].key },
                        bytes: wanted.reduce(0) { $0 + records[$1].value.count })
                    let now = ContinuousClock.now
                    guard result.succeeded else {
                        conflicts += 1
                        if conflicts % 8 == 0, records.count > 1 { return try await halves(records) }
                        continue
                    }
                    tally.revision = result.header.revision.rawValue
                    rest = pace.rest(after: now - began, keys: wanted.count, elapsed: now - start)
                }
                for (index, record) in records.enumerated() { note(meanings[index], record, present[index]) }
                if rest > .zero { try await Task.sleep(for: rest) }
                return
            } catch let error as EtcdError where error.isService(.leaseNotFound) && expiries < Self.expiryLimit {
                // A lease of earlier keys has expired during this transfer.
                expiries += 1
                granted.subtract(records.map { Self.id($0.lease) })
                mayBeWritten = false
            } catch let error as EtcdError {
                if TransactionLimit.isExceeded(error) {
                    guard records.count > 1 else { throw refusal(error, records[0]) }
                    limit.lower(afterRefusalOf: records.count)
                    return try await halves(records)
                }
                try await wait(after: error, since: &since, records[0])
            }
        }
    }

    /// Sends writes, which count as unanswered until their keys are read if no answer comes.
    private func send(_ transaction: Transaction, writing keys: [[UInt8]], bytes: Int = 0) async throws
        -> TransactionResult
    {
        unanswered = keys
        do {
            let upload: TimeSpan = .seconds(Int64(bytes / Self.slowestBytesPerSecond))
            let options = CallOptions(timeout: client.configuration.timeout(usually: order.timeout) + upload)
            let result = try await client.txn(transaction, options: options)
            unanswered = []
            return result
        } catch let error as EtcdError where !error.leavesWriteOpen {
            unanswered = []
            throw error
        } catch let error as EtcdError where error.isService(.noSpace) {
            if await isUnchanged(transaction) { unanswered = [] }
            throw error
        }
    }

    /// Whether the first key still has the revision that the transaction requires. Then it was not applied.
    private func isUnchanged(_ transaction: Transaction) async -> Bool {
        guard let first = transaction.comparisons.first, case .modRevision(let revision) = first.target,
            let found = try? await client.range(RangeQuery(first.range, keysOnly: true))
        else { return false }
        return found.kvs.first?.modRevision ?? .zero == revision
    }

    /// Until the next try. Throws when that would not help, or the cluster was away for too long.
    private func wait(after error: EtcdError, since: inout ContinuousClock.Instant?, _ record: TransferRecord) async throws {
        let waited = since.map { ContinuousClock.now - $0 } ?? .zero
        guard error.isTemporary, hasAnswered, waited < order.patience else { throw refusal(error, record) }
        since = since ?? ContinuousClock.now
        try await Task.sleep(for: max(.milliseconds(100), min(.seconds(2), waited)))
    }

    /// Writes keys that do not exist, all of them or none.
    /// - Returns: nil: it is done. Else what there is.
    private func writeNew(_ records: [TransferRecord], rest: inout Duration) async throws -> [KeyValue?]? {
        let puts = try await puts(of: records.map { ($0, nil) })
        let began = ContinuousClock.now
        let result = try await send(
            Transaction(
                if: records.map { Comparison(.single(Key($0.key)), .equal, .modRevision(.zero)) }, then: puts, else: records.map { .range(RangeQuery(.single(Key($0.key)))) }),
            writing: records.map(\.key))
        guard result.succeeded else { return result.outcomes.map { if case .range(let range) = $0 { range.kvs.first } else { nil } } }
        let now = ContinuousClock.now
        tally.revision = result.header.revision.rawValue
        rest = pace.rest(after: now - began, keys: records.count, elapsed: now - start)
        return nil
    }

    /// All of them were created together, and not changed since.
    private static func areOfOneWrite(_ keys: [KeyValue?]) -> Bool {
        guard let revision = keys.first??.createRevision else { return false }
        return keys.allSatisfy { $0?.createRevision == revision && $0?.modRevision == revision }
    }

    private func halves(_ records: [TransferRecord]) async throws {
        try await write(Array(records[..<(records.count / 2)]))
        try await write(Array(records[(records.count / 2)...]))
    }

    private func change(_ record: TransferRecord, _ present: KeyValue?) -> TransferChange {
        guard let present else { return .added }
        let isSame =
            present.value == record.value && (!order.keepsLeases || present.lease == lease(of: record, over: present))
        return isSame ? .same : order.keepsExisting ? .kept : .changed
    }

    private func note(_ change: TransferChange, _ record: TransferRecord, _ present: KeyValue?) {
        tally.count(change)
        if change == .added || change == .changed {
            tally.writtenBytes += record.key.count + record.value.count
            let hadLease: Bool = record.lease != .none || present?.lease ?? .none != .none
            if lease(of: record, over: present) != .none {
                tally.expiring += 1
            } else if hadLease {
                tally.madePermanent += 1
            }
        } else if let present, present.lease != .none {
            tally.expiring += 1
        }
        told(change, record.key)
    }

    /// In the order of the keys; nil for those that do not exist.
    private func read(_ keys: [[UInt8]]) async throws -> [KeyValue?] {
        var lookup = KeyLookup(client)
        lookup.options = CallOptions(timeout: hasAnswered ? client.configuration.timeout(usually: order.timeout) : nil)
        if hasAnswered, serverVersion == nil {
            serverVersion = (try? await client.status(options: lookup.options).version) ?? ""
        }
        lookup.usesTransaction = KeyLookup.survivesCancellation(version: serverVersion ?? "")
        do {
            let present = try await lookup.read(keys.map { Key($0) })
            if !exchange(&hasAnswered, with: true), !order.isRehearsal { await measureLink() }
            return present
        } catch let error as EtcdError where keys.count > 1 && error.exceedsMessageLimit {
            // What is there may be much larger than what arrives.
            let half = keys.count / 2
            return try await read(Array(keys[..<half])) + read(Array(keys[half...]))
        }
    }

    /// A member lists the others from its memory, so that call takes as long as the link does.
    private func measureLink() async {
        let began = ContinuousClock.now
        if (try? await client.members(isLinearizable: false)) != nil { pace.link = ContinuousClock.now - began }
    }

    // MARK: Leases

    /// The lease that a key gets. A live key keeps its own, which its owner renews, unless the source has it permanent.
    private func lease(of record: TransferRecord, over present: KeyValue?) -> LeaseID {
        guard order.keepsLeases, !record.isPermanent else { return .none }
        if let present, present.lease != .none { return present.lease }
        return record.lease == .none ? .none : Self.id(record.lease)
    }

    /// Servers do not take negative IDs well.
    private static func id(_ lease: LeaseID) -> LeaseID { LeaseID(max(1, lease.rawValue & .max)) }

    /// Grants their new leases first, in one round trip.
    private func puts(of keys: [(record: TransferRecord, present: KeyValue?)]) async throws -> [Transaction.Operation] {
        var new: [LeaseID: Int64] = [:]
        for (record, present) in keys {
            guard case let id = lease(of: record, over: present), id != .none, id != present?.lease else { continue }
            if !granted.contains(id) { new[id] = record.leaseSeconds ?? TransferRecord.unknownLeaseSeconds }
        }
        _ = try await new.concurrentMap(width: operations) { [client] id, seconds in
            do {
                _ = try await client.grantLease(ttlSeconds: seconds, id: id)
            } catch let error as EtcdError where error.isService(.leaseExist) {
                // From an earlier try, or it is the same cluster.
            }
        }
        if granted.count >= Self.leaseMemory { granted = [] }
        granted.formUnion(new.keys)
        return keys.map { .put(PutCommand($0.key, $0.value, lease: lease(of: $0, over: $1))) }
    }

    // MARK: Removing

    /// Removes what is in the ranges, from where the last look ended.
    /// - Parameter end: nil: to the end of the last range.
    private func sweep(upTo end: [UInt8]?, but keys: Set<Key>) async throws {
        for range in order.removesIn {
            if let end, compareBytes(range.start, end) >= 0 { break }
            var part = range
            if compareBytes(part.start, swept) < 0 { part.start = swept }
            if let end { part.end = part.end.map { compareBytes($0, end) < 0 ? $0 : end } ?? end }
            if part.isEmpty { continue }
            var pages = KeyPages(client, [part], keysOnly: true)
            while let page = try await pages.next() {
                let gone = page.filter { !keys.contains(Key($0.key)) }
                var rest = gone[...]
                while !rest.isEmpty {
                    let part = rest.prefix(operations)
                    rest = rest.dropFirst(part.count)
                    try await remove(Array(part))
                }
            }
        }
        if let end { swept = end }
    }

    private func remove(_ pairs: [KeyValue]) async throws {
        try Task.checkCancellation()
        if !order.isRehearsal {
            let began = ContinuousClock.now
            let result: TransactionResult
            do { result = try await delete(pairs) } catch let error as EtcdError where TransactionLimit.isExceeded(error) && pairs.count > 1 {
                limit.lower(afterRefusalOf: pairs.count)
                try await remove(Array(pairs[..<(pairs.count / 2)]))
                return try await remove(Array(pairs[(pairs.count / 2)...]))
            } catch let error as EtcdError { throw refusal(error, TransferRecord(pairs[0].key, [])) }
            guard result.succeeded else {
                // One of them was written since: it is somebody's, and stays. The others go alone.
                if pairs.count == 1 { return }
                try await remove(Array(pairs[..<(pairs.count / 2)]))
                return try await remove(Array(pairs[(pairs.count / 2)...]))
            }
            tally.revision = result.header.revision.rawValue
            let now = ContinuousClock.now
            let rest = pace.rest(after: now - began, keys: pairs.count, elapsed: now - start)
            if rest > .zero { try await Task.sleep(for: rest) }
        }
        for pair in pairs {
            tally.count(.removed)
            told(.removed, pair.key)
        }
    }

    /// Deletes keys that are as they were read, all of them or none.
    private func delete(_ pairs: [KeyValue]) async throws -> TransactionResult {
        let guards = pairs.map { Comparison(.single(Key($0.key)), .equal, .modRevision($0.modRevision)) }
        let deletes = pairs.map { Transaction.Operation.delete(DeleteCommand(.single(Key($0.key)))) }
        var since: ContinuousClock.Instant?
        hasAnswered = true
        while true {
            do {
                if !unanswered.isEmpty {
                    let present = try await read(unanswered)
                    unanswered = []
                    // The answer was lost, and the keys are gone.
                    if present.allSatisfy({ $0 == nil }) {
                        var result = TransactionResult()
                        (result.succeeded, result.header.revision) = (true, Revision(tally.revision))
                        return result
                    }
                }
                return try await send(Transaction(if: guards, then: deletes), writing: pairs.map(\.key))
            } catch let error as EtcdError where error.isTemporary { try await wait(after: error, since: &since, TransferRecord(pairs[0].key, [])) }
        }
    }

    // MARK: Refusals

    private func refusal(_ error: EtcdError, _ record: TransferRecord) -> CommandFailure {
        let what =
            TransactionLimit.isExceeded(error)
            ? "\(KeyNotation.drawn(record.key)) has \(Format.bytes(record.key.count + record.value.count)), "
                + "more than the cluster takes (the --max-request-bytes of its members)"
            : "at \(KeyNotation.drawn(record.key)): \(error)"
        if order.isRehearsal || !order.canResume { return CommandFailure(description: what) }
        let before = tally.writes == 0 ? "Nothing was written before" : "\(Format.plural(Int64(tally.writes), "key")) had been written before"
        guard unanswered.isEmpty else {
            return CommandFailure(description: "\(what). \(doubt!). \(before). The same command finds out, and goes on from there", status: CommandFailure.unanswered)
        }
        return CommandFailure(description: "\(what). \(tally.writes == 0 ? "Nothing was written" : before). The same command goes on from there")
    }

    /// The keys that may or may not be written, as a sentence without its full stop. nil: there are none.
    package var doubt: String? {
        guard let first = unanswered.first, let last = unanswered.last else { return nil }
        let names = unanswered.count <= 4 ? unanswered.map { KeyNotation.drawn($0) }.joined(separator: ", ") : "from \(KeyNotation.drawn(first)) to \(KeyNotation.drawn(last))"
        let count = Format.plural(Int64(unanswered.count), "key")
        return "The last write was not confirmed, so \(count) may or may not be written: \(names)"
    }
}

extension EtcdError {
    /// Whether a later attempt may succeed: the cluster cannot be reached, has no leader, or is overloaded.
    package var isTemporary: Bool {
        switch self {
        case .transport: true
        // The server may notice the time limit before the client does.
        case _ where isTimeout: true
        case .service(let error): error.code == .unavailable || error.message == ServiceError.requestTooManyRequests.message
        default: false
        }
    }
}
