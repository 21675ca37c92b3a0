import Algorithms
import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckSystem
import QuarterdeckValues
import Synchronization

/// Finds deleted keys with a watch from the past that leaves out the puts. The watch stays open for later deletions.
///
/// etcd serves such a watch 1,000 revisions at a time, and reads all later revisions each time. Its cost grows with
/// the square of the depth, so the depth is limited.
struct DeletionSearch: Sendable {
    private static let rangeLimit = 64
    private static let readWidth = 64
    private static let askInterval = Duration.milliseconds(150)

    let client: EtcdClient
    let reader: KeyReader
    let id: RequestID
    let request: SearchRequest
    let depth: Int64

    /// The progress of each readable range.
    private final class Board: Sendable {
        let parts: Mutex<[DeletionProgress]>
        init(_ parts: [DeletionProgress]) { self.parts = Mutex(parts) }
    }

    func run() async {
        do {
            let matcher = try KeyMatcher(request.pattern, below: request.prefix)
            try await reader.within { access in
                try await search(access.parts(from: request.prefix, to: request.prefix.prefixEnd), matcher)
            }
        } catch {
            if !Task.isCancelled { reader.mailbox.post(.search(id, .failed(errorText(error)))) }
        }
    }

    private func search(_ parts: [KeyBounds], _ matcher: KeyMatcher) async throws {
        guard let first = parts.first else { throw CommandFailure(description: "you may not read these keys") }
        guard parts.count <= Self.rangeLimit else {
            throw CommandFailure(description: "you may read over \(Self.rangeLimit) ranges: add a /prefix")
        }
        let kept = try await reader.keptRevisions(reading: first.range.start)
        let after = max(kept.lowerBound, kept.upperBound - depth)
        let start = DeletionProgress(after: after, end: kept.upperBound, hasOlder: after > kept.lowerBound)
        let board = Board(parts.map { _ in start })
        reader.mailbox.post(.search(id, .deleted([], start)))
        try await withThrowingDiscardingTaskGroup { group in
            for (number, part) in parts.enumerated() {
                group.addTask { try await follow(part, number, board, matcher) }
            }
        }
    }

    private func follow(_ part: KeyBounds, _ number: Int, _ board: Board, _ matcher: KeyMatcher) async throws {
        let start = board.parts.withLock { $0[number] }
        var query = WatchQuery(part.range, startRevision: start.after + 1, wantsPrevious: request.pattern.isInValues)
        query.skipsPuts = true
        let stream = client.watch(query)
        defer { stream.cancel() }
        try await alongside({
            while !board.parts.withLock({ $0[number].isFinished }) {
                guard (try? await Clock.sleep(for: Self.askInterval)) != nil else { return }
                stream.requestProgress()
            }
        }) {
            _ = try await stream.started()
            var (progress, heardAt) = (start, Clock.uptime)
            for try await batch in stream {
                let keys = try await judge(batch.events, matcher)
                if !batch.isProgress { heardAt = Clock.uptime }
                progress.reached = max(progress.reached, batch.nextRevision - 1)
                // etcd pauses 100 ms for each 1,000 revisions. This allows three times as much, and one second.
                let patience = Duration.milliseconds(1_000 + progress.end.since(progress.reached) * 3 / 10)
                if !progress.isFinished, Clock.uptime - heardAt > patience {
                    (progress.reached, progress.isEndAssumed) = (progress.end, true)
                }
                post(keys, progress, number, board)
                await reader.mailbox.room()
            }
        }
    }

    private func post(_ keys: [RankedKey], _ progress: DeletionProgress, _ number: Int, _ board: Board) {
        board.parts.withLock { parts in
            parts[number] = progress
            var whole = parts.min { $0.reached < $1.reached } ?? progress
            whole.isEndAssumed = parts.contains(where: \.isEndAssumed)
            reader.mailbox.post(.search(id, .deleted(keys, whole)))
        }
    }

    /// Only the last deletion of a key counts, so one that does not match takes an earlier one out of the list.
    private func judge(_ events: [WatchEvent], _ matcher: KeyMatcher) async throws -> [RankedKey] {
        let areMatches = events.map { matcher.rank($0.kv.path, value: $0.previous?.value ?? []) != nil }
        // The screen knows which keys of its index exist again.
        let unknown = zip(events, areMatches).filter(\.1).map(\.0.kv.path).filter {
            request.index?.missing(in: KeyBounds(key: $0)).isEmpty != true
        }
        let present = try await existing(among: Set(unknown).sorted())
        return zip(events, areMatches).map { event, isMatch in
            let summary = KeySummary(key: event.kv.path, createRevision: 0, modRevision: 0, version: 0)
            let isListed = isMatch && !present.contains(summary.key)
            return RankedKey(summary, rank: isListed ? Int(event.kv.modRevision.rawValue) : nil)
        }
    }

    /// One read is enough for a deleted directory.
    private func existing(among keys: [Key]) async throws -> Set<Key> {
        if keys.count > Self.readWidth, let first = keys.first, let last = keys.last {
            let range = KeyRange.bounded(start: first, end: Key(last.bytes + [0]))
            let page = try await client.range(RangeQuery(range, limit: Int64(min(keys.count, 10_000)), keysOnly: true))
            if !page.more { return Set(page.kvs.map(\.path)) }
        }
        let counts = try await keys.concurrentMap(width: Self.readWidth) {
            try await client.range(RangeQuery(.single($0), countOnly: true)).count
        }
        return Set(zip(keys, counts).filter { $1 > 0 }.map(\.0))
    }
}
