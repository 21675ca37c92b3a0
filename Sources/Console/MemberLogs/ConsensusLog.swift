import Algorithms
import Base
import QuarterdeckModel

/// Converts the messages that etcd 3.4 to 3.7 log during an election into the events that our own nodes report.
package enum ConsensusLog {
    /// Each line that `entries` or `RemarkLog` reads has one of these, so that the others need not be parsed.
    static let keywords =
        [
            "new election", " became ", "MsgVote", "MsgPreVote", "MsgTimeoutNow", "leadership to", "raft.node: ",
            "TCP streaming connection", "voters=(", "[peers: [", OwnConsensusLog.keyword,
        ] + RemarkLog.keywords + FatalLine.keywords

    // Our own nodes use the same words.
    package static let logBehind = "log behind"
    package static let higherTerm = "a higher term"
    package static let noQuorum = "no contact with a quorum"

    /// - Parameters:
    ///   - fields: of a structured log.
    ///   - writer: the member whose log it is, for a message that does not name it.
    ///   - origin: the time of the line.
    static func entries(
        in message: String, fields: LogFields = [], writer: MemberID, origin: RaftEvent.Origin
    ) -> [LogEntry] {
        if let own = OwnConsensusLog.entry(in: message, fields: fields, writer: writer, origin: origin) { return [own] }
        if message.hasPrefix("lost ") || message.hasPrefix("established ") {
            return connection(message, fields, writer: writer, origin: origin).map { [$0] } ?? []
        }
        guard let line = Line(message) else { return [] }
        var origin = origin
        var node = line.node
        if line.has("lost", "leader") { origin.formerLeader = line.member(after: "leader") }
        if line.has("changed", "leader") { origin.formerLeader = line.member(after: "from") }
        if line.has("received", "MsgTimeoutNow"), let leader = line.member(after: "from") {
            (origin.witness, origin.formerLeader, node) = (node, leader, leader)
        }
        return (role(in: line) ?? vote(in: line).map { [$0] } ?? leadership(in: line).map { [($0, line.term)] } ?? [])
            .map { LogEntry(.step($0, $1), about: node, origin: origin) }
    }

    private static func role(in line: Line) -> [(ObservedEvent.Kind, Term)]? {
        let term = line.term
        return switch line.word(after: "became") {
        case "pre-candidate": [(.roleChanged(.preCandidate), term), (.preVoteAsked, term.next)]
        case "candidate": [(.roleChanged(.candidate), term), (.voteAsked, term)]
        // `LogMerger` counts the votes.
        case "leader": [(.elected(votes: 0, voters: 0), term)]
        case "follower": [(.roleChanged(.follower), term)]
        default: nil
        }
    }

    /// A member logs its own term. A pre-vote, or a request that it ignores, is for a later one.
    private static func vote(in line: Line) -> (ObservedEvent.Kind, Term)? {
        let types: [Substring] = ["MsgVote", "MsgPreVote", "MsgVoteResp", "MsgPreVoteResp"]
        guard let place = line.words.firstIndex(where: types.contains), place > 0,
            let peer = line.member(after: "from") ?? line.member(after: "for")
        else { return nil }
        let isPreVote = line.words[place].hasPrefix("MsgPre")
        let term = isPreVote ? line.term.next : line.term
        switch line.words[place - 1] {
        case "cast": return (.voteCast(for: peer, isPreVote: isPreVote), term)
        case "received":
            return (.voteReceived(from: peer, isGranted: !line.has("rejection", "from"), isPreVote: isPreVote), term)
        case "ignored": return (.voteRefused(to: peer, isPreVote: isPreVote, reason: "leader is fresh"), line.term.next)
        case "rejected":
            let (terms, indices) = (line.numbers(after: "logterm"), line.numbers(after: "index"))
            guard terms.count == 2, indices.count == 2 else { return nil }
            let hasVoted = !isPreVote && ![.none, peer].contains(line.member(after: "vote") ?? .none)
            let isBehind = (terms[1], indices[1]) < (terms[0], indices[0])
            let reason = hasVoted ? "already voted" : isBehind ? logBehind : "term is old"
            return (.voteRefused(to: peer, isPreVote: isPreVote, reason: reason), term)
        default: return nil
        }
    }

    private static func leadership(in line: Line) -> ObservedEvent.Kind? {
        // etcd does not log the length of the timer.
        if line.has("new", "election") { return .electionTimeout(after: .microseconds(0)) }
        if line.has("stepped", "down") { return .steppedDown(reason: noQuorum) }
        if line.has("lost", "leader") { return .leaderChanged(.none) }
        if line.has("elected", "leader") { return line.member(after: "leader").map { .leaderChanged($0) } }
        if line.has("changed", "leader") { return line.member(after: "to").map { .leaderChanged($0) } }
        if line.has("received", "MsgTimeoutNow") { return .transferStarted(to: line.node) }
        if line.has("to", "transfer") { return line.member(after: "to").map { .transferStarted(to: $0) } }
        if line.has("abort", "previous") { return line.member(after: "to").map { .transferAborted(to: $0) } }
        return nil
    }

    /// Heartbeats arrive on the stream "Message". A timeout comes seconds after the last one, so it dates nothing.
    private static func connection(
        _ message: String, _ fields: LogFields, writer: MemberID, origin: RaftEvent.Origin
    ) -> LogEntry? {
        guard fields["stream-reader-type"] == "stream Message" || message.hasSuffix("(stream Message reader)"),
            fields["error"]?.hasSuffix("canceled") != true,
            let peer = member(fields["remote-peer-id"]?[...] ?? message.split(separator: " ").dropLast(3).last),
            case let node = member(fields["local-member-id"]?[...]) ?? writer, node != .none
        else { return nil }
        if fields["error"]?.hasSuffix("timeout") == true {
            var origin = origin
            origin.witness = node
            return LogEntry(.remark(LogRemark(.timedOut, text: "", at: origin.writtenAt)), about: peer, origin: origin)
        }
        let kind: ObservedEvent.Kind = message.hasPrefix("lost") ? .peerLost(peer) : .peerFound(peer)
        return LogEntry(.step(kind, 0), about: node, origin: origin)
    }

    /// The voters that a message of the Raft library lists. Empty: it is another message.
    static func voters(in message: String) -> [MemberID] {
        if let list = message.firstRange(of: "configuration voters=(") {
            let numbers = message[list.upperBound...].prefix { $0 != ")" }.split(separator: " ")
            return numbers.compactMap { UInt64($0) }.map { MemberID($0) }
        }
        guard let list = message.firstRange(of: "[peers: [") else { return [] }
        return message[list.upperBound...].prefix { $0 != "]" }.split(separator: ",").compactMap(member)
    }

    /// The candidate and the voter of a request for a vote. Empty: it is another message.
    static func parties(toRequest message: String) -> [MemberID] {
        guard let place = message.firstRange(of: "Vote request to ")?.upperBound else { return [] }
        let candidate = message.firstRange(of: " [logterm").map {
            message[..<$0.lowerBound].suffix(while: \.isHexDigit)
        }
        return [candidate, message[place...].prefix(while: \.isHexDigit)].compactMap(member)
    }

    /// The member whose response had a higher term than the leader, and that term. nil: it is another message.
    package static func rejection(in message: String) -> (sender: MemberID, term: Term)? {
        guard message.contains("Resp message with higher term"), let line = Line(message) else { return nil }
        return line.member(after: "from").map { ($0, line.term) }
    }

    static func member(_ word: Substring?) -> MemberID? {
        word.flatMap { UInt64($0, radix: 16) }.map { MemberID($0) }
    }

    /// The words of a message of the Raft library. It begins with the ID of its writer.
    private struct Line {
        let node: MemberID
        let words: [Substring]

        init?(_ message: String) {
            let text = message.trimmingPrefix("raft.node: ")
            guard let node = ConsensusLog.member(text.prefix { $0 != " " }), node != .none else { return nil }
            self.node = node
            words = text.utf8.split { " [],:\r".utf8.contains($0) }.map { Substring($0) }
        }

        /// 0: the message has no term.
        var term: Term { Term(numbers(after: "term").last ?? 0).clamped(to: Bounds.term) }

        func has(_ first: Substring, _ second: Substring) -> Bool { all(after: first).contains(second) }
        func word(after label: Substring) -> Substring? { all(after: label).last }
        func member(after label: Substring) -> MemberID? { ConsensusLog.member(word(after: label)) }
        func numbers(after label: Substring) -> [UInt64] { all(after: label).compactMap { UInt64($0) } }

        private func all(after label: Substring) -> [Substring] {
            words.indices.dropLast().filter { words[$0] == label }.map { words[$0 + 1] }
        }
    }
}
