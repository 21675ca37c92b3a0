import Base
import QuarterdeckConnections
import QuarterdeckIncidents
import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckPlatform
import QuarterdeckSystem
import Synchronization

/// The memory that a session keeps unasked: the lines of a recorder, its faults, the accounts of their harm, and
/// in a playground the authors of revisions. It makes the pages from them.
actor SessionMemory {
    /// The folder in a playground's directory.
    static let folderName: String = "memory"
    /// An account that keeps changing is stored this often.
    private static let accountPeriod: TimeSpan = .seconds(15)
    /// After this time, its keys are read only for a page.
    private static let readTime: TimeSpan = .minutes(15)
    private static let authorPeriod: TimeSpan = .seconds(5)
    /// Events wait for the next second. More than these are dropped.
    private static let inboxLimit: Int = 20_000

    nonisolated let folder: RecordingFolder?
    private let inbox = Mutex<[RecordedEvent]>([])
    private let mailbox: Mailbox
    private let keys: ChangedKeys
    private let store: MemoryStore
    /// Files are read and written here, so that a slow disk holds up no task.
    private let queue = DispatchQueue(label: "memory")
    private var knowledge = ClusterKnowledge()
    private var thinner: RecordingThinner
    /// By the start of each account: its last stored form, and the time of that.
    private var stored: [Moment: (account: HarmAccount, at: Moment)] = [:]
    /// The accounts whose keys have all been read.
    private var complete: Set<Moment> = []
    /// The newest revision whose author was asked for.
    private var authored: (revision: Revision, at: Moment)?
    /// The revisions up to this one are from earlier sessions. nil: not known, or the history was replaced since.
    private var inherited: Revision?
    private let start: Moment
    private var hasWarned: Bool = false
    private var isClosed: Bool = false

    /// - Parameter path: nil: nothing is written to a disk.
    init(_ cluster: ClusterState, path: String?, logs: [String], keys: ChangedKeys, mailbox: Mailbox) {
        (self.mailbox, self.keys) = (mailbox, keys)
        let (store, now) = (MemoryStore(cluster, path: path, logs: logs), Clock.now())
        (self.store, folder, start) = (store, store.folder, now)
        thinner = RecordingThinner(cluster, at: now, sources: logs)
    }

    nonisolated func hear(_ event: DataEvent) {
        switch event {
        case .cluster, .events, .raft, .samples, .metrics, .logs, .alerts, .faults, .momentaryFault, .time, .clients,
            .newHistory:
            let line = RecordedEvent(at: Clock.now(), event: event)
            inbox.withLock { if $0.count < Self.inboxLimit { $0.append(line) } }
        default: break
        }
    }

    /// Returns when the task is cancelled.
    func run() async {
        list()
        while (try? await Clock.sleep(for: .seconds(1), tolerance: .milliseconds(200))) != nil { await tick() }
    }

    /// Stores what is known so far, and returns when that is written.
    func end() async {
        await tick(isWanted: true, readsKeys: false)
        isClosed = true
        await onQueue { $0.close() }
    }

    /// - Parameter isWanted: a page or the end needs the newest state now.
    private func tick(isWanted: Bool = false, readsKeys: Bool = true) async {
        guard !isClosed else { return }
        for line in inbox.withLock({ exchange(&$0, with: []) }) { take(line) }
        knowledge.reviewHarm(at: Clock.now())
        _ = knowledge.takeEvents()
        let isListDue: Bool = await storeAccounts(isWanted: isWanted, readsKeys: readsKeys)
        if folder != nil { await storeAuthors(isWanted: isWanted) }
        // The nodes' directory may be refused, or still be prepared.
        guard !isClosed, authored != nil || folder == nil else { return }
        let now: Moment = Clock.now()
        let lines: [RecordedEvent] = thinner.take(at: now, isLast: isWanted)
        guard !lines.isEmpty else { return }
        let faults = RecordedEvent(at: now, event: .faults(knowledge.faults))
        let (opening, cluster) = (thinner.opening(at: now) + [faults], thinner.cluster)
        let failure: String? = await onQueue { store in
            do { try store.append(lines, opening: opening, cluster: cluster, at: now) } catch { return "\(error)" }
            return nil
        }
        if let failure, !exchange(&hasWarned, with: true) {
            mailbox.post(.notice("the playground's memory is not written: \(failure)", isBad: true))
        }
        if isListDue { list() }
    }

    private func take(_ line: RecordedEvent) {
        knowledge.apply(.published(line.event), at: line.at)
        switch line.event {
        case .newHistory: (inherited, authored) = (nil, authored.map { (.zero, $0.at) })
        case .clients: break
        default: thinner.receive(line.event, at: line.at)
        }
    }

    /// - Returns: whether one of them is new or has ended.
    private func storeAccounts(isWanted: Bool, readsKeys: Bool) async -> Bool {
        var fresh: [HarmAccount] = []
        var isNews: Bool = false
        for var account in knowledge.harm.accounts.suffix(20) {
            let last = stored[account.start]
            account.keys = last?.account.keys
            let isStep: Bool = last?.account.isFinal != account.isFinal || last?.account.acts != account.acts
            let isDue: Bool = isWanted || isStep || last.map { Clock.now().since($0.at) >= Self.accountPeriod } ?? true
            // An attached cluster is read only for a page. The next fault can make a read fail.
            let isTime: Bool = folder != nil && account.isFinal && Clock.now().since(account.end) < Self.readTime
            let wantsKeys: Bool = readsKeys && !complete.contains(account.start) && (isWanted || isTime && isDue)
            guard wantsKeys || isDue && account != last?.account else { continue }
            if wantsKeys, let first = account.firstRevision, let end = account.lastRevision {
                do {
                    account.keys = try await keys.lines(after: first, through: end)
                    if account.isFinal { complete.insert(account.start) }
                } catch {
                    account.keys = account.keys ?? ["They could not be read: \(errorText(error))"]
                }
            }
            stored[account.start] = (account, Clock.now())
            fresh.append(account)
            isNews = isNews || isStep
        }
        guard !fresh.isEmpty else { return false }
        let known: Set<Moment> = Set(knowledge.harm.accounts.map(\.start))
        stored = stored.filter { known.contains($0.key) }
        complete.formIntersection(known)
        thinner.receive(.harm(fresh), at: Clock.now())
        mailbox.post(.harm(fresh))
        return isNews
    }

    private func storeAuthors(isWanted: Bool) async {
        guard let revision = knowledge.cluster.revision else { return }
        guard let (last, at) = authored else {
            inherited = revision
            return authored = (max(.zero, revision + -ChangedKeys.revisionLimit), Clock.now())
        }
        guard revision > last, isWanted || Clock.now().since(at) >= Self.authorPeriod else { return }
        authored = (revision, Clock.now())
        let first: Int64 = max(last.rawValue, revision.rawValue - ChangedKeys.revisionLimit) + 1
        let authors: [WriteAuthor] = await keys.authors((first...revision.rawValue).map { Revision($0) })
        if !authors.isEmpty { thinner.receive(.clients(.authors(authors)), at: Clock.now()) }
    }

    private func onQueue<Value: Sendable>(_ work: @escaping @Sendable (MemoryStore) -> Value) async -> Value {
        await withCheckedContinuation { done in queue.async { [store] in done.resume(returning: work(store)) } }
    }

    // MARK: Answers

    /// Answer: `.recorded`, if a playground has had a fault or an incident.
    func list() {
        guard let folder else { return }
        queue.async { [mailbox] in
            guard let past = try? folder.history().past(folder: Paths.abbreviated(folder.path)) else { return }
            if !past.incidents.isEmpty { mailbox.post(.recorded(past)) }
        }
    }

    /// Answer: `.report`.
    func report(_ topic: Report.Topic) async {
        await tick(isWanted: true)
        let (now, zone) = (Clock.now(), Clock.timeZone)
        let moment: Moment? = if case .moment(let moment) = topic { moment } else { nil }
        let report: Report = await onQueue { store in
            do { return try store.history(near: moment, now: now).report(topic, zone: zone) } catch {
                return Report(title: "No report", summary: "\(error)")
            }
        }
        mailbox.post(.report(topic, report))
    }

    /// The authors of those revisions that earlier sessions of a kept playground have seen.
    func authors(of revisions: [Revision]) async -> [WriteAuthor] {
        let old: [Revision] = revisions.filter { $0 <= inherited ?? .zero }
        return old.isEmpty ? [] : await onQueue { $0.authors(of: old) }
    }

    /// nil: no earlier session of this history has seen that time.
    func findRevision(at moment: Moment) async -> CommandOutcome? {
        guard moment < start, let inherited else { return nil }
        let clock: RevisionClock = await onQueue { $0.revisions(around: moment) }
        guard let revision = clock.revision(at: moment), revision <= inherited else { return nil }
        return clock.find(moment, zone: Clock.timeZone)
    }
}
