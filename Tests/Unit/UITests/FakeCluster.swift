import Base
import QuarterdeckValues
import Testing
@testable import QuarterdeckClusterScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// An etcd of a few lines: answers the UI's commands from a sorted array, at once and in order. Public UI types only.
struct FakeCluster {
    struct Entry {
        var summary: KeySummary
        var value: [UInt8]
    }

    var entries: [Entry] = []
    private(set) var revision: Revision = 1
    private(set) var past: [Key: [KeyVersion]] = [:]
    /// Commands seen, for assertions.
    var seen: [ClusterCommand] = []
    /// Carried out by the console itself.
    var seenByConsole: [ConsoleCommand] = []
    /// Changes not told yet.
    var changes: [KeyChange] = []
    private var log: [KeyChange] = []
    var watched: [KeyBounds] = []
    var valueSearch: (RequestID, KeyMatcher)?
    /// Small pages give a few keys the gaps of a large cluster.
    var pageLimit = Int.max
    var readsOld = false
    var now = Moment(milliseconds: 0)
    /// Why reads fail that need a leader.
    var failure: String?
    /// The history of a key has only its newest version.
    var isCompacted = false
    /// What the user may read.
    var access = KeyAccess.all
    var leases = FakeLeases()
    var accounts = FakeAccounts()
    /// What is done to members takes its time: a test answers.
    var isBusy = false
    /// What was before is compacted.
    var keptFrom: Revision = 1
    var bookmarks: Set<Key> = []
    /// The keys that the next import finds, or that the next edited text has. nil: the test answers.
    var imported: [KeyValue]?
    /// Writes of keys get no answer: the test gives it.
    var holdsWrites = false
    /// The keys that the user may write. nil: all.
    var writable: KeyRangeSet?

    func position(_ key: Key) -> Int {
        var low = 0, high = entries.count
        while low < high {
            let middle = (low + high) / 2
            if entries[middle].summary.key < key { low = middle + 1 } else { high = middle }
        }
        return low
    }

    func entry(_ key: Key) -> Entry? {
        let index = position(key)
        return index < entries.count && entries[index].summary.key == key ? entries[index] : nil
    }

    @discardableResult
    mutating func put(_ key: Key, _ value: [UInt8], lease: LeaseID = 0) -> Revision {
        revision += 1
        let index = position(key)
        var summary = KeySummary(key: key, createRevision: revision, modRevision: revision, version: 1, lease: lease, valueSizeBytes: value.count)
        if let old = entry(key) {
            summary.createRevision = old.summary.createRevision
            summary.version = old.summary.version + 1
            entries[index] = Entry(summary: summary, value: value)
        } else {
            entries.insert(Entry(summary: summary, value: value), at: index)
        }
        past[key, default: []].insert(KeyVersion(revision: revision, version: summary.version, value: value, lease: lease, at: now), at: 0)
        changes.append(KeyChange(summary: summary, isDelete: false))
        log.append(changes[changes.count - 1])
        return revision
    }

    mutating func put(_ key: String, _ value: String, lease: LeaseID = 0) { put(Key(key), Array(value.utf8), lease: lease) }

    mutating func delete(_ key: Key) {
        guard entry(key) != nil else { return }
        revision += 1
        entries.remove(at: position(key))
        past[key, default: []].insert(KeyVersion(revision: revision, version: 0, value: [], at: now), at: 0)
        changes.append(KeyChange(summary: KeySummary(key: key, createRevision: 0, modRevision: revision, version: 0), isDelete: true))
        log.append(changes[changes.count - 1])
    }

    func names(_ request: NameRequest) -> NameResponse {
        if let failure, !readsOld { return .failed(failure) }
        guard access.keys.covers(request.bounds.range) else { return .failed("etcdserver: permission denied") }
        let then = at(request.revision), limit = min(request.limit, pageLimit)
        let end = request.bounds.end.map { then.position(Key($0)) } ?? then.entries.count
        let all = then.entries[then.position(Key(request.bounds.start))..<end]
        let keys = (request.isFromEnd ? all.suffix(limit) : all.prefix(limit)).map(\.summary)
        let revision = request.revision == 0 ? revision : request.revision
        return .page(NamePage(keys, of: request.bounds, count: Int64(all.count), isFromEnd: request.isFromEnd, at: revision))
    }

    /// The events of the watch since the last call.
    mutating func takeChanges() -> [DataEvent] {
        let new = exchange(&changes, with: []).filter { change in watched.contains { $0.contains(change.summary.key.bytes) } }
        guard !new.isEmpty else { return [] }
        let judged = valueSearch.map { id, matcher in
            let keys = new.compactMap { change in
                let version = past[change.summary.key]?.first { $0.revision == change.summary.modRevision }
                return matcher.judge(change, value: version?.value ?? [])
            }
            return [DataEvent.search(id, .changed(keys))]
        }
        return (judged ?? []) + [.changes(new, revision: revision)]
    }

    /// Does what a command says and returns the answers.
    mutating func carryOut(_ command: Command) -> [DataEvent] {
        switch command {
        case .cluster(let command): return carryOut(command)
        case .console(let command):
            seenByConsole.append(command)
            switch command {
            case .copyToClipboard(let id, _), .saveScreen(let id), .export(let id, _, _):
                return [.finished(CommandResult(request: id, outcome: .done(revision: revision, detail: nil), durationMicroseconds: 1_900))]
            case .ringBell: return []
            case .openEditor, .forgetUnfinished, .useTheme, .watchClusters, .openCluster, .openPast, .openRecording, .leavePast, .redraw, .suspend, .quit: return []
            }
        }
    }

    private mutating func carryOut(_ command: ClusterCommand) -> [DataEvent] {
        seen.append(command)
        func done(_ id: RequestID, detail: String? = nil) -> [DataEvent] {
            [
                .finished(
                    CommandResult(
                        request: id, outcome: .done(revision: revision, detail: detail), durationMicroseconds: 1_900))
            ]
        }
        switch command {
        case .lesson: return []
        case .loadNames(let id, let request): return [.names(id, names(request))]
        case .followKeys(let ranges, let start):
            (watched, changes) = (ranges, ranges.isEmpty ? [] : log.filter { $0.summary.modRevision > start })
            return []
        case .readOld(let isOn):
            readsOld = isOn
            return []
        case .preview(let command): return preview(command).map { [.preview($0)] } ?? []
        case .loadValue(let id, let key, let point):
            if let failure { return [.value(id, key: key, value: nil, failure: failure)] }
            let then = self.point(point) ?? self
            return [.value(id, key: key, value: then.entry(key).map { KeyValue(summary: $0.summary, value: $0.value) }, failure: nil)]
        case .loadHistory(let id, let key, let newest, let limit):
            let all = (past[key] ?? []).filter { $0.revision <= newest }, versions = isCompacted ? Array(all.prefix(1)) : all
            let compacted = isCompacted ? versions.first.map { $0.revision - 1 } : nil
            // A read stops at the key's creation, and the next one searches before it.
            let count = min(limit, versions.firstIndex { $0.version == 1 }.map { $0 + 1 } ?? limit)
            let isComplete = versions.count <= count && versions.last?.version != 1
            return [.history(id, key: key, versions: Array(versions.prefix(count)), isComplete: isComplete, compactRevision: compacted, failure: nil)]
        case .loadLease(let id): return [.lease(LeaseState(id: id, grantedSeconds: 30, leftSeconds: 27, sampledAt: now))]
        case .search(let id, let request): return [.search(id, search(id, request))]
        case .keys(let command): return carryOut(command)
        case .leases(let command): return carryOut(command)
        case .access(let command): return carryOut(command)
        case .openWatch(let id, _, _): return [.watch(id, .live(revision: revision))]
        case .saveEvents(let id, let path, let events): return done(id, detail: "\(events.count) events saved to \(path)")
        case .setWorkload(let id, _): return done(id)
        case .addFault(let id, _, _), .healFault(let id, _), .healAllFaults(let id), .restartNode(let id, _), .transferLeadership(let id, _), .runScenario(let id, _), .stopScenario(let id),
             .time(let id, _), .writeThrough(let id, _),
             .setCanary(let id, _), .record(let id, _), .readLog(let id, _), .endLog(let id, _):
            return done(id)
        case .setShop(let id, let isOpen): return [.isShopOpen(isOpen)] + done(id)
        case .registry, .report, .clients: return []
        case .past(let command): return carryOut(command)
        // Its answers are the test's.
        case .transfer: return []
        case .bookmarks(let command):
            switch command {
            case .list, .setSeparator: break
            case .add(let key): bookmarks.insert(key)
            case .remove(let key): bookmarks.remove(key)
            }
            return [.bookmarks(bookmarks.sorted())]
        case .members(let command): return isBusy ? [] : done(command.request)
        case .scrapeMetrics, .tryAccess, .cancelSearch, .closeWatch, .refresh, .replay: return []
        }
    }
}

/// A model with a fake cluster behind it and a clock that a test moves: what a person would see, key by key.
struct Session {
    var model: Model
    var cluster: FakeCluster
    private var previewIDs: Set<WatchID> = []

    init(_ size: Size = Size(columns: 80, rows: 24), kind: ClusterState.Kind = .playground, mode: WriteMode = .readWrite, isReadOnly: Bool = false, glyphs: GlyphSet = .unicode, state: ClusterState? = nil) {
        cluster = FakeCluster()
        let now = Moment(milliseconds: 1_763_923_327_000)
        cluster.now = now
        model = Model(size: size, now: now, cluster: state ?? Sample.cluster(kind: kind, mode: mode, now: now), glyphs: glyphs, isReadOnly: isReadOnly)
        keepFirstNodeSelected()
        Sample.fill(&cluster)
        cluster.changes = []
    }

    /// For the cluster.
    var commands: [ClusterCommand] { cluster.seen }
    /// Without the reads for the Overview's tree and stream.
    var userCommands: [ClusterCommand] {
        commands.filter { command in
            switch command {
            case .followKeys, .loadNames, .preview: false
            case .openWatch(let id, _, _), .closeWatch(let id): !previewIDs.contains(id)
            default: true
            }
        }
    }
    var consoleCommands: [ConsoleCommand] { cluster.seenByConsole }

    /// Runs an action and everything that follows from it.
    mutating func act(_ action: Action, at time: Moment? = nil) {
        if case .key(let key) = action { checkSelections(takenBy: key) }
        defer { if let id = model.watch.previewID { previewIDs.insert(id) } }
        var queue = update(&model, action, at: time ?? model.now)
        while !queue.isEmpty {
            let events = cluster.carryOut(queue.removeFirst()) + cluster.takeChanges()
            for event in events { queue += update(&model, .data(event), at: model.now) }
        }
    }

    /// Tests name nodes by their distance from the first one. `NodeTargetTests` covers the keys without a choice.
    mutating func keepFirstNodeSelected() { model.console.hasChosenMember = true }

    mutating func tell(_ event: DataEvent) { act(.data(event)) }

    /// Lets the time pass in a few steps, with ticks.
    mutating func wait(_ milliseconds: Int64 = 200) {
        var left = milliseconds
        while left > 0 {
            let step = min(max(50, milliseconds / 4), left)
            cluster.now = model.now.later(by: .milliseconds(step))
            act(.tick, at: cluster.now)
            left -= step
        }
    }

    /// Someone else writes.
    mutating func meanwhile(_ change: (inout FakeCluster) -> Void) {
        change(&cluster)
        for event in cluster.takeChanges() { tell(event) }
    }

    mutating func press(_ keys: KeyPress...) { for key in keys { act(.key(key)) } }
    mutating func press(_ code: KeyPress.Code) { act(.key(KeyPress(code))) }
    mutating func type(_ text: String) { for character in text { act(.key(character == "\n" ? KeyPress(.enter) : character == "\t" ? KeyPress(.tab) : KeyPress(character))) } }

    /// Every screen that a test looks at is checked for text over text, and for numbers that are cut.
    var grid: CellGrid { auditedGrid.grid }

    var auditedGrid: (grid: CellGrid, audit: DrawingAudit) {
        let audit = DrawingAudit(), grid = drawing(of: model, audit: audit)
        for fault in audit.faults { Issue.record("\(grid.size.columns)x\(grid.size.rows): \(fault)") }
        return (grid.shown(in: model.glyphs), audit)
    }
    var screen: String { grid.lines.joined(separator: "\n") }
}

/// Made-up facts, always the same.
enum Sample {
    static func cluster(kind: ClusterState.Kind = .playground, mode: WriteMode = .readWrite, now: Moment, nodes: Int = 3) -> ClusterState {
        var state = ClusterState(name: kind == .playground ? "demo" : "staging", kind: kind, mode: mode, connection: .connected)
        state.serverVersion = kind == .playground ? "quarterdeck 0.1" : "etcd 3.5.16"
        state.revision = 48_213
        state.keyCount = 312
        let ids: [MemberID] = [0x8211_f1d0_f64f_3269, 0xfd42_2379_fda5_0e48, 0x91bc_3c39_8fb3_c146, 0x8e9e_05c5_2164_694d, 0xa826_6ecf_0316_71f3]
        for index in 0..<nodes {
            var member = MemberState(id: ids[index], name: "n\(index + 1)", endpoint: "127.0.0.1:\(2379 + 10_000 * (index * 2))", role: index == 2 % nodes ? .leader : .follower, presence: .answers)
            member.term = 12
            member.commit = 48_230
            member.applied = index == 1 ? 48_221 : 48_230
            member.lastIndex = 48_230
            member.dbSizeBytes = 12_400_000
            member.dbSizeInUseBytes = 11_900_000
            member.version = kind == .playground ? "3.6.0" : "3.5.16"
            member.latencyMicroseconds = 380 + 70 * index
            if kind == .playground { member.fsyncMicroseconds = 900 + 150 * index }
            member.startedAt = now.earlier(by: .minutes(131))
            member.sampledAt = now
            member.quotaBytes = 2 << 30
            state.members.append(member)
        }
        state.checks = checks(of: state.members, at: now)
        return state
    }

    /// Every check holds. The round does not get old, since no collector makes a next one in these tests.
    static func checks(of members: [MemberState], at now: Moment) -> ClusterChecks {
        let names = Format.list(members.map(\.name))
        let evidence: [(Check.Topic, String)] = [
            (.clusters, "\(names) answer for cluster ef37ad9dc622a7c4"),
            (.revisions, "\(names) agree at revision 48,213"),
            (.hashes, "the same hash at revision 48,213"), (.reads, "\(names) served a linearizable read"),
            (.progress, "\(members.count) keep up"),
            (.links, "both ends report each of \(members.count * (members.count - 1) / 2) links"),
            (.peerCertificates, "no TLS, so no certificate can block a restart"),
        ]
        let list = evidence.map { Check($0, .holds, members.map(\.id), $1, at: now) }
        return ClusterChecks(at: now.later(by: .minutes(1440)), list: list)
    }

    static func fill(_ cluster: inout FakeCluster) {
        for index in 1...12 { cluster.put("/app/web/assets/\(Format3.pad(index))", "x") }
        cluster.put("/app/web/cfg/flags", #"{"beta":false,"ttl":3}"#)
        cluster.put("/app/web/cfg/flags", #"{"beta":true,"ttl":3}"#)
        cluster.put("/app/web/cfg/limits", #"{"rps":250}"#)
        cluster.put("/app/web/cfg/motd", "Welcome aboard.\nMind the step.")
        cluster.put("/app/web/cfg/flags", #"{"beta":true,"ttl":30,"regions":["eu","us"],"owner":null}"#)
        for index in 1...40 { cluster.put("/app/batch/job/\(index)", "queued") }
        cluster.put("/app/api/quota/eu", "12")
        cluster.put("/app/api/quota/us", "88")
        cluster.put("/locks/build/7a31", "runner-12", lease: 0x7a31)
        cluster.put("/svc/api/10.0.0.7:8080", #"{"w":100}"#, lease: 0x12)
        cluster.put("/svc/api/10.0.0.9:8080", #"{"w":100}"#, lease: 0x12)
        cluster.put(Key([0x62, 0x69, 0x6e, 0x00, 0xff]), [0, 1, 2, 0xff, 0x41])
        cluster.put("registry", "plain key without a separator")
    }

    /// A minute of the Overview's life: rates, a workload, an election.
    static func live(_ session: inout Session, seconds: Int = 60) {
        session.tell(.cluster(session.model.cluster))
        var revision = session.model.cluster.revision ?? 0
        session.tell(.events([ClusterEvent(id: 1, at: session.model.now, kind: .note("3 nodes started in 210 ms", isBad: false)), ClusterEvent(id: 2, at: session.model.now.later(by: .milliseconds(300)), kind: .elected(leader: "n1", previous: nil, fromTerm: nil, term: 11, unavailableMilliseconds: nil, toleranceMilliseconds: nil)), ClusterEvent(id: 3, at: session.model.now.later(by: .milliseconds(900)), kind: .workload(isOn: true))]))
        for second in 0..<seconds {
            var state = session.model.cluster
            revision += Int64(300 + (second * 37) % 140 + (second % 7 == 0 ? 90 : 0))
            let isGap = second == 40
            if !isGap { state.revision = revision }
            for index in state.members.indices {
                state.members[index].sampledAt = session.model.now
                state.members[index].role = second < 40 ? (index == 0 ? .leader : .follower) : (index == 2 ? .leader : .follower)
                if second >= 40, index == 0 { state.members[index].presence = .down(since: session.model.now.earlier(by: .milliseconds(Int64(second - 40) * 1_000)), reason: "killed") }
                if isGap, index == 2 { state.members[index].role = .candidate }
                let commit = UInt64(48_230 + second * 300)
                state.members[index].commit = commit
                state.members[index].applied = commit - (index == 1 ? 9 : 0)
                state.members[index].lastIndex = commit + (index == 2 ? 4 : 0)
                state.members[index].term = second < 40 ? 11 : 12
            }
            session.tell(.cluster(state))
            let jitter = (second * 53) % 17
            var puts = (0..<49).map { 900 + jitter * 60 + $0 * 24 } + [3_100 + jitter * 220]
            if second == 41 { puts[0] = 1_083_000 }
            let gets = (0..<49).map { 280 + jitter * 9 + $0 * 4 } + [900 + jitter * 40]
            let sample = workload(at: session.model.now, puts: isGap ? [] : puts, gets: gets, failed: isGap ? 3 : 0)
            session.tell(.workload(sample))
            if second == 40 {
                session.tell(.events([ClusterEvent(id: 10, at: session.model.now.later(by: .milliseconds(31)), kind: .memberDown(member: "n1", reason: "killed", byYou: true, wasLeader: true))]))
            }
            if second == 41 {
                session.tell(.events([ClusterEvent(id: 11, at: session.model.now.later(by: .milliseconds(114)), kind: .elected(leader: "n3", previous: "n1", fromTerm: 11, term: 12, unavailableMilliseconds: 1_083, toleranceMilliseconds: nil))]))
            }
            session.wait(1_000)
        }
        session.tell(.cluster(session.model.cluster))
    }
}

extension Sample {
    static func id(_ index: Int) -> MemberID { [0x8211_f1d0_f64f_3269, 0xfd42_2379_fda5_0e48, 0x91bc_3c39_8fb3_c146, 0x8e9e_05c5_2164_694d, 0xa826_6ecf_0316_71f3][index] }

    /// Five nodes under load, n1 killed while it led, n5 with a slow disk behind a slow link; scenarios to choose.
    static func chaos(_ session: inout Session) {
        session.tell(.cluster(cluster(now: session.model.now, nodes: 5)))
        live(&session)
        let now = session.model.now
        var state = session.model.cluster
        state.members[4].applied = state.members[4].commit.map { $0 - 242 }
        state.members[4].lastIndex = state.members[4].applied.map { $0 + 40 }
        session.tell(.cluster(state))
        session.tell(.faults([
            ActiveFault(id: 1, fault: .kill(id(0)), since: now.earlier(by: .seconds(20))),
            ActiveFault(id: 3, fault: .disk(id(4), .slow(milliseconds: 20)), since: now.earlier(by: .seconds(125)), ends: now.later(by: .seconds(1675))),
            ActiveFault(id: 4, fault: .wire(from: id(4), to: nil, WireFault(delayMilliseconds: 40, jitterMilliseconds: 5)), since: now.earlier(by: .seconds(71))),
            ActiveFault(id: 5, fault: .cut(from: id(1), to: id(3)), since: now.earlier(by: .seconds(9)), ends: now.later(by: .seconds(21)), by: "flapping-link"),
        ]))
        session.tell(.scenarios([
            ScenarioSummary(name: "leader-killed", title: "Leader killed five times", description: "Kills whoever leads, five times, and waits each time until writes go on. No acknowledged write may be lost."),
            ScenarioSummary(name: "leader-in-minority", title: "Leader in the minority", description: "Cuts the leader and one follower off from the others."),
            ScenarioSummary(name: "rolling-restart", title: "Rolling restart", description: "Restarts every node, one after the other."),
            ScenarioSummary(name: "slow-disk", title: "Slow disk on the leader", description: "The leader's disk gets slow until it hands over."),
            ScenarioSummary(name: "flapping-link", title: "Flapping link", description: "A link that comes and goes each second."),
            ScenarioSummary(name: "full-disk", title: "Full disk", description: "A follower's disk is full.", obstacle: "needs disk faults"),
        ]))
        samples(&session)
        session.tell(.events([
            ClusterEvent(id: 20, at: now.earlier(by: .seconds(9)), kind: .faultOn("n2 → n4 cut")),
            ClusterEvent(id: 21, at: now.earlier(by: .seconds(4)), kind: .note("n5 is a snapshot behind: one is being sent", isBad: false)),
        ]))
        var sample = session.model.workload.last!
        sample.verdict = ConsistencyVerdict(acknowledgedWrites: 48_101, confirmedWrites: 48_040, checkedReads: 96_311, unknownWrites: 3)
        sample.settings = WorkloadSettings(putsPerSecond: 400, readsPerSecond: 2_000, clients: 32)
        sample.retried = 41
        session.tell(.workload(sample))
    }

    /// What the nodes tell of themselves now: n3 leads; n1 tells nothing.
    static func samples(_ session: inout Session) {
        let at = session.model.now.milliseconds * 1_000
        let cluster = session.model.cluster
        var list: [NodeSample] = []
        for (index, member) in cluster.members.enumerated() where member.isUp {
            let commit = member.commit ?? 0
            var sample = NodeSample(node: member.id, atMicroseconds: at, role: member.role, term: 12, vote: id(2), leader: id(2), commit: commit, applied: member.applied ?? 0, lastIndex: commit + 4, durable: commit + (index == 4 ? 0 : 4))
            if member.role == .leader {
                sample.uncommittedBytes = 4_100
                sample.pendingRequests = 9
                sample.peers = cluster.members.indices.filter { $0 != index }.map { peer in
                    let isDown = !cluster.members[peer].isUp
                    let behind: UInt64 = peer == 4 ? 242 : 0
                    return NodeSample.Peer(id: cluster.members[peer].id, phase: isDown ? .probe : .replicate, match: isDown ? commit - 9_000 : commit + 4 - behind, next: commit + 5 - behind,
                                           inFlightMessages: isDown ? 0 : peer == 4 ? 12 : 1, inFlightBytes: isDown ? 0 : peer == 4 ? 61_000 : 840, roundTripMicroseconds: isDown ? nil : peer == 4 ? 41_000 : 380 + 70 * peer, isActive: !isDown)
                }
            } else {
                sample.timerLengthMicroseconds = 1_000_000 + Int64(index) * 130_000
                sample.timerLeftMicroseconds = 930_000 - Int64(index) * 90_000
            }
            list.append(sample)
        }
        session.tell(.samples(list))
    }

    static func logs(_ session: inout Session) {
        if session.model.cluster.members.count < 5 { session.tell(.cluster(cluster(now: session.model.now, nodes: 5))) }
        session.tell(.cluster(session.model.cluster))
        let start = session.model.now.earlier(by: .minutes(1))
        let lines: [(MemberID, LogLine.Level, String, String)] = [
            (id(0), .info, "raft", "became leader at term 11, first index 47,310"), (id(4), .debug, "wal", "cut segment 00000012.wal at 64 MiB"),
            (id(1), .info, "raft", "voted for n1 in term 11"), (id(2), .warning, "peer", "n5 answers slowly: 41 ms"),
            (id(4), .warning, "wal", "fsync took 21.3 ms, more than 10 ms"), (0, .info, "journal", "fault #3 on: n5 disk: fsync +20 ms"),
            (id(0), .critical, "process", "killed by signal 9"), (0, .info, "journal", "kill n1 (by you)"),
            (id(2), .info, "raft", "election timeout after 1,040 ms, asking for pre-votes of term 12; the last entry heard of was 48,101 of term 11, and n2, n4 and n5 are known to be alive since their last answers"),
            (id(1), .info, "raft", "pre-vote for n3, term 12, granted"), (id(3), .info, "raft", "voted for n3 in term 12 (was n1 in 11)"),
            (id(2), .info, "raft", "became leader at term 12, first index 48,102"), (id(3), .error, "peer", "n1: connection refused"),
        ]
        session.tell(.logs((0..<120).map { index in
            let line = lines[(index * 5 + index / 13) % lines.count]
            return LogLine(at: start.later(by: .milliseconds(Int64(index) * 493)), node: line.0, level: line.1, part: line.2, text: line.3)
        }))
    }
}

enum Format3 {
    static func pad(_ value: Int) -> String { String(repeating: "0", count: max(0, 3 - String(value).count)) + String(value) }
}

extension String {
    /// The words of a row of the screen, without the frames of panels.
    var cells: [Substring] { split { " │┃".contains($0) } }
}
