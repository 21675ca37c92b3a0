import QuarterdeckModel
import QuarterdeckPlatform
import Server

/// Reads backups again, without their cluster: what it said of its keys when they were made is in their notes.
package struct Verification: Sendable {
    package struct Finding: Hashable, Sendable {
        package var name: BackupName
        /// It leads on to here; nil: the full backup alone.
        package var reach: Int64?
        package var result: BackupState.Proof
        package var reason: String?
    }

    package var target: any BackupTarget
    package var coding: FileCoding
    package var work: WorkFolder

    package init(_ target: any BackupTarget, coding: FileCoding, work: WorkFolder) {
        self.target = target
        self.coding = coding
        self.work = work
    }

    /// The full backup, and what its deltas make of it.
    package func run(_ line: Catalogue.Line, _ full: BackupName, _ stop: StopSign) throws -> [Finding] {
        let note: BackupNote
        do { note = try BackupNote.read(full, from: target, stop) } catch let fault as BrokenFile { return [Finding(name: full, result: .failed, reason: fault.description)] }
        let proof = Proof(target: target, coding: coding, work: work)
        let alone = try proof.run(
            Catalogue.Plan(full: full, deltas: [], point: .newest, reach: full.revision), wanted: note.keyHash, reason: "the cluster gave no hash of its keys", stop)
        var findings = [Finding(name: full, result: alone.result, reason: alone.reason)]
        let (deltas, reach) = line.chain(after: full.revision)
        if full == line.fulls.last, let stranded = line.strandedDelta {
            let reason = "revisions \(reach + 1) to \(stranded.revision - 1) are missing, so no restore reaches it"
            findings.append(Finding(name: stranded, result: .failed, reason: reason))
        }
        guard alone.result != .failed, !deltas.isEmpty else { return findings }
        // Another full backup on the way is the next thing to compare with: its hash is the cluster's, whichever way one comes there.
        var wanted = note.deltasHash
        for later in line.fulls where later.revision > full.revision && later.revision <= reach {
            if let hash = try? BackupNote.read(later, from: target, stop).keyHash, hash.revision > wanted?.revision ?? 0 { wanted = hash }
        }
        let plan = Catalogue.Plan(full: full, deltas: deltas, point: .revision(reach), reach: reach)
        let together = try proof.run(plan, wanted: wanted, reason: "the cluster gave no hash for a revision of these deltas", isExact: true, stop)
        findings.append(Finding(name: full, reach: reach, result: together.result, reason: together.reason))
        return findings
    }
}
