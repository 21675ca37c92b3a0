import NIOCore
import NIOPosix
import QuarterdeckTLS

extension ClientConfiguration {
    /// Connects to the first address of `endpoint` that answers.
    ///
    /// A name may have several addresses, and NIO makes a channel for each of them. A handler or promise that these channels share takes the refusal of one
    /// address for the end of the connection. So `initialize` runs once, for the channel that has connected, and before it becomes active.
    /// - Parameters:
    ///   - tls: nil: without TLS.
    ///   - initialize: adds the handlers behind TLS.
    package func connect(
        to endpoint: Endpoint, tls: TLSContext?, on loop: any EventLoop, timeout: TimeAmount,
        _ initialize: @escaping @Sendable (ChannelPipeline.SynchronousOperations) throws -> Void
    ) -> EventLoopFuture<any Channel> {
        // On the loop: elsewhere the channel may become active before its handlers are added, which then never send anything.
        guard loop.inEventLoop else { return loop.flatSubmit { connect(to: endpoint, tls: tls, on: loop, timeout: timeout, initialize) } }
        let host = endpoint.tlsHost(override: self.tls(for: endpoint)?.serverName)
        @Sendable func open(_ address: Endpoint.Address) -> EventLoopFuture<any Channel> {
            let bootstrap = ClientBootstrap(group: loop).connectTimeout(timeout).resolver(resolver)
            return switch address {
            case .tcp(let host, let port): bootstrap.connect(host: host, port: port)
            case .unix(let path): bootstrap.connect(unixDomainSocketPath: path)
            }
        }
        let connected: EventLoopFuture<any Channel>
        if let route {
            connected = route.entrance(to: endpoint.address, on: loop).flatMap { open($0) }
        } else if let containerHost, case .tcp(let name, let port) = endpoint.address {
            connected = containerHost.connect(to: name, port: port) { open(.tcp(host: $0, port: port)) }
        } else {
            connected = open(endpoint.address)
        }
        return connected.flatMapThrowing { channel in
            do {
                let pipeline = channel.pipeline.syncOperations
                // A socket file, such as a tunnel's, is active already, so TLS writes at once. If that closes the
                // channel, handlers that are added later never learn it.
                let wasActive = channel.isActive
                if let tls { try pipeline.addHandler(TLSHandler(tls, host: host)) }
                guard channel.isActive || !wasActive else { throw ChannelError.eof }
                try initialize(pipeline)
                return channel
            } catch {
                channel.close(promise: nil)
                throw error
            }
        }
    }
}
