import NIOConcurrencyHelpers
import NIOCore
import NIOHTTP1
import NIOPosix
import QuarterdeckCrypto
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckTLS

package struct HTTPQuestion: Sendable {
    package var method: String
    /// Without the query.
    package var path: String
    /// Of the query, then of a form in the body.
    package var fields: [String: String]
    package var headers: [String: String]
    package var body = ""

    package init(method: String = "GET", path: String, fields: [String: String] = [:], headers: [String: String] = [:]) {
        self.method = method
        self.path = path
        self.fields = fields
        self.headers = headers
    }
}

package struct HTTPAnswer: Sendable {
    package var status: Int
    package var headers: [String: String]
    package var body: String

    package init(_ status: Int = 200, _ body: String, type: String = "text/plain; charset=utf-8", headers: [String: String] = [:]) {
        self.status = status
        self.body = body
        self.headers = headers.merging(["Content-Type": type]) { $1 }
    }
}

/// A small HTTP server for commands: a connection for each question, with limits on their number, size and time.
package final class HTTPListener: Sendable {
    /// Where to listen: `127.0.0.1:9379`, `[::1]:9379`, or `:9379` for all addresses.
    package struct Address: Hashable, Sendable {
        package var host: String
        package var port: Int

        package static let anyLoopbackPort = Address("127.0.0.1:0")!

        package init?(_ text: String) {
            guard let colon = text.lastIndex(of: ":"), let port = Int(text[text.index(after: colon)...]), (0...65_535).contains(port) else { return nil }
            var host = text[..<colon]
            if host.hasPrefix("["), host.hasSuffix("]") { host = host.dropFirst().dropLast() } else if host.contains(":") { return nil }
            guard !host.contains(where: { $0.isWhitespace || $0 == "/" }) else { return nil }
            self.host = host.isEmpty ? "::" : String(host)
            self.port = port
        }
    }

    /// PEM files.
    package struct Identity: Hashable, Sendable {
        package var certificate: String
        package var key: String
        /// Clients have to show a certificate of this authority.
        package var clientAuthority: String?

        package init(certificate: String, key: String, clientAuthority: String? = nil) {
            self.certificate = certificate
            self.key = key
            self.clientAuthority = clientAuthority
        }
    }

    private static let connectionLimit = 256
    private static let bodyLimitBytes = 64 << 10
    /// For the whole question, and the handshake before it.
    package static let patience = Duration.seconds(10)

    private let channel: any Channel

    private init(_ channel: any Channel) { self.channel = channel }

    /// - Parameters:
    ///   - patience: closes a connection that has not brought a whole question by then, or does not take its answer in this time.
    ///   - answer: is cancelled when the one who asks has gone.
    /// - Throws: `CommandFailure` with one line.
    package static func start(
        _ address: Address, _ identity: Identity?, patience: Duration = patience, answer: @escaping @Sendable (HTTPQuestion) async -> HTTPAnswer
    ) async throws -> HTTPListener {
        let context = try identity.map { try tls($0) }
        let open = NIOLockedValueBox(0)
        let bootstrap = ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .serverChannelOption(ChannelOptions.socketOption(.so_reuseaddr), value: 1)
            .childChannelInitializer { channel in
                let isWelcome = open.withLockedValue { open in
                    open += 1
                    return open <= connectionLimit
                }
                channel.closeFuture.whenComplete { _ in open.withLockedValue { $0 -= 1 } }
                guard isWelcome else { return channel.close() }
                return channel.eventLoop.makeCompletedFuture {
                    let pipeline = channel.pipeline.syncOperations
                    if let context { try pipeline.addHandler(TLSHandler(context)) }
                    try pipeline.configureHTTPServerPipeline(withErrorHandling: true)
                    try pipeline.addHandler(Exchange(TimeAmount(patience), answer))
                }
            }
        do { return HTTPListener(try await bootstrap.bind(host: address.host, port: address.port).get()) } catch {
            // A machine without IPv6.
            if address.host == "::", let channel = try? await bootstrap.bind(host: "0.0.0.0", port: address.port).get() { return HTTPListener(channel) }
            let reason = (error as? IOError).map { String(cString: strerror($0.errnoCode)).lowercased() } ?? "\(error)"
            throw CommandFailure(description: "cannot listen at \(address.host):\(address.port): \(reason)")
        }
    }

    private static func tls(_ identity: Identity) throws(CommandFailure) -> TLSContext {
        func read<T>(_ path: String, _ what: String, _ part: (PEMFile) throws -> T) throws(CommandFailure) -> T {
            do { return try part(PEMFile(try Data(contentsOf: URL(fileURLWithPath: path)))) } catch let fault as CryptoFault {
                throw CommandFailure(description: "\(path): \(what) to listen with cannot be used: \(fault)")
            } catch { throw CommandFailure(description: "\(path): \(what) to listen with cannot be read: \(error.fileReason)") }
        }
        var settings = TLSSettings(check: identity.clientAuthority == nil ? .nothing : .authority)
        settings.identity = TLSSettings.Identity(
            chain: try read(identity.certificate, "the certificate") { try $0.certificates() }, key: try read(identity.key, "the key") { try $0.key() })
        if let authority = identity.clientAuthority { settings.trust = .certificates(try read(authority, "the authority of clients") { try $0.certificates() }) }
        do { return try TLSContext(.server, settings) } catch {
            throw CommandFailure(description: "the certificate to listen with, \(identity.certificate) and \(identity.key): \(error)")
        }
    }

    /// With the port that the system chose, where 0 was asked for.
    package var place: String {
        guard let address = channel.localAddress, let host = address.ipAddress, let port = address.port else { return "?" }
        return (host.contains(":") ? "[\(host)]" : host) + ":\(port)"
    }

    package var port: Int { channel.localAddress?.port ?? 0 }

    package var isLoopback: Bool {
        guard let host = channel.localAddress?.ipAddress else { return false }
        return host.hasPrefix("127.") || host == "::1"
    }

    /// Until the task is cancelled.
    package func serve() async {
        await withTaskCancellationHandler {
            try? await channel.closeFuture.get()
        } onCancel: {
            close()
        }
    }

    package func close() { channel.close(promise: nil) }

    /// Takes one question, answers it, and closes.
    private final class Exchange: ChannelInboundHandler {
        typealias InboundIn = HTTPServerRequestPart
        typealias OutboundOut = HTTPServerResponsePart

        private let patience: TimeAmount
        private let answer: @Sendable (HTTPQuestion) async -> HTTPAnswer
        private var head: HTTPRequestHead?
        private var body = ByteBuffer()
        private var task: Task<Void, Never>?
        private var limit: Scheduled<Void>?

        init(_ patience: TimeAmount, _ answer: @escaping @Sendable (HTTPQuestion) async -> HTTPAnswer) {
            self.patience = patience
            self.answer = answer
        }

        func channelActive(context: ChannelHandlerContext) {
            let channel = context.channel
            limit = context.eventLoop.scheduleTask(in: patience) { channel.close(promise: nil) }
            context.fireChannelActive()
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            guard task == nil else { return }
            switch unwrapInboundIn(data) {
            case .head(let head): self.head = head
            case .body(var part):
                body.writeBuffer(&part)
                if body.readableBytes > HTTPListener.bodyLimitBytes { context.close(promise: nil) }
            case .end:
                guard let head else { return }
                limit?.cancel()
                let question = HTTPListener.question(head, body), isHead = head.method == .HEAD, channel = context.channel
                task = Task { [answer, patience] in
                    let answer = await answer(question)
                    guard !Task.isCancelled else { return }
                    // For who asks and then does not read.
                    let end = channel.eventLoop.scheduleTask(in: patience) { channel.close(promise: nil) }
                    defer { end.cancel() }
                    var headers = HTTPHeaders(answer.headers.sorted { $0.key < $1.key }.map { ($0.key, $0.value) })
                    headers.add(name: "Content-Length", value: "\(answer.body.utf8.count)")
                    headers.add(name: "Connection", value: "close")
                    channel.write(
                        HTTPServerResponsePart.head(HTTPResponseHead(version: .http1_1, status: HTTPResponseStatus(statusCode: answer.status), headers: headers)), promise: nil)
                    if !isHead { channel.write(HTTPServerResponsePart.body(.byteBuffer(ByteBuffer(string: answer.body))), promise: nil) }
                    try? await channel.writeAndFlush(HTTPServerResponsePart.end(nil))
                    channel.close(promise: nil)
                }
            }
        }

        func channelInactive(context: ChannelHandlerContext) {
            limit?.cancel()
            task?.cancel()
            context.fireChannelInactive()
        }

        func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
    }

    // MARK: Reading a question

    static func question(_ head: HTTPRequestHead, _ body: ByteBuffer) -> HTTPQuestion {
        let parts = head.uri.split(separator: "?", maxSplits: 1, omittingEmptySubsequences: false)
        var fields = parts.count > 1 ? form(parts[1]) : [:]
        if head.headers.first(name: "Content-Type")?.lowercased().hasPrefix("application/x-www-form-urlencoded") == true {
            fields.merge(form(Substring(String(buffer: body)))) { first, _ in first }
        }
        let headers = Dictionary(head.headers.map { ($0.name.lowercased(), $0.value) }) { first, _ in first }
        var question = HTTPQuestion(method: head.method.rawValue, path: plain(parts[0]), fields: fields)
        (question.headers, question.body) = (headers, String(buffer: body))
        return question
    }

    private static func form(_ text: Substring) -> [String: String] {
        let pairs = text.split(separator: "&").map { pair in
            let sides = pair.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map { plain(Substring($0.map { $0 == "+" ? " " : $0 })) }
            return (sides[0], sides.count > 1 ? sides[1] : "")
        }
        return Dictionary(pairs) { first, _ in first }
    }

    /// `%2F` and the like as what they stand for. What is not of the form stays.
    private static func plain(_ text: Substring) -> String {
        var bytes: [UInt8] = [], rest = Array(text.utf8)[...]
        while let byte = rest.popFirst() {
            if byte == UInt8(ascii: "%"), rest.count >= 2, let value = UInt8(String(decoding: rest.prefix(2), as: UTF8.self), radix: 16) {
                bytes.append(value)
                rest = rest.dropFirst(2)
            } else {
                bytes.append(byte)
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
