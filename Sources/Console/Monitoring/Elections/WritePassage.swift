import Base
import QuarterdeckModel

/// The logs of a calm cluster, slowed for the eye. A write takes a millisecond, so the picture shows the entries of one
/// period during the next: the leader appends them, they travel, the followers append them, and the leader commits.
package struct WritePassage: Hashable, Sendable {
    package static let period: TimeSpan = .seconds(2)
    /// The percentages of a period at which the entries have arrived, and at which the responses have.
    private static let arrival: Int = 45
    private static let commit: Int = 85
    /// The reports of a period are complete this long after its end.
    private static let reportDelay: TimeSpan = .milliseconds(100)

    /// The present roles and timers, with the logs of this moment of the passage.
    package private(set) var picture: ClusterPicture
    package private(set) var traffic: [Transit] = []

    /// - Parameter present: stays as it is, unless the same nodes have had the same leader since the period began.
    package init(_ present: ClusterPicture, in history: ElectionHistory) {
        picture = present
        let phase: TimeSpan = .microseconds(present.at.microseconds % Self.period.microseconds)
        let end: Moment = present.at.earlier(by: phase + Self.reportDelay)
        guard let leader = present.leader?.frame, let after = Self.logs(at: end, like: present, in: history) else {
            return
        }
        let before: [NodeFrame?] = Self.logs(at: end.earlier(by: Self.period), like: present, in: history) ?? after
        let percent: Int = (phase * 100).count(of: Self.period)
        for place in picture.nodes.indices {
            guard let old = before[place], var shown = after[place] else { continue }
            let isReceiver: Bool = shown.node != leader.node && shown.lastIndex > old.lastIndex
            if isReceiver, percent < Self.commit { traffic.append(Self.transit(at: percent, old, shown, leader)) }
            if shown.node != leader.node, percent < Self.arrival { shown = old }
            if percent < Self.commit { shown.commit = min(shown.commit, old.commit) }
            picture.nodes[place].show(logOf: shown)
        }
    }

    /// nil: a role, a term or the speed was different then.
    private static func logs(at: Moment, like present: ClusterPicture, in history: ElectionHistory) -> [NodeFrame?]? {
        let nodes: [ClusterPicture.Node] = history.picture(at: at).nodes
        let isSame: Bool = nodes.elementsEqual(present.nodes) {
            ($0.id, $0.state, $0.term, $0.frame?.role) == ($1.id, $1.state, $1.term, $1.frame?.role)
        }
        return isSame && !history.time.wasSlowed(from: at, to: present.at) ? nodes.map(\.frame) : nil
    }

    private static func transit(at percent: Int, _ old: NodeFrame, _ new: NodeFrame, _ leader: NodeFrame) -> Transit {
        guard percent < arrival else {
            let reply = FrameMessage(
                from: new.node, to: leader.node, term: leader.term, kind: .appendAccepted(through: new.lastIndex))
            return Transit(message: reply, fate: .onTheWay(percent: (percent - arrival) * 100 / (commit - arrival)))
        }
        let count = Int(clamping: new.lastIndex - old.lastIndex)
        let append = FrameMessage(
            from: leader.node, to: new.node, term: leader.term,
            kind: .append(after: old.lastIndex, count: count, commit: old.commit))
        return Transit(message: append, fate: .onTheWay(percent: percent * 100 / arrival))
    }
}
