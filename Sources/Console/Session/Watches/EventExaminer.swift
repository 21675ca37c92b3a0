import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckValues
import Synchronization

/// Adds the facts to a watch's events that take time to find, so that the console's thread does not wait for them.
/// Both kinds have an allowance. Beyond it a fact stays unknown, and the stream keeps its pace.
final class EventExaminer: Sendable {
    /// A token bucket.
    private struct Allowance {
        let perSecond: Double
        let limit: Double
        private var left: Double
        private var filledAt: Int64 = 0

        init(perSecond: Double, limit: Double) { (self.perSecond, self.limit, left) = (perSecond, limit, limit) }

        mutating func balance(at nanoseconds: Int64) -> Double {
            left = min(limit, left + Double(nanoseconds - filledAt) * perSecond / 1e9)
            filledAt = nanoseconds
            return left
        }

        mutating func spend(_ amount: Double) { left -= amount }
    }

    private struct State {
        /// In nanoseconds: a quarter of a core.
        var comparing = Allowance(perSecond: 0.25e9, limit: 1e9)
        /// In calls to the cluster.
        var asking = Allowance(perSecond: 50, limit: 200)
        /// A lease may have ended long after a deletion up to this revision.
        var past: Revision = 0
    }

    private let client: EtcdClient
    private let state = Mutex(State())

    init(client: EtcdClient) { self.client = client }

    func wentLive(at revision: Revision) { state.withLock { $0.past = revision } }

    func examine(_ changes: [WatchEvent]) async -> [ReceivedEvent] {
        let (now, start) = (Clock.now(), Clock.monotonicNanoseconds())
        var events = changes.map { ReceivedEvent($0, at: now) }
        let deadline = start + Int64(state.withLock { $0.comparing.balance(at: start) })
        var time = start
        for index in events.indices where time < deadline {
            events[index].compare()
            time = Clock.monotonicNanoseconds()
        }
        let past = state.withLock { state in
            state.comparing.spend(Double(time - start))
            return state.past
        }
        func lease(of event: ReceivedEvent) -> LeaseID {
            event.isDelete && event.revision > past ? event.change.previous?.lease ?? 0 : 0
        }
        guard events.contains(where: { lease(of: $0) != 0 }) else { return events }
        let ended = await haveEnded(Set(events.map(lease)).subtracting([0]).sorted { $0.rawValue < $1.rawValue })
        for index in events.indices { events[index].hasLeaseEnded = ended[lease(of: events[index])] }
        return events
    }

    /// Leaves out the leases that were not asked for, or got no answer.
    private func haveEnded(_ leases: [LeaseID]) async -> [LeaseID: Bool] {
        let asked = state.withLock { state in
            let asked = leases.prefix(max(0, Int(state.asking.balance(at: Clock.monotonicNanoseconds()))))
            state.asking.spend(Double(asked.count))
            return asked
        }
        let answers: [LeaseInfo?] = await asked.concurrentMap(width: asked.count) { [client] in
            try? await client.lease($0, options: CallOptions(timeout: .milliseconds(500)))
        }
        return zip(asked, answers).reduce(into: [:]) { $0[$1.0] = $1.1.map { $0.remainingSeconds < 0 } }
    }
}
