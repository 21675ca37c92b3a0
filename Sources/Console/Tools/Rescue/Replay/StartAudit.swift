import Base
import QuarterdeckAuth
import Store

/// Checks a starting point against the entries before it. Those cannot be replayed, because the state before them is
/// compacted. But the last write of a key often shows what the key must be.
struct StartAudit {
    private let snapshot: StoreSnapshot
    private let tables: RescuedTables
    private let auth: AuthStore
    // The audit goes backwards. These keys have a later write than the entry at hand. A checksum stands for a key.
    private var writtenKeys: Set<UInt32> = []
    private var deletedRanges = KeyRangeSet()
    private var differing: Set<[UInt8]> = []
    /// A client has created these if they were absent, and now they are absent.
    private var vanished: Set<[UInt8]> = []
    private var hasRevocation = false

    /// A key may have been there with a lease, so that its creation failed and the key expired. That explains a few.
    private static let maxExpiredKeys = 10

    /// Call it before the replay runs.
    /// - Returns: the keys that are not what the log says.
    static func differingKeys(before replay: Replay, _ plan: RescuePlan, _ meter: Meter) throws -> Set<[UInt8]> {
        let last = replay.start.index
        guard last > .zero, last <= plan.log.last, replay.start.commit.tables[.alarm]?.isEmpty != false else {
            return []
        }
        let first = plan.survey.lastRuleChange(through: max(last, replay.start.commit.applied.index))
        var audit = StartAudit(snapshot: replay.store.snapshot(), tables: replay.tables, auth: replay.auth)
        for index in stride(from: last, to: first, by: -1) {
            meter.show("checking the keys", index.distance(to: last), of: first.distance(to: last))
            if let request = plan.log.request(at: index) { try audit.take(request) }
        }
        let mayHaveExpired = audit.hasRevocation && audit.vanished.count <= maxExpiredKeys
        return audit.differing.union(mayHaveExpired ? [] : audit.vanished)
    }

    private mutating func take(_ request: LoggedRequest) throws {
        if case .revoke = request.effect { hasRevocation = true }
        guard case .write(let write) = request.effect else { return }
        let caller = request.command?.caller
        // One operation that fails undoes the whole transaction.
        if write.success.allSatisfy(\.cannotFail), auth.permits(write, by: caller) {
            for operation in write.success.reversed() {
                if write.success.count == 1 || write.compare.isEmpty { try check(operation, if: write.compare) }
                note(operation)
            }
        }
        for operation in write.operations { note(operation) }
    }

    private mutating func note(_ operation: RequestOp) {
        if case .put(let put) = operation {
            writtenKeys.insert(CRC32C.checksum(put.key))
            if put.lease != .none { vanished.remove(put.key) }
        } else if case .deleteRange(let deletion) = operation {
            if deletion.rangeEnd.isEmpty {
                writtenKeys.insert(CRC32C.checksum(deletion.key))
            } else {
                deletedRanges.insert(deletion.range)
            }
        }
    }

    private mutating func check(_ operation: RequestOp, if compares: [Compare]) throws {
        switch operation {
        case .put(let put) where isLast(put.key):
            if compares.isEmpty {
                if try value(of: put.key) != put.value { differing.insert(put.key) }
            } else if compares.allSatisfy({ $0.requiresAbsence(of: put.key) }), try value(of: put.key) == nil {
                vanished.insert(put.key)
            }
        case .deleteRange(let deletion) where compares.isEmpty && deletion.rangeEnd.isEmpty && isLast(deletion.key):
            if try value(of: deletion.key) != nil { differing.insert(deletion.key) }
        default: break
        }
    }

    private func isLast(_ key: [UInt8]) -> Bool {
        !writtenKeys.contains(CRC32C.checksum(key)) && !deletedRanges.contains(key)
    }

    private func value(of key: [UInt8]) throws -> [UInt8]? {
        try snapshot.range(RangeRequest(key: key), reader: tables).kvs.keyValues.first?.value
    }
}

extension RequestOp {
    fileprivate var cannotFail: Bool {
        switch self {
        case .put(let put): put.lease == .none && !put.ignoreValue && !put.ignoreLease
        case .deleteRange: true
        default: false
        }
    }
}

extension Compare {
    func requiresAbsence(of key: [UInt8]) -> Bool {
        self.key == key && rangeEnd.isEmpty && result == .equal
            && [.version, .createRevision, .modRevision].contains(target)
            && [.none, .version(0), .createRevision(0), .modRevision(0)].contains(operand)
    }
}
