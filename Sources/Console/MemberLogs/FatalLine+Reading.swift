import QuarterdeckModel

extension FatalLine {
    /// The texts of etcd and its Raft library for a member that starts without its log.
    private static let lossPhrases = [
        "has already been bootstrapped", "Was the raft log corrupted, truncated, or lost",
    ]
    /// The texts of etcd, its WAL and bbolt for files that they cannot use. A truncated database ends with SIGBUS.
    private static let damagePhrases = [
        "failed to recover v3 backend", "recovering backend from snapshot", "of the backend is missing",
        "invalid database", "checksum error", "file size too small", "assertion failed: Page", "freepages: failed",
        "invalid freelist page", "already freed", "invalid page type", "SIGBUS",
        "crc mismatch", "wal: max entry size", "wal: file not found", "wal: snapshot not found",
        "wal: snapshot mismatch", "wal: slice bounds", "failed to read WAL", "failed to repair WAL",
        "illegal wireType", "wrong wireType", "illegal tag", "state.commit", "found data inconsistency",
    ]
    /// etcd ends after these lines, although they do not have the level "fatal".
    private static let refusals = [
        "flag provided but not defined", "flag needs an argument", "invalid value \"", "invalid boolean value",
        "failed to verify flags", "error verifying flags", "[signal SIGBUS",
    ]
    private static let removal = "the member has been permanently removed"

    /// Each line that this type reads has one of these, or one of `RemarkLog.keywords`.
    static let keywords = refusals + RunLog.ready + [RunLog.loaded]

    /// nil: the line does not show the end of the process, or is part of a stack trace.
    package init?(_ line: LogLine) {
        let text = line.text
        if let end = SupervisorLine(text) {
            self.init(text: text, cause: end.cause)
            return
        }
        if text.hasPrefix(Self.removal) || text.hasPrefix("server error") && text.contains(Self.removal) {
            self.init(text: Self.removal + " from the cluster", cause: .removed)
            return
        }
        guard line.level == .critical && !line.isStackTrace || Self.refusals.contains(where: text.hasPrefix) else {
            return nil
        }
        var shown = text
        if let start = shown.firstRange(of: "  stacktrace=")?.lowerBound {
            let end = shown[start...].firstRange(of: "  error=")?.lowerBound ?? shown.endIndex
            shown.removeSubrange(start..<end)
        }
        func has(_ phrases: [String]) -> Bool { phrases.contains { shown.contains($0) } }
        let dataCause: Cause? = has(Self.lossPhrases) ? .dataLost : has(Self.damagePhrases) ? .dataDamaged : nil
        let other: Cause? = has(["bind: cannot assign requested address"]) ? .addressGone : dataCause
        self.init(text: shown, cause: LogSign(line) == .diskFull ? .diskFull : other)
    }

    /// The same end, after Go has reported it as a panic.
    package var asPanic: FatalLine {
        let others = ["permission denied", "not permitted", "read-only file", "too many open", "allocate", "downgrade"]
        return cause == nil && !others.contains(where: text.contains) ? FatalLine(text: text, cause: .panic) : self
    }

    /// Whether the supervisor wrote it. The member's own line says more.
    package var isSupervisors: Bool { SupervisorLine(text) != nil }
}

extension LogLine {
    package var isStackTrace: Bool { text.hasPrefix("goroutine ") }
    package var isPanic: Bool { text.hasPrefix("panic: ") || text.hasPrefix("fatal error: fault") }
    /// The process of an attached member wrote it, and not its supervisor, Go's runtime or this console.
    package var isMembersOwn: Bool { source != nil && !["process", "console", "service", "shop"].contains(part) }
    /// The member has started successfully, which makes earlier fatal lines obsolete.
    package var isReady: Bool { RunLog.ready.contains(where: text.hasPrefix) }
    /// The member has loaded its data. It may wait for a quorum now.
    package var hasLoaded: Bool { text.hasPrefix(RunLog.loaded) }
    /// Each process logs it once, before it reads its data.
    package var isStart: Bool { text.hasPrefix(RunLog.start) }
    /// etcd repeats it every 7 s, until it has had a quorum.
    package var isWaiting: Bool { text.hasPrefix("failed to publish local member") || text.hasPrefix("publish error") }
    package var isStopSignal: Bool { text.hasPrefix("received signal") }
    /// Whether it decides about the `FatalLine` of its member, or the number of its starts.
    package var concernsEnding: Bool { isReady || hasLoaded || isStart || isStopSignal || FatalLine(self) != nil }
    /// The same for all that a live log shows about its member.
    package var concernsState: Bool { concernsEnding || isWaiting || PeerError(self) ?? PeerError(other: self) != nil }
}
