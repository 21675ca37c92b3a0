import QuarterdeckSystem
import Server

extension ProgressLine {
    package func show(_ progress: SnapshotProgress) {
        let share = progress.totalBytes == 0 ? 100 : progress.doneBytes * 100 / progress.totalBytes
        show("\(progress.step) \(share)%  \(DecimalBytes.text(progress.doneBytes)) of \(DecimalBytes.text(progress.totalBytes))")
    }
}
