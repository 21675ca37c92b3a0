import Base
import NIOCore
import NIOHTTP1
import QuarterdeckGRPC
import QuarterdeckModel

/// Sends the requests of a `MetricsProbe` on one connection, one at a time. Any failure closes the connection.
/// Confined to its event loop.
final class PageHandler: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart
    typealias OutboundOut = HTTPClientRequestPart

    struct Request: Sendable {
        let host: String
        let path: String
        let promise: EventLoopPromise<MetricsProbe.Page>
    }

    struct Closed: Error {}

    /// Longer than the pause between two pages of a member.
    private static let idleTime = TimeAmount.seconds(45)
    private static let tooLarge = "a page of more than \(MetricsProbe.limitBytes >> 20) MiB"

    private let timeout: TimeAmount
    private var context: ChannelHandlerContext?
    private var request: Request?
    private var sentAt: Moment?
    private var timer: Scheduled<Void>?
    private var head: HTTPResponseHead?
    private var time: ServerTime?
    private var body = ByteBuffer()

    /// - Parameter first: is sent as soon as the connection is active, and gets the errors of the handshake.
    init(_ first: Request, timeout: TimeAmount) { (request, self.timeout) = (first, timeout) }

    func send(_ next: Request) {
        guard let context, context.channel.isActive else { return next.promise.fail(Closed()) }
        (request, sentAt) = (next, nil)
        write(context)
    }

    /// A connection to a socket file, such as a tunnel's, is active before its handlers are added.
    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        if context.channel.isActive { write(context) }
    }

    func channelActive(context: ChannelHandlerContext) { write(context) }

    private func write(_ context: ChannelHandlerContext) {
        guard let request, sentAt == nil else { return }
        sentAt = Clock.now()
        end(after: timeout)
        let headers = HTTPHeaders([("Host", request.host), ("Accept", "text/plain"), ("Accept-Encoding", "gzip")])
        let head = HTTPRequestHead(version: .http1_1, method: .GET, uri: request.path, headers: headers)
        context.write(wrapOutboundOut(.head(head)), promise: nil)
        context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard let request, let sentAt else { return fail(Closed()) }
        switch unwrapInboundIn(data) {
        case .head(let head):
            if head.status != .ok { return fail("HTTP \(head.status.code) for \(request.path)", isRefusal: true) }
            self.head = head
            time = head.headers.first(name: "Date").flatMap { ServerTime($0, asked: sentAt, answered: Clock.now()) }
        case .body(var part):
            body.writeBuffer(&part)
            if body.readableBytes > MetricsProbe.limitBytes { fail(Self.tooLarge) }
        case .end:
            do {
                let page = MetricsProbe.Page(text: try takeText(), time: time)
                self.request = nil
                if head?.isKeepAlive == true { end(after: Self.idleTime) } else { fail(Closed()) }
                request.promise.succeed(page)
            } catch {
                fail(error as? Gzip.Fault == .tooLarge ? Self.tooLarge : "the page is not valid gzip")
            }
        }
    }

    private func takeText() throws -> String {
        let body = exchange(&body, with: ByteBuffer())
        guard head?.headers.first(name: "Content-Encoding")?.lowercased() == "gzip" else { return String(buffer: body) }
        let bytes = try body.withUnsafeReadableBytes { try Gzip.decompress($0, limit: MetricsProbe.limitBytes) }
        return String(decoding: bytes, as: UTF8.self)
    }

    private func end(after time: TimeAmount) {
        timer?.cancel()
        timer = context?.eventLoop.assumeIsolated().scheduleTask(in: time) { [self] in
            fail("no whole page within \(time.nanoseconds / 1_000_000_000) s")
        }
    }

    private func fail(_ reason: String, isRefusal: Bool = false) {
        fail(MetricsProbe.Failure(description: reason, isRefusal: isRefusal))
    }

    private func fail(_ error: any Error) {
        timer.take()?.cancel()
        request.take()?.promise.fail(error)
        context.take()?.close(promise: nil)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { fail(error) }
    func channelInactive(context: ChannelHandlerContext) { fail(Closed()) }
    /// A channel that never became active ends without `channelInactive`.
    func handlerRemoved(context: ChannelHandlerContext) { fail(Closed()) }
}
