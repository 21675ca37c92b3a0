import Base
import Client
import QuarterdeckModel

/// Checks that the log advances. Reads do not show that: heartbeats confirm them, and may pass where entries do not.
///
/// Each commit costs every member an fsync. So the voters take turns, and all are asked only after a failure.
struct CommitChecks: Sendable {
    /// Just below the console's pause between calm rounds.
    private static let periodMilliseconds: Int64 = 9_000

    private var asked: [(member: Sighting, outcome: Outcome<[Alarm]>?)] = []
    private var askedAt: Moment?
    private var turn = 0
    private var failingSince: Moment?

    /// - Parameter serving: the members that have served a read. The others could not commit either.
    mutating func questions(about serving: [Sighting], at now: Moment) -> [Question] {
        let isRecent = askedAt.map { (0..<Self.periodMilliseconds).contains(now - $0) } ?? false
        let isDecided = !asked.isEmpty && asked.allSatisfy { $0.outcome != nil }
        if isRecent, isDecided, failingSince == nil, !serving.isEmpty { return [] }
        turn += 1
        let chosen = failingSince != nil || serving.isEmpty ? serving : [serving[turn % serving.count]]
        (asked, askedAt) = (chosen.map { ($0, nil) }, now)
        return chosen.compactMap(\.visit?.endpoint).map(Question.commit)
    }

    mutating func take(_ outcome: Outcome<[Alarm]>, from endpoint: Endpoint) {
        for place in asked.indices where asked[place].member.visit?.endpoint == endpoint {
            asked[place].outcome = outcome
        }
    }

    /// The next round asks again.
    /// - Returns: false if it would have anyway.
    mutating func doubt() -> Bool { askedAt.take() != nil && failingSince == nil }

    mutating func check(_ sightings: [Sighting], into checks: inout RoundChecks) {
        let failed = asked.filter { $0.outcome?.failure != nil && $0.outcome?.refusal?.isAboutUser != true }
        guard let reason = failed.first?.outcome?.failure else {
            failingSince = nil
            if let member = asked.first(where: { $0.outcome?.value != nil })?.member {
                checks.add(.commits, .holds, [member.id], "\(member.name) committed an entry", at: askedAt)
            } else if let refusal = asked.first?.outcome?.failure {
                checks.add(.commits, .unchecked, [], "this user may not ask for one: \(refusal)")
            } else if sightings.contains(where: { $0.visit != nil }) {
                checks.add(.commits, .unchecked, [], "no member could be asked for one")
            }
            return
        }
        let since = failingSince ?? checks.now
        failingSince = since
        let members = failed.map(\.member)
        let isConfirmed = checks.now - since >= ServiceChecks.patienceMilliseconds
        let text = "\(members.subject("serves", "serve")) reads, and cannot commit an entry (\(reason))"
        checks.add(.commits, isConfirmed ? .fails : .open, members.ids, text)
    }
}
