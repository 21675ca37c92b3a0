import Base
import NIOCore
import Synchronization

/// The clock of a client's time limits, retries and lease renewals. It is the real one, except for the sample shop,
/// which follows the slow motion of a playground. It never goes back.
package struct ClientClock: Sendable {
    /// A reading of a slower clock, and its speed from then on. It is valid in all processes of the machine.
    package struct Pace: Equatable, Sendable {
        /// A smaller difference between two clocks is the error of their readings.
        private static let toleranceNanoseconds: Int64 = 1_000_000

        private let realNanoseconds: Int64
        private let ownNanoseconds: Int64
        private let slowdown: Int64

        /// - Parameters:
        ///   - lag: how far the clock is behind the real one now.
        ///   - slowdown: real seconds per second of the clock. 0: it is held.
        package init(lag: TimeSpan = .zero, slowdown: Int64 = 1) {
            realNanoseconds = Int64(NIODeadline.now().uptimeNanoseconds)
            ownNanoseconds = realNanoseconds - lag.nanoseconds
            self.slowdown = slowdown
        }

        /// nil: the text is not the `line` of a pace.
        package init?(line: String) {
            let numbers: [Int64] = line.split(separator: " ").compactMap { Int64($0) }
            guard numbers.count == 3, numbers.allSatisfy({ (0..<1 << 61).contains($0) }) else { return nil }
            (realNanoseconds, ownNanoseconds, slowdown) = (numbers[0], numbers[1], numbers[2])
        }

        package var line: String { "\(realNanoseconds) \(ownNanoseconds) \(slowdown)" }

        /// Whether a clock that follows `earlier` follows this pace too.
        package func continues(_ earlier: Pace) -> Bool {
            slowdown == earlier.slowdown
                && abs(earlier.nanoseconds(at: realNanoseconds) - ownNanoseconds) < Self.toleranceNanoseconds
        }

        fileprivate func nanoseconds(at real: Int64) -> Int64 {
            ownNanoseconds + (slowdown == 0 ? 0 : (real - realNanoseconds) / slowdown)
        }
    }

    private struct State {
        var pace: Pace = Pace()
        /// A pace arrives late, so the clock may have passed it. The clock then stays ahead by this much.
        var leadNanoseconds: Int64 = 0
        var latestNanoseconds: Int64 = 0

        mutating func read() -> NIODeadline {
            let own: Int64 = pace.nanoseconds(at: Int64(NIODeadline.now().uptimeNanoseconds))
            leadNanoseconds = max(leadNanoseconds, latestNanoseconds - own)
            latestNanoseconds = own + leadNanoseconds
            return .uptimeNanoseconds(UInt64(latestNanoseconds))
        }
    }

    private final class Shared: Sendable {
        let state: Mutex<State> = Mutex(State())
    }

    /// A timer of a slow clock checks the time again after at least this much real time.
    private static let shortestRecheck: TimeAmount = .milliseconds(20)

    package static let real: ClientClock = ClientClock(shared: nil)

    private let shared: Shared?

    /// Runs at the real speed until `follow` is called on it or on a copy.
    package static func adjustable() -> ClientClock { ClientClock(shared: Shared()) }

    /// The real clock ignores the call.
    package func follow(_ pace: Pace) { shared?.state.withLock { $0.pace = pace } }

    var isReal: Bool { shared == nil }

    func now() -> NIODeadline { shared?.state.withLock { $0.read() } ?? .now() }

    /// Only differences have a meaning.
    package var uptime: Duration { .nanoseconds(now().uptimeNanoseconds) }

    // The clock is never faster than the real one. So a timer waits for the rest of its time in real time, and then
    // checks again. A change of the pace does not have to wake it.

    /// - Throws: `CancellationError`.
    package func sleep(for span: Duration) async throws {
        let end: Duration = uptime + span
        try await Task.sleep(for: max(span, .zero))
        while case let rest = end - uptime, rest > .zero {
            try await Task.sleep(for: max(rest, .nanoseconds(Self.shortestRecheck.nanoseconds)))
        }
    }

    @discardableResult
    func schedule(in span: TimeAmount, on loop: any EventLoop, _ task: @escaping @Sendable () -> Void)
        -> Scheduled<Void>
    {
        schedule(at: now() + span, on: loop, task)
    }

    /// Call this, and cancel the result, on `loop`.
    func schedule(at deadline: NIODeadline, on loop: any EventLoop, _ task: @escaping @Sendable () -> Void)
        -> Scheduled<Void>
    {
        guard !isReal else { return loop.scheduleTask(deadline: deadline, task) }
        let timer: Timer = Timer(clock: self, deadline: deadline, loop: loop, task: task)
        timer.wait(atLeast: .zero)
        return Scheduled(promise: timer.promise) { timer.cancel() }
    }

    /// Sendable because it is confined to its loop.
    private final class Timer: @unchecked Sendable {
        let promise: EventLoopPromise<Void>
        private let clock: ClientClock
        private let deadline: NIODeadline
        private let loop: any EventLoop
        /// nil: it has run, or is cancelled.
        private var task: (() -> Void)?
        private var check: Scheduled<Void>?

        init(clock: ClientClock, deadline: NIODeadline, loop: any EventLoop, task: @escaping () -> Void) {
            (self.clock, self.deadline, self.loop, self.task) = (clock, deadline, loop, task)
            promise = loop.makePromise()
        }

        func wait(atLeast shortest: TimeAmount) {
            check = loop.scheduleTask(in: max(deadline - clock.now(), shortest)) { [self] in
                guard task != nil else { return }
                guard clock.now() >= deadline else { return wait(atLeast: ClientClock.shortestRecheck) }
                check = nil
                task.take()?()
                promise.succeed()
            }
        }

        func cancel() {
            task = nil
            check.take()?.cancel()
            promise.fail(EventLoopError.cancelled)
        }
    }
}
