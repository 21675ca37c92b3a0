import Base
import Client
import QuarterdeckModel

/// Checks that the log advances. Reads do not show that: heartbeats confirm them, and may pass where entries do not.
///
/// Each commit costs every member an fsync. So the voters take turns, and all are probed only after a failure.
struct CommitChecks: Sendable {
    /// Just below the console's pause between calm rounds.
    private static let intervalMilliseconds: Int64 = 9_000

    private var probed: [(member: ProbedMember, outcome: Outcome<[Alarm]>?)] = []
    private var sentAt: Moment?
    private var turn = 0
    private var failingSince: Moment?

    /// - Parameter serving: the members that have served a read. The others could not commit either.
    mutating func probes(about serving: [ProbedMember], at now: Moment) -> [Probe] {
        let isRecent = sentAt.map { (0..<Self.intervalMilliseconds).contains(now.since($0).milliseconds) } ?? false
        let isDecided = !probed.isEmpty && probed.allSatisfy { $0.outcome != nil }
        if isRecent, isDecided, failingSince == nil, !serving.isEmpty { return [] }
        turn += 1
        let chosen = failingSince != nil || serving.isEmpty ? serving : [serving[turn % serving.count]]
        (probed, sentAt) = (chosen.map { ($0, nil) }, now)
        return chosen.compactMap(\.endpointStatus?.endpoint).map(Probe.commit)
    }

    mutating func take(_ outcome: Outcome<[Alarm]>, from endpoint: Endpoint) {
        for index in probed.indices where probed[index].member.endpointStatus?.endpoint == endpoint {
            probed[index].outcome = outcome
        }
    }

    /// Makes the next round probe again.
    /// - Returns: false if it would have anyway.
    mutating func invalidate() -> Bool { sentAt.take() != nil && failingSince == nil }

    mutating func check(_ members: [ProbedMember], into checks: inout RoundChecks) {
        let failed = probed.filter { $0.outcome?.failure != nil && $0.outcome?.refusal?.isAboutUser != true }
        guard let reason = failed.first?.outcome?.failure else {
            failingSince = nil
            if let member = probed.first(where: { $0.outcome?.value != nil })?.member {
                checks.add(.commits, .holds, [member.id], "\(member.name) committed an entry", at: sentAt)
            } else if let refusal = probed.first?.outcome?.failure {
                checks.add(.commits, .unchecked, [], "this user may not ask for one: \(refusal)")
            } else if members.contains(where: { $0.endpointStatus != nil }) {
                checks.add(.commits, .unchecked, [], "no member could be asked for one")
            }
            return
        }
        let since = failingSince ?? checks.now
        failingSince = since
        let failing = failed.map(\.member)
        let isConfirmed = checks.now.since(since).milliseconds >= ServiceChecks.graceMilliseconds
        let text = "\(failing.subject("serves", "serve")) reads, and cannot commit an entry (\(reason))"
        checks.add(.commits, isConfirmed ? .fails : .open, failing.ids, text)
    }
}
