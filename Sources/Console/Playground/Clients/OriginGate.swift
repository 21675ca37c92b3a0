import NIOCore
import NIOEmbedded
import NIOHTTP1
import Server

/// Keeps the requests of web pages from real etcd, which serves them whatever its `--cors` says.
///
/// It reads each request, since a browser shares a connection among its pages. Browsers speak HTTP/1.1 here, so other
/// bytes, such as those of gRPC or of an open WebSocket, end its work. Confined to the proxy's loop.
final class OriginGate: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private let access: HTTPAccess
    private let isSecure: Bool
    private var requests: EmbeddedChannel? = EmbeddedChannel(handler: ByteToMessageHandler(HTTPRequestDecoder()))
    private var hasRefused: Bool = false

    init(_ access: HTTPAccess, isSecure: Bool) {
        self.access = access
        self.isSecure = isSecure
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !hasRefused else { return }
        guard hasRequestOfPage(unwrapInboundIn(data)) else { return context.fireChannelRead(data) }
        hasRefused = true
        let text: String = HTTPAccess.refusalOfPage
        let head: String = "HTTP/1.1 403 Forbidden\r\nContent-Length: \(text.utf8.count)\r\nConnection: close\r\n\r\n"
        let channel: any Channel = context.channel
        context.writeAndFlush(wrapOutboundOut(ByteBuffer(string: head + text))).whenComplete { _ in
            channel.close(promise: nil)
        }
    }

    func handlerRemoved(context: ChannelHandlerContext) { stopReading() }

    private func hasRequestOfPage(_ bytes: ByteBuffer) -> Bool {
        guard let requests else { return false }
        let isReadable: Bool = (try? requests.writeInbound(bytes)) != nil
        defer { if !isReadable { stopReading() } }
        while let part = try? requests.readInbound(as: HTTPServerRequestPart.self) {
            guard case .head(let head) = part else { continue }
            let host: String = head.headers.first(name: "Host") ?? ""
            if !head.headers["Origin"].allSatisfy({ access.allows(origin: $0, authority: host, isSecure: isSecure) }) {
                return true
            }
        }
        return false
    }

    private func stopReading() { _ = try? requests.take()?.finish() }
}
