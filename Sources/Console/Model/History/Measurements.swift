/// The recorder's own measurements since its last such line.
public struct Measurements: Hashable, Codable, Sendable {
    /// The number of linearizable reads that a member answered in less than `TimedRead.slowMilliseconds`.
    public struct QuickReads: Hashable, Codable, Sendable {
        public var node: MemberID
        public var count: Int
    }

    // Lines leave out the lists that are empty.
    public var quickReads: [QuickReads]?
    public var slowReads: [TimedRead]?
    public var echoes: [Echo]?
    public var stalls: [ClientStall]?
    public var loads: [CallerLoad]?
    public var gaps: [RecorderGap]?
    /// nil before format 4, and in the lines between two periods.
    package var facts: Facts?

    package init(
        slowReads: [TimedRead]? = nil, echoes: [Echo]? = nil, stalls: [ClientStall]? = nil,
        loads: [CallerLoad]? = nil, gaps: [RecorderGap]? = nil
    ) {
        self.slowReads = slowReads
        self.echoes = echoes
        self.stalls = stalls
        self.loads = loads
        self.gaps = gaps
    }

    package init(quickReadThrough node: MemberID) { quickReads = [QuickReads(node: node, count: 1)] }

    /// Whether it has more than the counts of quick reads.
    package var hasNews: Bool { slowReads != nil || echoes != nil || stalls != nil || loads != nil || gaps != nil }

    package mutating func add(_ other: Measurements) {
        func join<Item>(_ list: KeyPath<Measurements, [Item]?>) -> [Item]? {
            let all = (self[keyPath: list] ?? []) + (other[keyPath: list] ?? [])
            return all.isEmpty ? nil : all
        }
        var sum = Measurements(
            slowReads: join(\.slowReads), echoes: join(\.echoes), stalls: join(\.stalls), loads: join(\.loads),
            gaps: join(\.gaps))
        sum.quickReads = join(\.quickReads).map { rows in
            let counts = Dictionary(rows.map { ($0.node, $0.count) }, uniquingKeysWith: +)
            return counts.sorted { $0.key < $1.key }.map { QuickReads(node: $0.key, count: $0.value) }
        }
        sum.facts = other.facts ?? facts
        self = sum
    }

    package var bounded: Measurements {
        var result = Measurements(
            slowReads: slowReads?.map(\.bounded), echoes: echoes?.map(\.bounded), stalls: stalls?.map(\.bounded),
            loads: loads?.map(\.bounded), gaps: gaps?.map(\.bounded))
        result.facts = facts?.bounded
        result.quickReads = quickReads?.map { QuickReads(node: $0.node, count: $0.count.clamped(to: Bounds.count)) }
        return result
    }
}

/// A linearizable read of the recorder that was slow, or that the member could not serve.
public struct TimedRead: Hashable, Codable, Sendable {
    package static let slowMilliseconds: Int64 = 100
    /// The time limit of reads and echoes.
    package static let limitMilliseconds: Int64 = 2_000

    public var node: MemberID
    public var at: Moment
    public var milliseconds: Int64
    /// False: it failed, or its time limit passed.
    public var isAnswered: Bool

    package init(node: MemberID, at: Moment, milliseconds: Int64, isAnswered: Bool) {
        self.node = node
        self.at = at
        self.milliseconds = milliseconds
        self.isAnswered = isAnswered
    }

    package var span: ClosedRange<Moment> { at...at.later(by: .milliseconds(milliseconds)) }

    fileprivate var bounded: TimedRead {
        TimedRead(node: node, at: at.bounded, milliseconds: milliseconds.boundedCount, isAnswered: isAnswered)
    }
}

/// A request for a missing page on a new connection. It needs neither the disk nor another member. The kernel accepts
/// the connection and the process answers, so the two times separate the network from the process.
public struct Echo: Hashable, Codable, Sendable {
    public enum Outcome: String, Hashable, Codable, Sendable {
        case answered
        /// The connection was accepted, and the time limit passed.
        case unanswered
        case unconnected
    }

    /// TCP repeats a lost request for a connection after a second.
    package static let lossMilliseconds: Int64 = 900

    public var node: MemberID
    public var at: Moment
    public var outcome: Outcome
    /// nil: there was no connection, or a tunnel accepted it.
    public var connectMilliseconds: Int64?
    /// From the start to the outcome.
    public var milliseconds: Int64

    package init(node: MemberID, at: Moment, _ outcome: Outcome, connectMilliseconds: Int64?, milliseconds: Int64) {
        self.node = node
        self.at = at
        self.outcome = outcome
        self.connectMilliseconds = connectMilliseconds
        self.milliseconds = milliseconds
    }

    package var span: ClosedRange<Moment> { at...at.later(by: .milliseconds(milliseconds)) }

    /// Whether packets were lost on the way. A refusal comes at once.
    package var isLost: Bool {
        (outcome == .unconnected ? milliseconds : connectMilliseconds ?? 0) >= Echo.lossMilliseconds
    }

    fileprivate var bounded: Echo {
        Echo(
            node: node, at: at.bounded, outcome, connectMilliseconds: connectMilliseconds?.boundedCount,
            milliseconds: milliseconds.boundedCount)
    }
}

/// A time in which a call of a client waited, from a member's ledger of clients.
public struct ClientStall: Hashable, Codable, Sendable {
    public var node: MemberID
    public var from: Moment
    public var until: Moment

    package init(node: MemberID, from: Moment, until: Moment) {
        self.node = node
        self.from = from
        self.until = until
    }

    fileprivate var bounded: ClientStall {
        ClientStall(node: node, from: from.bounded, until: max(from, until).bounded)
    }
}

/// A time that the recorder did not observe.
public struct RecorderGap: Hashable, Codable, Sendable {
    public enum Reason: String, Hashable, Codable, Sendable {
        case notRunning, paused
        /// Its disk did not take the lines in time.
        case overflow
    }

    public var reason: Reason
    public var from: Moment
    public var until: Moment

    package init(_ reason: Reason, from: Moment, until: Moment) {
        self.reason = reason
        self.from = from
        self.until = until
    }

    fileprivate var bounded: RecorderGap { RecorderGap(reason, from: from.bounded, until: max(from, until).bounded) }
}

extension Int64 {
    package var boundedCount: Int64 { clamped(to: 0...Int64(Bounds.count.upperBound)) }
}
