import Base
import Client
import QuarterdeckModel

/// Checks that each voter serves reads, that each member keeps up, and that the members are linked.
struct ServiceChecks: Sendable {
    /// Longer than an election, and than the time that a restarted member needs to connect.
    private static let patienceMilliseconds: Int64 = 2_000
    /// etcd keeps this many entries for a member that is behind. After that it has to send a snapshot.
    private static let keptEntries: UInt64 = 5_000

    /// The highest commit index of the last round.
    private var lastCommit: UInt64?

    mutating func check(_ sightings: [Sighting], into checks: inout RoundChecks) {
        checkReads(sightings.filter { !$0.member.isLearner }, into: &checks)
        checkProgress(sightings, into: &checks)
        checkLinks(sightings, into: &checks)
    }

    private func checkReads(_ voters: [Sighting], into checks: inout RoundChecks) {
        for voter in voters where !voter.hasServed {
            guard case .failed(let reason)? = voter.visit?.read else {
                checks.add(.reads, .unchecked, [voter.id], voter.absence)
                continue
            }
            let text = "\(voter.name) does not serve linearizable reads (\(reason))"
            checks.suspectUnlessExcused(.reads, [voter.id], text, milliseconds: Self.patienceMilliseconds)
        }
        let serving = voters.filter(\.hasServed)
        if !serving.isEmpty { checks.add(.reads, .holds, serving.ids, "\(serving.names) served a linearizable read") }
    }

    private mutating func checkProgress(_ sightings: [Sighting], into checks: inout RoundChecks) {
        let commit = sightings.compactMap(\.status?.raftIndex.rawValue).max()
        defer { lastCommit = commit }
        var current: [Sighting] = []
        for sighting in sightings {
            // A linearizable read waits until its member has applied all that was committed before.
            if sighting.hasServed {
                current.append(sighting)
                continue
            }
            guard let applied = sighting.status?.raftAppliedIndex.rawValue, let commit else {
                checks.add(.progress, .unchecked, [sighting.id], sighting.absence)
                continue
            }
            let lag = commit - min(commit, applied)
            if lag == 0 || lag <= Self.keptEntries && applied >= lastCommit ?? .max {
                current.append(sighting)
                continue
            }
            let text = "\(sighting.name) is \(Format.count(lag)) \(lag == 1 ? "entry" : "entries") behind"
            checks.suspectUnlessExcused(.progress, [sighting.id], text, milliseconds: Self.patienceMilliseconds)
        }
        guard !current.isEmpty else { return }
        checks.add(.progress, .holds, current.ids, current.count == 1 ? "it keeps up" : "\(current.count) keep up")
    }

    /// Each member reports its own connections, so both ends of a link must report it. A learner needs only the leader.
    private func checkLinks(_ sightings: [Sighting], into checks: inout RoundChecks) {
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
                checks.suspect(.links, [a.id, b.id], text, milliseconds: Self.patienceMilliseconds)
            }
        }
        for sighting in sightings where sighting.metrics == nil {
            checks.add(.links, .unchecked, [sighting.id], sighting.metricsAbsence)
        }
        guard linked > 0 else { return }
        let text = "both ends report \(linked == 1 ? "the link" : "each of \(linked) links")"
        checks.add(.links, .holds, sightings.ids, text, at: sightings.compactMap(\.metrics?.at).min())
    }
}

extension Sighting {
    var hasServed: Bool { if case .served? = visit?.read { true } else { false } }
}
