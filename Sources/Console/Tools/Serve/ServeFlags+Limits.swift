import Base
import Server

extension ServeFlags {
    static let limits = ServeFlagGroup(title: "Limits for clients", flags: [
        ServeFlag("grpc-keepalive-min-time", to: \.clientBounds.keepAlive.minPingInterval, "Least time between pings of a client with calls; who pings more often is cut off "
            + "(too_many_pings). Not watched over TLS. 0 for 5m."),
        ServeFlag("grpc-keepalive-interval", .time, "2h", "Idle time after which a client is pinged; 0 for never."),
        ServeFlag("grpc-keepalive-timeout", to: \.clientBounds.keepAlive.timeout, "Time to answer the ping before the connection is closed. 0 for no pings."),
        ServeFlag("max-concurrent-streams", .number(0...Int(UInt32.max)), "4294967295", "Calls that a client may have open on a connection; never more than 16384, which "
            + "bounds their memory. 0 for that."),
    ])
}

extension ClientBounds {
    mutating func take(_ settings: ServeSettings) {
        // As gRPC's server, which etcd leaves this to.
        let interval = settings.time("grpc-keepalive-interval")
        keepAlive.interval = interval > .zero ? max(interval, KeepAliveOptions.leastInterval) : interval
        // What is told to clients is at most what their memory allows.
        let streams = UInt32(settings.number("max-concurrent-streams"))
        maxConcurrentStreams = min(streams == 0 ? .max : streams, ClientBounds.mostConcurrentStreams)
    }
}
