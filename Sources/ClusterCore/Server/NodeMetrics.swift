import Base
import LMDBBackend
import NIOConcurrencyHelpers
import Replica
import Synchronization

/// Counts and histograms that several threads of a node write and `/metrics` reads.
public final class NodeMetrics: Sendable {
    public let walFsync = BucketHistogram(exponentialFrom: 0.001, factor: 2, count: 14)
    public let backendCommit = BucketHistogram(exponentialFrom: 0.001, factor: 2, count: 14)
    /// Checksums of the whole store, and of its keys and values up to a revision.
    public let hash = BucketHistogram(exponentialFrom: 0.01, factor: 2, count: 15)
    public let hashByRevision = BucketHistogram(exponentialFrom: 0.01, factor: 2, count: 15)
    /// Copies of the store for clients that take a snapshot.
    public let backendSnapshot = BucketHistogram(exponentialFrom: 0.01, factor: 2, count: 17)
    /// Defragmentations that succeeded, without the wait for a compaction.
    let defragmentation = BucketHistogram(exponentialFrom: 0.1, factor: 2, count: 13)
    let lateHeartbeats = Atomic<UInt64>(0)
    /// The member's store, and one that arrives as a snapshot.
    private let stores = NIOLockedValueBox<[OpenStore]>([])
    /// In Unix time; 0: none since the start.
    public let lastCompactionSeconds = Atomic<Int64>(0)
    /// Where a request's time goes; measured while somebody observes the node.
    public let stages = StageTimes()
    public let slowApplies = Atomic<UInt64>(0)
    public let walWriteBytes = Atomic<UInt64>(0)
    public let clientReceivedBytes = Atomic<UInt64>(0)
    public let clientSentBytes = Atomic<UInt64>(0)
    private let peerCounters = NIOLockedValueBox<[MemberID: PeerCounters]>([:])
    public let healthSuccesses = Atomic<UInt64>(0)
    public let healthFailures = Atomic<UInt64>(0)
    let healthChecks: [HealthCheckCount] = HealthCheck.Root.allCases.flatMap { root in root.checks.map { HealthCheckCount(root, $0) } }
    public init() {}

    /// Weak, so that the file closes with its last user.
    private struct OpenStore { weak var backend: LMDBBackend? }

    func opened(_ backend: LMDBBackend) { stores.withLockedValue { $0 = $0.filter { $0.backend != nil } + [OpenStore(backend: backend)] } }

    var openStores: [LMDBBackend] { stores.withLockedValue { $0.compactMap(\.backend) } }
    var openReadTransactions: Int { openStores.reduce(0) { $0 + $1.openReadTransactions } }

    /// Peers with counters of their own; strangers that name themselves on the peer port take none beyond it.
    private static let maxPeers = 256

    /// What goes to a peer and comes from it; kept by those who count. Made at the first question.
    func peer(_ id: MemberID) -> PeerCounters {
        peerCounters.withLockedValue { peers in
            if let known = peers[id] { return known }
            let counters = PeerCounters()
            if peers.count < NodeMetrics.maxPeers { peers[id] = counters }
            return counters
        }
    }

    /// In the order of their ids.
    var peers: [(id: MemberID, counters: PeerCounters)] {
        peerCounters.withLockedValue { $0.sorted { $0.key < $1.key }.map { (id: $0.key, counters: $0.value) } }
    }

    /// What happens to the member, as far as somebody counts it.
    func count(_ note: ReplicaNote, unixSeconds: Int64) {
        switch note {
        case .compacted: lastCompactionSeconds.store(unixSeconds, ordering: .relaxed)
        case .peerFound(let id): peer(id).isConnected.store(true, ordering: .relaxed)
        case .peerLost(let id):
            let counters = peer(id)
            if counters.isConnected.exchange(false, ordering: .relaxed) { counters.disconnections.add(1, ordering: .relaxed) }
        case .snapshotSent(let id, succeeded: true): peer(id).snapshotsSent.add(1, ordering: .relaxed)
        case .snapshotSent(let id, succeeded: false): peer(id).snapshotsFailed.add(1, ordering: .relaxed)
        default: break
        }
    }

    func checked(_ root: HealthCheck.Root, _ check: HealthCheck, succeeded: Bool) {
        healthChecks.first { $0.root == root && $0.check == check }?.record(succeeded)
    }
}

/// The traffic with one peer.
public final class PeerCounters: Sendable {
    public let sentBytes = Atomic<UInt64>(0)
    public let receivedBytes = Atomic<UInt64>(0)
    /// Messages that were dropped, and attempts to connect that failed with messages waiting.
    public let sendFailures = Atomic<UInt64>(0)
    /// Of probes, which all members send to each other.
    public let roundTrip = BucketHistogram(exponentialFrom: 0.0001, factor: 2, count: 16)
    public let isConnected = Atomic<Bool>(false)
    /// The peer has stopped answering probes. A connection whose packets are dropped stays open for many minutes.
    let isSilent = Atomic<Bool>(false)
    /// From its last greeting. nil: it has not connected since this node started.
    let release = Mutex<String?>(nil)
    public let disconnections = Atomic<UInt64>(0)
    public let snapshotsSent = Atomic<UInt64>(0)
    public let snapshotsFailed = Atomic<UInt64>(0)
}

/// How often a check of `/livez` or `/readyz` ran, and how it ended last.
final class HealthCheckCount: Sendable {
    let root: HealthCheck.Root
    let check: HealthCheck
    let successes = Atomic<UInt64>(0)
    let failures = Atomic<UInt64>(0)
    let lastSucceeded = Atomic<Bool>(false)

    init(_ root: HealthCheck.Root, _ check: HealthCheck) { (self.root, self.check) = (root, check) }

    func record(_ succeeded: Bool) {
        if succeeded { successes.add(1, ordering: .relaxed) } else { failures.add(1, ordering: .relaxed) }
        lastSucceeded.store(succeeded, ordering: .relaxed)
    }
}

/// A histogram with fixed upper bounds in seconds, as Prometheus exposes them. Lock-free.
public final class BucketHistogram: Sendable {
    public let bounds: [Double]
    private final class Count: Sendable { let value = Atomic<UInt64>(0) }
    private let counts: [Count]
    private let sumNanoseconds = Atomic<UInt64>(0)

    public init(exponentialFrom start: Double, factor: Double, count: Int) {
        var bounds: [Double] = []
        var bound = start
        for _ in 0..<count {
            bounds.append(bound)
            bound *= factor
        }
        self.bounds = bounds
        counts = (0...count).map { _ in Count() }
    }

    public func record(nanoseconds: Int64) {
        let seconds = Double(nanoseconds) / 1e9
        var bucket = 0
        while bucket < bounds.count, seconds > bounds[bucket] { bucket += 1 }
        counts[bucket].value.add(1, ordering: .relaxed)
        sumNanoseconds.add(UInt64(max(0, nanoseconds)), ordering: .relaxed)
    }

    /// Counts per bucket (the last one is beyond all bounds), not cumulative, and the sum in seconds.
    public func read() -> (counts: [UInt64], sumSeconds: Double) {
        (counts.map { $0.value.load(ordering: .relaxed) }, Double(sumNanoseconds.load(ordering: .relaxed)) / 1e9)
    }
}
