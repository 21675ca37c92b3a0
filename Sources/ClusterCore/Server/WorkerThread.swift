import NIOConcurrencyHelpers
import QuarterdeckPlatform

/// Runs `body` on a thread of its own, for calls that may block for long: in a shared pool they would hold others up.
func onOwnThread<T: Sendable>(_ name: String, _ body: @escaping @Sendable () throws -> T) async throws -> T {
    try await withCheckedThrowingContinuation { continuation in
        startThread(name: name, stackBytes: 8 << 20) { continuation.resume(with: Result { try body() }) }
    }
}

/// Does `one` on a thread of its own and `other` here, and waits for both.
func doAtOnce(_ one: @escaping () -> Void, _ other: () -> Void) {
    let work = UncheckedBox(one), done = DispatchSemaphore(value: 0)
    startThread(stackBytes: 8 << 20) {
        work.value()
        done.signal()
    }
    other()
    done.wait()
}

/// A thread of its own for calls that block (disk), taking everything that waits as one batch.
final class WorkerThread<Job: Sendable>: @unchecked Sendable {
    // @unchecked: `state` is only touched under `condition`'s lock.
    private let condition = ThreadCondition()
    private var jobs: [Job] = []
    private var isStopping = false
    private var dropsWaiting = false
    private var hasEnded = false

    /// `work` runs on the thread with every job that waits, in order. Returning false ends the thread.
    init(
        name: String, stackBytes: Int = 1 << 20, work: @escaping @Sendable ([Job]) -> Bool,
        end: @escaping @Sendable () -> Void
    ) {
        startThread(name: name, stackBytes: stackBytes) { [self] in
            run(work)
            end()
            condition.lock()
            hasEnded = true
            condition.broadcast()
            condition.unlock()
        }
    }

    private func run(_ work: ([Job]) -> Bool) {
        var batch: [Job] = []
        while true {
            condition.lock()
            while jobs.isEmpty && !isStopping { condition.wait() }
            if dropsWaiting || (jobs.isEmpty && isStopping) {
                condition.unlock()
                return
            }
            swap(&batch, &jobs)
            condition.unlock()
            guard work(batch) else { return }
            batch.removeAll(keepingCapacity: true)
        }
    }

    func submit(_ job: Job) {
        condition.lock()
        let wasEmpty = jobs.isEmpty
        jobs.append(job)
        condition.unlock()
        // After the unlock: the thread would otherwise wake, find the lock taken, and sleep again.
        if wasEmpty { condition.broadcast() }
    }

    /// Ends the thread after what waits is done, or without doing it (`abandoning`); blocks until it has ended.
    func stop(abandoning: Bool) {
        condition.lock()
        isStopping = true
        if abandoning { dropsWaiting = true }
        condition.broadcast()
        while !hasEnded { condition.wait() }
        // A job that was not done may refer to this thread's owner, and would keep it alive.
        let dropped = exchange(&jobs, with: [])
        condition.unlock()
        withExtendedLifetime(dropped) {}
    }
}
