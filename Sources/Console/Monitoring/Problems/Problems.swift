import Base
import QuarterdeckModel

extension ClusterState {
    /// The problems of the cluster now, the worst first. Pages, alerts, the exporter and the commands all show this list.
    /// - Parameter faults: those that this console has switched on.
    package func problems(at now: Moment, faults: [Fault] = []) -> [Problem] { problems(verdict(at: now, faults: faults), at: now) }

    package func problems(_ verdict: ClusterVerdict, at now: Moment) -> [Problem] { Inspection(cluster: self, verdict: verdict, now: now).problems }

    package func health(at now: Moment) -> Health { Health(self, verdict(at: now), at: now) }

    /// The next step for a user who attached to an address where nothing listens. nil once a member is known.
    package var attachAdvice: String? {
        guard kind == .attached, members.isEmpty, case .lost(_, let reason) = connection,
            reason.hasSuffix("connection refused")
        else { return nil }
        return "Start etcd, attach to another HOST:PORT, or try quarterdeck playground."
    }

    /// Entries that a member has still to apply. nil: not reported. Recordings of earlier versions have only the indices.
    package func lag(of member: MemberState) -> UInt64? {
        var lag = member.lag
        // A paused member sends no new indices, while the others continue.
        if member.presence.state == .paused { lag = nil }
        if lag == nil, let applied = member.applied, let commit = members.compactMap(\.commit).max() {
            lag = commit > applied ? commit - applied : 0
        }
        // The leader commits its entries a moment before it applies them.
        return member.role == .leader && lag ?? .max <= Thresholds.noticeableEntries ? 0 : lag
    }

    /// How much of the leader's log a member has applied. nil: not reported.
    package func caughtUpPercent(_ member: MemberState) -> Int? {
        guard let applied = member.applied, let newest = members.compactMap(\.commit).max(), newest > 0 else { return nil }
        return Int(min(applied, newest) * 100 / newest)
    }
}

extension Health {
    package init(_ cluster: ClusterState, _ verdict: ClusterVerdict, at now: Moment) {
        self.init(cluster, verdict, problems: cluster.problems(verdict, at: now), at: now)
    }
}

/// Finds the problems in a cluster's state.
struct Inspection {
    let cluster: ClusterState
    let verdict: ClusterVerdict
    let now: Moment

    var problems: [Problem] {
        if case .lost(let since, let reason) = cluster.connection {
            if reason == ConnectionState.blocked { return [allBlocked(since: since)] }
            let cause = "N\(ConnectionState.silence(reason).dropFirst())."
            let remedy: String = cluster.attachAdvice ?? Self.remedy(forSilence: reason)
            let problem = Problem(.unanswered, .critical, since: since, cause: cause, remedy: remedy)
            return [addingFatalLines(to: problem)]
        }
        guard !cluster.members.isEmpty else { return [login].compactMap(\.self) }
        let quorum = quorumProblem
        var list = [quorum].compactMap(\.self) + alarms + [login].compactMap(\.self)
        // Without a quorum its line names those that are missing.
        if quorum?.kind != .noQuorum { list += verdict.members.compactMap { splitProblem($0) ?? awayProblem($0) } }
        list = list.map { addingFatalLines(to: $0) }
        list += [unseen].compactMap(\.self) + verdict.members.compactMap(unreachable) + cluster.members.compactMap(joining)
        if !cluster.alarms.contains(where: { $0.kind == "NOSPACE" }) { list += [size].compactMap(\.self) }
        list += (cluster.metricAlerts ?? []).map(Problem.init)
        list += cluster.members.compactMap(lag) + [releases, versions, clocks, history, rights].compactMap(\.self)
        let failed = CheckProblems(cluster: cluster, verdict: verdict, others: list, now: now).problems
        list.removeAll { problem in failed.contains { $0.kind == problem.kind } }
        // Two clusters or an invalid certificate may be the cause of the other problems.
        return (failed.filter { $0.severity == .critical } + list + failed.filter { $0.severity != .critical })
            .sortedBySeverity
    }

    /// A member that fails a handshake runs. The reasons are the client library's, also in a recording.
    private static func remedy(forSilence reason: String) -> String {
        if reason == ConnectionState.onlyLearner { return "Give a voter's endpoint, or start the voters." }
        if reason.contains("connection refused") { return "Start the members, or look at the network between here and them." }
        guard reason.contains("TLS") else { return "Look at the members' processes, and at the network between here and them." }
        if reason.contains("has run out") { return "Renew the expired certificates, and restart the members." }
        if reason.contains("not valid yet") { return "Compare this machine's clock with the certificate's dates." }
        if reason.contains("server's certificate") { return "Check --cacert, and the members' certificates." }
        if reason.contains("certificate") { return "Check --cert and --key, and renew them if they have expired." }
        return "Check the endpoints' scheme, the members' TLS settings, and the network between here and them."
    }

    private static let blockedRemedy = "A hung disk or a defragmentation blocks a member. Check the storage before any restart."

    private var blocked: [MemberVerdict] { verdict.members.filter { $0.state == .blocked } }

    /// `cp1 and cp2 run, but are blocked`.
    private var blockedText: String {
        guard blocked.count != 1 else { return "\(blocked[0].name) runs, but is blocked" }
        let who = blocked.count == cluster.members.count ? "All \(blocked.count) members" : names(blocked.map(\.name))
        return "\(who) run, but are blocked"
    }

    private func allBlocked(since: Moment) -> Problem {
        let fact = blocked.isEmpty ? ConnectionState.blocked : blockedText
        let problem = Problem(.unanswered, .critical, since: since, cause: "\(fact): Status does not answer.", remedy: Self.blockedRemedy)
        return addingFatalLines(to: problem)
    }

    /// Only a member without a process can be started.
    private func remedy(forMissing away: [MemberVerdict]) -> String {
        if cluster.kind == .playground || !away.isEmpty && away.allSatisfy(\.canBeStarted) {
            return "Start them again, or look at the network and the peer certificates."
        }
        let steps: [String] = MemberVerdict.advice(for: away)
        return (steps + ["Check the network and the peer certificates."]).joined(separator: " ")
    }

    var login: Problem? {
        guard case .refused(let since, let reason) = cluster.connection else { return nil }
        return Problem(
            .loginRefused, .critical, since: since, cause: "The cluster does not accept the login: \(reason).",
            remedy: "Log in with the right name and password.")
    }

    func names(_ members: [String], _ word: String = "and") -> String { members.isEmpty ? "no member" : Format.list(members, word) }

    func age(_ since: Moment) -> String { Format.age(now.since(since)) }

    /// The effect of one more failure on writes.
    private var outlook: String {
        let facts = verdict.quorum.facts
        if facts.unreachable > 0 || !facts.holds { return "\(facts.brief.prefix(1).uppercased())\(facts.brief.dropFirst())." }
        if facts.working == facts.needed { return "If one more fails, every write waits." }
        guard let spare = facts.spare, spare > 0 else { return "\(facts.working) of \(facts.voters) work." }
        return "\(facts.working) of \(facts.voters) work; \(spare) more may fail."
    }

    // MARK: What stops writes

    private var quorumProblem: Problem? {
        let facts = verdict.quorum.facts
        if !facts.holds, !facts.isOpen, !facts.lacksOnlyLeader, facts.unreachable == 0, facts.voters > 0 {
            let away = verdict.members.filter { $0.isVoter && $0.isMissing }
            // The nodes of a playground that is starting are not missing.
            guard !away.isEmpty || !verdict.quorum.cuts.isEmpty else { return nil }
            if !splitSides.isEmpty {
                return Problem(
                    .noQuorum, .critical, since: away.compactMap(\.since).max(),
                    cause: "No quorum: the network is split, and no side has \(facts.needed) voters. "
                        + "Every write waits.",
                    remedy: "Repair the network between the sides.")
            }
            if !blocked.isEmpty {
                let cause = "\(blockedText). The cluster has lost its quorum, and every write waits."
                return Problem(.noQuorum, .critical, since: away.compactMap(\.since).max(), cause: cause, remedy: Self.blockedRemedy)
            }
            let missing = away.isEmpty ? "the links between them" : names(away.map(\.name), "or")
            return Problem(
                .noQuorum, .critical, since: away.compactMap(\.since).max(),
                cause:
                    "No quorum: \(facts.working) of \(facts.voters) voters \(facts.working == 1 ? "works" : "work"). \(facts.needed) \(facts.needed == 1 ? "is" : "are") needed: writes wait for \(missing).",
                remedy: remedy(forMissing: away))
        }
        guard case .none(let witnesses) = verdict.leadership, !witnesses.isEmpty else { return nil }
        return Problem(
            .noLeader, .critical, cause: "No leader: \(names(witnesses)) \(witnesses.count == 1 ? "has" : "have") none. Writes and linearizable reads wait.",
            remedy: blocked.isEmpty ? "A majority of the members has to run and to reach each other." : Self.blockedRemedy)
    }

    private var alarms: [Problem] {
        Set(cluster.alarms.map(\.kind)).sorted().map { kind in
            let owners = cluster.members.filter { member in cluster.alarms.contains { $0.kind == kind && ($0.id == member.id || $0.member == member.name) } }
            let who = owners.isEmpty ? "a member" : names(owners.map(\.name)), subject = owners.isEmpty ? nil : who
            switch kind {
            case "CORRUPT":
                let ids = cluster.alarms.filter { $0.kind == kind }.compactMap(\.id).filter { $0 != .none }
                if owners.isEmpty, !cluster.members.isEmpty, let id = ids.first {
                    return Problem(
                        .corrupt, .critical,
                        cause:
                            "A CORRUPT alarm names \(Format.hex(id)), which is not a member. Every write is refused.",
                        remedy: "If that member was removed and the others have the same hash, disarm the alarm.")
                }
                return Problem(
                    .corrupt, .critical, subject: subject, cause: "Every write is refused. The data of \(who) differ from the others' (CORRUPT).",
                    remedy: "Find out which member differs, and replace it.")
            case "NOSPACE":
                let quota = owners.lazy.compactMap(\.quotaBytes).first.map { " of \(Format.bytes(Int($0)))" } ?? ""
                return Problem(
                    .noSpace, .critical, subject: subject, cause: "Every put is refused. \(who) \(owners.count > 1 ? "have" : "has") used up the quota\(quota) (NOSPACE).",
                    remedy: "Compact, defragment each member, then disarm the alarm.")
            default: return Problem(.otherAlarm(kind), .critical, subject: subject, cause: "\(kind): reported by \(who).", remedy: "Look at the log of \(who).")
            }
        }
    }

    // MARK: Members that the cluster lacks

    /// Quotes the fatal log lines of the members that a problem is about, and corrects its advice.
    private func addingFatalLines(to problem: Problem) -> Problem {
        var away = cluster.members.filter { !$0.isUp && verdict[$0.id]?.works != true }
        var hasQuorum = false
        switch problem.kind {
        case .down(let id):
            away.removeAll { $0.id != id }
            hasQuorum = verdict.quorum.facts.holds
        case .noQuorum, .unanswered: break
        default: return problem
        }
        var result = problem
        var remedies: [String] = []
        for member in away {
            guard let line = member.fatalLine else { continue }
            result.cause += " \(member.name) logged: \"\(line.text)\"."
            let general = "Fix the error that \(member.name) logged, then start it again."
            remedies.append(member.fatalRemedy(hasQuorum: hasQuorum) ?? general)
        }
        guard !remedies.isEmpty else { return problem }
        let others = away.filter { $0.fatalLine == nil && verdict[$0.id]?.canBeStarted == true }.map(\.name)
        if !others.isEmpty { remedies.append("Start \(names(others)) again.") }
        result.remedy = remedies.joined(separator: " ")
        result.needsRepair = true
        return result
    }

    /// A silent member of an attached cluster may also have a hung disk, so only our own faults prove a partition.
    private var splitSides: [[MemberID]] { cluster.kind == .attached ? [] : verdict.sides(in: cluster) }

    /// nil unless the member is on a side of a partition that has no quorum.
    private func splitProblem(_ member: MemberVerdict) -> Problem? {
        let sides = splitSides
        guard let larger = sides.first, sides.dropFirst().joined().contains(member.id) else { return nil }
        let inside = verdict.members.filter { larger.contains($0.id) }
        let outside = names(verdict.members.filter { sides.dropFirst().joined().contains($0.id) }.map(\.name))
        let ability = inside.contains { $0.state == .leader } ? "write" : "elect a leader"
        return Problem(
            .cutOff(member.id), .critical, subject: member.name, since: member.since,
            cause: Problem.splitText + "\(names(inside.map(\.name))) can \(ability); \(outside) cannot.",
            remedy: "Repair the network between the sides.")
    }

    private func awayProblem(_ member: MemberVerdict) -> Problem? {
        // The outlook tries the loss of each voter, so it is computed only for a member that is away.
        var outlook: String { member.isVoter ? ". \(self.outlook)" : "." }
        let span = member.since.map { " for \(age($0))" } ?? "", reason = member.reason ?? "no reason is known"
        guard member.isMissing else { return nil }
        switch member.state {
        case .stopping:
            let fact = !member.basis.isInferred ? "is shutting down" : "seems to be shutting down (it refuses clients, and is connected to its peers)"
            return Problem(
                .down(member.id), .warning, subject: member.name, since: member.since, cause: "\(member.name) \(fact)\(outlook)",
                remedy: "etcd takes up to 15 s to end.")
        case .blocked:
            return Problem(
                .down(member.id), .warning, subject: member.name, since: member.since,
                cause: "\(member.name) runs, but has been blocked\(span)\(outlook)", remedy: Self.blockedRemedy)
        case .down, .hung:
            let silence = span.isEmpty ? "does not answer" : "has not answered\(span)"
            let down = "\(member.name) \(span.isEmpty ? "is" : "has been") down\(span) (\(reason))"
            let cause = member.hasEnded ? down : member.report.map { "\(member.name) \(silence), and \($0)" } ?? down
            let remedy =
                member.hasEnded
                ? "Start it again. If it does not start, its log says why."
                : "Look at its process and its disk, and at the network and firewall in front of it."
            return Problem(
                .down(member.id), .warning, subject: member.name, since: member.since, cause: cause + outlook,
                remedy: remedy)
        case .paused:
            return Problem(
                .down(member.id), .warning, subject: member.name, since: member.since, cause: "\(member.name) \(span.isEmpty ? "is" : "has been") paused\(span)\(outlook)",
                remedy: "Resume it.")
        default:
            // A member whose disk hangs, or that gets no processor time, sends nothing either.
            let remedy =
                cluster.kind == .attached
                ? "The cause may be the network, its disk or its processor."
                : "Look at the network between \(member.name) and the other members."
            return Problem(
                .cutOff(member.id), .critical, subject: member.name, since: member.since,
                cause: "\(member.name) is isolated from the others (\(member.report ?? reason))\(outlook)", remedy: remedy)
        }
    }

    private var unseen: Problem? {
        let members = verdict.members.filter { $0.isUnseen || $0.standing == .leader && !$0.isReached }
        guard let first = members.first(where: \.isUnseen) ?? members.first else { return nil }
        if members.allSatisfy({ $0.state == .blocked }) {
            return Problem(
                .unseen, .warning, subject: names(members.map(\.name)), since: first.since,
                cause: "\(blockedText): Status does not answer.", remedy: Self.blockedRemedy)
        }
        let meaning =
            switch verdict.leadership {
            case .member, .unnamed: "A majority works, since a leader is in office."
            case .none: "They may run or not."
            case .unknown: "Whether a majority works is not known."
            }
        return Problem(
            .unseen, first.isUnseen ? .warning : .note, subject: names(members.map(\.name)), since: first.since,
            cause: "\(names(members.map(\.name))) cannot be reached from here (\(first.reason ?? "no answer")). \(meaning)",
            remedy: "Look at them from a machine that reaches them.")
    }

    private func unreachable(_ member: MemberVerdict) -> Problem? {
        guard member.standing == .unreachable else { return nil }
        if member.state == .blocked {
            return Problem(
                .unreachable(member.id), .note, subject: member.name, since: member.since,
                cause: "\(member.name) works with its peers, but its Status is blocked.", remedy: Self.blockedRemedy)
        }
        return Problem(
            .unreachable(member.id), .note, subject: member.name, since: member.since,
            cause: "\(member.name) works: \(member.report ?? "others hear it"). Only this machine cannot reach it (\(member.reason ?? "no answer")).",
            remedy: "Look at the network between here and \(member.name).")
    }

    private func joining(_ member: MemberState) -> Problem? {
        if !member.hasStarted {
            let counts = member.role == .learner ? "" : " It counts as a voter already."
            // A learner that was added in this console is waited for, and costs nothing.
            let isExcused = cluster.checks?.list.contains { $0.members == [member.id] } == true
            let isAwaited = member.role == .learner && isExcused
            return Problem(
                .notStarted(member.id), isAwaited ? .note : .warning, subject: member.name,
                cause: "\(member.name) was added and has not started.\(counts)", remedy: "Start it on its machine.")
        }
        guard member.role == .learner, member.isUp, let share = cluster.caughtUpPercent(member), share >= Promotion.readyPercent else { return nil }
        return Problem(.caughtUp(member.id), .note, subject: member.name, cause: "\(member.name) is a learner and has caught up.", remedy: "Make it a voter.")
    }
}
