import Log
import Logging
import Raft

/// Reads old entries of the log for followers. Neither the replica loop nor a sync waits for these reads.
///
/// Consensus has at most one read open for each peer, of at most one append, which limits the queue.
final class LogReadThread: Sendable {
    private let worker: WorkerThread<LogRead>

    /// - Parameter finished: called on the thread, once for each read. It gets no entries if the read has failed.
    init(name: String, reader: LogReader, logger: Logger, finished: @escaping @Sendable (LogRead, [Entry]) -> Void) {
        worker = WorkerThread(name: name) { reads in
            for read in reads {
                do throws(LogError) {
                    finished(read, try reader.entries(for: read))
                } catch {
                    logger.warning(
                        "the log cannot be read for a follower, which may get a snapshot instead",
                        metadata: ["index": "\(read.from.rawValue)", "reason": "\(error)"])
                    finished(read, [])
                }
            }
            return true
        } end: {
        }
    }

    func submit(_ read: LogRead) { worker.submit(read) }

    /// Drops the reads that wait, and blocks until the thread has ended.
    func stop() { worker.stop(abandoning: true) }
}
