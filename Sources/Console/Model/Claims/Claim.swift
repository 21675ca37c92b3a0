/// One of the statements that make a cluster healthy, with its evidence.
package struct Claim: Hashable, Sendable {
    package enum Kind: String, CaseIterable, Hashable, Sendable {
        case identity, data, service, links, restart, room

        package var title: String {
            switch self {
            case .identity: "one cluster"
            case .data: "same data"
            case .service: "all serve"
            case .links: "all linked"
            case .restart: "can restart"
            case .room: "room, no alarm"
            }
        }
    }

    package enum State: String, Hashable, Sendable { case holds, fails, notChecked }

    package var kind: Kind
    package var state: State
    /// Clauses, separated by semicolons. They show why it holds, fails or was not checked.
    package var evidence: String
    /// When its oldest evidence was read.
    package var at: Moment
}

/// Something that a green verdict does not cover.
package struct Gap: Hashable, Sendable {
    package var claim: Claim.Kind
    /// `peer certificates`.
    package var noun: String
    package var reason: String
    /// The next seconds will decide it.
    package var isOpen: Bool
    /// The name of the only member that it concerns.
    package var member: String?
}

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
        "no alarm; databases fill \(cluster.members.compactMap(\.quotaPercent).max() ?? 0) % of the quota at most"
    }
}

extension Gap {
    /// `hashes and links (m3's /metrics cannot be read)`, one for each reason.
    package static func clauses(_ gaps: [Gap]) -> [String] {
        byReason(gaps).map { "\(Format.list($0.nouns)) (\($0.reason))" }
    }

    package static func nouns(_ gaps: [Gap]) -> String { Format.list(distinct(byReason(gaps).flatMap(\.nouns))) }

    private static func byReason(_ gaps: [Gap]) -> [(reason: String, nouns: [String])] {
        distinct(gaps.map(\.reason)).map { reason in
            let group = gaps.filter { $0.reason == reason }
            let claims = Set(group.map(\.claim))
            // A list of nine topics would hide that they have one cause.
            if claims.isSuperset(of: [.identity, .data, .service]), let member = group[0].member {
                return (reason, ["anything about \(member)"])
            }
            return (
                reason,
                claims.isSuperset(of: [.identity, .data, .service]) ? ["any claim"] : distinct(group.map(\.noun))
            )
        }
    }

    private static func distinct(_ words: [String]) -> [String] {
        var seen: Set<String> = []
        return words.filter { seen.insert($0).inserted }
    }
}

extension Problem {
    /// The first sentence of the cause, without its full stop.
    fileprivate var clause: String {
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
