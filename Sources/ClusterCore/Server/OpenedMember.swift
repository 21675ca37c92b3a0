import Base
import LMDBBackend
import Log
import Logging
import NIOCore
import PosixDisk
import Raft
import Replica
import Store

/// A member whose ports are claimed, and whose files are locked and loaded. Nothing of it runs yet.
///
/// Loading lasts as long as the store is large or the disk is stuck, so each blocking step has a thread of its own.
struct OpenedMember {
    /// With the ports that the system chose.
    let configuration: NodeConfiguration
    let identity: NodeIdentity
    let logger: Logger
    let metrics = NodeMetrics()
    let budget: MemoryBudget
    let auth: AuthDesk
    let ports: ClaimedPorts
    let tls: NodePorts
    let locks: [DirectoryLock]
    let room: DiskRoom
    let succession: StoreSuccession
    let files: MemberFiles.Opened
    private let joins: Bool

    var voters: [MemberID] { files.restart.latestConfiguration.voters }
    /// It is one of several founders, and has not seen an election.
    var isFounding: Bool { files.restart.hardState.term == .zero && !joins && voters.count > 1 }
    var firstElection: FirstElection? {
        guard isFounding, configuration.advancesFirstElection else { return nil }
        return FirstElection(own: identity.member, voters: voters, heartbeat: identity.options.raft.heartbeatInterval)
    }

    init(_ asked: NodeConfiguration, in environment: NodeEnvironment, ending: NodeEnding) async throws {
        try asked.validate()
        do { try LMDBRelease.checkLibrary() } catch { throw NodeError.dataDirectory(error.message) }
        let name = asked.name
        auth = try AuthDesk(tokens: asked.authToken, bcryptCost: asked.bcryptCost)
        try await Self.refuseUnusableDirectory(asked, disk: environment.disk)
        ports = try await onOwnThread("\(name)-ports") { try ClaimedPorts(asked) }
        let configuration = ports.resolved(asked)
        self.configuration = configuration
        locks = try Self.lock(configuration, leavingNoTrace: false)
        let options: ReplicaOptions
        (options, budget) = Self.limits(of: configuration, disk: environment.disk)
        let logDirectory =
            configuration.separateLogDirectory ?? MemberFiles.logDirectory(in: configuration.effectiveDataDirectory)
        room = DiskRoom(logDirectory: logDirectory, disk: environment.disk)
        let stores = Self.stores(configuration, options, metrics: metrics, room: room, in: environment, ending: ending)

        var directory = MemberFiles(
            dataDirectory: configuration.effectiveDataDirectory, logDirectory: configuration.separateLogDirectory,
            disk: environment.disk, stores: stores)
        directory.logOptions = room.logOptions
        directory.doBoth = doAtOnce
        directory.relay = relayAtOnce
        let unchecked = UncheckedBox(directory)
        let known = try await onOwnThread("\(name)-look") {
            try Self.look(unchecked.value, verifying: configuration.checksFilesFirst)
        }
        tls = try await onOwnThread("\(name)-tls") { try NodePorts(configuration, logger: environment.logger) }
        let role = try await configuration.role(known: known, dialer: tls.dialer, on: environment.replicaGroup)
        joins = role.contacts != nil
        identity = NodeIdentity(
            cluster: role.identity.cluster, member: role.identity.member, name: name, options: options)
        files = try await onOwnThread("\(name)-start") {
            UncheckedBox(try Self.open(unchecked.value, as: role, forcesNewCluster: configuration.forcesNewCluster))
        }.value
        succession = StoreSuccession(stores, current: files.storeNumber)

        var logger = environment.logger
        logger[metadataKey: "member"] = "\(name)"
        self.logger = logger
        if let repair = files.repair { logger.warning("\(repair)") }
        if known != nil, let difference = configuration.difference(from: files.state, of: identity.member) {
            logger.warning("\(difference)")
        }
        await keepEtcdOut(disk: environment.disk)
    }

    /// Comes before the ports and the lock. A member that is started twice must report that it runs, not that its ports
    /// are taken, and a lock would leave its file in a directory of etcd.
    private static func refuseUnusableDirectory(_ configuration: NodeConfiguration, disk: any Disk) async throws {
        _ = try lock(configuration, leavingNoTrace: true)
        try await onOwnThread("\(configuration.name)-etcd") {
            do {
                try EtcdData.refuse(
                    in: configuration.effectiveDataDirectory, logDirectory: configuration.separateLogDirectory,
                    memberFlags: configuration.restoreFlags, disk: disk)
            } catch {
                throw NodeError.dataDirectory("\(error)")
            }
        }
    }

    private static func lock(_ configuration: NodeConfiguration, leavingNoTrace: Bool) throws(NodeError)
        -> [DirectoryLock]
    {
        let directories = [configuration.effectiveDataDirectory, configuration.separateLogDirectory].compactMap { $0 }
        do {
            return try directories.map { try DirectoryLock(directory: $0, leavesNoTrace: leavingNoTrace) }
        } catch {
            throw .dataDirectory("\(error)")
        }
    }

    private static func limits(of configuration: NodeConfiguration, disk: any Disk) -> (ReplicaOptions, MemoryBudget) {
        var options = configuration.options
        options.name = configuration.name
        options.clientURLs = configuration.advertiseClientURLs.map(\.description)
        options.raft.shortensFirstTimeout = configuration.advancesFirstElection
        let budget = MemoryBudget(
            bytes: configuration.memoryBudgetBytes > 0 ? configuration.memoryBudgetBytes : MemoryBudget.automaticBytes,
            bounds: configuration.clientBounds, maxRequestBytes: options.maxRequestBytes)
        budget.limit(&options)
        if let space = disk.space(of: configuration.separateLogDirectory ?? configuration.effectiveDataDirectory) {
            DiskRoom.limit(&options, to: space)
        }
        return (options, budget)
    }

    private static func stores(
        _ configuration: NodeConfiguration, _ options: ReplicaOptions, metrics: NodeMetrics, room: DiskRoom,
        in environment: NodeEnvironment, ending: NodeEnding
    ) -> StoreDirectory {
        StoreDirectory.lmdb(
            in: configuration.effectiveDataDirectory, disk: environment.disk,
            mapSizeBytes: LMDBBackend.mapSizeBytes(quotaBytes: Int(min(options.effectiveQuotaBytes, 1 << 40))),
            syncs: configuration.syncsStore, damageMet: { ending.fail("\($0.message). \(MemberInspection.remedy)") },
            wrapBackend: { [wrap = environment.wrapBackend] backend in
                if let backend = backend as? LMDBBackend { metrics.opened(backend) }
                return wrap(room.wrap(backend))
            })
    }

    /// The member that owns the files. nil: there are none yet.
    private static func look(_ files: MemberFiles, verifying: Bool) throws(NodeError) -> LogIdentity? {
        do {
            try files.checkLogDirectory()
            guard let identity = try WriteAheadLog.identity(directory: files.logDirectory, disk: files.disk) else {
                return nil
            }
            if verifying, let problem = try files.inspect().problems.first {
                throw NodeError.dataDirectory(
                    "\(files.dataDirectory) is damaged (\(problem.place): \(problem.text)). " + MemberInspection.remedy)
            }
            return identity
        } catch let error as NodeError { throw error } catch { throw .dataDirectory("\(error)") }
    }

    private static func open(_ files: MemberFiles, as role: NodeRole, forcesNewCluster: Bool) throws(NodeError)
        -> MemberFiles.Opened
    {
        do throws(MemberFiles.Fault) {
            return try files.open(
                identity: role.identity, members: role.founders, mayFound: role.contacts == nil,
                contacts: role.contacts, forcesNewCluster: forcesNewCluster)
        } catch .removed {
            throw .removed
        } catch {
            throw .dataDirectory("\(error)")
        }
    }

    private func keepEtcdOut(disk: any Disk) async {
        do {
            try await onOwnThread("\(identity.name)-guard") { [directory = configuration.effectiveDataDirectory] in
                try EtcdGuardFile.create(in: directory, disk: disk)
            }
        } catch {
            // The member does not need the file, so a full disk must not keep it from starting.
            logger.warning("etcd may be able to start in this data directory", metadata: ["reason": "\(error)"])
        }
    }
}
