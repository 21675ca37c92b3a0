import Base
import QuarterdeckLedger
import QuarterdeckModel

extension HarmBook.Open {
    /// The end of a process harms at once, or not at all.
    private static let shortestTime: TimeSpan = .seconds(5)
    /// A call that begins this long after the first commit of a new leader, or after a heal, is not part of it.
    private static let aftermath: TimeSpan = .seconds(1)
    /// The reports of a ledger arrive within this time. etcd gives a write 7 s, and its metrics are read every 5 s.
    private static let reportTime: (ledger: TimeSpan, outside: TimeSpan) = (.seconds(6), .seconds(15))
    /// A program that has not recovered is followed for this long.
    private static let longestTime: TimeSpan = .minutes(10)

    /// - Parameter elections: those of this account, oldest first.
    mutating func measure(
        _ account: inout HarmAccount, elections: [Election], _ verdict: ClusterVerdict, _ scene: HarmBook.Scene
    ) {
        let cluster = ClientSurroundings(verdict, faults: scene.faults)
        if closedAt == nil { absent.merge(cluster.failures) { first, _ in first } }
        if let first = elections.first { from = min(from, first.record.lostAfter ?? from, first.lostAt) }
        note(elections, in: &account, scene)
        account.end = min(closedAt ?? .distantFuture, end(of: account, elections, scene)).wholeMilliseconds
        if scene.age(account.end) <= Self.aftermath * 2 { account.lastRevision = scene.cluster.revision }
        let isOutside: Bool = scene.cluster.kind == .attached && !scene.clients.hasLedger
        account.outside = isOutside ? account.outside ?? OutsideHarm() : nil
        if isOutside { noteHangs(in: &account, verdict, scene) }
        if scene.clients.hasLedger { measurePrograms(&account, elections, cluster, scene) }
        let age: TimeSpan = scene.age(account.end)
        let isStuck: Bool = account.programs.contains { $0.outcome == .stuck }
        account.isFinal =
            hungSince.isEmpty
            && age >= (isStuck ? Self.longestTime : isOutside ? Self.reportTime.outside : Self.reportTime.ledger)
    }

    private func note(_ elections: [Election], in account: inout HarmAccount, _ scene: HarmBook.Scene) {
        account.elections = elections.compactMap { election in
            guard let at = election.electedAt?.wholeMilliseconds else { return nil }
            let outage: String = election.isSlowed ? "That was in slow motion." : election.outageText
            return HarmAccount.Note(at: at, text: "\(election.takeoverText(scene.name)). \(outage)")
        }
        guard faults.isEmpty, scene.cluster.kind == .playground, case .transfer(let heir, _)? = elections.first?.cause
        else { return }
        account.title = "leadership moved to \(scene.name(heir))"
        account.acts = [
            HarmAccount.Act(
                text: account.title, step: "lead", phrase: scene.name(heir), by: "", since: id, until: id)
        ]
    }

    /// The latest time at which its harm can have begun.
    private func end(of account: HarmAccount, _ elections: [Election], _ scene: HarmBook.Scene) -> Moment {
        let time: TimeHistory = scene.elections.time
        var ends: [Moment] = [account.end, time.moment(Self.shortestTime, after: id)]
        ends += elections.map { $0.electedAt == nil ? scene.now : time.moment(Self.aftermath, after: $0.end) }
        // A program may keep failing on a node that is down.
        let isFailing: Bool = impacts.values.contains { impact in
            impact.outcome == .stuck
                || impact.program.report.failedCalls.last.map { scene.age($0.end) < .seconds(3) } == true
        }
        for (active, act) in zip(faults, account.acts) where active.fault.downNode == nil || isFailing {
            ends.append(act.until.map { time.moment(Self.aftermath, after: $0) } ?? scene.now)
        }
        if faults.isEmpty, !hungSince.isEmpty { ends.append(scene.now) }
        return min(scene.now, ends.reduce(id, max))
    }

    /// A hang lasts from the member's last response to its next one, and is noticed only seconds later.
    private mutating func noteHangs(in account: inout HarmAccount, _ verdict: ClusterVerdict, _ scene: HarmBook.Scene) {
        // A member that refuses connections has closed those of its clients, so their calls fail at once.
        let refusing: [MemberID] = scene.cluster.members.filter { $0.presence.state == .down }.map(\.id)
        let hung: [MemberVerdict] = verdict.members.filter { $0.isMissing && !refusing.contains($0.id) }
        for member in hung where closedAt == nil && hungSince[member.name] == nil {
            let answered: Moment? = scene.cluster.members.first { $0.id == member.id }?.sampledAt
            hungSince[member.name] = [member.since, answered].compactMap(\.self).reduce(from, min)
        }
        for (name, since) in hungSince.sorted(by: { $0.key < $1.key }) {
            let member: MemberVerdict? = verdict.members.first { $0.name == name }
            let isOver: Bool = member.map { refusing.contains($0.id) || $0.isReached && !$0.isMissing } ?? true
            let length: TimeSpan = (scene.now.since(since) + .milliseconds(999)).wholeSeconds
            account.outside?.hangs.removeAll { $0.member == name }
            account.outside?.hangs.append(OutsideHarm.Hang(member: name, length: length, isOver: isOver))
            if isOver { hungSince[name] = nil }
        }
    }

    private mutating func measurePrograms(
        _ account: inout HarmAccount, _ elections: [Election], _ cluster: ClientSurroundings, _ scene: HarmBook.Scene
    ) {
        let window: ClosedRange<Moment> = from.earlier(by: .milliseconds(50))...max(from, account.end)
        let recovery: Moment = elections.last.map { $0.committedAt ?? $0.electedAt ?? scene.now } ?? from
        let leaderSince: Moment? = scene.cluster.leader.map { _ in scene.elections.newest?.electedAt ?? .epoch }
        let others: [ClientFault] = scene.faults.compactMap(\.fault.clientFault).filter {
            $0.effect == .pause || $0.effect == .cut(nil)
        }
        for program in scene.clients.programs where !program.isObserver && program.report.summedPrograms == 0 {
            // The harm of a program that a fault has cut off is in the account of that fault.
            let isOwn: Bool =
                clientFaults.isEmpty
                ? impacts[program.id] != nil || !others.contains(where: program.isCovered)
                : clientFaults.contains(where: program.isCovered)
            let isTaken: Bool = impacts[program.id]?.outcome != .stuck && laterFaults.contains(where: program.isCovered)
            guard isOwn, !isTaken, program.existed(during: window, now: scene.now) else { continue }
            var impact = ClientImpact(program, during: window, recovery: recovery, now: scene.now)
            if program.report.hasEnded, impact.absence?.isOver == false, absent.isEmpty, clientFaults.isEmpty {
                (impact.absence, impact.hasEnded) = (nil, true)
            }
            // A silence begins with the last call before its cause, which may be the next fault.
            if let closedAt, let since = impact.absence?.time.lowerBound,
                closedAt.since(since) <= (program.rhythm.usualPause ?? .zero) + .milliseconds(500)
            {
                impact.absence = nil
            }
            if let earlier = impacts[program.id] { impact.keep(earlier, now: scene.now) }
            // A later fault may have taken the lease. Reports are up to a second late.
            if closedAt == nil || impact.outcome == .stuck || scene.age(closedAt ?? id) < Self.aftermath {
                impact.countLosses(
                    since: window.lowerBound, leaderSince: leaderSince, locks: scene.clients.locks, now: scene.now)
            }
            for (active, act) in zip(faults, account.acts) {
                guard let fault = active.fault.clientFault, program.isCovered(by: fault) else { continue }
                impact.add(fault.effect, during: act.since...max(act.since, act.until ?? scene.now), now: scene.now)
            }
            impacts[program.id] = impact
        }
        let suspect: MemberID? = elections.first?.previous ?? absent.keys.min()
        let sorted: [ClientImpact] = impacts.values.sorted {
            $0.severity != $1.severity ? $0.severity > $1.severity : $0.program.label < $1.program.label
        }
        // The members that fail now may belong to a later fault.
        var cluster: ClientSurroundings = cluster
        cluster.failures = cluster.failures.filter { absent[$0.key] == $0.value }
        account.programs = sorted.map { impact in
            var harm: ProgramHarm = impact.harm(in: cluster, suspect: suspect, book: scene.clients)
            if harm.isHarmed { harm.reason = reason(for: impact, elections, cluster, suspect: suspect) }
            return harm
        }
    }

    private func reason(
        for impact: ClientImpact, _ elections: [Election], _ cluster: ClientSurroundings, suspect: MemberID?
    ) -> String? {
        var sentences: [String] = []
        let outage: TimeSpan? = elections.compactMap { $0.record.outage?.atMost ?? $0.record.noLeader?.atMost }.max()
        let member: MemberID? = impact.waitedAt ?? impact.failedCalls.first?.member
        if let fault = clientFaults.first(where: impact.program.isCovered) {
            if fault.effect == .pause || fault.effect == .cut(nil) {
                sentences.append("The fault held back its requests, their responses and its events.")
            } else if case .cut(let node?) = fault.effect {
                sentences.append(
                    "Its calls to \(cluster.names[node] ?? "that node") may have waited for all of the cut.")
            }
        } else if let member, let state = absent[member], let name = cluster.names[member] {
            let past: String = state.replacing("is ", with: "was ").replacing("hangs", with: "hung")
            sentences.append("Its call went to \(name), which \(past.replacing("does ", with: "did ")).")
        } else if let outage, impact.waited - .milliseconds(500) > outage,
            impact.failedCalls.contains(where: { $0.doubt != nil })
        {
            sentences.append("A write that was passed to the lost leader gets no response until its time limit.")
        } else if !elections.isEmpty, impact.waited > .zero || impact.failedCount > 0 {
            sentences.append("Its calls needed a leader.")
        } else if impact.waited > .zero,
            faults.contains(where: { [.diskSlow, .diskStuck, .wire].contains($0.fault.kind) })
        {
            sentences.append("A write waits for the links and the disks of a majority.")
        }
        if let absence = impact.absence, absence.length - impact.waited > .milliseconds(500) {
            sentences.append("While it was silent, its calls may have waited or failed before they reached a node.")
        }
        if impact.outcome >= .harmed, let advice = cluster.advice(for: impact.program, suspect: suspect) {
            sentences += [advice.fact, advice.remedy]
        }
        return sentences.isEmpty ? nil : sentences.joined(separator: " ")
    }
}
