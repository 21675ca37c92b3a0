import Replica

/// Runs a member's jobs (`ApplyJob`), and frees what takes long to free.
final class ApplyThread: Sendable {
    private enum Work: Sendable {
        case job(ApplyJob, finished: @Sendable () -> Void)
        case free(Discarded)
    }

    private let worker: WorkerThread<Work>

    init(name: String) {
        // A transaction is applied by recursion, as deep as it is nested.
        worker = WorkerThread(name: name, stackBytes: 8 << 20) { batch in
            for work in batch {
                switch work {
                case .job(let job, let finished):
                    job.run()
                    finished()
                case .free(let discarded): discarded.free()
                }
            }
            return true
        } end: {
        }
    }

    func run(_ job: ApplyJob, finished: @escaping @Sendable () -> Void) { worker.submit(.job(job, finished: finished)) }
    func free(_ discarded: Discarded) { worker.submit(.free(discarded)) }
    /// Waits for the job that runs.
    func stop() { worker.stop(abandoning: true) }
}
