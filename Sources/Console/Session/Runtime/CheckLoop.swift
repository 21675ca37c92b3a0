import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckSystem
import Synchronization

/// Runs the collector for as long as a session lasts. It makes a round at once when the monitor sees a change.
final class CheckLoop: Sendable {
    /// The pause after a round that has left a check open, and after one that has found a failure.
    private static let pauseMilliseconds: (open: Int64, failed: Int64) = (1_000, 2_000)
    /// A stream of changes must not cause a stream of rounds.
    private static let shortestPauseMilliseconds: Int64 = 250

    let collector: EvidenceCollector
    /// The pause while all claims hold.
    private let calmMilliseconds: Int64
    /// Opens when something has changed since the last round began.
    private let change = Mutex(Latch())
    private let outline = Mutex<[Outline]>([])

    /// The facts about a member whose change makes the last round obsolete.
    private struct Outline: Equatable {
        var id: MemberID
        var isUp: Bool
        var isRunning: Bool
        var role: MemberState.Role
        var hearsLeader: Bool?
        var refusal: String?
        var lostPeers: [MemberID]
    }

    /// - Parameter isUnattended: no person looks at the result, so a calm cluster is checked less often.
    init(_ client: EtcdClient, name: String, metricsEndpoints: [Endpoint], ownsMembers: Bool, isUnattended: Bool) {
        var options = EvidenceCollector.Options()
        (options.metricsEndpoints, options.ownsMembers) = (metricsEndpoints, ownsMembers)
        let access = ClientAccess(client, metricsEndpoints: metricsEndpoints)
        collector = EvidenceCollector(access, name: name, given: client.configuration.endpoints, options: options)
        calmMilliseconds = isUnattended ? 30_000 : 10_000
    }

    func wake() { change.withLock { $0 }.open() }

    /// Takes each state that the monitor publishes.
    func observe(_ cluster: ClusterState) {
        let new = cluster.members.map { member in
            Outline(
                id: member.id, isUp: member.isUp, isRunning: member.health == .up, role: member.role,
                hearsLeader: member.hearsLeader, refusal: member.refusal,
                lostPeers: member.peers?.filter { $0.isConnected == false }.map(\.id) ?? [])
        }
        if outline.withLock({ exchange(&$0, with: new) != new }) { wake() }
    }

    func run(_ report: @escaping @Sendable (EvidenceCollector.Look) async -> Void) async {
        await withDiscardingTaskGroup { group in
            group.addTask { [collector] in
                while (try? await Task.sleep(for: .seconds(30), tolerance: .seconds(5))) != nil {
                    await collector.hashLargeStoreIfDue()
                }
            }
            while !Task.isCancelled {
                let changed = Latch()
                change.withLock { $0 = changed }
                let look = await collector.look()
                if Task.isCancelled { return }
                await report(look)
                let shortest = CheckLoop.shortestPauseMilliseconds
                try? await Task.sleep(for: .milliseconds(shortest))
                await changed.wait(within: .milliseconds(pauseMilliseconds(after: look) - shortest))
            }
        }
    }

    private func pauseMilliseconds(after look: EvidenceCollector.Look) -> Int64 {
        guard let checks = look.cluster.checks, checks.isDecided else { return CheckLoop.pauseMilliseconds.open }
        return checks.failures.isEmpty ? calmMilliseconds : CheckLoop.pauseMilliseconds.failed
    }
}
