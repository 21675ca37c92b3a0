import QuarterdeckModel

/// Joins the problems of successive states, or the episodes of successive files, into episodes.
struct ProblemTimeline {
    private struct Identity: Hashable {
        var name: String
        var subject: String?
        var isCritical: Bool

        init(_ episode: ProblemEpisode) {
            name = episode.name
            subject = episode.subject
            isCritical = episode.isCritical
        }
    }

    /// States are five seconds apart, and one may be good between two slow ones.
    private static let slack: TimeSpan = .seconds(12)
    /// A slowdown keeps its text from this age on. Its last values would only show the recovery.
    private static let settleTime: TimeSpan = .seconds(10)
    /// These rules describe a risk or count past events, so they do not name an incident.
    private static let ignoredRules: Set<Alert.Rule> = [
        .badRelease, .neverCompacted, .versions, .databaseGrows, .fragmentedDatabase, .backup, .leaderChanges,
        .failedProposals, .restarts,
    ]

    /// By their start.
    private(set) var episodes: [ProblemEpisode] = []
    /// Indices into `episodes`: the newest of each identity, and those of the last state.
    private var newest: [Identity: Int] = [:]
    private var current: [Identity: Int] = [:]

    /// - Parameter problems: those of one state, in the console's order.
    mutating func read(_ problems: [Problem], at now: Moment) {
        let previous = current
        current = [:]
        for index in previous.values { episodes[index].until = max(episodes[index].until, now) }
        let relevant = problems.filter(Self.canNameIncident)
        for (index, problem) in relevant.enumerated() {
            let rank = relevant[..<index].count(where: { $0.severity == problem.severity })
            let episode = ProblemEpisode(problem, rank: rank, at: now)
            guard current[Identity(episode)] == nil else { continue }
            let place = add(episode)
            current[Identity(episode)] = place
        }
        for (identity, index) in previous where current[identity] == nil { episodes[index].isOver = true }
    }

    /// - Returns: its index in `episodes`.
    @discardableResult
    mutating func add(_ next: ProblemEpisode) -> Int {
        guard let index = newest[Identity(next)], !episodes[index].isOver || next.isDegradation,
            next.from.since(episodes[index].until) <= Self.slack
        else {
            newest[Identity(next)] = episodes.count
            episodes.append(next)
            return episodes.count - 1
        }
        let last = episodes[index]
        let isSettled = last.isDegradation && next.from.since(last.from) > Self.settleTime
        var joined = isSettled ? last : next
        joined.from = last.from
        joined.until = max(last.until, next.until)
        joined.isOver = next.isOver
        joined.rank = max(last.rank, next.rank)
        episodes[index] = joined
        return index
    }

    private static func canNameIncident(_ problem: Problem) -> Bool {
        guard problem.severity > .note, !problem.isRecurring else { return false }
        guard let rule = problem.kind.rule else { return true }
        // A certificate is a critical problem days before it expires.
        if rule == .certificateExpires { return !problem.cause.contains(" expires in ") }
        return !ignoredRules.contains(rule)
    }
}

extension ProblemEpisode {
    private static let degradations: Set<Alert.Rule> = [
        .slowFsync, .slowCommit, .slowPeers, .slowCalls, .slowMember, .refusedCalls,
    ]

    /// Whether the cluster was slow or refused calls. Such a time is an incident even without other findings.
    var isDegradation: Bool { rule.map { Self.degradations.contains($0) } ?? false }

    /// The cause without its last full stop.
    var title: String { cause.hasSuffix(".") ? String(cause.dropLast()) : cause }

    /// A degradation as a finding. It is never stored.
    var finding: Finding {
        let kind: Finding.Kind = rule == .refusedCalls ? .refusedCalls : .slowCalls
        var result = Finding(kind, nil, from: from, until: until, title)
        result.isOver = isOver
        return result
    }
}
