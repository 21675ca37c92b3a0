import Algorithms
import Base
import QuarterdeckModel

/// A message between two nodes, at the moment of a picture.
package struct Transit: Hashable, Sendable {
    package enum Fate: Hashable, Sendable {
        /// The part of the way behind it, in percent. nil: the time of its arrival is not known.
        case onTheWay(percent: Int?)
        case arrived
        /// It never left: the link is cut, or has no connection.
        case noLink
        /// Slow motion lost it: by a command, a cut or a dead receiver.
        case dropped
    }

    package var message: FrameMessage
    package var fate: Fate
    /// Names a message of slow motion for `TimeCommand.drop`.
    package var flight: UInt64?

    package var isOnTheWay: Bool { if case .onTheWay = fate { true } else { false } }

    /// The message keeps a calm cluster going, and changes neither a log nor a vote.
    package var isRoutine: Bool {
        switch message.kind {
        case .heartbeat, .heartbeatReply, .readRequest, .readReply, .append(_, 0, _): true
        default: false
        }
    }
}

extension ElectionHistory {
    /// The nodes' time after which a message without a report of its arrival is not shown any more.
    private static let transitLimit = TimeSpan.seconds(1)
    /// The nodes' time for which a message is still shown after its end, so that one can read it in slow motion.
    private static let afterglow = TimeSpan.milliseconds(400)
    /// The frames of a node that are searched, before and after the moment.
    private static let searchedFrames = 96

    private struct Sending {
        var at: Moment
        var message: FrameMessage
        var end: (at: Moment, fate: Transit.Fate)?
    }

    /// The messages on their way at a wall time, oldest first. Those that have just ended follow, newest first.
    package func traffic(at: Moment) -> [Transit] {
        var moving: [Transit] = []
        var ended: [(at: Moment, transit: Transit)] = []
        for sending in sendings(around: at) {
            if let end = sending.end, end.at <= at {
                guard time.nodeTime(from: end.at, to: at) < Self.afterglow else { continue }
                ended.append((end.at, Transit(message: sending.message, fate: end.fate)))
            } else if let fate = progress(of: sending, at: at) {
                moving.append(Transit(message: sending.message, fate: fate))
            }
        }
        if time.now.mode != .normal, at >= time.now.at { moving = flights(at: at) }
        return moving + ended.sorted { $0.at > $1.at }.map(\.transit)
    }

    /// Slow motion keeps the messages itself, so its list is exact.
    private func flights(at: Moment) -> [Transit] {
        let passed = time.nodeTime(from: time.now.at, to: at)
        return time.now.flights.map { flight in
            let left = min(max(.zero, flight.left - passed), flight.travel)
            let percent = 100 - (left * 100).count(of: flight.travel)
            return Transit(message: flight.message, fate: .onTheWay(percent: percent), flight: flight.id)
        }
    }

    /// nil: the message may have ended unseen.
    private func progress(of sending: Sending, at: Moment) -> Transit.Fate? {
        let passed = time.nodeTime(from: sending.at, to: at)
        if let end = sending.end {
            let whole = max(.microseconds(1), time.nodeTime(from: sending.at, to: end.at))
            return .onTheWay(percent: (passed * 100).count(of: whole))
        }
        let later = nearFrames(of: sending.message.to, at: at).drop { $0.at < sending.at }
        let isSeen = later.allSatisfy { $0.omittedMessages == 0 }
        let isUp = lanes.first { $0.member == sending.message.to }?.state(at: at) != .down
        return isSeen && isUp && passed < Self.transitLimit ? .onTheWay(percent: nil) : nil
    }

    private func nearFrames(of node: MemberID, at: Moment) -> ArraySlice<NodeFrame> {
        guard let track = frames.tracks[node] else { return [] }
        let end = track.partitioningIndex { $0.at > at }
        return track[max(0, end - Self.searchedFrames)..<min(track.count, end + Self.searchedFrames)]
    }

    /// The messages that were sent shortly before a time, oldest first, each with its reported end.
    private func sendings(around at: Moment) -> [Sending] {
        let limit = Self.transitLimit + Self.afterglow
        var sent: [Sending] = []
        var ends: [FrameMessage: [(at: Moment, fate: Transit.Fate)]] = [:]
        for lane in lanes {
            let near = nearFrames(of: lane.member, at: at)
            let first = near.partitioningIndex { time.nodeTime(from: $0.at, to: at) < limit }
            for frame in near[first...] {
                let stamp = frame.at
                for message in frame.messages {
                    if message.to == frame.node {
                        ends[message, default: []].append((stamp, .arrived))
                    } else if stamp <= at {
                        sent.append(Sending(at: stamp, message: message, end: message.isLost ? (stamp, .noLink) : nil))
                    }
                }
            }
        }
        for drop in frames.drops { ends[drop.message, default: []].append((drop.at, .dropped)) }
        // Heartbeats are all equal. The first end after a sending counts, so that a lost one does not stay forever.
        for place in sent.indices where sent[place].end == nil {
            let start = sent[place].at
            sent[place].end = ends[sent[place].message]?.filter { $0.at >= start }.min { $0.at < $1.at }
        }
        return sent.sorted { $0.at < $1.at }
    }
}
