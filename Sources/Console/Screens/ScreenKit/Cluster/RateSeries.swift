import QuarterdeckModel

/// Revisions per second, from the cluster's revision against the clock: real with any workload, ours or not. The
/// canary's writes are left out.
package struct RateSeries: Hashable, Sendable {
    package static let seconds = 600
    /// One entry a second, oldest first; nil while the revision was not known.
    package private(set) var perSecond: [Int?] = []
    private var lastRevision: Revision?
    private var secondStart: Moment?
    private var atSecondStart: Revision?
    /// The revisions of the last entries, newest last. The canary reports a write after it has happened.
    private var recent: [ClosedRange<Revision>?] = []
    private var canaryRevisions: Set<Revision> = []
    private static let recentSeconds = 4

    /// A revision may be reported twice.
    package mutating func leaveOut(canaryRevision revision: Revision) {
        guard canaryRevisions.insert(revision).inserted,
            let place = recent.lastIndex(where: { $0?.contains(revision) == true })
        else { return }
        let index = perSecond.count - recent.count + place
        perSecond[index] = perSecond[index].map { max(0, $0 - 1) }
    }

    package mutating func observe(revision: Revision?) {
        // Servers may say anything.
        if let revision = revision?.clamped(to: 0...Bounds.revision.upperBound) { lastRevision = max(revision, lastRevision ?? revision) }
    }

    /// No member answers, so the next seconds are not measured.
    package mutating func forgetRevision() { lastRevision = nil }

    /// The most in a second between two times. The newest second counts until the next one is complete.
    package func highest(from: Moment, to: Moment) -> Int? {
        guard let end = secondStart, let last = perSecond.last else { return nil }
        if from >= end { return from.since(end) < .milliseconds(1_500) ? last : nil }
        let first = perSecond.count - Int((end.since(from).milliseconds + 999) / 1_000), next = perSecond.count - Int(max(0, end.since(to).milliseconds) / 1_000)
        guard next > 0, first < next else { return nil }
        return perSecond[max(0, first)..<next].compactMap(\.self).max()
    }

    /// Closes the seconds that ended before `now`.
    package mutating func advance(to now: Moment) {
        guard let start = secondStart else {
            secondStart = now
            atSecondStart = lastRevision
            return
        }
        // The clock was set back.
        if now < start { secondStart = now }
        let elapsed = Int(now.since(start).milliseconds / 1_000)
        guard elapsed >= 1 else { return }
        var delta: Int?
        var revisions: ClosedRange<Revision>?
        var end = lastRevision
        if let from = atSecondStart, var to = lastRevision {
            // The revisions after the canary's newest report may be its own, so they wait for the next second.
            if let reported = canaryRevisions.max(), reported > from { to = min(to, reported) }
            end = to
            let own = canaryRevisions.count { $0 > from && $0 <= to }
            delta = (Int(max(0, to.since(from))) - own) / elapsed
            if from < to { revisions = from + 1...to }
        }
        recent = elapsed == 1 ? recent.suffix(Self.recentSeconds - 1) + [revisions] : []
        let oldest = recent.lazy.compactMap { $0?.lowerBound }.first ?? end
        canaryRevisions = canaryRevisions.filter { revision in oldest.map { revision >= $0 } ?? false }
        for _ in 0..<min(elapsed, RateSeries.seconds) { perSecond.append(delta) }
        if perSecond.count > RateSeries.seconds { perSecond.removeFirst(perSecond.count - RateSeries.seconds) }
        secondStart = start.later(by: .milliseconds(Int64(elapsed) * 1_000))
        atSecondStart = end
    }
}
