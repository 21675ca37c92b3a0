import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import Synchronization

/// The built-in workload. It shows the latency of puts and gets, and whether the cluster is consistent: every value has
/// the number of its write, and `ConsistencyChecker` checks every answer.
///
/// `clients` tasks take operations from one schedule, so that at most that many run at the same time. Latencies count
/// from the start of the call. With an open pace, operations queue while all clients are busy, and that wait is counted
/// apart. One that waits longer than a request may take fails without being sent. With a closed pace, lost time is not
/// made up for.
final class Workload: Sendable {
    static let prefix = WorkloadSample.keyPrefix
    private static let timeoutNanoseconds: Int64 = 5_000_000_000
    static let slowMicroseconds = 100_000
    private static let slowPerSecond = 20
    /// Pauses have this limit, so that a change of the settings takes effect soon.
    private static let longestSleepNanoseconds: Int64 = 100_000_000
    /// The number of parallel reads at the end, and their time limit.
    private static let readBackWidth = 16
    private static let readBackNanoseconds: Int64 = 10_000_000_000
    /// A lease deletes its keys if this process is killed. A day is longer than a cluster or a laptop sleeps.
    private static let leaseSeconds: Int64 = 86_400
    private static let renewalSeconds = 3_600

    private struct Second {
        var puts = Series()
        var reads = Series()
        var failed = 0
        var unsent = 0
        var queue = LatencyHistogram()
        var retried = 0
        var buckets = [Int](repeating: 0, count: WorkloadSample.bucketBoundsMicroseconds.count + 1)
        var slow: [SlowRequest] = []
    }

    private struct Series {
        /// All latencies of the second, for exact percentiles. The settings allow 20,000.
        var microseconds: [Int] = []
        var fine = LatencyHistogram()

        mutating func record(_ microseconds: Int) {
            self.microseconds.append(microseconds)
            fine.record(microseconds: microseconds)
        }

        var latency: WorkloadSample.Latency? {
            let sorted = microseconds.sorted()
            guard let longest = sorted.last else { return nil }
            func percentile(_ percent: Int) -> Int { sorted[(sorted.count * percent + 99) / 100 - 1] }
            return WorkloadSample.Latency(
                count: sorted.count, p50Microseconds: percentile(50), p99Microseconds: percentile(99),
                maxMicroseconds: longest)
        }
    }

    private struct State {
        var settings: WorkloadSettings
        /// Increases with each change of the settings. Slots from older settings are given up.
        var generation = 0
        var schedule: WorkloadSchedule
        var keys: WorkloadKeys
        var checker: ConsistencyChecker
        var second = Second()
        var isStopping = false
        /// `.none`: not granted yet. Keys that were written before get the lease with their next value.
        var lease = LeaseID.none
    }

    /// An operation of one client.
    private struct Turn {
        var isPut: Bool
        var due: Int64
        var key: Int
        var generation: Int
        var settings: WorkloadSettings
    }

    private let client: EtcdClient
    /// The leader's endpoint, for operations with target `leader`. nil: not known now.
    private let leader: @Sendable () -> Endpoint?
    private let post: @Sendable (WorkloadSample) -> Void
    private let outages: OutageMeter
    private let space: SpaceGuard
    private let onFull: @Sendable (Workload, _ reason: String) -> Void
    private let state: Mutex<State>
    private let started = Clock.monotonicNanoseconds()
    /// A separate prefix for this run, so that it ignores the keys of other consoles and of crashed ones.
    let keyPrefix: String

    /// - Parameter configuration: the cluster's settings. The workload uses separate connections, to all endpoints in
    ///   turn.
    /// - Parameter onFull: called once if the workload stops by itself, because `space` has refused a put.
    init(
        configuration: ClientConfiguration, settings: WorkloadSettings, leader: @escaping @Sendable () -> Endpoint?,
        outages: OutageMeter = OutageMeter(), space: SpaceGuard = SpaceGuard(),
        onFull: @escaping @Sendable (Workload, _ reason: String) -> Void = { _, _ in },
        post: @escaping @Sendable (WorkloadSample) -> Void
    ) throws {
        var configuration = configuration
        configuration.balancing = .roundRobin
        client = try EtcdClient(configuration: configuration)
        self.leader = leader
        self.post = post
        self.outages = outages
        self.space = space
        self.onFull = onFull
        keyPrefix = Workload.prefix + String(UInt32.random(in: 0x10_0000...0xff_ffff), radix: 16) + "/"
        state = Mutex(
            State(
                settings: settings, schedule: WorkloadSchedule(settings, at: Clock.monotonicNanoseconds()),
                keys: WorkloadKeys(settings, seed: UInt64.random(in: 0 ... .max)),
                checker: ConsistencyChecker(prefix: keyPrefix)))
    }

    // MARK: From other threads

    /// Takes effect within a tenth of a second.
    func change(_ settings: WorkloadSettings) {
        state.withLock { state in
            guard settings != state.settings, !state.isStopping else { return }
            state.settings = settings
            state.generation += 1
            state.schedule = WorkloadSchedule(settings, at: Clock.monotonicNanoseconds())
            state.keys.change(settings)
        }
    }

    func logIn(as user: String, password: String) { client.logIn(as: user, password: password) }

    /// Stops new operations. `run` then reads everything back, deletes it, and returns.
    func stop() { state.withLock { $0.isStopping = true } }

    var verdict: ConsistencyVerdict { state.withLock { $0.checker.verdict } }

    /// Runs until `stop` is called or the space ends. If its task is cancelled, it ends at once and leaves its keys.
    func run() async {
        await alongside({ await self.holdLease() }) {
            outages.join()
            await runClients()
            outages.leave()
            guard !Task.isCancelled else { return }
            await readBack()
            let limit = CallOptions(timeout: .seconds(5))
            _ = try? await client.delete(DeleteCommand(.prefix(Key(keyPrefix))), options: limit)
            let lease = state.withLock { $0.lease }
            if lease != .none { _ = try? await client.revokeLease(lease, options: limit) }
            report(isFinal: true)
        }
        await client.close()
    }

    private func holdLease() async {
        guard let lease = try? await client.grantLease(ttlSeconds: Workload.leaseSeconds).id else { return }
        state.withLock { $0.lease = lease }
        while (try? await Clock.sleep(for: .seconds(Workload.renewalSeconds))) != nil {
            _ = try? await client.keepLeaseAliveOnce(lease)
        }
    }

    /// Starts the clients that the settings ask for, and reports each second. Returns when all have their answers.
    private func runClients() async {
        await withDiscardingTaskGroup { group in
            var clients = 0
            var due = Clock.monotonicNanoseconds() + 1_000_000_000
            while !isOver {
                while clients < state.withLock({ $0.settings.clients }) {
                    group.addTask { [clients] in await self.work(clients) }
                    clients += 1
                }
                await sleep(until: due)
                outages.look()
                // The final sample includes the operations after the last full second.
                guard Clock.monotonicNanoseconds() >= due, !isOver else { continue }
                report(isFinal: false)
                due += 1_000_000_000
            }
        }
    }

    private var isOver: Bool { Task.isCancelled || state.withLock { $0.isStopping } }

    private func sleep(until due: Int64) async {
        let wait = min(due - Clock.monotonicNanoseconds(), Workload.longestSleepNanoseconds)
        if wait > 0 { try? await Clock.sleep(for: .nanoseconds(wait), tolerance: .milliseconds(1)) }
    }

    /// Microseconds since the start of the run, for the checker.
    private func now() -> Int64 { (Clock.monotonicNanoseconds() - started) / 1_000 }

    // MARK: Clients

    private func work(_ number: Int) async {
        while !isOver {
            let turn = state.withLock { state -> Turn? in
                guard number < state.settings.clients, let slot = state.schedule.take(at: Clock.monotonicNanoseconds())
                else { return nil }
                return Turn(
                    isPut: slot.isPut, due: slot.due, key: state.keys.next(), generation: state.generation,
                    settings: state.settings)
            }
            guard let turn else {
                // The current settings need fewer clients. This one waits until they need it again.
                await sleep(until: .max)
                continue
            }
            while Clock.monotonicNanoseconds() < turn.due, !isOver,
                state.withLock({ $0.generation == turn.generation })
            {
                await sleep(until: turn.due)
            }
            guard Clock.monotonicNanoseconds() >= turn.due, !isOver else { continue }
            await perform(turn)
        }
    }

    private func perform(_ turn: Turn) async {
        let start = Clock.monotonicNanoseconds()
        // With a closed pace nothing queues.
        let since = turn.settings.pace == .open ? turn.due : start
        let isLate = start - since >= Workload.timeoutNanoseconds
        state.withLock { state in
            state.second.queue.record(microseconds: Int((start - since) / 1_000))
            guard isLate else { return }
            state.second.failed += 1
            state.second.unsent += 1
        }
        if isLate { return }
        if turn.isPut {
            if let reason = space.reserve(valueBytes: turn.settings.valueBytes) {
                let wasStopping = state.withLock { exchange(&$0.isStopping, with: true) }
                if !wasStopping { onFull(self, reason) }
                return
            }
            outages.began(since)
            let (number, lease) = state.withLock { ($0.checker.beginWrite(key: turn.key, at: now()), $0.lease) }
            let command = PutCommand(
                key(turn.key), WorkloadValue.make(number, size: turn.settings.valueBytes), lease: lease)
            do {
                let (result, attempts) = try await attempt(turn) {
                    try await self.client.put(command, options: $0)
                }
                outages.ended(since, succeeded: true)
                state.withLock {
                    $0.checker.endWrite(number, .acknowledged(revision: result.header.revision), at: now())
                }
                finish(turn, start, attempts: attempts, failure: nil)
            } catch {
                outages.ended(since, succeeded: false)
                state.withLock {
                    $0.checker.endWrite(number, Workload.wasRefused(error) ? .refused : .unknown, at: now())
                }
                finish(turn, start, attempts: 1, failure: errorText(error))
            }
        } else {
            let isLinearizable = turn.settings.consistency == .linearizable
            let token = state.withLock {
                $0.checker.beginRead(key: turn.key, isLinearizable: isLinearizable, at: now())
            }
            let query = RangeQuery(.single(Key(key(turn.key))), isSerializable: !isLinearizable)
            do {
                let (result, attempts) = try await attempt(turn) {
                    try await self.client.range(query, options: $0)
                }
                let found = result.kvs.first.map(WorkloadValue.found)
                state.withLock { $0.checker.endRead(token, found, at: now()) }
                finish(turn, start, attempts: attempts, failure: nil)
            } catch {
                finish(turn, start, attempts: 1, failure: errorText(error))
            }
        }
    }

    /// Makes one call, to the leader if the settings say so. A call to a fixed endpoint has a single attempt. It is
    /// repeated with the next leader if the first one did not process it.
    private func attempt<Answer: Sendable>(
        _ turn: Turn, _ call: @Sendable (CallOptions) async throws -> Answer
    ) async throws -> (Answer, attempts: Int) {
        let deadline = Clock.monotonicNanoseconds() + Workload.timeoutNanoseconds
        let attempts = Mutex(0)
        while true {
            let timeout = TimeSpan(nanoseconds: max(1_000_000, deadline - Clock.monotonicNanoseconds()))
            let endpoint = turn.settings.target == .leader ? leader() : nil
            do {
                let answer = try await call(
                    CallOptions(
                        timeout: timeout, endpoint: endpoint, onAttempts: { count in attempts.withLock { $0 += count } }
                    ))
                return (answer, attempts.withLock { $0 })
            } catch {
                guard endpoint != nil, Workload.isWorthRepeating(error), !turn.isPut || Workload.wasRefused(error),
                    Clock.monotonicNanoseconds() + 20_000_000 < deadline, !Task.isCancelled
                else { throw error }
                try await Clock.sleep(for: .milliseconds(20))
            }
        }
    }

    private static func wasRefused(_ error: any Error) -> Bool { (error as? EtcdError)?.leavesWriteOpen == false }

    private static func isWorthRepeating(_ error: any Error) -> Bool {
        if case EtcdError.transport = error { true } else { false }
    }

    private func key(_ number: Int) -> [UInt8] { Array((keyPrefix + String(number)).utf8) }

    private func finish(_ turn: Turn, _ since: Int64, attempts: Int, failure: String?) {
        // Cancelled by the end of the console, not by the cluster.
        if Task.isCancelled { return }
        let microseconds = max(1, Clock.microseconds(since: since))
        let began = Clock.now().earlier(by: .milliseconds(Int64(microseconds / 1_000)))
        let number = key(turn.key)
        state.withLock { state in
            if failure != nil || microseconds > Workload.slowMicroseconds,
                state.second.slow.count < Workload.slowPerSecond
            {
                state.second.slow.append(
                    SlowRequest(
                        at: began, tookMicroseconds: microseconds, operation: turn.isPut ? "put" : "get",
                        key: String(decoding: number, as: UTF8.self), error: failure))
            }
            guard failure == nil else {
                state.second.failed += 1
                return
            }
            if attempts > 1 { state.second.retried += 1 }
            if turn.isPut {
                state.second.puts.record(microseconds)
                let bounds = WorkloadSample.bucketBoundsMicroseconds
                state.second.buckets[bounds.firstIndex { microseconds <= $0 } ?? bounds.count] += 1
            } else {
                state.second.reads.record(microseconds)
            }
        }
    }

    // MARK: The end

    /// Reads every written key once more, so that every acknowledged write has been checked.
    private func readBack() async {
        let deadline = Clock.monotonicNanoseconds() + Workload.readBackNanoseconds
        let keys = state.withLock { $0.checker.touchedKeys }
        await withTaskGroup(of: Void.self) { group in
            for (index, number) in keys.enumerated() {
                if index >= Workload.readBackWidth { await group.next() }
                let left = deadline - Clock.monotonicNanoseconds()
                guard left > 0, !Task.isCancelled else { break }
                group.addTask {
                    let token = self.state.withLock {
                        $0.checker.beginRead(key: number, isLinearizable: true, at: self.now())
                    }
                    guard
                        let result = try? await self.client.range(
                            RangeQuery(.single(Key(self.key(number)))),
                            options: CallOptions(timeout: TimeSpan(nanoseconds: left)))
                    else { return }
                    self.state.withLock {
                        $0.checker.endRead(token, result.kvs.first.map(WorkloadValue.found), at: self.now())
                    }
                }
            }
        }
    }

    private func report(isFinal: Bool) {
        let (second, settings, verdict) = state.withLock { state in
            defer { state.second = Second() }
            return (state.second, state.settings, state.checker.verdict)
        }
        var sample = WorkloadSample(
            at: Clock.now(), put: second.puts.latency, read: second.reads.latency, failed: second.failed,
            retried: second.retried, putBuckets: second.buckets, putHistogram: second.puts.fine,
            readHistogram: second.reads.fine, slow: second.slow, settings: settings, verdict: verdict, isFinal: isFinal)
        (sample.queue, sample.unsent) = (second.queue, second.unsent)
        post(sample)
    }
}
