import Base
import Log
import Raft
import Store

/// Where a member keeps its backends. The real one is a directory of LMDB files; the simulator's loses what was not synced.
public protocol StoreFiles {
    /// The numbers that are there, in any order. A snapshot from the leader arrives under a new number beside the one in use.
    func numbers() throws -> [UInt64]
    /// Opens, or creates when missing.
    func open(_ number: UInt64) throws -> any Backend
    /// Opens one that is there for writing. The files stay as they are until the first commit.
    func openExisting(_ number: UInt64) throws -> any Backend
    /// Opens one that is there, changing nothing; for inspection.
    func openForReading(_ number: UInt64) throws -> any Backend
    /// What cannot be removed now is tried again at the next start.
    func remove(_ number: UInt64)
    /// Removes the files that an interruption left beside a store, such as the copy of a defragmentation.
    func removeLeftovers(of number: UInt64)
    /// Makes the names durable.
    func sync() throws
}

extension StoreFiles {
    public func openExisting(_ number: UInt64) throws -> any Backend { try open(number) }
    public func removeLeftovers(of number: UInt64) {}
    public func openForReading(_ number: UInt64) throws -> any Backend { try open(number) }

    /// Removes the stores before `current`, once the log follows that one durably. The caller must never install an
    /// older store afterwards.
    ///
    /// A start accepts a store that is ahead of the log only beside an older one. So the oldest goes last.
    /// - Throws: a sync has failed, and the node must stop.
    package func removeStores(before current: UInt64) throws {
        for number in ((try? numbers()) ?? []).sorted(by: >) where number < current {
            remove(number)
            try sync()
            guard (try? numbers())?.contains(number) == false else { return }
        }
    }

    /// Makes ready for `Replica.install` what a snapshot stream has put together: loads it, and makes its name as durable as its contents are. Until
    /// then the log must not follow it.
    public func adopt(_ backend: any Backend) throws -> (state: ReplicaState, reader: any BackendReader) {
        let reader = try backend.makeReader()
        let state = try ReplicaState.load(from: reader)
        if !planted(.installsSnapshotBeforeItsNameIsDurable) { try sync() }
        return (state, reader)
    }
}

/// A member's files: the write-ahead log (`member/log`, or a directory of its own) and the backends of `stores` (the highest complete one counts).
public struct MemberFiles {
    public let dataDirectory: String
    public let logDirectory: String
    public let disk: any Disk
    public let stores: any StoreFiles
    public var logOptions = LogOptions()
    /// Does both, in any order or at the same time: reading the log and reading the store take equally long, and neither needs the other. The first may
    /// run on another thread.
    public var doBoth: (_ one: @escaping () -> Void, _ other: () -> Void) -> Void = { one, other in
        other()
        one()
    }
    /// How the changes that are read from the store get into its index.
    public var relay: ChangeRelay = LoadedChanges.inTurn

    /// - Parameter logDirectory: nil: below the data directory.
    public init(dataDirectory: String, logDirectory: String? = nil, disk: any Disk, stores: any StoreFiles) {
        self.dataDirectory = dataDirectory
        self.logDirectory = logDirectory ?? MemberFiles.logDirectory(in: dataDirectory)
        self.disk = disk
        self.stores = stores
    }

    public static func logDirectory(in dataDirectory: String) -> String { dataDirectory + "/member/log" }
    /// Whether somebody has been a member with this directory. For before it is opened: any file counts.
    public static func hasLog(in dataDirectory: String, logDirectory: String? = nil, disk: any Disk) -> Bool {
        (try? WriteAheadLog.exists(directory: logDirectory ?? MemberFiles.logDirectory(in: dataDirectory), disk: disk)) ?? true
    }

    /// Everything that a member starts from, consistent and durable.
    public struct Opened {
        public var log: WriteAheadLog
        public var backend: any Backend
        public var storeNumber: UInt64
        public var state: ReplicaState
        public var restart: RaftRestart
        public var repair: TailRepair?
        public var isNew: Bool
    }

    /// Why a member cannot start from its files. Every text names what is wrong and the remedy.
    public enum Fault: Error, CustomStringConvertible {
        /// A real etcd's data, a missing half, or halves that do not fit together.
        case unusable(String)
        /// There is no member here and none may be founded.
        case mayNotFound
        /// The member was removed from its cluster: its data is of no use any more.
        case removed
        case log(LogError)
        case other(String)
        public var description: String {
            switch self {
            case .unusable(let text), .other(let text): text
            case .mayNotFound: "there is no member here"
            case .removed: "the member has been permanently removed from the cluster; the data-dir used by this member must be removed"
            case .log(let error):
                if case .damaged = error { Fault.damaged("\(error)").description } else { "\(error)" }
            }
        }

        static func damaged(_ facts: String) -> Fault { .unusable("\(facts). \(MemberInspection.remedy)") }
    }

    /// Opens what is there, or founds a new member. Files that are refused stay exactly as they were.
    /// - Parameters:
    ///   - members: whom a new member takes for the cluster's founders.
    ///   - mayFound: false for a member that was told to join a cluster that exists: founding one beside it would split it.
    ///   - contacts: the members of a cluster that exists and has this one in its table: a new member joins them instead of founding.
    ///   - forcesNewCluster: everybody but this member is out of the cluster from now on. What its log holds counts as committed: some of it
    ///     may have been acknowledged, and nobody can tell any more. (etcd's last resort after the quorum is gone for good)
    public func open(identity: LogIdentity, members: [Member], mayFound: Bool, contacts: [Member]? = nil,
                     forcesNewCluster: Bool = false) throws(Fault) -> Opened {
        do {
            try checkPlaces()
            var survey = try StoreSurvey(stores.numbers(), open: stores.openExisting)
            let hasLog = try WriteAheadLog.exists(directory: logDirectory, disk: disk)
            if survey.current == nil {
                guard !hasLog else { throw Fault.damaged("\(logDirectory) has a log, but \(dataDirectory) no store") }
                guard !survey.hasIncompleteData else {
                    throw Fault.damaged("\(dataDirectory) has a part of a store, and no log")
                }
                guard mayFound || contacts != nil else { throw Fault.mayNotFound }
                let first = contacts.map { ReplicaState.join($0) } ?? ReplicaState.bootstrap(members)
                survey = try createStore(with: first, replacingEmpty: survey.incomplete)
            } else if !planted(.startsOnStoreWithoutName) {
                // The process that made it may have died before its name was durable; the log must not follow it before, nor others be removed.
                try stores.sync()
            }
            if planted(.removesSupersededStoreFirst) { for number in survey.needless { stores.remove(number) } }
            return try start(from: try prove(survey, identity, hasLog: hasLog, standsAlone: forcesNewCluster))
        } catch let error as Fault {
            throw error
        } catch let error as LogError {
            throw .log(error)
        } catch {
            throw storeFault((error as? StoreSurvey.Damage)?.cause ?? error)
        }
    }

    /// Refuses directories with etcd's data, and a log directory that is not this member's.
    func checkPlaces() throws {
        let isApart = logDirectory != MemberFiles.logDirectory(in: dataDirectory)
        try EtcdData.refuse(in: dataDirectory, logDirectory: isApart ? logDirectory : nil, disk: disk)
        try checkLogDirectory()
    }

    private func storeFault(_ error: any Error) -> Fault {
        let facts = "data directory \(dataDirectory): \(error)"
        let isDamage =
            switch error as? ReplicaState.LoadError {
            case .store(.backend(let cause))?, .backend(let cause)?: cause.isDamage
            case .store(.corrupt)?, .corrupt?: true
            case nil: (error as? BackendError)?.isDamage ?? false
            }
        return .other(isDamage ? Fault.damaged(facts).description : facts)
    }

    private func createStore(with first: BackendBatch, replacingEmpty empty: [UInt64]) throws -> StoreSurvey {
        for number in empty { stores.remove(number) }
        let backend = try stores.open(1)
        try backend.commit(first)
        try stores.sync()
        return try StoreSurvey([1]) { _ in backend }
    }

    /// A store and a log that have loaded and fit together.
    private struct Proven {
        var identity: LogIdentity
        var survey: StoreSurvey
        var state: ReplicaState
        /// nil: the member is new.
        var log: VerifiedLog?
        /// The store comes from a snapshot that the log has not followed yet.
        var resetsLog: Bool
        var standsAlone: Bool
    }

    /// Makes every check that can refuse the files, and changes nothing.
    private func prove(
        _ survey: StoreSurvey, _ identity: LogIdentity, hasLog: Bool, standsAlone: Bool
    ) throws -> Proven {
        let store = survey.current!
        // The applied entries stay in the files, from which followers are served.
        let skipped = store.position.position.index
        var loaded: Result<ReplicaState, any Error>?
        var read: Result<VerifiedLog, any Error>?
        doBoth(
            { if hasLog { read = Result { try readLog(identity, loadingAfter: skipped) } } },
            { loaded = Result { try ReplicaState.load(from: store.reader, relay: relay) } })
        let state = try loaded!.get()
        guard !state.membership.isRemoved(identity.member) else { throw Fault.removed }
        let log = try read?.get()
        guard log != nil || state.applied == .zero else {
            throw Fault.damaged("\(dataDirectory) has a store but no log")
        }
        let resetsLog = try log.map { try needsReset($0, for: state.applied, followsSnapshot: survey.followsSnapshot) }
        let isListed = state.membership.member(identity.member) != nil
        guard isListed || state.contacts.contains(where: { $0.id == identity.member }) || state.applied.index > .zero
        else {
            throw Fault.unusable(
                "\(dataDirectory) belongs to another member: point this member at its own data directory")
        }
        guard isListed || !standsAlone else {
            throw Fault.unusable("\(dataDirectory) holds no member that has joined its cluster: it cannot go on alone")
        }
        return Proven(
            identity: identity, survey: survey, state: state, log: log, resetsLog: resetsLog ?? false,
            standsAlone: standsAlone)
    }

    private func readLog(_ identity: LogIdentity, loadingAfter index: LogIndex) throws(LogError) -> VerifiedLog {
        try VerifiedLog(
            directory: logDirectory, disk: disk, identity: identity, options: logOptions, loadingAfter: index)
    }

    /// The store is ahead of the log if the process died after it had installed a snapshot. The log then starts anew
    /// behind the store.
    /// - Throws: one of the two has lost data.
    private func needsReset(_ log: VerifiedLog, for applied: LogPosition, followsSnapshot: Bool) throws -> Bool {
        guard applied.index >= log.start.index else {
            throw Fault.damaged(
                "the store in \(dataDirectory) ends at entry \(applied.index.rawValue) but the log begins behind "
                    + "\(log.start.index.rawValue)")
        }
        if log.content.term(at: applied.index) == applied.term { return false }
        guard followsSnapshot, applied.index > log.start.index else {
            throw Fault.damaged(
                "the log in \(dataDirectory) ends at entry \(log.content.last.index.rawValue) but the store holds "
                    + "\(applied.index.rawValue): the log has lost what it had acknowledged")
        }
        return true
    }

    /// Repairs or creates the log, and then removes the files that are not needed. Only the disk can fail here.
    private func start(from proven: Proven) throws -> Opened {
        let state = proven.state
        let applied = state.applied
        let store = proven.survey.current!
        // These go first, because the log may need their space.
        for number in proven.survey.incomplete { stores.remove(number) }
        stores.removeLeftovers(of: store.number)
        var (log, recovered) = try proven.log?.open() ?? createLog(proven.identity)
        // Nothing was promised yet: this directory's log may still be taken for one that never was.
        try noteLogDirectory()
        if proven.resetsLog {
            // The leader's term came with its snapshot, and may not have been written down before.
            if recovered.hardState.term < applied.term { recovered.hardState = HardState(term: applied.term) }
            log.append(PersistBatch(ticket: PersistTicket(0), hardState: recovered.hardState, reset: applied))
            try log.sync()
            recovered.start = applied
            recovered.entries = []
        }
        _ = try log.perform(.storeHolds(applied.index))
        var restart = RaftRestart(
            hardState: recovered.hardState, configuration: state.configuration, start: recovered.start,
            entries: recovered.entries, applied: applied.index, appliedTerm: applied.term)
        restart.stored = log.storedLog(through: restart.start.index)
        if proven.standsAlone { try standAlone(proven.identity.member, &log, &restart) }
        // An older store is the only sign that the log has yet to follow a snapshot, so it goes last.
        for number in proven.survey.superseded + proven.survey.unreadable { stores.remove(number) }
        return Opened(
            log: log, backend: store.backend, storeNumber: store.number, state: state, restart: restart,
            repair: recovered.repair, isNew: proven.log == nil)
    }

    private func createLog(_ identity: LogIdentity) throws -> (WriteAheadLog, RecoveredLog) {
        try makeNamesDurable()
        let log = try WriteAheadLog.create(directory: logDirectory, disk: disk, identity: identity, options: logOptions)
        return (log, RecoveredLog(hardState: HardState(), start: .zero, entries: []))
    }

    /// A new member's directories, all the way up: a power cut that took one of their names would take the member's votes with it, and it would
    /// found itself anew. Done before there is a log, and the log is there before anything is promised. (found by the simulator)
    private func makeNamesDurable() throws {
        if planted(.leavesDirectoriesUnsynced) { return }
        try stores.sync()
        try syncUpwards(from: dataDirectory + "/member", own: dataDirectory)
        if logDirectory != MemberFiles.logDirectory(in: dataDirectory), try disk.exists(logDirectory) { try syncUpwards(from: logDirectory, own: logDirectory) }
    }

    private func syncUpwards(from lowest: String, own: String) throws(DiskError) {
        var directory: String? = lowest
        while let path = directory {
            do throws(DiskError) {
                try disk.syncDirectory(path)
            } catch {
                // Above the directory that is its own stand some that others made, and may keep to themselves.
                guard path.utf8.count < own.utf8.count, MemberFiles.isForeign(error.code) else { throw error }
            }
            directory = WriteAheadLog.parentDirectory(path)
        }
    }

    /// EPERM, EACCES, EROFS: where nothing can be read or written, nothing was created a moment ago.
    private static func isForeign(_ code: Int32) -> Bool { code == 1 || code == 13 || code == 30 }
    /// Ends the log with an entry that makes the member the only one. A configuration counts from when it is in the log, so no one else
    /// is needed to elect it; and applying the entry changes the tables as with every other.
    private func standAlone(_ member: MemberID, _ log: inout WriteAheadLog, _ restart: inout RaftRestart) throws {
        let last = restart.entries.last.map { LogPosition(index: $0.index, term: $0.term) } ?? restart.start
        restart.hardState.term = max(restart.hardState.term, last.term, Term(1))
        let payload = Configuration(voters: [member]).bootstrapPayload(context: MembershipEntry(change: .alone(member)).encoded())
        let entry = Entry(index: last.index.next, term: restart.hardState.term, kind: .configuration, proposedAt: .unknown, payload: payload)
        restart.entries.append(entry)
        log.append(PersistBatch(ticket: PersistTicket(0), hardState: restart.hardState, entries: [entry]))
        try log.sync()
    }
}
