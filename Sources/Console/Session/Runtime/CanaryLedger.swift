import QuarterdeckModel

/// Checks that each acknowledged canary write is in the key's history. It compares the acknowledged revisions with those of a watch. A watch receives
/// everything in order, so an acknowledged revision that it has passed without an event is lost.
struct CanaryLedger: Sendable {
    private var acknowledged: Set<Revision> = []
    private var seen: Set<Revision> = []
    /// The watch has received every event up to this revision.
    private var watched: Revision = 0
    /// The start revision of the watch. nil: no write has been acknowledged yet.
    private(set) var start: Revision?
    private(set) var check = CanaryCheck()

    /// Further lost revisions are only counted.
    static let namedLimit = 20

    mutating func acknowledge(_ revision: Revision) {
        if start == nil { start = revision }
        // Acknowledged out of order, before the start of the watch: this cannot be checked.
        guard revision >= start! else { return }
        check.acknowledged += 1
        acknowledged.insert(revision)
        settle(revision)
    }

    mutating func saw(_ revisions: [Revision], upTo revision: Revision) {
        for revision in revisions {
            seen.insert(revision)
            settle(revision)
        }
        watched = max(watched, revision)
        for missing in acknowledged.filter({ $0 <= watched }).sorted() { settle(missing) }
        // These writes had no acknowledgement, but were carried out. Forget them after a few thousand writes.
        if seen.count > 8_192 { seen = seen.filter { $0 > watched - 4_096 } }
    }

    private mutating func settle(_ revision: Revision) {
        guard acknowledged.contains(revision) else { return }
        if seen.remove(revision) != nil {
            check.confirmed += 1
        } else if revision <= watched {
            check.lost += 1
            if check.lostRevisions.count < CanaryLedger.namedLimit { check.lostRevisions.append(revision) }
        } else {
            return
        }
        acknowledged.remove(revision)
    }

    /// Whether the watch has reached all acknowledged revisions.
    var isComplete: Bool { acknowledged.isEmpty }
}
