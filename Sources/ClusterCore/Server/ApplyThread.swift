import Replica

/// Runs a member's jobs (`ApplyJob`), and frees what takes long to free. Side jobs have a second thread.
final class ApplyThread: Sendable {
    private enum Work: Sendable {
        case job(ApplyJob, finished: @Sendable () -> Void)
        case free(Discarded)
    }

    private let worker: WorkerThread<Work>
    private let sideWorker: WorkerThread<Work>

    init(name: String) {
        // A transaction is applied by recursion, as deep as it is nested.
        worker = WorkerThread(name: name, stackBytes: 8 << 20, work: ApplyThread.carryOut) {}
        sideWorker = WorkerThread(name: "\(name)-2") { batch in
            LongReads.yieldToLoops()
            return ApplyThread.carryOut(batch)
        } end: {
        }
    }

    @Sendable private static func carryOut(_ batch: [Work]) -> Bool {
        for work in batch {
            switch work {
            case .job(let job, let finished):
                job.run()
                finished()
            case .free(let discarded): discarded.free()
            }
        }
        return true
    }

    func runBeside(_ job: ApplyJob, finished: @escaping @Sendable () -> Void) {
        sideWorker.submit(.job(job, finished: finished))
    }

    func run(_ job: ApplyJob, finished: @escaping @Sendable () -> Void) { worker.submit(.job(job, finished: finished)) }
    func free(_ discarded: Discarded) { worker.submit(.free(discarded)) }

    /// Waits for the jobs that run.
    func stop() {
        worker.stop(abandoning: true)
        sideWorker.stop(abandoning: true)
    }
}
