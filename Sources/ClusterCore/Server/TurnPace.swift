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

    private var streakBegan = Instant.zero
    private var lastEnd = Instant.zero

    mutating func mustLookAtSockets(at now: Instant) -> Bool {
        let mustLook = now - lastEnd < TurnPace.gap && now - streakBegan > TurnPace.longestStreak
        if mustLook || now - lastEnd >= TurnPace.gap { streakBegan = now }
        return mustLook
    }

    mutating func turnEnded(at now: Instant) { lastEnd = now }
}
