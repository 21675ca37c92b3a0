import Base
import Store

// The backend defragments itself. The member only says when to begin, and learns the result.
extension Replica {
    package var compactRevision: Revision { jobs.running?.figures.compactRevision ?? store.compactRevision }

    /// The history below this revision has left the backend.
    package var finishedCompactRevision: Revision {
        jobs.running?.figures.finishedCompactRevision ?? store.finishedCompactRevision
    }

    /// A defragmentation has ended, with or without success.
    package func backendWasDefragmented(at now: Instant) {
        guard !isHalted else { return }
        sizeChanged(to: backend.size)
        if disk.size.allocatedBytes <= options.diskBudget.storeLimit(for: disk.size) {
            upkeep.nextDefragmentation = .zero
            upkeep.defragmentationAttempts = 0
        }
        // If the store cannot continue, this commit stops the node.
        markDirty(at: now)
    }
}
