import Base
import QuarterdeckModel
import QuarterdeckSystem
import Synchronization

/// One write under way. Its progress is on disk whenever the console could end without showing its result.
final class RunningWrite: Sendable {
    private struct State {
        var progress: WriteProgress
        var claim: UnfinishedStore.Claim?
        var isSaved: Bool
        /// No screen will show the result.
        var isUnattended = false
        var hasEnded = false
    }

    let ended = Latch()
    /// Apart from the state, so that a key press does not wait for the disk.
    private let stopped = Atomic(false)
    private let store: UnfinishedStore?
    /// Held during the writes to the file, so that an older state cannot replace a newer one.
    private let state: Mutex<State>

    /// - Parameter store: nil if the cluster's data end with the console.
    init(_ set: ChangeSet, store: UnfinishedStore?) {
        self.store = store
        // A write of several transactions is saved from its start, since SIGKILL gives no warning.
        state = Mutex(State(progress: WriteProgress(set), isSaved: set.transactionCount > 1))
    }

    /// The user has asked to stop before the next transaction.
    var isStopped: Bool { stopped.load(ordering: .relaxed) }

    func stop() { stopped.store(true, ordering: .relaxed) }

    /// Called before each transaction.
    func willSend(keyCount: Int, after written: WrittenKeys) {
        state.withLock { state in
            state.progress.take(written)
            state.progress.unansweredCount = keyCount
            save(&state)
        }
    }

    /// The console leaves this cluster.
    func leaveUnattended() {
        state.withLock { state in
            guard !state.hasEnded, !state.isUnattended else { return }
            state.isUnattended = true
            state.isSaved = true
            save(&state)
        }
    }

    func end(_ result: CommandResult) {
        state.withLock { state in
            state.hasEnded = true
            if state.isUnattended, !result.isComplete {
                let written = result.written ?? WrittenKeys()
                // A failure may also be the cancellation of a transaction that was sent.
                let wasAnswered = result.outcome == .conflict || written.count > state.progress.writtenCount
                if wasAnswered { state.progress.unansweredCount = 0 }
                state.progress.take(written)
                save(&state)
            } else if let claim = state.claim {
                UnfinishedStore.forget(claim.folder)
            }
            state.claim.take()?.release()
        }
    }

    /// A full or read-only home directory does not stop the write.
    private func save(_ state: inout State) {
        guard state.isSaved, let store, let claim = state.claim ?? (try? store.claim()) else { return }
        state.claim = claim
        try? store.save(state.progress, in: claim)
    }
}

extension WriteProgress {
    fileprivate mutating func take(_ written: WrittenKeys) {
        writtenCount = written.count
        revisionBefore = written.revisionBefore?.rawValue
    }
}

extension CommandResult {
    fileprivate var isComplete: Bool { if case .done = outcome { true } else { false } }
}
