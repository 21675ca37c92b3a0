import Base
import QuarterdeckModel

/// A replay of an election, and its position. Steps are microseconds or seconds apart, so the pace follows the action:
/// it is quick while only timers run, slow while messages travel, and each other step gets the time to be read.
package struct ElectionReplay: Hashable, Sendable {
    /// A part of the election that is played at one pace. Its ends are equal for a pause.
    private struct Stretch: Hashable {
        var from: Moment
        var to: Moment
        var ticks: Int
    }

    /// The real time between two calls of `advance`.
    package static let tick: TimeSpan = .milliseconds(50)
    /// The ticks for all requests of one round, and for all responses: as long as in slow motion.
    private static let travelTicks: Int = 28
    private static let readingTicks: Int = 16
    /// The ticks for a wait of `longWait` or more, and for the result.
    private static let waitTicks: Int = 44
    private static let longWait: TimeSpan = .milliseconds(100)

    /// The number of the election.
    package let election: Int
    private var stretches: ArraySlice<Stretch> = []
    private var ticks: Int = 0

    /// nil: the election does not have this step.
    /// - Parameter first: the index of a step of its summary.
    package init?(_ election: Election, from first: Int = 0, in history: ElectionHistory) {
        let steps: [Election.Step] = history.summary(of: election)
        guard steps.indices.contains(first), let last = steps.last else { return nil }
        self.election = election.number
        let span: ClosedRange<Moment> = steps[first].at...max(steps[first].at, last.at)
        let legs: [ClosedRange<Moment>] = history.voteLegs(during: span)
        let cuts: [Moment] = Set(steps[first...].map(\.at) + legs.flatMap { [$0.lowerBound, $0.upperBound] }).sorted()
        for (from, to) in zip(cuts, cuts.dropFirst()) {
            // The messages of a round need no pause: their words are beside them.
            let isRead: Bool = steps.contains { $0.at == from && ($0.lastAt == nil || legs.isEmpty) }
            if isRead { stretches.append(Stretch(from: from, to: from, ticks: Self.readingTicks)) }
            let length: TimeSpan = to.since(from)
            let shares: [Int] = legs.filter { $0.lowerBound <= from && to <= $0.upperBound }.map { leg in
                (length * Int64(Self.travelTicks)).count(of: leg.upperBound.since(leg.lowerBound)) + 1
            }
            let isLong: Bool = history.time.nodeTime(from: from, to: to) >= Self.longWait
            stretches.append(Stretch(from: from, to: to, ticks: shares.max() ?? (isLong ? Self.waitTicks : 1)))
        }
        stretches.append(Stretch(from: span.upperBound, to: span.upperBound, ticks: Self.waitTicks))
    }

    private var stretch: Stretch { stretches[stretches.startIndex] }

    /// The time that the picture shows.
    package var moment: Moment {
        stretch.from.later(by: stretch.to.since(stretch.from) * Int64(ticks) / Int64(stretch.ticks))
    }

    /// The real seconds that one second of the nodes takes at the moment, to two digits. nil: it pauses.
    package func slowdown(in time: TimeHistory) -> Int? {
        let length: TimeSpan = time.nodeTime(from: stretch.from, to: stretch.to)
        guard length > .zero else { return nil }
        let exact: Int = max(1, (Self.tick * Int64(stretch.ticks) + length / 2).count(of: length))
        let unit: Int = "\(exact)".dropFirst(2).reduce(1) { unit, _ in unit * 10 }
        return (exact + unit / 2) / unit * unit
    }

    /// - Returns: false at its end, where it stays.
    package mutating func advance() -> Bool {
        if ticks + 1 < stretch.ticks {
            ticks += 1
        } else if stretches.count > 1 {
            (stretches, ticks) = (stretches.dropFirst(), 0)
        } else {
            return false
        }
        return true
    }
}

extension ElectionHistory {
    /// For the requests of each round of votes, and for its responses: from the first sending to the last arrival.
    fileprivate func voteLegs(during span: ClosedRange<Moment>) -> [ClosedRange<Moment>] {
        let near: [NodeFrame] = frames.tracks.values.flatMap { $0.filter { span.contains($0.at) } }
        var sent: [FrameMessage: Moment] = [:]
        var legs: [(first: FrameMessage, time: ClosedRange<Moment>)] = []
        for frame in near.sorted(by: { ($0.at, $0.node) < ($1.at, $1.node) }) {
            for message in frame.messages where message.concernsElection {
                if message.from == frame.node { sent[message] = frame.at }
                guard message.to == frame.node, let start = sent.removeValue(forKey: message), start < frame.at else {
                    continue
                }
                let place: Int? = legs.lastIndex {
                    $0.first.isInLeg(of: message)
                        && time.nodeTime(from: $0.time.upperBound, to: start) < .milliseconds(50)
                }
                if let place {
                    legs[place].time = min(start, legs[place].time.lowerBound)...frame.at
                } else {
                    legs.append((message, start...frame.at))
                }
            }
        }
        return legs.map(\.time)
    }
}

extension FrameMessage {
    fileprivate func isInLeg(of other: FrameMessage) -> Bool {
        guard case .voteReply(let isPreVote, _) = kind, case .voteReply(isPreVote, _) = other.kind else {
            return (from, term, kind) == (other.from, other.term, other.kind)
        }
        return to == other.to
    }
}
