import QuarterdeckPlayground
import QuarterdeckSystem
import Synchronization
import Server

/// Makes clients, faults and the console's own changes wait for the companions before it. The nodes' ports open before
/// the playground has copied its data for `reset data`, and an early write would become a part of that copy.
package final class StartGate: PlaygroundCompanion {
    /// In their order. nil: work is not held back.
    private let postponed: Mutex<[@Sendable () -> Void]?> = Mutex([])
    let opened = Latch()

    package init() {}

    /// Call this before the nodes start.
    func close(_ host: any NodeHost) async { await host.clients?.holdOtherProcesses(true) }

    package func begin(on playground: RunningPlayground) async { await open(playground.host) }

    func open(_ host: any NodeHost) async {
        defer { opened.open() }
        // The session ends, and its nodes with it.
        guard !Task.isCancelled else { return }
        await host.clients?.holdOtherProcesses(false)
        while let work = takeNext() { work() }
    }

    /// Runs `work` when the gate opens, after the work before it.
    /// - Returns: false if the gate is open, and `work` is left to the caller.
    func postpone(_ work: @escaping @Sendable () -> Void) -> Bool { postponed.withLock { $0?.append(work) != nil } }

    private func takeNext() -> (@Sendable () -> Void)? {
        postponed.withLock { queue in
            if queue?.isEmpty == true { queue = nil }
            return queue?.removeFirst()
        }
    }
}
