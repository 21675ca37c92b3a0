import Base

/// The limits of a node's client side, each with the reason for its default.
public struct ClientBounds: Sendable {
    /// Connections of one listener. A further one is closed at once, with a line in the log. By default the memory
    /// budget sets the limit, which is at least 10,000. `DescriptorLimit` may allow fewer.
    public var maxConnections = ClientBounds.automaticConnections
    static let automaticConnections = Int(Int32.max)
    /// Calls that one connection may have open: HTTP/2 refuses more, so it also bounds outstanding requests. Real clients
    /// stay below 1,000; a call costs about 500 bytes.
    public var maxConcurrentStreams: UInt32 = ClientBounds.mostConcurrentStreams
    public static let mostConcurrentStreams: UInt32 = 16_384
    /// The share of one connection in the memory for unsent answers, at most. It is less when others hold much. Long
    /// answers are made as far as it goes, and then as the client reads.
    public var maxBufferedResponseBytes = 64 << 20
    /// That memory for all connections of the node, unless its memory budget allows less.
    public var maxTotalResponseBytes = 512 << 20
    /// Time after which a Snapshot call is refused, if the node still has no room for another copy of its store.
    public var maxWaitForRoom: TimeSpan = .seconds(60)
    /// Incomplete requests without a grant of their window, per connection. Flow control keeps a client far below it,
    /// so one that goes beyond is cut off.
    public var maxPartialRequestBytes = 64 << 20
    /// The large requests of all connections that have their window, unless the memory budget allows less.
    public var maxTotalPartialRequestBytes = 512 << 20
    /// Time in which a request must arrive once it has begun. A stream may also stand still for this long while half of
    /// the memory that it uses is taken. Coarse.
    public var stuckTimeout: TimeSpan = .seconds(300)
    /// A stream that moves no byte for this long is reset, if others wait for its memory.
    public var stalledTimeout: TimeSpan = .seconds(5)
    /// Time that a connection has to take the rest when it is closed.
    public var farewellTimeout: TimeSpan = .seconds(30)
    public var keepAlive = KeepAliveOptions()
    /// Bytes added to `maxRequestBytes` for the largest gRPC message accepted. (etcd)
    public var requestOverheadBytes = 512 << 10
    /// The largest answer: grpc-go's limit for sending.
    public var maxResponseBytes = Int(Int32.max)
    /// Renewals of one keep-alive stream that are with the member at once.
    public var maxRunningKeepAlives = 1_024
    /// Renewals of one keep-alive stream that wait for their turn. Above it, the stream gets no window.
    public var maxWaitingKeepAlives = 4_096
    /// Events of a member that wait for one observer; older ones are dropped then, and counted. Some tens of elections.
    public var maxWaitingObserverEvents = 1_024
    /// Bytes of an Observe stream that HTTP/2 has not taken; above it events wait, and states replace each other.
    public var maxBufferedObserverBytes = 64 << 10
    /// Bytes of a RangeStream that HTTP/2 has not taken, above which its next part waits.
    public var maxBufferedRangeStreamBytes = 512 << 10
    /// Bytes of a snapshot's stream that HTTP/2 has not taken; the next piece is read when half of it has left.
    public var maxBufferedSnapshotBytes = 1 << 20
    /// Bytes gathered for one write to the socket.
    public var writeChunkBytes = 256 << 10
    /// Time in which a new connection must show which protocol it speaks, with HTTP/2 up to the client's settings.
    public var sniffTimeout: TimeSpan = .seconds(10)
    /// Time in which an HTTP/1.1 connection must bring its next request. (etcd's ReadHeaderTimeout)
    public var httpIdleTimeout: TimeSpan = .seconds(300)
    /// Requests to HTTP endpoints that one HTTP/2 connection may have open: one more is refused, and may be tried again. A call of the gateway costs
    /// some 50 KiB; Go's servers have the same number.
    public var maxHTTPStreams = 250
    /// Head of an HTTP/1.1 request, in bytes.
    public var maxHTTPHeadBytes = 64 << 10
    /// Body of a request to an HTTP endpoint that does not read it, in bytes.
    public var maxHTTPBodyBytes = 64 << 10

    public init() {}
}
