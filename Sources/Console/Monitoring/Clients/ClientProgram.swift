import Base
import QuarterdeckLedger
import QuarterdeckModel

/// One program, with the sum of its counts in all ledgers.
package struct ClientProgram: Sendable {
    package static let consoleName = "this console"
    /// A program without a known process counts as present for this long after its last call.
    private static let presenceTime = TimeSpan.seconds(10)
    /// A ledger's latencies are those of at most this time.
    private static let latencyTime: TimeSpan = .seconds(60)
    /// A ledger reports a watch as behind after this time.
    private static let shortestLag: TimeSpan = .milliseconds(500)

    package private(set) var report: ProgramReport
    /// Never empty.
    package private(set) var sources: [ProgramSource]
    /// All of its ledgers are lost, so that only its past is known.
    package private(set) var isOld: Bool
    /// Another program that runs has the same name.
    var hasNamesake = false
    var rhythm = CallRhythm()
    /// The longest time until the report of a call arrives. nil: no ledger answers, so nothing is known.
    var reportLag: TimeSpan?
    /// The last sign of a connection that it had to a ledger that is lost.
    private var lastConnectedAt: Moment?

    /// - Parameter lostAt: the time of the last report of a ledger that is lost.
    init(_ report: ProgramReport, source: ProgramSource, lostAt: Moment?) {
        self.report = report
        sources = [source]
        isOld = lostAt != nil
        guard let lostAt else { return }
        if report.connections > 0 { lastConnectedAt = lostAt }
        (self.report.connections, self.report.watchCount) = (0, 0)
        (self.report.waitingSince, self.report.disconnectedAt) = (0, 0)
        (self.report.members, self.report.latency, self.report.watches) = ([], [], [])
        (self.report.leases, self.report.locks) = ([], [])
    }

    /// Converts the wall times of its report into spans on the nodes' clocks.
    package var time: TimeHistory { rhythm.time }

    package var id: ProgramSource { sources[0] }
    package func isCovered(by fault: ClientFault) -> Bool {
        !report.isConsole && fault.covers(report.identity, row: id.number)
    }

    /// This console, another console, or the recorder. Their calls probe the cluster, and are meant to fail with a
    /// node.
    package var isObserver: Bool {
        report.isConsole || report.identity.library.hasPrefix(ProgramIdentity.consoleLibrary)
    }

    package var name: String { report.isConsole ? Self.consoleName : report.identity.title }
    /// The name, with the process if another program has the same name.
    package var label: String { hasNamesake ? "\(name) \(report.identity.process)" : name }

    package func isPresent(at now: Moment) -> Bool {
        guard !isOld, !report.hasEnded else { return false }
        return report.identity.process != 0 || report.connections > 0 || now.since(report.lastSeen) < Self.presenceTime
    }

    /// The time since which it has no connection, unless it closed the last one itself.
    var disconnectedAt: Moment? { report.hasEnded ? nil : isOld ? lastConnectedAt : report.disconnection }

    /// The members that it works with. Most client libraries connect to every endpoint, and some then use only one. A
    /// program without a connection is at the member that it used last.
    package var usedMembers: [MemberID] {
        let connected: [MemberID] = report.members
        guard !connected.isEmpty else { return report.calls.last.map { [$0.member] } ?? rhythm.nodes }
        // A program that takes its connections in turn has used each of them in so many calls.
        let recent: [MemberID] = report.calls.suffix(connected.count).map(\.member) + openWatches.map(\.member)
        let used: [MemberID] = connected.filter(recent.contains)
        return used.isEmpty ? [connected[0]] : used
    }

    // MARK: Figures

    /// The figure of each of the last whole seconds, oldest first. nil: before its first call.
    package func series(_ count: Int, at now: Moment, _ figure: (SecondCount) -> Int) -> [Int?] {
        let start = now.startOfSecond.earlier(by: .seconds(Int64(count)))
        let first = report.firstSeen.startOfSecond.since(start)
        var values: [Int?] = (0..<Int64(count)).map { .seconds($0) >= first ? 0 : nil }
        for second in report.seconds {
            let index = Int(second.start.since(start).seconds)
            if values.indices.contains(index) { values[index] = figure(second) }
        }
        return values
    }

    /// The mean of the five seconds before the last one, whose report may still be on its way.
    package func rate(at now: Moment, _ figure: (SecondCount) -> Int) -> Double {
        let values = series(5, at: now.earlier(by: .seconds(1)), figure).compactMap(\.self)
        return values.isEmpty ? 0 : Double(values.reduce(0, +)) / Double(values.count)
    }

    /// The upper bound of the bucket, or the slowest call. nil: it has made no call lately, or slow motion has
    /// stretched some of them.
    package func latency(_ share: Double) -> TimeSpan? {
        if time.wasSlowed(from: report.lastSeen.earlier(by: Self.latencyTime), to: report.lastSeen) { return nil }
        var rest = report.latency.reduce(0) { $0 + Double($1.count) } * share
        for bucket in report.latency {
            rest -= Double(bucket.count)
            guard rest <= 0 else { continue }
            return min(bucket.upperBound, report.seconds.map(\.slowest).max() ?? .forever)
        }
        return nil
    }

    package var openWatches: [WatchReport] { report.watches.filter { $0.endedAt == 0 } }

    /// The watches that a node or a fault has ended, and that the program has not opened again.
    package var lostWatches: [WatchReport] {
        report.watches.filter { ended in
            !ended.endReason.isEmpty
                && !report.watches.contains { other in
                    (other.endedAt == 0 || other.openedAt > ended.endedAt) && other.range.covers(ended.range)
                }
        }
    }

    package func liveLeases(at now: Moment) -> [LeaseReport] {
        report.leases.filter { $0.state == .granted && !time.isOverdue($0, at: now) }
    }

    /// A ledger reports a watch that is behind in real time. Slow motion must not make it so.
    mutating func dropSlowedLags(at now: Moment) {
        for (index, watch) in report.watches.enumerated() {
            guard let start = watch.lagStart, time.wasSlowed(from: start, to: now),
                time.nodeTime(from: start, to: now) < Self.shortestLag
            else { continue }
            (report.watches[index].behindSince, report.watches[index].behindRevisions) = (0, 0)
            report.watches[index].behindEvents = nil
        }
    }

    // MARK: Several ledgers

    mutating func add(_ program: ClientProgram) {
        let other = program.report
        sources += program.sources
        report.hasEnded = isOld ? other.hasEnded : program.isOld ? report.hasEnded : report.hasEnded && other.hasEnded
        isOld = isOld && program.isOld
        lastConnectedAt = [lastConnectedAt, program.lastConnectedAt].compactMap(\.self).max()
        let counts: [WritableKeyPath<ProgramReport, Int>] = [
            \.connections, \.connects, \.callCount, \.failedCount, \.receivedBytes, \.sentBytes, \.watchCount,
            \.summedPrograms, \.refusedLogins,
        ]
        for count in counts { report[keyPath: count] += other[keyPath: count] }
        report.runs = max(report.runs, other.runs)
        report.firstAt = min(report.firstAt, other.firstAt)
        report.lastAt = max(report.lastAt, other.lastAt)
        report.refusedLoginAt = max(report.refusedLoginAt, other.refusedLoginAt)
        report.waitingSince = [report.waitingSince, other.waitingSince].filter { $0 > 0 }.min() ?? 0
        report.disconnectedAt = report.connections > 0 ? 0 : max(report.disconnectedAt, other.disconnectedAt)
        report.hasMoreLeases = report.hasMoreLeases || other.hasMoreLeases
        report.users += other.users.filter { !report.users.contains($0) }
        report.members = Set(report.members + other.members).sorted()
        report.watches += other.watches
        report.locks += other.locks
        if let signs = other.lockSigns { report.lockSigns = (report.lockSigns ?? []) + signs }
        // It may have had a connection to another member in that time.
        report.stalls = (report.stalls + other.stalls).filter { $0.calls > 0 }.sorted { $0.to < $1.to }
        if report.identity.process == 0 { report.identity = other.identity }
        report.calls = (report.calls + other.calls).sorted { $0.end < $1.end }
        report.failedCalls = (report.failedCalls + other.failedCalls).sorted { $0.end < $1.end }
        addTables(of: other)
    }

    private mutating func addTables(of other: ProgramReport) {
        report.failures.merge(other.failures, by: \.message) { $0.count += $1.count }
        report.latency.merge(other.latency, by: \.index) { $0.count += $1.count }
        report.latency.sort { $0.index < $1.index }
        report.usage.merge(other.usage, by: { [Key($0.operation), $0.prefix, Key($0.isRest ? [1] : [])] }) {
            $0.count += $1.count
            $0.bytes += $1.bytes
        }
        report.listings.merge(other.listings, by: { [$0.key, $0.rangeEnd] }) {
            $0.count += $1.count
            ($0.since, $0.lastAt) = (min($0.since, $1.since), max($0.lastAt, $1.lastAt))
        }
        report.seconds.merge(other.seconds, by: \.second) {
            ($0.calls, $0.failed) = ($0.calls + $1.calls, $0.failed + $1.failed)
            ($0.receivedBytes, $0.sentBytes) = ($0.receivedBytes + $1.receivedBytes, $0.sentBytes + $1.sentBytes)
            $0.slowestMicroseconds = max($0.slowestMicroseconds, $1.slowestMicroseconds)
        }
        report.seconds.sort { $0.second < $1.second }
        report.leases.merge(other.leases, by: \.id) { own, theirs in
            let (renewals, keys) = (own.renewals + theirs.renewals, own.keys + theirs.keys)
            if max(theirs.renewedAt, theirs.endedAt) > max(own.renewedAt, own.endedAt) { own = theirs }
            (own.renewals, own.keys) = (renewals, keys)
        }
    }
}

extension Array {
    /// Appends the elements whose key is new, and combines the others.
    fileprivate mutating func merge<ID: Hashable>(
        _ others: [Element], by key: (Element) -> ID, _ combine: (inout Element, Element) -> Void
    ) {
        let places = Dictionary(indices.map { (key(self[$0]), $0) }) { first, _ in first }
        for other in others {
            if let place = places[key(other)] { combine(&self[place], other) } else { append(other) }
        }
    }
}

extension KeyRange {
    fileprivate func covers(_ other: KeyRange) -> Bool {
        switch (self, other) {
        case (_, .single), (.from, _): contains(other.start)
        case (.bounded(_, let end), .bounded(let start, let otherEnd)): contains(start) && otherEnd <= end
        default: false
        }
    }
}
