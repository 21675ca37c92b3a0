import Base
import Client
import QuarterdeckModel

extension ClusterState {
    /// The problems of the cluster now, the worst first. Pages, alerts, the exporter and the commands all show this list.
    /// - Parameter faults: those that this console has switched on.
    package func problems(at now: Moment, faults: [Fault] = []) -> [Problem] { problems(verdict(at: now, faults: faults), at: now) }

    package func problems(_ verdict: ClusterVerdict, at now: Moment) -> [Problem] { Inspection(cluster: self, verdict: verdict, now: now).problems }

    package func health(at now: Moment) -> Health { Health(self, verdict(at: now), at: now) }

    /// The next step for a user whose first probes have all failed. nil once a member is known.
    package var attachAdvice: String? {
        guard kind == .attached, members.isEmpty, case .lost(_, let reason) = connection else { return nil }
        if let command = survey?.localCommand { return "This machine has settings of etcd. Run: \(command)" }
        let refusal: String = "connection refused"
        let isRefused: Bool = reason.hasSuffix(refusal) || reason.contains("\(refusal) (\(ContainerHost.label)")
        guard isRefused, survey?.members.isEmpty != false, survey?.hosts == nil else { return nil }
        return "Start etcd, attach to another HOST:PORT, or try quarterdeck playground."
    }

    /// For a cluster that does not respond: the fatal lines of its members, and the advice.
    package func lastWords(at now: Moment) -> [String] {
        let verdict = verdict(at: now)
        guard let problem = problems(verdict, at: now).first,
            !problem.quotes.isEmpty || !verdict.expected.isEmpty || problem.furtherLook != nil
        else { return [attachAdvice].compactMap(\.self) }
        return (problem.cause.hasPrefix("No endpoint") ? problem.quotes : [problem.cause]) + [problem.remedy]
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

    var advice: Advice { Advice(cluster, verdict) }

    var problems: [Problem] {
        if case .lost(let since, let reason) = cluster.connection {
            return [inquiring(unanswered(since: since, reason: reason))]
        }
        guard !cluster.members.isEmpty else { return [login].compactMap(\.self) }
        let quorum = quorumProblem
        var list = [quorum].compactMap(\.self) + alarms + [login].compactMap(\.self)
        // Without a quorum its line names those that are missing.
        if quorum?.kind != .noQuorum { list += verdict.members.compactMap { splitProblem($0) ?? awayProblem($0) } }
        if quorum == nil || !verdict.isOneSided { list += [unseen].compactMap(\.self) }
        list += strays + verdict.members.compactMap(unreachable) + cluster.members.compactMap(joining)
        if !cluster.alarms.contains(where: { $0.kind == "NOSPACE" }) { list += [size].compactMap(\.self) }
        list += verdict.members.compactMap(shortRun)
        list += (cluster.metricAlerts ?? []).map(Problem.init)
        list += cluster.members.compactMap(lag) + [releases, versions, clocks, history, rights].compactMap(\.self)
        let failed = CheckProblems(cluster: cluster, verdict: verdict, others: list, now: now).problems
        list.removeAll { problem in failed.contains { $0.kind == problem.kind } }
        if quorum != nil { list.removeAll(where: \.kind.followsFromLostQuorum) }
        // Two clusters or an invalid certificate may be the cause of the other problems.
        return (failed.filter { $0.severity == .critical } + list + failed.filter { $0.severity != .critical })
            .map(inquiring).sortedBySeverity
    }

    /// A rule that has no proof of a cause leaves the remedy empty.
    private func inquiring(_ problem: Problem) -> Problem {
        guard problem.remedy.isEmpty || problem.kind.rule == .descriptors else { return problem }
        var about = advice.members.filter { $0.name == problem.subject }
        if case .check(_, let ids) = problem.kind { about = ids.compactMap { verdict[$0] } }
        let inquiry = Inquiry(cluster: cluster, members: about.isEmpty ? advice.members : about)
        var result = problem
        if result.quotes.isEmpty { result.quote(inquiry.quotes) }
        result.remedy = problem.remedy.isEmpty ? inquiry.text : "\(problem.remedy) \(inquiry.text)"
        result.furtherLook = inquiry.command
        return result
    }

    private func unanswered(since: Moment, reason: String) -> Problem {
        let away = advice.members.filter { !$0.isReached }
        var problem = Problem(.unanswered, .critical, since: since, cause: "", remedy: advice.text(for: away))
        let down = verdict.expected.filter { $0.state == .down }
        let groups: [([MemberVerdict], one: String, several: String)] = [
            (down.filter(\.isProbedLocally), "is down", "are down"),
            (down.filter { !$0.isProbedLocally }, "refuses connections", "refuse connections"),
            (verdict.expected.filter(\.failsHandshake), "runs but fails TLS", "run but fail TLS"),
            (verdict.expected.filter { $0.state == .noLeader }, "waits for a quorum", "wait for a quorum"),
        ]
        let facts: [String] = groups.filter { !$0.0.isEmpty }.map { group, one, several in
            "\(names(group.map(\.name))) \(group.count == 1 ? one : several)"
        }
        if reason == ConnectionState.blocked {
            problem.cause = "\(blocked.isEmpty ? reason : blockedText): Status does not answer."
        } else if !facts.isEmpty, cluster.attachAdvice == nil {
            problem.cause = "No member answers: \(facts.joined(separator: ", and "))."
        } else {
            problem.cause = "N\(ConnectionState.silence(reason).dropFirst())."
        }
        if reason == ConnectionState.onlyLearner { problem.remedy = "Give a voter's endpoint, or start the voters." }
        problem.remedy = cluster.attachAdvice ?? (problem.remedy.isEmpty ? advice.tlsRemedy(reason) ?? "" : problem.remedy)
        return quoting(away, in: problem)
    }

    /// Adds the logged lines of the members that a problem is about.
    func quoting(_ members: [MemberVerdict], in problem: Problem) -> Problem {
        var result = problem
        let isAboutLinks = members.isEmpty || members.contains { !$0.hasJoined }
        let running = isAboutLinks ? verdict.members : members.filter { $0.repair == .reconnect || $0.isReached }
        let proofs: [String] = members.compactMap(\.quote) + [advice.peerQuote(of: running)].compactMap(\.self)
        let inquiry = advice.inquiry(into: members)
        result.quote(proofs.isEmpty ? inquiry?.quotes ?? [] : proofs)
        result.furtherLook = inquiry?.command
        result.needsRepair = members.contains(where: \.needsRepair)
        return result
    }

    private var blocked: [MemberVerdict] { verdict.members.filter { $0.state == .blocked } }

    /// `cp1 and cp2 run, but are blocked`.
    private var blockedText: String {
        guard blocked.count != 1 else { return "\(blocked[0].name) runs, but is blocked" }
        let who = blocked.count == cluster.members.count ? "All \(blocked.count) members" : names(blocked.map(\.name))
        return "\(who) run, but are blocked"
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
        switch verdict.leadership {
        case .none: return "Writes wait for a new leader."
        case .member(let id) where verdict[id]?.isMissing == true: return "Writes wait for a new leader."
        case .member, .unnamed, .unknown: break
        }
        if facts.working == facts.needed { return "If one more fails, every write waits." }
        guard let spare = facts.spare, spare > 0 else { return "\(facts.working) of \(facts.voters) work." }
        return "\(facts.working) of \(facts.voters) work; \(spare) more may fail."
    }

    // MARK: What stops writes

    private var quorumProblem: Problem? {
        let facts = verdict.quorum.facts
        if verdict.isOneSided, case .none(let witnesses) = verdict.leadership { return oneSided(witnesses) }
        if !facts.holds, !facts.isOpen, !facts.lacksOnlyLeader, facts.unreachable == 0, facts.voters > 0 {
            let away = verdict.members.filter {
                // On our engine, a second member votes only after it has joined.
                $0.isVoter && ($0.isMissing || !$0.hasJoined && !verdict.leadership.exists)
            }
            // The nodes of a playground that is starting are not missing.
            guard !away.isEmpty || !verdict.quorum.cuts.isEmpty else { return nil }
            return quoting(away, in: noQuorum(away))
        }
        guard case .none(let witnesses) = verdict.leadership, !witnesses.isEmpty else { return nil }
        let leaderless = verdict.members.filter { $0.standing == .noLeader }
        let problem = Problem(
            .noLeader, .critical,
            cause: "No leader: \(names(witnesses)) \(witnesses.count == 1 ? "has" : "have") none. "
                + "Writes and linearizable reads wait.",
            remedy: advice.linkRepair(of: leaderless) ?? "")
        return quoting(leaderless, in: problem)
    }

    private func noQuorum(_ away: [MemberVerdict]) -> Problem {
        let facts = verdict.quorum.facts
        var problem = Problem(.noQuorum, .critical, since: away.compactMap(\.since).max(), cause: "", remedy: "")
        if !splitSides.isEmpty {
            let fact = "the network is split, and no side has \(facts.needed) voters"
            problem.cause = "No quorum: \(fact). Every write waits."
            problem.remedy = "Repair the network between the sides."
            return problem
        }
        let running = verdict.quorum.working.count
        let state = running > facts.working ? "run, but they are not connected" : running == 1 ? "works" : "work"
        let missing = away.isEmpty ? "the links between them" : names(away.map(\.name), "or")
        problem.cause =
            blocked.isEmpty
            ? "No quorum: \(running) of \(facts.voters) voters \(state). "
                + "\(facts.needed) \(facts.needed == 1 ? "is" : "are") needed: writes wait for \(missing)."
            : "\(blockedText). The cluster has lost its quorum, and every write waits."
        let steps = advice.text(for: away + blocked.filter { !away.contains($0) })
        let mayBeLinks = away.allSatisfy { [.findMachine, .inspect].contains($0.repair) }
        let links = mayBeLinks ? advice.linkRepair(of: verdict.members) ?? "" : ""
        problem.remedy = [links, steps].filter { !$0.isEmpty }.joined(separator: " ")
        for member in cluster.members where away.contains(where: { $0.id == member.id && !$0.hasJoined }) {
            problem.cause += " \(member.name) has not joined\(member.peerURLs?.first.map { " (\($0))" } ?? "")."
        }
        return problem
    }

    /// The members here see the same when they lose their network as when their peers fail.
    private func oneSided(_ witnesses: [String]) -> Problem {
        let hidden = verdict.members.filter { $0.isVoter && $0.isSeenOnlyFromPeers }
        let here = names(witnesses)
        let isOne = witnesses.count == 1
        let others = names(hidden.map(\.name))
        let reach =
            cluster.members.allSatisfy { verdict[$0.id]?.isSeenOnlyFromPeers != true || $0.presence.state == .down }
            ? "\(others) refuse \(isOne ? "its" : "their") connections"
            : "\(isOne ? "does" : "do") not reach \(others)"
        var problem = Problem(
            .noLeader, .critical, subject: here, since: hidden.compactMap(\.since).max(),
            cause: "\(here) \(isOne ? "has" : "have") no leader, and \(reach). "
                + "That is the view from \(here): the others may work.",
            remedy: advice.secondView)
        problem.furtherLook = Inquiry(cluster: cluster, members: hidden).command
        return problem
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
                // A leader with bad data raises it for its sound followers.
                let outliers = cluster.checks?.failures.first { $0.topic == .hashes || $0.topic == .revisions }?.members ?? []
                let differing = verdict.members.filter { outliers.contains($0.id) }.map(\.name)
                let fact = differing.isEmpty ? "The members' data differ" : "The data of \(names(differing)) differ from the others'"
                return Problem(
                    .corrupt, .critical, subject: subject, cause: "Every write is refused. \(fact) (CORRUPT).",
                    remedy: "Compare the members' hashes to confirm which one differs, and replace that one.")
            case "NOSPACE":
                let quota = owners.lazy.compactMap(\.quotaBytes).first.map { " of \(Format.bytes(Int($0)))" } ?? ""
                return Problem(
                    .noSpace, .critical, subject: subject, cause: "Every put is refused. \(who) \(owners.count > 1 ? "have" : "has") used up the quota\(quota) (NOSPACE).",
                    remedy: "Compact, defragment each member, then disarm the alarm.")
            default: return Problem(.otherAlarm(kind), .critical, subject: subject, cause: "\(kind): reported by \(who).", remedy: "")
            }
        }
    }

    // MARK: Members that the cluster lacks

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
        // Another cluster at its address is a problem of its own.
        guard member.isMissing, cluster.split?.others.contains(member.name) != true else { return nil }
        let name = member.name
        let span = member.span(at: now)
        // A tunnel explains a refusal in brackets of its own.
        let reason = member.reason?.replacing(" (", with: ": ").replacing(")", with: "") ?? "no reason is known"
        var problem = Problem(
            .down(member.id), .warning, subject: name, since: member.since, cause: "",
            remedy: advice.text(for: [member]))
        switch member.state {
        case .stopping:
            let guess = "seems to be shutting down (it refuses clients, and is connected to its peers)"
            problem.cause = "\(name) \(member.basis.isInferred ? guess : "is shutting down")"
        case .blocked: problem.cause = "\(name) runs, but has been blocked\(span)"
        case .down, .hung:
            let isRefused = member.state == .down && !member.basis.isInferred
            let verb = isRefused ? "has refused connections" : span.isEmpty ? "does not answer" : "has not answered"
            let silence = "\(verb) \(member.vantage)\(span)"
            let down = "\(name) \(span.isEmpty ? "is" : "has been") down\(span) (\(reason))"
            let isProven = member.hasEnded && member.isProbedLocally || member.fatalLine != nil
            let witness = member.report.map { ", and \($0)" } ?? ""
            problem.cause = isProven || witness.isEmpty && member.isProbedLocally ? down : "\(name) \(silence)\(witness)"
        case .paused: problem.cause = "\(name) \(span.isEmpty ? "is" : "has been") paused\(span)"
        default:
            problem.kind = .cutOff(member.id)
            // Clients can only be stuck at a member that serves them.
            if member.isReached || cluster.kind != .attached { problem.severity = .critical }
            let fact = member.isConnected ? "is connected to its peers, but does not work with them" : "is isolated from the others"
            problem.cause = "\(name) \(fact) (\(member.report ?? reason))"
        }
        // The outlook tries the loss of each voter, so it is computed only for a member that is away.
        problem.cause += member.isVoter ? ". \(outlook)" : "."
        return quoting([member], in: problem)
    }

    /// The check of its responses reports its silence as a warning.
    private func hasFailedCheck(_ member: MemberVerdict) -> Bool {
        cluster.checks?.failures.contains { $0.topic == .answers && $0.members == [member.id] } == true
    }

    private var unseen: Problem? {
        let members = verdict.members.filter {
            $0.isUnseen || $0.standing == .leader && !$0.isReached && !hasFailedCheck($0)
        }
        guard let first = members.first(where: \.isUnseen) ?? members.first else { return nil }
        if members.allSatisfy({ $0.state == .blocked }) {
            return Problem(
                .unseen, .warning, subject: names(members.map(\.name)), since: first.since,
                cause: "\(blockedText): Status does not answer.", remedy: advice.text(for: members))
        }
        let meaning =
            switch verdict.leadership {
            case .member, .unnamed: "A majority works, since there is a leader."
            case .none: "They may run or not."
            case .unknown: "Whether a majority works is not known."
            }
        let problem = Problem(
            .unseen, first.isUnseen ? .warning : .note, subject: names(members.map(\.name)), since: first.since,
            cause: "\(names(members.map(\.name))) cannot be reached \(members.vantage) (\(first.reason ?? "no answer")). \(meaning)",
            remedy: advice.text(for: members))
        return quoting(members, in: problem)
    }

    private func unreachable(_ member: MemberVerdict) -> Problem? {
        guard member.standing == .unreachable, !hasFailedCheck(member) else { return nil }
        let silence = "does not respond \(member.vantage) (\(member.reason ?? "no answer"))"
        return Problem(
            .unreachable(member.id), .note, subject: member.name, since: member.since,
            cause: "\(member.name) works with its peers, but \(member.state == .blocked ? "its Status is blocked" : silence).",
            remedy: member.reason.flatMap(advice.tlsRemedy) ?? "")
    }

    /// The members of a kill loop may restart in turn, as in a planned rolling restart.
    private func shortRun(_ member: MemberVerdict) -> Problem? {
        guard cluster.kind == .attached, member.works, let run = member.trouble?.shortRun else { return nil }
        return Problem(
            .check(.restarts, [member.id]), .warning, subject: member.name,
            cause: "\(member.name)'s last run ended on a signal, \(run.seconds) s after its start.",
            remedy: "If that was not planned, look for \(advice.killer(of: [member]))")
    }

    private func joining(_ member: MemberState) -> Problem? {
        if let found = verdict[member.id], !member.hasStarted, !found.isReached { return notJoined(found) }
        guard member.role == .learner, member.isUp, let share = cluster.caughtUpPercent(member), share >= Promotion.readyPercent else { return nil }
        return Problem(.caughtUp(member.id), .note, subject: member.name, cause: "\(member.name) is a learner and has caught up.", remedy: "Make it a voter.")
    }
}

extension Problem {
    mutating func quote(_ lines: [String]) {
        quotes = lines
        cause = ([cause] + lines).joined(separator: " ")
    }
}

extension Problem.Kind {
    /// Without a quorum it is a mere symptom, or its repair cannot succeed.
    fileprivate var followsFromLostQuorum: Bool {
        switch self {
        case .alert(let rule, _): [.slowCalls, .refusedCalls, .failedProposals].contains(rule)
        case .behind, .caughtUp, .notStarted, .nearlyFull, .neverCompacted: true
        default: false
        }
    }
}
