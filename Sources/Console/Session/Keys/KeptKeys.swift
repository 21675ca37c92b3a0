import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckSystem
import Synchronization

/// The keys of the session's cluster. A read below the known compaction fails here, without a request.
///
/// etcd counts each refused read as a failed call, and monitors alert on those. Its metrics name the compacted
/// revision. Without them, one refused read and a watch find it.
final class KeptKeys: KeySource, SessionPart {
    private struct State {
        var historyNumber = 0
        /// nil: the cluster has not been asked.
        var oldest: Revision?
        var reported: Revision?
        var probe: ChildTask<Void>?
    }

    /// etcd cancels a compacted watch within 100 ms.
    private static let watchTimeout = Duration.seconds(5)

    let context: SessionContext
    private let state = Mutex(State())

    init(_ context: SessionContext) { self.context = context }

    func range(_ query: RangeQuery) async throws -> Client.RangeResult {
        if query.revision > 0, let oldest = knownOldest, query.revision < oldest {
            report(oldest)
            throw EtcdError.service(.compacted)
        }
        do { return try await client.range(query) } catch let error as EtcdError where error.isService(.compacted) {
            await probe(query.range.start, refused: query.revision)
            if let oldest = knownOldest { report(oldest) }
            throw error
        }
    }

    func oldestRevision(reading key: Key, verifies: Bool) async -> Revision {
        if verifies || knownOldest == nil { await probe(key, refused: nil) }
        return knownOldest ?? 1
    }

    private var knownOldest: Revision? {
        let polled: Revision? = monitor.compactRevision(in: history.number)
        return [polled, withState { $0.oldest }].compactMap(\.self).max().map { max(1, $0) }
    }

    /// One probe runs at a time, and all callers wait for it.
    private func probe(_ key: Key, refused: Revision?) async {
        let (known, number) = (knownOldest ?? 1, history.number)
        if let refused, refused < known { return }
        let task = withState { (state: inout State) -> ChildTask<Void> in
            if let task = state.probe { return task }
            let task: ChildTask<Void> = tasks.start { [self] in
                let oldest = await findOldest(from: refused ?? known, isRefused: refused != nil, reading: key)
                withState { state in
                    guard state.historyNumber == number else { return }
                    state.oldest = oldest ?? state.oldest
                    state.probe = nil
                }
            }
            state.probe = task
            return task
        }
        try? await task.value
    }

    /// - Returns: nil if the cluster does not answer.
    private func findOldest(from revision: Revision, isRefused: Bool, reading key: Key) async -> Revision? {
        if !isRefused {
            let query = RangeQuery(.single(key), revision: revision, isSerializable: true, countOnly: true)
            do {
                _ = try await client.range(query)
                return revision
            } catch {
                guard (error as? EtcdError)?.isService(.compacted) == true else { return nil }
            }
        }
        return await compaction(after: revision, reading: key) ?? revision + 1
    }

    /// etcd cancels a watch from a compacted revision, and names the compaction. It would replay any other revision.
    private func compaction(after refused: Revision, reading key: Key) async -> Revision? {
        // The client would continue the watch of a `.single` key after the compaction.
        let range = KeyRange.bounded(start: key, end: Key(key.bytes + [0]))
        let stream = client.watch(WatchQuery(range, startRevision: refused))
        defer { stream.cancel() }
        let timer: TaskTree.Work = {
            try? await Clock.sleep(for: Self.watchTimeout)
            stream.cancel()
        }
        do {
            try await alongside(timer) { for try await batch in stream where !batch.isProgress { break } }
        } catch EtcdError.compacted(let revision) {
            return revision
        } catch {
            // The next refused read tries again.
        }
        return nil
    }

    private func report(_ oldest: Revision) {
        if withState({ exchange(&$0.reported, with: oldest) }) != oldest { mailbox.post(.past(.kept(from: oldest))) }
    }

    /// A restored store has other revisions, so a new history begins without knowledge.
    private func withState<Value: Sendable>(_ body: (inout State) -> Value) -> Value {
        let number = history.number
        return state.withLock { state in
            if state.historyNumber < number { state = State(historyNumber: number) }
            return body(&state)
        }
    }
}
