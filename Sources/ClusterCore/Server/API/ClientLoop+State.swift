import Base
import NIOCore
import QuarterdeckGRPC
import Replica
import Store

// What a client loop keeps besides its calls, by who looks after it.
extension ClientLoop {
    /// Events that go to the member in one batch a turn.
    struct Outgoing {
        var events: [ReplicaEvent] = []
        var returning: [WatchCall] = []
        var isScheduled = false
        /// The new Range calls among them that have no credential.
        var plainReads = 0
        /// For the queue stage: requests among them, and when the first came; nil while nobody observes.
        var requests = 0
        var since: Instant?
    }

    /// What the member last said of itself.
    struct MemberView {
        var revision = Revision.zero
        var term = Term.zero
        /// False once none was known for three election timeouts.
        var hasLeader = false
        var isLearner = false
        var readAt = NIODeadline.uptimeNanoseconds(0)
        /// Age of the published status beyond which it is read again; a read takes a lock and copies.
        static let maxAge: TimeAmount = .milliseconds(5)
    }

    /// Until the member is ready.
    struct Start {
        var progress = StartProgress(stage: .ready)
        /// The held calls, oldest first. Some may have ended.
        var held: [RequestToken] = []
    }

    struct Reads {
        /// The member's backend as of the last read. It is held, not just its identity: after two snapshots in a row a new one may lie where the
        /// old one lay.
        var current: (backend: any Backend, reader: any BackendReader)?
        var scratch = ByteWriter(capacity: 4_096)
        /// The cost of this delivery's answers so far.
        var steps = 0
        var bytes = 0
    }

    struct Watches {
        var encoder = WatchEncoder()
        var shared = SharedEvents()
        /// The streams that may have responses in their outbox. Those without are dropped at `sweepAt` streams.
        var waiting: [(connection: GRPCConnection, call: WatchCall)] = []
        var sweepAt = 64
        /// The shared messages that streams have not sent completely.
        var pinned = 0
        /// The bytes that were encoded since the connections were flushed.
        var unflushedBytes = 0
    }

    struct Deadlines {
        /// At or before every deadline in the table.
        var earliest = NIODeadline.distantFuture
        var timer: Scheduled<Void>?
        /// Least time between two looks through the table.
        static let step: TimeAmount = .milliseconds(5)
    }

    struct Connections {
        var channels: [ObjectIdentifier: ClientChannel] = [:]
        /// With something to send.
        var touched: [GRPCConnection] = []
        /// `flushTouched` is scheduled.
        var isFlushDue = false
        /// The JSON gateway's connections to this server that carry no call now.
        var spareLinks: [GatewayLink] = []
        let gatewayPace = GatewayPace()
        var maintenance: Maintenance
        var timer: Scheduled<Void>?
    }

    /// Bytes since they were last added to the node's metrics.
    struct Traffic {
        var received: UInt64 = 0
        var sent: UInt64 = 0
    }

    struct Life {
        var isPaused = false
        /// What the member said meanwhile.
        var held: [ReplicaDelivery] = []
        var isDraining = false
        var isClosed = false
        var whenEmpty: EventLoopPromise<Void>?
    }
}
