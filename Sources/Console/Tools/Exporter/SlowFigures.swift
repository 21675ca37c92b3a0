import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckSystem
import Synchronization

/// Figures that cost a cluster more than a glance: its leases, and the number and size of keys under prefixes. Read
/// in the background, and never for more than a twentieth of the time. What could not be read the last time is not told.
final class SlowFigures: Sendable {
    private struct Keys {
        var count: Int64
        var bytes: Int64
        var at: Moment
    }

    private struct State {
        var leases: Int?
        var keys: [[UInt8]: Keys] = [:]
        var task: ChildTask<Void>?
        var due: ContinuousClock.Instant?
        var remarks: [String: String] = [:]
    }

    /// The share of time in which the cluster works for this.
    private static let restFactor = 19
    private static let pageBytes = 1 << 20
    static let answerLimitBytes = 32 << 20

    private let client: EtcdClient
    private let prefixes: [[UInt8]]
    private let interval: Duration
    private let remark: @Sendable (String) -> Void
    private let state = Mutex(State())

    init(_ client: EtcdClient, prefixes: [[UInt8]], interval: Duration, remark: @escaping @Sendable (String) -> Void) {
        self.client = client
        self.prefixes = prefixes
        self.interval = interval
        self.remark = remark
    }

    /// Waits for the read that has begun, unless the caller is cancelled.
    func ended() async throws { try await state.withLock { $0.task }?.value }

    /// Begins, if it is time for it.
    func look(in tasks: TaskTree) {
        state.withLock { state in
            guard state.task == nil, state.due.map({ ContinuousClock.now >= $0 }) ?? true else { return }
            state.task = tasks.start {
                let start = ContinuousClock.now
                await self.read()
                let now = ContinuousClock.now
                self.state.withLock { state in
                    state.due = max(start + self.interval, now + (now - start) * SlowFigures.restFactor)
                    state.task = nil
                }
            }
        }
    }

    private func read() async {
        let leases = await value(of: "leases") { try await self.client.leases().count }
        state.withLock { $0.leases = leases }
        for prefix in prefixes {
            let keys = await value(of: "the keys of \(KeyNotation.drawn(prefix))") { try await self.count(prefix) }
            state.withLock { $0.keys[prefix] = keys }
        }
    }

    private func value<T: Sendable>(of what: String, _ read: @Sendable () async throws -> T) async -> T? {
        var problem = ""
        defer {
            let isNews = state.withLock { state in state.remarks.updateValue(problem, forKey: what) ?? "" != problem }
            if isNews, !problem.isEmpty { remark("\(what): \(problem)") }
        }
        do { return try await read() } catch is CancellationError { return nil } catch {
            problem = ClusterCollector.reason(error)
            return nil
        }
    }

    /// Sizes are known only when the keys are read: in pages of about a megabyte, from any member, and half of the time nothing.
    private func count(_ prefix: [UInt8]) async throws -> Keys {
        var keys = Keys(count: 0, bytes: 0, at: Clock.now()), next = KeyBounds(.prefix(Key(prefix))), limit: Int64 = 50
        while true {
            let start = ContinuousClock.now
            let page: RangeResult
            do { page = try await client.range(RangeQuery(KeyRange(key: next.start, rangeEnd: next.end ?? [0]), limit: limit, isSerializable: true)) } catch EtcdError.service(
                let error) where error.code == .resourceExhausted && limit > 1
            {
                // Larger than we take.
                limit = max(1, limit / 4)
                continue
            }
            let bytes = page.kvs.reduce(0) { $0 + $1.key.count + $1.value.count }
            keys.count += Int64(page.kvs.count)
            keys.bytes += Int64(bytes)
            guard page.more, let last = page.kvs.last else { return keys }
            next.start = last.key + [0]
            limit = min(max(1, Int64(SlowFigures.pageBytes / max(1, bytes / page.kvs.count))), 1_000)
            try await Task.sleep(for: ContinuousClock.now - start)
        }
    }

    func add(to page: inout Exposition) {
        let state = state.withLock { ($0.leases, $0.keys) }
        if let leases = state.0 { page.add("quarterdeck_leases", .gauge, "Leases of the cluster.", Double(leases)) }
        for (prefix, keys) in state.1.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
            let labels: [Exposition.Label] = [("prefix", KeyNotation.drawn(prefix))]
            page.add("quarterdeck_keys", .gauge, "Keys that begin so.", labels, Double(keys.count))
            page.add("quarterdeck_keys_size_bytes", .gauge, "What they and their values take, without older revisions.", labels, Double(keys.bytes))
            page.add("quarterdeck_keys_timestamp_seconds", .gauge, "When they were counted.", labels, Double(keys.at.milliseconds) / 1_000)
        }
    }
}
