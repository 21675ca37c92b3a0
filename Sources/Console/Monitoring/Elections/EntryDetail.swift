import QuarterdeckModel

/// The facts about one log entry, joined from the frames of all nodes.
package struct EntryDetail: Hashable, Sendable {
    package enum Fate: Hashable, Sendable {
        case committed
        /// No node knows that it is committed, and it still can be.
        case open
        /// This node has committed an entry that excludes it.
        case overruled(by: MemberID)
        /// No node has it any more.
        case gone
    }

    /// nil: no frame describes it.
    package var entry: FrameEntry?
    /// The caller that still waits. Empty if its name is not known. nil: none is reported.
    package var waiter: String?
    /// The nodes that have it on disk, and those that are still writing it.
    package var stored: [MemberID] = []
    package var writing: [MemberID] = []
    package var fate = Fate.open
    /// The newest report of a node that dropped it.
    package var loss: FrameHistory.Loss?
}

extension ElectionHistory {
    package func detail(of id: EntryID, in picture: ClusterPicture) -> EntryDetail {
        var detail = EntryDetail()
        detail.loss = frames.losses.last { loss in
            loss.at <= picture.at && loss.indexes.contains(id.index) && loss.before.term(at: id.index) == id.term
        }
        detail.entry = detail.loss?.before.entries.first { $0.index == id.index }
        var isCommitted = false
        for node in picture.nodes where node.has(id) {
            guard let frame = node.frame else { continue }
            if frame.durable >= id.index { detail.stored.append(node.id) } else { detail.writing.append(node.id) }
            isCommitted = isCommitted || frame.commit >= id.index
            guard let entry = frame.entries.first(where: { $0.index == id.index }) else { continue }
            detail.entry = entry
            if entry.isAwaited, !node.isOld { detail.waiter = entry.program }
        }
        if isCommitted {
            detail.fate = .committed
        } else if detail.stored.isEmpty, detail.writing.isEmpty, detail.loss != nil {
            detail.fate = .gone
        } else if let other = picture.nodes.first(where: { $0.excludes(id) }) {
            detail.fate = .overruled(by: other.id)
        }
        return detail
    }
}

extension ClusterPicture.Node {
    /// It has committed another entry at that index, or an entry of a later term before it.
    fileprivate func excludes(_ id: EntryID) -> Bool {
        guard let frame, let term = frame.term(at: min(id.index, frame.commit)) else { return false }
        return frame.commit >= id.index ? term != id.term : term > id.term
    }
}

extension ClusterPicture {
    /// The uncommitted entries of a node that no node of the majority's side has. nil: it has none.
    package func stranded(on node: Node) -> ClosedRange<UInt64>? {
        guard let frame = node.frame, frame.lastIndex > frame.commit else { return nil }
        let others = nodes.filter { $0.id != node.id && $0.state != .cutOff }.compactMap(\.frame)
        guard !others.isEmpty else { return nil }
        // Logs can begin to differ only where a run begins or a log ends.
        let edges =
            [frame.commit + 1] + frame.runs.map(\.first)
            + others.flatMap { [$0.lastIndex + 1] + $0.runs.map(\.first) }
        let first = edges.filter { index in
            guard index > frame.commit, let term = frame.term(at: index) else { return false }
            return others.allSatisfy { index > $0.lastIndex || $0.term(at: index).map { $0 != term } ?? false }
        }.min()
        return first.map { $0...frame.lastIndex }
    }
}
