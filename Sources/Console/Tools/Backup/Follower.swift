import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckTransfer
import Server
import func Store.encodeKeyValue
import Synchronization

/// Hears of every change, in order and once, and keeps it until it is in a file. The client library carries the watch over lost members; what ends it there
/// is answered here.
final class Follower: Sendable {
    /// Changes that wait for a target that is away. When there are more, the cluster keeps them: it has its history.
    private static let waitingBytes = 64 << 20
    /// How exact the times of revisions are, at the least.
    private static let askMilliseconds: Int64 = 2_000
    private static let silenceLimit: TimeSpan = .seconds(10)
    /// Between two requests for the accounts under load. Each is an entry in the cluster's log. If the whole cluster is
    /// lost, so are the changes since the last one.
    private static let accountsPause: ClosedRange<Duration> = .milliseconds(250)...(.seconds(2))

    /// The cluster has another history than the one that was followed.
    private struct WentBack: Error {
        var reason: String
        /// A new timeline is needed even if the cluster has the same ID and a later revision.
        var isProven = false
    }

    private struct State {
        var draft: DeltaDraft
        /// Waits for room.
        var reader: CheckedContinuation<Void, Never>?
        /// The next full backup must have this revision at least.
        var floor: Int64
        var isTold = false
        var silence: Silence?
        /// A sample at the last received revision. nil until a member has accepted the watch.
        var witness: HistoryWitness?
        /// The latest response to the request for the accounts.
        var accounts: Result<AccountsVersion, AccountsProbe.Refusal>?
    }

    /// The cluster gives no answer.
    private struct Silence {
        var since: Moment
        var reason: String
        var isTold = false
    }

    private let link: ClusterLink
    private let log: BackupLog
    private let state: Mutex<State>
    /// Called when history is missing: a full backup has to close the gap.
    /// Its argument is the new timeline, if one begins.
    private let needsFull: @Sendable (Timeline?) -> Void

    /// - Parameter floor: what a full backup must have, so that the changes go on from it.
    init(
        _ link: ClusterLink, _ draft: DeltaDraft, floor: Int64, log: BackupLog,
        needsFull: @escaping @Sendable (Timeline?) -> Void
    ) {
        self.link = link
        self.log = log
        self.needsFull = needsFull
        state = Mutex(State(draft: draft, floor: floor))
    }

    var floor: Int64 { state.withLock(\.floor) }
    var timeline: Timeline { state.withLock(\.draft.timeline) }
    var bytes: Int { state.withLock(\.draft.bytes) }
    var confirmedBytes: Int { state.withLock(\.draft.confirmedBytes) }
    var accounts: Result<AccountsVersion, AccountsProbe.Refusal>? { state.withLock(\.accounts) }
    var isEmpty: Bool { state.withLock(\.draft.isEmpty) }
    /// Everything below was heard of, and nothing newer had happened by then.
    var reach: (next: Int64, at: Moment) { state.withLock { ($0.draft.next, $0.draft.quietAt) } }

    /// Why nothing is heard of the cluster for a while now; nil: it answers.
    var silence: String? { state.withLock { $0.silence.flatMap { $0.isTold ? $0.reason : nil } } }

    func take(bytes: Int) -> Delta? {
        let (delta, reader) = state.withLock { state in
            let delta = state.draft.take(bytes: bytes)
            guard state.draft.bytes < Follower.waitingBytes else { return (delta, nil as CheckedContinuation<Void, Never>?) }
            defer { state.reader = nil }
            return (delta, state.reader)
        }
        reader?.resume()
        return delta
    }

    /// Until the task is cancelled.
    func run() async {
        var patience = Patience()
        while !Task.isCancelled {
            let began = ContinuousClock.now
            do { try await follow() } catch EtcdError.compacted(let oldest) {
                await startAnew("the cluster compacted its history up to revision \(oldest.rawValue) before it was backed up")
            } catch let change as WentBack {
                await startAnew(change.reason, isOtherHistory: change.isProven)
            } catch {
                guard !Task.isCancelled else { return }
                if ContinuousClock.now - began > .seconds(60) { patience.reset() }
                let pause = patience.next()
                log.warning("the cluster cannot be followed: \(error); next try in \(pause.components.seconds) s")
                try? await Task.sleep(for: pause)
            }
        }
    }

    /// A gap: what is between is lost as single changes, the next full backup has what came of them.
    private func startAnew(_ reason: String, isOtherHistory: Bool = false) async {
        var patience = Patience()
        while !Task.isCancelled {
            do {
                let (cluster, revision) = try await link.position()
                let now = Clock.now()
                let (next, timeline) = state.withLock { state in
                    let former = state.draft.next
                    // A cluster that went back has another history from there on.
                    let isSame = !isOtherHistory && cluster == state.draft.timeline.cluster && revision >= former - 1
                    state.draft.goOn(isSame ? state.draft.timeline : Timeline(cluster: cluster, start: now), from: revision + 1, at: now)
                    state.floor = revision
                    (state.witness, state.accounts) = (nil, nil)
                    return (former, isSame ? nil : state.draft.timeline)
                }
                if let timeline {
                    log.warning("\(reason): a new timeline begins, \(timeline)")
                } else if revision >= next {
                    log.warning("\(reason): revisions \(next) to \(revision) cannot be restored one by one; a new full backup goes on from there")
                }
                needsFull(timeline)
                return
            } catch {
                let pause = patience.next()
                log.warning("\(reason), and it gives no answer now: \(error)")
                try? await Task.sleep(for: pause)
            }
        }
    }

    private func follow() async throws {
        let (start, cluster) = state.withLock { ($0.draft.next, $0.draft.timeline.cluster) }
        var query = WatchQuery(.from(Key([0])), startRevision: Revision(start))
        query.reportsAcceptance = true
        let stream = link.client.watch(query)
        defer { stream.cancel() }
        let (reasons, ask) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await self.keepAsking { ask.yield() } }
            group.addTask {
                var probe = AccountsProbe(self.link.client)
                for await _ in reasons {
                    let duration: Duration = await ContinuousClock().measure { await self.confirm(with: &probe) }
                    try await Task.sleep(for: (duration * 20).clamped(to: Follower.accountsPause))
                }
            }
            group.addTask {
                for try await batch in stream {
                    if batch.isAccepted {
                        if let change = try await self.changeOfHistory() { throw change }
                        ask.yield()
                        continue
                    }
                    // The watch may have reconnected to an endpoint that leads to another cluster by now.
                    let sender = ClusterFingerprint(cluster: batch.header.clusterID)
                    let reason: String? = sender.difference(from: ClusterFingerprint(cluster: ClusterID(cluster)))
                    if let reason, !batch.events.isEmpty { throw WentBack(reason: reason) }
                    await self.received(batch) { ask.yield() }
                }
                if !Task.isCancelled { throw CommandFailure(description: "the watch ended") }
            }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    /// Asks for the accounts now, so that all received changes can be written.
    func confirm() async {
        var probe = AccountsProbe(link.client)
        if state.withLock({ $0.draft.confirmedBytes < $0.draft.bytes }) { await confirm(with: &probe) }
    }

    /// Without a response the changes wait. `keepAsking` reports such a cluster.
    private func confirm(with probe: inout AccountsProbe) async {
        let next: Int64 = reach.next
        let accounts: Result<AccountsVersion, AccountsProbe.Refusal>
        do {
            accounts = .success(try await probe.read())
        } catch {
            guard let refusal = error as? AccountsProbe.Refusal, !Task.isCancelled else { return }
            accounts = .failure(refusal)
        }
        state.withLock { state in
            state.draft.confirm(below: next, (try? accounts.get()) ?? .unknown)
            state.accounts = accounts
        }
    }

    /// A cluster that was replaced has other accounts too. Its full backup must not go into this timeline.
    func hasSameHistory() async throws -> Bool { try await changeOfHistory() == nil }

    /// Runs before the first event of each connection. A server resumes a watch in another history without an error.
    private func changeOfHistory() async throws -> WentBack? {
        let (timeline, next, witness) = state.withLock { ($0.draft.timeline, $0.draft.next, $0.witness) }
        do {
            // The read is linearizable, so a member that lags catches up first.
            let (cluster, revision) = try await link.position()
            if let change = Follower.change(from: timeline, next, to: cluster, revision) { return change }
            guard let witness else {
                let first = try await HistoryWitness(
                    of: .from(Key([0])), at: Revision(next - 1), with: link.client, comparesAllValues: true)
                state.withLock { $0.witness = first }
                return nil
            }
            guard let header = try await witness.contradiction(in: link.client) else { return nil }
            let reason = "the cluster has other data at revision \(next - 1) than its backup"
            // A single endpoint of another cluster proves nothing about this one.
            return WentBack(reason: reason, isProven: header.clusterID.rawValue == cluster)
        } catch {
            // The error also ends `keepAsking`, which would report the outage.
            noAnswer("\(error)", at: Clock.now())
            throw error
        }
    }

    private static func change(from old: Timeline, _ next: Int64, to cluster: UInt64, _ revision: Int64) -> WentBack? {
        let saved = ClusterFingerprint(cluster: ClusterID(old.cluster), revision: Revision(next - 1))
        let found = ClusterFingerprint(cluster: ClusterID(cluster), revision: Revision(revision))
        return found.difference(from: saved).map { WentBack(reason: $0, isProven: cluster == old.cluster) }
    }

    /// - Parameter isAdded: called before any wait for room.
    private func received(_ batch: WatchBatch, isAdded: () -> Void) async {
        let changes = batch.events.map { Delta.Change($0.kv, isDeletion: $0.kind == .delete) }
        let now = Clock.now()
        let isFull = state.withLock { state in
            state.draft.heard(changes, at: now)
            if let last = batch.events.last { state.witness?.advance(by: batch.events, to: last.kv.modRevision) }
            defer { state.isTold = state.draft.bytes >= Follower.waitingBytes }
            return state.draft.bytes >= Follower.waitingBytes && !state.isTold
        }
        isAdded()
        if isFull { log.warning("\(Follower.waitingBytes >> 20) MB of changes wait for the target: the cluster keeps what follows, until it is compacted") }
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let mustWait = state.withLock { state in
                    guard state.draft.bytes >= Follower.waitingBytes, !Task.isCancelled else { return false }
                    state.reader = continuation
                    return true
                }
                if !mustWait { continuation.resume() }
            }
        } onCancel: {
            state.withLock { $0.reader.take() }?.resume()
        }
    }

    /// Whatever is newer than an answer happened after its question. And a cluster that was restored says so by what it answers.
    private func keepAsking(hasAnswered: () -> Void) async throws {
        while !Task.isCancelled {
            try await Task.sleep(for: .milliseconds(Follower.askMilliseconds))
            // What is heard of after the question may be newer than the answer.
            let (now, timeline, next) = state.withLock { (Clock.now(), $0.draft.timeline, $0.draft.next) }
            let cluster: UInt64, revision: Int64
            do { (cluster, revision) = try await link.position() } catch {
                noAnswer("\(error)", at: now)
                continue
            }
            let silence = state.withLock { state in
                state.draft.said(revision, at: now)
                defer { state.silence = nil }
                return state.silence
            }
            if silence?.isTold == true { log.info("the cluster answers again") }
            if let change = Follower.change(from: timeline, next, to: cluster, revision) { throw change }
            hasAnswered()
        }
    }

    /// A member that is restarted, or an election, is not worth a word.
    private func noAnswer(_ reason: String, at now: Moment) {
        guard !Task.isCancelled else { return }
        let isNews = state.withLock { state in
            var silence = state.silence ?? Silence(since: now, reason: reason)
            silence.reason = reason
            let isNews = !silence.isTold && now.since(silence.since) >= Follower.silenceLimit
            if isNews { silence.isTold = true }
            state.silence = silence
            return isNews
        }
        if isNews { log.warning("the cluster gives no answer: \(reason). What happens in it meanwhile is fetched when it does") }
    }
}

extension Delta.Change {
    init(_ kv: KeyValue, isDeletion: Bool) {
        let stored =
            isDeletion
            ? encodeKeyValue(
                key: kv.key, createRevision: .zero, modRevision: .zero, version: 0, value: [], lease: .none)
            : encodeKeyValue(
                key: kv.key, createRevision: kv.createRevision, modRevision: kv.modRevision, version: kv.version,
                value: kv.value, lease: kv.lease)
        let lease = isDeletion ? 0 : kv.lease.rawValue
        self.init(revision: kv.modRevision.rawValue, isDeletion: isDeletion, stored: stored, lease: lease)
    }
}
