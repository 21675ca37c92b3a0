import QuarterdeckModel
import QuarterdeckSystem

/// Where the cluster of a timeline ran. File names have only its ID, which every etcd with the default flags shares,
/// and which a restore may change.
struct BackupSource: Hashable, Sendable {
    /// As its user called it.
    var name: String
    /// Empty in the notes of early versions.
    var addresses: Set<String>
    /// nil in the notes of versions before 2.0.
    var machine: String?

    func isSame(as other: BackupSource) -> Bool {
        guard !addresses.isEmpty, !other.addresses.isEmpty else { return name == other.name }
        let isOneMachine: Bool = machine == nil || other.machine == nil || machine == other.machine
        return addresses.intersection(other.addresses).contains { isOneMachine || !ClusterFingerprint.isLocal($0) }
    }

    /// nil: the timeline does not have a readable note.
    static func read(_ line: Catalogue.Line, from target: any BackupTarget, _ stop: StopSign) throws -> BackupSource? {
        for full in line.fulls.reversed() {
            let note: BackupNote
            do { note = try BackupNote.read(full, from: target, stop) } catch is BrokenFile { continue }
            return BackupSource(name: note.cluster, addresses: Set(note.addresses ?? []), machine: note.machine)
        }
        return nil
    }

    var title: String {
        let isLocal: Bool = addresses.allSatisfy(ClusterFingerprint.isLocal)
        return name + (isLocal ? machine.map { " on \($0)" } ?? "" : "")
    }
}

extension Catalogue {
    /// The timelines of each cluster, the oldest first. Those without a readable note are in none.
    func clusters(on target: any BackupTarget, _ stop: StopSign) throws -> [[(line: Line, source: BackupSource)]] {
        var groups: [[(line: Line, source: BackupSource)]] = []
        for line in lines {
            guard let source = try BackupSource.read(line, from: target, stop) else { continue }
            let first: Int = groups.partition { $0.contains { $0.source.isSame(as: source) } }
            let merged = groups[first...].flatMap(\.self).sorted { $0.line.timeline < $1.line.timeline }
            groups.replaceSubrange(first..., with: [merged + [(line, source)]])
        }
        return groups
    }

    /// Refuses a restore that would have to guess which data the user means.
    /// - Parameter prefix: of the wanted timeline or cluster. nil: any.
    package func requireOneChoice(
        for point: RestorePoint, timeline prefix: String?, on target: any BackupTarget, _ stop: StopSign
    ) throws {
        let usable: [Line] = lines.filter { !$0.fulls.isEmpty && $0.timeline.description.hasPrefix(prefix ?? "") }
        guard usable.count > 1 else { return }
        let newest = try Catalogue(lines: usable).clusters(on: target, stop).compactMap(\.last)
        guard newest.count < 2 else {
            let list: [String] = newest.map { "\($0.line.timeline) (\($0.source.title))" }.sorted()
            throw CommandFailure(
                description: "\(target.title) has backups of several clusters: choose one with --timeline: "
                    + list.joined(separator: ", "))
        }
        // A member that has lost its volume starts again empty, under the same ID.
        guard point == .newest, let last = usable.max(by: { $0.end < $1.end }), let reach = last.newest?.reach,
            let earlier = usable.last(where: {
                $0.timeline.cluster == last.timeline.cluster && $0.newest?.reach ?? 0 > reach
            })
        else { return }
        throw CommandFailure(
            description: "the cluster in \(target.title) went back from revision \(earlier.newest?.reach ?? 0) to "
                + "\(reach), so it may have lost its data. Choose with --timeline: \(earlier.timeline) (before), "
                + "\(last.timeline) (after)")
    }
}
