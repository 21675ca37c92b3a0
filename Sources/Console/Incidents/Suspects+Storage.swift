import QuarterdeckModel
import QuarterdeckMonitoring

/// Alarms, slow disks, and the maintenance of the database.
extension Evidence {
    static let spaceAdvice = "quarterdeck report --space shows which keys fill the database."

    var alarms: [Suspect] {
        findings.of(.corrupt, .noSpace).map { alarm in
            // The recorder reads the alarms after the members have begun to refuse.
            let span = alarm.span.widened(before: 3_000)
            var suspect: Suspect
            if alarm.kind == .corrupt {
                suspect = Suspect(.corruption, alarm.member, during: span, String(alarm.text.asSentence.dropLast()))
                suspect.details = ["The cluster refused every write."]
                suspect.advice = [
                    "Compare the members with etcdctl endpoint hashkv --cluster, and replace the one that differs.",
                    "If all have the same hash, disarm the alarm.",
                ]
            } else {
                let fact =
                    "The database of \(alarm.member ?? "a member") reached the quota, so the cluster refused every put"
                suspect = Suspect(.quota, alarm.member, during: span, fact)
                suspect.advice = [
                    "Compact, defragment each member, then disarm the alarm. "
                        + "Members (6) in the console does these steps.",
                    Self.spaceAdvice,
                ]
            }
            suspect.reach = .untilElection
            suspect.evidence = findings.of(.nearlyFull) + [alarm]
            return suspect
        }
    }

    /// Slow fsyncs that no slow process explains.
    var slowDisks: [Suspect] {
        let stalls = findings.of(.slowFsync, .slowWrites).filter(\.isHarm)
        return members.map(\.name).flatMap { name in
            let own = stalls.filter { $0.member == name }
            return SpanSet(own.map(\.span), slackMilliseconds: 3_000).spans.compactMap { span in
                slowDisk(of: name, own.filter { $0.touches(span) }, during: span)
            }
        }
    }

    /// etcd commits its database beside its log, and a defragmentation delays only these commits.
    var slowCommits: [Suspect] {
        findings.of(.slowCommit).filter { $0.figure >= Finding.stallMicroseconds }.compactMap { commit in
            var suspect = commit.member.flatMap { slowDisk(of: $0, [commit], during: commit.span) }
            suspect?.isProven = false
            // A commit also takes long if it has much to write.
            suspect?.fact = String(commit.text.asSentence.dropLast())
            suspect?.details = []
            suspect?.question = OpenQuestion(
                candidates: [Attribution(.slowDisk, commit.member), Attribution(.overload, commit.member)],
                measurement: "the disk's own latency on that machine (iostat)")
            return suspect
        }
    }

    private func slowDisk(of name: String, _ stalls: [Finding], during whole: TimeRange) -> Suspect? {
        guard let worst = stalls.max(by: { $0.figure < $1.figure }) else { return nil }
        let rule = DiskRule()
        func isSlow(_ length: TimeSpan, isRepeated: Bool, during span: TimeRange) -> Bool {
            let own = spells.filter { $0.member == name && $0.span.overlaps(span.widened(before: 1_000)) }
            let process = ProcessEvidence(stall: own.map { .milliseconds($0.longestMilliseconds) }.max())
            // A ping cannot show a longer stall than its timeout.
            let shown = min(length.truncated(to: .milliseconds(1)), .milliseconds(TimedRead.limitMilliseconds))
            return rule.verdict(on: isRepeated ? .repeated(shown) : .stall(shown), process) != .notSlow
        }
        let measured = samples(of: name, during: whole).compactMap { sample -> (span: TimeRange, isSlow: Bool)? in
            let histogram = worst.kind == .slowCommit ? sample.metrics.backendCommit : sample.metrics.walFsync
            let longest = TimeSpan.microseconds(Int64(histogram?.longest?.least ?? 0))
            let isRepeated = histogram?.sustainedMilliseconds != nil
            guard longest >= DiskRule.stall || isRepeated else { return nil }
            // An fsync is counted at its end.
            let span = sample.span.widened(before: longest.milliseconds)
            return (span, isSlow(longest, isRepeated: isRepeated, during: sample.span))
        }
        let longest = TimeSpan.microseconds(worst.figure)
        let slow = measured.filter(\.isSlow).map(\.span)
        guard !slow.isEmpty || measured.isEmpty && isSlow(longest, isRepeated: worst.kind == .slowWrites, during: whole)
        else { return nil }
        let span = slow.reduce(slow.first ?? whole) { $0.joined(with: $1) }
        var suspect = Suspect(.slowDisk, name, during: span, "The disk of \(name) was slow: \(worst.text)")
        suspect.evidence = stalls + findings(.slowCommit, .lateHeartbeats, .transfer, of: name, during: span)
        suspect.advice = [
            "Find out what else used the disk of \(name) at that time: a backup, a volume snapshot, a neighbour.",
            "Give etcd a fast disk of its own.",
        ]
        let count = samples(of: name, during: span).reduce(0) {
            $0 + ($1.metrics.walFsync?.count(atLeastMicroseconds: 256_000) ?? 0)
        }
        let delay: DiskRule.Delay = count > 2 ? .repeated(longest) : .stall(longest)
        let process = ProcessEvidence(isProbed: isTimed(name, during: span), isStrained: isStrained(name, during: span))
        // The delay is large enough to be a cause, whichever part has caused it.
        suspect.isProven = rule.verdict(on: delay, .responsive) == .disk
        if rule.verdict(on: delay, process) == .disk {
            suspect.details = ["Its process was not starved: it answered requests that touch no disk at once."]
        } else {
            suspect.fact = String(worst.text.asSentence.dropLast())
            suspect.question = OpenQuestion(
                candidates: [
                    Attribution(.slowDisk, name), Attribution(.overload, name), Attribution(.memberSilent, name),
                ],
                measurement: "the disk's own latency on the machine of \(name) (iostat)")
        }
        if hasLed(name, during: span) { suspect.reach = .cluster }
        return suspect
    }

    var defragmentations: [Suspect] {
        findings.of(.defragmentation).filter { $0.figure >= Finding.stallMicroseconds }.compactMap { work in
            guard let name = work.member, members.contains(where: { $0.name == name }) else { return nil }
            let length = Format.span(milliseconds: work.figure / 1_000)
            var suspect = Suspect(
                .defragmentation, name, during: work.span, "\(name) defragmented its database for \(length)")
            if !isOwnEngine { suspect.details = ["etcd serves no request of that member during it."] }
            suspect.evidence = [work]
            suspect.advice = ["Defragment one member at a time, the leader last, and move its clients away first."]
            if hasLed(name, during: work.span) { suspect.reach = .cluster }
            return suspect
        }
    }

    var snapshots: [Suspect] {
        findings.of(.snapshot).compactMap { snapshot in
            guard let name = snapshot.member, members.contains(where: { $0.name == name }) else { return nil }
            let fact = "\(name) was too far behind for the leader's log, and had to wait for a snapshot"
            var suspect = Suspect(.snapshots, name, during: snapshot.span.widened(before: 3_000), fact)
            suspect.evidence = [snapshot]
            suspect.advice = ["Find out why \(name) fell behind.\(adviceForLongerLog)"]
            return suspect
        }
    }

    /// Before 3.6, etcd cuts its log only at each snapshot. Our own followers catch up from the log on disk.
    private var adviceForLongerLog: String {
        guard !isOwnEngine, let release = members.compactMap(\.version).map({ Release($0) }).max() else { return "" }
        let flag: String = release.minor < Release("3.6") ? "--snapshot-count" : "--snapshot-catchup-entries"
        return " A higher \(flag) keeps more of the log."
    }

    /// A compaction that is quick explains nothing.
    var compactions: [Suspect] {
        let long = samples.filter { $0[.compactionMilliseconds] >= 1_000 }
        let spans = long.map { $0.span.widened(before: Int64($0[.compactionMilliseconds])) }
        let many = findings.of(.compaction).filter(\.isWarning).map { $0.span.widened(before: 5_000) }
        return SpanSet(spans + many).spans.map { span in
            let runs = findings.of(.compaction).filter { $0.touches(span.widened(after: 5_000)) }
            let fact = runs.max { $0.figure < $1.figure }?.text ?? "the history was compacted"
            var suspect = Suspect(.compaction, nil, during: span, String(fact.asSentence.dropLast()))
            suspect.details = ["Requests were slow at the same time."]
            suspect.evidence = runs
            suspect.advice = Self.compactionAdvice(isFrequent: runs.contains(where: \.isWarning))
            suspect.reach = .untilElection
            suspect.isProven = false
            if !runs.contains(where: \.isWarning) {
                // A compaction runs in the background, and takes longer when anything else slows its member.
                suspect.question = OpenQuestion(
                    candidates: [Attribution(.compaction), Attribution(.overload)],
                    measurement: "whether the next compaction delays requests again")
            }
            return suspect
        }
    }

    static func compactionAdvice(isFrequent: Bool) -> [String] {
        [
            "Find out who compacts: --auto-compaction-retention, the Kubernetes API server, or a job.",
            isFrequent
                ? "Compact less often: each compaction walks all keys, and ends the watches that are behind."
                : "Compact more often, so that each run has less to delete.",
        ]
    }
}
