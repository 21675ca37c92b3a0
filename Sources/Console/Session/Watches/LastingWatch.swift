import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckTransfer
import Synchronization

/// A watch that continues until it is stopped. The client library handles lost members. After other ends (a refusal, a
/// compaction), this class opens the watch again after the last received revision, with increasing pauses.
///
/// Each interruption has one final report: either nothing was missed, or which revisions were. The watch ends when
/// the store has another history, and the session opens a new one.
final class LastingWatch: SessionPart {
    enum News: Sendable {
        /// A server has accepted the watch. Changes after `revision` will be reported.
        case live(revision: Revision)
        /// The member does not respond. Another one may take over.
        case interrupted(after: Revision, reason: String)
        /// The watch continues, and nothing was missed.
        case resumed(after: Revision, member: MemberID, milliseconds: Int64)
        /// The events after revision `after`, up to `through`, are compacted. The watch continues after them.
        case lost(after: Revision, through: Revision)
        /// Their replay would have held up the cluster's writes. The watch continues after them.
        case skipped(ClosedRange<Revision>)
        /// The server has left out events of these revisions.
        case missed(ClosedRange<Revision>)
        case stopped(reason: String, isRefusal: Bool, nextTry: Moment)
    }

    private struct State {
        var stream: WatchStream?
        /// The first revision that has not been reported. 0: start with the next change.
        var next: Revision
        /// A server has accepted the watch before.
        var hasBegun = false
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
        /// Of the revision before `next`. nil: it has not been read yet.
        var witness: HistoryWitness?
    }

    private static let askMilliseconds: Int64 = 2_000
    private static let askSoonMilliseconds: Int64 = 100
    private static let silenceNanoseconds: Int64 = 6_000_000_000
    /// Servers report a compaction within about a tenth of a second. After that, the watch was further than the reports
    /// here.
    private static let doubtLimit = 50

    let context: SessionContext
    private let range: KeyRange
    private let wantsPrevious: Bool
    private let historyNumber: Int
    private let report: @Sendable (News) -> Void
    private let deliver: @Sendable (WatchBatch) async -> Void
    private let pulse = SleepGroup()
    private let state: Mutex<State>

    /// - Parameter from: the first revision to report. nil: start with the next change.
    init(
        _ context: SessionContext, range: KeyRange, from: Revision? = nil, wantsPrevious: Bool = false,
        report: @escaping @Sendable (News) -> Void, deliver: @escaping @Sendable (WatchBatch) async -> Void
    ) {
        self.context = context
        self.range = range
        self.wantsPrevious = wantsPrevious
        let (history, number) = (context.history, context.history.number)
        historyNumber = number
        // The watch's successor has the same ID on the screen.
        self.report = { if history.number == number { report($0) } }
        self.deliver = { if history.number == number { await deliver($0) } }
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
                        (state.next, state.witness) = (revision + 1, nil)
                    }
                } catch {
                    guard !Task.isCancelled, !(error is CancellationError), error as? EtcdError != .closed else {
                        return
                    }
                    await rest(after: error, &pause, lasted: Int64(Clock.microseconds(since: opened) / 1_000))
                }
            }
        } onCancel: {
            state.withLock { $0.stream }?.cancel()
        }
    }

    private func rest(after error: any Error, _ pause: inout Backoff, lasted: Int64) async {
        var reason = errorText(error)
        var isRefusal = false
        if (error as? EtcdError)?.isService(.permissionDenied) == true {
            // A restarted member sends the same error for an unknown token. A read shows which it is, and gets a new
            // token.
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
        report(.stopped(reason: reason, isRefusal: isRefusal, nextTry: now.later(by: .milliseconds(wait))))
        await context.retries.sleep(milliseconds: wait)
    }

    private func follow() async throws {
        let (start, isResumed) = state.withLock { ($0.next, $0.hasBegun) }
        let watched = context.watchRange(for: range)
        var query = WatchQuery(watched, startRevision: start, wantsPrevious: wantsPrevious, wantsProgress: true)
        query.reportsAcceptance = true
        let stream = client.watch(query, guardedBy: context.replayGuard(reading: range.start, isResumed: isResumed))
        defer { stream.cancel() }
        state.withLock { state in
            state.stream = stream
            (state.isAnswering, state.isDelivering) = (false, false)
        }
        var isFirst = true
        var skipped: ClosedRange<Revision>?
        for try await batch in stream {
            if let revisions = batch.skipped {
                // Another history has other revisions, so the report waits for the check of the next acceptance.
                skipped = (skipped ?? revisions).lowerBound...revisions.upperBound
                continue
            }
            if batch.isAccepted { try await checkHistory(of: batch.header) }
            guard history.number == historyNumber else { return }
            history.saw(batch.header, in: historyNumber)
            if let revisions = skipped.take() {
                isFirst = false
                try await skip(revisions, header: batch.header)
            }
            if exchange(&isFirst, with: false) { began(at: batch.header.revision) }
            if batch.isAccepted {
                // A member without later revisions owes no event. Otherwise its events or its progress will follow.
                guard state.withLock({ batch.header.revision < $0.next }) else { continue }
                // Newer servers ignore the progress requests of such a watch, so its silence must be checked too.
                if start > batch.header.revision { state.withLock { $0.isAnswering = true } }
                stream.requestProgress()
            }
            try await received(batch)
        }
    }

    private func checkHistory(of header: ResponseHeader) async throws {
        if history.isSuspicious(header) { try await history.verify() }
        guard history.number == historyNumber else { return }
        let (witness, next) = state.withLock { ($0.witness, $0.next) }
        guard let witness else {
            let before = next == 0 ? header.revision : next - 1
            // etcd would count the read of a compacted revision as a failed call. The first put gives a sample.
            let isKept = before >= monitor.cluster.compactRevision ?? 0
            let first = try await HistoryWitness(of: range, at: isKept ? before : 0, with: client)
            return state.withLock { $0.witness = first }
        }
        guard let found = try await witness.contradiction(in: client) else { return }
        history.end(historyNumber, at: ClusterFingerprint(found), ClusterFingerprint.replaced)
    }

    private func skip(_ revisions: ClosedRange<Revision>, header: ResponseHeader) async throws {
        state.withLock { state in
            state.next = revisions.upperBound + 1
            state.witness = nil
            state.interruptedAt = nil
            state.member = nil
        }
        began(at: header.revision)
        report(.skipped(revisions))
        try await checkHistory(of: header)
    }

    private func began(at revision: Revision) {
        let lost = state.withLock { state -> (after: Revision, through: Revision)? in
            state.hasBegun = true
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
    }

    private func received(_ batch: WatchBatch) async throws {
        let member = batch.header.memberID
        let (interruption, last) = state.withLock { state -> (Moment?, Revision) in
            state.isDelivering = true
            if batch.isProgress, !batch.isAccepted { state.isAnswering = true }
            let moved = state.member.flatMap { $0 == member ? nil : monitor.lostAt($0) ?? Clock.now() }
            return (state.interruptedAt ?? moved, state.next - 1)
        }
        if let interruption {
            // A server may accept a watch and report progress before it notices that the revisions are compacted. The
            // stream then ends with that reason.
            if batch.isProgress, try await !keepsEvents(after: last) {
                let isDoubtful = state.withLock { state in
                    state.doubts += 1
                    state.isDelivering = false
                    return state.doubts < LastingWatch.doubtLimit
                }
                if isDoubtful { return }
            }
            report(
                .resumed(
                    after: last, member: member, milliseconds: max(0, Clock.now().since(interruption).milliseconds)))
            state.withLock { state in
                state.interruptedAt = nil
                state.doubts = 0
            }
        }
        if let hole = WatchContinuity(of: range).hole(in: batch.events, from: last + 1) { report(.missed(hole)) }
        await deliver(batch)
        let witness = state.withLock { state in
            state.member = member
            state.next = max(state.next, (batch.events.last?.kv.modRevision ?? batch.header.revision) + 1)
            let revision = state.next - 1
            state.witness?.advance(by: batch.events, to: revision)
            state.lastMessageAt = Clock.monotonicNanoseconds()
            state.isDelivering = false
            return state.witness
        }
        history.saw(batch.header, witness: witness, in: historyNumber)
    }

    /// Whether the events after this revision can still be read.
    private func keepsEvents(after revision: Revision) async throws -> Bool {
        do {
            let query = RangeQuery(.single(range.start), revision: revision, isSerializable: true, countOnly: true)
            // The cluster may have ended since the watch's last message, so that its successor responds.
            try await checkHistory(of: client.range(query).header)
        } catch let error as EtcdError where error.isService(.compacted) {
            return false
        } catch let error as EtcdError where error.isService(.futureRev) {
            try await history.verify()
        }
        return true
    }

    // MARK: Progress requests

    private func keepAsking() async {
        while !Task.isCancelled {
            let isInterrupted = state.withLock { $0.interruptedAt != nil }
            await pulse.sleep(
                milliseconds: isInterrupted ? LastingWatch.askSoonMilliseconds : LastingWatch.askMilliseconds)
            let (stream, isSilent) = state.withLock { state in
                (
                    state.stream,
                    (state.isAnswering || state.interruptedAt != nil) && !state.isDelivering
                        && Clock.monotonicNanoseconds() - state.lastMessageAt > LastingWatch.silenceNanoseconds
                )
            }
            stream?.requestProgress()
            if isSilent { await checkSilence() }
        }
    }

    /// A server ignores progress requests while a watch starts after its revision. So only a read can show whether
    /// events are missing.
    private func checkSilence() async {
        let (heardAt, isInterrupted) = state.withLock { ($0.lastMessageAt, $0.interruptedAt != nil) }
        if isInterrupted { await pulse.sleep(milliseconds: LastingWatch.askMilliseconds) }
        do {
            let revision = try await history.verify()
            guard history.number == historyNumber else { return }
            if let revision, state.withLock({ revision < $0.next }) { return confirm() }
            // That revision may be only a moment old.
            state.withLock { $0.stream }?.requestProgress()
            await pulse.sleep(milliseconds: LastingWatch.askMilliseconds)
        } catch {
            // The cluster does not answer a read either.
        }
        let isStillSilent = state.withLock { $0.lastMessageAt == heardAt && !$0.isDelivering }
        if isStillSilent, !Task.isCancelled { interrupt("no answer") }
    }

    /// The watch has reported every revision that the cluster has.
    private func confirm() {
        let resumed = state.withLock { state -> News? in
            state.lastMessageAt = Clock.monotonicNanoseconds()
            guard state.stream != nil, let member = state.member, let since = state.interruptedAt.take() else {
                return nil
            }
            // Its member was in doubt, so further silence is checked too.
            state.isAnswering = true
            return .resumed(
                after: state.next - 1, member: member, milliseconds: max(0, Clock.now().since(since).milliseconds))
        }
        if let resumed { report(resumed) }
    }

    /// Called when a member is lost. If this watch uses it, requests progress from the next member, and does not wait
    /// for an event.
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
