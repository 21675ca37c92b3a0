import Base
import NIOCore

/// Keeps a busy member's loop reading its peers.
///
/// NIO looks at a loop's sockets only when no task is due. While clients or background work ask for one turn after the
/// other, no heartbeat would be read. So after a streak of turns, the next one waits for a moment.
struct TurnPace {
    static let pause = TimeAmount.microseconds(30)
    private static let longestStreak = TimeSpan.milliseconds(2)
    /// A turn that begins this soon after the last one belongs to its streak.
    private static let gap = TimeSpan.microseconds(20)

    /// On a busy machine the turns of a streak may be further apart. So this much work causes a pause, too.
    private static let mostWork = TimeSpan.milliseconds(20)

    private var streakBegan = Instant.zero
    private var turnBegan: Instant?
    private var lastEnd = Instant.zero
    /// The time in turns since the last pause.
    private var work = TimeSpan.zero

    mutating func mustLookAtSockets(at now: Instant) -> Bool {
        let isInStreak = now - lastEnd < TurnPace.gap
        let mustLook = isInStreak && now - streakBegan > TurnPace.longestStreak || work > TurnPace.mostWork
        if mustLook || !isInStreak { streakBegan = now }
        if mustLook { work = .zero }
        turnBegan = now
        return mustLook
    }

    mutating func turnEnded(at now: Instant) {
        lastEnd = now
        if let began = turnBegan.take() { work = work + (now - began) }
    }
}
