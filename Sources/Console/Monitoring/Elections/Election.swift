import QuarterdeckModel

/// A change of the leader, or the attempt at one: its record, its steps and its cost.
package struct Election: Hashable, Sendable, Identifiable {
    package typealias Cause = ElectionRecord.Cause

    package enum Phase: String, CaseIterable, Hashable, Sendable {
        case detect, preVote = "pre-vote", vote, firstCommit = "first commit"

        package var title: String { rawValue }
        /// For exports.
        package var key: String { "\(self)" }
    }

    package struct Step: Hashable, Sendable {
        package var at: Moment
        package var glyph: Unicode.Scalar
        package var tone: EventTone
        package var text: String
        /// In a step of several nodes, the time of the last one.
        package var lastAt: Moment?
        /// The text without the reasons for refusals, for a narrow window.
        package var shortText: String?

        package init(at: Moment, glyph: Unicode.Scalar, tone: EventTone, text: String) {
            self.at = at
            self.glyph = glyph
            self.tone = tone
            self.text = text
        }
    }

    /// The effect on the writes of the canary.
    package struct ClientCost: Hashable, Sendable {
        package var firstAcknowledged: Moment?
        package var failed: Int
        package var retried: Int
        package var writes: Int
    }

    /// The result of the checks by workload and canary after the election.
    package struct WriteCheck: Hashable, Sendable {
        package var lost: Int
        package var checked: Int
    }

    /// The first node that missed the leader.
    package struct Notice: Hashable, Sendable {
        package var node: MemberID
        /// False: its connection to the leader was closed.
        package var isByTimer: Bool
    }

    package struct Refusal: Hashable, Sendable {
        package var member: MemberID
        package var candidate: MemberID
        package var isPreVote: Bool
        package var reason: String
    }

    /// Counts from 1, in the order of the terms.
    package var number: Int
    @Boxed package var record: ElectionRecord
    package var causeText = ""
    package var detectedAt: Moment?
    package var votingAt: Moment?

    package var votes = 0
    package var voters = 0
    /// The leader, and the nodes whose votes it counted. Empty for an outline.
    package var supporters: [MemberID] = []
    /// The other nodes that voted for the leader, also too late.
    package var votedFor: [MemberID] = []
    package var refusals: [Refusal] = []
    /// The voters whose steps are not known, in an election that was read from logs.
    package var missingLogs: [MemberID] = []
    /// nil: the leadership was transferred, or this is an outline.
    package var notice: Notice?
    /// When the members had no leader any more. A leader with slow or broken links stays in office until they notice.
    var vacantAt: Moment?
    /// Rounds of voting without a winner.
    package var splitVotes = 0
    package var steps: [Step] = []
    /// The same steps in fewer lines. Empty for an outline.
    var summary: [Step] = []
    /// "n3's timer of 1,040 ms fired first (n2 had 231 ms left)"
    package var remark: String?
    /// Its steps come from a log without fractions of a second, so its phases are not known.
    package var hasWholeSeconds = false
    /// Only the outcome is known, without phases and votes.
    package var isOutline = false
    /// A part of it ran in slow motion or was held, so that its times say nothing about a real failover.
    package var isSlowed = false
    package var clients: ClientCost?
    package var check: WriteCheck?

    init(number: Int, _ record: ElectionRecord) {
        self.number = number
        self.record = record
    }

    package var id: Int { number }
    package var previous: MemberID? { record.previous }
    package var fromTerm: Term? { record.fromTerm }
    package var leader: MemberID? { record.leader }
    package var term: Term { record.term }
    package var cause: Cause { record.cause }
    package var lostAt: Moment { record.lostAt }
    package var electedAt: Moment? { record.electedAt }
    package var committedAt: Moment? { record.committedAt }
    /// nil: not measured, or only within bounds.
    package var noLeader: TimeSpan? { record.noLeader?.exact }
    package var noWrites: TimeSpan? { record.outage?.exact }

    /// The time in which no node led a majority. nil: the leadership was handed over.
    package func vacancy(at now: Moment) -> TimeSpan? {
        switch cause {
        case .transfer, .stopped, .firstLeader: nil
        default: max(.zero, (electedAt ?? now).since(vacantAt ?? lostAt))
        }
    }

    /// `n2 took over from n1`.
    package func takeoverText(_ name: (MemberID) -> String) -> String {
        let winner = leader.map(name) ?? "—"
        guard let previous else { return "\(winner) took over" }
        if record.isHandOver == true { return "\(name(previous)) handed over to \(winner)" }
        return previous == leader ? "\(winner) was elected again" : "\(winner) took over from \(name(previous))"
    }

    package var outageText: String {
        if let outage = record.outage { return "No writes for \(outage.text)." }
        return record.noLeader.map { "No leader for \($0.text)." } ?? "The outage was not measured."
    }

    /// The end of all known effects.
    package var end: Moment { max(committedAt ?? electedAt ?? lostAt, clients?.firstAcknowledged ?? .distantPast) }

    package func duration(_ phase: Phase) -> TimeSpan? {
        func span(_ from: Moment?, _ to: Moment?) -> TimeSpan? {
            guard let from, let to, !hasWholeSeconds else { return nil }
            return max(.zero, to.since(from))
        }
        return switch phase {
        case .detect: record.isLossMeasured ? span(lostAt, detectedAt) : nil
        case .preVote: span(detectedAt, votingAt)
        case .vote: span(votingAt, electedAt)
        case .firstCommit: span(electedAt, committedAt)
        }
    }
}

extension Election.Notice {
    init?(_ event: RaftEvent) {
        switch event.kind {
        case .electionTimeout: self.init(node: event.node, isByTimer: true)
        case .leaderConnectionLost: self.init(node: event.node, isByTimer: false)
        default: return nil
        }
    }
}

extension ElectionRecord.Cause {
    /// - Parameters:
    ///   - previous: the leader that was lost.
    ///   - isDown: false: the member may only have been silent.
    func text(_ names: NodeNames, previous: MemberID?, isDown: (MemberID) -> Bool) -> String {
        switch self {
        case .firstLeader: "first known leader"
        case .fault(let words, let by): "\(words) (\(by))"
        case .stopped(let node, let by): by.map { "stop \(names[node]) (\($0))" } ?? "\(names[node]) was stopped"
        case .transfer(let to, let byYou): "handed over to \(names[to])" + (byYou ? " (you)" : "")
        case .connectionLost(let node): "connection to \(names[node]) lost"
        case .died(let node): "\(names[node]) went down"
        case .majorityLost(let nodes):
            "majority lost: \(names.list(nodes)) \(nodes.allSatisfy(isDown) ? "down" : "missing")"
        case .steppedDown(let node, let reason): "\(names[node]) stepped down: \(reason)"
        case .timer: "\(previous.map { names[$0] } ?? "the leader") fell silent"
        case .logged(let node, let kind) where kind.stall != nil:
            "\(names[node])\(kind.isAboutDisk ? "'s disk" : "") stalled for \(Format.span(kind.stall ?? .zero))"
        case .logged(let node, .removed): "\(names[node]) was removed"
        case .logged(let node, _): "\(names[node]) ended with an error"
        case .silent(let node): "\(names[node]) stopped responding"
        case .stalled(let node): "\(names[node]) stopped committing"
        case .unknown: "not known"
        }
    }
}
