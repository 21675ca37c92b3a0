import Base
import QuarterdeckAuth
import QuarterdeckSystem
import Raft
import Replica
import Server
import Store

/// Applies the log to a starting point with our own replica, and notes where the result is not certain.
final class Replay {
    /// An entry that our rules refuse, but that etcd may have applied.
    struct OpenCase {
        var index: LogIndex
        /// The store's revision at that time.
        var revision: Revision
        var keys: [[UInt8]]
        var ranges: [DeleteRangeRequest]
        /// Empty: it does not depend on the release, but on the member and its restarts.
        var leniency: Leniency
    }

    let start: StartingPoint
    let tables: RescuedTables
    private let replica: Replica
    private let log: SalvagedLog
    private let engine: MemberDirectory.Engine
    /// The entries up to here are known to be committed.
    private let committed: LogIndex
    private let newestIndex: LogIndex
    private let leniency: Leniency
    /// False: the release is known to check permissions under an alarm.
    private let mayBeLenientUnderAlarm: Bool
    private var hasAlarm: Bool
    private var configuration: Configuration

    private(set) var appliedEntries = 0
    private(set) var lostEntries: [ClosedRange<LogIndex>] = []
    /// The revision at the last of the lost entries.
    private(set) var revisionAtLoss: Revision?
    /// The first revision that was made from an incomplete state.
    private(set) var firstGuess: Revision?
    /// The keys that the entries from then on may have written, with the revision before the last of those entries.
    private(set) var guessedKeys: [[UInt8]: Revision] = [:]
    /// The same for the ranges that they may have deleted.
    private(set) var guessedRanges: [DeleteRangeRequest: Revision] = [:]
    private(set) var openCases: [OpenCase] = []
    /// A write was refused for a lease or a revision that only the rewind may have taken away.
    private(set) var mayHaveRefusedWrongly = false
    /// The revision after the last entry that the newest commit has.
    private(set) var revisionAtNewest: Revision?
    private(set) var uncommitted: (entries: Int, firstRevision: Revision)?
    /// The last write has named its user, so authentication was enabled.
    private(set) var hasSeenUser = false

    /// Bounds the changes in memory.
    private static let maxPendingBytes = 4 << 20

    var store: KeyValueStore { replica.replayedStore }
    var auth: AuthStore { replica.replayedAuth }
    var leaseCount: Int { replica.replayedLeases.count }
    /// The only voter commits whatever it has in its log.
    var isOnlyVoter: Bool { configuration.voters.count == 1 && !configuration.isJoint }

    /// Loads the starting point.
    init(_ start: StartingPoint, _ leniency: Leniency, _ plan: RescuePlan) throws {
        self.start = start
        self.leniency = leniency
        engine = plan.engine
        mayBeLenientUnderAlarm = plan.likelyLeniency.contains(.underAlarm)
        newestIndex = plan.newest.applied.index
        log = plan.log
        committed = max(log.commit, plan.newest.applied.index)
        let members = start.commit.damagedTables.contains(.members) ? [] : start.commit.members
        configuration = Configuration(
            voters: members.filter { !$0.isLearner }.map(\.id), learners: members.filter(\.isLearner).map(\.id))
        tables = try RescuedTables(start, plan.scan, Spool(in: plan.scratchFolder), plan.meter)
        try tables.insert(start.patch.enumerated().lazy.compactMap { $1.row(number: $0, plan.log) })
        tables.step = "indexing the keys"
        hasAlarm = try tables.hasAlarm()
        replica = try Replica(replayingOn: tables)
    }

    func hasLease(_ lease: LeaseID) -> Bool { replica.replayedLeases.contains(lease) }

    /// The keys that the store has in the range of a deletion, and that have not changed after this revision.
    func keys(in deletion: DeleteRangeRequest, unchangedAfter revision: Revision) throws -> [[UInt8]] {
        let request = RangeRequest(
            key: deletion.key.isEmpty ? [0] : deletion.key, rangeEnd: deletion.rangeEnd, keysOnly: true,
            maxModRevision: revision)
        return try store.snapshot().range(request, reader: tables).kvs.keyValues.map(\.key)
    }

    func run(_ meter: Meter) throws {
        let first = min(start.index, start.commit.applied.index)
        var expected = start.index.next
        for index in log.indexes(after: first) {
            meter.show("applying the log", first.distance(to: index), of: first.distance(to: log.last))
            guard let request = log.request(at: index) else { continue }
            if index > expected { noteLoss(expected...index.previous) }
            expected = max(expected, index.next)
            do { try take(request) } catch { noteLoss(index...index) }
            if index == newestIndex, index > start.index { revisionAtNewest = store.revision }
            if let fault = store.fault { throw fault }
            if store.pendingBytes > Self.maxPendingBytes { try replica.commitReplayed() }
        }
        if expected <= log.last { noteLoss(expected...log.last) }
        try replica.commitReplayed()
    }

    /// Removes the compacted records. Until then, `tables` has the whole history since the start.
    func compact() throws {
        while !store.compactStep(maxKeys: 100_000) {}
        try replica.commitReplayed()
    }

    /// For a state whose root user is lost. Nobody could log in to it.
    /// Turns authentication on, with a new user root. Other users that are left keep their rights.
    func replaceRoot(password: String) throws {
        let root: [UInt8] = UserName.root.bytes
        let addition = UserAddition(name: .root, passwordHash: try Bcrypt.hash(text: Array(password.utf8)))
        let steps: [(Command.Kind, [UInt8])] = [
            (.authDisable, []), (.userDelete, NameFields(root).encoded()), (.userAdd, addition.encoded()),
            (.userGrantRole, NameFields(root, root).encoded()), (.authEnable, []),
        ]
        for (kind, body) in steps {
            try apply(Command(kind: kind, proposer: .none, number: 0, origin: .member, body: body), in: .zero)
        }
        precondition(auth.isEnabled, "a new root did not turn authentication on")
    }

    private func noteLoss(_ entries: ClosedRange<LogIndex>) {
        lostEntries.append(entries)
        revisionAtLoss = store.revision
    }

    private func take(_ request: LoggedRequest) throws {
        let index = request.position.index
        switch request.effect {
        case .nothing: return
        case .members(let change):
            if index > start.commit.applied.index { configuration = change(configuration) }
            return
        case .rules:
            // A patched start can precede an alarm that has ended since. The writes in between were refused.
            guard index > start.commit.applied.index || request.command?.kind == .alarm else { return }
        case .write, .grant, .revoke, .compaction: guard index > start.index else { return }
        }
        guard var command = request.command else { return }
        if engine == .etcd { command = try EtcdCommand.withPasswordHash(command) }
        appliedEntries += 1
        if index > committed {
            uncommitted = ((uncommitted?.entries ?? 0) + 1, uncommitted?.firstRevision ?? store.revision.next)
        }
        let isGuess = !start.isExact || !lostEntries.isEmpty
        if isGuess { firstGuess = firstGuess ?? store.revision.next }
        var write = TxnRequest()
        if case .write(let logged) = request.effect {
            write = logged
            hasSeenUser = command.caller?.user.isEmpty == false
            if isGuess { command = try guess(write, command, in: request.position.term) }
        } else if case .grant(let lease) = request.effect, let seconds = start.grantedSeconds[lease],
            index <= start.commit.applied.index
        {
            command.body = Self.grant(lease, seconds: seconds)
        }
        if isGuess, !knowsUsers, [.txn, .leaseGrant, .leaseRevoke, .compaction].contains(command.kind) {
            command.origin = .member
        }
        try apply(command, write, at: request.position)
        if command.kind == .alarm {
            try replica.commitReplayed()
            hasAlarm = try tables.hasAlarm()
        }
    }

    /// Applies a command by our rules, and once more without a caller if the member has not checked that.
    private func apply(_ command: Command, _ write: TxnRequest, at position: LogPosition) throws {
        let isDenied = command.kind.rawValue >= Command.Kind.authEnable.rawValue && !auth.isRoot(command.caller)
        let revision = store.revision
        guard let refusal = try refusal(of: command, in: position.term) ?? (isDenied ? .permissionDenied : nil) else {
            return
        }
        let isRewound = position.index <= start.commit.applied.index
        let namesUsedLease = write.puts.contains { tables.scan.leases[$0.lease] != nil }
        if isRewound, refusal == .compacted || refusal == .leaseNotFound && namesUsedLease {
            mayHaveRefusedWrongly = true
        }
        guard engine == .etcd, let needed = leniency(for: refusal, of: command, write) else { return }
        openCases.append(
            OpenCase(
                index: position.index, revision: revision, keys: write.namedKeys, ranges: write.deletedRanges,
                leniency: needed))
        guard !leniency.isDisjoint(with: needed) else { return }
        var unchecked = command
        unchecked.origin = .member
        try apply(unchecked, in: position.term)
    }

    /// The leniencies with which etcd applies a command that we refuse. nil: etcd refuses it too.
    private func leniency(for refusal: ServiceError, of command: Command, _ write: TxnRequest) -> Leniency? {
        var needed: Leniency = []
        if [.permissionDenied, .userEmpty, .authOldRevision].contains(refusal), hasAlarm, mayBeLenientUnderAlarm {
            needed.insert(.underAlarm)
        }
        guard refusal == .permissionDenied, command.kind == .txn else {
            return !needed.isEmpty || [.compacted, .futureRev, .authOldRevision].contains(refusal) ? needed : nil
        }
        if auth.permits(write.alwaysChecked(withRanges: true), by: command.caller) { needed.insert(.inTransactions) }
        return !needed.isEmpty || auth.permits(write.alwaysChecked(withRanges: false), by: command.caller)
            ? needed : nil
    }

    private func apply(_ command: Command, in term: Term) throws { _ = try refusal(of: command, in: term) }

    private func refusal(of command: Command, in term: Term) throws -> ServiceError? {
        try replica.replay(
            Entry(index: .zero, term: term, kind: .command, proposedAt: .unknown, payload: command.encoded()))
    }

    // MARK: Across a hole

    /// Whether our keys may lack this revision, or have it under a lower number.
    private func mayLack(_ revision: Revision) -> Bool {
        guard revision > .zero, revision < .limit else { return false }
        return !lostEntries.isEmpty || revision >= firstGuess ?? .limit || start.lost.contains { $0.contains(revision) }
    }

    /// A write as it most likely went. A client that guards it with a revision that we lack has seen that one.
    private func guess(_ write: TxnRequest, _ command: Command, in term: Term) throws -> Command {
        for key in write.namedKeys { guessedKeys[key] = store.revision }
        for range in write.deletedRanges { guessedRanges[range] = store.revision }
        var write = write
        for (place, compare) in write.compare.enumerated() where compare.result == .equal {
            guard case .modRevision(let seen) = compare.operand, compare.target == .modRevision, mayLack(Revision(seen))
            else { continue }
            (write.compare[place].result, write.compare[place].operand) = (.less, .modRevision(seen + 1))
        }
        for lease in write.puts.map(\.lease) where lease != .none && !lostEntries.isEmpty {
            let grant = Self.grant(lease, seconds: StartingPoint.unknownLeaseSeconds)
            try apply(Command(kind: .leaseGrant, proposer: .none, number: 0, origin: .member, body: grant), in: term)
        }
        var body = ByteWriter()
        write.encode(into: &body)
        return Command(kind: .txn, proposer: .none, number: 0, origin: command.origin, body: body.bytes)
    }

    private var knowsUsers: Bool {
        lostEntries.isEmpty && start.commit.damagedTables.isDisjoint(with: Commit.authTables.keys)
    }

    private static func grant(_ lease: LeaseID, seconds: Int64) -> [UInt8] {
        var body = ByteWriter()
        body.writeField(1, seconds)
        body.writeField(2, lease.rawValue)
        return body.bytes
    }
}

extension TxnRequest {
    /// The keys of its puts, and of its deletions of one key.
    fileprivate var namedKeys: [[UInt8]] {
        operations.compactMap {
            switch $0 {
            case .put(let put): put.key
            case .deleteRange(let deletion) where deletion.rangeEnd.isEmpty: deletion.key
            default: nil
            }
        }
    }

    /// Its other deletions.
    fileprivate var deletedRanges: [DeleteRangeRequest] {
        operations.compactMap {
            if case .deleteRange(let deletion) = $0, !deletion.rangeEnd.isEmpty { deletion } else { nil }
        }
    }
}
