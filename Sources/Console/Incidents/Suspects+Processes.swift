import QuarterdeckModel
import QuarterdeckMonitoring

/// Processes that ended, hung or were starved.
extension Evidence {
    private struct Absence {
        var member: String
        var span: TimeRange
        var findings: [Finding]
        /// The recorder saw only that it had started again.
        var isUnseen: Bool

        /// The time in which its last lines and its hand-over must be.
        var lastMoments: TimeRange { span.lowerBound.earlier(by: .seconds(10))...span.upperBound }
    }

    private var absences: [Absence] {
        let downs = findings.of(.down)
        let seen = downs.compactMap { down -> Absence? in
            guard let member = down.member else { return nil }
            let starts = findings(.restart, of: member, during: down.span.widened(before: 2_000, after: 2_000))
            // Polls are a second apart.
            return Absence(
                member: member, span: down.span.widened(before: 1_000), findings: [down] + starts, isUnseen: false)
        }
        let unseen = findings.of(.restart).compactMap { start -> Absence? in
            guard let member = start.member, !seen.contains(where: { $0.findings.contains(start) }) else { return nil }
            // Without a connection, the recorder sees an ended process as a silent one.
            let gap = findings.first { other in
                let isBlind = other.isBlindness || [.noAnswer, .silent, .unseen].contains(other.kind)
                return isBlind && other.member ?? member == member
                    && other.span.widened(after: 1_000).contains(start.from)
            }
            let span = (gap?.span ?? start.span).joined(with: start.span.widened(before: 1_000))
            return Absence(member: member, span: span, findings: [start], isUnseen: gap != nil)
        }
        return (seen + unseen).sorted { $0.span.lowerBound < $1.span.lowerBound }
    }

    /// The findings that show a clean stop. nil: none do.
    private func cleanStop(_ absence: Absence) -> [Finding]? {
        let signs = findings(.stopSignal, .transfer, of: absence.member, during: absence.lastMoments)
        let lost = findings(.election, of: absence.member, during: absence.lastMoments)
        switch lost.compactMap(election).compactMap(Cause.init(of:)).last {
        case .plannedRestart: return signs
        case .processEnded: return nil
        default: if !signs.of(.stopSignal).isEmpty { return signs }
        }
        // A log that is read would have the signal.
        guard !absence.isUnseen, !logs.contains(where: { $0.source == absence.member }) else { return nil }
        let end = (absence.span.lowerBound...absence.span.lowerBound).widened(before: 3_000, after: 2_000)
        if signs.contains(where: { $0.touches(end) }) { return signs }
        // etcd's followers wait for a dead leader for a second, and so do their reads.
        let elections = findings(.election, of: absence.member, during: end)
        return !isOwnEngine && elections.contains(where: isWithoutDelay) ? elections : nil
    }

    /// Whether no election timeout passed before this election. The recorder's reads count only if its record does
    /// not show that, as in a recording of an earlier version.
    func isWithoutDelay(_ election: Finding) -> Bool {
        if let isHandOver = self.election(election)?.record.isHandOver { return isHandOver }
        let before = election.span.widened(before: 2_500)
        return members.allSatisfy { member in
            let waited = (reads[member.name] ?? []).contains { $0.span.overlaps(before) && $0.milliseconds >= 350 }
            return member.name == election.member || isTimed(member.name, during: before) && !waited
        }
    }

    var endedProcesses: [Suspect] {
        let all = absences
        let names = Set(all.map(\.member))
        let isInTurn = zip(all, all.dropFirst()).allSatisfy { $1.span.lowerBound.since($0.span.upperBound).milliseconds >= -2_000 }
        let isRolling =
            isInTurn && names.count == all.count && names.count > 1
            && (names.count == members.count || all.contains { cleanStop($0) != nil })
        return all.map { absence in
            let name = absence.member
            let full = findings(.diskFull, of: name, during: absence.lastMoments)
            var suspect: Suspect
            if !full.isEmpty {
                suspect = Suspect(
                    .diskFull, name, during: absence.span, "The disk of \(name) was full, and its process ended")
                suspect.evidence = full
                suspect.advice = ["Free space on the disk of \(name), and find out what filled it."]
            } else if let signs = cleanStop(absence) ?? (isRolling && !logs.contains { $0.source == name } ? [] : nil) {
                suspect = Suspect(.plannedRestart, name, during: absence.span, "\(name) was stopped on purpose")
                if isRolling {
                    suspect.details = ["\(Format.list(all.map(\.member))) were restarted one after another."]
                }
                suspect.evidence = signs
                suspect.advice = ["Nothing, if it was planned. Otherwise find out who sent the signal."]
            } else {
                suspect = Suspect(.processEnded, name, during: absence.span, "The process of \(name) ended")
                suspect.evidence = findings(.logError, of: name, during: absence.lastMoments)
                let killer = suspect.evidence.isEmpty ? ", and look for the OOM killer in dmesg" : ""
                suspect.advice = ["Find out why it ended: read the last lines of the log of \(name)\(killer)."]
            }
            if absence.isUnseen { suspect.details.append("The recorder saw only its new start time.") }
            if absence.findings.contains(where: { !$0.isOver }) {
                suspect.advice.append("Start \(name) again. If its data are lost, remove the member and add it again.")
            }
            suspect.evidence += absence.findings
            if hasLed(name, during: absence.span.widened(before: 2_000)) { suspect.reach = .untilElection }
            return suspect
        }
    }

    /// A member that logs a full disk may continue to run, and fail its writes.
    var fullDisks: [Suspect] {
        findings.of(.diskFull).compactMap { full in
            guard let name = full.member, members.contains(where: { $0.name == name }) else { return nil }
            var suspect = Suspect(.diskFull, name, during: full.span, "The disk of \(name) was full")
            suspect.evidence = [full]
            suspect.advice = ["Free space on the disk of \(name), and find out what filled it."]
            return suspect
        }
    }

    /// - Parameter isBusy: selects the members that used far more processor time than usual, or the others.
    func slowProcesses(isBusy: Bool) -> [Suspect] {
        spells.compactMap { spell in
            let percent = busyPercent(of: spell.member, during: spell.span)
            guard spell.isOfProcess, (percent != nil) == isBusy else { return nil }
            let isStill = spell.kind != .sluggish && !isBusy
            var suspect = isStill ? standstill(spell) : starvation(spell, busyPercent: percent)
            // A busy machine delays any process for a moment.
            suspect.isProven = spell.span.milliseconds >= 2_500
            let others = neighbours(of: spell.member)
            let alike = others.filter { other in spells.contains { $0.member == other && $0.span.overlaps(spell.span) }
            }
            if !others.isEmpty {
                suspect.details.append(
                    alike.isEmpty
                        ? "\(Format.list(others)) on the same host answered at once, so the machine ran."
                        : "It was the same for \(Format.list(alike)) on the same host: look at the machine.")
            }
            suspect.evidence = findings(.silent, .lateHeartbeats, .slowFsync, of: spell.member, during: spell.span)
            if !suspect.evidence.of(.slowFsync).isEmpty {
                suspect.details.append("Such a process measures its fsyncs as slow, too.")
            }
            return suspect
        }
    }

    private func standstill(_ spell: Spell) -> Suspect {
        let name = spell.member
        let isOver = findings(.silent, .unseen, of: name, during: spell.span).allSatisfy(\.isOver)
        let span = findings(.silent, of: name, during: spell.span).map(\.span).reduce(spell.span) {
            $0.joined(with: $1)
        }
        var suspect = Suspect(
            .memberSilent, name, during: span, "\(name) stopped answering \(span.length(isOver: isOver))")
        let isDirect = (echoes[name] ?? []).contains { $0.connectMilliseconds != nil && spell.span.contains($0.at) }
        if spell.kind == .hesitation {
            let candidates = [Attribution(.memberSilent, name), Attribution(.overload, name)]
            suspect.question = OpenQuestion(
                candidates: span.milliseconds >= 2_500 ? candidates : candidates.reversed(),
                measurement: "the throttled time of its cgroup, and the steal time of its machine")
        } else if isDirect {
            suspect.details = ["Its machine still accepted connections, so its process was frozen."]
        }
        suspect.advice = [
            "Find out what stopped the process of \(name): SIGSTOP, a frozen container, a debugger, swapping."
        ]
        if hasLed(name, during: span) { suspect.reach = .untilElection }
        return suspect
    }

    private func starvation(_ spell: Spell, busyPercent: Int?) -> Suspect {
        let name = spell.member
        let fact = busyPercent == nil ? "\(name) was starved of processor time" : "\(name) could not keep up"
        var suspect = Suspect(.overload, name, during: spell.span, fact)
        let longest = Format.span(milliseconds: spell.longestMilliseconds)
        let delay = spell.longestMilliseconds >= TimedRead.limitMilliseconds ? "2 s and more" : "up to \(longest)"
        let use =
            busyPercent.map { "it used \($0)% of a core, far more than usual" } ?? "it did no more work than usual"
        let isMeasured = samples(of: name, during: spell.span).contains { $0.metrics.activity != nil }
        suspect.details = ["It took \(delay) for requests that touch no disk\(isMeasured ? ", and \(use)" : "")."]
        suspect.advice = [
            "Look at the processor of \(name) at that time: a CPU limit, other processes, steal time, swapping."
        ]
        if busyPercent != nil || !isMeasured {
            suspect.question = OpenQuestion(
                candidates: [Attribution(.overload, name), Attribution(.largeRanges)],
                measurement: "the slow requests in the log of \(name)")
            suspect.fact = "\(name) was slow to answer"
        } else if spell.longestMilliseconds < Spell.leastMilliseconds {
            suspect.question = OpenQuestion(
                candidates: [Attribution(.overload, name), Attribution(.slowNetwork)],
                measurement: "the throttled time of its cgroup, and the steal time of its machine")
            suspect.fact = "\(name) was slow to answer"
        }
        if hasLed(name, during: spell.span) { suspect.reach = .cluster }
        return suspect
    }

    /// Members that neither the recorder nor their peers reached, without a sign that their machine ran.
    var silences: [Suspect] {
        // A leader that the others replace is silent for them, too.
        let replaced = findings.of(.unseen).filter { unseen in
            findings.of(.election).contains {
                $0.member == unseen.member && unseen.span.widened(after: 2_000).overlaps($0.span)
            }
        }
        return (findings.of(.silent) + replaced).compactMap { silent in
            guard let name = silent.member,
                findings(.restart, .down, of: name, during: silent.span.widened(after: 1_000)).isEmpty
            else { return nil }
            let all = findings(.unseen, of: name, during: silent.span.widened(before: 1_000)).map(\.span)
            let span = all.reduce(silent.span) { $0.joined(with: $1) }
            let length = span.length(isOver: silent.isOver)
            var suspect = Suspect(.memberSilent, name, during: span, "\(name) stopped answering \(length)")
            let stalls = findings(.slowFsync, .slowCommit, of: name, during: span.widened(after: 6_000))
                .filter { $0.figure >= Finding.stallMicroseconds }
            let isOffNetwork = spells.contains { $0.member == name && $0.kind == .offNetwork && $0.span.overlaps(span) }
            if let stall = stalls.first {
                suspect.details = [stall.text.asSentence]
                suspect.question = OpenQuestion(
                    candidates: [Attribution(.memberSilent, name), Attribution(.slowDisk, name)],
                    measurement: "the disk's own latency on the machine of \(name) (iostat)")
            } else if silent.kind == .unseen {
                suspect.question = OpenQuestion(
                    candidates: [Attribution(.memberSilent, name), Attribution(.linkCut, name)],
                    measurement: "the log of \(name), which has a hole after a pause")
            } else if isOffNetwork {
                suspect.details = ["Its machine accepted no connection: it was off, paused or off the network."]
            } else {
                suspect.details = ["Its process was frozen, or its machine was off or off the network."]
            }
            suspect.evidence = [silent] + stalls + findings(.lateHeartbeats, of: name, during: span)
            suspect.advice = [
                "Look at the machine of \(name) at that time: a paused or moved virtual machine, its network interface."
            ]
            if hasLed(name, during: span) { suspect.reach = .untilElection }
            return suspect
        }
    }
}

extension ClosedRange<Moment> {
    /// `for 12 s`.
    func length(isOver: Bool) -> String {
        (isOver ? "for " : "for at least ") + Format.span(seconds: Swift.max(1_000, milliseconds) / 1_000)
    }
}
