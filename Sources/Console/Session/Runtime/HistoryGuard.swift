import Base
import Client
import QuarterdeckModel
import Synchronization

/// Decides when the store behind the endpoints has another history: it was restored, wiped or replaced.
///
/// Polls and watches raise a suspicion. Only a linearizable read confirms it, because a member may merely lag.
final class HistoryGuard: Sendable {
    private struct State {
        /// Counts the changes. Evidence from an earlier history is ignored.
        var number = 0
        var cluster: ClusterID?
        /// The highest revision of this history that any response has shown.
        var revision = Revision.zero
        /// The revision of the last poll. A watch may be ahead of a poll, so polls are compared with each other.
        var polled = Revision.zero
        var isInDoubt = false
        var onSuspicion: @Sendable () -> Void = {}
        var onChange: @Sendable (String, Revision) -> Void = { _, _ in }
    }

    private let state = Mutex(State())

    var number: Int { state.withLock { $0.number } }
    /// The history may have changed unnoticed. A write must call `verify` first.
    var isInDoubt: Bool { state.withLock { $0.isInDoubt } }

    /// - Parameter suspicion: starts a task that calls `verify`. It runs under the observer's lock.
    /// - Parameter change: gets the reason and the new revision, once for each change.
    func observe(suspicion: @escaping @Sendable () -> Void, change: @escaping @Sendable (String, Revision) -> Void) {
        state.withLock { ($0.onSuspicion, $0.onChange) = (suspicion, change) }
    }

    /// Takes the header of a leader's Status response.
    func polled(_ header: ResponseHeader) {
        let onSuspicion = state.withLock { state -> (@Sendable () -> Void)? in
            // After a lost contact, no watch can be ahead.
            let least = state.isInDoubt ? state.revision : state.polled
            state.isInDoubt = header.clusterID != state.cluster ?? header.clusterID || header.revision < least
            guard !state.isInDoubt else { return state.onSuspicion }
            (state.cluster, state.polled) = (header.clusterID, header.revision)
            state.revision = max(state.revision, header.revision)
            return nil
        }
        onSuspicion?()
    }

    func contactWasLost() { state.withLock { $0.isInDoubt = true } }

    /// Takes the header of a watch response or of a write.
    func saw(_ header: ResponseHeader, in number: Int) {
        state.withLock { state in
            guard state.number == number, header.clusterID == state.cluster ?? header.clusterID else { return }
            (state.cluster, state.revision) = (header.clusterID, max(state.revision, header.revision))
        }
    }

    /// Whether a member with this header lags, or has another history.
    func isSuspicious(_ header: ResponseHeader) -> Bool {
        state.withLock { header.clusterID != $0.cluster ?? header.clusterID || header.revision < $0.revision }
    }

    /// Compares a linearizable read with what was known before it began.
    /// - Parameter key: any key that the user may read.
    /// - Returns: the cluster's revision.
    @discardableResult
    func verify(reading key: Key, with client: EtcdClient) async throws -> Revision {
        let before = state.withLock { $0 }
        let header = try await client.range(RangeQuery(.single(key), countOnly: true)).header
        if header.clusterID != before.cluster ?? header.clusterID {
            end(before.number, at: header, "another cluster answers")
        } else if header.revision < before.revision {
            let span = "from rev \(Format.count(before.revision)) to \(Format.count(header.revision))"
            end(before.number, at: header, "the cluster went back \(span)")
        } else {
            state.withLock { $0.isInDoubt = false }
        }
        return header.revision
    }

    /// Reports that the history with this number has ended, unless that is known.
    func end(_ number: Int, at header: ResponseHeader, _ reason: String) {
        let onChange = state.withLock { state -> (@Sendable (String, Revision) -> Void)? in
            guard state.number == number else { return nil }
            (state.number, state.cluster, state.isInDoubt) = (number + 1, header.clusterID, false)
            (state.revision, state.polled) = (header.revision, header.revision)
            return state.onChange
        }
        onChange?(reason, header.revision.clamped(to: 0...Bounds.revision.upperBound))
    }
}
