import Client
import QuarterdeckConnections
import QuarterdeckHTTP
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckSystem
import Synchronization

/// Starts a playground's nodes, its interface for faults, and its companions.
package final class PlaygroundStart: Sendable {
    private struct State {
        var outcome: Result<RunningPlayground, any Error> = .failure(CancellationError())
        /// The path that the registry gave.
        var entry: String?
    }

    private let companions: [any PlaygroundCompanion]
    /// The nodes begin with the data of this file.
    private let snapshot: String?
    private let isReadOnly: Bool
    private let state = Mutex(State())
    private let isOver = Latch()

    package init(companions: [any PlaygroundCompanion] = [], snapshot: String? = nil, isReadOnly: Bool = false) {
        self.companions = companions
        self.snapshot = snapshot
        self.isReadOnly = isReadOnly
    }

    /// The shop of `--sample`.
    var shop: SampleShop? { companions.lazy.compactMap { $0 as? SampleShop }.first }
    var gate: StartGate? { companions.lazy.compactMap { $0 as? StartGate }.first }

    /// Returns when all companions have begun.
    /// - Throws: the first error of the start.
    package func ready() async throws -> RunningPlayground {
        await isOver.wait()
        return try state.withLock(\.outcome).get()
    }

    /// If one node does not start, the others serve and the companions begin.
    /// - Throws: the first error.
    func run(
        _ host: any NodeHost, _ board: FaultBoard, _ client: EtcdClient, _ observer: LiveObserver, in tasks: TaskTree
    ) async throws {
        defer { isOver.open() }
        var failure: (any Error)?
        await gate?.close(host)
        do {
            if let snapshot { try await host.restore(from: snapshot, bump: 0) }
            do { try await host.start() } catch { failure = NodeHostError("nodes did not start: \(error)") }
            var playground = RunningPlayground(
                host: host, board: board, survey: try PlaygroundNodes(host, observer, client: client), client: client,
                access: host.access)
            playground.access.control = try await openInterface(of: playground, in: tasks)
            register(&playground)
            for companion in companions {
                try await companion.begin(on: playground)
                dropRefusedPassword(of: &playground)
            }
            if let failure { throw failure }
            state.withLock { $0.outcome = .success(playground) }
        } catch {
            await gate?.open(host)
            let first = failure ?? error
            state.withLock { $0.outcome = .failure(first) }
            throw first
        }
    }

    /// The variables must not have a login that fails.
    private func dropRefusedPassword(of playground: inout RunningPlayground) {
        guard playground.host.logins?.hasOwnUsers == true, playground.access.credentials.password != nil else { return }
        playground.access.credentials.forgetPassword()
        unregister()
        register(&playground)
    }

    private func openInterface(of playground: RunningPlayground, in tasks: TaskTree) async throws
        -> PlaygroundAccess.Control
    {
        let interface = FaultInterface(
            host: playground.host, board: playground.board, survey: playground.survey, isReadOnly: isReadOnly)
        let listener = try await HTTPListener.start(.anyLoopbackPort, nil) { [gate] request in
            if request.method == "POST" { await gate?.opened.wait() }
            return await interface.answer(request)
        }
        if !tasks.add({ await listener.serve() }) { listener.close() }
        return PlaygroundAccess.Control(port: listener.port, token: interface.token)
    }

    /// Without a temporary directory, the playground can still be found through its environment.
    private func register(_ playground: inout RunningPlayground) {
        let folder = playground.host.isTemporary ? playground.host.dataDirectory : nil
        let entry = try? PlaygroundRegistry.register(&playground.access, in: folder)
        state.withLock { $0.entry = entry }
        PlaygroundGrowth(playground.host)?.observe {
            [weak self, weak host = playground.host, access = playground.access] _ in
            var access = access
            guard let host, let entry = self?.state.withLock(\.entry) else { return }
            access.endpoints = host.access.endpoints
            try? PlaygroundRegistry.update(entry, with: access)
        }
    }

    func end() async {
        unregister()
        for companion in companions.reversed() { await companion.end() }
        isOver.open()
    }

    func abandon() {
        unregister()
        for companion in companions.reversed() { companion.abandon() }
    }

    private func unregister() {
        if let entry = state.withLock({ $0.entry.take() }) { try? FileManager.default.removeItem(atPath: entry) }
    }
}
