import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

extension Canvas {
    /// A lane: one glyph for each stretch of time.
    /// A short candidacy is not hidden by what came of it, except by winning or dying.
    package mutating func lane(_ lane: NodeLane, _ axis: TimeAxis, _ row: Int, until end: Moment) {
        let changes = lane.changes(from: axis.start, to: min(end, axis.end))
        var next = 0
        var state: MemberCondition?
        var lastKnown: MemberCondition?
        for column in axis.column..<axis.endColumn where axis.time(of: column) <= end {
            let stop = axis.time(of: column + 1)
            var entered: [MemberCondition] = []
            while next < changes.count, changes[next].at < stop {
                // A leader that was out of sight and still reports that role has not won an election.
                let isBack =
                    changes[next].state == .leader
                    && [.cutOff, .paused, .hung, .unreachable, .leader].contains(lastKnown)
                if changes[next].at > axis.start, state != nil, !isBack { entered.append(changes[next].state) }
                state = changes[next].state
                if state != .unknown { lastKnown = state }
                next += 1
            }
            guard let state else { continue }
            let shown =
                entered.contains(.leader)
                ? .leader
                : entered.contains(.down)
                    ? .down
                    : entered.contains(.candidate)
                        ? .candidate : entered.contains(.preCandidate) ? .preCandidate : state
            let (scalar, slot): (Unicode.Scalar, Slot) =
                switch shown {
                case .leader: (entered.contains(.leader) ? "♛" : "━", .leader)
                case .follower: ("─", .follower)
                case .preCandidate: ("◌", .candidate)
                case .candidate: ("╌", .candidate)
                case .learner: ("─", .learner)
                case .paused, .stopping, .blocked: ("‖", .warn)
                case .cutOff: ("≠", .warn)
                case .hung: ("‖", .down)
                case .down: entered.contains(.down) ? ("✕", .down) : ("╎", .faint)
                case .noLeader: ("┄", .warn)
                case .answers: ("·", .dim)
                case .unreachable: ("─", .faint)
                case .unknown: ("?", .faint)
                case .starting: ("·", .faint)
                }
            glyph(scalar, column, row, .ink(slot, scalar == "♛" || scalar == "✕" ? .bold : []))
        }
    }
}
