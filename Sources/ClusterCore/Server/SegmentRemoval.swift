import Log
import Logging
import QuarterdeckPlatform

/// Removes a segment of the log without delaying the next sync.
///
/// On a file system that is mounted with `discard`, the removal of 64 MB occupies the disk for 60 ms and more, and `fdatasync` waits for it. So the name goes
/// at once, and the blocks go in steps.
enum SegmentRemoval {
    private static let stepBytes = 1 << 20
    /// Syncs get the disk in between. A segment is gone after half a second.
    private static let pauseSeconds = 0.006
    /// A follower that has caught up releases many segments at once. Two shrink at a time, and the others wait.
    private static let turns = DispatchSemaphore(value: 2)
    /// After this wait a segment shrinks out of turn, so that removals keep up with any rate of writes.
    private static let longestWaitSeconds = 5.0

    /// A segment that cannot be removed is logged. The next start removes it.
    /// - Throws: a sync has failed.
    static func remove(_ path: String, from disk: any Disk, logger: Logger) throws(DiskError) {
        let file = open(path, O_WRONLY | O_CLOEXEC)
        var isDurable = false
        defer {
            if isDurable { startThread(name: "log-removal", stackBytes: 256 << 10) { shrinkAndClose(file) } } else if file >= 0 { close(file) }
        }
        do { try disk.remove(path) } catch { return logger.warning("an old segment of the log was not removed", metadata: ["error": "\(error)"]) }
        guard file >= 0 else { return }
        try disk.syncRemoval(ofSegment: path)
        isDurable = true
    }

    private static func shrinkAndClose(_ file: Int32) {
        let hasTurn = turns.wait(timeout: .now() + longestWaitSeconds) == .success
        defer {
            close(file)
            if hasTurn { turns.signal() }
        }
        var facts = stat()
        // A file that still has a name must stay whole: it may be a backup, made with `cp -l`.
        guard fstat(file, &facts) == 0, facts.st_nlink == 0 else { return }
        for size in stride(from: Int(facts.st_size) - stepBytes, to: 0, by: -stepBytes) {
            guard ftruncate(file, off_t(size)) == 0 else { return }
            sleepThread(seconds: pauseSeconds)
        }
    }
}
