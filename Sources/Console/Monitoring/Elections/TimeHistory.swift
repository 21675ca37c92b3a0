import Base
import QuarterdeckModel

/// The past speeds of a playground's time. It converts real spans into the nodes' spans, and finds the figures that
/// slow motion has distorted.
package struct TimeHistory: Hashable, Sendable {
    /// Each step makes two changes, and an election in slow motion four.
    private static let maxChanges = 4_096

    /// The newest report.
    package private(set) var now = ClusterTime()
    /// The reports of a new mode or pace, without their messages.
    private var changes: [ClusterTime] = []

    package init() {}

    package mutating func take(_ time: ClusterTime) {
        if time.mode != now.mode || time.mode == .slow && time.slowdown != now.slowdown {
            if changes.count == Self.maxChanges { changes.removeFirst(Self.maxChanges / 4) }
            let at = max(time.at, changes.last?.at ?? .epoch)
            var change = ClusterTime(mode: time.mode, atMicroseconds: at.microseconds)
            change.slowdown = time.slowdown
            changes.append(change)
        }
        now = time
    }

    package func mode(at: Moment) -> ClusterTime.Mode {
        changes.last { $0.at <= at }?.mode ?? .normal
    }

    /// The time that passed on the nodes' clocks between two wall times.
    package func nodeTime(from start: Moment, to end: Moment) -> TimeSpan {
        var sum = TimeSpan.zero
        var end = end
        for change in changes.reversed() where change.at < end {
            guard end > start else { break }
            sum = sum + change.nodeTime(in: end.since(max(start, change.at)))
            end = change.at
        }
        return sum + max(.zero, end.since(start))
    }

    /// The wall time at which a span on the nodes' clocks began.
    package func start(of span: TimeSpan, endingAt end: Moment) -> Moment {
        var span = span
        var end = end
        for change in changes.reversed() where change.at < end && span > .zero {
            let length = end.since(change.at)
            let passed = change.nodeTime(in: length)
            if passed >= span { return end.earlier(by: length.scaled(by: span, over: passed)) }
            span = span - passed
            end = change.at
        }
        return end.earlier(by: span)
    }

    /// Whether the time was slow or held at any moment between two wall times.
    package func wasSlowed(from start: Moment, to end: Moment) -> Bool {
        mode(at: start) != .normal
            || changes.contains { $0.mode != .normal && $0.at >= start && $0.at <= end }
    }
}
