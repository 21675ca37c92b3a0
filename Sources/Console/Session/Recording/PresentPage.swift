import QuarterdeckConnections
import QuarterdeckIncidents
import QuarterdeckModel
import QuarterdeckPlatform
import Synchronization

/// Follows the events of a console for the first page of Incidents, away from the console's thread.
final class PresentPage: Sendable {
    private let queue = DispatchQueue(label: "facts")
    private let facts: Mutex<RecentFacts>

    /// - Parameter logs: the names of the logs that are read from the start.
    init(logs: [String]) { facts = Mutex(RecentFacts(at: Clock.now(), logs: logs)) }

    func hear(_ event: DataEvent) {
        switch event {
        case .cluster, .metrics, .logs, .events:
            let now = Clock.now()
            queue.async { [self] in facts.withLock { $0.receive(event, at: now) } }
        default: break
        }
    }

    /// Answer: `.report`.
    func report(to mailbox: Mailbox) {
        queue.async { [self] in
            let report = facts.withLock { $0.report(at: Clock.now(), zone: Clock.timeZone) }
            mailbox.post(.report(.now, report))
        }
    }
}
