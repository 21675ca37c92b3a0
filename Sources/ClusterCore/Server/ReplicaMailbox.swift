import Base
import NIOConcurrencyHelpers
import NIOCore
import Replica
import Store

/// The inputs of a member's next turn. Any thread fills it, and the first input wakes the loop.
///
/// Threads and connections know only the mailbox, so they can be made before the driver that uses them.
final class ReplicaMailbox: @unchecked Sendable {
    // @unchecked: `content` has a lock, and `driver` is confined to `loop`.
    struct Content {
        var events: [ReplicaEvent] = []
        var arrivals: [RequestArrival] = []
        var returned: [(stream: WatchStreamID, responses: ReturnedResponses)] = []
        var hasJobRun = false
        var hasSideJobRun = false
        var isTurnDue = false
    }

    let loop: any EventLoop
    let content = NIOLockedValueBox(Content())
    /// nil before the driver's first turn and after its end. Inputs wait for that first turn.
    var driver: ReplicaDriver?

    init(loop: any EventLoop) { self.loop = loop }

    func post(_ event: ReplicaEvent) { fill { $0.events.append(event) } }

    @inline(__always)
    func fill(_ change: (inout Content) -> Void) {
        let wakes = content.withLockedValue { content in
            change(&content)
            return !exchange(&content.isTurnDue, with: true)
        }
        if wakes { loop.execute { self.wake() } }
    }

    private func wake() {
        guard let driver else { return content.withLockedValue { $0.isTurnDue = false } }
        driver.pacedTurn()
    }
}
