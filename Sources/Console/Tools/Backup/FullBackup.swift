import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import Server

/// Makes a full backup: the snapshot of a member in a file of ours first, so that the member has done soon and a damaged one never reaches the target; then
/// compressed to the target; then read back from there and proven.
struct FullBackup: Sendable {
    var link: ClusterLink
    var target: any BackupTarget
    var coding: FileCoding
    var work: WorkFolder

    struct Made: Sendable {
        var name: BackupName
        var note: BackupNote
        var source: ClusterFingerprint
        /// Why the cluster gave no hash.
        var reason: String?
    }

    /// - Parameters:
    ///   - floor: it has this revision at least.
    ///   - isExtra: as in `BackupNote`.
    ///   - progress: what happens, and how far it is.
    func make(
        _ timeline: Timeline, atLeast floor: Int64, isExtra: Bool = false,
        progress: @escaping @Sendable (String) -> Void
    ) async throws -> Made {
        let path = work.file("snapshot.db")
        defer { unlink(path) }
        let snapshot = try await link.snapshot(atLeast: floor, to: path) { progress("receiving \(Format.bytes(Int($0))) of \(Format.bytes(Int($1)))") }
        let name = BackupName(timeline, .full(revision: snapshot.summary.revision.rawValue), at: snapshot.at, isSealed: coding.key != nil)
        return try await BlockingWork.run { stop in
            var size: Int64 = 0
            let stored = try coding.put(name, on: target, stop) { sink in
                try sink.write(contentsOf: path, stop) { done in
                    size = done
                    progress("writing \(Format.bytes(Int(done)))")
                }
            }
            let note = BackupNote(
                cluster: link.name, server: snapshot.server, takenAt: Date(timeIntervalSince1970: Double(snapshot.at.milliseconds) / 1_000), revision: name.revision,
                storedBytes: stored.bytes, sha256: stored.sha256, snapshotBytes: size, keyHash: snapshot.source.keyHash,
                addresses: snapshot.source.addresses.sorted(), machine: link.machine,
                accounts: try AccountsVersion(ofSnapshot: path), isExtra: isExtra)
            // Only now it counts.
            try note.write(name, to: target, stop)
            return Made(name: name, note: note, source: snapshot.source, reason: snapshot.reason)
        }
    }

    /// Reads it back, and notes beside it how that went.
    func prove(_ made: Made) async throws -> BackupNote.Proof {
        try await BlockingWork.run { stop in
            let plan = Catalogue.Plan(full: made.name, deltas: [], point: .newest, reach: made.name.revision)
            let proof = try Proof(target: target, coding: coding, work: work).run(plan, wanted: made.note.keyHash, reason: made.reason, stop)
            var note = made.note
            note.proof = proof
            try note.write(made.name, to: target, stop)
            return proof
        }
    }

    /// Restores the newest full backup and its deltas up to their end, and compares that. nil: there are no deltas.
    func proveDeltas(_ cluster: UInt64) async throws -> BackupNote.Proof? {
        let names = try await BlockingWork.run { try target.list($0) }
        guard let newest = Catalogue(names: names).lines.last(where: { $0.timeline.cluster == cluster })?.newest, !newest.deltas.isEmpty else { return nil }
        var wanted: BackupNote.KeyHash?, reason: String?
        do { wanted = try await link.keyHash(at: newest.reach) } catch {
            try Task.checkCancellation()
            reason = ClusterLink.reason(error)
        }
        let (hash, why) = (wanted, reason)
        return try await BlockingWork.run { stop in
            let plan = Catalogue.Plan(full: newest.full, deltas: newest.deltas, point: .revision(newest.reach), reach: newest.reach)
            let proof = try Proof(target: target, coding: coding, work: work).run(plan, wanted: hash, reason: why, stop)
            var note = try BackupNote.read(newest.full, from: target, stop)
            (note.deltasHash, note.deltasProof) = (hash, proof)
            try note.write(newest.full, to: target, stop)
            return proof
        }
    }
}
