import Base
import Client
import NIOCore
import NIOHTTP1
import NIOPosix
import QuarterdeckModel
import QuarterdeckTLS
import QuarterdeckTunnels

/// Fetches `/metrics` pages. Uses TLS with the client's settings if the cluster does.
package struct MetricsProbe: Sendable {
    package struct Failure: Error, Hashable, CustomStringConvertible {
        package var description: String
        /// The server has answered with another status than 200.
        var isRefusal = false
    }

    package struct Page: Sendable {
        var text: String
        /// The server's time. nil: not reported.
        var time: ServerTime?
    }

    /// A page has about 100 KB. Anything larger than this is not a metrics page.
    static let limitBytes = 4 << 20

    private let configuration: ClientConfiguration
    private var timeout: TimeAmount { .nanoseconds(configuration.requestTimeout.nanoseconds) }
    private let credentials: RenewableTLS?

    /// - Parameter endpoints: the expected endpoints. Others may be fetched later if they need no TLS, or if one of these does.
    package init(_ configuration: ClientConfiguration, endpoints: [Endpoint] = []) {
        self.configuration = configuration
        let needsTLS = configuration.tls != nil || (configuration.endpoints + endpoints).contains { $0.isTLS == true }
        credentials = needsTLS ? RenewableTLS(configuration, protocols: ["http/1.1"]) : nil
    }

    /// nil: without TLS.
    func tlsContext(for endpoint: Endpoint) async throws(Failure) -> TLSContext? {
        guard endpoint.isTLS ?? (configuration.tls != nil) else { return nil }
        guard let credentials else { throw Failure(description: "it needs TLS") }
        do {
            return try await credentials.context()
        } catch {
            throw Failure(description: "\(error)")
        }
    }

    package func fetch(_ endpoint: Endpoint, path: String = "/metrics") async throws(Failure) -> String {
        try await page(at: endpoint, path: path).text
    }

    /// - Parameter onConnect: called when the connection is made, before TLS.
    package func page(
        at endpoint: Endpoint, path: String = "/metrics", onConnect: @escaping @Sendable () -> Void = {}
    ) async throws(Failure) -> Page {
        let tunnel = path == "/metrics" ? configuration.route as? TunnelRoute : nil
        let endpoint = tunnel?.metricsEndpoint(of: endpoint) ?? endpoint
        let tls = try await tlsContext(for: endpoint)
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let promise = loop.makePromise(of: Page.self)
        let host = MetricsProbe.host(endpoint)
        let connected = configuration.connect(to: endpoint, tls: tls, on: loop, timeout: self.timeout) { pipeline in
            onConnect()
            try pipeline.addHTTPClientHandlers()
            try pipeline.addHandler(PageHandler(host: host, path: path, promise: promise))
        }
        connected.whenFailure { promise.fail($0) }
        connected.whenSuccess { channel in
            let limit = channel.eventLoop.scheduleTask(in: self.timeout) {
                promise.fail(Failure(description: "no whole page within \(self.timeout.nanoseconds / 1_000_000_000) s"))
                channel.close(promise: nil)
            }
            channel.closeFuture.whenComplete { _ in limit.cancel() }
        }
        do {
            return try await promise.futureResult.get()
        } catch {
            throw error as? Failure ?? Failure(description: ClientConfiguration.reason(error))
        }
    }

    private static func host(_ endpoint: Endpoint) -> String {
        guard case .tcp(let host, let port) = endpoint.address else { return "localhost" }
        return host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
    }

    /// Sends one request and keeps the body of the response. Every path fulfils the promise, and only the first result is used.
    private final class PageHandler: ChannelInboundHandler {
        typealias InboundIn = HTTPClientResponsePart
        typealias OutboundOut = HTTPClientRequestPart
        private let host: String
        private let path: String
        private let promise: EventLoopPromise<Page>
        private var body = ByteBuffer()
        private var asked = Moment(milliseconds: 0)
        private var time: ServerTime?
        private var hasAsked = false

        init(host: String, path: String, promise: EventLoopPromise<Page>) {
            self.host = host
            self.path = path
            self.promise = promise
        }

        /// A connection to a socket file, such as a tunnel's, is active before its handlers are added.
        func handlerAdded(context: ChannelHandlerContext) { if context.channel.isActive { ask(context) } }

        func channelActive(context: ChannelHandlerContext) { ask(context) }

        /// The channel may call both of the above.
        private func ask(_ context: ChannelHandlerContext) {
            guard !hasAsked else { return }
            hasAsked = true
            asked = Clock.now()
            let headers = HTTPHeaders([("Host", host), ("Accept", "text/plain"), ("Connection", "close")])
            let head = HTTPRequestHead(version: .http1_1, method: .GET, uri: path, headers: headers)
            context.write(wrapOutboundOut(.head(head)), promise: nil)
            context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            switch unwrapInboundIn(data) {
            case .head(let head):
                if head.status != .ok { end(context, "HTTP \(head.status.code) for \(path)", isRefusal: true) }
                time = head.headers.first(name: "Date").flatMap { ServerTime($0, asked: asked, answered: Clock.now()) }
            case .body(var part):
                body.writeBuffer(&part)
                if body.readableBytes > MetricsProbe.limitBytes { end(context, "a page of more than \(MetricsProbe.limitBytes >> 20) MiB") }
            case .end:
                promise.succeed(Page(text: String(buffer: body), time: time))
                context.close(promise: nil)
            }
        }

        private func end(_ context: ChannelHandlerContext, _ reason: String, isRefusal: Bool = false) {
            promise.fail(Failure(description: reason, isRefusal: isRefusal))
            context.close(promise: nil)
        }

        func errorCaught(context: ChannelHandlerContext, error: any Error) {
            promise.fail(error)
            context.close(promise: nil)
        }

        func channelInactive(context: ChannelHandlerContext) {
            promise.fail(Failure(description: "the connection ended before the page did"))
        }
    }
}
