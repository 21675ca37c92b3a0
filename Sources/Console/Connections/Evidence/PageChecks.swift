import Base
import QuarterdeckModel

/// The checks that read only the members' `/metrics`.
enum PageChecks {
    /// etcd's own log warns from this share of its open files on.
    private static let descriptorPercent = 80

    /// Each member reports its own connections, so both ends of a link must report it. A learner needs only the leader.
    static func checkLinks(_ sightings: [Sighting], into checks: inout RoundChecks) {
        guard sightings.count > 1 else { return checks.add(.links, .holds, sightings.ids, "there is only one member") }
        let leader = sightings.first { $0.status?.leader == $0.member.id }?.id
        var linked = 0
        for (place, a) in sightings.enumerated() {
            for b in sightings[(place + 1)...] where a.visit != nil && b.visit != nil {
                guard !a.member.isLearner && !b.member.isLearner || a.id == leader || b.id == leader else { continue }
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
                checks.suspect(.links, [a.id, b.id], text, milliseconds: ServiceChecks.patienceMilliseconds)
            }
        }
        for sighting in sightings where sighting.metrics == nil {
            checks.add(.links, .unchecked, [sighting.id], sighting.metricsAbsence)
        }
        guard linked > 0 else { return }
        let text = "both ends report \(linked == 1 ? "the link" : "each of \(linked) links")"
        checks.add(.links, .holds, sightings.ids, text, at: sightings.compactMap(\.metrics?.at).min())
    }

    /// Hashes cover only the keys. A member that has missed a change of users or roles refuses other calls.
    static func checkUsers(_ sightings: [Sighting], into checks: inout RoundChecks) {
        // One that is behind has an older revision for a good reason.
        let current = sightings.filter { $0.visit?.read?.silence == nil && $0.visit?.read?.refusal?.cause != .noLeader }
        let reporting = current.filter { $0.visit?.read != nil && $0.metrics?.reading.authRevision != nil }
        let groups = Dictionary(grouping: reporting) { $0.metrics?.reading.authRevision ?? 0 }.sorted {
            $0.key < $1.key
        }
        guard groups.count > 1 else { return }
        let parts = groups.map { "\($1.subject("has", "have")) revision \($0)" }.joined(separator: ", ")
        // The pages are not from one moment. They count if they stay the same.
        checks.suspect(
            .users, sightings.outliers(groups.map(\.value)), "the members' users and roles differ: \(parts)",
            milliseconds: ServiceChecks.patienceMilliseconds, key: parts)
    }

    static func checkDescriptors(_ sightings: [Sighting], into checks: inout RoundChecks) {
        var shares: [Int] = []
        for sighting in sightings {
            guard let page = sighting.metrics, let (open, limit) = page.reading.descriptors else {
                let reason =
                    sighting.metrics == nil ? sighting.metricsAbsence : "\(sighting.name) does not report its limit"
                checks.add(.descriptors, .unchecked, [sighting.id], reason)
                continue
            }
            shares.append(open * 100 / limit)
            guard open * 100 / limit >= descriptorPercent else { continue }
            let text = "\(sighting.name) has \(Format.count(Int64(open))) of \(Format.count(Int64(limit))) files open"
            checks.add(.descriptors, .fails, [sighting.id], text, at: page.at)
        }
        guard let most = shares.max(), most < descriptorPercent else { return }
        checks.add(.descriptors, .holds, sightings.ids, "open files reach \(most) % of the limit")
    }
}
