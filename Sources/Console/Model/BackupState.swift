/// The state of a cluster's backups. `quarterdeck backup` writes it for the console.
public struct BackupState: Hashable, Codable, Sendable {
    public enum Proof: String, Hashable, Codable, Sendable {
        /// Read back, restored, and the same as the cluster.
        case proven
        /// It could not be read back or restored, or its data differed from the cluster's.
        case failed
        /// Read back and restored, but the cluster had no data to compare with.
        case notCompared
    }

    /// The last full backup.
    public struct Full: Hashable, Codable, Sendable {
        public var at: Moment
        public var revision: Revision
        /// Size on the target.
        public var bytes: Int64
        /// nil: not proven yet.
        public var proof: Proof?
        /// The reason why it is not proven.
        public var reason: String?

        public init(at: Moment, revision: Revision, bytes: Int64, proof: Proof? = nil, reason: String? = nil) {
            self.at = at
            self.revision = revision
            self.bytes = bytes
            self.proof = proof
            self.reason = reason
        }
    }

    /// Everything up to a revision, as it was then.
    public struct Reach: Hashable, Codable, Sendable {
        public var revision: Revision
        public var at: Moment

        public init(revision: Revision, at: Moment) {
            self.revision = revision
            self.at = at
        }
    }

    public struct Failure: Hashable, Codable, Sendable {
        public var since: Moment
        public var reason: String

        public init(since: Moment, reason: String) {
            self.since = since
            self.reason = reason
        }
    }

    /// The version of this file format. Later versions are not read.
    public static let currentVersion = 1
    public var version = BackupState.currentVersion
    public var target: String
    /// When this state was written. `quarterdeck backup run` writes it every few seconds.
    public var heardAt: Moment
    /// Whether the process that wrote this continues to run. It writes the state again when it ends.
    public var isRunning: Bool
    public var full: Full?
    /// The last change that is backed up.
    public var changes: Reach?
    /// The last time that the deltas were restored and compared, too.
    public var deltasProof: Proof?
    public var deltasProvenAt: Moment?
    /// The current failure.
    public var failure: Failure?
    /// The wanted interval between full backups. nil: not configured.
    public var fullEveryMilliseconds: Int64?
    /// The cluster at the last full backup. nil: an earlier version has written the state.
    package var source: ClusterFingerprint?

    public init(target: String, heardAt: Moment, isRunning: Bool) {
        self.target = target
        self.heardAt = heardAt
        self.isRunning = isRunning
    }
}

extension BackupState {
    /// Short failures are not reported: the backup retries by itself.
    private static let patienceMilliseconds: Int64 = 5 * 60_000

    /// The condition that needs attention. nil: the state does not show any.
    public func alert(at now: Moment) -> Alert? {
        if let full, full.proof == .failed {
            return Alert(
                .backup, .critical, since: full.at,
                reason: "The backup of \(Format.age(now.since(full.at))) ago failed its proof: \(full.reason ?? "it cannot be restored").",
                remedy: "Look at its target, and make a new one: quarterdeck backup now.")
        }
        if deltasProof == .failed {
            return Alert(
                .backup, .critical, since: deltasProvenAt ?? heardAt, reason: "The deltas of the backup failed their proof: only full backups can be relied on.",
                remedy: "Look at the log of quarterdeck backup run.")
        }
        if isRunning, now.since(heardAt).milliseconds > BackupState.patienceMilliseconds {
            return Alert(
                .backup, .critical, since: heardAt, reason: "The backup has not reported for \(Format.age(now.since(heardAt))).",
                remedy: "Start quarterdeck backup run again: it continues where it ended.")
        }
        if let failure, now.since(failure.since).milliseconds > BackupState.patienceMilliseconds {
            return Alert(
                .backup, .warning, since: failure.since, reason: "The backup fails for \(Format.age(now.since(failure.since))): \(failure.reason).",
                remedy: "It tries again by itself; nothing is lost while the cluster keeps its history.")
        }
        if let full, let every = fullEveryMilliseconds, now.since(full.at).milliseconds > every + every / 4 + BackupState.patienceMilliseconds {
            return Alert(
                .backup, .warning, since: full.at.later(by: .milliseconds(every)),
                reason: "The last full backup is \(Format.age(now.since(full.at))) old; there should be one every \(Format.age(milliseconds: every)).",
                remedy: "Look at the log of quarterdeck backup run.")
        }
        return nil
    }

    /// Everything until this time is backed up. nil: there is no full backup yet.
    public var newest: Moment? { full.map { max($0.at, changes?.at ?? $0.at) } }

    /// `backup 12s ago, proven`: one line for the Overview.
    public func line(at now: Moment) -> String {
        guard let full, let last = newest else { return "no full backup yet" }
        let proof =
            switch full.proof {
            case .proven?: "proven"
            case .failed?: "not restorable"
            case .notCompared?: "not compared"
            case nil: "being proven"
            }
        return "backup \(Format.age(now.since(last))) ago, \(proof)"
    }
}
