import Server

/// Passes the progress of a step on when its percentage changes.
final class Meter {
    let report: (SnapshotProgress) -> Void
    private var last: (step: String, percent: UInt64) = ("", 0)

    init(_ report: @escaping (SnapshotProgress) -> Void) { self.report = report }

    func show<Count: BinaryInteger>(_ step: String, _ done: Count, of total: Count) {
        let percent = min(100, UInt64(done) / max(1, UInt64(total) / 100))
        guard percent != last.percent || step != last.step else { return }
        last = (step, percent)
        report(SnapshotProgress(step: step, doneBytes: percent, totalBytes: 100))
    }
}
