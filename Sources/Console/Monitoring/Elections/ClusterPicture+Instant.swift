import Base
import QuarterdeckModel

/// Makes one instant of reports with different ages, so that a picture shows only states that Raft allows.
extension ElectionHistory {
    /// The reports of different nodes reach the console within this time of each other.
    private static let reportSkew: TimeSpan = .seconds(1)

    /// The nodes at a wall time.
    package func picture(at: Moment) -> ClusterPicture {
        var picture: ClusterPicture = reports(at: at)
        let oldest: Moment = clock.earlier(by: Self.reportSkew)
        func isEarly(_ node: ClusterPicture.Node) -> Bool {
            guard let frame = node.frame, frame.at > oldest, picture.lacksCause(of: frame) else { return false }
            return frames.frames(of: node.id, at: frame.at.justBefore) != nil
        }
        // An effect waits for the report of its cause.
        while let place = picture.nodes.firstIndex(where: isEarly), let frame = picture.nodes[place].frame {
            picture.nodes[place] = node(of: lanes[place], at: at, reportedUntil: frame.at.justBefore)
        }
        picture.extendLeadersLogs()
        picture.limitCommits()
        return picture
    }
}

extension ClusterPicture {
    /// Whether the frame has a vote without a candidate, a follower without a leader, or a leader without votes.
    fileprivate func lacksCause(of frame: NodeFrame) -> Bool {
        let current: [NodeFrame] = nodes.filter { !$0.isOld && $0.id != frame.node }.compactMap(\.frame)
        let earlier: [NodeFrame] = current.filter { $0.term < frame.term }
        if earlier.contains(where: { $0.node == frame.vote || $0.node == frame.leader }) { return true }
        if current.contains(where: { $0.node == frame.leader && $0.term == frame.term && $0.role == .candidate }) {
            return true
        }
        let voters: Int = nodes.count(where: \.isVoter)
        return frame.role == .leader && voters - earlier.count(where: { $0.role != .learner }) < quorum
    }

    /// A leader has written each entry of its term before any follower has it, and commits it first.
    fileprivate mutating func extendLeadersLogs() {
        for place in nodes.indices {
            guard var leader = nodes[place].frame, leader.role == .leader else { continue }
            for other in nodes.compactMap(\.frame) where other.term(at: other.lastIndex) == leader.term {
                if leader.runs.last?.term != leader.term { leader.runs += other.runs.suffix(1) }
                leader.lastIndex = max(leader.lastIndex, other.lastIndex)
                if other.term == leader.term, other.term(at: other.commit) == leader.term {
                    leader.commit = max(leader.commit, other.commit)
                }
            }
            nodes[place].show(logOf: leader)
        }
    }

    /// An entry is drawn as committed only when a majority is seen to have it. A silent node may have any entry.
    fileprivate mutating func limitCommits() {
        let voters: [Node] = nodes.filter(\.isVoter)
        guard !voters.isEmpty else { return }
        for place in nodes.indices {
            guard var own = nodes[place].frame else { continue }
            let ends: [UInt64] = voters.map { $0.isOld ? .max : $0.frame?.lastIndex(sharedWith: own) ?? .max }
            own.commit = min(own.commit, ends.sorted(by: >)[quorum - 1])
            nodes[place].show(logOf: own)
        }
    }

    /// The same rule for polls, which ask each member at another moment.
    mutating func alignPolledLogs() {
        guard let leader, leader.frame == nil, let place = nodes.firstIndex(of: leader) else { return }
        let followers: [Node] = nodes.filter { $0.term == leader.term && $0.takesPart }
        guard let commit = followers.compactMap(\.commit).max() else { return }
        nodes[place].commit = commit
        nodes[place].lastIndex = leader.lastIndex.map { max($0, commit) }
    }
}

extension ClusterPicture.Node {
    mutating func show(logOf new: NodeFrame) { (frame, lastIndex, commit) = (new, new.lastIndex, new.commit) }
}

extension NodeFrame {
    /// The end of the part in which both logs are equal. Entries before the reported runs count as equal.
    fileprivate func lastIndex(sharedWith other: NodeFrame) -> UInt64 {
        let end: UInt64 = min(lastIndex, other.lastIndex)
        // Two logs can begin to differ only where a run begins.
        let differing: [UInt64] = (runs + other.runs).map(\.first).filter { index in
            guard let own = term(at: index), let theirs = other.term(at: index) else { return false }
            return own != theirs
        }
        return differing.min().map { max($0, 1) - 1 } ?? end
    }
}
