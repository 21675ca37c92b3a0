import Base
@testable import QuarterdeckModel
@testable import QuarterdeckWidgets

/// The reports of three nodes in slow motion, at the even pace of 1.1.0's recordings.
/// Times are wall milliseconds since the start.
struct FrameScript {
    private(set) var script: ElectionScript
    private var frames: [Int: NodeFrame] = [:]
    private var lastFlight: UInt64 = 0

    /// The moments of `story`.
    static let stranded: Int64 = 4_000
    static let asking: Int64 = 14_200
    static let split: Int64 = 15_100
    static let elected: Int64 = 28_000
    static let replaced: Int64 = 31_000

    /// n3 leads term 4, and all have committed entry 411.
    init(start: Moment) {
        script = ElectionScript(start: start, nodes: 3, leader: 3, term: 4)
        time(0, .normal)
        for node in 1...3 {
            var frame = NodeFrame(node: Self.id(node), atMicroseconds: 0)
            frame.role = node == 3 ? .leader : .follower
            (frame.term, frame.vote, frame.leader) = (4, Self.id(3), Self.id(3))
            (frame.lastIndex, frame.commit, frame.durable) = (411, 411, 411)
            frame.runs = [.init(first: 1, term: 3), .init(first: 408, term: 4)]
            frames[node] = frame
            turn(900, node, timer: node == 3 ? nil : 1_200 + Int64(node))
        }
    }

    static func id(_ node: Int) -> MemberID { ElectionScript.id(node) }

    static func message(_ from: Int, _ to: Int, _ term: Term, _ kind: FrameMessage.Kind) -> FrameMessage {
        FrameMessage(from: id(from), to: id(to), term: term, kind: kind)
    }

    mutating func time(_ at: Int64, _ mode: ClusterTime.Mode, flights: [FrameMessage] = []) {
        var time = ClusterTime(mode: mode, atMicroseconds: script.start.microseconds + at * 1_000)
        for message in flights {
            lastFlight += 1
            time.flights.append(
                .init(id: lastFlight, message: message, leftMicroseconds: 50_000))
        }
        script.add(at * 1_000, .time(time))
    }

    /// - Parameter timer: the milliseconds of a timer that starts now.
    mutating func turn(
        _ at: Int64, _ node: Int, timer: Int64?, _ messages: [FrameMessage] = [],
        _ change: (inout NodeFrame) -> Void = { _ in }
    ) {
        var frame = frames[node]!
        frame.atMicroseconds = script.start.microseconds + at * 1_000
        frame.timer = timer.map { .init(leftMicroseconds: $0 * 1_000, lengthMicroseconds: $0 * 1_000) }
        frame.messages = messages
        change(&frame)
        frames[node] = frame
        script.add(at * 1_000, .frames([frame]))
    }

    /// The node stands for election. Returns its request to `voter`.
    private mutating func stand(_ at: Int64, _ node: Int, _ term: Term, voter: Int, timer: Int64) -> FrameMessage {
        let kind = FrameMessage.Kind.voteRequest(isPreVote: false, lastIndex: 411, lastTerm: 4)
        let request = Self.message(node, voter, term, kind)
        var lost = Self.message(node, 3, term, kind)
        lost.isLost = true
        script.raft(at * 1_000, node, term, .roleChanged(.candidate))
        script.raft(at * 1_000, node, term, .voteAsked)
        turn(at, node, timer: timer, [request, lost]) {
            ($0.role, $0.term, $0.vote, $0.leader) = (.candidate, term, Self.id(node), .none)
        }
        return request
    }

    /// n3 is cut off and takes two writes. The others split the vote, n2 wins the next term, and the cut is healed.
    static func story(start: Moment) -> ElectionScript {
        var story = FrameScript(start: start)
        story.time(1_000, .slow)
        story.script.fault(2_000_000, .isolate(id(3)))
        story.turn(3_000, 3, timer: nil) { frame in
            (frame.lastIndex, frame.durable) = (413, 413)
            frame.entries = [412, 413].map {
                FrameEntry(
                    index: $0, operation: "put", key: "/orders/\($0 + 8_400)", proposer: id(3), isAwaited: true,
                    program: "orders-api")
            }
        }
        let requests = [
            story.stand(14_000, 1, 5, voter: 2, timer: 1_900), story.stand(14_000, 2, 5, voter: 1, timer: 1_200),
        ]
        story.time(14_000, .slow, flights: requests)
        for (node, other) in [(1, 2), (2, 1)] {
            let refusal = message(node, other, 5, .voteReply(isPreVote: false, refusal: .alreadyVoted))
            story.turn(14_500, node, timer: node == 1 ? 1_850 : 1_150, [requests[other - 1], refusal])
            story.script.raft(
                14_500_000, node, 5, .voteRefused(to: id(other), isPreVote: false, reason: "already voted"))
            story.turn(15_000, other, timer: other == 1 ? 1_800 : 1_100, [refusal])
        }
        story.time(15_000, .slow)
        story.turn(16_000, 3, timer: 1_900) { frame in
            (frame.role, frame.leader) = (.follower, .none)
            for place in frame.entries.indices { frame.entries[place].isAwaited = false }
        }
        story.win()
        story.script.heal(30_000_000, .isolate(id(3)))
        story.script.raft(30_500_000, 3, 6, .roleChanged(.follower))
        story.turn(30_500, 3, timer: 1_900) { frame in
            (frame.term, frame.vote, frame.leader) = (6, .none, id(2))
            appendFirstEntry(&frame, commit: 412)
        }
        return story.script
    }

    private mutating func win() {
        let request = stand(26_000, 2, 6, voter: 1, timer: 1_400)
        let vote = Self.message(1, 2, 6, .voteReply(isPreVote: false, refusal: nil))
        script.raft(26_500_000, 1, 6, .roleChanged(.follower))
        script.raft(26_500_000, 1, 6, .voteCast(for: Self.id(2), isPreVote: false))
        turn(26_500, 1, timer: 1_500, [request, vote]) { ($0.role, $0.term, $0.vote) = (.follower, 6, Self.id(2)) }
        time(26_500, .slow, flights: [vote])
        time(27_000, .slow)
        script.raft(27_000_000, 2, 6, .elected(votes: 2, voters: 3))
        turn(27_000, 2, timer: nil, [vote]) { frame in
            (frame.role, frame.leader) = (.leader, Self.id(2))
            Self.appendFirstEntry(&frame, commit: 411)
        }
        turn(27_500, 1, timer: 1_500) { Self.appendFirstEntry(&$0, commit: 411) }
        script.raft(28_000_000, 2, 6, .firstCommit(LogIndex(412)))
        turn(28_000, 2, timer: nil) { $0.commit = 412 }
        script.cluster(28_000_000) { cluster in
            for place in cluster.members.indices {
                (cluster.members[place].role, cluster.members[place].term) = (place == 1 ? .leader : .follower, 6)
            }
        }
    }

    private static func appendFirstEntry(_ frame: inout NodeFrame, commit: UInt64) {
        (frame.lastIndex, frame.durable, frame.commit) = (412, 412, commit)
        frame.runs.append(.init(first: 412, term: 6))
        frame.entries = [FrameEntry(index: 412, operation: "new leader")]
    }

    /// Plays the story in Elections up to a moment.
    static func show(until end: Int64, in session: inout Session) {
        let script = story(start: session.model.now)
        script.play(to: &session, until: end * 1_000)
        session.advance(to: script.moment(end * 1_000))
        session.press(KeyPress("4"))
    }
}
