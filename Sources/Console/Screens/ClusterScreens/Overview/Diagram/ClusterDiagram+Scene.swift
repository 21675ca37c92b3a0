import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The close-up of the diagram. Roles, timers and messages come from the nodes' frames.
extension ClusterDiagram {
    mutating func show(_ scene: ElectionScene, in world: World) {
        let picture: ClusterPicture = scene.picture
        // All bars have one scale, so that the shortest one runs out first.
        let longest: Int64 = picture.nodes.compactMap(\.timer?.lengthMicroseconds).max() ?? 1
        for index in nodes.indices {
            guard let seen = picture[nodes[index].id] else { continue }
            if scene.isReplay {
                nodes[index] = Node(id: seen.id, name: seen.name, endpoint: nodes[index].endpoint, state: seen.state)
                nodes[index].isOutside = seen.state == .cutOff
            }
            nodes[index].hearsLeader = false
            if seen.frame != nil, !seen.isOld { nodes[index].show(seen, in: scene, timerScale: longest) }
        }
        messages = scene.traffic.compactMap(Message.init)
        sides = []
        guard scene.isReplay else {
            remarks = remarks(in: world)
            if picture.leader == nil, scene.election != nil { summary = [Span("cannot write: no leader", .bad, .bold)] }
            return
        }
        // The present faults say nothing about the past. A message shows that its link worked.
        let working: [MemberID] = picture.nodes.filter(\.takesPart).map(\.id)
        links = [:]
        for message in messages { links[[message.from, message.to]] = .open }
        if let leader = picture.leader?.id {
            for node in working where picture[node]?.frame?.leader == leader { links[[leader, node]] = .open }
        }
        remarks = []
        let time: TimeSpan = scene.election.map { world.elapsed(picture.at, in: $0) } ?? .zero
        summary = [Span("replay at \(Format.relative(time))", .accent, .bold)]
    }
}

extension ClusterDiagram.Node {
    fileprivate mutating func show(_ seen: ClusterPicture.Node, in scene: ElectionScene, timerScale: Int64) {
        let picture: ClusterPicture = scene.picture
        if seen.takesPart {
            state = seen.state
            named = nil
        }
        term = state == .leader ? seen.term : nil
        timer = seen.timer.map { ClusterDiagram.Timer(left: $0.leftMicroseconds, length: timerScale) }
        if state == .candidate {
            // A vote counts when it has arrived.
            let travelling: [MemberID] = scene.traffic.filter { $0.isOnTheWay && $0.message.to == id }
                .filter { $0.message.kind == .voteReply(isPreVote: false, refusal: nil) }.map(\.message.from)
            let count = picture.nodes.count { $0.term == seen.term && $0.vote == id && !travelling.contains($0.id) }
            votes = "\(min(count, picture.quorum)) of \(picture.quorum)"
        }
        func figure(_ title: String, _ text: String?) -> ClusterDiagram.Figure? {
            text.map { ClusterDiagram.Figure(title: title, value: Span($0, .text)) }
        }
        figures = [
            figure("timer", seen.timer.map { Format.span(milliseconds: $0.leftMicroseconds / 1_000) }),
            figure("term", state == .leader ? nil : seen.term.map { "\($0)" }),
            figure("voted for", seen.vote.flatMap { picture[$0]?.name }),
            figure("last entry", seen.lastIndex.map { Format.count($0) }),
            figure("committed", seen.commit.map { Format.count($0) }),
        ].compactMap(\.self)
    }
}

extension ClusterDiagram.Message {
    /// The messages of an election stay for a moment after their arrival. Of the others, only the leader's are drawn.
    fileprivate init?(_ transit: Transit) {
        self.init(from: transit.message.from, to: transit.message.to)
        switch transit.message.kind {
        case .voteRequest(let isPreVote, _, _): labels = isPreVote ? ["pre-vote?", "pre?"] : ["vote?"]
        case .voteReply(let isPreVote, nil): labels = isPreVote ? ["agreed", "yes"] : ["my vote", "vote"]
        case .voteReply:
            labels = ["refused", "no"]
            isRefusal = true
        case .timeoutNow: labels = ["take over", "go"]
        case .heartbeat, .append: break
        default: return nil
        }
        switch transit.fate {
        case .onTheWay(let part): percent = part ?? 0
        case .arrived where !labels.isEmpty: break
        case .arrived, .noLink, .dropped: return nil
        }
    }
}
