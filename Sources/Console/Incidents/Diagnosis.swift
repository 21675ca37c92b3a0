import QuarterdeckModel

/// The most likely cause of an incident, with the findings that show it. The rules are tried in order: a cause comes before what it can lead to.
struct Diagnosis {
    /// Programs read these names in `report --json`.
    enum Cause: String {
        case corruption, quota, processEnded = "process-ended", slowDisk = "slow-disk", memberSilent = "member-silent", linkCut = "link-cut", transfer, compaction
        case overload, slowNetwork = "slow-network", clock, unknown
    }

    /// etcd's election timeout, unless it was changed. A shorter pause explains no election.
    private static let electionMicroseconds: Int64 = 500_000
    /// etcd's histograms do not show how much longer an fsync took.
    private static let lastBucketMicroseconds: Int64 = 8_192_000

    var cause: Cause
    var member: String?
    /// Whole sentences.
    var statement: String
    var evidence: [Finding] = []
    var advice: [String] = []

    /// - Parameter findings: those of the incident, and others of that time.
    init(_ findings: [Finding], of incident: Incident) {
        let rules = Rules(findings: findings, incident: incident)
        let found = [
            rules.alarm, rules.ended, rules.stalledDisk, rules.silence, rules.cut, rules.transfer, rules.compaction, rules.slowDisk, rules.overload, rules.network, rules.clock,
        ]
        self = found.lazy.compactMap(\.self).first ?? rules.nearlyFull ?? rules.unknown
    }

    private init(_ cause: Cause, _ member: String?, _ statement: String, evidence: [Finding], advice: [String]) {
        (self.cause, self.member, self.statement, self.evidence, self.advice) = (cause, member, statement, evidence.byStart, advice)
    }

    private struct Rules {
        let findings: [Finding]
        let incident: Incident

        /// States that began earlier explain an incident only together with a finding of its own.
        private var own: [Finding] { incident.findings }
        private var elections: [Finding] { own.of(.election) }

        private func about(_ member: String?, _ kinds: Finding.Kind...) -> [Finding] { findings.filter { $0.member == member && kinds.contains($0.kind) } }

        /// `, so n3 replaced n2 as the leader, in term 5`, if the member led.
        private func consequence(of member: String?) -> String { elections.first { $0.member == member }.map { ", so \($0.text)" } ?? "" }

        private func length(_ finding: Finding) -> String { (finding.isOver ? "for " : "for at least ") + Format.span(seconds: max(1_000, finding.until - finding.from) / 1_000) }

        var alarm: Diagnosis? {
            if let corrupt = own.of(.corrupt).first {
                let advice = ["Compare the members with etcdctl endpoint hashkv --cluster, and replace the one that differs."]
                return Diagnosis(.corruption, corrupt.member, "\(corrupt.text.asSentence) The cluster refused every write.", evidence: [corrupt], advice: advice)
            }
            guard let full = findings.of(.noSpace).first, !own.of(.noSpace).isEmpty || own.allSatisfy({ $0.kind == .failedCalls }) else { return nil }
            return Diagnosis(
                .quota, full.member, "The database of \(full.member ?? "a member") reached the quota, so the cluster refused every put.",
                evidence: findings.of(.nearlyFull, .noSpace),
                advice: ["Compact, defragment each member, then disarm the alarm. Members (6) in the console does these steps.", Rules.spaceAdvice])
        }

        private static let spaceAdvice = "quarterdeck report --space shows which keys fill the database."

        var nearlyFull: Diagnosis? {
            own.of(.nearlyFull).first.map {
                Diagnosis(
                    .quota, $0.member, "\($0.text.asSentence) At 100% puts are refused.", evidence: [$0],
                    advice: ["Compact and defragment, or raise --quota-backend-bytes.", Rules.spaceAdvice])
            }
        }

        var ended: Diagnosis? {
            let ends = own.of(.down, .restart)
            guard let first = ends.first else { return nil }
            var names: [String] = []
            for name in ends.compactMap(\.member) where !names.contains(name) { names.append(name) }
            let who = Format.list(names), handed = about(first.member, .transfer)
            var statement = "The process\(names.count > 1 ? "es" : "") of \(who) ended\(consequence(of: first.member))."
            if !handed.isEmpty { statement += " \(first.member ?? "It") handed the leadership over first, as in a clean stop." }
            return Diagnosis(
                .processEnded, first.member, statement, evidence: ends + handed + about(first.member, .logError) + elections,
                advice: ["Find out why it ended: read the last lines of the log of \(who), and look for the OOM killer in dmesg."]
                    + (own.of(.down).allSatisfy(\.isOver) ? [] : ["Start \(who) again. If its data are lost, remove the member and add it anew."]))
        }

        /// If a whole process stands still, the fsync that is under way lasts as long as the silence. etcd also stops answering while a commit waits for the disk.
        private func blamesDisk(_ fsync: Finding) -> Bool {
            guard fsync.figure >= Diagnosis.electionMicroseconds else { return false }
            guard let silence = about(fsync.member, .silent, .unseen).map({ ($0.until - $0.from) * 1_000 }).max() else { return true }
            let hasStalledCommit = about(fsync.member, .slowCommit).contains { $0.figure >= Diagnosis.electionMicroseconds }
            return hasStalledCommit && 2 * fsync.figure < min(silence, 2 * Diagnosis.lastBucketMicroseconds)
        }

        var stalledDisk: Diagnosis? {
            let stalls = findings.of(.slowFsync).filter(blamesDisk)
            guard let worst = stalls.max(by: { $0.figure < $1.figure }) else { return nil }
            // Another member's silence or isolation is a cause of its own.
            return own.of(.silent, .cutOff).allSatisfy { $0.member == worst.member } ? disk(worst, consequence: consequence(of: worst.member)) : nil
        }

        var slowDisk: Diagnosis? {
            guard elections.isEmpty, own.of(.noAnswer, .unseen).isEmpty else { return nil }
            let worst = [Finding.Kind.slowFsync, .slowCommit].lazy.compactMap { kind in own.of(kind).max { $0.figure < $1.figure } }.first
            return worst.map { disk($0, consequence: "") }
        }

        private func disk(_ worst: Finding, consequence: String) -> Diagnosis {
            let name = worst.member ?? "a member", others = Set(findings.of(.slowFsync).compactMap(\.member)).subtracting([name]).sorted()
            let shared = others.isEmpty ? "" : " It was slow on \(Format.list(others)), too: they may share their storage."
            return Diagnosis(
                .slowDisk, worst.member, "The disk of \(name) was slow: \(worst.text)\(consequence).\(shared)",
                evidence: findings.of(.slowFsync) + about(worst.member, .slowCommit, .lateHeartbeats, .cutOff, .transfer) + (consequence.isEmpty ? [] : elections),
                advice: ["Find out what else used the disk of \(name) at that time: a backup, a volume snapshot, a neighbour.", "Give etcd a fast disk of its own."])
        }

        var silence: Diagnosis? {
            // A leader that the others replace is silent for them, too.
            let replaced = own.of(.unseen).filter { unseen in elections.contains { $0.member == unseen.member } }
            guard let silent = own.of(.silent).first ?? replaced.first, let name = silent.member else { return nil }
            let late = about(name, .lateHeartbeats), stalls = about(name, .slowFsync, .slowCommit).filter { $0.figure >= Diagnosis.electionMicroseconds }
            var statement = "\(name) stopped answering \(length(silent))\(consequence(of: name))."
            if let stall = stalls.first {
                statement += " Its disk or its whole process stood still: \(stall.text). The recording cannot tell which."
            } else if !late.isEmpty {
                statement += " Its process stood still: afterwards it reported heartbeats that it had not sent in time."
            } else if silent.isOver {
                statement += " It came back without a restart: its process stood still, or its machine was off the network. The recording cannot tell which."
            } else {
                statement += " Its process hangs, or its machine is off or off the network. The recording cannot tell which."
            }
            return Diagnosis(
                .memberSilent, name, statement, evidence: [silent] + stalls + late + elections,
                advice: ["Look at the machine of \(name) at that time: a paused or moved virtual machine, swapping, a CPU limit, its disk, its network interface."])
        }

        var cut: Diagnosis? {
            guard let cut = own.of(.cutOff).first, let name = cut.member else { return nil }
            return Diagnosis(
                .linkCut, name, "\(name) was cut off from the other members \(length(cut))\(consequence(of: name)). It still answered the recorder, so its process ran.",
                evidence: own.of(.cutOff) + about(name, .stalledReads) + elections,
                advice: ["Look at the network between \(name) and the others: firewall rules for the peer port, routes, and the peer certificates."])
        }

        var transfer: Diagnosis? {
            guard let election = elections.first, let handed = findings.of(.transfer).first(where: { abs(election.from - $0.from) < 5_000 }) else { return nil }
            return Diagnosis(
                .transfer, election.member, "The leadership was handed over on purpose: \(election.text).", evidence: [handed, election], advice: ["Nothing, if it was planned."])
        }

        var compaction: Diagnosis? {
            let slow = own.of(.slowCommit, .slowApplies, .stalledReads)
            guard elections.isEmpty, let compaction = findings.of(.compaction).max(by: { $0.figure < $1.figure }) else { return nil }
            let during = compaction.from.advanced(byMilliseconds: -10_000)...compaction.until.advanced(byMilliseconds: 10_000)
            let effects = slow.filter { $0.touches(during) }
            guard !effects.isEmpty || !own.of(.compaction).isEmpty else { return nil }
            let advice = [
                "Find out who compacts: --auto-compaction-retention, the Kubernetes API server, or a job.",
                compaction.isTrouble
                    ? "Compact less often: each compaction walks all keys, and ends the watches that are behind." : "Compact more often, so that each run has less to delete.",
            ]
            let statement = compaction.text.asSentence + (effects.isEmpty ? "" : " Requests were slow at the same time.")
            return Diagnosis(.compaction, nil, statement, evidence: [compaction] + effects, advice: advice)
        }

        var overload: Diagnosis? {
            guard let late = own.of(.lateHeartbeats).first, let name = late.member, elections.allSatisfy({ $0.member == name }) else { return nil }
            return Diagnosis(
                .overload, name, "The leader \(name) could not keep up: it sent heartbeats too late\(consequence(of: name)).",
                evidence: about(name, .lateHeartbeats, .slowApplies, .slowFsync) + elections,
                advice: ["Look at the processor of \(name) at that time: other processes, a CPU limit, swapping, or very large requests."])
        }

        var network: Diagnosis? {
            guard let worst = own.of(.slowLinks).max(by: { $0.figure < $1.figure }), own.of(.noAnswer, .unseen).isEmpty else { return nil }
            guard elections.isEmpty || worst.figure >= Diagnosis.electionMicroseconds else { return nil }
            return Diagnosis(
                .slowNetwork, worst.member, "The network between the members was slow: \(worst.text).", evidence: own.of(.slowLinks) + elections,
                advice: ["Look at the links between the members at that time: their load, and lost packets."])
        }

        /// Consensus does not use the time of day, so a wrong clock explains nothing but itself.
        var clock: Diagnosis? {
            guard let clocks = own.of(.clocks).first, own.allSatisfy({ $0.kind == .clocks }) else { return nil }
            return Diagnosis(
                .clock, clocks.member, "\(clocks.text.asSentence) Certificates, tokens and the times in logs depend on them; elections do not.", evidence: [clocks],
                advice: ["Synchronise the clocks (chrony, systemd-timesyncd)."])
        }

        var unknown: Diagnosis {
            let doubt =
                if !own.of(.noAnswer).isEmpty {
                    " The cluster may have been down, or only the recorder's way to it."
                } else if !own.of(.unseen).isEmpty {
                    " The member may have worked, and only the recorder's way to it may have failed."
                } else if !elections.isEmpty {
                    " A short pause of the leader or of its network looks like this, and so does etcdctl move-leader."
                } else { "" }
            return Diagnosis(
                .unknown, nil, "\(incident.main.text.asSentence) The recording does not show why.\(doubt)", evidence: [], advice: ["Read the logs of the members at that time."])
        }
    }
}

extension String {
    /// Adds a full stop. A name at the start keeps its spelling.
    var asSentence: String { (["the ", "a ", "no ", "nothing ", "from "].contains(where: hasPrefix) ? prefix(1).uppercased() + dropFirst() : self) + "." }
}
