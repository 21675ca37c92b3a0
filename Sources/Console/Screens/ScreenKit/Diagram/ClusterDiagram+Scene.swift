import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

/// The diagram of a scene. Roles, timers and messages come from the nodes' frames.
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
            if !scene.isCalm { nodes[index].hearsLeader = false }
            if seen.frame != nil, !seen.isOld { nodes[index].show(seen, in: scene, timerScale: longest) }
            nodes[index].markWaiting(scene.waitingPrograms)
        }
        let moving: [Message] = scene.traffic.filter(\.isOnTheWay).reversed().compactMap(Message.init)
        messages = moving + scene.traffic.filter { !$0.isOnTheWay }.compactMap(Message.init)
        sides = []
        guard scene.isReplay else {
            remarks = remarks(in: world)
            if picture.leader == nil, scene.election != nil { summary = [Span("cannot write: no leader", .bad, .bold)] }
            return
        }
        // The present faults say nothing about the past. A message shows that its link worked.
        links = [:]
        for message in messages { links[[message.from, message.to]] = .open }
        if let leader = picture.leader?.id {
            // Without frames, the lanes show who followed.
            let followers: [ClusterPicture.Node] = picture.nodes.filter { node in
                node.takesPart && (node.frame.map { $0.leader == leader } ?? (node.state == .follower))
            }
            for node in followers { links[[leader, node.id]] = .open }
        }
        let faults: [Fault] = world.elections.faults(at: picture.at)
        let running: [MemberID] = nodes.filter(\.isRunning).map(\.id)
        for (from, to) in running.flatMap({ from in running.map { (from, $0) } }) where from != to {
            guard faults.contains(where: { $0.cuts(from: from, to: to) }) else { continue }
            links[[from, to]] = links[[from, to]] == .oneWay(from: to) ? .cut : .oneWay(from: from)
        }
        let cutOff: Int = nodes.count { $0.state == .cutOff }
        for index in nodes.indices { nodes[index].isInMinority = nodes[index].state == .cutOff && cutOff > 1 }
        remarks = []
        let time: TimeSpan = scene.election.map { world.elapsed(picture.at, in: $0) } ?? .zero
        summary = [Span("replay at \(Format.relative(time))", .accent, .bold)]
    }
}

extension ClusterDiagram.Node {
    fileprivate mutating func markWaiting(_ names: Set<String>) {
        for place in programs.indices where programs[place].state == .working && names.contains(programs[place].name) {
            programs[place].state = .waiting
        }
        programs = programs.filter { $0.state != .working } + programs.filter { $0.state == .working }
    }

    fileprivate mutating func show(_ seen: ClusterPicture.Node, in scene: ElectionScene, timerScale: Int64) {
        let picture: ClusterPicture = scene.picture
        if seen.takesPart {
            state = seen.state
            named = nil
        }
        term = state == .leader ? seen.term : nil
        // A calm node's samples are more frequent than its frames.
        if !scene.isCalm || timer == nil || state == .leader {
            timer = seen.timer.map { ClusterDiagram.Timer(left: $0.leftMicroseconds, length: timerScale) }
        }
        if state == .candidate {
            // A vote counts when it has arrived.
            let travelling: [MemberID] = scene.traffic.filter { $0.isOnTheWay && $0.message.to == id }
                .filter { $0.message.kind == .voteReply(isPreVote: false, refusal: nil) }.map(\.message.from)
            let count = picture.nodes.count { $0.term == seen.term && $0.vote == id && !travelling.contains($0.id) }
            let (has, needs) = (min(count, picture.quorum), picture.quorum)
            votes = ["\(has) of \(needs) votes", "\(has)/\(needs) votes", "\(has) of \(needs)"]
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
    /// The messages of an election stay for a moment after their arrival.
    fileprivate init?(_ transit: Transit) {
        let kind: ClusterDiagram.MessageKind
        switch transit.message.kind {
        case .voteRequest(let isPreVote, _, _): kind = isPreVote ? .preVoteRequest : .voteRequest
        case .voteReply(let isPreVote, let refusal): kind = refusal != nil ? .refusal : isPreVote ? .agreement : .vote
        case .timeoutNow: kind = .handOver
        case .heartbeat, .append(_, 0, _): kind = .heartbeat
        case .append: kind = .entries
        case .appendAccepted: kind = .stored
        default: return nil
        }
        self.init(from: transit.message.from, to: transit.message.to, kind: kind)
        switch transit.fate {
        case .onTheWay(let part): percent = part ?? 0
        case .arrived where kind.concernsElection: break
        case .arrived, .noLink, .dropped: return nil
        }
    }
}
