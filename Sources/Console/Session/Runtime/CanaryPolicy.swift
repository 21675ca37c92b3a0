import Base
import QuarterdeckConnections
import QuarterdeckLedger
import QuarterdeckModel
import Synchronization

/// Starts the canary before a fault, and ends it when a program writes. A program shows the effect of a fault itself,
/// and the canary would run its revisions up.
final class CanaryPolicy: Sendable {
    /// A program without a connection counts as a writer for this long after a write, such as etcdctl in a loop.
    private static let writerMicroseconds: Int64 = 2_000_000

    private struct State {
        /// The shop writes again after an outage in which it has lost its connections.
        var isShopOpen: Bool = false
        /// The end of a program's latest write, by the wall clock.
        var writtenAtMicroseconds: Int64 = 0

        var hasWriter: Bool { isShopOpen || Clock.nowMicroseconds() - writtenAtMicroseconds < writerMicroseconds }
    }

    private let canary: Canary
    private let state: Mutex<State> = Mutex(State())

    init(_ canary: Canary) { self.canary = canary }

    /// Call this before the command takes effect. A scenario starts the canary itself, and a lesson does not want it.
    /// - Parameter scenarios: nil if this console has not started the nodes.
    /// - Parameter hasCaller: whether a program is connected. It may write at any moment.
    func prepare(for command: ClusterCommand, scenarios: ScenarioController?, hasCaller: @autoclosure () -> Bool) {
        guard command.change?.disturbsNodes == true, scenarios?.isRunning == false else { return }
        if case .runScenario = command { return }
        if !state.withLock(\.hasWriter), !hasCaller() { canary.arm() }
    }

    /// Takes each event that is posted to the console.
    func receive(_ event: DataEvent) {
        switch event {
        case .cluster(let cluster): return canary.setHasLeader(cluster.leader != nil)
        case .isShopOpen(let isOpen): state.withLock { $0.isShopOpen = isOpen }
        case .clients(.reports(let reports)):
            let latest: Int64 = Self.latestWrite(in: reports)
            state.withLock { $0.writtenAtMicroseconds = max($0.writtenAtMicroseconds, latest) }
        default: return
        }
        if state.withLock(\.hasWriter) { canary.yieldToProgram() }
    }

    /// A write without a response counts, too. 0: no program has written.
    private static func latestWrite(in reports: [LedgerReport]) -> Int64 {
        var latest: Int64 = 0
        for program in reports.flatMap(\.programs) where !program.isConsole {
            for call in program.calls where call.revision > .zero || call.doubt != nil {
                latest = max(latest, call.at &+ call.tookMicroseconds)
            }
        }
        return latest
    }
}
