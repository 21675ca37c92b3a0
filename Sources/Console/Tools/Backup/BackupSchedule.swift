import QuarterdeckModel

/// When which backup is due. A value without a clock.
struct BackupSchedule: Sendable {
    enum Work: Hashable, Sendable {
        case full
        /// Restore the last one with all that followed, and compare.
        case proveDeltas
    }

    let fullEveryMilliseconds: Int64
    /// nil: never.
    let proveEveryMilliseconds: Int64?
    /// nil: there is none that changes could go on from.
    private(set) var lastFull: Moment?
    private var lastProof: Moment
    /// Not before: the last attempt failed.
    private var pause: (until: Moment, milliseconds: Int64)?

    init(fullEveryMilliseconds: Int64, proveEveryMilliseconds: Int64?, lastFull: Moment?, now: Moment) {
        self.fullEveryMilliseconds = fullEveryMilliseconds
        self.proveEveryMilliseconds = proveEveryMilliseconds
        self.lastFull = lastFull
        lastProof = now
    }

    func due(at now: Moment) -> Work? {
        if let pause, now < pause.until { return nil }
        guard let lastFull, now - lastFull < fullEveryMilliseconds else { return .full }
        guard let proveEveryMilliseconds, now - lastProof >= proveEveryMilliseconds else { return nil }
        return .proveDeltas
    }

    /// The history has a gap: whatever was there before, a full backup is due.
    mutating func needsFull() { lastFull = nil }

    mutating func done(_ task: Work, at now: Moment) {
        pause = nil
        if task == .full { lastFull = now }
        lastProof = now
    }

    /// Tried again after five seconds at first, ten minutes at most.
    mutating func failed(at now: Moment) -> Int64 {
        let milliseconds = min(600_000, max(5_000, (pause?.milliseconds ?? 0) * 2))
        pause = (now.advanced(byMilliseconds: milliseconds), milliseconds)
        return milliseconds
    }
}
