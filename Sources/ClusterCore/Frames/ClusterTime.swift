import Base

/// The time of an embedded playground's nodes, and the messages that slow motion keeps on their way.
public struct ClusterTime: Hashable, Sendable {
    public enum Mode: UInt8, Hashable, Sendable {
        case normal
        /// One second of the nodes takes `slowdown` seconds.
        case slow
        /// The nodes' clocks stand still, and no message arrives.
        case held
        /// The clocks run at normal speed until the next message arrives. Then the mode is `held` again.
        case stepping
    }

    /// The real seconds that one second of the nodes takes in slow motion. It follows the messages on their way.
    public enum Slowdown {
        /// Only timers run.
        public static let timers: Int64 = 2
        public static let messages: Int64 = 10
        /// A request for a vote, or its response, travels for 1.4 s.
        public static let votes: Int64 = 700
    }

    /// A message between its sender and its receiver.
    public struct Flight: Hashable, Sendable {
        public var id: UInt64
        public var message: FrameMessage
        /// The nodes' time until it arrives, at most `travelMicroseconds(of:)`.
        public var leftMicroseconds: Int64

        public init(id: UInt64, message: FrameMessage, leftMicroseconds: Int64) {
            self.id = id
            self.message = message
            self.leftMicroseconds = leftMicroseconds
        }
    }

    /// The nodes' time that a message travels unless the mode is `normal`: half a heartbeat interval by default.
    /// The messages of an election are as quick as in a real network. Otherwise a second timer would often run out
    /// while they travel, and split the vote.
    public static func travelMicroseconds(of message: FrameMessage) -> Int64 {
        message.concernsElection ? 2_000 : 50_000
    }

    public static let maxFlights = 64

    public var mode: Mode
    /// The present pace of the mode `slow`: one of `Slowdown`.
    public var slowdown: Int64 = Slowdown.messages
    /// Wall clock, microseconds since 1970.
    public var atMicroseconds: Int64
    /// The first messages, in the order of their arrival.
    public var flights: [Flight] = []
    /// The number of further messages.
    public var omittedFlights = 0
    /// The messages that were lost on their way since the previous report: by a command, a cut or a dead receiver.
    public var dropped: [FrameMessage] = []

    public init(mode: Mode = .normal, atMicroseconds: Int64 = 0) {
        self.mode = mode
        self.atMicroseconds = atMicroseconds
    }

    /// The nodes' microseconds that pass in so many real ones.
    public func nodeMicroseconds(in real: Int64) -> Int64 {
        switch mode {
        case .normal, .stepping: real
        case .slow: real / slowdown
        case .held: 0
        }
    }
}

/// A change of an embedded playground's time.
public enum TimeCommand: Hashable, Sendable {
    /// Normal speed. The messages on their way arrive at once.
    case normal
    case slow
    case hold
    /// Holds the time, after it has run until one message has arrived or has been sent.
    case step
    /// Loses the message with this `Flight.id`.
    case drop(UInt64)
    /// Lets the election timer of this node run out now.
    case fireTimer(MemberID)
}
