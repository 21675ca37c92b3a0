import Base
import Client
import QuarterdeckModel
import QuarterdeckSystem

/// The session's reaction when its store is restored, wiped or replaced.
extension ClusterSession {
    func observeHistory() {
        monitor.history.observe { [weak self] in
            guard let self else { return }
            startUnlessRunning(.history) { await self.verifyHistory() }
        } change: { [weak self] reason, revision in
            self?.historyChanged(reason, revision)
        }
    }

    private func verifyHistory() async {
        defer { release(.history) }
        // Endpoints of two clusters have a warning of their own.
        guard monitor.mismatch == nil else { return }
        // After a failure the doubt stays, and the next poll tries again.
        _ = try? await scope.within { [self] access in
            guard let key = access.keys.intervals.first?.range.start else { return }
            try await monitor.history.verify(reading: key, with: client)
        }
    }

    private func historyChanged(_ reason: String, _ revision: Revision) {
        mailbox.post(.newHistory(reason: reason, revision: revision))
        scope.forget()
        restartWatches(after: revision)
        monitor.refresh()
    }

    /// Revisions are used again in a new history, so the conditions of a write could hold by accident.
    /// - Parameter number: the history that the screen showed when the user confirmed the write.
    func requireHistory(_ number: Int, reading key: Key?) async throws {
        if monitor.history.isInDoubt, let key { try await monitor.history.verify(reading: key, with: client) }
        guard monitor.history.number == number else { throw CommandFailure(description: Self.replacedText) }
    }

    static let replacedText = "the cluster was restored or replaced: check the keys again"
}
