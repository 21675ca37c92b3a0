/// Decides when the next frame is due. Input is drawn at once. Data wait for the next frame of their clock, and for
/// processor time: expensive frames come less often. All times are monotonic nanoseconds.
package struct FramePacer {
    /// Why a frame is needed, the most urgent last.
    package enum Reason: Comparable {
        /// Figures that the members report regularly. Each reports at its own moment, and a frame for each would be
        /// most of an idle console's work.
        case figures
        case data
        case input
    }

    private enum Interval {
        /// At most 30 frames a second, also for a key that is held down.
        static let input: Int64 = 33_000_000
        static let data: Int64 = 50_000_000
        /// Longer than a step of the Overview's heartbeat, so that figures share its frames.
        static let figures: Int64 = 300_000_000
        static let unfocused: Int64 = 500_000_000
        /// The clock in the header has seconds.
        static let longest: Int64 = 1_000_000_000
    }

    /// Frames for data get a twentieth of a core, and those of a moving picture a third.
    private var timePerCost: Int64 { isMoving ? 3 : 20 }
    /// They may use the share of this time in advance, so that the answers to a key are drawn without delay.
    private static let burst: Int64 = 2_000_000_000

    package var isFocused = true
    /// The user has asked for slow motion or a replay.
    package var isMoving = false
    /// Data are waiting for the thread. They get its time, apart from one frame a second.
    package var hasBacklog = false
    private var reason: Reason?
    private var lastStart: Int64 = 0
    private var lastEnd: Int64 = 0
    private var lastInputStart: Int64 = 0
    /// The frames so far have used the share of all time until this one.
    private var spentUntil: Int64 = 0

    package mutating func request(_ new: Reason) { reason = max(reason ?? new, new) }

    /// nil: no frame is needed.
    package var due: Int64? {
        guard let reason else { return nil }
        if reason == .input { return lastInputStart + Interval.input }
        let latest = lastEnd + Interval.longest
        if hasBacklog { return latest }
        let interval = !isFocused ? Interval.unfocused : reason == .figures ? Interval.figures : Interval.data
        return min(latest, max(lastStart + interval, spentUntil - Self.burst))
    }

    /// - Parameter cost: the processor time of the frame.
    package mutating func drew(from start: Int64, to end: Int64, cost: Int64) {
        if reason == .input {
            lastInputStart = start
            spentUntil = start
        } else {
            spentUntil = min(max(spentUntil, start) + cost * timePerCost, end + Self.burst + Interval.longest)
        }
        (lastStart, lastEnd) = (start, end)
        reason = nil
    }
}
