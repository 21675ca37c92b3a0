import QuarterdeckModel
import QuarterdeckSystem

/// The children of a session that a later command replaces or ends.
extension ClusterSession {
    /// A kind of work of which only one runs at a time.
    enum Slot: Hashable {
        case authors, history
        case search, comparison, following, registry, accounts, snapshot, transfer
        case watch(WatchID)
        /// The reads before a write.
        case read(RequestID)
        case listedValues, directoryContent
    }

    /// The number of previews that may run at the same time.
    private static let previewLimit = 3

    /// Cancels the work in the slot, and starts this.
    func replace(_ slot: Slot, with work: @escaping TaskTree.Work) {
        slots.withLock { slots in
            slots[slot]?.cancel()
            slots[slot] = tasks.start(work)
        }
    }

    /// Returns false if the slot is taken. The work must call `release` at its end.
    @discardableResult
    func startUnlessRunning(_ slot: Slot, _ work: @escaping TaskTree.Work) -> Bool {
        slots.withLock { slots in
            guard slots[slot] == nil else { return false }
            slots[slot] = tasks.start(work)
            return true
        }
    }

    /// Cancels the work. The slot stays taken while the work cleans up.
    func cancel(_ slot: Slot) { slots.withLock { $0[slot] }?.cancel() }

    func release(_ slot: Slot) { slots.withLock { $0[slot] = nil } }

    /// Cancels the work, and frees its slot at once.
    func end(_ slot: Slot) { slots.withLock { $0.removeValue(forKey: slot) }?.cancel() }

    /// Starts a read for a preview or a history. Those that the person has scrolled past are cancelled.
    func preview(_ work: @escaping TaskTree.Work) {
        previews.withLock { previews in
            previews.append(tasks.start(work))
            if previews.count > ClusterSession.previewLimit { previews.removeFirst().cancel() }
        }
    }
}
