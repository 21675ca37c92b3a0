import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckTransfer

/// Where a backup goes on: behind the last change on the target, if the cluster still has the history that led there.
struct Resumption: Sendable {
    var timeline: Timeline
    /// The first revision that is not backed up.
    var next: Int64
    /// When that one had not happened yet.
    var quietAt: Moment
    /// The last full backup of this timeline; nil: there is none to go on from.
    var full: BackupName?

    /// - Parameter repairs: nobody else writes there: what is broken or of no use at the end may go.
    static func find(_ link: ClusterLink, _ target: any BackupTarget, _ coding: FileCoding, repairs: Bool, log: BackupLog) async throws -> Resumption {
        let now = Clock.now()
        let (cluster, revision) = try await link.position()
        let new = Resumption(timeline: Timeline(cluster: cluster, start: now), next: revision + 1, quietAt: now)
        let found = try await BlockingWork.run { stop in try end(cluster, target, coding, repairs: repairs, log, stop) }
        guard let (full, last, reach) = found else { return new }
        let position = ClusterFingerprint(revision: Revision(revision))
        if let reason = position.difference(from: ClusterFingerprint(revision: Revision(reach))) {
            log.warning("\(reason): it was restored. A new timeline begins: \(new.timeline)")
            return new
        }
        for change in last.map(newestChanges) ?? [] {
            guard try await isOther(change, link) else { continue }
            log.warning("the cluster has another change at revision \(change.revision) than its backup: it was restored. A new timeline begins: \(new.timeline)")
            return new
        }
        if last == nil, try await hasOtherHash(than: full, on: target, link) {
            let reason = "the cluster has other data at revision \(full.revision) than its backup"
            log.warning("\(reason): it was restored. A new timeline begins: \(new.timeline)")
            return new
        }
        return Resumption(timeline: full.timeline, next: reach + 1, quietAt: last?.until ?? full.at, full: full)
    }

    /// The newest full backup of a cluster and the last delta that leads on from it. Only a writer that was killed leaves a file that is not whole, and only its
    /// last one.
    static func end(_ cluster: UInt64, _ target: any BackupTarget, _ coding: FileCoding, repairs: Bool, _ log: BackupLog, _ stop: StopSign) throws -> (
        full: BackupName, last: Delta?, reach: Int64
    )? {
        // The broken files at the end. They are deleted when the files before them have proven to be whole.
        var broken: [BackupName] = []
        func repair() throws {
            // `tidy` decides about merged deltas: a broken one may have changes that its parts no longer have.
            let merged = try lines().flatMap(\.merged).map(\.whole)
            for name in broken where !merged.contains(name) {
                log.warning("\(name) is not whole, as after a killed writer: it is deleted and written again")
                try target.delete(name.description, stop)
            }
            if let line = try lines().last { try tidy(line, target, coding, stop) }
        }
        func lines() throws -> [Catalogue.Line] {
            Catalogue(names: try target.list(stop)).lines.filter { $0.timeline.cluster == cluster }
        }
        while true {
            let names = try target.list(stop).filter { name in !broken.contains { $0.description == name } }
            let catalogue = Catalogue(names: names)
            guard let line = catalogue.lines.last(where: { $0.timeline.cluster == cluster }), let (full, deltas, reach) = line.newest else { return nil }
            // What was secret does not become public because a flag was forgotten.
            if full.isSealed, coding.key == nil { throw BrokenFile.lacksKey(for: full) }
            guard !deltas.isEmpty else {
                // A target that garbles every read does not give this note back either.
                if !broken.isEmpty {
                    _ = try BackupNote.read(full, from: target, stop)
                    try repair()
                }
                return (full, nil, reach)
            }
            let ends = line.deltas.filter { if case .delta(_, reach) = $0.content { true } else { false } }
            var last: Delta?, damaged: [BackupName] = []
            for name in ends {
                do { try coding.get(name, from: target, stop, into: Delta.Reader(name) { last = $0 }) } catch let failure as BrokenFile
                    where [.cutOff, .damaged].contains(failure.cause)
                {
                    // It may be growing right now.
                    guard repairs else { return (full, nil, reach) }
                    guard broken.isEmpty else {
                        log.warning("\(failure), and so is \(broken[0]): nothing is deleted, and a new timeline begins")
                        return nil
                    }
                    damaged.append(name)
                }
            }
            if damaged.isEmpty {
                if repairs { try repair() }
                return (full, last, reach)
            }
            broken = damaged
        }
    }

    /// Deletes the parts of a merged delta if it is whole, or else the merged delta if its parts have all of it.
    private static func tidy(_ line: Catalogue.Line, _ target: any BackupTarget, _ coding: FileCoding, _ stop: StopSign) throws {
        func isWhole(_ name: BackupName) throws -> Bool {
            do { try coding.get(name, from: target, stop, into: Delta.Reader(name) { _ in }) } catch is BrokenFile {
                return false
            }
            return true
        }
        for (merged, parts) in line.merged {
            if try isWhole(merged) {
                for name in parts { try target.delete(name.description, stop) }
                continue
            }
            var next = merged.revision
            for part in parts where try part.revision <= next && isWhole(part) { next = max(next, part.through + 1) }
            if next > merged.through { try target.delete(merged.description, stop) }
        }
    }

    /// Compares the cluster's hash at a full backup with its hash now. A missing hash or a compaction proves nothing.
    private static func hasOtherHash(
        than full: BackupName, on target: any BackupTarget, _ link: ClusterLink
    ) async throws -> Bool {
        let old = try await BlockingWork.run { stop in (try? BackupNote.read(full, from: target, stop))?.keyHash }
        guard let old, let new = try? await link.keyHash(at: old.revision) else { return false }
        return !ClusterFingerprint(keyHash: new).isSameCluster(as: ClusterFingerprint(keyHash: old))
    }

    /// The last change of each of the last keys, the newest first.
    private static func newestChanges(of delta: Delta) -> [Delta.Change] {
        var seen: Set<[UInt8]> = []
        var found: [Delta.Change] = []
        for change in delta.arrivals.flatMap(\.changes).reversed() where found.count < HistoryWitness.keyLimit {
            if seen.insert(change.key).inserted { found.append(change) }
        }
        return found
    }

    /// Whether the cluster had something else at a change's revision. What it has compacted cannot tell.
    private static func isOther(_ change: Delta.Change, _ link: ClusterLink) async throws -> Bool {
        do {
            let there = try await link.client.range(RangeQuery(.single(Key(change.key)), revision: Revision(change.revision))).kvs.first
            guard let there else { return !change.isDeletion }
            return change.isDeletion || Delta.Change(there, isDeletion: false).stored != change.stored
        } catch let error as EtcdError where error.isService(.compacted) || error.isService(.futureRev) { return false }
    }
}
