import QuarterdeckPlayground
import QuarterdeckSystem
import Server

/// Makes clients, faults and the console's own changes wait for the companions before it. The nodes' ports open before
/// the playground has copied its data for `reset data`, and an early write would become a part of that copy.
package final class StartGate: PlaygroundCompanion {
    private let postponed = PostponedWork()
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
        postponed.release()
    }

    /// Runs `work` when the gate opens, after the work before it.
    /// - Returns: false if the gate is open, and `work` is left to the caller.
    func postpone(_ work: @escaping @Sendable () -> Void) -> Bool { postponed.postpone(work) }
}
