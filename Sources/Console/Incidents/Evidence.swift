import Base
import QuarterdeckModel
import QuarterdeckMonitoring

/// The findings and the raw measurements around an incident, by the members' names.
struct Evidence {
    /// The metrics of one member for a few seconds.
    struct Sample {
        var member: String
        var metrics: MetricsSample

        var span: TimeRange { metrics.span }

        subscript(figure: MemberActivity.Figure) -> Int { metrics.activity?[figure] ?? 0 }

        /// For each second.
        func rate(_ figure: MemberActivity.Figure) -> Double {
            Double(self[figure]) * 1_000 / Double(max(1_000, metrics.spanMilliseconds))
        }
    }

    /// A member is busy if it uses this many times its usual processor time, and this many more milliseconds a second.
    private static let busyFactor = 1.6
    private static let busyMilliseconds = 20.0

    /// By their start.
    let findings: [Finding]
    private(set) var members: [MemberState] = []
    /// Whether the members are Quarterdeck's nodes.
    private(set) var isOwnEngine = false
    /// Without those across the start of a process, which costs much by itself.
    private(set) var samples: [Sample] = []
    private(set) var reads: [String: [TimedRead]] = [:]
    private(set) var echoes: [String: [Echo]] = [:]
    private(set) var loads: [CallerLoad] = []
    private(set) var writes: [(span: TimeRange, sample: WriteSample)] = []
    private(set) var logs: [LogLine] = []
    /// The times at which each member answered a poll.
    private(set) var answers: [String: [Moment]] = [:]
    private(set) var spells: [Spell] = []
    /// As the console has them in a replay.
    let history: ElectionHistory
    /// Oldest first.
    let accounts: [HarmAccount]
    private var leaders: [(at: Moment, name: String)] = []
    /// The times in which the recorder timed its reads.
    private var timed = SpanSet()

    /// - Parameter hasTimedReads: a recorder has written the lines.
    init(_ events: [RecordedEvent], findings: [Finding], hasTimedReads: Bool = true) {
        self.findings = findings
        var knowledge = ClusterKnowledge()
        for recorded in events { knowledge.apply(.published(recorded.event), at: recorded.at) }
        history = knowledge.elections
        var accounts: [HarmAccount] = knowledge.harm.accounts
        // The session that wrote these has seen more than the lines of this time.
        for case .harm(let stored) in events.map(\.event) {
            for account in stored {
                accounts.removeAll { $0.start.since(account.start).magnitude <= .seconds(3) }
                accounts.update(account)
            }
        }
        self.accounts = accounts
        var names: [MemberID: String] = [:]
        for recorded in events {
            guard case .cluster(let state) = recorded.event, !state.members.isEmpty else { continue }
            for member in state.members {
                names[member.id] = member.name
                if let at = member.sampledAt { answers[member.name, default: []].append(at) }
            }
            members = state.members
            isOwnEngine = isOwnEngine || state.isPushed || state.members.contains { $0.isQuotaOnUsedBytes == true }
            if let leader = state.leader?.name, leader != leaders.last?.name { leaders.append((recorded.at, leader)) }
        }
        var timed: [TimeRange] = []
        for recorded in events {
            let line = recorded.at...recorded.at
            switch recorded.event {
            case .metrics(let fresh):
                for sample in fresh where sample.activity?[.isRestarted] ?? 0 == 0 {
                    guard sample.spanMilliseconds <= FindingReader.longestSampleMilliseconds else { continue }
                    if let member = names[sample.node] { samples.append(Sample(member: member, metrics: sample)) }
                }
            case .measured(let measured):
                if hasTimedReads { timed.append(line.widened(before: 6_000, after: 6_000)) }
                for read in measured.slowReads ?? [] { reads[names[read.node] ?? "", default: []].append(read) }
                for echo in measured.echoes ?? [] { echoes[names[echo.node] ?? "", default: []].append(echo) }
                loads += measured.loads ?? []
            case .writes(let sample): writes.append((line.widened(before: sample.spanMilliseconds), sample))
            case .logs(let lines): logs += lines
            default: break
            }
        }
        self.timed = SpanSet(timed)
        spells = members.flatMap { Spell.all(of: $0.name, in: self) }
    }

    var voterCount: Int { members.count { $0.role != .learner } }

    /// - Parameter member: a finding from a log that is not named after any member may be about this one.
    func findings(_ kinds: Finding.Kind..., of member: String, during span: TimeRange) -> [Finding] {
        findings.filter { finding in
            guard kinds.contains(finding.kind), finding.touches(span) else { return false }
            return finding.member == member || !members.contains { $0.name == finding.member }
        }
    }

    func samples(of member: String? = nil, during span: TimeRange) -> [Sample] {
        samples.filter { $0.member == member ?? $0.member && $0.span.overlaps(span) }
    }

    /// The election that a finding reports. nil: it fell into a gap of the recording.
    func election(_ finding: Finding) -> Election? {
        func distance(_ election: Election) -> TimeSpan { (election.electedAt ?? .epoch).since(finding.until).magnitude }
        // A poll may report an election some seconds after the time that the logs have for it.
        let near = history.elections.filter { $0.previous.map(history.name) == finding.member && distance($0) < .seconds(10) }
        return near.min { distance($0) < distance($1) }
    }

    /// The leader just before this time.
    func leader(before moment: Moment) -> String? { (leaders.last { $0.at < moment } ?? leaders.first)?.name }

    func hasLed(_ member: String, during span: TimeRange) -> Bool {
        leader(before: span.lowerBound) == member || leaders.contains { $0.name == member && span.contains($0.at) }
    }

    /// Whether the recorder's reads and echoes would have shown a slow process of this member.
    func isTimed(_ member: String, during span: TimeRange) -> Bool {
        timed.contains(span)
            && !findings.contains {
                $0.isBlindness && $0.member ?? member == member && $0.span.milliseconds >= 1_000 && $0.touches(span)
            }
    }

    /// Whether a member gave any sign of a slow process, also one that is too weak to be a cause.
    func isStrained(_ member: String, during span: TimeRange) -> Bool {
        let slow = (echoes[member] ?? []).count { $0.span.overlaps(span) && !$0.isLost && $0.milliseconds >= 200 }
        return slow > 0 || busyPercent(of: member, during: span) != nil
    }

    /// The lower quartile of a rate. Most samples around an incident are from calm times.
    func usual(_ figure: MemberActivity.Figure, of member: String) -> Double {
        let rates = samples.filter { $0.member == member && $0.metrics.spanMilliseconds >= 3_000 }
            .map { $0.rate(figure) }.sorted()
        return rates.isEmpty ? 0 : rates[rates.count / 4]
    }

    /// The member's share of one core in percent, if that was far more than usual. nil: it was not, or is not known.
    func busyPercent(of member: String, during span: TimeRange) -> Int? {
        // A sample that only touches the span shows the time before or after it.
        let inside = samples(of: member, during: span).filter {
            2 * $0.span.clamped(to: span).milliseconds >= min(span.milliseconds, $0.span.milliseconds)
        }
        let milliseconds = inside.reduce(0) { $0 + $1.metrics.spanMilliseconds }
        let rate = Double(inside.reduce(0) { $0 + $1[.processorMilliseconds] }) * 1_000 / Double(max(1, milliseconds))
        let usual = usual(.processorMilliseconds, of: member)
        guard rate >= max(Self.busyFactor * usual, usual + Self.busyMilliseconds) else { return nil }
        return Bounds.count((rate / 10).rounded())
    }

    /// The other members whose address has the same host.
    func neighbours(of member: String) -> [String] {
        func host(_ member: MemberState) -> Substring {
            member.endpoint.prefix(upTo: member.endpoint.lastIndex(of: ":") ?? member.endpoint.endIndex)
        }
        guard let own = members.first(where: { $0.name == member }) else { return [] }
        return members.filter { $0.name != member && host($0) == host(own) }.map(\.name)
    }
}
