import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import Synchronization

/// A watch that continues until it is stopped. The client library handles lost members. After other ends (a refusal, a compaction), this class opens the watch
/// again after the last received revision, with increasing pauses.
///
/// Each interruption has one final report: either nothing was missed, or which revisions were.
final class LastingWatch: Sendable {
    enum News: Sendable {
        /// A server has accepted the watch. Changes after `revision` will be reported.
        case live(revision: Revision)
        /// The member does not respond. Another one may take over.
        case interrupted(after: Revision, reason: String)
        /// The watch continues, and nothing was missed.
        case resumed(after: Revision, member: MemberID, milliseconds: Int64)
        /// The events after revision `after`, up to `through`, are compacted. The watch continues after them.
        case lost(after: Revision, through: Revision)
        case stopped(reason: String, isRefusal: Bool, nextTry: Moment)
    }

    private struct State {
        var stream: WatchStream?
        /// The first revision that has not been reported. 0: start with the next change.
        var next: Revision
        /// The member that sent the last message.
        var member: MemberID?
        var interruptedAt: Moment?
        /// The lost revisions, to be reported when the watch continues.
        var lost: (after: Revision, through: Revision)?
        /// The time of the last message, and whether the server answers progress requests at all.
        var lastMessageAt: Int64 = 0
        var isAnswering = false
        /// The reader is busy with received events, so that silence is expected.
        var isDelivering = false
        /// The number of progress reports since a read found a compaction that the watch has not reported.
        var doubts = 0
    }

    private static let askMilliseconds: Int64 = 2_000
    private static let askSoonMilliseconds: Int64 = 100
    private static let silenceNanoseconds: Int64 = 6_000_000_000
    /// Servers report a compaction within about a tenth of a second. After that, the watch was further than the reports here.
    private static let doubtLimit = 50

    private let client: EtcdClient
    private let range: KeyRange
    private let wantsPrevious: Bool
    /// Ends the pause before the next attempt. All watches share it, for a person who does not want to wait.
    private let retries: SleepGroup
    /// The time at which a member was lost, to compute the length of an interruption.
    private let lostAt: @Sendable (MemberID) -> Moment?
    private let report: @Sendable (News) -> Void
    private let deliver: @Sendable (WatchBatch) async -> Void
    private let pulse = SleepGroup()
    private let state: Mutex<State>

    /// - Parameter from: the first revision to report. nil: start with the next change.
    init(
        client: EtcdClient, range: KeyRange, from: Revision? = nil, wantsPrevious: Bool = false, retries: SleepGroup,
        lostAt: @escaping @Sendable (MemberID) -> Moment? = { _ in nil },
        report: @escaping @Sendable (News) -> Void, deliver: @escaping @Sendable (WatchBatch) async -> Void
    ) {
        self.client = client
        self.range = range
        self.wantsPrevious = wantsPrevious
        self.retries = retries
        self.lostAt = lostAt
        self.report = report
        self.deliver = deliver
        state = Mutex(State(next: max(0, from ?? 0)))
    }

    /// Runs until the task is cancelled.
    func run() async {
        await withTaskCancellationHandler {
            // The end of this scope cancels it.
            async let _ = keepAsking()
            var pause = Backoff()
            while !Task.isCancelled {
                let opened = Clock.monotonicNanoseconds()
                do {
                    try await follow()
                    return
                } catch EtcdError.compacted(let revision) {
                    // At the compacted revision itself, deletions are lost, too.
                    state.withLock { state in
                        state.lost = (state.lost?.after ?? max(0, state.next - 1), revision)
                        state.next = revision + 1
                    }
                } catch {
                    guard !Task.isCancelled, !(error is CancellationError), error as? EtcdError != .closed else { return }
                    await rest(after: error, &pause, lasted: Int64(Clock.microseconds(since: opened) / 1_000))
                }
            }
        } onCancel: {
            state.withLock { $0.stream }?.cancel()
        }
    }

    private func rest(after error: any Error, _ pause: inout Backoff, lasted: Int64) async {
        var reason = ClusterSession.text(of: error)
        var isRefusal = false
        if (error as? EtcdError)?.isService(.permissionDenied) == true {
            // A restarted member sends the same error for an unknown token. A read shows which it is, and gets a new token.
            do {
                _ = try await client.range(RangeQuery(range, limit: 1, isSerializable: true, keysOnly: true))
                reason = "the login was no longer known"
            } catch {
                isRefusal = (error as? EtcdError)?.isService(.permissionDenied) == true
            }
        }
        let wait = pause.next(afterMilliseconds: lasted)
        let now = Clock.now()
        state.withLock { state in
            state.stream = nil
            state.interruptedAt = state.interruptedAt ?? now
        }
        report(.stopped(reason: reason, isRefusal: isRefusal, nextTry: now.advanced(byMilliseconds: wait)))
        await retries.sleep(milliseconds: wait)
    }

    private func follow() async throws {
        let start = state.withLock { $0.next }
        let stream = client.watch(WatchQuery(range, startRevision: start, wantsPrevious: wantsPrevious, wantsProgress: true))
        state.withLock { state in
            state.stream = stream
            state.isAnswering = false
        }
        let revision = try await stream.started()
        let lost = state.withLock { state -> (after: Revision, through: Revision)? in
            if state.next == 0 { state.next = revision + 1 }
            state.lastMessageAt = Clock.monotonicNanoseconds()
            guard let lost = state.lost else { return nil }
            // The interruption ends with this report.
            state.lost = nil
            state.interruptedAt = nil
            state.member = nil
            state.doubts = 0
            return lost
        }
        report(.live(revision: revision))
        if let lost { report(.lost(after: lost.after, through: lost.through)) }
        // The answer shows which member serves the watch before there is any event. If the watch starts in the past, events come first.
        if start == 0 || start > revision { stream.requestProgress() }
        for try await batch in stream { await received(batch) }
    }

    private func received(_ batch: WatchBatch) async {
        let member = batch.header.memberID
        let (interruption, last) = state.withLock { state -> (Moment?, Revision) in
            state.isDelivering = true
            if batch.isProgress { state.isAnswering = true }
            let moved = state.member.flatMap { $0 == member ? nil : lostAt($0) ?? Clock.now() }
            return (state.interruptedAt ?? moved, state.next - 1)
        }
        if let interruption {
            // A server may accept a watch and report progress before it notices that the revisions are compacted. The stream then ends with that reason.
            if batch.isProgress, await !isThere(last + 1) {
                let isDoubtful = state.withLock { state in
                    state.doubts += 1
                    state.isDelivering = false
                    return state.doubts < LastingWatch.doubtLimit
                }
                if isDoubtful { return }
            }
            report(.resumed(after: last, member: member, milliseconds: max(0, Clock.now() - interruption)))
            state.withLock { state in
                state.interruptedAt = nil
                state.doubts = 0
            }
        }
        await deliver(batch)
        state.withLock { state in
            state.member = member
            state.next = max(state.next, (batch.events.last?.kv.modRevision ?? batch.header.revision) + 1)
            state.lastMessageAt = Clock.monotonicNanoseconds()
            state.isDelivering = false
        }
    }

    /// Whether the changes from `revision` on can still be read.
    private func isThere(_ revision: Revision) async -> Bool {
        do {
            _ = try await client.range(RangeQuery(.single(range.start), revision: revision, isSerializable: true, countOnly: true))
        } catch let error as EtcdError where error.isService(.compacted) {
            return false
        } catch {
            // The revision does not exist yet, or there was no answer. The stream itself will show the state.
        }
        return true
    }

    // MARK: Progress requests

    private func keepAsking() async {
        while !Task.isCancelled {
            let isInterrupted = state.withLock { $0.interruptedAt != nil }
            await pulse.sleep(milliseconds: isInterrupted ? LastingWatch.askSoonMilliseconds : LastingWatch.askMilliseconds)
            let (stream, isSilent) = state.withLock { state in
                (state.stream, state.isAnswering && !state.isDelivering && Clock.monotonicNanoseconds() - state.lastMessageAt > LastingWatch.silenceNanoseconds)
            }
            stream?.requestProgress()
            if isSilent { interrupt("no answer") }
        }
    }

    /// Called when a member is lost. If this watch uses it, requests progress from the next member, and does not wait for an event.
    func memberLost(_ member: MemberID, _ name: String) {
        if state.withLock({ $0.member == member }) { interrupt("lost \(name)") }
    }

    private func interrupt(_ reason: String) {
        let last = state.withLock { state -> Revision? in
            guard state.interruptedAt == nil, state.stream != nil else { return nil }
            state.interruptedAt = Clock.now()
            return state.next - 1
        }
        guard let last else { return }
        report(.interrupted(after: last, reason: reason))
        pulse.wakeAll()
    }
}
