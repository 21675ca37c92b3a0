import Foundation
import Synchronization

/// Notices that the machine has withheld the processor or the disk. Nodes then miss heartbeats and programs miss
/// renewals, and the console is right to warn.
final class StallDetector: Sendable {
    private static let limit = Duration.milliseconds(250)

    private let stalled = Atomic(false)
    private let isStopped = Atomic(false)

    /// - Parameter path: a new file on the disk of the nodes.
    init(syncing path: String) {
        let file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        precondition(file >= 0, "\(path): errno \(errno)")
        Thread.detachNewThread { [self] in
            var last = ContinuousClock.now
            while !isStopped.load(ordering: .relaxed) {
                usleep(50_000)
                _ = write(file, "x", 1)
                fdatasync(file)
                let now = ContinuousClock.now
                if now - last > Self.limit { stalled.store(true, ordering: .relaxed) }
                last = now
            }
            close(file)
        }
    }

    var hasStalled: Bool { stalled.load(ordering: .relaxed) }

    func stop() { isStopped.store(true, ordering: .relaxed) }
}
