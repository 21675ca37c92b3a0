import Base
import QuarterdeckModel

/// The time of one call, divided among its parts. They never add up to more than the whole.
struct CallParts {
    /// nil: not measured.
    let whole: TimeSpan?
    private(set) var times: [LatencySuspect.Kind: TimeSpan] = [:]
    /// The parts that the call waits for, and that have no measurement.
    var unknown: Set<LatencySuspect.Kind> = []

    init(_ whole: TimeSpan?) { self.whole = whole }

    var rest: TimeSpan? { whole.map { times.values.reduce($0, -) } }

    /// Times that together exceed the rest overlap in the call, and shrink in proportion.
    mutating func add(_ more: [LatencySuspect.Kind: TimeSpan]) {
        let sum: Double = more.values.reduce(0) { $0 + max(0, Double($1.microseconds)) }
        let room: Double = rest.map { Double($0.microseconds) } ?? sum
        for (kind, time) in more {
            let share: Double = max(0, Double(time.microseconds)) * (sum > room ? room / sum : 1)
            times[kind] = (times[kind] ?? .zero) + .microseconds(Int64(share))
        }
    }
}

extension CallPath {
    struct Metrics {
        var disks: Metric
        var trips: Metric
        /// Applying or reading.
        var work: Metric
        var processes: Metric
    }

    /// A forwarded write changes threads this often. The nodes time one of these changes, as their queue.
    private static let threadChanges: Int64 = 12
    /// A node whose threads wait so long for each other lacks a core.
    private static let starvedQueue: TimeSpan = .milliseconds(1)
    /// A shorter rest beside an election is noise.
    private static let leastElectionWait: TimeSpan = .milliseconds(100)

    private var workKind: LatencySuspect.Kind { isRead ? .read : .apply }

    /// For our nodes, which time each stage of a call.
    func measured(_ whole: TimeSpan?, _ metrics: Metrics, _ side: KeyPath<Metric, Levels>, in range: Range<Second>)
        -> CallParts
    {
        let logs: Levels = metrics.disks[keyPath: side]
        let disks: Levels = isRead ? [:] : logs
        let work: Levels = metrics.work[keyPath: side]
        func mean(_ what: LatencyKey.What, of members: [MemberID]) -> TimeSpan? {
            history.sum(members.map { LatencyKey(what, node: $0) }, range)?.histogram.mean
        }
        let all: [MemberID] = cluster.members.map(\.id)
        // As for the whole call, a few late seconds do not count.
        let queue: TimeSpan = history.level(all.map { LatencyKey(.stage(.queue), node: $0) }, range) ?? .zero
        var trips: Levels = metrics.trips[keyPath: side]
        // On a busy machine most heartbeats also wait for a core. The first one may be from before the range.
        for member in followers where queue >= Self.starvedQueue / 4 {
            let floors = history.slots([LatencyKey(.trip, node: member)], range).dropFirst().compactMap(\.floor)
            trips[member] = floors.min() ?? trips[member]
        }
        let queues: Levels = metrics.processes[keyPath: side]
        // All members apply the same entries. One that takes longer has waited for its own log, by two writes at most.
        let least: TimeSpan = work.values.min() ?? .zero
        let ownLog: TimeSpan = meanOfCalls { min((work[$0] ?? least) - least, (disks[$0] ?? .zero) * 2) }
        // The commit waits for the member whose answer completes the majority.
        func trip(to member: MemberID) -> TimeSpan { member == leader ? .zero : trips[member] ?? .zero }
        let ranked: [MemberID] = ([leader] + followers).sorted { a, b in
            (trip(to: a) + (disks[a] ?? .zero), a) < (trip(to: b) + (disks[b] ?? .zero), b)
        }
        let decider: MemberID = ranked.prefix(needed + 1).last ?? leader
        let disk: TimeSpan = disks[decider] ?? .zero
        var call = CallParts(whole)
        call.add([.core: meanOfCalls { queues[$0] ?? .zero }, workKind: meanOfCalls { work[$0] ?? least } - ownLog])
        var round: [LatencySuspect.Kind: TimeSpan] = isRead ? [:] : [.disk: disk + ownLog]
        if needed > 0 { round[.network] = trip(to: decider) + meanOfCalls(trip) }
        call.add(round)
        guard whole != nil, !addElection(to: &call, in: range) else { return call }

        // The rest goes to the parts that vary, as far as their own measurements bear it out.
        func jitter(to member: MemberID) -> TimeSpan {
            member == leader ? .zero : max(.zero, (mean(.trip, of: [member]) ?? .zero) - trip(to: member))
        }
        let commit: TimeSpan? = isRead ? nil : mean(.stage(.quorumWait), of: all)
        var excess: TimeSpan = max(.zero, (commit ?? .zero) - disk - trip(to: decider))
        if isRead {
            // A read waits until its member has applied what is committed.
            let agreed: TimeSpan = Array(logs.values).median ?? .zero
            let lag: TimeSpan = meanOfCalls { logs[$0] ?? .zero > agreed * 2 ? (logs[$0] ?? .zero) * 2 : .zero }
            if lag >= Thresholds.goodFsync { call.add([.disk: lag]) }
        } else if (excess - jitter(to: decider)) * 20 > disk {
            // An entry waits for the write that is under way. A disk that is seldom busy has none.
            let busy: TimeSpan =
                history.sum([LatencyKey(.stage(.logWrite), node: decider)], range)?.histogram.sum ?? .zero
            let queued: TimeSpan = .microseconds(
                Int64(Double(disk.microseconds) * min(1, 4 * busy.seconds / max(1, range.length.seconds))))
            call.add([.disk: queued])
            excess = max(.zero, excess - queued)
        }
        call.add([.core: queue >= Self.starvedQueue ? call.rest ?? .zero : queue * Self.threadChanges])
        guard needed > 0 else { return call }
        // Lost and large messages delay entries, but not the heartbeats that arrive.
        let delay: TimeSpan = max(excess, jitter(to: decider))
        call.add([.network: delay + meanOfCalls { $0 == leader ? .zero : max(delay, jitter(to: $0)) }])
        return call
    }

    /// For members that show only their metrics. A part that is not measured now counts with its earlier time.
    func estimated(_ whole: TimeSpan?, _ metrics: Metrics, _ parts: [Part]) -> CallParts {
        func part(_ kind: LatencySuspect.Kind) -> Part? { parts.first { $0.suspect.kind == kind } }
        func levels(_ metric: Metric, _ kind: LatencySuspect.Kind) -> Levels? {
            let levels: Levels = part(kind)?.suspect.gap == nil ? metric.now : metric.before
            return levels.isEmpty ? nil : levels
        }
        let isOwn: Bool = scope.subject == .ownReads
        let disks: Levels? = isRead ? [:] : levels(metrics.disks, .disk)
        let disk: TimeSpan = wait(disks: disks ?? [:], trips: [:])
        var times: [LatencySuspect.Kind: TimeSpan?] = [:]
        if needed > 0 {
            times[.network] = levels(metrics.trips, .network).map { wait(disks: disks ?? [:], trips: $0) - disk }
        }
        if !isRead { times[.disk] = disks.map { _ in disk } }
        if isOwn {
            times[.process] = levels(metrics.processes, .process)?[leader]
            if let link = part(.link) { times[.link] = link.suspect.now }
        } else {
            times[workKind] = levels(metrics.work, workKind).map { work in meanOfCalls { work[$0] ?? .zero } }
        }
        // A call waits for these only while they are slow.
        for kind in [LatencySuspect.Kind.disk, .process] where times[kind] == nil {
            if let adds = part(kind)?.adds, adds > .zero { times[kind] = adds }
        }
        var call = CallParts(whole)
        call.add(times.compactMapValues(\.self))
        call.unknown = Set(times.filter { $0.value == nil }.keys)
        _ = addElection(to: &call, in: now)
        return call
    }

    /// - Returns: whether the calls have waited for a new leader.
    private func addElection(to call: inout CallParts, in range: Range<Second>) -> Bool {
        let near: Range<Second> = range.lowerBound.advanced(by: -2)..<range.upperBound.next
        guard let rest = call.rest, rest >= Self.leastElectionWait,
            history.terms.dropFirst().contains(where: { near.contains($0.since) })
        else { return false }
        call.add([.election: rest])
        return true
    }
}
