import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

/// The sentences about a picture of the nodes: the state of an election, and the news of the logs.
package struct PictureText {
    /// The nodes' time for which an event stays in the sentence.
    package static let newsTime = TimeSpan.seconds(10)

    private let elections: ElectionHistory
    private let picture: ClusterPicture
    private let ballots: [Ballot]

    package init(_ picture: ClusterPicture, _ ballots: [Ballot], in elections: ElectionHistory) {
        self.elections = elections
        self.picture = picture
        self.ballots = ballots
    }

    private func name(of node: MemberID) -> String { elections.name(of: node) }

    package func isNews(_ at: Moment) -> Bool {
        at <= picture.at && elections.time.nodeTime(from: at, to: picture.at) < Self.newsTime
    }

    /// The first line while no node leads a majority. nil: a node does, or too few take part to elect one.
    package func headline(of election: Election) -> Sentence.Line? {
        let voters = picture.nodes.filter { $0.takesPart && $0.isVoter && $0.frame != nil }
        guard picture.leader == nil, voters.count >= picture.quorum else { return nil }
        let passed = elections.time.nodeTime(from: election.lostAt, to: picture.at)
        let texts = progress(among: voters)
        let long = "No leader for \(Format.span(passed)). \(texts[0])"
        return Sentence.Line(tone: .bad, texts: [long] + texts.map { "No leader. \($0)" } + texts.suffix(1))
    }

    private func progress(among voters: [ClusterPicture.Node]) -> [String] {
        let quorum = picture.quorum
        if let ballot = ballots.last, ballot.outcome == .split,
            !voters.contains(where: { $0.state == .preCandidate })
        {
            let names = Format.list(picture.nodes.filter { ballot.candidates.contains($0.id) }.map(\.name))
            return [
                "Split vote in term \(ballot.term): \(names) each get fewer than \(quorum) votes.",
                "Split vote in term \(ballot.term).",
            ]
        }
        if let candidate = voters.filter({ $0.state == .candidate }).max(by: { $0.term ?? .zero < $1.term ?? .zero }) {
            let term = candidate.term ?? .zero
            let count = voters.count { $0.term == term && $0.vote == candidate.id }
            let asks = "\(candidate.name) asks for votes in term \(term)"
            let votes = count < quorum ? "has \(count) of the \(quorum) that it needs" : "enough are on their way"
            return ["\(asks), and \(votes).", "\(asks)."]
        }
        let askers = voters.filter { $0.state == .preCandidate }.map(\.name)
        if !askers.isEmpty {
            let (verb, object) = askers.count == 1 ? ("asks", "it") : ("ask", "them")
            let subject = "\(Format.list(askers)) \(verb)"
            return ["\(subject) whether the others would vote for \(object).", "\(subject) for pre-votes."]
        }
        let timers = voters.compactMap { node in node.timer.map { (name: node.name, left: $0.leftMicroseconds) } }
        guard let first = timers.min(by: { $0.left < $1.left }) else { return ["Writes wait."] }
        let left = Format.span(milliseconds: first.left / 1_000)
        // Not a prediction: a closed connection or a late heartbeat may still change the timers.
        return [
            "The timers run, and that of \(first.name) is the shortest: \(left).", "\(first.name)'s timer: \(left).",
        ]
    }

    /// Entries in danger, or else the latest lost entries, refused candidate or split vote. From long to short.
    /// - Parameter since: earlier events are not news.
    package func logNews(since: Moment = .distantPast) -> [String]? {
        for node in picture.nodes where node.state == .cutOff {
            guard let indexes = picture.stranded(on: node) else { continue }
            let (entries, isOne) = (Self.entries(indexes), indexes.count == 1)
            let alone = picture.nodes.count { $0.state == .cutOff } == 1
            let place = alone ? "on no other node" : "not on the majority's side"
            let fact =
                "\(node.name) is \(alone ? "isolated" : "cut off"). Its \(entries) \(isOne ? "is" : "are") \(place)"
            return ["\(fact), and cannot be committed.", "\(fact).", "\(node.name) cannot commit its \(entries)."]
        }
        var news: [(at: Moment, texts: [String])] = []
        if let loss = elections.frames.losses.last(where: { $0.at <= picture.at }) {
            news.append((loss.at, texts(of: loss)))
        }
        if let refusal = elections.frames.shortLogs.last(where: { $0.at <= picture.at }) {
            news.append((refusal.at, texts(of: refusal)))
        }
        if let split = ballots.last(where: { $0.outcome == .split }), picture.leader == nil {
            news.append((split.at, ["Each node votes once in a term. New random timers decide who tries again."]))
        }
        return news.filter { isNews($0.at) && $0.at >= since }.max { $0.at < $1.at }?.texts
    }

    private func texts(of loss: FrameHistory.Loss) -> [String] {
        let lost = "\(name(of: loss.node)) lost its \(Self.entries(loss.indexes))"
        let isOne = loss.indexes.count == 1
        let first = loss.before.entries.first { $0.index == loss.indexes.lowerBound }
        let call = first.map { " (\(Self.call(of: $0))\(isOne ? "" : ", …"))" } ?? ""
        guard let leader = loss.leader.map(name(of:)) else {
            return ["\(lost)\(call), which it had not seen committed.", "\(lost)."]
        }
        if first?.isAwaited == true {
            return ["\(lost)\(call). The caller still waited, so the write goes to \(leader).", "\(lost)."]
        }
        return [
            "\(lost)\(call): the log of \(leader) replaced \(isOne ? "it" : "them") before any acknowledgement.",
            "\(lost)\(call), never acknowledged.", "\(lost), never acknowledged.", "\(lost).",
        ]
    }

    private func texts(of refusal: FrameHistory.ShortLog) -> [String] {
        let (voter, candidate) = (name(of: refusal.voter), name(of: refusal.candidate))
        let refused = "\(voter) refused to vote for \(candidate)"
        let short = ["\(refused), whose log is behind.", "\(candidate)'s log is behind."]
        guard let end = refusal.candidateEnd else { return short }
        let own = refusal.voterEnd
        guard end.term == own.term || end.index < own.index else {
            return ["\(refused), whose log is older: it ends in term \(end.term), not \(own.term)."] + short
        }
        let (has, lacks) = (Format.count(end.index), Format.count(own.index))
        return ["\(refused), whose log is too short: it ends at \(has), not \(lacks)."] + short
    }

    /// `put /orders/8812`
    package static func call(of entry: FrameEntry) -> String {
        let key = Format.fitted(ClientText.safe(entry.key), 40)
        return ClientText.safe(entry.operation) + (key.isEmpty ? "" : " " + key)
    }

    /// `entry 412`, `entries 412 and 413`, `entries 412 to 420`.
    package static func entries(_ indexes: ClosedRange<UInt64>) -> String {
        let (first, last) = (indexes.lowerBound, indexes.upperBound)
        guard first < last else { return "entry \(Format.count(first))" }
        return "entries \(Format.count(first)) \(last == first + 1 ? "and" : "to") \(Format.count(last))"
    }
}
