import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import Synchronization

/// Makes a small put fifty times a second to measure the latency and outages that clients experience. Each put has a
/// short time limit and the client library's failover. A watch of the key has to receive each acknowledged put.
///
/// Users know it as "test writes". It runs at the request of a person, and during a scenario. It also runs from just
/// before an action on a playground's nodes until ten seconds after the last one, if `CanaryPolicy` allows that. It has
/// no connection while it does not run.
final class Canary: Sendable {
    static let prefix = Key.canaryPrefix
    static let periodNanoseconds: Int64 = 20_000_000
    /// The longest value: "canary" and a number.
    static let valueBytes = 16
    private static let timeoutNanoseconds: Int64 = 1_000_000_000
    /// A cluster with a leader may still refuse a deletion, for example after its users have changed.
    private static let lateDeletionAttempts: Int = 3
    private static let batchNanoseconds: Int64 = 100_000_000

    private struct State {
        var isWished = false
        /// Runs by itself until this time, in nanoseconds.
        var armedUntil: Int64 = 0
        /// The same for a scenario, which needs the measurements also beside a program.
        var scenarioUntil: Int64 = 0
        var hasLeader: Bool = true
        var isRunning = false
        /// It makes no writes during slow motion: they would fill the logs, and all miss their time limit.
        var isResting = false
        /// The client of the current run.
        var client: EtcdClient?
        var key: String?
        var configuration: ClientConfiguration
        // The current run:
        /// Writes in the order in which they were due. nil: no answer yet. The first one has the number `firstWrite`.
        var writes: [CanaryWrite?] = []
        var firstWrite = 0
        var ledger = CanaryLedger()
        var toldCheck = CanaryCheck()

        var isWanted: Bool { isWished || max(armedUntil, scenarioUntil) > Clock.monotonicNanoseconds() }
    }

    private let quietNanoseconds: Int64
    private let tasks: TaskTree
    private let outages: OutageMeter
    private let space: SpaceGuard
    private let onFull: @Sendable (_ reason: String) -> Void
    private let post: @Sendable (DataEvent) -> Void
    private let state: Mutex<State>

    /// - Parameter quiet: the time from the last `arm` until it stops by itself.
    /// - Parameter onFull: called when a run ends because `space` has refused a put.
    init(
        configuration: ClientConfiguration, in tasks: TaskTree, quiet: TimeSpan = .seconds(10),
        outages: OutageMeter = OutageMeter(), space: SpaceGuard = SpaceGuard(),
        onFull: @escaping @Sendable (_ reason: String) -> Void = { _ in },
        post: @escaping @Sendable (DataEvent) -> Void
    ) {
        self.tasks = tasks
        state = Mutex(State(configuration: configuration))
        quietNanoseconds = quiet.nanoseconds
        self.outages = outages
        self.space = space
        self.onFull = onFull
        self.post = post
    }

    // MARK: From other threads

    func setWished(_ isOn: Bool) {
        state.withLock { state in
            state.isWished = isOn
            // A person's request to stop takes precedence.
            if !isOn { (state.armedUntil, state.scenarioUntil) = (0, 0) }
        }
        if isOn { start() }
    }

    /// Call this before an action on the nodes. Without room for its puts, the canary stays off.
    func arm() { arm(\.armedUntil) }

    func armForScenario() { arm(\.scenarioUntil) }

    private func arm(_ deadline: WritableKeyPath<State, Int64>) {
        guard !isResting, space.obstacle(valueBytes: Canary.valueBytes) == nil else { return }
        state.withLock { $0[keyPath: deadline] = Clock.monotonicNanoseconds() + quietNanoseconds }
        start()
    }

    /// Stops a run that no person has asked for.
    func disarm() { state.withLock { ($0.armedUntil, $0.scenarioUntil) = (0, 0) } }

    /// Stops a run that neither a person nor a scenario has asked for.
    func yieldToProgram() { state.withLock { $0.armedUntil = 0 } }

    func setHasLeader(_ hasLeader: Bool) { state.withLock { $0.hasLeader = hasLeader } }

    /// A write would succeed now, and would not disturb slow motion.
    private var mayDelete: Bool { state.withLock { $0.hasLeader && !$0.isResting } }

    func setResting(_ isResting: Bool) { state.withLock { $0.isResting = isResting } }

    private var isResting: Bool { state.withLock { $0.isResting } }

    /// The next run connects to these.
    func use(_ endpoints: [Endpoint]) { state.withLock { $0.configuration.endpoints = endpoints } }

    func logIn(as user: String, password: String) {
        let client = state.withLock { state in
            (state.configuration.user, state.configuration.password) = (user, password)
            return state.client
        }
        client?.logIn(as: user, password: password)
    }

    var isRunning: Bool { state.withLock { $0.isRunning } }

    /// The key of the current run. A cancelled run does not delete it.
    var key: String? { state.withLock { $0.key } }

    private func start() {
        let hasStarted = state.withLock { state in
            guard !state.isRunning else { return false }
            (state.writes, state.firstWrite, state.ledger, state.toldCheck) = ([], 0, CanaryLedger(), CanaryCheck())
            state.isRunning = tasks.add { await self.run() }
            return state.isRunning
        }
        if hasStarted { post(.isCanaryOn(true)) }
    }

    var isWanted: Bool { state.withLock(\.isWanted) && !Task.isCancelled }

    // MARK: A run

    private func run() async {
        defer { ended() }
        let made = state.withLock { state in
            state.client = try? EtcdClient(configuration: state.configuration)
            return state.client
        }
        guard let client = made else { return }
        let key = Canary.prefix + String(UInt32.random(in: 0x10_0000...0xff_ffff), radix: 16)
        state.withLock { $0.key = key }
        let firstAnswer = Latch()
        await alongside({ await self.watch(key, client, after: firstAnswer) }) {
            await keepWriting(key, client, firstAnswer)
        }
        await client.close()
    }

    private func keepWriting(_ key: String, _ client: EtcdClient, _ firstAnswer: Latch) async {
        outages.join()
        await withDiscardingTaskGroup { group in
            var due = Clock.monotonicNanoseconds()
            var tellDue = due + Canary.batchNanoseconds
            var number = 0
            while isWanted {
                if isResting {
                    await rest()
                    due = Clock.monotonicNanoseconds()
                    continue
                }
                if let reason = space.reserve(valueBytes: Canary.valueBytes) {
                    setWished(false)
                    onFull(reason)
                    break
                }
                let this = (number: number, due: due)
                state.withLock { $0.writes.append(nil) }
                group.addTask { await self.write(this.number, this.due, key, client, firstAnswer) }
                number += 1
                due += Canary.periodNanoseconds
                let now = Clock.monotonicNanoseconds()
                // This process itself was stopped, so that these writes were not due.
                if now - due > Canary.timeoutNanoseconds { due = now }
                if now >= tellDue {
                    tellDue = now + Canary.batchNanoseconds
                    tell()
                }
                let wait = due - Clock.monotonicNanoseconds()
                if wait > 0 { try? await Clock.sleep(for: .nanoseconds(wait), tolerance: .milliseconds(1)) }
            }
            if Task.isCancelled { group.cancelAll() }
        }
        outages.leave()
        tell()
        if !Task.isCancelled {
            // The watch receives the last write, or makes no more progress without a quorum.
            let limit = Clock.monotonicNanoseconds() + 2 * Canary.timeoutNanoseconds
            while !state.withLock({ $0.ledger.isComplete }), Clock.monotonicNanoseconds() < limit, !Task.isCancelled {
                try? await Clock.sleep(for: .milliseconds(20))
            }
            tell()
            if mayDelete, await delete(key, client) { return }
            tasks.add { await self.deleteLater(key) }
        }
    }

    private func delete(_ key: String, _ client: EtcdClient) async -> Bool {
        let options: CallOptions = CallOptions(timeout: .seconds(5))
        return (try? await client.delete(DeleteCommand(.single(Key(key))), options: options)) != nil
    }

    /// Deletes the key of a run that has ended during an outage or in slow motion.
    private func deleteLater(_ key: String) async {
        var attempts: Int = 0
        while attempts < Canary.lateDeletionAttempts, (try? await Clock.sleep(for: .milliseconds(500))) != nil {
            guard mayDelete, let client = try? EtcdClient(configuration: state.withLock(\.configuration)) else {
                continue
            }
            let isDeleted: Bool = await delete(key, client)
            await client.close()
            if isDeleted { return }
            attempts += 1
        }
    }

    /// Returns when the rest or the run is over. The writes that still wait are not counted.
    private func rest() async {
        tell()
        state.withLock { $0.firstWrite += exchange(&$0.writes, with: []).count }
        outages.leave()
        while isResting, isWanted { try? await Clock.sleep(for: .milliseconds(100)) }
        outages.join()
    }

    private func ended() {
        let mustRunAgain = state.withLock { state in
            (state.isRunning, state.client, state.key) = (false, nil, nil)
            return state.isWanted && !Task.isCancelled
        }
        post(.isCanaryOn(false))
        // It was started again while it ended.
        if mustRunAgain { start() }
    }

    private func write(_ number: Int, _ due: Int64, _ key: String, _ client: EtcdClient, _ firstAnswer: Latch) async {
        let dueWall = Clock.nowMicroseconds() - (Clock.monotonicNanoseconds() - due) / 1_000
        let attempts = Mutex(1)
        outages.began(due)
        let options = CallOptions(
            timeout: TimeSpan(nanoseconds: Canary.timeoutNanoseconds),
            onAttempts: { count in attempts.withLock { $0 = count } })
        let answer = try? await client.put(Array(key.utf8), Array("canary \(number)".utf8), options: options)
        let isCounted = state.withLock { number >= $0.firstWrite }
        if isCounted { outages.ended(due, succeeded: answer != nil) } else { outages.forget(due) }
        let took = Clock.microseconds(since: due)
        let write = CanaryWrite(
            dueMicroseconds: dueWall, tookMicroseconds: Int64(took),
            outcome: answer == nil ? .failed : attempts.withLock { $0 } > 1 ? .retried : .acknowledged,
            revision: answer?.header.revision ?? 0)
        state.withLock { state in
            if number >= state.firstWrite { state.writes[number - state.firstWrite] = write }
            if let answer { state.ledger.acknowledge(answer.header.revision) }
        }
        if answer != nil { firstAnswer.open() }
    }

    /// Posts the writes that have their answers, up to the first one without an answer. Also posts the check if it has
    /// changed.
    private func tell() {
        let (batch, check) = state.withLock { state -> ([CanaryWrite], CanaryCheck?) in
            let count = state.writes.firstIndex { $0 == nil } ?? state.writes.count
            let batch = state.writes[..<count].compactMap { $0 }
            state.writes.removeFirst(count)
            state.firstWrite += count
            guard state.ledger.check != state.toldCheck else { return (batch, nil) }
            state.toldCheck = state.ledger.check
            return (batch, state.toldCheck)
        }
        if !batch.isEmpty { post(.canary(batch)) }
        if let check { post(.canaryCheck(check)) }
    }

    /// Opens the watch after the first acknowledgement, from whose revision it starts.
    private func watch(_ key: String, _ client: EtcdClient, after firstAnswer: Latch) async {
        await firstAnswer.wait()
        guard let start = state.withLock({ $0.ledger.start }) else { return }
        do {
            for try await batch in client.watch(WatchQuery(.single(Key(key)), startRevision: start)) {
                let revisions = batch.events.filter { $0.kind == .put }.map(\.kv.modRevision)
                // A progress report covers everything up to its revision. Events cover all up to the last of them.
                let end = batch.isProgress ? batch.header.revision : revisions.last ?? 0
                state.withLock { $0.ledger.saw(revisions, upTo: end) }
            }
        } catch {
            // The revisions were compacted, or this run has ended. Writes without an event stay unconfirmed.
        }
    }
}
