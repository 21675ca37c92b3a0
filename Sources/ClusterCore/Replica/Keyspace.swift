import Base
import QuarterdeckAuth
import Store

/// The keys of a member, with all that changes when they do: the watchers, and the keys of each lease.
///
/// The member's loop owns it, or one `ApplyJob` at a time. Only a job reads the backend.
final class Keyspace {
    private(set) var store: KeyValueStore
    private(set) var leaseKeys: LeaseKeys
    let hub: WatchHub
    private var backendReader: any BackendReader
    /// The backend's reader inside `readingBackend`. Outside, each read fails and stops the member.
    private var reader: any BackendReader = ClosedReader()
    let maxListedEvents: Int
    /// The history from before the latest compactions, while the hub's grace period lasts.
    private var kept: [GraceHistory.Kept] = []
    /// Each keeps an index and an overlay alive.
    private static let maxKeptHistories = 2

    // Only during `apply`.
    private var hash = StateHash.initial
    private var leases = GrantedLeases()

    init(store: KeyValueStore, leaseKeys: LeaseKeys, reader: any BackendReader, hub: WatchHub, maxListedEvents: Int) {
        self.store = store
        self.leaseKeys = leaseKeys
        self.hub = hub
        self.maxListedEvents = maxListedEvents
        backendReader = reader
        reader.release()
    }

    /// Takes the state of a leader's snapshot. The watchers keep their positions.
    /// - Returns: the state before. Freeing it takes long.
    func replace(
        store: KeyValueStore, leaseKeys: LeaseKeys, reader: any BackendReader, into outputs: inout [WatchOutput]
    ) -> Any {
        let old = (self.store, self.leaseKeys, backendReader, exchange(&kept, with: []))
        store.counters = self.store.counters
        (self.store, self.leaseKeys, backendReader) = (store, leaseKeys, reader)
        reader.release()
        hub.storeReplaced(revision: store.revision, compactRevision: store.compactRevision, into: &outputs)
        return old
    }

    /// Runs `body` with the latest commit of the backend. It may wait for the disk.
    func readingBackend<Result>(_ body: (Keyspace) -> Result) -> Result {
        do { try backendReader.refresh() } catch { preconditionFailure("the backend cannot be read: \(error)") }
        let closed = exchange(&reader, with: backendReader)
        defer { exchange(&reader, with: closed).release() }
        return body(self)
    }

    var history: StoreHistory { StoreHistory(store.snapshot(), reader: reader) }
    var historyWithGrace: GraceHistory { GraceHistory(kept: kept, current: store.snapshot(), reader: reader) }

    // MARK: Compaction

    /// Watchers that are behind get some time to read the history from before.
    func compact(to revision: Revision, at now: Instant, into effects: inout ReplicaEffects) throws(ServiceError) {
        let before = store.snapshot()
        try store.compact(to: revision)
        if kept.count == Keyspace.maxKeptHistories {
            hub.compacted(revision, into: &effects.watch)
        } else if hub.compactedWithGrace(revision, at: now, into: &effects.watch) {
            return kept.append(GraceHistory.Kept(before, through: revision))
        }
        dropKeptHistory(into: &effects)
    }

    func tick(_ now: Instant, into effects: inout ReplicaEffects) {
        hub.tick(now, into: &effects.watch)
        if !kept.isEmpty, !hub.reviewGrace(at: now, into: &effects.watch) { dropKeptHistory(into: &effects) }
    }

    private func dropKeptHistory(into effects: inout ReplicaEffects) {
        if !kept.isEmpty { effects.discarded.append(Discarded(exchange(&kept, with: []))) }
    }

    // MARK: Writes

    /// A committed command that may change keys.
    struct Write {
        enum Action {
            case request(WriteRequest)
            case revoke(LeaseID)
            /// `isValid`: the entry is in the term that it names.
            case expire(LeaseID, isValid: Bool)
        }

        var action: Action
        var origin: Command.Origin
        /// A client waits at this member.
        var isAnswered: Bool
        /// The planted fault `differsByMember` leaves it out.
        var isLeftOut = false
    }

    /// The rest of the member's state, as far as it decides a write. No write changes it, but the end of a lease.
    struct Rules {
        /// nil: authentication is disabled.
        var auth: AuthStore?
        var isCorrupt: Bool
        var isFull: Bool
        var leases: GrantedLeases
    }

    enum Outcome {
        case written(WriteAnswer, quotaCost: Int)
        /// The keys are deleted. The caller removes the lease.
        case leaseEnded(LeaseID, keys: Int, isExpiry: Bool)
        case nothing
        case refused(ServiceError)
        /// The member must stop.
        case failed(String)
    }

    /// A write as it was applied.
    struct Applied {
        var outcome: Outcome
        var revision: Revision
    }

    func cost(of write: Write, _ rules: Rules) -> WriteCost {
        switch write.action {
        case .request(let request):
            var cost = store.cost(of: request, watchers: hub)
            if let auth = rules.auth, !auth.isRoot(write.origin.caller) {
                request.forEachLease { cost.steps += leaseKeys.count(of: $0) }
            }
            return cost
        case .revoke(let lease), .expire(let lease, _):
            let keys = leaseKeys.count(of: lease)
            return WriteCost(steps: 1 + 2 * keys, readsBackend: keys > 0 && hub.hasWatchersOfPrevious)
        }
    }

    /// Applies a write, folds what it changed into `stateHash`, and notifies the watchers.
    func apply(
        _ write: Write, _ rules: Rules, stateHash: inout StateHash, into outputs: inout [WatchOutput]
    ) -> Applied {
        (hash, leases) = (stateHash, rules.leases)
        defer { (stateHash, leases) = (hash, GrantedLeases()) }
        var outcome: Outcome
        do throws(ServiceError) {
            if let auth = rules.auth, write.origin != .member { try authorise(write, auth) }
            outcome = try execute(write, rules)
        } catch {
            hash.fold(Array(error.message.utf8))
            outcome = .refused(error)
        }
        if let fault = store.fault {
            outcome = .failed(fault.description)
        } else if store.revision > hub.currentRevision {
            store.withTakenEvents { events in
                follow(events)
                guard !hub.skip(store.revision) else { return }
                do {
                    try hub.publish(store.revision, events, history: history, into: &outputs)
                } catch {
                    outcome = .failed("history cannot be read: \(error)")
                }
            }
        }
        return Applied(outcome: outcome, revision: store.revision)
    }

    private func execute(_ write: Write, _ rules: Rules) throws(ServiceError) -> Outcome {
        switch write.action {
        case .request(let request):
            let cost = request.quotaCost
            if rules.isCorrupt { throw .corrupt }
            if rules.isFull, cost > 0 { throw .noSpace }
            if write.isLeftOut { return .nothing }
            let answer = try store.apply(request, isAnswered: write.isAnswered, reader: reader, sink: self) {
                rules.leases.contains($0)
            }
            return .written(answer, quotaCost: cost)
        case .revoke(let lease):
            if rules.isCorrupt { throw .corrupt }
            guard rules.leases.contains(lease) else { throw .leaseNotFound }
            return .leaseEnded(lease, keys: deleteKeys(of: lease), isExpiry: false)
        case .expire(let lease, let isValid):
            guard isValid, rules.leases.contains(lease) else { return .nothing }
            return .leaseEnded(lease, keys: deleteKeys(of: lease), isExpiry: true)
        }
    }

    private func deleteKeys(of lease: LeaseID) -> Int {
        let keys = leaseKeys.remove(lease)
        hash.fold(UInt64(bitPattern: lease.rawValue), UInt64(keys.count))
        if !keys.isEmpty {
            store.deleteKeys(planted(.leavesAKeyOfAnEndedLease) ? Array(keys.dropLast()) : keys, sink: self)
        }
        return keys.count
    }

    private func follow(_ events: [StoreEvent]) {
        for event in events { hash.fold(event) }
        leaseKeys.follow(events, leases)
    }

    /// Every member judges a write by the entry and by the state at the entry. (etcd-api.md §9.4)
    private func authorise(_ write: Write, _ auth: AuthStore) throws(ServiceError) {
        let caller = write.origin.caller
        if planted(.permitsWhatWasUnderWay), let caller, caller.revision < auth.revision { return }
        // A transaction may name one lease in each of its puts. Its keys are checked once.
        var checked: Set<LeaseID> = []
        func keys(of lease: LeaseID) -> [Key] {
            !auth.isRoot(caller) && checked.insert(lease).inserted ? leaseKeys.unorderedKeys(of: lease) : []
        }
        switch write.action {
        case .request(.put(let request)): try auth.requirePermission(for: request, by: caller, keysOfLease: keys)
        case .request(.deleteRange(let request)): try auth.requirePermission(for: request, by: caller)
        case .request(.txn(let request)): try auth.requirePermission(for: request, by: caller, keysOfLease: keys)
        case .revoke(let lease):
            try auth.requireUser(caller)
            try auth.requireWrite(ofAll: keys(of: lease), by: caller)
        // Members alone send it.
        case .expire: throw .permissionDenied
        }
    }

    /// Encodes an answer that needs no read of the backend.
    func encode(_ answer: WriteAnswer, header: ResponseHeader) -> Answer {
        var buffer = AnswerBuffer(ByteWriter(capacity: 64))
        do throws(ServiceError) {
            try answer.write(header: header, reader: reader, into: &buffer)
            return .encoded(buffer.writer.bytes)
        } catch {
            return .failed(error)
        }
    }

    // MARK: Figures

    /// The member's figures for its keys. During a job it reports those from before the job.
    struct Figures {
        var revision: Revision
        var compactRevision: Revision
        var finishedCompactRevision: Revision
        var store: StoreFigures
        var watchers: Int
        var unwrittenBytes: Int
    }

    var figures: Figures {
        let figures = StoreFigures(
            counters: store.counters, keys: store.keyCount, watchStreams: hub.streamCount,
            watchersBehind: hub.behindWatcherCount)
        return Figures(
            revision: store.revision, compactRevision: store.compactRevision,
            finishedCompactRevision: store.finishedCompactRevision, store: figures, watchers: hub.watcherCount,
            unwrittenBytes: store.pendingBytes)
    }
}

extension Keyspace: EventSink {
    func take(_ events: [StoreEvent]) {
        follow(events)
        hub.withhold(events)
    }
}

extension WriteRequest {
    /// Calls `body` with the lease of each put that names one.
    fileprivate func forEachLease(_ body: (LeaseID) -> Void) {
        switch self {
        case .put(let put): if put.lease != .none { body(put.lease) }
        case .deleteRange: break
        case .txn(let txn):
            for op in txn.success + txn.failure {
                if case .put(let put) = op { WriteRequest.put(put).forEachLease(body) }
                if case .txn(let nested) = op { WriteRequest.txn(nested).forEachLease(body) }
            }
        }
    }
}

/// The reader of the member's loop. A write that `Keyspace.cost` misjudged fails here instead of waiting for a disk.
private final class ClosedReader: BackendReader {
    private static let failure = BackendError(operation: "read", code: 0, message: "the member's loop must not read")

    func refresh() {}
    func release() {}

    func get<R>(_ table: Table, _ key: [UInt8], _ body: (UnsafeRawBufferPointer) -> R) throws(BackendError) -> R? {
        throw ClosedReader.failure
    }

    func scan(
        _ table: Table, from: [UInt8], _ body: (UnsafeRawBufferPointer, UnsafeRawBufferPointer) -> Bool
    ) throws(BackendError) {
        throw ClosedReader.failure
    }
}
