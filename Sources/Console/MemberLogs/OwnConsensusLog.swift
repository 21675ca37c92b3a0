import Base
import QuarterdeckModel

/// Converts the messages that our own engine logs during an election back into its events.
enum OwnConsensusLog {
    /// Our engine has this field in each of those records, and etcd in none.
    static let keyword = #""term":""#

    /// nil: it is another message.
    static func entry(in message: String, fields: LogFields, writer: MemberID, origin: RaftEvent.Origin) -> LogEntry? {
        guard writer != .none, let own = fields["term"].flatMap({ UInt64($0) }) else { return nil }
        let words = message.split { " ,:".contains($0) }
        func word(after label: Substring) -> Substring? { zip(words, words.dropFirst()).first { $0.0 == label }?.1 }
        func member(after label: Substring) -> MemberID? { ConsensusLog.member(word(after: label)) }
        let reason = message.firstRange(of: ": ").map { String(message[$0.upperBound...]) } ?? ""
        let isPreVote = message.contains("pre-vote")
        let kind: ObservedEvent.Kind? =
            switch words.first {
            case "became" where words.dropFirst().first == "follower": .roleChanged(.follower)
            case "became" where words.dropFirst().first == "candidate": .roleChanged(.candidate)
            case "asking": isPreVote ? .preVoteAsked : .voteAsked
            case "vote", "pre-vote":
                member(after: "for").map { .voteCast(for: $0, isPreVote: isPreVote) }
                    ?? member(after: "to").map { .voteRefused(to: $0, isPreVote: isPreVote, reason: reason) }
            case "elected": .elected(votes: 0, voters: 0)
            case "stepped": .steppedDown(reason: reason)
            case "handing": member(after: "to").map { .transferStarted(to: $0) }
            case "lost": .leaderChanged(.none)
            case "no" where message.hasPrefix("no leader heard"): .electionTimeout(after: .zero)
            case "leader" where message.contains(" is gone"): member(after: "leader").map { .peerLost($0) }
            default: word(after: "leads") == nil ? nil : ConsensusLog.member(words.first).map { .leaderChanged($0) }
            }
        var origin = origin
        origin.isOwnEngine = true
        let term = Term(word(after: "term").flatMap { UInt64($0) } ?? own).clamped(to: Bounds.term)
        return kind.map { LogEntry(.step($0, term), about: writer, origin: origin) }
    }
}
