import QuarterdeckModel
import Server

/// When which backup is due. A value without a clock.
struct BackupSchedule: Sendable {
    enum Work: Hashable, Sendable {
        case full
        /// Only a snapshot has the hashes of passwords, so a change of the accounts needs a full backup too.
        case fullForAccounts
        /// Restore the last one with all that followed, and compare.
        case proveDeltas
    }

    let fullEveryMilliseconds: Int64
    /// nil: never.
    let proveEveryMilliseconds: Int64?
    /// nil: there is none that changes could go on from.
    private(set) var lastFull: Moment?
    /// Of the last full backup of any kind. nil: its note does not have them.
    private var savedAccounts: AccountsVersion?
    /// The next backup for the accounts waits until then.
    private var restUntil: Moment
    private var lastProof: Moment
    /// Not before: the last attempt failed.
    private var pause: (until: Moment, milliseconds: Int64)?

    init(
        fullEveryMilliseconds: Int64, proveEveryMilliseconds: Int64?, lastFull: Moment?,
        savedAccounts: AccountsVersion? = nil, now: Moment
    ) {
        self.savedAccounts = savedAccounts
        restUntil = now
        self.fullEveryMilliseconds = fullEveryMilliseconds
        self.proveEveryMilliseconds = proveEveryMilliseconds
        self.lastFull = lastFull
        lastProof = now
    }

    /// - Parameter accounts: the cluster's latest report of them.
    func due(at now: Moment, accounts: AccountsVersion? = nil) -> Work? {
        if let pause, now < pause.until { return nil }
        guard let lastFull, now.since(lastFull).milliseconds < fullEveryMilliseconds else { return .full }
        if let accounts, accounts > savedAccounts ?? .unknown, now >= restUntil { return .fullForAccounts }
        guard let proveEveryMilliseconds, now.since(lastProof).milliseconds >= proveEveryMilliseconds else { return nil }
        return .proveDeltas
    }

    /// The history has a gap: whatever was there before, a full backup is due.
    mutating func needsFull() { lastFull = nil }

    mutating func done(_ task: Work, at now: Moment) {
        pause = nil
        if task == .full { lastFull = now }
        lastProof = now
    }

    /// Accounts that change all the time leave a member nine tenths of its time without a snapshot.
    /// - Parameter began: the start of the full backup that has these accounts.
    mutating func saved(_ accounts: AccountsVersion?, by task: Work, began: Moment, at now: Moment) {
        savedAccounts = accounts
        let rest: Int64 = task == .fullForAccounts ? 9 * now.since(began).milliseconds : 0
        // Names have whole seconds, and two backups of one revision must not get the same name.
        restUntil = now.later(by: .milliseconds(max(1_001, rest)))
    }

    /// Tried again after five seconds at first, ten minutes at most.
    mutating func failed(at now: Moment) -> Int64 {
        let milliseconds = min(600_000, max(5_000, (pause?.milliseconds ?? 0) * 2))
        pause = (now.later(by: .milliseconds(milliseconds)), milliseconds)
        return milliseconds
    }
}
