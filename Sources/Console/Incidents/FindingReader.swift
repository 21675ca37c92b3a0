import Base
import QuarterdeckMemberLogs
import QuarterdeckModel
import QuarterdeckMonitoring

/// Turns the lines of a recording into findings. It judges members by `ClusterState.verdict`, as the screens do.
struct FindingReader {
    /// In every election, some members know the new leader a poll later than others.
    private static let shortestCut: TimeSpan = .seconds(2)
    /// Counts over a longer time, such as the first ones after an outage, do not show when anything happened.
    static let longestSampleMilliseconds: Int64 = 60_000

    /// A recorder writes a line every five seconds.
    static let silenceLimit: TimeSpan = .seconds(8)

    var list = FindingList()
    private(set) var timeline = ProblemTimeline()
    /// The places in `list` of the states that hold now.
    private var open: Set<Int> = []
    /// The places of findings that later evidence has disproved.
    private var retracted: Set<Int> = []
    private var runs = MemberRuns()
    private var cluster: ClusterState?
    private var names: [MemberID: String] = [:]
    private var starts = MemberStarts()
    private var terms: [Term: [Finding]] = [:]
    private var lastLine: Moment?
    /// By member: its recent reads that were slow, but not slow enough to count alone.
    var sluggishReads: [MemberID: [TimedRead]] = [:]
    /// The recent samples with failed proposals that are not part of a finding yet.
    var failedProposals: [(span: TimeRange, count: Int)] = []
    /// By member: the start of a defragmentation or of a snapshot's transfer that has not ended.
    var defragmentations: [String: Moment] = [:]
    var snapshots: [String: Moment] = [:]

    var findings: [Finding] {
        let standing = runs.examined(list.all.indices.filter { !retracted.contains($0) }.map { list.all[$0] })
        let lasting = standing.filter {
            $0.kind != .cutOff || $0.until.since($0.from) >= FindingReader.shortestCut || !$0.isOver
        }
        return (lasting + terms.sorted { $0.key < $1.key }.flatMap(\.value)).byStart
    }

    mutating func read(_ recorded: RecordedEvent) {
        // Format 2 has no lines about the recorder's pauses.
        if let last = lastLine, cluster?.periodMilliseconds == 5_000, recorded.at.since(last) > Self.silenceLimit {
            list.add(Finding(.gap, nil, from: last, until: recorded.at, Finding.unexplainedGap))
        }
        lastLine = recorded.at
        switch recorded.event {
        case .cluster(let state): read(state, at: recorded.at)
        case .events(let events): for event in events { read(event) }
        case .raft(let events): for event in events { read(event) }
        case .metrics(let samples):
            for sample in samples {
                runs.add(sample, of: name(sample.node))
                if sample.spanMilliseconds <= FindingReader.longestSampleMilliseconds { read(sample) }
            }
        case .measured(let measurements): read(measurements)
        case .samples(let samples): for sample in samples { read(sample) }
        case .logs(let lines): for line in lines { read(line) }
        case .stalledReads(let reads):
            for read in reads {
                let member = name(read.node)
                let until = read.askedAt.later(by: .milliseconds(StalledRead.limitMilliseconds))
                add(.stalledReads, member, read.askedAt...until, "\(member) answered no linearizable read")
            }
        default: break
        }
    }

    func name(_ id: MemberID) -> String { names[id] ?? Format.hex(id) }

    // MARK: States

    private mutating func read(_ state: ClusterState, at now: Moment) {
        if let before = cluster { compare(state, with: before, at: now) }
        cluster = state
        for member in state.members { names[member.id] = member.name }
        for (name, at) in starts.read(state, at: now) { list.add(.restart(of: name, at: at)) }
        let verdict = state.verdict(at: now)
        let problems = state.problems(verdict, at: now)
        timeline.read(problems, at: now)
        var holding: Set<Int> = []
        for var finding in FindingReader.troubles(of: state, verdict, problems, at: now) {
            finding.isOver = false
            holding.insert(list.add(finding))
        }
        // Without an answer, nothing is known about the end of a state.
        if state.connection == .connected { for place in open.subtracting(holding) { list.end(place, at: now) } }
        open = state.connection == .connected ? holding : open.union(holding)
    }

    private static func troubles(
        of state: ClusterState, _ verdict: ClusterVerdict, _ problems: [Problem], at now: Moment
    ) -> [Finding] {
        var found = zip(state.members, verdict.members).compactMap { trouble(of: $0, $1, at: now) }
        for problem in problems {
            func add(_ kind: Finding.Kind, _ text: String) {
                found.append(Finding(kind, problem.subject, from: now, until: now, text))
            }
            switch problem.kind {
            case .unanswered: add(.noAnswer, "no endpoint answered the recorder")
            case .loginRefused: add(.loginRefused, "the cluster refused the recorder's login")
            case .noQuorum, .noLeader: add(.noLeader, "the cluster had no leader that could commit")
            case .noSpace: add(.noSpace, "\(problem.subject ?? "a member") had used up the quota (NOSPACE)")
            case .corrupt where problem.cause.hasPrefix("A CORRUPT alarm"):
                add(.corrupt, "a" + problem.clause.dropFirst())
            case .corrupt:
                add(.corrupt, "the data of \(problem.subject ?? "a member") differed from the others' (CORRUPT)")
            case .nearlyFull: add(.nearlyFull, problem.clause.replacing(" fills ", with: " filled "))
            case .clocks:
                add(
                    .clocks,
                    problem.clause.replacing("Clocks differ: ", with: "the clocks differed: ").replacing(
                        " is about ", with: " was about "))
            default: break
            }
        }
        // Findings about restarts exist already.
        let failed = (state.checks?.current(at: now) ?? []).filter { $0.state == .fails && $0.topic != .restarts }
        if state.connection == .connected, !failed.isEmpty {
            let texts = failed.map(\.text).distinct
            let rest = texts.count > 2 ? "; and \(texts.count - 2) more" : ""
            let text = "a check failed: \(texts.prefix(2).joined(separator: "; "))\(rest)"
            found.append(Finding(.failedCheck, nil, from: now, until: now, figure: Int64(texts.count), text))
        }
        return found
    }

    private static func trouble(of member: MemberState, _ verdict: MemberVerdict, at now: Moment) -> Finding? {
        func finding(_ kind: Finding.Kind, _ text: String) -> Finding {
            Finding(kind, member.name, from: min(now, verdict.since ?? now), until: now, "\(member.name) \(text)")
        }
        guard member.hasStarted else { return nil }
        if member.presence.state == .down { return finding(.down, "did not run (\(verdict.reason ?? ""))") }
        if verdict.standing == .cutOff {
            return finding(.cutOff, "ran, and the others worked without it" + (verdict.report.map { " (\($0))" } ?? ""))
        }
        // Figures are also old after the recorder itself was paused.
        guard member.isSilent || verdict.standing == .paused else { return nil }
        var silence: Finding? =
            switch verdict.standing {
            case .down, .hung, .paused: finding(.silent, "answered neither the recorder nor its peers")
            case .unknown: finding(.unseen, "did not answer the recorder")
            case .unreachable: finding(.unreached, "did not answer the recorder, but was in contact with its peers")
            default: nil
            }
        // A member counts as unreachable after two polls. Its silence began with its last answer.
        if let since = silence?.from, let last = member.sampledAt,
            (.zero...ClusterVerdict.statusLife).contains(since.since(last))
        {
            silence?.from = last
        }
        return silence
    }

    private mutating func compare(_ state: ClusterState, with before: ClusterState, at now: Moment) {
        for (member, old) in zip(state.members, before.members) where member.id == old.id {
            // It refused the recorder's connections, and its peers have shown since then that it ran all the time.
            guard old.presence.state == .down, member.isSilent, let since = old.presence.since,
                member.presence.since == since
            else { continue }
            retracted.formUnion(
                open.filter { place in
                    let finding = list.all[place]
                    let isOfMember = finding.kind == .down && finding.member == member.name
                    return isOfMember || finding.kind == .noLeader && finding.from >= since
                })
        }
        if let revision = state.compactRevision, let old = before.compactRevision, revision > max(0, old) {
            count(.compaction, nil, 1, now...now)
        }
    }

    // MARK: Events

    private mutating func read(_ event: ClusterEvent) {
        func add(_ kind: Finding.Kind, _ text: String) {
            list.add(Finding(kind, nil, from: event.at, until: event.at, text))
        }
        if let text = event.changeOfHistory { add(.change, text) }
        switch event.kind {
        case .elected(let leader, let previous?, _, let term, let gap, _):
            let outage = event.election?.outage.map { "; no writes for \($0.text)" } ?? ""
            let text = Finding.election(of: leader, after: previous, term: term) + outage
            let (at, handOver) = (event.at, "\(previous) handed the leadership over to \(leader)")
            // A later line about the same term has better figures.
            terms[term] =
                (event.election?.isHandOver == true ? [Finding(.transfer, previous, from: at, until: at, handOver)] : [])
                + [Finding(.election, previous, from: at, until: at, figure: (gap ?? 0) * 1_000, text)]
        case .transferRequested(_, let heir): add(.transfer, "a console moved the leadership to \(heir)")
        case .faultOn(let text): add(.change, "a fault was switched on: \(text)")
        default: break
        }
    }

    private mutating func read(_ event: RaftEvent) {
        let member = name(event.node)
        var event = event
        event.at = event.at.wholeMilliseconds
        switch event.kind {
        // The line of a log is a finding itself.
        case .transferStarted(let heir) where event.origin == nil:
            add(.transfer, member, event.at...event.at, "\(member) began to hand the leadership to \(name(heir))")
        case .snapshotSent(let peer, .started): snapshots[name(peer)] = snapshots[name(peer)] ?? event.at
        case .snapshotInstalled:
            addSnapshot(to: member, during: min(event.at, snapshots[member] ?? event.at)...event.at)
        case .diskStuck(let span), .diskRecovered(let span):
            let start = event.at.earlier(by: .milliseconds(span.milliseconds)),
                text = "fsync on \(member) took at least \(Format.span(milliseconds: span.milliseconds))"
            list.add(Finding(.slowFsync, member, from: start, until: event.at, figure: span.microseconds, text))
        default: break
        }
    }

    private mutating func read(_ line: LogLine) {
        let text = Format.fittedMiddle(line.text, 200)
        let source = line.source ?? name(line.node)
        func add(_ kind: Finding.Kind, _ text: String) {
            list.add(Finding(kind, line.source, from: line.at, until: line.at, text))
        }
        if line.part == "journal" {
            return add(line.text.contains("move leader") ? .transfer : .change, "from a console: \(text)")
        }
        if line.text.hasSuffix(": too many at once") { return add(.logError, "in the logs, \(text)") }
        switch LogSign(line) {
        case .diskFull: add(.diskFull, "\(source) logged: \(text)")
        case .stopSignal: add(.stopSignal, "\(source) logged: \(text)")
        case .handOver: add(.transfer, "\(source) logged: \(text)")
        case .defragmentationStart: defragmentations[source] = line.at
        case .defragmentationEnd:
            guard let start = defragmentations.removeValue(forKey: source), start <= line.at else { return }
            addDefragmentation(of: source, during: start...line.at, milliseconds: line.at.since(start).milliseconds)
        case .snapshot: addSnapshot(to: source, during: line.at...line.at)
        case nil: if line.level >= .error { add(.logError, "\(source) logged: \(text)") }
        }
    }
}

extension ClusterEvent {
    /// The observer's note about a restored or replaced store. Recordings have only its text.
    var changeOfHistory: String? {
        guard case .note(let text, _) = kind else { return nil }
        let openings = ["the cluster went back", "another cluster answers", "the cluster was restored or replaced"]
        return openings.contains(where: text.hasPrefix) ? text : nil
    }
}

extension Finding {
    static let unexplainedGap = "the recorder did not run, or could not write"

    static func election(of leader: String, after previous: String, term: Term) -> String {
        (previous == leader ? "\(leader) was elected again" : "\(leader) replaced \(previous) as the leader")
            + ", in term \(term)"
    }

    static func restart(of member: String, at start: Moment) -> Finding {
        Finding(.restart, member, from: start, until: start, "\(member) started again")
    }
}
