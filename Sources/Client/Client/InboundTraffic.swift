import NIOCore
import Synchronization

/// Counts what a client receives, to distinguish a full link from a slow server.
///
/// A tunnel carries all connections in one queue. So a small response can wait for seconds behind a large one, even
/// on a connection of its own.
package final class InboundTraffic: Sendable {
    /// The start of a call.
    package struct Mark: Sendable {
        fileprivate var at: NIODeadline
        fileprivate var bytes: Int
    }

    private struct Calls {
        var recent: [(sentAt: NIODeadline, took: TimeAmount)] = []
        var quickest: TimeAmount?
    }

    /// More than probes and pings receive while one call waits.
    static let bulkBytes = 16 << 10
    /// The probes of one poll are sent within this time.
    private static let margin = TimeAmount.milliseconds(50)
    private static let recentLimit = 16

    private let bytes = Atomic(0)
    private let calls = Mutex(Calls())

    package var mark: Mark { Mark(at: .now(), bytes: bytes.load(ordering: .relaxed)) }

    func received(bytes count: Int) { bytes.wrappingAdd(count, ordering: .relaxed) }

    /// Takes the response to a call that names its endpoint.
    func answered(sentAt: NIODeadline) {
        let took = NIODeadline.now() - sentAt
        calls.withLock { calls in
            calls.recent = calls.recent.suffix(Self.recentLimit - 1) + [(sentAt, took)]
            calls.quickest = min(calls.quickest ?? took, took)
        }
    }

    /// True if the call is late, much has arrived since its start, and no other call has passed that traffic.
    package func hasDelayedCall(since start: Mark) -> Bool {
        let now = mark
        guard now.bytes - start.bytes >= Self.bulkBytes else { return false }
        let waited = now.at - start.at
        return calls.withLock { calls in
            waited > (calls.quickest ?? .zero) * 2 + Self.margin
                && !calls.recent.contains { $0.sentAt + Self.margin >= start.at && $0.took * 2 <= waited }
        }
    }
}

extension EtcdClient {
    package var traffic: InboundTraffic { core.traffic }
}
