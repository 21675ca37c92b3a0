import Base
import DequeModule
import QuarterdeckFrames
import Raft

/// The time that the nodes of a playground share, and the messages that wait for it. A value without a clock: each call
/// gets the real time.
///
/// The nodes' time never goes back. Messages arrive in the order in which they came. Slow motion is quick while only
/// timers run, slower while messages travel, and slowest while those of an election do.
struct Timeline {
    private struct Flight {
        var id: UInt64
        var message: Message
        var bytes: Int
        var due: Instant
    }

    /// The end of a step: the arrival of a message, or else the first message that is sent before `limit`.
    private struct Step {
        var flight: UInt64?
        var limit: Instant
    }

    /// Further messages are lost, as on a full link. Consensus keeps far fewer on the way.
    static let maxFlights = 4_096
    static let maxBytes = 128 << 20
    /// A step without any message ends after this time, which is longer than the default timers.
    static let longestStep = TimeSpan.seconds(3)

    /// The real time for which the pace stays slow after an arrival. The receiver's response is sent within it.
    static let responseTime: TimeSpan = .milliseconds(150)

    private let longestTravel: TimeSpan
    private(set) var mode = ClusterTime.Mode.normal
    private(set) var slowdown: Int64 = ClusterTime.Slowdown.messages
    /// The real time before which the pace does not rise.
    private var slowUntil: Instant = .zero
    /// The real time at which the mode or the pace began, and the nodes' time then.
    private var anchor = (real: Instant.zero, nodes: Instant.zero)
    private var step: Step?
    private var flights = Deque<Flight>()
    private var bytes = 0
    private var lastID: UInt64 = 0
    private var dropped: [FrameMessage] = []
    /// The next report differs from the last one.
    private(set) var hasNews = false

    /// With a short election timeout, messages travel faster: an election needs four ways within one timeout.
    init(electionTimeout: TimeSpan = .seconds(1)) {
        longestTravel = electionTimeout / 20
    }

    // MARK: The clock

    func now(_ real: Instant) -> Instant {
        let passed = real - anchor.real
        return switch mode {
        case .normal: anchor.nodes + passed
        case .slow: anchor.nodes + passed / slowdown
        case .held: anchor.nodes
        case .stepping: min(anchor.nodes + passed, step?.limit ?? .distantFuture)
        }
    }

    /// The real time in which the nodes' clock advances by `span`. nil: it is held.
    func realTime(for span: TimeSpan) -> TimeSpan? {
        switch mode {
        case .normal, .stepping: span
        case .slow: TimeSpan(clampingNanoseconds: Double(span.nanoseconds) * Double(slowdown))
        case .held: nil
        }
    }

    /// `.stepping` begins a step. Heartbeats end a step only if no other message is on its way.
    mutating func set(_ new: ClusterTime.Mode, at real: Instant) {
        guard new != mode else { return }
        anchor = (real, now(real))
        (mode, step, hasNews) = (new, nil, true)
        if new == .slow {
            // The next heartbeat is sent within a second.
            (slowdown, slowUntil) = (max(wantedSlowdown, ClusterTime.Slowdown.messages), real + .seconds(1))
        }
        guard new == .stepping else { return }
        let next = flights.first { !$0.message.isHeartbeat } ?? flights.first
        step = Step(flight: next?.id, limit: max(anchor.nodes, next?.due ?? anchor.nodes + Self.longestStep))
    }

    private var wantedSlowdown: Int64 {
        if flights.contains(where: \.message.concernsElection) { return ClusterTime.Slowdown.votes }
        return flights.isEmpty ? ClusterTime.Slowdown.timers : ClusterTime.Slowdown.messages
    }

    private mutating func adjustPace(at real: Instant) {
        guard mode == .slow, case let wanted = wantedSlowdown, wanted != slowdown else { return }
        guard wanted > slowdown || real >= slowUntil else { return }
        anchor = (real, now(real))
        (slowdown, hasNews) = (wanted, true)
    }

    // MARK: Messages

    /// The mode must not be `normal`.
    mutating func add(_ message: Message, bytes size: Int, at real: Instant) {
        hasNews = true
        guard flights.count < Self.maxFlights, bytes + size <= Self.maxBytes else { return noteLoss(of: message) }
        lastID += 1
        bytes += size
        let now = now(real)
        let travel: TimeSpan = .microseconds(ClusterTime.travelMicroseconds(of: FrameMessage(message)))
        let due: Instant = now + min(travel, longestTravel)
        // A quick message must not wait for the slow ones before it.
        let firstLater: Int = flights.lastIndex { $0.due <= due }.map { $0 + 1 } ?? 0
        for place in firstLater..<flights.count { flights[place].due = due }
        flights.append(Flight(id: lastID, message: message, bytes: size, due: due))
        adjustPace(at: real)
        if mode == .stepping, step?.flight == nil { step?.limit = now }
    }

    /// Removes the messages that have arrived, and ends a step that is complete.
    mutating func takeArrivals(at real: Instant) -> [Message] {
        let now = now(real)
        var arrived: [Message] = []
        while let first = flights.first, hasArrived(first, at: now) {
            arrived.append(flights.removeFirst().message)
            bytes -= first.bytes
            hasNews = true
        }
        if let step, now >= step.limit { set(.held, at: real) }
        // Other traffic must not keep the pace of the votes.
        let keepsPace: Bool = slowdown < ClusterTime.Slowdown.votes || arrived.contains(where: \.concernsElection)
        if !arrived.isEmpty, keepsPace { slowUntil = real + Self.responseTime }
        adjustPace(at: real)
        return arrived
    }

    private func hasArrived(_ flight: Flight, at now: Instant) -> Bool {
        switch mode {
        case .normal: true
        case .slow: flight.due <= now
        case .held: false
        case .stepping: flight.due <= now && flight.id <= step?.flight ?? 0
        }
    }

    /// The real time until `takeArrivals` has something to do. nil: not without a change.
    func wait(at real: Instant) -> TimeSpan? {
        if mode == .normal { return flights.isEmpty ? nil : .zero }
        let due = flights.first.flatMap { hasArrived($0, at: .distantFuture) ? $0.due : nil }
        let next = [due, step?.limit].compactMap(\.self).min().flatMap { realTime(for: max(.zero, $0 - now(real))) }
        let rise: TimeSpan? = mode == .slow && wantedSlowdown < slowdown ? max(.zero, slowUntil - real) : nil
        return [next, rise].compactMap(\.self).min()
    }

    /// - Returns: the number of lost messages.
    @discardableResult
    mutating func drop(where isLost: (_ id: UInt64, Message) -> Bool) -> Int {
        let lost = flights.filter { isLost($0.id, $0.message) }
        guard !lost.isEmpty else { return 0 }
        flights.removeAll { isLost($0.id, $0.message) }
        for flight in lost {
            bytes -= flight.bytes
            noteLoss(of: flight.message)
        }
        hasNews = true
        return lost.count
    }

    private mutating func noteLoss(of message: Message) {
        if dropped.count < ClusterTime.maxFlights { dropped.append(FrameMessage(message)) }
    }

    // MARK: Reports

    func report(at real: Instant, wallMicroseconds: Int64) -> ClusterTime {
        let now = now(real)
        var time = ClusterTime(mode: mode, atMicroseconds: wallMicroseconds)
        time.slowdown = slowdown
        time.flights = flights.prefix(ClusterTime.maxFlights).map {
            .init(id: $0.id, message: FrameMessage($0.message), leftMicroseconds: max(0, ($0.due - now).microseconds))
        }
        time.omittedFlights = flights.count - time.flights.count
        time.dropped = dropped
        return time
    }

    mutating func markReported() { (dropped, hasNews) = ([], false) }
}

extension Message {
    fileprivate var isHeartbeat: Bool {
        switch body {
        case .heartbeat, .heartbeatReply: true
        default: false
        }
    }
}
