import Base
import NIOConcurrencyHelpers
import QuarterdeckFrames
import QuarterdeckPlatform
import Raft
import Replica
import Synchronization

/// Slows or holds the clocks of an embedded cluster's nodes, and the consensus messages between them. It is the shell
/// of a `Timeline`.
///
/// A message crosses the real connection with its faults, and then waits here, in front of its receiver. Disks, clients
/// and the nodes' wall clocks keep the real time.
package final class SlowMotion: Sendable {
    private struct State {
        var timeline: Timeline
        var clockObservers: [MemberID: @Sendable () -> Void] = [:]
        var deliver: @Sendable (Message) -> Void = { _ in }
        var listener: @Sendable (ClusterTime) -> Void = { _ in }
        var reported = (mode: ClusterTime.Mode.normal, slowdown: ClusterTime.Slowdown.messages, at: Instant.zero)
        var tickedAt = Instant.zero
        /// The earliest time for which `advance` is scheduled.
        var wakeAt = Instant.distantFuture
    }

    /// While the time is not normal, each node takes a turn this often. That keeps its reports current.
    private static let tick = TimeSpan.milliseconds(100)
    /// The least time between two reports of the same mode and pace.
    private static let reportInterval = TimeSpan.milliseconds(20)

    private let state: NIOLockedValueBox<State>
    /// These spare the lock while the time is normal, and before it was first changed.
    private let isSlowed = Atomic(false)
    private let hasLag = Atomic(false)
    /// Delivers messages and reports, in order.
    private let queue = DispatchQueue(label: "slow motion")

    init(electionTimeout: TimeSpan) {
        state = NIOLockedValueBox(State(timeline: Timeline(electionTimeout: electionTimeout)))
    }

    /// - Parameter deliver: gives a message to its receiver.
    func connect(_ deliver: @escaping @Sendable (Message) -> Void) { state.withLockedValue { $0.deliver = deliver } }

    /// - Parameter listener: gets the time now and after each change, on one queue.
    package func observe(_ listener: @escaping @Sendable (ClusterTime) -> Void) {
        state.withLockedValue { $0.listener = listener }
        queue.async { listener(self.time) }
    }

    package var time: ClusterTime {
        state.withLockedValue {
            $0.timeline.report(at: SystemClock().now(), wallMicroseconds: SystemClock().wallMicroseconds())
        }
    }

    // MARK: Changes

    /// The clocks have the new speed when this returns. The report follows.
    package func set(_ mode: ClusterTime.Mode) {
        state.withLockedValue { state in
            if mode != .normal { hasLag.store(true, ordering: .sequentiallyConsistent) }
            state.timeline.set(mode, at: SystemClock().now())
            isSlowed.store(mode != .normal, ordering: .releasing)
        }
        queue.async { self.advance() }
    }

    /// Returns when the listener has the reports of all earlier changes.
    package func flushReports() async {
        await withCheckedContinuation { (done: CheckedContinuation<Void, Never>) in
            queue.async {
                self.advance(reportsAtOnce: true)
                done.resume()
            }
        }
    }

    /// - Returns: whether any message was lost.
    @discardableResult
    func drop(where isLost: (_ id: UInt64, Message) -> Bool) -> Bool {
        guard isOn, state.withLockedValue({ $0.timeline.drop(where: isLost) }) > 0 else { return false }
        queue.async { self.advance(reportsAtOnce: true) }
        return true
    }

    /// - Returns: false if the message is not on its way.
    package func drop(_ flight: UInt64) -> Bool { drop { id, _ in id == flight } }

    // MARK: For the nodes

    var isOn: Bool { isSlowed.load(ordering: .acquiring) }

    /// How far the nodes' clocks are behind the real one.
    package var lag: TimeSpan {
        guard hasLag.load(ordering: .sequentiallyConsistent) else { return .zero }
        return state.withLockedValue { state in
            let real = SystemClock().now()
            return real - state.timeline.now(real)
        }
    }

    /// Keeps the consensus messages among the events of a node's connections, and returns the other events.
    ///
    /// The news that a peer is gone is withheld. It would start the quick failover, whose attempts are shorter than the
    /// way of a message here. The transport repeats that news.
    func intercept(_ events: [ReplicaEvent]) -> [ReplicaEvent] {
        guard isOn else { return events }
        let rest = state.withLockedValue { state in
            guard state.timeline.mode != .normal else { return events }
            let real = SystemClock().now()
            return events.filter { event in
                if case .peerGone = event { return false }
                guard case .peer(let peer) = event, case .raft(let message) = peer.body else { return true }
                state.timeline.add(message, bytes: peer.payloadBytes, at: real)
                return false
            }
        }
        if rest.count < events.count { queue.async { self.advance() } }
        return rest
    }

    /// The clock of one node. `base` must run at the real speed.
    func clock(of node: MemberID, over base: any NodeClock) -> any NodeClock {
        SlowedClock(motion: self, node: node, base: base)
    }

    private struct SlowedClock: NodeClock {
        let motion: SlowMotion
        let node: MemberID
        let base: any NodeClock

        func now() -> Instant {
            let real = base.now()
            guard motion.hasLag.load(ordering: .sequentiallyConsistent) else { return real }
            // Under the lock, so that no reading precedes a change of the speed that it uses.
            return motion.state.withLockedValue { $0.timeline.now(base.now()) }
        }

        func wall() -> WallTime { base.wall() }
        func wallMicroseconds() -> Int64 { base.wallMicroseconds() }

        func realTime(for span: TimeSpan) -> TimeSpan {
            guard motion.isOn else { return span }
            return motion.state.withLockedValue { $0.timeline.realTime(for: span) } ?? max(span, .seconds(1))
        }

        func observe(_ changed: @escaping @Sendable () -> Void) {
            motion.state.withLockedValue { $0.clockObservers[node] = changed }
        }
    }

    // MARK: On the queue

    private func advance(reportsAtOnce: Bool = false) {
        let (arrived, report, clocks, deliver, listener) = state.withLockedValue { state in
            let real = SystemClock().now()
            let arrived = state.timeline.takeArrivals(at: real)
            let mode = state.timeline.mode
            // A short step begins and ends between two reports.
            let hasChanged = mode != state.reported.mode || state.timeline.slowdown != state.reported.slowdown
            let isUrgent = reportsAtOnce || hasChanged || mode == .held && !arrived.isEmpty
            var report: ClusterTime?
            if state.timeline.hasNews, isUrgent || real - state.reported.at >= Self.reportInterval {
                report = state.timeline.report(at: real, wallMicroseconds: SystemClock().wallMicroseconds())
                state.timeline.markReported()
                state.reported = (mode, state.timeline.slowdown, real)
            }
            let isTickDue = isUrgent || real - state.tickedAt >= Self.tick
            if isTickDue { state.tickedAt = real }
            scheduleAdvance(&state, at: real)
            return (arrived, report, isTickDue ? Array(state.clockObservers.values) : [], state.deliver, state.listener)
        }
        if let report { listener(report) }
        arrived.forEach(deliver)
        for changed in clocks { changed() }
    }

    private func scheduleAdvance(_ state: inout State, at real: Instant) {
        guard state.timeline.mode != .normal || state.timeline.hasNews else { return }
        let longest = state.timeline.hasNews ? Self.reportInterval : Self.tick
        let wait = min(state.timeline.wait(at: real) ?? longest, longest)
        let wakeAt = real + wait
        guard wakeAt < state.wakeAt else { return }
        state.wakeAt = wakeAt
        queue.asyncAfter(deadline: .now() + .nanoseconds(Int(wait.nanoseconds))) { [weak self] in
            guard let self else { return }
            // An earlier time may have replaced this one.
            let isCurrent = self.state.withLockedValue { state in
                guard state.wakeAt == wakeAt else { return false }
                state.wakeAt = .distantFuture
                return true
            }
            if isCurrent { advance() }
        }
    }
}
