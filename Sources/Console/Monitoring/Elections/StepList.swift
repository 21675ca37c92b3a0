import Base
import QuarterdeckMemberLogs
import QuarterdeckModel

/// Writes the steps of an election.
struct StepList {
    private struct Response: Hashable {
        var voter: MemberID
        var candidate: MemberID
        var term: Term
        var isPreVote: Bool
    }

    /// Without a majority, campaigns have no end. The steps between these first and last ones are left out.
    private static let limit = (first: 150, last: 50)

    private let story: ElectionStory
    private(set) var drafts: [StepDraft] = []
    private var groups: [String: Int] = [:]
    /// The responses that their voters have reported themselves.
    private let responses: Set<Response>

    private var names: NodeNames { story.names }
    private var record: ElectionRecord { story.record }

    init(_ story: ElectionStory) {
        self.story = story
        responses = Set(
            story.events.compactMap { event in
                event.response.map {
                    Response(voter: event.node, candidate: $0.candidate, term: event.term, isPreVote: $0.isPreVote)
                }
            })
        addFaults()
        if !drafts.contains(where: { $0.at <= record.lostAt }), let first = loss ?? reportedLoss {
            drafts.append(first)
        }
        for event in story.events { add(event) }
        if let leader = record.leader, let at = record.electedAt, !story.events.contains(where: \.isVictory) {
            add(at, "♛", .leader, "\(names[leader]) leads term \(record.term)")
        }
        drafts.sort { $0.at < $1.at }
        let omitted = drafts.indices.dropFirst(Self.limit.first).dropLast(Self.limit.last)
        guard omitted.count > 1 else { return }
        let text = "\(Format.count(omitted.count)) more steps are left out"
        drafts.replaceSubrange(omitted, with: [Self.draft(drafts[omitted.lowerBound].at, "·", .dim, text)])
    }

    // MARK: The loss

    /// The loss as polls showed it.
    var loss: StepDraft? {
        guard let at = record.stalledAt, let previous = record.previous, record.isHandOver != true else { return nil }
        guard at == record.lostAt else { return reportedLoss }
        return Self.draft(at, "✕", .warn, "The last commit under \(names[previous]) is seen")
    }

    private var reportedLoss: StepDraft? {
        guard let previous = record.previous.map({ names[$0] }) else { return nil }
        let at = record.lostAt
        return switch record.cause {
        case .died where record.isLossMeasured:
            Self.draft(at, "✕", .down, "\(previous) goes down; it was the leader\(tenure)")
        case .died, .silent: Self.draft(at, "?", .warn, "\(previous) no longer responds")
        case .timer where record.isLossMeasured: Self.draft(at, "✕", .warn, "last message from \(previous)")
        default: nil
        }
    }

    private var tenure: String {
        let since = story.evidence.leaders.last { $0.term == record.fromTerm }?.won?.upperBound
        guard let since, record.lostAt > since else { return "" }
        return " for \(Format.span(record.lostAt.since(since)))"
    }

    /// A fault has the time of its request. The one that ended the term appears at the time of its effect.
    private mutating func addFaults() {
        let (names, record) = (names, record)
        func words(_ mark: FaultMark) -> String { FaultText.cause(mark.fault) { names[$0] } }
        let cause = story.evidence.marks.last { mark in
            guard mark.isOn, (mark.at...mark.at.later(by: .seconds(1))).contains(record.lostAt) else { return false }
            return record.cause == .fault(words(mark), by: mark.by)
                || record.cause.stoppedNodes.contains { mark.fault.downNode == $0 || mark.fault == .pause($0) }
        }
        for mark in story.evidence.marks where mark == cause || story.span.contains(mark.at) {
            let words = words(mark)
            let wasLeader = mark.isOn && record.previous.map(mark.fault.touches) == true
            let act = mark.by == "you" ? FaultText.byYou(words) : "\(mark.by): \(words)"
            let text = mark.isOn ? act : "healed: \(words) (\(mark.by))"
            let isNamed = wasLeader && record.previous.map { words.hasSuffix(" " + names[$0]) } == true
            add(
                max(mark.at, record.lostAt), mark.isOn ? (mark.fault.downNode != nil ? "✕" : "▲") : "▽",
                mark.isOn ? .bad : .ok, text + (wasLeader ? "; it was the leader" + tenure : ""),
                summary: text + (isNamed ? ", the leader" : ""))
        }
    }

    // MARK: Events

    private mutating func add(_ event: RaftEvent) {
        let (at, names) = (max(event.at, record.lostAt), names)
        let node = names[event.node]
        switch event.kind {
        // No timer runs out by itself while the time is held.
        case .electionTimeout where story.evidence.time.mode(at: at) == .held:
            add(at, "▲", .warn, "You fired \(node)'s timer")
        case .electionTimeout(let after):
            let length = event.origin == nil ? " (\(Format.exact(after)))" : ""
            let summary = "\(node) gets no heartbeat, and its timer runs out"
            add(at, "▲", .warn, "\(node)'s timer fires" + length, summary: summary)
        case .peerLost(let peer) where event.origin == nil || peer != record.previous || at > record.electedAt ?? at:
            break
        case .leaderConnectionLost(let leader), .peerLost(let leader):
            group("lost \(leader)", at, "≠", .warn, event.node) {
                "\(Self.verb($0, "lose")) the connection to \(names[leader])"
            }
        case .diskStuck(let after):
            add(at, "▲", .warn, "\(node)'s disk is stuck for \(Format.exact(after))")
        case .diskRecovered(let after):
            add(at, "▽", .ok, "\(node)'s disk works again after \(Format.exact(after))")
        case .preVoteAsked, .voteAsked:
            let isPreVote = event.kind == .preVoteAsked
            let asks = "\(node) asks for \(isPreVote ? "pre-votes" : "votes")"
            // Pre-votes repeat in one term, and each round has its own responses.
            groups = groups.filter { !$0.key.hasPrefix("to \(event.node) \(isPreVote)") }
            let kind = StepDraft.Kind.request(event.node, isPreVote: isPreVote)
            add(at, isPreVote ? "◌" : "╌", .candidate, "\(asks), term \(event.term)", kind, summary: asks)
        case .voteCast(let candidate, let isPreVote), .voteRefused(let candidate, let isPreVote, _):
            let response = Response(voter: event.node, candidate: candidate, term: event.term, isPreVote: isPreVote)
            add(response, refusal: event.response?.refusal, at: at)
        case .voteReceived(let voter, let isGranted, let isPreVote):
            let response = Response(voter: voter, candidate: event.node, term: event.term, isPreVote: isPreVote)
            guard voter != event.node, !responses.contains(response), isGranted || event.origin != nil else { break }
            add(response, refusal: isGranted ? nil : "reason not known", at: at)
        case .elected(let votes, let voters): addVictory(event, votes: votes, of: voters)
        case .steppedDown(let reason): add(at, "▽", .warn, "\(node) steps down: \(reason)")
        case .roleChanged(.follower)
        where event.origin != nil && record.cause == .steppedDown(event.node, ConsensusLog.higherTerm):
            group("resigns", at, "▽", .warn, event.node) { "\($0) steps down: \(ConsensusLog.higherTerm)" }
        case .firstCommit where event.node == record.leader:
            let summary = "\(node) commits its first entry, and can serve writes"
            add(at, "✓", .ok, "first entry of term \(event.term) committed", summary: summary)
        case .transferStarted(let target):
            group("transfer \(target) \(event.term)", at, "→", .accent, event.node) {
                "\($0) hands leadership to \(names[target])"
            }
        case .transferAborted(let target): add(at, "✕", .warn, "\(node) gives up handing over to \(names[target])")
        case .leaderChanged(let leader)
        where leader == record.leader && leader != event.node && at >= record.electedAt ?? .distantFuture:
            group("follows \(leader)", at, "●", .follower, event.node, .following) {
                "\(Self.verb($0, "follow")) \(names[leader])"
            }
        case .membershipChanged(let text): group("members \(text)", at, "·", .dim, event.node) { _ in text }
        case nil: add(at, "·", .warn, "\(Format.plural(Int64(event.missed), "event")) of \(node) were missed")
        case .firstCommit, .leaderChanged, .roleChanged, .snapshotSent, .snapshotInstalled, .peerFound: break
        }
    }

    private mutating func add(_ response: Response, refusal: String?, at: Moment) {
        let (candidate, isPreVote) = (names[response.candidate], response.isPreVote)
        let key = "to \(response.candidate) \(isPreVote) \(response.term) \(refusal ?? "")"
        let kind = StepDraft.Kind.response(to: response.candidate, isPreVote: isPreVote, refusal: refusal)
        if let refusal {
            group(key, at, "✕", .warn, response.voter, kind) { "\(Self.verb($0, "refuse")) \(candidate): \(refusal)" }
        } else if isPreVote {
            group(key, at, "◃", .candidate, response.voter, kind) { "\($0) would vote for \(candidate)" }
        } else {
            group(key, at, "◂", .ok, response.voter, kind) { "\(Self.verb($0, "vote")) for \(candidate)" }
        }
    }

    private mutating func addVictory(_ event: RaftEvent, votes: Int, of voters: Int) {
        let (at, leads) = (event.at, "\(names[event.node]) leads term \(event.term)")
        guard voters > 0 else { return add(at, "♛", .leader, leads) }
        let supporters = story.supporters(of: event.node, event.term, until: at)
        // The leader counted fewer votes if some were still under way.
        let list = supporters.count == votes && votes > 1 ? " (\(names.list(supporters)))" : ""
        add(
            at, "♛", .leader, "\(leads): \(votes) of \(voters) votes\(list), \(voters / 2 + 1) needed",
            summary: voters > 1 ? "\(leads): \(votes) of \(voters) votes are a majority" : leads)
    }

    // MARK: Drafts

    private static func draft(_ at: Moment, _ glyph: Unicode.Scalar, _ tone: EventTone, _ text: String) -> StepDraft {
        StepDraft(at: at, glyph: glyph, tone: tone, nodes: [], text: { _ in text })
    }

    private static func verb(_ nodes: String, _ verb: String) -> String {
        "\(nodes) \(verb)\(nodes.contains(" ") ? "" : "s")"
    }

    private mutating func add(
        _ at: Moment, _ glyph: Unicode.Scalar, _ tone: EventTone, _ text: String, _ kind: StepDraft.Kind = .other,
        summary: String? = nil
    ) {
        var draft = Self.draft(at, glyph, tone, text)
        (draft.kind, draft.summary) = (kind, summary)
        drafts.append(draft)
    }

    /// The same event of several nodes is one line.
    private mutating func group(
        _ key: String, _ at: Moment, _ glyph: Unicode.Scalar, _ tone: EventTone, _ node: MemberID,
        _ kind: StepDraft.Kind = .other, _ text: @escaping (String) -> String
    ) {
        guard let index = groups[key] else {
            groups[key] = drafts.count
            return drafts.append(StepDraft(at: at, glyph: glyph, tone: tone, nodes: [node], text: text, kind: kind))
        }
        guard !drafts[index].nodes.contains(node) else { return }
        drafts[index].nodes.append(node)
        drafts[index].lastAt = at
    }
}

extension ElectionRecord.Cause {
    fileprivate var stoppedNodes: [MemberID] {
        switch self {
        case .stopped(let node, _): [node]
        case .majorityLost(let nodes): nodes
        default: []
        }
    }
}
