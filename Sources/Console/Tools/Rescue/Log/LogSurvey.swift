import Algorithms
import Base
import QuarterdeckAuth
import Store

/// Relates the end of the log to the records. Neither names the other: an entry does not have a revision, and a record
/// does not have an index.
struct LogSurvey {
    /// An entry, and a record that it has written.
    struct Anchor {
        var index: LogIndex
        var id: Record.ID
        var revision: Revision
        /// The number of writes and revocations in the survey up to this one.
        var writes: Int
        /// Its revision has at least this many records after it.
        var followingPuts: Int
    }

    /// A grant or a revocation. The log does not show whether it has succeeded.
    private struct LeaseEvent {
        var index: LogIndex
        var lease: LeaseID
        var isGrant: Bool
        /// The lease survives a revocation by a user who may not write all of its keys.
        var mayBeDenied = false
    }

    /// The survey covers the entries behind this one. None of them is missing.
    let start: LogIndex
    let end: LogIndex
    /// By index.
    private(set) var anchors: [Anchor] = []
    /// The database must have these records, because they are later puts of an anchor's transaction.
    private(set) var impliedPositions: [Record.Position] = []
    /// Pairs of records with a put that only one entry has, by the second one.
    private(set) var repeats: [(first: Record.ID, second: Record.ID)] = []
    private(set) var compactions: [(index: LogIndex, revision: Revision)] = []
    private var ruleChanges: [LogIndex] = []
    private var leaseEvents: [LeaseEvent] = []
    /// The entries after which a lease may or may not have existed. Each span ends at that lease's next event.
    private var spansOfUnknownLeases: [Range<LogIndex>] = []

    /// Bounds the time and the memory. Older entries are not compared with the database.
    private static let maxEntries = 200_000
    private static let maxPutsPerEntry = 4

    init(_ log: SalvagedLog, _ scan: DatabaseScan, _ meter: Meter) {
        end = log.last
        start = max(log.startOfLastRun, log.last.advanced(by: -min(Self.maxEntries, Int(log.last.rawValue))))
        // nil: more than one entry or record has this fingerprint.
        var puts: [Fingerprint: Anchor?] = [:]
        var copiedKeys: Set<UInt32> = []
        var unlistedKeys: Set<UInt32> = []
        var writes = 0
        for index in log.indexes(after: start) {
            meter.show("comparing with the log", start.distance(to: index), of: start.distance(to: log.last))
            let request = log.request(at: index)
            switch request?.effect {
            case .write(let write):
                writes += 1
                let all = write.puts
                copiedKeys.formUnion(all.filter(\.ignoreValue).map { Fingerprint(key: $0.key, value: []).key })
                unlistedKeys.formUnion(all.dropFirst(Self.maxPutsPerEntry).map { CRC32C.checksum($0.key) })
                for (put, following) in zip(all.prefix(Self.maxPutsPerEntry), write.followingPutCounts) {
                    let print = Fingerprint(key: put.key, value: put.value)
                    let anchor = Anchor(index: index, id: -1, revision: .zero, writes: writes, followingPuts: following)
                    puts.updateValue(puts[print] == nil ? anchor : nil, forKey: print)
                }
            case .grant(let lease): leaseEvents.append(LeaseEvent(index: index, lease: lease, isGrant: true))
            case .revoke(let lease):
                writes += 1
                let mayBeDenied = request?.command?.caller.map { !$0.user.isEmpty && $0.user != .root } ?? false
                leaseEvents.append(LeaseEvent(index: index, lease: lease, isGrant: false, mayBeDenied: mayBeDenied))
            case .rules, nil: ruleChanges.append(index)
            case .compaction(let revision): compactions.append((index, revision))
            case .members, .nothing: break
            }
        }
        for (id, record) in scan.records.enumerated() where record.isPut {
            guard var anchor = puts[record.fingerprint] ?? nil else { continue }
            // A put that is not listed may have written this record.
            let hasUnlistedPut = unlistedKeys.contains(record.fingerprint.key)
            let isUnique = anchor.id < 0 && !hasUnlistedPut && !copiedKeys.contains(record.fingerprint.key)
            if anchor.id >= 0, !hasUnlistedPut { repeats.append((anchor.id, Record.ID(id))) }
            (anchor.id, anchor.revision) = (Record.ID(id), record.position.revision)
            puts.updateValue(isUnique ? anchor : nil, forKey: record.fingerprint)
        }
        let found = puts.values.compactMap(\.self).filter { $0.id >= 0 }.sorted {
            ($0.index, $0.id) < ($1.index, $1.id)
        }
        anchors = Self.confirmed(found)
        impliedPositions = anchors.filter { $0.followingPuts > 0 }.map {
            Record.Position(revision: $0.revision, sub: scan[$0.id].position.sub &+ UInt32($0.followingPuts))
        }
        spansOfUnknownLeases = findSpansOfUnknownLeases(scan).sorted { $0.lowerBound < $1.lowerBound }
    }

    private func findSpansOfUnknownLeases(_ scan: DatabaseScan) -> [Range<LogIndex>] {
        var latest: [LeaseID: LeaseEvent] = [:]
        return leaseEvents.compactMap { event in
            if let previous = latest.updateValue(event, forKey: event.lease) {
                return previous.mayBeDenied ? previous.index..<event.index : nil
            }
            // An earlier record names the lease. Either it has ended before the survey, or this grant has failed.
            guard event.isGrant, let firstUse = scan.leases[event.lease] else { return nil }
            let earlier = anchors[..<anchors.partitioningIndex { $0.index >= event.index }]
            return earlier.last.map { firstUse <= $0.revision } == true ? start..<event.index : nil
        }
    }

    /// A put that failed can equal an older record. So an anchor counts only if a neighbour agrees with it.
    private static func confirmed(_ found: [Anchor]) -> [Anchor] {
        func agree(_ first: Int, _ second: Int) -> Bool {
            guard first >= 0, second < found.count else { return false }
            let revisions = found[second].revision.rawValue - found[first].revision.rawValue
            return revisions > 0 && revisions <= found[second].writes - found[first].writes
        }
        return found.indices.filter { agree($0 - 1, $0) || agree($0, $0 + 1) }.map { found[$0] }
    }

    /// From here to `index`, users, roles and alarms have not changed.
    func lastRuleChange(through index: LogIndex) -> LogIndex { ruleChanges.last { $0 <= index } ?? start }

    /// The anchors to which the small tables of a commit at `index` can be taken back.
    func rewindTargets(from index: LogIndex) -> [Anchor] {
        var spans: ArraySlice<Range<LogIndex>> = spansOfUnknownLeases.filter { $0.upperBound <= index }[...]
        var earliest: LogIndex = lastRuleChange(through: index)
        return anchors.filter { anchor in
            while let span = spans.first, span.lowerBound <= anchor.index {
                earliest = max(earliest, span.upperBound)
                spans.removeFirst()
            }
            return anchor.index >= earliest
        }
    }

    /// Whether a lease existed after this entry, for the leases that the log grants or revokes. A lease that was never
    /// granted can be revoked too, in vain, so a revocation counts as evidence only if a record names the lease.
    func leases(after index: LogIndex, _ scan: DatabaseScan) -> [LeaseID: Bool] {
        var exists: [LeaseID: Bool] = [:]
        for event in leaseEvents where event.index <= index || exists[event.lease] == nil {
            let isUsed = scan.leases[event.lease] != nil
            exists[event.lease] = event.index <= index ? event.isGrant : !event.isGrant && isUsed
        }
        return exists
    }

    /// The last entry that revokes each lease.
    var revocations: [LeaseID: LogIndex] {
        Dictionary(leaseEvents.filter { !$0.isGrant }.map { ($0.lease, $0.index) }) { $1 }
    }

    /// The leases that have certainly ended at some entry up to this one.
    func leasesRevoked(through index: LogIndex) -> Set<LeaseID> {
        Set(leaseEvents.lazy.filter { !$0.isGrant && !$0.mayBeDenied && $0.index <= index }.map(\.lease))
    }

    /// The leases that are granted or revoked in the entries between these two, in either order.
    func leasesChanged(between one: LogIndex, _ other: LogIndex) -> Set<LeaseID> {
        Set(leaseEvents.lazy.filter { $0.index > min(one, other) && $0.index <= max(one, other) }.map(\.lease))
    }
}
