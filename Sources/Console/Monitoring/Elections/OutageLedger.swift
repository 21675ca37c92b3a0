import Base

/// Finds the times in which no write succeeded although some were tried. Fed with each write of the canary and of the workload.
///
/// An outage begins when the first write was due that was not answered in time, and ends with the next write that succeeds.
package struct OutageLedger: Sendable {
    package enum News: Hashable, Sendable {
        /// Writes are waiting.
        case began(Instant)
        /// A write has succeeded again.
        case over(since: Instant, until: Instant)
        /// The writes were stopped, so that the end is not known.
        case abandoned
    }

    /// An answer that took longer did not come in time. Elections of a playground take 40 ms.
    static let noticed = TimeSpan.milliseconds(30)
    /// Writers call this at least ten times a second. After a longer silence this process itself was stopped, and no client waited.
    private static let standstill = TimeSpan.seconds(1)

    private var writers = 0
    /// The times at which the running writes were due.
    private var waiting: [Instant] = []
    /// The first that failed since the last success.
    private var firstFailed: Instant?
    private var lastSuccess: Instant?
    private var lastCall: Instant?
    private var isOpen = false

    package init() {}

    package mutating func join() { writers += 1 }

    package mutating func leave() -> News? {
        writers -= 1
        guard writers == 0 else { return nil }
        let wasOpen = isOpen
        self = OutageLedger()
        return wasOpen ? .abandoned : nil
    }

    package mutating func began(_ due: Instant, at now: Instant) -> News? {
        waiting.append(due)
        return look(at: now)
    }

    /// The write neither succeeded nor failed.
    package mutating func forget(_ due: Instant) { waiting.removeAll { $0 == due } }

    /// Each writer calls this regularly.
    package mutating func look(at now: Instant) -> News? {
        noticeStandstill(at: now)
        guard !isOpen, let start, now - start >= Self.noticed else { return nil }
        isOpen = true
        return .began(start)
    }

    package mutating func ended(_ due: Instant, succeeded: Bool, at now: Instant) -> News? {
        noticeStandstill(at: now)
        let start = start
        if let index = waiting.firstIndex(of: due) { waiting.swapAt(index, waiting.count - 1); waiting.removeLast() }
        guard succeeded else {
            firstFailed = min(firstFailed ?? due, due)
            return look(at: now)
        }
        (lastSuccess, firstFailed, isOpen) = (now, nil, false)
        guard let start, now - start >= Self.noticed else { return nil }
        return .over(since: start, until: now)
    }

    /// The start of the first write that is still waiting since the last success. nil: none is waiting.
    private var start: Instant? {
        guard let first = [firstFailed, waiting.min()].compactMap(\.self).min() else { return nil }
        return max(first, lastSuccess ?? first)
    }

    private mutating func noticeStandstill(at now: Instant) {
        if let lastCall, now - lastCall > Self.standstill { (lastSuccess, firstFailed) = (now, nil) }
        lastCall = now
    }
}
