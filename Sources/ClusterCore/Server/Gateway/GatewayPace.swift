import DequeModule
import NIOCore

/// Keeps a client loop reading its sockets while the gateway translates large answers to JSON. The links of a loop take
/// turns, with a pause between them: NIO looks at the sockets only when no task is due. Confined to its loop.
final class GatewayPace {
    /// With small keys, this takes some milliseconds.
    static let bytesPerTurn = 128 << 10
    /// An answer of this size never waits.
    static let smallBytes = 8 << 10

    private var bytes = 0
    private var waiting = Deque<() -> Void>()
    private var isTimed = false

    /// Counts the bytes if they may be translated now.
    func admits(_ count: Int) -> Bool {
        guard count > GatewayPace.smallBytes else { return true }
        guard bytes < GatewayPace.bytesPerTurn else { return false }
        bytes += count
        return true
    }

    /// Calls `resume` in a later turn, after those that wait already.
    func wait(on loop: any EventLoop, _ resume: @escaping () -> Void) {
        waiting.append(resume)
        if !isTimed { timeTurn(on: loop) }
    }

    private func timeTurn(on loop: any EventLoop) {
        isTimed = true
        loop.assumeIsolated().scheduleTask(in: TurnPace.pause) { [self] in
            bytes = 0
            while bytes < GatewayPace.bytesPerTurn, let resume = waiting.popFirst() { resume() }
            if waiting.isEmpty { isTimed = false } else { timeTurn(on: loop) }
        }
    }
}
