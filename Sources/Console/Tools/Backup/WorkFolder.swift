import QuarterdeckPlatform
import QuarterdeckProcesses
import QuarterdeckSystem

/// A private folder for snapshots on their way. It goes with its last reference, and also when this process is killed.
package final class WorkFolder: Sendable {
    package let path: String

    /// - Parameter parent: nil: `TMPDIR`, else /var/tmp, which is on a disk where /tmp may be in memory.
    package init(in parent: String? = nil) throws(PlaceFailure) {
        let parent = parent.map(Paths.expanded) ?? ProcessInfo.processInfo.environment["TMPDIR"].flatMap { $0.hasPrefix("/") ? $0 : nil } ?? "/var/tmp"
        path = parent + "/quarterdeck-backup-" + UUID().uuidString
        // The remover comes first, so that a kill at any moment leaves no folder.
        LeftOvers.removeAtEnd(path)
        guard mkdir(path, 0o700) == 0 else { throw FileSink.failure("make a directory in", parent) }
    }

    deinit { try? FileManager.default.removeItem(atPath: path) }

    package func file(_ name: String) -> String { path + "/" + name }
}
