import Base
import Client
import QuarterdeckConnections
import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckSystem
import Synchronization

/// Finds out whether the writes of other programs that got no answer were carried out. Such a write is an event of its
/// key with the same checksum, in a revision that no answered call has written.
final class WriteSearch: Sendable {
    private struct Pending {
        var call: CallRecord
        var doubt: WriteDoubt
        var dueNanoseconds: Int64
        var tries = 0
    }

    /// A write may still wait in a paused node, so the search is repeated after these times.
    private static let pausesMilliseconds: [Int64] = [300, 1_000, 3_000, 10_000, 30_000]
    /// Further writes stay in doubt.
    private static let pendingLimit = 64
    private static let eventLimit = 500

    private let client: EtcdClient
    private let pauses = SleepGroup()
    private let pending = Mutex<[Pending]>([])

    init(client: EtcdClient) { self.client = client }

    func add(_ calls: [CallRecord]) {
        let due = Clock.monotonicNanoseconds() + Self.pausesMilliseconds[0] * 1_000_000
        let fresh = calls.compactMap { call in
            call.doubt.flatMap {
                $0.checksum != nil && $0.after > 0 ? Pending(call: call, doubt: $0, dueNanoseconds: due) : nil
            }
        }
        guard !fresh.isEmpty else { return }
        pending.withLock { $0 = Array(($0 + fresh).prefix(Self.pendingLimit)) }
        pauses.wakeAll()
    }

    /// Returns when the task is cancelled.
    func run(authors: ([Revision]) async -> [WriteAuthor], post: ([WriteFinding]) -> Void) async {
        // Each revision explains one write.
        var claimed: [Revision] = []
        while !Task.isCancelled {
            let now = Clock.monotonicNanoseconds()
            let next = pending.withLock { list in
                list.firstIndex { $0.dueNanoseconds <= now }.map { list.remove(at: $0) }
            }
            guard var write = next else {
                await pauses.sleep(milliseconds: pending.withLock(\.isEmpty) ? 5_000 : 100)
                continue
            }
            let finding = await find(write, besides: claimed, authors)
            if let finding { post([finding]) }
            if let finding, finding.result == .written { claimed = claimed.suffix(255) + [finding.revision] }
            write.tries += 1
            guard finding?.result ?? .absent == .absent, write.tries < Self.pausesMilliseconds.count else { continue }
            write.dueNanoseconds = Clock.monotonicNanoseconds() + Self.pausesMilliseconds[write.tries] * 1_000_000
            pending.withLock { $0.append(write) }
        }
    }

    /// nil: the cluster cannot answer now.
    private func find(_ write: Pending, besides claimed: [Revision], _ authors: ([Revision]) async -> [WriteAuthor])
        async
        -> WriteFinding?
    {
        let id = CallID(write.call)
        let query = RangeQuery(.single(write.call.key), keysOnly: true)
        guard let current = try? await client.range(query) else {
            return nil
        }
        let (newest, last) = (current.header.revision, current.kvs.first?.modRevision)
        guard last ?? newest > write.doubt.after else { return WriteFinding(id, .absent, revision: newest) }
        guard let events = try? await events(of: write.call.key, after: write.doubt.after, upTo: last) else {
            return WriteFinding(id, .unknown)
        }
        let matches = events.filter { event in
            guard event.kind == .put else { return write.doubt.isDelete }
            return !write.doubt.isDelete && CRC32C.checksum(event.kv.value) == write.doubt.checksum
        }.map(\.kv.modRevision)
        let explained = matches.isEmpty ? [] : await authors(matches).map(\.revision) + claimed
        if let revision = matches.first(where: { !explained.contains($0) }) {
            return WriteFinding(id, .written, revision: revision)
        }
        let isWhole = events.count < Self.eventLimit && events.last?.kv.modRevision ?? 0 >= last ?? 0
        return isWhole ? WriteFinding(id, .absent, revision: newest) : WriteFinding(id, .unknown)
    }

    /// - Parameter last: the revision of the key's value. Without one, only the time ends the watch: etcd serves the
    ///   past every 100 ms.
    private func events(of key: Key, after: Revision, upTo last: Revision?) async throws -> [WatchEvent] {
        let stream = client.watch(WatchQuery(.single(key), startRevision: after + 1))
        defer { stream.cancel() }
        return try await alongside({
            _ = try? await stream.started()
            guard (try? await Clock.sleep(for: .milliseconds(last == nil ? 500 : 2_000))) != nil else { return }
            stream.cancel()
        }) {
            var events: [WatchEvent] = []
            for try await batch in stream {
                events += batch.events
                if events.count >= Self.eventLimit || events.last?.kv.modRevision ?? 0 >= last ?? Revision(.max) {
                    break
                }
            }
            return events
        }
    }
}
