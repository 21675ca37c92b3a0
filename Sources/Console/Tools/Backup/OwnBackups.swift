import Base
import QuarterdeckModel
import Synchronization

/// A target whose list leaves out the timelines of other clusters with the same ID. File names have only the ID, so a
/// backup would otherwise continue those timelines, and its retention would delete them.
final class OwnBackups: BackupTarget {
    private struct State {
        var id: ClusterID?
        var source: BackupSource?
        /// Whether each timeline whose note was read is foreign.
        var isForeign: [Timeline: Bool] = [:]
    }

    private let target: any BackupTarget
    private let log: BackupLog
    private let state: Mutex<State> = Mutex(State())

    init(on target: any BackupTarget, log: BackupLog) {
        self.target = target
        self.log = log
    }

    /// Nothing is left out before this call.
    func setCluster(_ id: ClusterID?, _ source: BackupSource) { state.withLock { $0 = State(id: id, source: source) } }

    var addresses: Set<String> { state.withLock { $0.source?.addresses ?? [] } }

    /// A restore may give the cluster a new ID. Its keys must not become readable because a flag was forgotten then.
    func refuseSealedPredecessor(_ stop: StopSign) throws {
        guard let source = state.withLock(\.source) else { return }
        let lines: [Catalogue.Line] = Catalogue(names: try target.list(stop)).lines
        guard lines.contains(where: { $0.fulls.last?.isSealed == true }) else { return }
        let own = try lines.last { try BackupSource.read($0, from: target, stop)?.isSame(as: source) == true }
        guard let full = own?.fulls.last, full.isSealed else { return }
        throw BrokenFile.lacksKey(for: full)
    }

    /// Timelines are named to the second, so a new one may have the name of a foreign one.
    func isForeign(_ timeline: Timeline) -> Bool { state.withLock { $0.isForeign[timeline] == true } }

    func list(_ stop: StopSign) throws -> [String] {
        let names: [String] = try target.list(stop)
        let foreign: [String] = try Catalogue(names: names).lines.filter { try isForeign($0, stop) }
            .map(\.timeline.description)
        return names.filter { name in !foreign.contains(where: name.hasPrefix) }
    }

    private func isForeign(_ line: Catalogue.Line, _ stop: StopSign) throws -> Bool {
        let (id, own) = state.withLock { ($0.id, $0.source) }
        guard let own, line.timeline.cluster == id?.rawValue else { return false }
        if let known = state.withLock({ $0.isForeign[line.timeline] }) { return known }
        // A damaged note must not stop new backups.
        guard let source = try BackupSource.read(line, from: target, stop) else { return false }
        let isForeign: Bool = !own.isSame(as: source)
        state.withLock { $0.isForeign[line.timeline] = isForeign }
        if isForeign {
            log.info("timeline \(line.timeline) is of \(source.title), another cluster with the same ID: it stays")
        }
        return isForeign
    }

    var title: String { target.title }
    func prepare() throws { try target.prepare() }
    func delete(_ name: String, _ stop: StopSign) throws { try target.delete(name, stop) }

    func put(_ name: String, _ stop: StopSign, _ write: (any ByteSink) throws -> Void) throws {
        try target.put(name, stop, write)
    }

    func get(_ name: String, _ stop: StopSign, into sink: any ByteSink) throws {
        try target.get(name, stop, into: sink)
    }
}
