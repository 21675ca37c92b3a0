import Base
import QuarterdeckModel

/// The nodes at one moment, as they reported themselves. A fact that no node reported is nil.
package struct ClusterPicture: Hashable, Sendable {
    package struct Node: Hashable, Sendable {
        package var id: MemberID
        package var name: String
        /// Its role, or the reason why it is away.
        package var state: MemberCondition
        /// Its last report. nil: etcd, an old recording, or a time whose frames are not kept.
        package var frame: NodeFrame?
        /// The node is down or silent, so that its figures may have changed since.
        package var isOld = false
        package var term: Term?
        /// `.none`: it has not voted in this term.
        package var vote: MemberID?
        /// The election timer at the picture's moment.
        package var timer: NodeFrame.Timer?
        package var lastIndex: UInt64?
        package var commit: UInt64?
        /// Only without a frame.
        package var applied: UInt64?

        /// It runs, and no fault keeps it from the majority.
        package var takesPart: Bool { !isOld && ![.down, .paused, .hung, .cutOff].contains(state) }
        package var isVoter: Bool { state != .learner && frame?.role != .learner }

        /// etcd reports only its committed entries.
        package var logEnd: UInt64? { lastIndex ?? commit }

        package func entry(at index: UInt64) -> EntryID? {
            frame?.term(at: index).map { .init(index: index, term: $0) }
        }
        package func has(_ entry: EntryID) -> Bool { frame?.term(at: entry.index) == entry.term }
    }

    package var at = Moment.epoch
    package var nodes: [Node] = []

    package init() {}

    package subscript(id: MemberID) -> Node? { nodes.first { $0.id == id } }

    package var hasFrames: Bool { nodes.contains { $0.frame != nil } }
    /// The size of a majority.
    package var quorum: Int { nodes.count(where: \.isVoter) / 2 + 1 }

    /// The leader of the newest term that has one, if it takes part.
    package var leader: Node? {
        nodes.filter { $0.state == .leader && $0.takesPart }.max { $0.term ?? .zero < $1.term ?? .zero }
    }

    /// Fills the gaps of the present picture with the nodes' samples, or else with their polled status.
    package mutating func complete(from cluster: ClusterState, samples: [MemberID: NodeSample]) {
        for place in nodes.indices where nodes[place].frame == nil {
            var node = nodes[place]
            node.isOld = [.down, .paused, .hung, .unreachable, .unknown].contains(node.state)
            if let member = cluster.members.first(where: { $0.id == node.id }) {
                if member.term ?? .zero > node.term ?? .zero { (node.term, node.vote) = (member.term, nil) }
                node.lastIndex = member.lastIndex
                (node.commit, node.applied) = (member.commit, member.applied)
            }
            if let sample = samples[node.id], sample.term >= node.term ?? .zero {
                (node.term, node.vote) = (sample.term, sample.vote)
                (node.lastIndex, node.commit, node.applied) = (sample.lastIndex, sample.commit, sample.applied)
            }
            nodes[place] = node
        }
        alignPolledLogs()
    }

    /// The indexes that a drawing of the logs shows, ascending. If the logs differ by more than fits, it keeps their
    /// ends and their commit points.
    package func logIndexes(count: Int, open: UInt64?) -> [UInt64] {
        let ends: [UInt64] = nodes.compactMap(\.logEnd).sorted(by: >)
        let commits: [UInt64] = nodes.compactMap(\.commit)
        let firstOpen: [UInt64] = nodes.compactMap { node in
            node.commit.flatMap { $0 < node.logEnd ?? 0 ? $0 + 1 : nil }
        }
        let last: UInt64 = ends.first ?? 0
        let newest: [UInt64] = (0..<UInt64(max(0, count))).filter { $0 < last }.map { last - $0 }
        var indexes: [UInt64] = []
        for index in [open].compactMap(\.self) + ends + firstOpen + commits + newest {
            if index > 0, indexes.count < count, !indexes.contains(index) { indexes.append(index) }
        }
        return indexes.sorted()
    }
}

extension ElectionHistory {
    /// A node reports several times a second. After this much of the nodes' time, its frame is old.
    private static let silenceLimit = TimeSpan.seconds(3)

    /// Each node's newest report at a wall time. Their ages differ, so `picture(at:)` makes one instant of them.
    /// It costs one binary search for each node.
    func reports(at: Moment) -> ClusterPicture {
        var picture = ClusterPicture()
        picture.at = at
        picture.nodes = lanes.map { node(of: $0, at: at, reportedUntil: at) }
        return picture
    }

    package func hasFrames(at: Moment) -> Bool { lanes.contains { frames.frames(of: $0.member, at: at) != nil } }

    func node(of lane: NodeLane, at: Moment, reportedUntil end: Moment) -> ClusterPicture.Node {
        var node = ClusterPicture.Node(id: lane.member, name: lane.name, state: lane.state(at: at) ?? .starting)
        guard let (frame, next) = frames.frames(of: lane.member, at: end) else {
            // The log of an etcd has its votes.
            let vote: CastVote? = castVotes.last { $0.voter == lane.member && $0.at <= at }
            if vote?.term == term(at: at) {
                (node.term, node.vote) = (vote?.term, vote?.candidate)
            }
            return node
        }
        let passed = time.nodeTime(from: frame.at, to: at)
        let away = lane.lossBefore(at)?.state
        node.frame = frame
        node.isOld =
            away == .down || away == .paused || lane.wasDown(after: frame.at, until: at)
            || passed > Self.silenceLimit + (frame.timer?.left ?? .zero)
        if away == nil, !node.isOld { node.state = MemberCondition(MemberState.Role(frame.role)) }
        (node.term, node.vote) = (frame.term, frame.vote)
        (node.lastIndex, node.commit) = (frame.lastIndex, frame.commit)
        guard var timer = frame.timer, !node.isOld else { return node }
        // While turns are left out, a heartbeat may have restarted the timer unseen.
        if (next ?? frame).omittedMessages == 0 { timer.left = max(.zero, timer.left - passed) }
        node.timer = timer
        return node
    }
}
