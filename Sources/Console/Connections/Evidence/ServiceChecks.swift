import Base
import Client
import QuarterdeckModel

/// Checks that each voter serves a new client, and that each member keeps up.
struct ServiceChecks: Sendable {
    /// Longer than an election, and than the time that a restarted member needs to connect.
    static let patienceMilliseconds: Int64 = 2_000
    /// etcd keeps this many entries for a member that is behind. After that it has to send a snapshot.
    private static let keptEntries: UInt64 = 5_000

    /// The highest commit index of the last round.
    private var lastCommit: UInt64?

    mutating func checkService(_ sightings: [Sighting], into checks: inout RoundChecks) {
        checkReads(sightings.filter { !$0.member.isLearner }, into: &checks)
        checkProgress(sightings, into: &checks)
    }

    private func checkReads(_ voters: [Sighting], into checks: inout RoundChecks) {
        for voter in voters where !voter.hasServed {
            let topic: Check.Topic
            let text: String
            if let silence = connectionFailure(of: voter) {
                (topic, text) = (.connections, "\(voter.name) accepts no new connection (\(silence.reason))")
            } else if let reason = voter.visit?.read?.failure {
                let fault = voter.rejectsToken ? "rejects the token of a login" : "does not serve linearizable reads"
                (topic, text) = (.reads, "\(voter.name) \(fault) (\(reason))")
            } else {
                checks.add(.reads, .unchecked, [voter.id], voter.absence)
                continue
            }
            checks.suspectUnlessExcused(topic, [voter.id], text, milliseconds: Self.patienceMilliseconds)
        }
        let serving = voters.filter(\.hasServed)
        guard !serving.isEmpty else { return }
        checks.add(.reads, .holds, serving.ids, "\(serving.names) served a linearizable read on a new connection")
    }

    /// A new connection has failed while the old one works, or a handshake has. Both show that the member runs.
    private func connectionFailure(of voter: Sighting) -> Silence? {
        guard voter.visit == nil else { return voter.visit?.read?.silence.flatMap { $0.cause == .unknown ? nil : $0 } }
        // An address that only the member advertises may be for other clients, with other certificates.
        return voter.silence?.cause == .certificate && (voter.place != nil || voter.isGiven) ? voter.silence : nil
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
}
