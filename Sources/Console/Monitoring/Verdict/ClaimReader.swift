import QuarterdeckModel

/// Derives the claims from the observer's checks and the current state of the members, which may be newer.
struct ClaimReader {
    let cluster: ClusterState
    let verdict: ClusterVerdict
    let problems: [Problem]
    let now: Moment

    private var checks: [Check] {
        cluster.checks?.current(at: now)
            ?? Check.Topic.allCases.map { Check($0, .unchecked, [], "the recording has no checks", at: now) }
    }

    var gaps: [Gap] {
        let unchecked = checks.filter { $0.state == .unchecked || $0.state == .open }
        let gaps = unchecked.map { check in
            let member = cluster.members.first { [$0.id] == check.members }
            let isStarting = member.map { $0.hasStarted && $0.refusal == nil && verdict[$0.id]?.state == .starting }
            return Gap(
                claim: check.topic.claim, noun: check.topic.noun, reason: check.text,
                isOpen: check.state == .open || isStarting == true, member: member?.name)
        }
        return gaps + [roomGap].compactMap(\.self)
    }

    var claims: [Claim] {
        let (checks, gaps) = (checks, gaps)
        return Claim.Kind.allCases.map { kind in
            let own = checks.filter { $0.topic.claim == kind }
            let at = (kind == .room ? cluster.members.filter(\.isUp).compactMap(\.sampledAt) : own.map(\.at)).min()
            func claim(_ state: Claim.State, _ clauses: [String]) -> Claim {
                Claim(
                    kind: kind, state: state, evidence: clauses.joined(separator: "; "),
                    at: at ?? cluster.checks?.at ?? now)
            }
            let causes = problems.filter { $0.severity > .note && $0.kind.claim == kind }.map(\.clause)
            // A failed check has no problem of its own if another problem explains it.
            let failures = causes.isEmpty ? own.filter { $0.state == .fails }.map(\.text) : causes
            if !failures.isEmpty { return claim(.fails, failures) }
            let missing = Gap.clauses(gaps.filter { $0.claim == kind })
            if !missing.isEmpty { return claim(.notChecked, missing) }
            let evidence = (kind == .room ? [roomEvidence] : []) + own.map(\.text).filter { !$0.isEmpty }
            return claim(.holds, evidence.isEmpty ? ["it held when this was recorded"] : evidence)
        }
    }

    private var roomGap: Gap? {
        let unknown = cluster.members.filter { $0.hasStarted && (!$0.isUp || $0.quotaPercent == nil) }
        guard let first = unknown.first else { return nil }
        let reason =
            !first.isUp
            ? "\(first.name) does not answer here"
            : first.dbSizeBytes == nil
                ? "\(first.name) does not report its size" : "\(first.name)'s /metrics cannot be read"
        return Gap(
            claim: .room, noun: "quotas", reason: reason, isOpen: cluster.checks.map { $0.at == nil } ?? false,
            member: first.name)
    }

    private var roomEvidence: String {
        "no alarm; the fullest database uses \(cluster.members.compactMap(\.quotaPercent).max() ?? 0) % of its quota"
    }
}

extension Problem {
    /// The first sentence of the cause, without its full stop.
    package var clause: String {
        String(cause.firstRange(of: ". ").map { cause[..<$0.lowerBound] } ?? cause.dropLast())
    }
}

extension Problem.Kind {
    /// The claim that the problem contradicts.
    fileprivate var claim: Claim.Kind? {
        switch self {
        case .noQuorum, .noLeader, .down, .cutOff, .behind, .notStarted, .loginRefused: .service
        case .corrupt: .data
        case .noSpace, .nearlyFull, .otherAlarm: .room
        case .check(let topic, _): topic.claim
        default: nil
        }
    }
}

extension Health {
    package init(_ cluster: ClusterState, _ verdict: ClusterVerdict, problems: [Problem], at now: Moment) {
        let isKnown = cluster.isSeen
        let reader = ClaimReader(cluster: cluster, verdict: verdict, problems: problems, now: now)
        let claims =
            isKnown
            ? reader.claims
            : Claim.Kind.allCases.map { Claim(kind: $0, state: .notChecked, evidence: "no member answers", at: now) }
        let isLoggedIn = isKnown && cluster.connection == .connected
        let dispensable = isLoggedIn ? verdict.quorum.dispensable : []
        let mayFail = verdict.members.filter { dispensable.contains($0.id) }.map(\.name)
        let silent =
            isLoggedIn && cluster.kind == .attached ? verdict.members.filter { $0.isVoter && !$0.isReached } : []
        // Without a login, the observer can find a cluster broken, and cannot find it healthy.
        let worst = problems.first { $0.kind != .loginRefused }?.severity
        let status: ClusterHealth.Status =
            isKnown && worst == .critical
            ? .critical : !isLoggedIn ? .unknown : worst == .warning ? .warning : silent.isEmpty ? .ok : .unknown
        self.init(problems: problems, claims: claims, gaps: reader.gaps, mayFail: mayFail, status: status, at: now)
        writes = cluster.writeText(verdict, problems: problems, at: now)
        guard !silent.isEmpty else { return }
        silence =
            "\(Format.list(silent.map(\.name))) \(silent.count == 1 ? "does" : "do") not respond \(silent.vantage)."
    }
}

extension ClusterState {
    /// `Can write: m1 and m2 are its quorum.` Only a recent commit proves that. nil: the worst problem states whether
    /// it can write, or that is not known.
    package func writeText(_ verdict: ClusterVerdict, problems: [Problem], at now: Moment) -> String? {
        guard kind == .attached, connection == .connected, split == nil, !isBehindProxy else { return nil }
        if let stop = problems.first(where: \.stopsWrites) { return stop == problems.first ? nil : "Cannot write." }
        guard verdict.leadership.exists, verdict.quorum.facts.holds,
            verdict.leader.flatMap({ verdict[$0] })?.isMissing != true
        else { return nil }
        let behind = (checks?.failures ?? []).filter { $0.topic == .reads || $0.topic == .progress }.flatMap(\.members)
        let quorum = verdict.quorum.majority.subtracting(behind)
        let names = verdict.members.filter { quorum.contains($0.id) }.map(\.name)
        let hasCommitted = checks?.current(at: now).contains { $0.topic == .commits && $0.state == .holds } == true
        guard names.count >= verdict.quorum.needed else { return hasCommitted ? "Can write." : nil }
        let list = Format.list(names)
        return hasCommitted
            ? "Can write: \(list) \(names.count == 1 ? "is" : "are") its quorum." : "Has a quorum: \(list)."
    }
}
