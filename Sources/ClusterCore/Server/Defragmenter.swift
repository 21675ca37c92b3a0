import Base
import Logging
import NIOConcurrencyHelpers
import NIOCore
import QuarterdeckPlatform
import Store

/// Runs a node's defragmentations one at a time, on a thread of their own, and answers their callers.
///
/// A round waits for the deletions of the last compaction, and then defragments the backend. Callers that arrive during
/// a round share the next one, because they may have compacted in the meantime.
final class Defragmenter: @unchecked Sendable {
    // @unchecked: `shared` is locked, and the other variables are confined to the replica loop.

    /// nil: done. Called on the replica loop.
    typealias Reply = @Sendable (ServiceError?) -> Void
    private typealias Job = @Sendable () -> Void

    /// A caller that gives up stays in the list until its round ends.
    private static let maxWaitingCallers = 1_024

    private struct Shared {
        var isStopped = false
        /// A snapshot from the leader has replaced the backend of this round.
        var isReplaced = false
        /// Starts with the first round.
        var thread: WorkerThread<Job>?
    }
    private let shared = NIOLockedValueBox(Shared())
    private let loop: any EventLoop
    private let logger: Logger
    private var warnings = ThrottledLog()
    /// The callers of the round under way. Empty between rounds.
    private var current: [Reply] = []
    private var waiting: [Reply] = []

    init(loop: any EventLoop, logger: Logger) {
        self.loop = loop
        self.logger = logger
    }

    // MARK: On the replica loop

    func request(on driver: ReplicaDriver, _ reply: @escaping Reply) {
        guard !shared.withLockedValue({ $0.isStopped }) else { return reply(.stopped) }
        guard waiting.count < Self.maxWaitingCallers else {
            warnings.warn("refusing requests: too many calls wait for a defragmentation", to: logger)
            return reply(.requestTooManyRequests)
        }
        waiting.append(reply)
        beginRound(on: driver)
    }

    /// Ends the round under way. Its callers get a new round on the new backend.
    func backendWasReplaced() { shared.withLockedValue { $0.isReplaced = true } }

    private func beginRound(on driver: ReplicaDriver) {
        guard current.isEmpty, !waiting.isEmpty else { return }
        swap(&current, &waiting)
        let revision = driver.compactRevision
        driver.afterEachTurn { [self] driver in
            guard driver.hasFinishedCompaction(through: revision) else { return false }
            submitRound(on: driver)
            return true
        }
    }

    private func submitRound(on driver: ReplicaDriver) {
        let thread = shared.withLockedValue { shared -> WorkerThread<Job>? in
            guard !shared.isStopped else { return nil }
            shared.isReplaced = false
            shared.thread = shared.thread ?? Self.makeThread(name: "\(driver.identity.name)-defrag")
            return shared.thread
        }
        let backend = driver.backend
        let backendThread = driver.outlets.threads.backend
        thread?.submit { [self] in
            let failure = defragment(backend, driver.metrics)
            // A commit may be about to report the old size. That report must reach the member first.
            backendThread.submit(.run { [self] in loop.execute { self.endRound(failure, on: driver) } })
        }
    }

    private static func makeThread(name: String) -> WorkerThread<Job> {
        let work: @Sendable ([Job]) -> Bool = { jobs in
            for job in jobs { job() }
            return true
        }
        return WorkerThread(name: name, work: work, end: {})
    }

    private func endRound(_ failure: BackendError?, on driver: ReplicaDriver) {
        let (isStopped, isReplaced) = shared.withLockedValue { ($0.isStopped, $0.isReplaced) }
        guard !isStopped else { return }
        if isReplaced {
            waiting = current + waiting
        } else {
            driver.backendWasDefragmented()
            let error = failure.map { ServiceError(.internal, "etcdserver: \($0.description)") }
            for reply in current { reply(error) }
        }
        current = []
        beginRound(on: driver)
    }

    // MARK: On its own thread

    private func defragment(_ backend: any Backend, _ metrics: NodeMetrics) -> BackendError? {
        let began = NIODeadline.now()
        logger.info("defragmenting", metadata: ["bytes": "\(backend.size.allocatedBytes)"])
        do throws(BackendError) {
            try backend.defragment { () throws(BackendError) in
                guard shared.withLockedValue({ $0.isStopped || $0.isReplaced }) else { return }
                let message = "the node stops, or a snapshot has replaced its store"
                throw BackendError(operation: "defragment", code: ECANCELED, message: message)
            }
        } catch {
            logger.warning("failed to defragment", metadata: ["reason": "\(error)"])
            return error
        }
        let took = (NIODeadline.now() - began).nanoseconds
        metrics.defragmentation.record(nanoseconds: took)
        let facts: Logger.Metadata = ["bytes": "\(backend.size.allocatedBytes)", "took": "\(took / 1_000_000)ms"]
        logger.info("finished defragmenting", metadata: facts)
        return nil
    }

    // MARK: On any thread

    /// Refuses all callers, and ends the round under way after its current step.
    func stop() {
        shared.withLockedValue { $0.isStopped = true }
        loop.execute { [self] in
            for reply in current + waiting { reply(.stopped) }
            current = []
            waiting = []
        }
    }

    /// Blocks until the thread has ended. Call after `stop`.
    func join() { shared.withLockedValue { $0.thread.take() }?.stop(abandoning: true) }
}
