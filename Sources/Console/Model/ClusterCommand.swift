import Base

/// A job for the `CommandRunner`: the session with a cluster, the player of a recording, or the reader of a snapshot. It must not block its caller.
public indirect enum ClusterCommand: Hashable, Sendable {
    // MARK: Reads
    /// Answer: `.names`.
    case loadNames(RequestID, NameRequest)
    /// Answer: `.value`.
    case loadValue(RequestID, key: Key, at: KeyPoint)
    /// Answer: `.preview`.
    case preview(PreviewCommand)
    /// Walk back over the versions of a key from `modRevision`, newest first, `limit` at most. Answer: `.history`.
    case loadHistory(RequestID, key: Key, modRevision: Revision, limit: Int)
    /// Answer: `.lease`.
    case loadLease(LeaseID)
    /// Answers: `.search`, until it is cancelled or another one replaces it.
    case search(RequestID, SearchRequest)
    case cancelSearch
    /// Watch these keys in place of those before. Answers: `.changes`, batched by frame, and `.following`.
    case followKeys([KeyBounds], after: Revision)
    /// The servers do not report what this user may read: try this key, or all keys that begin with it. Answer: `.access` if it is readable, else `.notice`.
    case tryAccess(Key)
    /// Read values, versions, counts and searches from one member from now on, or stop that. Such reads need no leader, and may return old data.
    case readOld(Bool)

    case past(PastCommand)

    // MARK: Writes of keys
    case keys(WriteCommand)

    // MARK: Leases, users and roles
    /// Answers: `.leases`, and `.finished` to each write.
    case leases(LeaseCommand)
    /// Answers: `.accounts`, and `.finished` to each write.
    case access(AccessCommand)

    // MARK: Watches
    /// Answers: `.watch`. `fromRevision` nil: from now. Previous values are asked for.
    case openWatch(WatchID, target: WatchTarget, fromRevision: Revision?)
    case closeWatch(WatchID)
    /// Write JSON lines, one a line, to `path` (`~` expanded); never overwrites. Answer: `.finished`.
    case saveEvents(RequestID, path: String, events: [ReceivedEvent])

    // MARK: Nodes of a playground
    /// Enable a fault. With `milliseconds`, it ends by itself. Enabling the same fault again only changes its end. Answers: `.finished`, and `.faults` whenever
    /// the list changes.
    case addFault(RequestID, Fault, milliseconds: Int64?)
    /// A killed or stopped node starts again, a paused one resumes, links and disks work as before.
    case healFault(RequestID, Fault)
    case healAllFaults(RequestID)
    /// Start a dead node on its data, or stop a live one cleanly and start it again. Ends the faults that keep it down.
    case restartNode(RequestID, member: MemberID)
    /// Slow motion. Answers: `.finished` and `.time`.
    case time(RequestID, TimeCommand)
    /// One small put through this node only. The console waits for it for one second of the nodes' time.
    case writeThrough(RequestID, MemberID)
    /// Answers: `.scenario` until it has ended.
    case runScenario(RequestID, name: String)
    case stopScenario(RequestID)
    /// Start or stop the sample shop. Answers: `.isShopOpen` and `.finished`.
    case setShop(RequestID, isOpen: Bool)
    /// Answers: `.lesson`.
    case lesson(LessonControl)
    /// Also for attached clusters (MoveLeader).
    case transferLeadership(RequestID, to: MemberID)
    case members(MemberCommand)
    /// Start the built-in workload, change it while it runs, or stop it (nil). Answers: `.workload` each second while it runs.
    case setWorkload(RequestID, settings: WorkloadSettings?)
    /// The canary writer, at the request of a person. (The runtime also starts it around faults and elections of a playground.)
    case setCanary(RequestID, isOn: Bool)

    /// Follow the log of a node that this console did not start, beginning with its last lines. This replaces a log that is read under the same name. Answers:
    /// `.logs`.
    case readLog(RequestID, LogSource)
    /// Stop reading the log with this name.
    case endLog(RequestID, name: String)

    /// Read `/metrics` of every member each second from now on, or stop that. Answers: `.metrics`.
    case scrapeMetrics(Bool)

    /// Keys to a file. Answer: `.finished`.
    case transfer(TransferCommand)
    /// Answer: `.bookmarks`.
    case bookmarks(BookmarkCommand)

    /// Count the space that Kubernetes objects take. Answers: `.registry`.
    case registry(RegistryCommand)

    case clients(LedgerCommand)

    // MARK: Recordings
    /// Record everything that the console receives to a file, for `quarterdeck replay`. nil ends the recording. Answer: `.finished`.
    case record(RequestID, path: String?)
    /// Only in a replay. Answers: `.replay`.
    case replay(ReplayControl)
    /// Only after `.recorded`. Answer: `.report`, unless a later request replaces this one.
    case report(Report.Topic)

    /// Read the cluster now rather than at the next period.
    case refresh
}

/// The description of a command that changes the cluster's data or nodes, for the journal, for people who want to do the same by hand, and for the runtime. A
/// new command gets its line here.
public struct Change: Sendable {
    public var request: RequestID
    /// The text in the journal. nil: no line there.
    public var title: String?
    /// Whether nodes or the leadership change, so that clients may notice.
    public var disturbsNodes = false
    /// The etcdctl line that does the same. nil: etcdctl has no such call. `revision` is the revision of the completed write, from which a long value can be
    /// read.
    public var etcdctl: @Sendable (_ revision: Revision?) -> String? = { _ in nil }
}

extension ClusterCommand {
    public var changesCluster: Bool { change != nil }

    /// Whether it changes keys, leases, users or roles. A renewal does not.
    package var changesData: Bool {
        switch self {
        case .leases(.renew), .leases(.keepRenewing): false
        case .keys, .leases, .access: changesCluster
        default: false
        }
    }

    /// The key or directory that the command changes.
    package var changedKey: Key? { if case .keys(.write(_, let set)) = self { set.subject } else { nil } }

    /// nil: the command changes nothing.
    public var change: Change? {
        switch self {
        case .keys(.write(let id, let set)):
            Change(request: id, title: set.verb) { EtcdctlText.write(set, revision: $0) }
        case .addFault(let id, .client, _), .addFault(let id, .data, _): Change(request: id, title: "fault")
        case .healFault(let id, .client), .healFault(let id, .data): Change(request: id, title: "heal")
        case .addFault(let id, _, _): Change(request: id, title: "fault", disturbsNodes: true)
        case .healFault(let id, _), .healAllFaults(let id): Change(request: id, title: "heal", disturbsNodes: true)
        case .restartNode(let id, _): Change(request: id, title: "restart", disturbsNodes: true)
        case .transferLeadership(let id, let member):
            Change(request: id, title: "move leader", disturbsNodes: true) { _ in "etcdctl move-leader \(member.description)" }
        case .time(let id, .drop): Change(request: id, title: "drop message")
        case .time(let id, .fireTimer): Change(request: id, title: "fire timer")
        case .time(let id, _): Change(request: id)
        case .writeThrough(let id, _): Change(request: id, title: "write one entry")
        case .members(let command): command.change
        case .runScenario(let id, _): Change(request: id, disturbsNodes: true)
        case .setShop(let id, let isOpen): Change(request: id, title: isOpen ? "shop on" : "shop off")
        case .stopScenario(let id), .setCanary(let id, _): Change(request: id)
        case .setWorkload(let id, let settings): Change(request: id, title: settings == nil ? "workload off" : "workload on")
        case .leases(let command): command.change
        case .access(let command): command.change
        case .loadNames, .loadValue, .loadHistory, .loadLease, .search, .cancelSearch, .followKeys, .tryAccess,
            .readOld, .openWatch, .closeWatch,
            .saveEvents, .scrapeMetrics, .registry, .bookmarks, .record, .readLog, .endLog, .replay, .report,
            .refresh, .lesson, .preview, .keys, .past, .transfer,
            .clients:
            nil
        }
    }
}
