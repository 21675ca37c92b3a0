import QuarterdeckModel

/// The times in which the members' own counters show that they ran. They distinguish a member's silence from
/// trouble between the recorder and that member.
struct MemberRuns {
    private struct Runs {
        var sameProcess: [TimeRange] = []
        /// It also did work, and missed no heartbeat.
        var working: [TimeRange] = []
        /// It also kept its leader.
        var following: [TimeRange] = []
    }

    /// The readings have times of two clocks.
    private static let slackMilliseconds: Int64 = 200

    private var members: [String: Runs] = [:]

    mutating func add(_ sample: MetricsSample, of member: String) {
        guard let activity = sample.activity, activity[.isRestarted] == 0 else { return }
        let usesProcessor = Int64(activity[.processorMilliseconds]) > sample.spanMilliseconds / 1_000
        // A short time may have neither a write nor a tick of the processor's counter.
        let isActive = sample.proposalsCommitted > 2 || usesProcessor || sample.spanMilliseconds < 2_000
        let hasWorked = isActive && sample.lateHeartbeats == nil && sample.walFsync?.longest?.least ?? 0 < 1_000_000
        members[member, default: Runs()].sameProcess.append(sample.span)
        if hasWorked { members[member]?.working.append(sample.span) }
        if hasWorked, sample.leaderChanges == 0 { members[member]?.following.append(sample.span) }
    }

    /// Replaces the silences that only the recorder has seen.
    func examined(_ findings: [Finding]) -> [Finding] {
        func sets(_ runs: KeyPath<Runs, [TimeRange]>) -> [String: SpanSet] {
            members.mapValues { SpanSet($0[keyPath: runs], slackMilliseconds: Self.slackMilliseconds) }
        }
        let sameProcess = sets(\.sameProcess)
        let working = sets(\.working)
        let following = sets(\.following)
        let lost = SpanSet(findings.of(.noPath).map(\.span), slackMilliseconds: 1_000)
        return findings.flatMap { finding -> [Finding] in
            guard finding.isOver else { return [finding] }
            // The first metrics after a silence may come just before the first poll.
            let span = finding.span.widened(after: -500)
            let member = finding.member ?? ""
            switch finding.kind {
            case .noAnswer where working.values.contains { $0.contains(span) }:
                // The cluster counts as lost some seconds after its last answer.
                let before = finding.span.widened(before: 3_500)
                let from = min(lost.first(overlapping: before)?.lowerBound ?? before.lowerBound, finding.from)
                let text = "no endpoint answered the recorder, while the members continued to work"
                return [finding, Finding(.unreached, nil, from: from, until: finding.until, text)]
            case .unseen where following[member]?.contains(span) == true,
                .down where sameProcess[member]?.contains(finding.span) == true:
                let text = "\(member) did not answer the recorder, but its process continued to run"
                return [Finding(.unreached, member, from: finding.from, until: finding.until, text)]
            default: return [finding]
            }
        }
    }
}
