import Base
import Log
import Logging
import NIOCore
import PosixDisk
import Replica
import Store

/// The disk, clock, links and event loops that a node's owner gives it.
public struct NodeEnvironment: Sendable {
    public var disk: any Disk = PosixDisk()
    /// Comes between the node and the store that it opened.
    public var wrapBackend: @Sendable (any Backend) -> any Backend = { $0 }
    /// Makes calls to `disk` and the backend that hang return with an error, for a node that is killed or cannot wait
    /// any longer.
    public var interruptDisk: @Sendable () -> Void = {}
    public var clock: any NodeClock = SystemClock()
    public var links: any LinkPolicy = OpenLinks()
    /// Carries the client connections; several nodes of a process may share it.
    public var clientGroup: any EventLoopGroup
    /// Loops for the machine and its peers: each node takes one.
    public var replicaGroup: any EventLoopGroup
    public var logger: Logger
    /// A number that no earlier run used.
    public var seed: UInt64
    /// News of the member, on its loop; must return at once.
    public var observe: (@Sendable (ReplicaNote, WallTime) -> Void)?

    /// Carries the connections of `listenMetricsURLs`, so that `/livez` never waits behind a read from the disk.
    package var metricsGroup: (any EventLoopGroup)?
    /// A founder of a new cluster opens its client ports when it has a leader and is listed as started, as etcd does,
    /// or after an election timeout. `Node.start` waits for that.
    package var awaitsFirstLeader = false
    /// Called once on the member's loop, when it is ready. See `Replica.isReady`.
    package var onReady: (@Sendable () -> Void)?
    /// Counts the calls of each program. nil: they are not counted.
    package var clients: ClientMonitor?
    /// Holds the consensus messages that the node receives. `clock` must be one of its clocks.
    package var slowMotion: SlowMotion?

    public init(
        clientGroup: any EventLoopGroup, replicaGroup: any EventLoopGroup, logger: Logger,
        seed: UInt64 = .random(in: .min ... .max)
    ) {
        self.clientGroup = clientGroup
        self.replicaGroup = replicaGroup
        self.logger = logger
        self.seed = seed
    }
}
