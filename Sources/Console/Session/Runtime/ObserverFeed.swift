import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import Synchronization

/// Follows the consensus reports of our own nodes, with one stream for each member, which is opened again after it breaks. Events are passed on at once, and
/// states together, at most twenty times a second.
final class ObserverFeed: Sendable {
    private struct Pending {
        var samples: [NodeSample] = []
        var isFlushDue = false
    }

    /// The pause after a broken stream, which doubles. A restarted node is followed again soon, and a dead one costs very little.
    private static let shortestWaitMilliseconds: Int64 = 50
    private static let longestWaitMilliseconds: Int64 = 500
    private static let sampleIntervalMilliseconds: Int64 = 50

    private let client: EtcdClient
    private let mailbox: Mailbox
    private let observer: LiveObserver
    private let tasks: TaskTree
    private let pending = Mutex(Pending())
    /// nil: no screen shows frames.
    private let frames: FrameFeed?

    init(client: EtcdClient, observer: LiveObserver, mailbox: Mailbox, wantsFrames: Bool, in tasks: TaskTree) {
        frames = wantsFrames ? FrameFeed(client: client, mailbox: mailbox, in: tasks) : nil
        self.observer = observer
        self.tasks = tasks
        self.client = client
        self.mailbox = mailbox
    }

    /// Follows one member until it has no endpoint, reports that it does not support this, or the task is cancelled.
    func follow(_ member: MemberID) async {
        var position: ObserverPosition?
        var wait = ObserverFeed.shortestWaitMilliseconds
        while !Task.isCancelled, let endpoint = observer.read({ $0.endpoint(of: member) }) {
            var clock = ClockCorrection()
            var isOpen = false
            // The stream of frames lives as long as this one.
            var follower: ChildTask<Void>?
            defer { follower?.cancel() }
            do {
                for try await update in client.observe(endpoint, after: position) {
                    // Another member uses this address now. It has its own stream.
                    guard update.member == member else { break }
                    position = update.position
                    if !isOpen {
                        isOpen = true
                        wait = ObserverFeed.shortestWaitMilliseconds
                        observer.send(.report(.streamOpened(member)))
                        follower = frames.map { feed in tasks.start { await feed.follow(member, at: endpoint) } }
                    }
                    take(update, &clock)
                }
            } catch {
                guard !Task.isCancelled else { return }
                flush()
                let isUnsupported = (error as? EtcdError)?.isUnimplemented == true
                observer.send(.report(.streamEnded(member, isUnsupported: isUnsupported)))
                if isUnsupported { return }
            }
            try? await Clock.sleep(for: .milliseconds(wait))
            wait = min(wait * 2, ObserverFeed.longestWaitMilliseconds)
        }
    }

    private func take(_ update: MemberObservation, _ clock: inout ClockCorrection) {
        let node = update.member
        var correction: Int64 = 0
        if let time = update.state?.time ?? update.events.last?.time { correction = clock.correction(of: time, receivedMicroseconds: Clock.nowMicroseconds()) }
        var events = update.events.map { RaftEvent($0, node: node, correction: correction) }
        if update.missed > 0 {
            let at = events.first?.atMicroseconds ?? Clock.nowMicroseconds()
            let term = events.first?.term ?? update.state?.term ?? 0
            events.insert(RaftEvent(node: node, atMicroseconds: at, term: term, kind: nil, missed: update.missed), at: 0)
        }
        if !events.isEmpty {
            // Send earlier states first.
            flush()
            mailbox.post(.raft(events))
            observer.send(.report(.raft(events)))
        }
        if let state = update.state {
            hold(NodeSample(state, node: node, correction: correction))
            frames?.correct(node, by: correction)
            let offset = clock.offset(correctedBy: correction)
            if exchange(&clock.reported, with: offset) != offset { observer.send(.report(.clock(node, offset))) }
        }
    }

    // MARK: Batches of states

    private func hold(_ sample: NodeSample) {
        let mustWait = pending.withLock { pending in
            if let place = pending.samples.firstIndex(where: { $0.node == sample.node }) {
                var sample = sample
                sample.addLatencies(of: pending.samples[place])
                pending.samples[place] = sample
            } else {
                pending.samples.append(sample)
            }
            defer { pending.isFlushDue = true }
            return !pending.isFlushDue
        }
        guard mustWait else { return }
        tasks.add {
            let pause = Duration.milliseconds(ObserverFeed.sampleIntervalMilliseconds)
            guard (try? await Clock.sleep(for: pause)) != nil else { return }
            self.pending.withLock { $0.isFlushDue = false }
            self.flush()
        }
    }

    private func flush() {
        let samples = pending.withLock { exchange(&$0.samples, with: []) }
        guard !samples.isEmpty else { return }
        mailbox.post(.samples(samples))
        observer.send(.report(.samples(samples)))
    }
}

/// Corrects the times of a member whose wall clock is wrong by more than 100 ms. A smaller error is better than the inaccuracy of the arrival time.
struct ClockCorrection {
    private static let toleranceMicroseconds: Int64 = 100_000
    /// The delay that an update may have while few of them are known, since this process may have been busy.
    private static let latenessMicroseconds: Int64 = 1_000_000
    private static let spanMicroseconds: Int64 = 3_000_000

    /// Arrival times minus the member's monotonic clock, for the last seconds. The smallest difference has the least delay.
    private var offsets: [(at: Int64, offset: Int64)] = []
    /// The member's wall clock minus its monotonic clock, in the last update. It changes when a clock jumps.
    private var wallOffset: Int64 = 0
    /// The offset that the observer has.
    var reported: ClockOffset?

    /// The clock offset that belongs to a correction. Rounded, so that it changes rarely.
    func offset(correctedBy correction: Int64) -> ClockOffset {
        let tolerance = ClockCorrection.toleranceMicroseconds / 1_000
        return ClockOffset(milliseconds: -correction / 1_000 / tolerance * tolerance, toleranceMilliseconds: tolerance)
    }

    /// The microseconds to add to the wall times of an update that was sent at `time`.
    mutating func correction(of time: ObservedTime, receivedMicroseconds received: Int64) -> Int64 {
        let monotonic = time.monotonicNanoseconds / 1_000
        let wall = time.wallMicroseconds.clamped(to: Bounds.microseconds)
        // After a pause of this process, all waiting updates are late. Only the earlier offsets show that.
        if let last = offsets.last, received - last.at > ClockCorrection.latenessMicroseconds,
            abs(wall - monotonic - wallOffset) <= ClockCorrection.toleranceMicroseconds
        {
            let pause = received - last.at - ClockCorrection.latenessMicroseconds
            offsets = offsets.map { ($0.at + pause, $0.offset) }
        }
        wallOffset = wall - monotonic
        offsets.removeAll { received - $0.at > ClockCorrection.spanMicroseconds }
        offsets.append((received, received - monotonic))
        let difference = received - wall
        guard abs(difference) > ClockCorrection.toleranceMicroseconds else { return 0 }
        if offsets.count < 3, difference > 0, difference < ClockCorrection.latenessMicroseconds { return 0 }
        // Either the update is late, or the clock is wrong. The monotonic clock distinguishes the two.
        let error = monotonic + offsets.lazy.map(\.offset).min()! - wall
        return abs(error) > ClockCorrection.toleranceMicroseconds ? error : 0
    }
}

// MARK: From the client's types to the UI's

extension RaftEvent {
    init(_ event: ObservedEvent, node: MemberID, correction: Int64) {
        self = RaftEvent(
            node: node, atMicroseconds: event.time.wallMicroseconds.clamped(to: Bounds.microseconds) + correction, term: event.term, kind: event.kind).bounded
    }
}

extension NodeSample {
    /// Adds the latencies of an earlier sample that this one replaces.
    fileprivate mutating func addLatencies(of earlier: NodeSample) {
        stages = Self.sum(earlier.stages, stages)
        if let old = earlier.ways { ways = (old + (ways ?? [])).suffix(ObservedWay.limit) }
        if let old = earlier.reading, reading?.add(old) == nil { reading = old }
    }

    /// Adds the histograms of the same stages.
    static func sum(_ earlier: [StageLatency], _ later: [StageLatency]) -> [StageLatency] {
        guard !earlier.isEmpty else { return later }
        var sum = earlier
        for latency in later {
            if let place = sum.firstIndex(where: { $0.stage == latency.stage }) { sum[place].histogram.add(latency.histogram) } else { sum.append(latency) }
        }
        return sum
    }
}
