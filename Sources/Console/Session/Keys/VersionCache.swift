import Base
import QuarterdeckModel

/// The versions of one key that reads at single revisions have found.
///
/// Only a version names the revision of the one before it, so a plain walk takes a round trip for each. But their
/// numbers show how many lie between two known ones, and reads at even steps there find most of them at once.
struct VersionCache {
    /// The bytes of values that one round may read.
    private static let budgetBytes = 128 << 10

    /// The newest first. Each was still current at `until`.
    private var known: [(kv: KeyValue, until: Revision)] = []

    subscript(revision: Revision) -> KeyValue? {
        known.first { $0.kv.modRevision <= revision && revision <= $0.until }?.kv
    }

    mutating func add(_ kv: KeyValue, readAt revision: Revision) {
        if let place = known.firstIndex(where: { $0.kv.modRevision == kv.modRevision }) {
            return known[place].until = max(known[place].until, revision)
        }
        known.append((kv, revision))
        known.sort { $0.kv.modRevision > $1.kv.modRevision }
        for place in known.indices.dropFirst() {
            let (newer, older) = (known[place - 1].kv, known[place].kv)
            guard newer.createRevision == older.createRevision, newer.version &- 1 == older.version else { continue }
            known[place].until = newer.modRevision - 1
        }
    }

    /// The revisions below `next` that probably have the `count` versions from there on.
    /// - Parameter floor: this revision and earlier ones are compacted.
    func guesses(below next: Revision, count: Int, above floor: Revision) -> [Revision] {
        guard let first = known.lastIndex(where: { $0.kv.modRevision > next }) else { return [] }
        let newest = known[first].kv
        let life = known[first...].filter { $0.kv.createRevision == newest.createRevision && $0.kv.version > 0 }
        var guesses: [Revision] = []
        for (place, newer) in life.map(\.kv).enumerated() where newer.version <= newest.version {
            let older = life.dropFirst(place + 1).first
            let between = newer.version - (older?.kv.version ?? 0) - 1
            let wanted = min(between, Int64(count) - (newest.version - newer.version))
            let start = max(older?.until ?? newer.createRevision, floor)
            guard wanted > 0, newer.modRevision > start else { continue }
            let step = max(1, newer.modRevision.since(start) / between)
            guesses += (0..<wanted).map { newer.modRevision - 1 - $0 * step }.filter { $0 > floor && $0 < next }
        }
        return Array(guesses.prefix(Self.budgetBytes / max(1, newest.value.count)))
    }
}
