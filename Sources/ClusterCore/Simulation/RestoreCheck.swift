import Base
import Raft
import Replica
import Store

extension Simulation {
    /// A new cluster that begins with what is in a member's backend holds what that one holds: every revision that can still be read, the leases, and who may
    /// do what. With a bumped revision, nothing that was before can be read.
    func restore(from node: SimulatedNode) -> Violation? {
        do {
            let reader = try node.process!.backend.makeReader()
            defer { reader.release() }
            let (new, difference) = try Simulation.restore(reader, bump: UInt64(node.number % 2) * 1_000)
            return difference.map { Violation("restore", $0) } ?? world.judge.compare(new.auth)
        } catch { return Violation("restore", "\(error)") }
    }

    /// Returns the restored state, and the first wrong fact about it.
    static func restore(_ reader: any BackendReader, bump: UInt64) throws -> (ReplicaState, difference: String?) {
        let old = try ReplicaState.load(from: reader)
        let restored = try restored(from: reader, bump: bump).makeReader()
        defer { restored.release() }
        let new = try ReplicaState.load(from: restored)
        return (new, try difference(old, reader, new, restored, bump: Int64(bump)))
    }

    private static func restored(from reader: any BackendReader, bump: UInt64) throws -> MemoryBackend {
        let backend = MemoryBackend()
        var tables = RestoredTables(), batch = BackendBatch()
        for table in Table.allCases {
            try reader.scan(table, from: []) { key, value in
                tables.take(table, key: key, value: value, into: &batch)
                return true
            }
        }
        if bump > 0, !tables.bumpRevision(by: bump, into: &batch) { preconditionFailure("a revision near its end") }
        try backend.commit(batch)
        batch = BackendBatch()
        tables.finish([Member(id: MemberID(1), name: "new", peerURLs: ["http://new:2380"])], applied: LogPosition(index: LogIndex(1), term: Term(1)), into: &batch)
        try backend.commit(batch)
        return backend
    }

    private static func difference(
        _ old: ReplicaState, _ reader: any BackendReader, _ new: ReplicaState, _ restored: any BackendReader, bump: Int64
    ) throws -> String? {
        let (before, after) = (old.store.snapshot(), new.store.snapshot())
        // The bump is added to the revision of the last change or compaction. A store without either counts as 0.
        let isUntouched: Bool = before.revision.rawValue == 1 && before.compactRevision.rawValue < 1
        let expected = bump > 0 && isUntouched ? bump : before.revision.rawValue + bump
        guard after.revision.rawValue == expected else {
            return "revision \(after.revision.rawValue), it was \(before.revision.rawValue)"
        }
        let compacted = bump > 0 ? after.revision : before.compactRevision
        guard after.compactRevision == compacted else { return "compacted at \(after.compactRevision.rawValue), and not at \(compacted.rawValue)" }
        guard old.leases.ids == new.leases.ids else { return "\(new.leases.count) of \(old.leases.count) leases" }
        for id in old.leases.ids where old.leases.record(of: id) != new.leases.record(of: id) { return "lease \(id) is \(String(describing: new.leases.record(of: id)))" }
        var everything = RangeRequest(key: [0], rangeEnd: [0])
        guard try before.range(everything, reader: reader).kvs.bytes == after.range(everything, reader: restored).kvs.bytes else { return "other keys" }
        // The past, a few revisions of it.
        let oldest = max(1, before.compactRevision.rawValue), step = max(1, (before.revision.rawValue - oldest) / 8)
        for revision in stride(from: oldest, to: before.revision.rawValue, by: Int(step)) where bump == 0 {
            everything.revision = Revision(revision)
            guard try before.range(everything, reader: reader).kvs.bytes == after.range(everything, reader: restored).kvs.bytes else { return "other keys at revision \(revision)" }
        }
        return nil
    }
}
