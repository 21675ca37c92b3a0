import Base
import QuarterdeckModel
import QuarterdeckPlatform
import Server

/// Reads a backup back from its target, restores it into a store of ours, and compares the hash of its keys with what the cluster said.
struct Proof: Sendable {
    var target: any BackupTarget
    var coding: FileCoding
    var work: WorkFolder

    /// - Parameters:
    ///   - wanted: nil: nobody answered, for `reason`.
    ///   - plan: for the revision of `wanted`, if there is one.
    ///   - isExact: these files, and not others that may have the same.
    func run(_ plan: Catalogue.Plan, wanted: BackupNote.KeyHash?, reason: String?, isExact: Bool = false, _ stop: StopSign) throws -> BackupNote.Proof {
        let path = work.file("proof")
        defer { unlink(path) }
        do {
            if plan.deltas.isEmpty, plan.point == .newest || plan.point == .revision(plan.full.revision) {
                try Restore.fetch(plan.full, from: target, coding, to: path, stop)
            } else if isExact {
                _ = try Restore(plan, from: target, coding: coding).run(to: path, stop)
            } else {
                _ = try Restore.run(
                    plan.point, timeline: plan.full.timeline.description, takesOldAccounts: true, from: target,
                    coding: coding, to: path, stop)
            }
            guard let wanted else { return BackupNote.Proof(result: .notCompared, at: Date(), reason: reason ?? "no member was asked") }
            return try Proof.compare(path, wanted)
        } catch let error {
            try stop.check()
            // The target may be away, which says nothing about the backup: only what was read can be wrong.
            guard error is BrokenFile || error is SnapshotError, (error as? BrokenFile)?.cause != .gone else { throw error }
            return BackupNote.Proof(result: .failed, at: Date(), reason: "\(error)")
        }
    }

    /// - Parameter path: a snapshot that is known to be whole.
    static func compare(_ path: String, _ wanted: BackupNote.KeyHash) throws -> BackupNote.Proof {
        func read(asEtcd: Bool) throws -> (hash: UInt32, compactRevision: Revision) {
            let (revision, compacted) = (Revision(wanted.revision), Revision(wanted.compactRevision))
            let found = try SnapshotKeyHash.read(path, revision: revision, compactedTo: compacted, asEtcd: asEtcd)
            return (found.hash, found.compactRevision)
        }
        let found = try read(asEtcd: false)
        // A member that is asked for the very revision that it has compacted to may answer with the hash from before.
        guard found.compactRevision.rawValue == wanted.compactRevision else {
            return BackupNote.Proof(
                result: .notCompared, at: Date(),
                reason: "the cluster's hash is of its keys as compacted to revision \(wanted.compactRevision), the backup has them from \(found.compactRevision.rawValue) on")
        }
        // With a raised revision or without keys, etcd and our members hash the same data differently.
        guard try found.hash == wanted.hash || read(asEtcd: true).hash == wanted.hash else {
            return BackupNote.Proof(result: .failed, at: Date(), reason: "at revision \(wanted.revision) the backup has hash \(found.hash), the cluster \(wanted.hash)")
        }
        return BackupNote.Proof(result: .proven, at: Date())
    }
}
