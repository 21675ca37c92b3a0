import QuarterdeckModel

/// The probes that were sent, and the next time at which one is due. A probe is open at most once.
///
/// Probes are numbered. A caller that needs a response from after some event keeps the `mark` of that moment.
struct Schedule: Sendable {
    private struct Entry {
        var number: Int
        var sentAt: Moment
        var isOpen = true
        /// The number of its last request that has ended.
        var ended: Int
    }

    /// Entries are kept for this long. No interval is longer.
    private static let memoryTime: TimeSpan = .minutes(10)

    private var entries: [Probe: Entry] = [:]
    private var outbox: [Probe] = []
    private var deadline: Moment?
    /// The number of the last probe.
    private(set) var mark = 0
    var now: Moment

    init(at now: Moment) { self.now = now }

    var isIdle: Bool { !entries.values.contains(where: \.isOpen) }
    func isOpen(_ probe: Probe) -> Bool { entries[probe]?.isOpen == true }
    func sentAt(_ probe: Probe) -> Moment? { entries[probe]?.sentAt }
    func wasSent(_ probe: Probe, after mark: Int) -> Bool { entries[probe]?.number ?? 0 > mark }
    func hasEnded(_ probe: Probe, after mark: Int) -> Bool { entries[probe]?.ended ?? 0 > mark }

    // MARK: Sending

    mutating func send(_ probe: Probe) {
        guard !isOpen(probe) else { return }
        mark += 1
        entries[probe] = Entry(number: mark, sentAt: now, ended: entries[probe]?.ended ?? 0)
        outbox.append(probe)
    }

    /// Sends once an interval. Intervals begin at multiples of their length, so all members are probed together.
    mutating func send(_ probe: Probe, every interval: Int64, delay: Int64 = 0) {
        guard !isOpen(probe) else { return }
        let last = sentAt(probe).map { Moment(milliseconds: $0.milliseconds / interval * interval) }
        if hasPassed(interval + delay, since: last) { send(probe) }
    }

    /// Sends the probes that have not ended since `mark`.
    /// - Returns: whether all have.
    mutating func require(_ probes: [Probe], after mark: Int) -> Bool {
        let missing = probes.filter { !hasEnded($0, after: mark) }
        for probe in missing { send(probe) }
        return missing.isEmpty
    }

    /// If the time has not passed yet, its end becomes a deadline. After the clock was set back, it has passed.
    mutating func hasPassed(_ milliseconds: Int64, since start: Moment?) -> Bool {
        guard let start, (0..<milliseconds).contains(now.since(start).milliseconds) else { return true }
        let end = start.later(by: .milliseconds(milliseconds))
        deadline = min(deadline ?? end, end)
        return false
    }

    /// The probes and the earliest deadline since the last call.
    mutating func take() -> (probes: [Probe], deadline: Moment?) {
        (exchange(&outbox, with: []), deadline.take())
    }

    // MARK: Ending

    /// - Parameter counts: false: the response is obsolete, so the probe is required again.
    mutating func end(_ probe: Probe, counts: Bool) {
        guard var entry = entries[probe] else { return }
        entry.isOpen = false
        if counts { entry.ended = entry.number }
        entries[probe] = entry
    }

    mutating func forgetOldProbes() {
        entries = entries.filter { [now] in $1.isOpen || now.since($1.sentAt) < Self.memoryTime }
    }
}
