import QuarterdeckModel
import QuarterdeckMonitoring

/// Compares the runs of `--drive` since a fault with those before it. They are back when enough of them in a row have
/// succeeded in their usual time.
struct DriveJudge {
    let before: CallFigures
    let situation: Situation

    func standing(in trace: CallTrace) -> Standing {
        let now = situation.now
        let runs = trace.runs.filter { $0.ended ?? now >= situation.overAt }
        let last = runs.last(where: isBad)
        if let last, last.began > situation.deadline { return .wrong(finding(like: last, among: runs)) }
        let calmSince = last.map { $0.ended ?? now } ?? situation.overAt
        let good = runs.count { $0.began >= calmSince && $0.ended != nil }
        let sample = situation.sampleSize(atRate: before.rate, hasRelapsed: runs.count(where: isBad) > 1)
        let needed = situation.bad != nil ? sample : before.rate < 1 ? 1 : 3
        return good >= needed ? .back(calmSince) : .unknown
    }

    private func isBad(_ run: DriveRun) -> Bool {
        let wait = (run.ended ?? situation.now) - run.began
        let figures = CallFigures(span: .zero, answered: 1, longestWait: .milliseconds(wait))
        // A run that has not ended yet may still fail, which would be the better finding.
        return run.failure != nil || run.ended != nil && figures.setback(against: before) == .waiting
    }

    private func finding(like last: DriveRun, among runs: [DriveRun]) -> Finding {
        let recent = runs.filter { $0.ended != nil }.suffix(12)
        let share = "\(recent.count(where: isBad)) of the last \(recent.count) runs of --drive"
        let advice = situation.bad == nil ? Advice.carryOn : Advice.move
        if let failure = recent.last(where: { $0.failure != nil })?.failure, recent.count(where: isBad) > 1 {
            return .failure("\(share) failed or were slow; one \(failure)", advice)
        }
        let wait = Format.span(milliseconds: (last.ended ?? situation.now) - last.began)
        let usual = Format.span(before.longestWait)
        let seen = last.failure.map { "failed; it \($0)" } ?? "took up to \(wait), and at most \(usual) before"
        return .suspicion("\(share) \(seen)", "A busy machine can cause that: play this step again. " + advice)
    }
}
