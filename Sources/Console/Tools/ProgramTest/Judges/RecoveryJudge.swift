import Base
import QuarterdeckModel

/// Decides whether a program is back at its baseline after a fault, and has stayed there.
struct RecoveryJudge: Codable {
    enum Verdict: Equatable {
        /// With the time since which all is as before.
        case recovered(Milliseconds)
        /// It works since this time, and the finding is a doubt.
        case doubtful(Milliseconds, Finding)
        case notRecovered(Finding)
    }

    /// A program must stay recovered for this long. It may end just after its first success.
    static let steadyTime: Milliseconds = 3_000

    let baseline: Baseline
    let situation: Situation

    /// The keys in `Tests/Fixtures/Traces`.
    private enum CodingKeys: String, CodingKey {
        case baseline = "habits"
        case situation
    }

    /// nil: it is too early to tell.
    func verdict(in trace: CallTrace) -> Verdict? {
        let now = situation.now
        let drive = baseline.drive.map { DriveJudge(before: $0, situation: situation).standing(in: trace) }
        let calls = CallJudge(trace, baseline, situation)
        let failures = calls.failures(isDriveBack: drive?.time != nil)
        let role = RoleJudge(baseline: baseline, situation: situation).standing(in: trace)
        let leases = LeaseJudge(trace, baseline, situation).standings
        let all = [role] + watchStandings(trace) + leases + [failures] + calls.regularCalls + [drive ?? .back(0)]
        let findings = all.compactMap(\.finding)
        if let first = findings.first(where: { $0.isFailure && !$0.isWeak }) ?? findings.first(where: \.isFailure) {
            // The next run of the drive, or the end of an open call, may turn a suspicion into a failure.
            let awaitsEvidence = first.isWeak && (drive == .unknown || failures == .unknown) && now <= limit
            return now > situation.deadline && !awaitsEvidence
                ? .notRecovered(end(in: trace) ?? advising(first, trace)) : nil
        }
        guard !all.contains(.unknown) else {
            let seen = "it made too few calls in \(situation.elapsed) to show that it is back"
            return now > limit ? .notRecovered(.suspicion(seen, "Give it more work, with --drive.")) : nil
        }
        let backAt = max(situation.overAt, all.compactMap(\.time).max() ?? 0)
        guard now - backAt >= situation.steadyTime, now >= situation.holdsUntil else {
            let seen = "its watches or leases still end and begin again after \(situation.elapsed)"
            return now > limit ? .notRecovered(.suspicion(seen, nil)) : nil
        }
        return findings.first.map { .doubtful(backAt, $0) } ?? .recovered(backAt)
    }

    /// A client that has a single endpoint, or that rejects the restored cluster, needs that advice before any other.
    private func advising(_ finding: Finding, _ trace: CallTrace) -> Finding {
        var finding = finding
        if let bad = situation.bad?.member, finding.advice != Advice.requireLeader,
            trace.calls.allSatisfy({ $0.member == bad }), trace.watches.allSatisfy({ $0.member == bad })
        {
            finding.advice = "It has called only \(situation.name(bad)). " + Advice.keepAlive
        } else if situation.isRestored, finding.advice != Advice.restore {
            let answered = trace.calls(endedSince: max(situation.overAt, situation.now - 10_000)).filter(\.hasSucceeded)
            if !answered.isEmpty, !answered.contains(where: \.isWork) { finding.advice = Advice.lowerTerm }
        }
        return finding
    }

    /// A program that is back at the deadline has until this time to show it.
    private var limit: Milliseconds {
        let slowest = max(baseline.longestPause, baseline.drive?.longestWait.milliseconds ?? 0)
        return situation.deadline + max(20_000, Milliseconds(situation.names.count + 1) * slowest)
    }

    /// The baseline with the processes, ranges and leases that stand for it now.
    func followed(in trace: CallTrace) -> Baseline {
        var result = baseline
        result.watches = zip(baseline.watches, watchSuccessors(trace)).map { old, new in
            Baseline.Watch(process: (new ?? old).process, range: (new ?? old).range, isForLock: old.isForLock)
        }
        let successors = LeaseJudge(trace, baseline, situation).successors
        result.registrations = zip(baseline.registrations, successors).map { $1 ?? $0 }.uniqued {
            Pair($0.lease, $0.key)
        }
        result.noteResidents(in: trace, at: situation.now)
        return result
    }

    /// A process that has ended, and that no other has replaced, explains the activity that is missing.
    private func end(in trace: CallTrace) -> Finding? {
        let ended = baseline.residents.filter(trace.hasEnded)
        let new = trace.running.subtracting(baseline.residents).count {
            baseline.worker(of: $0, in: trace, at: situation.now) == .process($0)
        }
        guard let process = ended.min(), ended.count > new else { return nil }
        let advice = "If a supervisor starts it again, run it in a loop: while :; do ./replica; done"
        return Finding(isFailure: true, seen: "\(trace.name(of: .process(process))) ended", advice: advice, isEnd: true)
    }

    // MARK: Watches

    func areWatchesOpen(in trace: CallTrace) -> Bool { !watchSuccessors(trace).contains(nil) }

    private func watchSuccessors(_ trace: CallTrace) -> [Baseline.Watch?] {
        let working = trace.watches.filter { $0.works(in: situation) }.map {
            Baseline.Watch(process: $0.process, range: $0.range)
        }
        let stranded = trace.watches.filter { $0.endedAt == nil && $0.member == situation.bad?.member }
        return baseline.watches.successors(
            among: working.uniqued(by: \.self),
            by: [
                { $0.process == $1.process && $0.range == $1.range },
                // It has moved with a role, or it waits for the next key of the same kind.
                { old, new in
                    old.range.start.pattern == new.range.start.pattern && old.range.isSingle == new.range.isSingle
                        && !stranded.contains { $0.process == old.process && $0.range == old.range }
                },
                { _, _ in situation.isNewLife },
            ])
    }

    private func watchStandings(_ trace: CallTrace) -> [Standing] {
        var judges: [ProcessID: WatchJudge] = [:]
        var standings = zip(baseline.watches, watchSuccessors(trace)).map { watch, successor -> Standing in
            if situation.isNewLife {
                let seen = "it did not watch \(watch.range.text) in \(situation.elapsed)"
                return successor == nil ? .wrong(.failure(seen, Advice.carryOn)) : .back(0)
            }
            // Short processes may read for it, and a connection of an unknown process may be its own.
            let isReplaced = trace.hasEnded(watch.process)
            let judge =
                judges[watch.process]
                ?? WatchJudge(trace, situation) { process in
                    [watch.process, 0].contains(process)
                        || !baseline.residents.contains(process) && (isReplaced || trace.hasEnded(process))
                }
            judges[watch.process] = judge
            if let successor {
                let isSame =
                    successor.process == watch.process || isReplaced && !baseline.residents.contains(successor.process)
                // The gaps of a fault are judged once, with the reads since that fault.
                if watch.isForLock || situation.isCalm || !isSame || successor.range != watch.range {
                    return .back(judge.steadySince(watch.range))
                }
            }
            let other = Finding.failure("nothing watched \(watch.range.text) again", Advice.resume)
            guard var finding = judge.finding(for: watch.range) ?? (successor == nil ? other : nil) else {
                return .back(judge.steadySince(watch.range))
            }
            if let name = baseline.name(of: .process(watch.process), in: trace) {
                finding.seen = "\(name): \(finding.seen)"
            }
            return .wrong(finding)
        }
        let failed = standings.indices.filter { standings[$0].finding?.isFailure == true }
        if failed.count > 1, var first = standings[failed[0]].finding {
            let noun = failed.count == 2 ? "watch" : "watches"
            first.seen += "; \(Format.count(failed.count - 1)) more \(noun) did not recover either"
            standings[failed[0]] = .wrong(first)
        }
        return standings
    }
}

extension Situation {
    var steadyTime: Milliseconds { isCalm ? 2_000 : RecoveryJudge.steadyTime }
}
