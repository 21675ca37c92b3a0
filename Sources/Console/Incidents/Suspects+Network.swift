import QuarterdeckModel

/// Links between the members, and hand-overs.
extension Evidence {
    /// A member without a leader for less time may only have missed a few heartbeats.
    static let shortestCutMilliseconds: Int64 = 3_500

    /// Whether its reads waited for many seconds in which it had a leader. Behind a cut it soon has none.
    private func hearsLeaderAndWaits(_ member: String, during span: TimeRange) -> Bool {
        findings(.slowReads, of: member, during: span).contains { wait in
            let alone = findings(.cutOff, .noLeader, of: member, during: wait.span)
            let milliseconds = SpanSet(alone.map { $0.span.clamped(to: wait.span) }).spans.reduce(0) {
                $0 + $1.milliseconds
            }
            let rest = wait.span.milliseconds - milliseconds
            return rest >= (alone.isEmpty ? 4_000 : max(6_000, milliseconds))
        }
    }

    /// Whether data still reached a member that seemed cut off.
    private func isLeaky(_ cut: Finding) -> Bool {
        let name = cut.member ?? ""
        return lateAnswers(through: name, during: cut.span.widened(after: -1_500)).count >= 2
            || hearsLeaderAndWaits(name, during: cut.span)
            // A member behind a cut misses its leader within two election timeouts.
            || findings(.slowReads, of: name, during: cut.from...cut.from).contains { cut.from.since($0.from) >= .milliseconds(4_500) }
    }

    /// The reads that a member has answered late. Behind a cut, a member answers none.
    private func lateAnswers(through member: String, during span: TimeRange) -> [TimedRead] {
        (reads[member] ?? []).filter { $0.isAnswered && SpanSet([span]).contains($0.span) }
    }

    /// Whether the process of this member, or of the one that it followed, was slow by itself.
    private func hasSlowProcess(_ member: String, during span: TimeRange) -> Bool {
        spells.contains { spell in
            spell.isOfProcess && 2 * spell.span.clamped(to: span).milliseconds >= span.milliseconds
                && (spell.member == member || spell.member == leader(before: span.upperBound))
        }
    }

    var cuts: [Suspect] {
        // The return of a member can make the others lose their leader for a moment, so the longest cut is first.
        findings.of(.cutOff).sorted { $0.span.milliseconds > $1.span.milliseconds }.compactMap { cut in
            guard let name = cut.member, !hasSlowProcess(name, during: cut.span) else { return nil }
            // It notices the loss of its leader only after an election timeout or two.
            let waits = findings(.slowReads, .stalledReads, of: name, during: cut.span).map(\.span)
            let span = cut.span.widened(before: 4_000).clamped(
                to: waits.reduce(cut.span.widened(before: 2_000)) { $0.joined(with: $1) })
            let fact = "\(name) was isolated from the other members \(span.length(isOver: cut.isOver))"
            var suspect = Suspect(.linkCut, name, during: span, fact)
            suspect.details = ["It still answered the recorder, so its process ran."]
            suspect.evidence = [cut] + findings(.slowReads, .stalledReads, of: name, during: cut.span)
            suspect.advice = [
                "Look at the network between \(name) and the others: firewall rules for the peer port, routes, "
                    + "and the peer certificates."
            ]
            let links = [Attribution(.linkCut, name), Attribution(.slowNetwork)]
            if isLeaky(cut) {
                suspect.fact = "\(name) lost its leader for a time"
                suspect.question = OpenQuestion(candidates: links.reversed(), measurement: Self.ping(name))
            } else if cut.span.milliseconds < Self.shortestCutMilliseconds, cut.isOver {
                suspect.fact = "\(name) lost its leader for a moment"
                suspect.question = OpenQuestion(candidates: links, measurement: Self.ping(name))
            }
            if hasLed(name, during: span) { suspect.reach = .untilElection }
            return suspect
        }
    }

    private static func ping(_ member: String) -> String {
        "ping between \(member) and its peers, with the lost packets"
    }

    /// Whether a round trip was slow in the midst of the harm. After a cut, the first ones are slow, too.
    private func hasSlowTrip(during span: TimeRange) -> Bool {
        let waits = SpanSet(findings.of(.slowReads).map { $0.span.widened(after: -2_000) })
        return samples(during: span).contains { sample in
            let end = sample.span.upperBound
            return sample.metrics.peerRoundTrip?.count(atLeastMicroseconds: 200_000) ?? 0 > 0
                && waits.overlaps(end...end)
        }
    }

    var slowNetworks: [Suspect] {
        let slow = findings.of(.slowLinks)
        return SpanSet(slow.map { $0.span.widened(before: 5_000, after: 5_000) }).spans.compactMap { span in
            let own = slow.filter { $0.touches(span) }
            // A round trip ends in a process, and takes as long as that does.
            let isProcessSlow = members.contains { member in
                own.contains { busyPercent(of: member.name, during: $0.span) != nil }
            }
            let isCut = findings.of(.cutOff).contains { cut in
                cut.touches(span) && cut.span.milliseconds >= Self.shortestCutMilliseconds && !isLeaky(cut)
            }
            guard let worst = own.max(by: { $0.figure < $1.figure }), hasSlowTrip(during: span), !isProcessSlow, !isCut,
                !spells.contains(where: { spell in
                    spell.kind != .slowPath && spell.span.milliseconds >= 2_500
                        && own.contains { $0.touches(spell.span) }
                }),
                members.allSatisfy({ isTimed($0.name, during: worst.span) })
            else { return nil }
            let fact = "The network between the members was slow: \(worst.text)"
            var suspect = Suspect(.slowNetwork, nil, during: span, fact)
            let strained = members.first { member in own.contains { isStrained(member.name, during: $0.span) } }
            if let strained {
                suspect.fact = String(worst.text.asSentence.dropLast())
                suspect.question = OpenQuestion(
                    candidates: [Attribution(.slowNetwork), Attribution(.overload, strained.name)],
                    measurement: Self.ping(strained.name))
            } else {
                suspect.details = ["The members answered requests that need no peer at once."]
            }
            suspect.evidence = own
            suspect.advice = ["Look at the links between the members at that time: their load, and lost packets."]
            suspect.reach = .cluster
            suspect.isProven = false
            return suspect
        }
    }

    /// The causes that the elections' own records name.
    var electionCauses: [Suspect] {
        findings.of(.election).compactMap { finding in
            let span = finding.span.widened(before: 3_000, after: 1_000)
            let election = election(finding)
            let handOver = findings.of(.transfer).first { $0.touches(span) && election?.record.isHandOver != false }
            let named = election.flatMap(Cause.init(of:))
            guard let cause = named ?? handOver.map({ _ in .transfer }) else { return nil }
            let fact = cause == .transfer ? "The leadership was handed over on purpose" : election?.causeText
            var suspect = Suspect(cause, finding.member, during: span, fact ?? "")
            suspect.evidence = [handOver].compactMap(\.self)
            suspect.advice = [cause == .processEnded ? "Read the last lines of its log." : "Nothing, if it was planned."]
            suspect.reach = .untilElection
            return suspect
        }
    }

    /// The candidates for harm that left no other trace.
    func question(about harm: [Finding], during span: TimeRange) -> OpenQuestion? {
        if !harm.of(.noAnswer).isEmpty || harm.allSatisfy({ $0.kind == .unseen || $0.isCountOfFailures }) {
            return nil
        }
        let election = harm.of(.election).first
        if let election, isWithoutDelay(election) {
            return OpenQuestion(
                candidates: [Attribution(.transfer, election.member), Attribution(.linkCut, election.member)],
                measurement: "the log of \(election.member ?? "the leader"), which names a hand-over")
        }
        let affected = Set(harm.of(.slowReads, .stalledReads, .slowCalls, .cutOff).compactMap(\.member))
        guard let name = election?.member ?? (affected.count == 1 ? affected.first : leader(before: span.lowerBound))
        else { return nil }
        let cut = Attribution(.linkCut, name)
        guard isTimed(name, during: span) else {
            return OpenQuestion(
                candidates: [Attribution(.memberSilent, name), cut, Attribution(.transfer, name)],
                measurement: "the log of \(name), which has a hole after a pause")
        }
        if harm.of(.slowReads, .election, .cutOff).isEmpty {
            // Reads need the links and the processes, so only the disks are left.
            return OpenQuestion(
                candidates: [Attribution(.slowDisk, name), Attribution(.overload, name)],
                measurement: "the disk's own latency on the machine of \(name) (iostat)")
        }
        let isSlow = affected.contains { member in
            lateAnswers(through: member, during: span.widened(before: 2_000, after: 2_000)).count >= 3
                || hearsLeaderAndWaits(member, during: span)
        }
        let links = isSlow ? [Attribution(.slowNetwork), cut] : [cut, Attribution(.slowNetwork)]
        return OpenQuestion(candidates: links, measurement: Self.ping(name))
    }
}
