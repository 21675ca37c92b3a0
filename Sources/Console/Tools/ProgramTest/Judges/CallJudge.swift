import Base
import QuarterdeckModel
import QuarterdeckMonitoring

/// Compares the calls since a fault with those before it, for each worker and each family of keys.
///
/// The calls are back when none has failed or gone to the bad member for a while, and each kind has its workers and
/// its rate again. Slow answers of working members are the machine's doing, and do not count against the program.
struct CallJudge {
    /// A working member on an overloaded machine may take this long.
    fileprivate static let slowAnswer: Milliseconds = 5_000
    private static let quickAnswer: Milliseconds = 1_000
    /// The share of the failures is taken from this last time.
    private static let shareTime: Milliseconds = 10_000
    /// Above this rate the processor, and not a timer, usually sets the pace.
    private static let busyRate = 30.0

    private let baseline: Baseline
    private let situation: Situation
    private let trace: CallTrace
    /// Also has the last calls before the fault.
    private let calls: [Worker: [CallKind: [TracedCall]]]
    /// The calls since the fault that have failed, or that the bad member has answered.
    private let troubled: [TracedCall]
    /// The end of the last trouble.
    private let calmSince: Milliseconds

    init(_ trace: CallTrace, _ baseline: Baseline, _ situation: Situation) {
        self.trace = trace
        self.baseline = baseline
        self.situation = situation
        let recent = Self.withoutDetours(
            trace.calls(endedSince: situation.since - 2 * baseline.longestPause - 2_000), trace, baseline, situation)
        calls = baseline.sorted(recent, in: trace, at: situation.now)
        troubled = recent.filter { $0.ended >= situation.since && Self.isTrouble($0, baseline, situation) }
        calmSince = max(situation.overAt, troubled.last?.ended ?? 0)
    }

    /// A short process cannot know the bad member. It does right if it is refused at once, and repeats the call on
    /// another member.
    private static func withoutDetours(
        _ calls: ArraySlice<TracedCall>, _ trace: CallTrace, _ baseline: Baseline, _ situation: Situation
    ) -> [TracedCall] {
        guard let bad = situation.bad?.member, !baseline.jobs.isEmpty else { return Array(calls) }
        let elsewhere = Dictionary(grouping: calls.filter { $0.member != bad && $0.hasSucceeded }, by: \.process)
        return calls.filter { call in
            guard call.member == bad, call.failure != nil, call.wait < quickAnswer,
                case .jobs = baseline.worker(of: call.process, in: trace, at: situation.now)
            else { return true }
            let isRepeated = (elsewhere[call.process] ?? []).contains {
                $0.began >= call.ended && $0.method == call.method && $0.subject == call.subject
            }
            let mayRepeat = !trace.hasEnded(call.process) && situation.now - call.ended < quickAnswer
            return !isRepeated && !mayRepeat
        }
    }

    private static func isTrouble(_ call: TracedCall, _ baseline: Baseline, _ situation: Situation) -> Bool {
        guard call.isWork else { return false }
        if call.member == situation.bad?.member { return call.failure != nil || call.began > situation.since }
        guard let failure = call.failure else { return call.isLost }
        let isOwnChoice = failure == TracedCall.givenUp && (call.blocks || call.wait < 100)
        return !isOwnChoice && !baseline.usualFailures.contains(failure)
    }

    private var now: Milliseconds { situation.now }

    var regularCalls: [Standing] { baseline.calls.map(standing) + [rotation] }

    // MARK: Failures

    private var open: [TracedCall] { trace.waiting.values.filter { $0.subject != nil || $0.method == .leaseGrant } }

    /// The oldest call that has waited for longer than any answer takes.
    private func stuck(where isWanted: (TracedCall) -> Bool = { _ in true }) -> Finding? {
        let calls = open.filter { call in
            now - call.began > Self.slowAnswer && (!call.blocks || call.member == situation.bad?.member)
                && isWanted(call)
        }
        guard let call = calls.min(by: { ($0.began, $0.process) < ($1.began, $1.process) }) else { return nil }
        let wait = Format.span(seconds: (now - call.began) / 1_000)
        let seen = "a \(call.operation) has waited for \(situation.name(call.member)) for \(wait)"
        // A program may have left a call behind, and work without it. One that waits for a lock has no other work.
        return Finding(
            isFailure: true, seen: subject(worker(of: call)) + seen, advice: Advice.deadline, isWeak: !call.blocks)
    }

    /// It is unknown while a call is slow or waits for the bad member.
    /// - Parameter isDriveBack: the user's own requests are as before.
    func failures(isDriveBack: Bool) -> Standing {
        let bad = situation.bad?.member
        if let last = troubled.last, last.ended > situation.deadline {
            var finding = share(like: last)
            // The program may hide these failures from its users by trying again.
            if isDriveBack {
                finding.isWeak = true
                finding.seen += ", but --drive works as before"
            }
            return .wrong(finding)
        }
        if var finding = stuck() {
            if finding.isWeak { finding.seen += ", but it may work without that answer" }
            return .wrong(finding)
        }
        return open.contains { $0.member == bad || !$0.blocks && now - $0.began > Self.quickAnswer }
            ? .unknown : .back(calmSince)
    }

    /// `1 of 3 calls still goes to n1, and fails`.
    private func share(like last: TracedCall) -> Finding {
        let worker = worker(of: last)
        let start = max(situation.overAt, now - max(Self.shareTime, 4 * baseline.longestPause))
        let own = troubled.filter { $0.ended >= start && self.worker(of: $0) == worker }
        let kinds = calls[worker] ?? [:]
        let hit = kinds.filter { $0.value.contains { $0.ended >= start && Self.isTrouble($0, baseline, situation) } }
        // Grants and logins have no family of keys.
        let methods = Set(own.filter { $0.subject == nil }.map(\.method))
        let keyless = trace.calls(endedSince: start).filter {
            methods.contains($0.method) && self.worker(of: $0) == worker
        }
        let good = (hit.values.joined() + keyless).count {
            $0.ended >= start && !Self.isTrouble($0, baseline, situation)
        }
        let all = own.count + good
        let ratio = Int((Double(all) / Double(max(1, own.count))).rounded())
        let calls = hit.count == 1 && methods.isEmpty ? hit.keys.first?.text ?? "calls" : "calls"
        let (who, plural) = ratio > 1 ? ("1 of \(Format.count(ratio)) \(calls)", false) : ("its \(calls)", true)
        let fails = plural ? "fail" : "fails"
        let counts =
            "\(Format.count(own.count)) of \(Format.count(all)) in \(Format.span(seconds: (now - start) / 1_000))"
        let failure = last.failure ?? "the answer was lost"
        var finding: Finding
        if last.member == situation.bad?.member {
            let goes = "\(who) still \(plural ? "go" : "goes") to \(situation.name(last.member))"
            finding =
                last.failure == nil
                ? .failure("\(goes), whose data are old (\(counts))", "Use linearizable reads, or ask for a leader.")
                : .failure("\(goes), and \(fails) (\(counts))", Advice.move)
        } else {
            let advice = failure.isAboutLogin ? Advice.logIn : Advice.carryOn
            finding = .failure("\(who) still \(fails) (\(counts): \(failure))", advice)
        }
        finding.seen = subject(worker) + finding.seen
        finding.isWeak = own.count < 2 && last.member != situation.bad?.member
        if finding.isWeak { finding.seen += ", which may be chance" }
        return finding
    }

    /// A client that spreads its calls must have had the chance to meet the bad member, also if it draws lots.
    private var rotation: Standing {
        guard let bad = situation.bad?.member else { return .back(0) }
        for usual in baseline.calls {
            for own in calls.values.compactMap({ $0[usual.kind] }) {
                // Another worker may have made such calls only because of the fault, as probes of its member.
                guard let last = own.last, last.hasSucceeded, last.ended >= calmSince,
                    !usual.hasStopped(after: now - last.ended)
                else { continue }
                let visits = own.count { $0.member == bad && $0.began > situation.since }
                // The few calls from before the fault may all have gone to one member.
                let others = Set(own.map(\.member)).subtracting([bad])
                guard usual.rotates || visits > 1 || others.count > 1 else { continue }
                let needed = situation.sampleSize(atRate: usual.figures.rate, hasRelapsed: visits > 1)
                if own.count(where: { $0.began >= calmSince }) < needed { return .unknown }
            }
        }
        return .back(0)
    }

    // MARK: Regular calls

    private func standing(of usual: Baseline.Calls) -> Standing {
        var standings: [Standing] = []
        var stopped: [(worker: Worker, last: Milliseconds)] = []
        for (worker, kinds) in calls.sorted(by: { $0.key < $1.key }) {
            let answered = (kinds[usual.kind] ?? []).filter { $0.hasSucceeded && $0.member != situation.bad?.member }
            guard let last = kinds[usual.kind]?.last(where: \.hasSucceeded)?.ended else { continue }
            if usual.hasStopped(after: now - max(last, situation.overAt)) {
                stopped.append((worker, last))
            } else if case .process(let process) = worker, trace.hasEnded(process) {
                stopped.append((worker, last))
            } else {
                standings.append(standing(of: usual, by: worker, answered))
            }
        }
        // The role may have moved, so any workers will do.
        let back = standings.compactMap(\.time).sorted()
        if back.count >= usual.workers { return .back(back[usual.workers - 1]) }
        if standings.count >= usual.workers { return standings.first { $0.finding != nil } ?? .unknown }
        guard stopped.isEmpty else { return .wrong(silence(of: usual, by: stopped.max { $0.last < $1.last })) }
        return now - situation.overAt > 3 * usual.longestPause ? .wrong(silence(of: usual, by: nil)) : .unknown
    }

    private func standing(of usual: Baseline.Calls, by worker: Worker, _ answered: [TracedCall]) -> Standing {
        func isSilence(_ pause: Milliseconds) -> Bool { Rhythm.isSilence(pause, usual: usual.longestPause) }
        guard let last = answered.last else { return .unknown }
        let isSlow = usual.longestPause > RecoveryJudge.steadyTime
        if isSlow, situation.isCalm, !isSilence(now - last.ended), troubled.isEmpty { return .back(calmSince) }
        let times = answered.filter { $0.began >= calmSince }.map(\.ended)
        guard let first = times.first else { return .unknown }
        if isSlow { return .back(isSilence(first - calmSince) ? first : calmSince) }
        // It may also fail inside the program, as when a connection is refused. Only its pauses show that.
        let pauses = zip([calmSince] + times, times + [now]).filter { isSilence($1 - $0) }
        let resumed = pauses.last?.1 ?? calmSince
        let isLate = resumed > situation.deadline
        guard isLate || now - resumed >= situation.steadyTime else { return .unknown }
        let start = max(calmSince, now - (isLate ? Self.shareTime : 2 * situation.steadyTime), isLate ? 0 : resumed)
        let figures = CallFigures(span: .milliseconds(now - start), answered: times.count { $0 >= start })
        guard figures.setback(against: expected(usual, by: worker, since: start)) != nil else {
            return figures.answered >= 2 && now - resumed >= situation.steadyTime ? .back(resumed) : .unknown
        }
        let rates =
            "\(StepFigures.text(ofRate: figures.rate)), and were \(StepFigures.text(ofRate: usual.figures.rate))"
        let advice = "A part of its work may have stopped, or may fail before it reaches the cluster."
        return .wrong(.suspicion(subject(worker) + "its \(usual.kind.text) are \(rates)", advice))
    }

    /// The figures from before, less what a slower machine explains.
    private func expected(_ usual: Baseline.Calls, by worker: Worker, since start: Milliseconds) -> CallFigures {
        let waiting = (calls[worker] ?? [:]).values.joined().waitingShare(since: start, at: now)
        var share = min(1, (1 - waiting) / (1 - usual.waitingShare))
        let startsProcesses = baseline.drive != nil || !baseline.jobs.isEmpty
        if startsProcesses || usual.figures.rate > Self.busyRate { share /= 4 }
        var figures = usual.figures
        figures.span = .microseconds(Int64(Double(figures.span.microseconds) / share))
        return figures
    }

    private func silence(of usual: Baseline.Calls, by stopped: (worker: Worker, last: Milliseconds)?) -> Finding {
        let own = troubled.filter { call in stopped.map { $0.worker == worker(of: call) } ?? true }
        if var finding = stuck(where: { worker(of: $0) == stopped?.worker }) {
            finding.seen += ", and its \(usual.kind.text) have stopped"
            finding.isWeak = false
            return finding
        }
        let failed = own.filter { $0.subject.map(baseline.families.family) == usual.kind.family }
        let who = stopped.map { subject($0.worker) } ?? ""
        let pause = Format.span(seconds: (now - max(stopped?.last ?? 0, situation.overAt)) / 1_000)
        let rate = StepFigures.text(ofRate: usual.figures.rate)
        var seen = "\(who)its \(usual.kind.text) stopped: none in \(pause), and \(rate) before"
        if let last = failed.last ?? own.last(where: { $0.subject == nil }) {
            let failure = last.failure ?? "the answer was lost"
            guard last.member != situation.bad?.member else {
                let fate = last.failure.map { "failed (\($0))" } ?? "got old data"
                let member = situation.name(last.member)
                return .failure("\(seen); the last \(last.operation) went to \(member), and \(fate)", Advice.move)
            }
            seen += "; the last \(last.operation) failed (\(failure))"
            return .failure(seen, failure.isAboutLogin ? Advice.logIn : Advice.carryOn)
        }
        // Without an error it may have finished its work, unless a firm rhythm has ended just at the fault.
        let isAtFault = stopped.map { $0.last <= situation.overAt + Self.slowAnswer } ?? false
        let isCertain = isAtFault && !situation.isCalm
        guard usual.beats < 5 else {
            let doubt = seen + ", but it had no error, and may have finished that work"
            return isCertain ? .failure(seen, Advice.carryOn) : .suspicion(doubt, Advice.carryOn)
        }
        var finding = Finding.suspicion(seen, "They may have belonged to its start. Later steps do not expect them.")
        finding.unsureKind = usual.kind
        return finding
    }

    private func worker(of call: TracedCall) -> Worker { baseline.worker(of: call.process, in: trace, at: now) }
    private func subject(_ worker: Worker) -> String { baseline.name(of: worker, in: trace).map { $0 + ": " } ?? "" }
}

extension Baseline.Calls {
    fileprivate func hasStopped(after pause: Milliseconds) -> Bool {
        pause > max(CallJudge.slowAnswer, 3 * longestPause)
    }
}

extension Situation {
    /// The number of good calls or runs in a row that shows that none goes to the bad member. With three members, a
    /// client that draws lots makes 18 of them once in 1,500 times. A slow one gets 12 s, or 18 s if it has gone back
    /// to the bad member before, and at least a call for each member.
    func sampleSize(atRate rate: Double, hasRelapsed: Bool) -> Int {
        min(max(Int((rate * (hasRelapsed ? 18 : 12)).rounded()), names.count), 6 * names.count)
    }
}
