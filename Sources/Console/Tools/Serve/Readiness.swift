import Logging
import Synchronization

/// Announces that a node can serve: its client ports are open, and its member is ready. Any thread may call it.
final class Readiness: Sendable {
    private struct State {
        var isListening = false
        var isReady = false
        var hasLeader = false
        var isAnnounced = false
    }

    private let state = Mutex(State())
    private let logger: Logger
    private let file: ReadyFile?

    init(logger: Logger, file: ReadyFile?) {
        self.logger = logger
        self.file = file
    }

    func noteListening() { update { $0.isListening = true } }
    func noteReady() { update { $0.isReady = true } }
    func noteLeader(isKnown: Bool) { update { $0.hasLeader = isKnown } }
    func noteStopping() { file?.close() }

    private func update(_ change: (inout State) -> Void) {
        let isFirstTime = state.withLock { state in
            change(&state)
            guard state.isListening, state.isReady, !state.isAnnounced else { return false }
            state.isAnnounced = true
            return true
        }
        if isFirstTime { announce() }
    }

    private func announce() {
        do {
            try file?.keep { [self] in state.withLock(\.hasLeader) }
        } catch {
            logger.warning("\(ReadyFile.variable): \(error)")
        }
        // These are etcd's words. Modules of Testcontainers wait for one or the other.
        logger.info("ready to serve client requests")
        logger.info("grpc service status changed", metadata: ["service": "", "status": "SERVING"])
    }
}
