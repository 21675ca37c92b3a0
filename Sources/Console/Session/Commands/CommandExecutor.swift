import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckSystem
import Synchronization

typealias CommandOutcome = CommandResult.Outcome

/// Runs a session's commands as tasks, posts their results, and knows when none is open.
///
/// A command returns its outcome and does not post it. So the screen has all of a command's state before its result.
final class CommandExecutor: Sendable {
    /// A kind of work of which only one runs at a time.
    enum Slot: Hashable {
        case authors, search, comparison, registry, accounts, accountDetails, snapshot, transfer, listedValues
        case directoryContent
        /// The reads before a write.
        case read(RequestID)
    }

    private struct Activity {
        var openCount = 0
        var isClosed = false
        var idle = Latch()
    }

    private let tasks: TaskTree
    private let mailbox: Mailbox
    private let journal: Journal
    private let slots = Mutex<[Slot: ChildTask<Void>]>([:])
    private let activity = Mutex(Activity())

    init(in tasks: TaskTree, mailbox: Mailbox, journal: Journal) {
        (self.tasks, self.mailbox, self.journal) = (tasks, mailbox, journal)
    }

    // MARK: Work without a result

    /// The work must end by itself. Streams and pollers are plain children of the session.
    @discardableResult
    func start(_ work: @escaping TaskTree.Work) -> ChildTask<Void> {
        activity.withLock { $0.openCount += 1 }
        return tasks.start { [self] in
            await work()
            let idle = activity.withLock { activity in
                activity.openCount -= 1
                return activity.openCount == 0 ? exchange(&activity.idle, with: Latch()) : nil
            }
            idle?.open()
        }
    }

    /// Cancels the work in the slot, and starts this.
    func replace(_ slot: Slot, with work: @escaping TaskTree.Work) {
        slots.withLock { slots in
            slots[slot]?.cancel()
            slots[slot] = start(work)
        }
    }

    func cancel(_ slot: Slot) { slots.withLock { $0[slot] }?.cancel() }
    func ended(_ slot: Slot) async { await slots.withLock { $0[slot] }?.ended() }

    /// Returns when no command is open.
    func idle() async { await activity.withLock { $0.openCount == 0 || $0.isClosed ? nil : $0.idle }?.wait() }

    /// Called after the session's tasks have ended. Later work does not run.
    func close() {
        activity.withLock { activity in
            activity.isClosed = true
            return activity.idle
        }.open()
    }

    // MARK: Commands with a result

    /// Runs a command that does not wait, on the caller's thread.
    func runNow(_ id: RequestID, _ work: () throws -> CommandOutcome) {
        let start = Clock.monotonicNanoseconds()
        let outcome: CommandOutcome
        do { outcome = try work() } catch { outcome = CommandOutcome(error) }
        finish(CommandResult(request: id, outcome: outcome), since: start)
    }

    func run(_ id: RequestID, in slot: Slot? = nil, _ work: @escaping @Sendable () async throws -> CommandOutcome) {
        run(id, in: slot, filling: { $0.outcome = try await work() })
    }

    /// - Parameter slot: stays taken until the work has cleaned up. Another command for it is refused.
    /// - Parameter work: an error replaces only the outcome of its result.
    /// - Parameter posted: called when the result is in the mailbox.
    func run(
        _ id: RequestID, in slot: Slot? = nil,
        filling work: @escaping @Sendable (inout CommandResult) async throws -> Void,
        then posted: (@Sendable () -> Void)? = nil
    ) {
        let began = Clock.monotonicNanoseconds()
        let isFree = slots.withLock { slots in
            if let slot, slots[slot] != nil { return false }
            let task = start { [self] in
                var result = CommandResult(request: id, outcome: .succeeded())
                do { try await work(&result) } catch { result.outcome = CommandOutcome(error) }
                if let slot { self.slots.withLock { $0[slot] = nil } }
                finish(result, since: began)
                posted?()
            }
            if let slot { slots[slot] = task }
            return true
        }
        guard !isFree else { return }
        runNow(id) { .failed(slot == .snapshot ? "another snapshot is being saved" : "another file is being written") }
    }

    private func finish(_ result: CommandResult, since start: Int64) {
        let microseconds = Clock.microseconds(since: start)
        var result = result
        result.durationMicroseconds = microseconds
        // The revision of a deletion is lost with its response.
        if case .done(revision: 0, let detail) = result.outcome { result.outcome = .succeeded(detail) }
        journal.ended(result.request, result.outcome, microseconds: microseconds, keyCount: result.written?.count ?? 0)
        mailbox.post(.finished(result))
    }

    /// Sends a write. Without a response, reports that it may still happen, and polls the cluster for its effect.
    /// - Parameter id: nil: no command of the console waits for the write.
    /// - Parameter look: finds the effect of the write.
    /// - Throws: the original refusal, or `UnansweredWrite`.
    func write<Response: Sendable>(
        _ id: RequestID?, inquiry: Inquiry = Inquiry(), _ call: () async throws -> Response,
        found look: () async throws -> Inquiry.Finding<Response>
    ) async throws -> Response {
        do {
            return try await call()
        } catch let error as EtcdError where error.isService(.noSpace) {
            return try await Inquiry.answerOfFullCluster(error, look)
        } catch let error as EtcdError where error.leavesWriteOpen {
            if let id {
                mailbox.post(.unanswered(id, reason: error.description))
                journal.isUnanswered(id, error.description)
            }
            return try await inquiry.answer(after: error, look)
        }
    }
}

extension CommandResult.Outcome {
    static func succeeded(_ detail: String? = nil) -> Self { .done(revision: nil, detail: detail) }

    /// - Parameter more: appended to the message, such as the number of changes that were made before.
    init(_ error: any Error, _ more: String = "") {
        let mayHaveHappened =
            switch error {
            case let write as UnansweredWrite: write.isOpen
            case let failure as CommandFailure: failure.status == CommandFailure.unanswered
            default: false
            }
        self = mayHaveHappened ? .unknown(errorText(error) + more) : .failed(errorText(error) + more)
    }
}

/// One line for the user.
func errorText(_ error: any Error) -> String {
    switch error {
    case is CancellationError: "cancelled"
    case let error as EtcdError where error.isService(.noSpace):
        "the cluster is full (NOSPACE): free space in Members"
    default: "\(error)"
    }
}
