import Base
import Client
import DequeModule
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckSystem
import Synchronization

/// The deletions below a prefix. Each `DeletionSearch` reads this log.
///
/// It has three sources: the `SeenDeletions` of the index, a `DeletionFinder`, and a watch that leaves out the puts.
/// That watch begins now, or in the past if that is cheap or the user has asked for a replay.
final class DeletionLog: SessionPart {
    private struct State {
        var deletions: Deque<Deletion> = []
        /// The last deletion of each key in `deletions`.
        var newest: [Key: Revision] = [:]
        var sizeBytes = 0
        /// The first deletions that have not fitted.
        var droppedCount = 0
        var droppedThrough = Revision.zero
        /// One for each readable range.
        var parts: [Part] = []
        /// The progress of the finder.
        var compared = Revision.zero
        var isComparing = true
        var oldest = Revision.zero
        var failure: String?
        var listener: AsyncStream<Void>.Continuation?

        /// The sources overlap, and only the last deletion of a key counts.
        mutating func add(_ new: [Deletion]) {
            for deletion in new where deletion.revision > newest[deletion.key] ?? droppedThrough {
                deletions.append(deletion)
                newest[deletion.key] = deletion.revision
                sizeBytes += deletion.sizeBytes
            }
            while sizeBytes > DeletionLog.limitBytes, let first = deletions.popFirst() {
                if newest[first.key] == first.revision { newest[first.key] = nil }
                sizeBytes -= first.sizeBytes
                droppedCount += 1
                droppedThrough = max(droppedThrough, first.revision)
            }
        }
    }

    private struct Part {
        var progress: DeletionProgress
        var lastEventAt: Duration
    }

    private static let rangeLimit = 64
    /// About 230,000 deletions with names of 50 bytes.
    private static let limitBytes = 32 << 20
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
    /// - Returns: nil until the search has begun.
    func read(from position: inout Int) throws -> (deletions: [Deletion], progress: DeletionProgress)? {
        try state.withLock { state in
            if let failure = state.failure { throw CommandFailure(description: failure) }
            guard var progress = state.parts.map(\.progress).min(by: { $0.reached < $1.reached }) else { return nil }
            progress.isEndAssumed = state.parts.contains(where: \.progress.isEndAssumed)
            progress.after = max(progress.after, state.droppedThrough)
            progress.compared = max(state.compared, state.droppedThrough)
            progress.isComparing = state.isComparing
            progress = progress.compacted(at: state.oldest)
            let deletions = Array(state.deletions.dropFirst(max(0, position - state.droppedCount)))
            position = state.droppedCount + state.deletions.count
            return (deletions, progress)
        }
    }

    /// Runs until it fails or is cancelled.
    /// - Parameter index: the present names, as far as they are live.
    func run(_ depth: DeletionDepth, index: KeyIndex?) async {
        do {
            try await reader.within { [self] access in
                try await search(access.parts(from: prefix, to: prefix.prefixEnd), depth, index)
            }
        } catch {
            change { $0.failure = errorText(error) }
        }
    }

    private func search(_ ranges: [KeyBounds], _ depth: DeletionDepth, _ index: KeyIndex?) async throws {
        guard let first = ranges.first else { throw CommandFailure(description: "you may not read these keys") }
        guard ranges.count <= Self.rangeLimit else {
            throw CommandFailure(description: "you may read over \(Self.rangeLimit) ranges: add a /prefix")
        }
        let kept = try await reader.keptRevisions(reading: first.range.start)
        // Only a replay shows that a key has returned for a moment with another value.
        let all: Int64 = kept.upperBound.since(kept.lowerBound)
        let isFree: Bool = ReplayBudget(storeBytes: context.monitor.cluster.storeBytes, keptRevisions: all).isFree(all)
        let count: Int64 = if case .revisions(let count) = depth { count } else if isFree { all } else { 0 }
        let start = DeletionProgress(after: max(kept.lowerBound, kept.upperBound - count), of: kept)
        change { state in
            state.parts = ranges.map { _ in Part(progress: start, lastEventAt: Clock.uptime) }
            state.compared = start.end
            state.isComparing = true
        }
        let add: SeenDeletions.Listener = { [weak self] seen in
            let wanted = seen.filter { deletion in
                deletion.revision > kept.lowerBound && ranges.contains { $0.contains(deletion.key.bytes) }
            }
            if !wanted.isEmpty { self?.change { $0.add(wanted) } }
        }
        add(context.seenDeletions.subscribe(add))
        try await withThrowingDiscardingTaskGroup { group in
            for (number, range) in ranges.enumerated() {
                group.addTask { try await self.follow(range.range, number, after: start.after) }
            }
            group.addTask { try await self.compareNames(in: ranges, kept, index) }
        }
    }

    private func compareNames(in ranges: [KeyBounds], _ kept: ClosedRange<Revision>, _ index: KeyIndex?) async throws {
        var finder = DeletionFinder(reader.source, ranges: ranges, end: kept.upperBound)
        var oldest = kept.lowerBound
        do {
            if oldest < kept.upperBound { try await finder.loadNames(from: index) }
            while finder.reached > oldest {
                let sample = max(oldest, finder.nextSample(before: kept.upperBound))
                do {
                    let found = try await finder.goBack(to: sample) { key in
                        state.withLock { $0.newest[key] ?? 0 } > sample
                    }
                    change { state in
                        state.add(found)
                        state.compared = sample
                    }
                } catch let error as EtcdError where error.isService(.compacted) {
                    let later = await reader.source.oldestRevision(reading: ranges[0].range.start, verifies: true)
                    guard later > oldest else { throw error }
                    oldest = later
                    change { $0.oldest = later }
                }
            }
        } catch is DeletionFinder.LimitReached {
            // The progress says how far the comparison has come.
        }
        change { $0.isComparing = false }
    }

    private func follow(_ range: KeyRange, _ number: Int, after: Revision) async throws {
        var query = WatchQuery(context.watchRange(for: range), startRevision: after + 1)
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
        state.add(batch.events.map { Deletion(key: $0.kv.path, revision: $0.kv.modRevision) })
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
            if part.progress.isReplaying, silence > timeout {
                change { state in
                    state.parts[number].progress.reached = part.progress.end
                    state.parts[number].progress.isEndAssumed = true
                }
            }
            stream.requestProgress()
            let longest = Self.progressInterval.upperBound
            pause = part.progress.isReplaying ? (silence / 2).clamped(to: Self.progressInterval) : longest
        }
    }

    private func change(_ change: (inout State) -> Void) {
        state.withLock { state in
            change(&state)
            return state.listener
        }?.yield()
    }
}
