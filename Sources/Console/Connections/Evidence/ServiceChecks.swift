import Base
import Client
import QuarterdeckModel
import QuarterdeckMonitoring

/// Checks that each voter serves a new client, and that each member keeps up.
struct ServiceChecks: Sendable {
    /// Longer than an election, and than the time that a restarted member needs to connect.
    static let graceMilliseconds: Int64 = 2_000

    /// The highest commit index of the last round.
    private var lastCommit: UInt64?

    mutating func checkService(_ members: [ProbedMember], into checks: inout RoundChecks) {
        checkReads(members.filter { !$0.known.isLearner }, into: &checks)
        checkProgress(members, into: &checks)
    }

    private func checkReads(_ voters: [ProbedMember], into checks: inout RoundChecks) {
        for voter in voters where !voter.hasServed {
            let topic: Check.Topic
            let text: String
            if let silence = connectionFailure(of: voter) {
                (topic, text) = (.connections, "\(voter.name) accepts no new connection (\(silence.reason))")
            } else if let reason = voter.endpointStatus?.read?.failure {
                let fault = voter.rejectsToken ? "rejects the token of a login" : "does not serve linearizable reads"
                (topic, text) = (.reads, "\(voter.name) \(fault) (\(reason))")
            } else {
                checks.add(.reads, .unchecked, [voter.id], voter.absence)
                continue
            }
            checks.suspectUnlessExcused(topic, [voter.id], text, milliseconds: Self.graceMilliseconds)
        }
        let serving = voters.filter(\.hasServed)
        guard !serving.isEmpty else { return }
        checks.add(.reads, .holds, serving.ids, "\(serving.names) served a linearizable read on a new connection")
    }

    /// A new connection has failed while the old one works, or a handshake has. Both show that the member runs.
    private func connectionFailure(of voter: ProbedMember) -> Silence? {
        guard voter.endpointStatus == nil else {
            return voter.endpointStatus?.read?.silence.flatMap { $0.cause == .unknown ? nil : $0 }
        }
        // An address that only the member advertises may be for other clients, with other certificates.
        return voter.silence?.cause == .certificate && (voter.lastEndpoint != nil || voter.isGiven)
            ? voter.silence : nil
    }

    private mutating func checkProgress(_ members: [ProbedMember], into checks: inout RoundChecks) {
        let commit = members.compactMap(\.status?.raftIndex.rawValue).max()
        defer { lastCommit = commit }
        var current: [ProbedMember] = []
        for member in members {
            // A linearizable read waits until its member has applied all that was committed before.
            if member.hasServed {
                current.append(member)
                continue
            }
            guard let applied = member.status?.raftAppliedIndex.rawValue, let commit else {
                checks.add(.progress, .unchecked, [member.id], member.absence)
                continue
            }
            let lag = commit - min(commit, applied)
            if lag == 0 || lag <= Thresholds.keptEntries && applied >= lastCommit ?? .max {
                current.append(member)
                continue
            }
            let text = "\(member.name) is \(Format.count(lag)) \(lag == 1 ? "entry" : "entries") behind"
            checks.suspectUnlessExcused(.progress, [member.id], text, milliseconds: Self.graceMilliseconds)
        }
        guard !current.isEmpty else { return }
        checks.add(.progress, .holds, current.ids, current.count == 1 ? "it keeps up" : "\(current.count) keep up")
    }
}
