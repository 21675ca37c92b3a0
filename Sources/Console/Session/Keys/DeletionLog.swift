import Base
import Client
import DequeModule
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckSystem
import Synchronization

/// The deletions below a prefix, from a watch from the past that leaves out the puts. The watch stays open for later
/// deletions. etcd replays its history once, and each `DeletionSearch` then reads this log.
final class DeletionLog: SessionPart {
    struct Deletion: Sendable {
        var key: Key
        var revision: Revision
    }

    private struct State {
        var deletions: Deque<Deletion> = []
        var sizeBytes = 0
        /// The oldest deletions that have not fitted.
        var droppedCount = 0
        var droppedThrough = Revision.zero
        /// One for each readable range.
        var parts: [Part] = []
        var failure: String?
        var listener: AsyncStream<Void>.Continuation?
    }

    private struct Part {
        var progress: DeletionProgress
        var lastEventAt: Duration
    }

    private static let rangeLimit = 64
    /// About 300,000 deletions with names of 50 bytes.
    private static let limitBytes = 32 << 20
    private static let entryBytes = 64
    /// The pause between progress requests grows during a silence: a proxy logs an error for each.
    private static let progressInterval = Duration.milliseconds(150)...Duration.seconds(2)

    let context: SessionContext
    private let reader: KeyReader
    private let prefix: Key
    private let state = Mutex(State())

    init(_ context: SessionContext, reader: KeyReader, below prefix: Key) {
        self.context = context
        self.reader = reader
        self.prefix = prefix
    }

    /// Whether a new log for this prefix would have no further deletions.
    func covers(_ other: Key) -> Bool {
        state.withLock { $0.failure == nil && (other == prefix || $0.droppedCount == 0 && other.hasPrefix(prefix)) }
    }

    /// Yields at once, and after each change. It ends the stream of the previous caller.
    func changes() -> AsyncStream<Void> {
        let (stream, listener) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
        state.withLock { exchange(&$0.listener, with: listener) }?.finish()
        listener.yield()
        return stream
    }

    /// - Parameter position: the number of deletions that the caller has. It grows by those that are returned.
    /// - Returns: nil until the replay has begun.
    func read(from position: inout Int) throws -> (deletions: [Deletion], progress: DeletionProgress)? {
        try state.withLock { state in
            if let failure = state.failure { throw CommandFailure(description: failure) }
            guard var progress = state.parts.map(\.progress).min(by: { $0.reached < $1.reached }) else { return nil }
            progress.isEndAssumed = state.parts.contains(where: \.progress.isEndAssumed)
            progress.after = max(progress.after, state.droppedThrough)
            let deletions = Array(state.deletions.dropFirst(max(0, position - state.droppedCount)))
            position = state.droppedCount + state.deletions.count
            return (deletions, progress)
        }
    }

    /// Runs until it fails or is cancelled.
    func run(_ depth: DeletionDepth) async {
        do {
            try await reader.within { [self] access in
                try await replay(access.parts(from: prefix, to: prefix.prefixEnd), depth)
            }
        } catch {
            change { $0.failure = errorText(error) }
        }
    }

    private func replay(_ ranges: [KeyBounds], _ depth: DeletionDepth) async throws {
        guard let first = ranges.first else { throw CommandFailure(description: "you may not read these keys") }
        guard ranges.count <= Self.rangeLimit else {
            throw CommandFailure(description: "you may read over \(Self.rangeLimit) ranges: add a /prefix")
        }
        let kept = try await reader.keptRevisions(reading: first.range.start)
        let storeBytes = try await context.storeBytes()
        let budget = ReplayBudget(storeBytes: storeBytes, keptRevisions: kept.upperBound.since(kept.lowerBound))
        let count = if case .revisions(let count) = depth { count } else { budget.freeRevisions }
        let start = DeletionProgress(after: max(kept.lowerBound, kept.upperBound - count), of: kept, budget: budget)
        change { $0.parts = ranges.map { _ in Part(progress: start, lastEventAt: Clock.uptime) } }
        try await withThrowingDiscardingTaskGroup { group in
            for (number, range) in ranges.enumerated() {
                group.addTask { try await self.follow(range.range, number, after: start.after) }
            }
        }
    }

    private func follow(_ range: KeyRange, _ number: Int, after: Revision) async throws {
        var query = WatchQuery(range, startRevision: after + 1)
        query.skipsPuts = true
        let stream = client.watch(query, guardedBy: context.replayGuard(reading: range.start, isResumed: false))
        defer { stream.cancel() }
        _ = try await alongside({ await self.requestProgress(of: stream, number) }) {
            for try await batch in stream {
                guard batch.skipped == nil else {
                    throw CommandFailure(description: "the connection was lost for too long: F5 searches again")
                }
                change { Self.add(batch, to: &$0, number) }
            }
        }
    }

    private static func add(_ batch: WatchBatch, to state: inout State, _ number: Int) {
        if !batch.isProgress { state.parts[number].lastEventAt = Clock.uptime }
        state.parts[number].progress.reached = max(state.parts[number].progress.reached, batch.nextRevision - 1)
        for event in batch.events {
            state.deletions.append(Deletion(key: event.kv.path, revision: event.kv.modRevision))
            state.sizeBytes += event.kv.key.count + entryBytes
        }
        while state.sizeBytes > limitBytes, let oldest = state.deletions.popFirst() {
            state.sizeBytes -= oldest.key.bytes.count + entryBytes
            state.droppedCount += 1
            state.droppedThrough = max(state.droppedThrough, oldest.revision)
        }
    }

    /// Older releases and proxies do not report that a watch has caught up. There a long silence ends the replay.
    private func requestProgress(of stream: WatchStream, _ number: Int) async {
        guard (try? await stream.started()) != nil else { return }
        change { $0.parts[number].lastEventAt = Clock.uptime }
        var pause = Self.progressInterval.lowerBound
        while (try? await Clock.sleep(for: pause)) != nil {
            let part = state.withLock { $0.parts[number] }
            let silence = Clock.uptime - part.lastEventAt
            // etcd pauses 100 ms for each 1,000 revisions. This allows three times as much, and one second.
            let timeout = Duration.milliseconds(1_000 + part.progress.end.since(part.progress.reached) * 3 / 10)
            if !part.progress.isFinished, silence > timeout {
                change { state in
                    state.parts[number].progress.reached = part.progress.end
                    state.parts[number].progress.isEndAssumed = true
                }
            }
            stream.requestProgress()
            let longest = Self.progressInterval.upperBound
            pause = part.progress.isFinished ? longest : (silence / 2).clamped(to: Self.progressInterval)
        }
    }

    private func change(_ change: (inout State) -> Void) {
        state.withLock { state in
            change(&state)
            return state.listener
        }?.yield()
    }
}
