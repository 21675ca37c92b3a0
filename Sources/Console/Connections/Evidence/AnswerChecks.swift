import Base
import QuarterdeckModel

/// Finds questions that a member has answered before, and does not answer now. Evidence that was never there is
/// "not checked". Evidence that has gone shows a change, even of a kind that no other check knows.
struct AnswerChecks: Sendable {
    private var withStatus: Set<MemberID> = []
    private var withPage: Set<MemberID> = []

    mutating func check(_ sightings: [Sighting], _ verdict: ClusterVerdict, into checks: inout RoundChecks) {
        for sighting in sightings {
            // A member that the cluster has lost is a problem of its own.
            guard verdict[sighting.id]?.works == true else { continue }
            // Authentication was switched on. The problems then ask for a login.
            guard sighting.visit?.answer.refusal?.cause != .anonymous else { continue }
            let text: String
            if withStatus.contains(sighting.id), let reason = sighting.silence?.reason ?? sighting.visit?.refusal {
                text = "\(sighting.name) has stopped answering this machine (\(reason))"
            } else if withPage.contains(sighting.id), let reason = sighting.page?.failure {
                text = "\(sighting.name)'s /metrics cannot be read any more (\(reason))"
            } else {
                continue
            }
            checks.suspectUnlessExcused(.answers, [sighting.id], text, milliseconds: ServiceChecks.patienceMilliseconds)
        }
        withStatus = Set(sightings.filter { $0.status != nil || withStatus.contains($0.id) }.ids)
        withPage = Set(sightings.filter { $0.metrics != nil || withPage.contains($0.id) }.ids)
    }
}
