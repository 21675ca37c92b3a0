import CQuarterdeckLMDB
import QuarterdeckPlatform

/// Closes an LMDB file that has lost its name, on a thread of its own.
///
/// The last reader may be on an event loop, and freeing gigabytes takes seconds. On a file system that is mounted with
/// `discard` it also delays the log's syncs, by about 1 ms a megabyte. So the blocks go in steps.
struct FileDisposal: @unchecked Sendable {
    // @unchecked: nothing else refers to the environment any more.
    private static let stepBytes = 4 << 20
    /// Syncs get the disk in between. A gigabyte is gone after about two seconds.
    private static let pauseSeconds = 0.008

    let environment: OpaquePointer

    func start() { startThread(name: "store-removal", stackBytes: 256 << 10) { run() } }

    private func run() {
        defer { LMDBEnvironment.close(environment) }
        let descriptor = LMDBEnvironment.descriptor(of: environment)
        var facts = stat()
        // A file that still has a name must stay whole: it may be a backup, made with `cp -l`.
        guard fstat(descriptor, &facts) == 0, facts.st_nlink == 0 else { return }
        for size in stride(from: Int(facts.st_size) - Self.stepBytes, to: 0, by: -Self.stepBytes) {
            guard ftruncate(descriptor, off_t(size)) == 0 else { return }
            sleepThread(seconds: Self.pauseSeconds)
        }
    }
}
