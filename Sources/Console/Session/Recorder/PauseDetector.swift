import QuarterdeckConnections
import QuarterdeckModel
import Synchronization

/// Notices when this process does not run: it is stopped or starved, or its machine is paused.
final class PauseDetector: Sendable {
    private struct State {
        var lastSeen: Moment
        var lostMilliseconds: Int64 = 0
    }

    private static let periodMilliseconds: Int64 = 250
    /// Timers are this late on a machine that is merely busy.
    private static let toleranceMilliseconds: Int64 = 30

    private let state: Mutex<State>
    private let post: @Sendable (RecorderGap) -> Void

    init(at start: Moment, post: @escaping @Sendable (RecorderGap) -> Void) {
        state = Mutex(State(lastSeen: start))
        self.post = post
    }

    func run() async {
        while !Task.isCancelled {
            _ = lostMilliseconds(at: Clock.now())
            await Beat.wait(periodMilliseconds: Self.periodMilliseconds)
        }
    }

    /// The sum of the time that this process has lost so far. A measurement compares it before and after.
    func lostMilliseconds(at now: Moment) -> Int64 {
        let (before, lost) = state.withLock { state in
            let before = exchange(&state.lastSeen, with: now)
            let late = now.since(before).milliseconds - Self.periodMilliseconds
            if late > Self.toleranceMilliseconds { state.lostMilliseconds += late }
            return (before, state.lostMilliseconds)
        }
        if now.since(before).milliseconds >= 2 * Self.periodMilliseconds { post(RecorderGap(.paused, from: before, until: now)) }
        return lost
    }
}

/// Loops that wait for the same beat share one wake-up.
enum Beat {
    static func wait(periodMilliseconds: Int64) async {
        let rest = periodMilliseconds - Clock.monotonicNanoseconds() / 1_000_000 % periodMilliseconds
        try? await Clock.sleep(for: .milliseconds(rest), tolerance: .milliseconds(5))
    }
}
