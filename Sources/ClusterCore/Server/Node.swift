import Base
import LMDBBackend
import Logging
import NIOConcurrencyHelpers
import NIOCore
import PosixDisk
import Raft
import Replica
import Store

/// A running member: files, threads, connections, and the machine in the middle.
public final class Node: @unchecked Sendable {
    // @unchecked: what changes after `start` is under `state`'s lock or confined to the replica loop.
    public let identity: NodeIdentity
    public let configuration: NodeConfiguration
    public var metrics: NodeMetrics { driver.metrics }
    /// Completes when the node has ended: nil after `stop` or `kill`, else why it could not go on.
    public let ended: EventLoopFuture<NodeError?>

    let driver: ReplicaDriver
    private let loop: any EventLoop
    private var peers: PeerTransport { driver.outlets.peers }
    private let openListeners: NIOLockedValueBox<[ClientListener]>
    private var listeners: [ClientListener] { openListeners.withLockedValue { $0 } }
    private var snapshots: SnapshotSender { driver.outlets.snapshots }
    private let locks: NIOLockedValueBox<[DirectoryLock]>
    private let ports: ClaimedPorts
    private let interruptDisk: @Sendable () -> Void
    /// On the replica loop.
    private var autoCompaction: AutoCompactionTimer?
    private let logger: Logger
    private let endedPromise: EventLoopPromise<NodeError?>
    private enum Phase { case running, stopping, stopped }
    private let phase = NIOLockedValueBox(Phase.running)

    init(_ member: OpenedMember, driver: ReplicaDriver, listeners: [ClientListener], in environment: NodeEnvironment) {
        self.driver = driver
        identity = member.identity
        configuration = member.configuration
        locks = NIOLockedValueBox(member.locks)
        ports = member.ports
        logger = member.logger
        loop = driver.loop
        openListeners = NIOLockedValueBox(listeners)
        interruptDisk = environment.interruptDisk
        endedPromise = loop.makePromise()
        ended = endedPromise.futureResult
    }

    /// Begins the member's turns and its timers.
    func run(_ member: OpenedMember, clock: any NodeClock) async throws {
        let isAlone = member.voters == [identity.member]
        try await loop.submit { [self] in
            driver.connectPeers()
            // No other member could lead. This comes before the first turn, whose timer would begin a second election
            // after a slow start.
            if configuration.advancesFirstElection, isAlone { driver.post(.campaign) }
            driver.start()
            autoCompaction = AutoCompactionTimer(
                configuration.autoCompaction, driver: driver, clock: clock, logger: logger)
        }.get()
    }

    /// Takes listeners that were opened after the start. It closes them if the node has ended meanwhile.
    func adopt(_ listeners: [ClientListener]) async {
        openListeners.withLockedValue { $0 = listeners }
        guard phase.withLockedValue({ $0 != .running }) else { return }
        for listener in listeners { try? await listener.abort().get() }
    }

    // MARK: Reading

    /// The member's latest picture of itself.
    public var status: ReplicaStatus? { driver.published }

    // MARK: Ending

    /// How long a clean stop waits for the disk. Later writes are lost, as in a kill. The log has everything that was
    /// acknowledged.
    private static let diskPatience = TimeSpan.seconds(3)
    /// How long an end waits for reads on other threads. They take milliseconds, unless the disk hangs.
    private static let readersTimeoutSeconds = 30.0

    /// Hands leadership over, lets requests finish, writes what is left and closes. Afterwards another node can
    /// open the data directory.
    /// - Parameter handingOver: false when the whole cluster stops, so that nobody waits for an heir.
    public func stop(handingOver: Bool = true) async { await stop(handingOver: handingOver, because: nil) }

    /// The member was removed: its files say so durably before it ends.
    fileprivate func leave() { Task { await stop(handingOver: false, because: .removed) } }

    private func stop(handingOver: Bool, because reason: NodeError?) async {
        guard begin(.stopping) else { return _ = try? await ended.get() }
        driver.defragmenter.stop()
        if handingOver, let raft = status?.raft, raft.configuration.voters.count > 1 { await handOver() }
        for listener in listeners { await listener.close() }
        snapshots.stop()
        try? await loop.flatSubmit { self.peers.close(abruptly: false) }.get()
        let patience = Task { [interruptDisk] in
            try await Task.sleep(for: .nanoseconds(Node.diskPatience.nanoseconds))
            interruptDisk()
        }
        defer { patience.cancel() }
        let commit = try? await withIdleBackend { $0.takeFinalCommit() }.get()
        try? await loop.submit {
            self.autoCompaction?.stop()
            self.driver.stop()
        }.get()
        if let commit { driver.outlets.threads.backend.submit(.commit(commit, driver.backend)) }
        await dismantle(abandoning: false)
        end(reason)
    }

    /// As SIGKILL would: nothing is flushed, connections are reset. Returns when ports and files are free.
    public func kill() async {
        guard begin(.stopping) else { return _ = try? await ended.get() }
        await abandon()
        end(nil)
    }

    private func abandon() async {
        driver.defragmenter.stop()
        for listener in listeners { try? await listener.abort().get() }
        snapshots.stop()
        interruptDisk()
        try? await loop.submit {
            self.autoCompaction?.stop()
            self.driver.stop()
        }.get()
        try? await loop.flatSubmit { self.peers.close(abruptly: true) }.get()
        await dismantle(abandoning: true)
    }

    /// The disk or the machine has failed. No acknowledgement, vote or read leaves this member any more.
    fileprivate func fail(_ reason: String) {
        guard begin(.stopping) else { return }
        logger.critical("the node stops", metadata: ["reason": "\(reason)"])
        Task {
            await abandon()
            end(.stopped(reason))
        }
    }

    private func begin(_ next: Phase) -> Bool {
        phase.withLockedValue { phase in
            guard phase == .running else { return false }
            phase = next
            return true
        }
    }

    private func end(_ error: NodeError?) {
        ports.removeFiles()
        phase.withLockedValue { $0 = .stopped }
        endedPromise.succeed(error)
    }

    /// Gives leadership away; goes on when another member leads or after an election timeout.
    private func handOver() async {
        driver.post(.resign)
        guard await wait(upTo: identity.options.raft.electionTimeout, until: { !$0.isLeader }) else {
            return logger.warning(
                "no other member took over leadership in time", metadata: ["member": "\(identity.member)"])
        }
    }

    /// False if the time was up first.
    func wait(upTo span: TimeSpan, until condition: @escaping @Sendable (ReplicaDriver) -> Bool) async -> Bool {
        let promise = loop.makePromise(of: Bool.self)
        loop.execute {
            let end = NIODeadline.now() + .nanoseconds(span.nanoseconds)
            let timeUp = self.loop.scheduleTask(deadline: end) { promise.succeed(false) }
            self.driver.afterEachTurn { driver in
                guard condition(driver) else { return NIODeadline.now() >= end }
                timeUp.cancel()
                promise.succeed(true)
                return true
            }
        }
        return (try? await promise.futureResult.get()) ?? false
    }

    /// nil: a commit or a job is in flight that does not end.
    private func withIdleBackend<T: Sendable>(_ body: @escaping @Sendable (ReplicaDriver) -> T?) -> EventLoopFuture<T?>
    {
        let promise = loop.makePromise(of: T?.self)
        loop.execute {
            let timeout = self.loop.scheduleTask(in: .nanoseconds(Node.diskPatience.nanoseconds)) {
                promise.succeed(nil)
            }
            self.driver.whenAtRest {
                timeout.cancel()
                promise.succeed(body($0))
            }
        }
        return promise.futureResult
    }

    private func dismantle(abandoning: Bool) async {
        _ = try? await onOwnThread("\(identity.name)-end") { [driver] in
            driver.snapshotDesk?.stop()
            driver.defragmenter.join()
            driver.outlets.threads.stop(abandoning: abandoning)
        }
        try? await loop.submit { self.driver.dismantle() }.get()
        await closeFiles()
    }

    /// Timers, queued work and the caller may refer to the node for long after its end, so no reference may keep its
    /// files open.
    private func closeFiles() async {
        _ = try? await onOwnThread("\(identity.name)-close") { [metrics, logger] in
            for store in metrics.openStores where !store.closeFile(timeoutSeconds: Node.readersTimeoutSeconds) {
                logger.warning("a read keeps the store open", metadata: ["path": "\(store.path)"])
            }
        }
        locks.withLockedValue { $0 = [] }
    }

    /// Hands leadership of this node to `target` and returns when it leads.
    public func moveLeader(to target: MemberID) async throws(ServiceError) {
        guard identity.options.raft.electionTimeout > .zero, status?.raft.configuration.isVoter(target) == true else {
            throw .badLeaderTransferee
        }
        guard status?.raft.role == .leader else { throw .notLeader }
        if target == identity.member { return }
        driver.post(.transferLeadership(to: target))
        guard await wait(upTo: identity.options.raft.electionTimeout * 2, until: { $0.leader == target }) else {
            throw .leaderTransferTimeout
        }
    }

    /// Changes who belongs to the cluster. Returns the members after the change.
    @discardableResult
    public func changeMembership(_ request: MembershipRequest) async throws(ServiceError) -> [Member] {
        let answer = try? await driver.ask(.changeMembership(request)).get()
        switch answer {
        case .membershipChanged(_, let members): return members
        case .failed(let error): throw error
        default: throw .stopped
        }
    }

    // MARK: Faults, for the playground

    /// Stands still as under SIGSTOP: connections stay open, nothing is read, answered or ticked.
    public func setPaused(_ paused: Bool) async {
        for listener in listeners { try? await listener.setPaused(paused).get() }
        try? await loop.submit {
            self.peers.setPaused(paused)
            self.driver.setPaused(paused)
        }.get()
    }
}

/// Lets the parts of a node end it, although they are made before it.
final class NodeEnding: Sendable {
    private struct Target {
        weak var node: Node?
    }
    private let target = NIOLockedValueBox(Target())

    func connect(to node: Node) { target.withLockedValue { $0.node = node } }

    /// The member cannot continue.
    func fail(_ reason: String) { target.withLockedValue(\.node)?.fail(reason) }

    /// The member was removed from the cluster, and has answered the calls that waited.
    func leave() { target.withLockedValue(\.node)?.leave() }
}
