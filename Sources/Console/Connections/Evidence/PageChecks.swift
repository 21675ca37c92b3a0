import Base
import QuarterdeckModel
import QuarterdeckMonitoring

/// The checks that read only the members' `/metrics`.
enum PageChecks {
    /// Each member reports its own connections, so both ends of a link must report it. A learner needs only the leader.
    static func checkLinks(_ members: [ProbedMember], into checks: inout RoundChecks) {
        guard members.count > 1 else { return checks.add(.links, .holds, members.ids, "there is only one member") }
        let leader = members.first { $0.status?.leader == $0.known.id }?.id
        var linked = 0
        for (index, a) in members.enumerated() {
            for b in members[(index + 1)...] where a.endpointStatus != nil && b.endpointStatus != nil {
                guard !a.known.isLearner && !b.known.isLearner || a.id == leader || b.id == leader else { continue }
                // etcd has no series for a peer that it has never reached.
                let reports = [(a, b), (b, a)].map {
                    $0.metrics.map(\.reading.connectedPeers)?[$1.id] ?? ($0.metrics == nil)
                }
                guard reports.contains(false) else {
                    linked += a.metrics != nil && b.metrics != nil ? 1 : 0
                    continue
                }
                let (reporter, peer) = reports[0] ? (b, a) : (a, b)
                let text =
                    reports.contains(true)
                    ? "\(reporter.name) has no connection to \(peer.name)"
                    : "\(a.name) and \(b.name) have no connection to each other"
                checks.suspect(.links, [a.id, b.id], text, milliseconds: ServiceChecks.graceMilliseconds)
            }
        }
        for member in members where member.metrics == nil {
            checks.add(.links, .unchecked, [member.id], member.metricsAbsence)
        }
        guard linked > 0 else { return }
        let text = "both ends report \(linked == 1 ? "the link" : "each of \(linked) links")"
        checks.add(.links, .holds, members.ids, text, at: members.compactMap(\.metrics?.at).min())
    }

    /// Hashes cover only the keys. A member that has missed a change of users or roles refuses other calls.
    static func checkUsers(_ members: [ProbedMember], into checks: inout RoundChecks) {
        // One that is behind has an older revision for a good reason.
        let current = members.filter {
            $0.endpointStatus?.read?.silence == nil && $0.endpointStatus?.read?.refusal?.cause != .noLeader
        }
        let reporting = current.filter { $0.endpointStatus?.read != nil && $0.metrics?.reading.authRevision != nil }
        let groups = Dictionary(grouping: reporting) { $0.metrics?.reading.authRevision ?? 0 }.sorted {
            $0.key < $1.key
        }
        guard groups.count > 1 else { return }
        let parts = groups.map { "\($1.subject("has", "have")) revision \($0)" }.joined(separator: ", ")
        // The pages are not from one moment. They count if they stay the same.
        checks.suspect(
            .users, members.outliers(groups.map(\.value)), "the members' users and roles differ: \(parts)",
            milliseconds: ServiceChecks.graceMilliseconds, key: parts)
    }

    static func checkDescriptors(_ members: [ProbedMember], into checks: inout RoundChecks) {
        var shares: [Int] = []
        for member in members {
            guard let (open, limit) = member.metrics?.reading.descriptors ?? member.descriptors else {
                let reason =
                    member.metrics == nil ? member.metricsAbsence : "\(member.name) does not report its limit"
                checks.add(.descriptors, .unchecked, [member.id], reason)
                continue
            }
            shares.append(open * 100 / limit)
            guard open * 100 / limit >= Thresholds.descriptorPercent else { continue }
            let text = "\(member.name) has \(Format.count(Int64(open))) of \(Format.count(Int64(limit))) files open"
            checks.add(.descriptors, .fails, [member.id], text, at: member.metrics?.at)
        }
        guard let most = shares.max(), most < Thresholds.descriptorPercent else { return }
        checks.add(.descriptors, .holds, members.ids, "open files reach \(most) % of the limit")
    }
}
