import QuarterdeckModel

/// Chooses the console's problem that names an incident.
extension Incident {
    /// Any election leaves members without a leader for up to this long.
    private static let electionMilliseconds: Int64 = 3_000
    /// A shorter problem does not hide a longer one, whatever its severity.
    private static let lastingMilliseconds: Int64 = 5_000

    /// nil: the console showed no problem that belongs to this incident.
    func worstProblem(among episodes: [ProblemEpisode]) -> ProblemEpisode? {
        // Checks and metrics report a problem some seconds after the harm.
        let time = onset.widened(after: Self.chainMilliseconds)
        let candidates = episodes.filter { $0.from <= time.upperBound && $0.until >= time.lowerBound && includes($0) }
        return candidates.max { priority(of: $0).lexicographicallyPrecedes(priority(of: $1)) }
    }

    /// The criteria, the most important first.
    private func priority(of episode: ProblemEpisode) -> [Int64] {
        let length = episode.span.milliseconds
        let isLasting = length >= Self.lastingMilliseconds
        // The moment without a leader must not hide its cause, even if that was short too.
        let isElection = !isLasting && (episode.rule == .noLeader || episode.rule == .insufficientMembers)
        let flags: [Bool] = [isRecent(episode), isLasting, !isElection, episode.isCritical]
        let values: [Int64] = flags.map { $0 ? 1 : 0 }
        return values + [Int64(-episode.rank), length]
    }

    private func isRecent(_ episode: ProblemEpisode) -> Bool {
        // Connections outlive their certificate, so the harm can begin long after it has expired.
        if episode.rule == .certificateExpires, episode.isCritical { return true }
        return span.lowerBound.since(episode.from).milliseconds <= Self.freshMilliseconds
    }

    /// A problem that has a corresponding kind of finding needs that finding. Findings are corrected for the
    /// recorder's own trouble, and each belongs to one incident.
    private func includes(_ episode: ProblemEpisode) -> Bool {
        func has(_ kinds: [Finding.Kind], of member: String? = nil) -> Bool {
            findings.contains { finding in
                kinds.contains(finding.kind) && finding.touches(episode.span)
                    && (member == nil || finding.member == member)
            }
        }
        if episode.name == ProblemEpisode.unanswered { return has([.noAnswer]) }
        if episode.name == ProblemEpisode.loginRefused { return has([.loginRefused]) }
        switch episode.rule {
        case .noLeader?: return episode.span.milliseconds >= Self.electionMilliseconds && has([.noLeader, .cutOff])
        case .insufficientMembers?: return has([.noLeader])
        case .membersDown?: return has([.down, .silent], of: episode.subject)
        case .membersUnseen?: return has([.unseen])
        case .databaseNearQuota?: return has([.nearlyFull])
        case .clocks?: return has([.clocks])
        default: return isRecent(episode) || episode.isCritical || episode.isDegradation
        }
    }
}
