import Base
import QuarterdeckModel
import QuarterdeckMonitoring

/// Finds probes that have succeeded on a member before, and fail now. Evidence that was never there is
/// "not checked". Evidence that has gone shows a change, even of a kind that no other check knows.
struct ResponseChecks: Sendable {
    private var withStatus: Set<MemberID> = []
    private var withPage: Set<MemberID> = []

    mutating func check(_ members: [ProbedMember], _ verdict: ClusterVerdict, into checks: inout RoundChecks) {
        for member in members {
            // A member that the cluster has lost is a problem of its own.
            guard let found = verdict[member.id], !found.isMissing else { continue }
            // Authentication was switched on. The problems then ask for a login.
            guard member.endpointStatus?.response.refusal?.cause != .anonymous else { continue }
            let text: String
            // The user's programs probably wait at a given address too.
            if member.isGiven || withStatus.contains(member.id), let reason = member.silence?.reason {
                text = "\(member.name) does not respond \(found.vantage) (\(reason))"
            } else if withStatus.contains(member.id), let reason = member.endpointStatus?.refusal {
                text = "\(member.name) has stopped reporting its state (\(reason))"
            } else if withPage.contains(member.id), let reason = member.page?.failure {
                text = "\(member.name)'s /metrics cannot be read any more (\(reason))"
            } else {
                continue
            }
            checks.suspectUnlessExcused(.answers, [member.id], text, milliseconds: ServiceChecks.graceMilliseconds)
        }
        withStatus = Set(members.filter { $0.status != nil || withStatus.contains($0.id) }.ids)
        withPage = Set(members.filter { $0.metrics != nil || withPage.contains($0.id) }.ids)
    }
}
