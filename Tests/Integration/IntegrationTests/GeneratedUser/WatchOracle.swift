import Base
import Client

@testable import QuarterdeckConnections
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel

/// Collects the events of each history with a plain watch, and compares the console's watches with them.
struct WatchOracle {
    struct History {
        var events: [KeyValue] = []
        var revision: Revision = 1
    }

    private(set) var current = History()
    private var ended: [(history: History, at: Moment)] = []
    /// For each open watch, the revision after which it began.
    var starts: [WatchID: Revision] = [:]

    var replacementCount: Int { ended.count }

    /// Must be called before a compaction, and before the cluster ends.
    mutating func read(_ client: EtcdClient) async throws {
        let newest = try await client.range(RangeQuery(.single(Key("x")))).header.revision
        guard newest > current.revision else { return }
        let stream = client.watch(WatchQuery(.prefix(Key([])), startRevision: current.revision + 1))
        defer { stream.cancel() }
        for try await batch in stream {
            current.events += batch.events.map(\.kv)
            current.revision = batch.events.last?.kv.modRevision ?? current.revision
            if current.revision >= newest { return }
        }
    }

    /// Must be called while no node runs.
    mutating func replace(by history: History) { ended.append((exchange(&current, with: history), Clock.now())) }

    /// Each "no event missed" must have been true at its time.
    /// - Parameter isComplete: the watch must also be live, and have all events up to now.
    func check(_ watch: WatchSession, isComplete: Bool) throws {
        guard var floor = starts[watch.id] else { return }
        var shown: [KeyValue] = []
        var noteCount = 0
        func compare(with history: History, through last: Revision, _ rule: String) throws {
            let plain = history.events.filter {
                $0.modRevision > floor && $0.modRevision <= last && $0.path.hasPrefix(watch.target.bytes)
            }
            let texts = [shown, plain].map { $0.map { "\($0.keyText)@\($0.modRevision)" }.suffix(8) }
            let notes = watch.log.lines.compactMap { line in line.note.map { "\(line.at.milliseconds) \($0.text)" } }
            try Violation.unless(
                shown == plain, rule,
                "\(watch.target.title) after \(floor) has \(texts[0]), a plain watch \(texts[1])\n"
                    + "histories ended at \(ended.map(\.at.milliseconds)), notes: \(notes.suffix(5))")
        }
        for line in watch.log.lines {
            shown += line.changes.map(\.event.kv)
            guard let text = line.note?.text.filter({ $0 != "," }) else { continue }
            if let match = text.firstMatch(of: /after rev (\d+) .* no event missed/) {
                let history = ended.first { line.at <= $0.at }?.history ?? current
                try compare(with: history, through: Revision(Int64(match.1)!), "no event missed")
            } else if let match = text.firstMatch(of: /watching after rev (\d+)/) {
                (floor, shown, noteCount) = (Revision(Int64(match.1)!), [], noteCount + 1)
            } else if let match = text.firstMatch(of: /(\d+) is lost/) {
                (floor, shown) = (Revision(Int64(match.1)!), [])
            }
        }
        try Violation.unless(noteCount <= ended.count, "new history", "\(noteCount) lines for \(ended.count)")
        guard isComplete else { return }
        try Violation.unless(watch.state == .live, "live watch", "\(watch.target.title) is \(watch.state)")
        try compare(with: current, through: current.revision, "none missed")
    }
}
