import QuarterdeckModel

/// What is kept. Only the oldest goes: what stays is always whole, from a full backup on.
package struct Retention: Hashable, Sendable {
    /// Every moment of this last span can be restored; nil: no such rule.
    package var milliseconds: Int64?
    /// So many full backups stay, however old they are; nil: no such rule.
    package var fulls: Int?

    package init(milliseconds: Int64? = nil, fulls: Int? = nil) {
        self.milliseconds = milliseconds
        self.fulls = fulls
    }

    package var isOn: Bool { milliseconds != nil || fulls != nil }

    /// The same as the next function, with the notes on the target. Each cluster keeps its own backups.
    package func excess(on target: any BackupTarget, cluster: UInt64? = nil, at now: Moment, _ stop: StopSign) throws
        -> [String]
    {
        let all = Catalogue(names: try target.list(stop)).lines.filter {
            cluster == nil || $0.timeline.cluster == cluster
        }
        var groups: [[Catalogue.Line]] = try Catalogue(lines: all).clusters(on: target, stop).map { $0.map(\.line) }
        // A timeline without a note, as after an interrupted deletion, belongs to the only cluster with its ID.
        for line in all where !groups.joined().contains(where: { $0.timeline == line.timeline }) {
            let owners = groups.indices.filter { groups[$0].contains { $0.timeline.cluster == line.timeline.cluster } }
            if owners.count == 1 { groups[owners[0]].append(line) }
        }
        return try groups.map(Catalogue.init).flatMap { own in
            let proven: Set<BackupName> = try Retention.proven(in: own, on: target, stop)
            let counted: [BackupName] = fulls == nil ? [] : own.lines.flatMap(\.fulls)
            let extra: [BackupName] = try counted.filter { name in
                do { return try BackupNote.read(name, from: target, stop).isExtra == true } catch is BrokenFile {
                    return false
                }
            }
            return excess(in: own, proven: proven, extra: Set(extra), at: now)
        }
    }

    /// Names to delete, in an order that leaves nothing without its base when it is interrupted: what builds on a backup goes before it.
    /// - Parameters:
    ///   - catalogue: of one source. Each ID in it keeps its own backups.
    ///   - extra: the full backups that do not count for `fulls`.
    ///   - proven: of each cluster the newest full backup that is proven. It stays, and what follows it.
    func excess(in catalogue: Catalogue, proven: Set<BackupName>, extra: Set<BackupName> = [], at now: Moment)
        -> [String]
    {
        guard isOn else { return [] }
        return Dictionary(grouping: catalogue.lines, by: \.timeline.cluster).sorted { $0.key < $1.key }.flatMap {
            excess($0.value, proven, extra, now)
        }
    }

    private func excess(_ lines: [Catalogue.Line], _ proven: Set<BackupName>, _ extra: Set<BackupName>, _ now: Moment)
        -> [String]
    {
        // In the order of time.
        let all = lines.flatMap(\.fulls)
        var first = all.count - 1
        if let fulls {
            let counted: [Int] = all.indices.filter { !extra.contains(all[$0]) }
            first = min(first, counted.count < fulls ? 0 : counted[counted.count - max(1, fulls)])
        }
        if let milliseconds {
            // The last one before the span is the base for its beginning.
            first = min(first, all.lastIndex { now.since($0.at).milliseconds >= milliseconds } ?? 0)
        }
        // Where none is known to be proven nothing goes: the oldest may be the only good one.
        guard let index = all.lastIndex(where: proven.contains) else { return [] }
        first = min(first, index)
        guard first > 0 else { return [] }
        let oldest = all[first]
        let spared: [BackupName] = spared(in: lines)
        var names: [String] = []
        for line in lines where line.timeline <= oldest.timeline {
            // This full backup stays, with all that follows it in its timeline.
            let base = ([oldest] + spared).first { $0.timeline == line.timeline }
            for name in line.deltas.reversed() {
                if let base, case .delta(_, let through) = name.content, through > base.revision { continue }
                names.append(name.description)
            }
            for name in (line.fulls + line.unfinished).reversed() {
                if let base, (name.revision, name.at) >= (base.revision, base.at) { continue }
                // Without its note it counts no more.
                names += [name.note, name.description]
            }
        }
        return names
    }

    /// The last backup of each earlier timeline. A member that has lost its volume starts another cluster under the
    /// same ID, whose backups must not replace them. Only a raised revision shows that a restore has followed.
    private func spared(in lines: [Catalogue.Line]) -> [BackupName] {
        let newest: [BackupName] = lines.compactMap(\.fulls.last)
        guard let current = newest.last else { return [] }
        return newest.dropLast().filter { current.revision - $0.revision < RevisionBump.standard / 2 }
    }

    /// Of each cluster the newest full backup that is proven. Where the cluster never gave anything to compare with, the newest that could be restored.
    private static func proven(in catalogue: Catalogue, on target: any BackupTarget, _ stop: StopSign) throws
        -> Set<BackupName>
    {
        var found: [UInt64: BackupName] = [:], restorable: [UInt64: BackupName] = [:]
        for line in catalogue.lines.reversed() {
            let id = line.timeline.cluster
            for full in line.fulls.reversed() where found[id] == nil {
                switch try BackupNote.read(full, from: target, stop).proof?.result {
                case .proven?: found[id] = full
                case .notCompared?: restorable[id] = restorable[id] ?? full
                case .failed?, nil: break
                }
            }
        }
        return Set(restorable.merging(found) { $1 }.values)
    }
}
