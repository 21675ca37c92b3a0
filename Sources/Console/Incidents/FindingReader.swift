import Base
import QuarterdeckModel

/// Turns the lines of a recording into findings. It judges members by `ClusterState.verdict`, as the screens do.
struct FindingReader {
    /// A measurement counts from these times on. Heartbeats are 100 ms apart, and the other two are the limits of the alert rules.
    static let slowFsyncMicroseconds = 100_000
    static let slowCommitMicroseconds = AlertRules.commitLimitMicroseconds
    static let slowLinkMicroseconds = AlertRules.roundTripLimitMicroseconds
    /// Healthy clusters have a slow or a failed request now and then.
    private static let fewestRequests = 3
    /// In every election, some members know the new leader a poll later than others.
    private static let shortestCutMilliseconds: Int64 = 2_000
    /// Counts over a longer time, such as the first ones after an outage, do not show when anything happened.
    static let longestSampleMilliseconds: Int64 = 60_000

    private var list = FindingList()
    /// The places in `list` of the states that hold now.
    private var open: Set<Int> = []
    /// The places of findings that later evidence has disproved.
    private var retracted: Set<Int> = []
    private var cluster: ClusterState?
    private var terms: [Term: Finding] = [:]

    var findings: [Finding] {
        let standing = list.all.indices.filter { !retracted.contains($0) }.map { list.all[$0] }
        let lasting = standing.filter { $0.kind != .cutOff || $0.until - $0.from >= FindingReader.shortestCutMilliseconds || !$0.isOver }
        return (lasting + terms.sorted { $0.key < $1.key }.map(\.value)).byStart
    }

    mutating func read(_ recorded: RecordedEvent) {
        switch recorded.event {
        case .cluster(let state): read(state, at: recorded.at)
        case .events(let events): for event in events { read(event) }
        case .raft(let events): for event in events { read(event) }
        case .metrics(let samples): for sample in samples where sample.spanMilliseconds <= FindingReader.longestSampleMilliseconds { read(sample) }
        case .samples(let samples): for sample in samples { read(sample) }
        case .logs(let lines): for line in lines { read(line) }
        case .stalledReads(let reads):
            for read in reads {
                let until = read.askedAt.advanced(byMilliseconds: StalledRead.limitMilliseconds)
                list.add(Finding(.stalledReads, name(read.node), from: read.askedAt, until: until, "\(name(read.node)) answered no linearizable read"))
            }
        default: break
        }
    }

    private func name(_ id: MemberID) -> String { cluster?.members.first { $0.id == id }?.name ?? Format.hex(id) }

    // MARK: States

    private mutating func read(_ state: ClusterState, at now: Moment) {
        if let before = cluster { compare(state, with: before, at: now) }
        cluster = state
        var holding: Set<Int> = []
        for var finding in FindingReader.troubles(of: state, at: now) {
            finding.isOver = false
            holding.insert(list.add(finding))
        }
        // Without an answer, nothing is known about the end of a state.
        if state.connection == .connected { for place in open.subtracting(holding) { list.end(place, at: now) } }
        open = state.connection == .connected ? holding : open.union(holding)
    }

    private static func troubles(of state: ClusterState, at now: Moment) -> [Finding] {
        let verdict = state.verdict(at: now)
        var found = zip(state.members, verdict.members).compactMap { trouble(of: $0, $1, at: now) }
        for problem in state.problems(verdict, at: now) {
            // The first sentence of a cause states the fact.
            let fact = String(problem.cause.firstRange(of: ". ").map { problem.cause[..<$0.lowerBound] } ?? problem.cause.dropLast())
            func add(_ kind: Finding.Kind, _ text: String) { found.append(Finding(kind, problem.subject, from: now, until: now, text)) }
            switch problem.kind {
            case .unanswered: add(.noAnswer, "no endpoint answered the recorder")
            case .loginRefused: add(.noAnswer, "the cluster refused the recorder's login")
            case .noQuorum, .noLeader: add(.noLeader, "the cluster had no leader that could commit")
            case .noSpace: add(.noSpace, "\(problem.subject ?? "a member") had used up the quota (NOSPACE)")
            case .corrupt: add(.corrupt, "the data of \(problem.subject ?? "a member") differed from the others' (CORRUPT)")
            case .nearlyFull: add(.nearlyFull, fact.replacing(" fills ", with: " filled "))
            case .clocks: add(.clocks, fact.replacing("Clocks differ: ", with: "the clocks differed: ").replacing(" is about ", with: " was about "))
            default: break
            }
        }
        return found
    }

    private static func trouble(of member: MemberState, _ verdict: MemberVerdict, at now: Moment) -> Finding? {
        func finding(_ kind: Finding.Kind, _ text: String) -> Finding { Finding(kind, member.name, from: min(now, verdict.since ?? now), until: now, "\(member.name) \(text)") }
        guard member.hasStarted else { return nil }
        if case .down(_, let reason) = member.health { return finding(.down, "did not run (\(reason))") }
        if verdict.state == .cutOff { return finding(.cutOff, "ran, and the others worked without it" + (verdict.report.map { " (\($0))" } ?? "")) }
        // Figures are also old after the recorder itself was paused.
        guard member.isUnreachable || verdict.state == .paused else { return nil }
        var silence: Finding? =
            switch verdict.state {
            case .down, .hung, .paused: finding(.silent, "answered neither the recorder nor its peers")
            case .unknown: finding(.unseen, "did not answer the recorder")
            case .unreachable: finding(.unreached, "did not answer the recorder, but was in contact with its peers")
            default: nil
            }
        // A member counts as unreachable after two polls. Its silence began with its last answer.
        if let since = silence?.from, let last = member.sampledAt, (0...ClusterVerdict.statusLifeMilliseconds).contains(since - last) { silence?.from = last }
        return silence
    }

    private mutating func compare(_ state: ClusterState, with before: ClusterState, at now: Moment) {
        for (member, old) in zip(state.members, before.members) where member.id == old.id {
            // It refused the recorder's connections, and its peers have shown since then that it ran all the time.
            guard case .down(let since, _) = old.health, case .unreachable(since, _) = member.health else { continue }
            retracted.formUnion(
                open.filter { place in
                    let finding = list.all[place]
                    let isOfMember = finding.kind == .down && finding.member == member.name
                    return isOfMember || finding.kind == .noLeader && finding.from >= since
                })
        }
        for member in state.members {
            // The reported start of one process varies by a second.
            guard let start = member.startedAt, let old = before.members.first(where: { $0.id == member.id })?.startedAt, start - old > 2_000 else { continue }
            list.add(Finding(.restart, member.name, from: min(start, now), until: min(start, now), "\(member.name) started again"))
        }
        if let revision = state.compactRevision, let old = before.compactRevision, revision > max(0, old) { count(.compaction, nil, 1, now...now) }
    }

    // MARK: Events

    private mutating func read(_ event: ClusterEvent) {
        func add(_ kind: Finding.Kind, _ text: String) { list.add(Finding(kind, nil, from: event.at, until: event.at, text)) }
        switch event.kind {
        case .elected(let leader, let previous?, _, let term, let gap, _):
            let text = previous == leader ? "\(leader) was elected again, in term \(term)" : "\(leader) replaced \(previous) as the leader, in term \(term)"
            // A later line about the same term has better figures.
            terms[term] = Finding(.election, previous, from: event.at, until: event.at, figure: (gap ?? 0) * 1_000, text)
        case .transferRequested(_, let heir): add(.transfer, "a console moved the leadership to \(heir)")
        case .faultOn(let text): add(.change, "a fault was switched on: \(text)")
        default: break
        }
    }

    private mutating func read(_ event: RaftEvent) {
        let member = name(event.node)
        switch event.kind {
        case .transferStarted(let heir):
            list.add(Finding(.transfer, member, from: event.at, until: event.at, "\(member) began to hand the leadership to \(name(heir))"))
        case .diskStuck(let span), .diskRecovered(let span):
            let start = event.at.advanced(byMilliseconds: -span.milliseconds), text = "fsync on \(member) took at least \(Format.span(milliseconds: span.milliseconds))"
            list.add(Finding(.slowFsync, member, from: start, until: event.at, figure: span.microseconds, text))
        default: break
        }
    }

    private mutating func read(_ line: LogLine) {
        let text = Format.fitted(line.text, 200)
        func add(_ kind: Finding.Kind, _ text: String) { list.add(Finding(kind, line.source, from: line.at, until: line.at, text)) }
        if line.part == "journal" { return add(line.text.contains("move leader") ? .transfer : .change, "from a console: \(text)") }
        let source = line.source ?? name(line.node)
        if line.level >= .error { add(.logError, "\(source) logged: \(text)") }
        if line.text.contains("starts to transfer leadership") { add(.transfer, "\(source) logged: \(text)") }
    }

    // MARK: Measurements

    private mutating func read(_ sample: MetricsSample) {
        let member = name(sample.node), span = sample.at.advanced(byMilliseconds: -sample.spanMilliseconds)...sample.at
        measure(.slowFsync, member, sample.walFsync, span)
        measure(.slowCommit, member, sample.backendCommit, span)
        measure(.slowLinks, member, sample.peerRoundTrip, span)
        if sample.slowApplies >= FindingReader.fewestRequests { count(.slowApplies, member, sample.slowApplies, span) }
        if let failed = sample.failedCalls, failed >= FindingReader.fewestRequests { count(.failedCalls, member, failed, span) }
        if let late = sample.lateHeartbeats { count(.lateHeartbeats, member, late, span) }
    }

    private mutating func read(_ sample: NodeSample) {
        let at = Moment(milliseconds: sample.atMicroseconds / 1_000)
        for stage in sample.stages where stage.stage == .logWrite || stage.stage == .backendCommit {
            measure(stage.stage == .logWrite ? .slowFsync : .slowCommit, name(sample.node), stage.histogram, at...at)
        }
    }

    private mutating func count(_ kind: Finding.Kind, _ member: String?, _ count: Int, _ span: ClosedRange<Moment>) {
        list.add(Finding(kind, member, from: span.lowerBound, until: span.upperBound, figure: Int64(count), Finding.counted(kind, member, Int64(count)) ?? ""))
    }

    private mutating func measure(_ kind: Finding.Kind, _ member: String, _ histogram: LatencyHistogram?, _ span: ClosedRange<Moment>) {
        let (limit, what) =
            switch kind {
            case .slowFsync: (FindingReader.slowFsyncMicroseconds, "fsync on \(member)")
            case .slowCommit: (FindingReader.slowCommitMicroseconds, "a commit of the database on \(member)")
            default: (FindingReader.slowLinkMicroseconds, "a round trip from \(member) to a peer")
            }
        guard let longest = histogram?.longest, longest.least >= limit else { return }
        let start = min(span.lowerBound, span.upperBound.advanced(byMilliseconds: Int64(-longest.least / 1_000)))
        list.add(Finding(kind, member, from: start, until: span.upperBound, figure: Int64(longest.least), "\(what) took \(longest.text)"))
    }
}

extension LatencyHistogram {
    /// The range in which the longest record lies, in microseconds.
    struct Longest {
        var least: Int
        /// nil: it is beyond the last bucket.
        var most: Int?

        var text: String {
            let low = Format.span(milliseconds: Int64(least / 1_000))
            guard let most else { return "more than \(low)" }
            return most == least ? low : "\(low) to \(Format.span(milliseconds: Int64(most / 1_000)))"
        }
    }

    /// nil: there is no record.
    var longest: Longest? {
        guard let place = counts.lastIndex(where: { $0 > 0 }) else { return nil }
        let low = place == 0 ? 0 : boundsMicroseconds[place - 1], high = place < boundsMicroseconds.count ? boundsMicroseconds[place] : nil
        // The sum of a single record is its exact length.
        if total == 1, sumMicroseconds >= low, sumMicroseconds <= high ?? .max { return Longest(least: Int(sumMicroseconds), most: Int(sumMicroseconds)) }
        return Longest(least: low, most: high)
    }
}
