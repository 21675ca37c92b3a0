import Algorithms
import QuarterdeckModel

/// The frames that the nodes have reported, and the facts that follow from two frames of one node.
/// All lists are bounded.
package struct FrameHistory: Hashable, Sendable {
    /// The end of a node's log, which the node has dropped.
    package struct Loss: Hashable, Sendable {
        package var at: Moment
        package var node: MemberID
        package var indexes: ClosedRange<UInt64>
        /// The last frame that had the entries.
        package var before: NodeFrame
        /// The leader whose log replaced them. nil: the node lost them in another way, such as a crash before a sync.
        package var leader: MemberID?
    }

    /// A vote or pre-vote that a node refused, because the candidate's log is behind its own.
    package struct ShortLog: Hashable, Sendable {
        package var at: Moment
        package var voter: MemberID
        package var candidate: MemberID
        /// The last entries of both. The candidate's is nil if its request was not reported.
        package var voterEnd: EntryID
        package var candidateEnd: EntryID?
    }

    struct Drop: Hashable, Sendable {
        var at: Moment
        var message: FrameMessage
    }

    /// For each node. A frame takes about 2 KB, and much less while the log does not change.
    package static let frameLimit = 2_048
    /// The newest frames are never thinned: their election may not be known yet.
    private static let recentFrames = frameLimit / 4
    private static let factLimit = 256

    private(set) var tracks: [MemberID: [NodeFrame]] = [:]
    /// The messages that slow motion has lost on their way.
    private(set) var drops: [Drop] = []
    package private(set) var losses: [Loss] = []
    package private(set) var shortLogs: [ShortLog] = []

    /// - Parameter elections: the times whose frames stay when the limit is reached.
    mutating func take(_ new: NodeFrame, elections: () -> [ClosedRange<Moment>]) {
        var frame = new
        if let last = tracks[frame.node]?.last {
            // A clock that was set back must not break the order.
            frame.at = max(frame.at, last.at)
            if frame.entries.isEmpty { frame.entries = Self.entries(of: last, in: frame) }
            // Equal lists share their memory.
            if frame.entries == last.entries { frame.entries = last.entries }
            if frame.runs == last.runs { frame.runs = last.runs }
            if let loss = Self.loss(from: last, to: frame) { losses.append(loss, limit: Self.factLimit) }
        }
        for refusal in Self.shortLogs(in: frame) { shortLogs.append(refusal, limit: Self.factLimit) }
        tracks[frame.node, default: []].append(frame)
        if let track = tracks[frame.node], track.count > Self.frameLimit {
            tracks[frame.node] = Self.thinned(track, keeping: elections())
        }
    }

    mutating func take(_ time: ClusterTime) {
        for message in time.dropped {
            drops.append(Drop(at: time.at, message: message), limit: Self.factLimit)
        }
    }

    /// Forgets the nodes that are not members any more.
    mutating func keep(only members: [MemberID]) {
        for node in tracks.keys where !members.contains(node) { tracks[node] = nil }
    }

    /// The node's newest frame at this time, and the frame after it.
    func frames(of node: MemberID, at: Moment) -> (frame: NodeFrame, next: NodeFrame?)? {
        guard let track = tracks[node] else { return nil }
        let end = track.partitioningIndex { $0.at > at }
        return end == 0 ? nil : (track[end - 1], end < track.count ? track[end] : nil)
    }

    /// Drops the old frames between elections, and then the oldest ones. An election keeps the last frame before it.
    private static func thinned(_ track: [NodeFrame], keeping elections: [ClosedRange<Moment>]) -> [NodeFrame] {
        var kept: [NodeFrame] = []
        var omitted = 0
        var spans = elections.sorted { $0.lowerBound < $1.lowerBound }[...]
        for index in track.indices {
            var frame = track[index]
            spans = spans.drop { $0.upperBound < frame.at }
            let isRecent = index >= track.count - recentFrames
            guard isRecent || spans.first.map({ $0.lowerBound <= track[index + 1].at }) ?? false else {
                omitted += frame.omittedMessages + frame.messages.count
                continue
            }
            frame.omittedMessages += omitted
            omitted = 0
            kept.append(frame)
        }
        return Array(kept.suffix(frameLimit - recentFrames))
    }

    /// A recording has the entries in few frames. The others inherit those that are still in the log.
    private static func entries(of old: NodeFrame, in new: NodeFrame) -> [FrameEntry] {
        old.entries.filter { new.term(at: $0.index) == old.term(at: $0.index) }.map { entry in
            var entry = entry
            entry.isAwaited = entry.isAwaited && entry.index > new.commit
            return entry
        }
    }

    private static func loss(from old: NodeFrame, to new: NodeFrame) -> Loss? {
        // Two logs can begin to differ only where a run begins or a log ends.
        let edges = [old.commit + 1, new.lastIndex + 1] + (old.runs + new.runs).map(\.first)
        let first = edges.filter { index in
            guard index > old.commit, let term = old.term(at: index) else { return false }
            return index > new.lastIndex || new.term(at: index).map { $0 != term } ?? false
        }.min()
        guard let first else { return nil }
        let isReplaced = first <= new.lastIndex && new.leader != .none
        return Loss(
            at: new.at, node: new.node, indexes: first...old.lastIndex, before: old,
            leader: isReplaced ? new.leader : nil)
    }

    private static func shortLogs(in frame: NodeFrame) -> [ShortLog] {
        frame.messages.compactMap { reply in
            guard reply.from == frame.node, case .voteReply(_, .logBehind?) = reply.kind else { return nil }
            var refusal = ShortLog(
                at: frame.at, voter: frame.node, candidate: reply.to,
                voterEnd: EntryID(index: frame.lastIndex, term: frame.term(at: frame.lastIndex) ?? .zero))
            for request in frame.messages where request.from == reply.to {
                guard case .voteRequest(_, let index, let term) = request.kind else { continue }
                refusal.candidateEnd = EntryID(index: index, term: term)
            }
            return refusal
        }
    }
}

/// A log entry. Entries with the same index and term are equal on all nodes (Raft §5.3).
package struct EntryID: Hashable, Sendable {
    package var index: UInt64
    package var term: Term
}
