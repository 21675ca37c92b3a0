import Base
import QuarterdeckGRPC
import NIOCore
import NIOPosix
import NIOTLS

/// Who hears of one call's answers. Confined to the client's loop. Subclassed; not a protocol, so that the connection's
/// table needs no existentials.
class CallReceiver {
    /// `message` is valid during the call only.
    func received(_ message: UnsafeRawBufferPointer) {}
    func finished(_ status: CallStatus, from connection: ClientConnection) {}
}

/// One HTTP/2 connection to one endpoint: a channel handler around a `GRPCClientSession`. Confined to the client's loop.
///
/// Life: the channel becomes active, TLS (if any) agrees on h2, the server's SETTINGS arrive: `onReady`. Then calls, until
/// `onClosed`, which comes exactly once, also when the connection never became ready.
final class ClientConnection: ChannelInboundHandler, GRPCClientDelegate {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    let endpoint: Endpoint
    private let configuration: ClientConfiguration
    private var session: GRPCClientSession!
    private var context: ChannelHandlerContext?
    private var receivers: [StreamID: CallReceiver] = [:]
    /// Those of `receivers` that are open until somebody ends them.
    private var staying: Set<StreamID> = []
    private var isFlushScheduled = false
    private var isReading = false
    private(set) var isClosed = false
    private(set) var isReady = false
    /// The reason to report when the channel closes.
    private var closeReason: String?
    /// The handshake failed for a certificate.
    private(set) var hasRefusedCertificate = false
    // Keepalive.
    private var keepAliveTask: Scheduled<Void>?
    private var pingDeadline: NIODeadline?
    private var pingSentAt = NIODeadline.uptimeNanoseconds(0)
    private var lastRead = NIODeadline.uptimeNanoseconds(0)

    /// What is known of this server's answers to requests for progress.
    var progressProbe: ProgressProbe?
    /// Runs while an answer is overdue.
    var healthCheck: HealthCheck?
    var traffic: InboundTraffic?
    private(set) var receivedBytes = 0

    var onReady: (ClientConnection) -> Void = { _ in }
    var onClosed: (ClientConnection, String) -> Void = { _, _ in }
    /// The server wants no new calls here.
    var onGoAway: (ClientConnection) -> Void = { _ in }
    /// The last call is over.
    var onIdle: (ClientConnection) -> Void = { _ in }
    /// The server ends the connection since its keep-alive probes come too often.
    var onTooManyPings: (ClientConnection) -> Void = { _ in }

    init(endpoint: Endpoint, configuration: ClientConfiguration, isTLS: Bool, keepAliveInterval: TimeSpan) {
        self.endpoint = endpoint
        self.configuration = configuration
        self.keepAliveInterval = keepAliveInterval
        expectsTLS = isTLS
        session = GRPCClientSession(delegate: self, authority: endpoint.authority, isTLS: isTLS,
                                    userAgent: configuration.userAgent,
                                    maxReceiveMessageBytes: configuration.maximumAnswerBytes)
    }

    private let expectsTLS: Bool
    /// Silence that makes a probe.
    let keepAliveInterval: TimeSpan

    var takesCalls: Bool { isReady && !isClosed && !session.hasGoAway }
    var openCalls: Int { receivers.count }

    /// Whether a call can begin here without waiting for one that stays. Those that stay leave a quarter of the streams to the others, 32 at most.
    func hasRoom(stays: Bool) -> Bool {
        let limit = max(session.maxConcurrentCalls, 1)
        return staying.count < (stays ? max(limit - min(max(limit / 4, 1), 32), 1) : limit)
    }

    // MARK: Calls

    /// Begins a call and returns its number; nil when the connection takes none.
    func start(_ path: [UInt8], metadata: [MetadataField], timeout: TimeSpan?, stays: Bool = false, receiver: CallReceiver) -> StreamID? {
        let metadata = configuration.acceptsOldState ? metadata + [ClientCore.oldState] : metadata
        // A server would measure the limit in real time.
        let timeout: TimeSpan? = configuration.clock.isReal ? timeout : nil
        guard takesCalls, let stream = session.startCall(path: path, metadata: metadata, timeout: timeout) else { return nil }
        receivers[stream] = receiver
        if stays { staying.insert(stream) }
        startKeepAlive()
        scheduleFlush()
        return stream
    }

    func send(_ stream: StreamID, _ message: [UInt8], endsStream: Bool) {
        session.sendMessage(stream, message)
        if endsStream { session.halfClose(stream) }
        scheduleFlush()
    }

    func cancel(_ stream: StreamID) {
        guard forget(stream) != nil else { return }
        session.cancel(stream)
        scheduleFlush()
    }

    private func forget(_ stream: StreamID) -> CallReceiver? {
        guard let receiver = receivers.removeValue(forKey: stream) else { return nil }
        staying.remove(stream)
        if receivers.isEmpty, !isClosed { onIdle(self) }
        return receiver
    }

    func limitMessages(of stream: StreamID, toBytes bytes: Int) { session.limitMessages(of: stream, toBytes: bytes) }

    func receivedBytes(of stream: StreamID) -> Int { session.receivedBytes(of: stream) }

    func pause(_ stream: StreamID) { session.pause(stream) }

    func resume(_ stream: StreamID) {
        session.resume(stream)
        scheduleFlush()
    }

    /// Ends the connection; running calls fail with `reason`.
    func close(_ reason: String) {
        guard !isClosed else { return }
        if closeReason == nil { closeReason = reason }
        if let context {
            session.goAway()
            flush()
            context.close(promise: nil)
        } else {
            finishClosing()
        }
    }

    // MARK: Output

    /// One flush for all the calls that start or answer in the same turn of the loop.
    private func scheduleFlush() {
        guard !isFlushScheduled, !isReading, let context else { return }
        isFlushScheduled = true
        let handler = NIOLoopBound(self, eventLoop: context.eventLoop)
        context.eventLoop.execute {
            handler.value.isFlushScheduled = false
            handler.value.flush()
        }
    }

    private func flush() {
        // A bound per portion keeps large uploads from being buffered a second time; the rest follows when the socket has
        // taken this one.
        let portion = 1 << 20
        var taken = portion
        while taken >= portion {
            guard let context, !isClosed, context.channel.isWritable else { return }
            var output = context.channel.allocator.buffer(capacity: 4096)
            do throws(ProtocolFault) {
                taken = try session.drainOutput(limit: portion) { output.writeBytes($0) }
            } catch {
                closeReason = closeReason ?? error.description
                context.close(promise: nil)
                return
            }
            if output.readableBytes > 0 { context.writeAndFlush(wrapOutboundOut(output), promise: nil) }
        }
        if session.isFinished { context?.close(promise: nil) }
    }

    // MARK: Channel

    func handlerAdded(context: ChannelHandlerContext) {
        // Given up while the socket was still connecting.
        if isClosed { return context.close(promise: nil) }
        self.context = context
        if context.channel.isActive { channelActive(context: context) }
    }

    func channelActive(context: ChannelHandlerContext) {
        lastRead = .now()
        // With TLS the preface waits for the handshake, whose end names the protocol.
        if !expectsTLS { flush() }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case .handshakeCompleted(let negotiated)? = event as? TLSUserEvent {
            if let negotiated, negotiated != "h2" {
                closeReason = "server speaks \(negotiated), not HTTP/2"
                context.close(promise: nil)
                return
            }
            flush()
        }
        context.fireUserInboundEventTriggered(event)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let buffer = unwrapInboundIn(data)
        lastRead = .now()
        receivedBytes += buffer.readableBytes
        traffic?.received(bytes: buffer.readableBytes)
        isReading = true
        buffer.withUnsafeReadableBytes { bytes in
            do throws(ProtocolFault) {
                try session.receive(bytes)
            } catch {
                closeReason = closeReason ?? error.description
            }
        }
        isReading = false
        if closeReason != nil { context.close(promise: nil) }
    }

    func channelReadComplete(context: ChannelHandlerContext) { flush() }

    func channelWritabilityChanged(context: ChannelHandlerContext) { if context.channel.isWritable { flush() } }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if closeReason == nil {
            closeReason = describe(error)
            hasRefusedCertificate = isRefusedCertificate(error)
        }
        context.close(promise: nil)
    }

    func channelInactive(context: ChannelHandlerContext) { finishClosing() }

    func handlerRemoved(context: ChannelHandlerContext) {
        finishClosing()
        self.context = nil
    }

    private func finishClosing() {
        guard !isClosed else { return }
        isClosed = true
        keepAliveTask?.cancel()
        // A plaintext client of a TLS port hears nothing at all.
        let mayBeRefusal = !isReady && !hasRefusedCertificate && !ConnectionTimeout.all.contains(closeReason)
        let faultOfRoute = configuration.route?.fault(on: endpoint.address, mayBeRefusal: mayBeRefusal)
        let reason = faultOfRoute ?? closeReason ?? (isReady || expectsTLS ? "connection closed by the server"
            : "connection closed by the server before it said a word: it may want TLS (https://)")
        session.connectionClosed(reason)
        receivers.removeAll()
        onClosed(self, reason)
        onReady = { _ in }
        onClosed = { _, _ in }
        onGoAway = { _ in }
        onIdle = { _ in }
        onTooManyPings = { _ in }
    }

    // MARK: Keepalive

    /// Runs while calls are open: silence for `keepAliveInterval` makes a PING, no answer makes an end.
    private func startKeepAlive() {
        guard keepAliveTask == nil, let context else { return }
        scheduleKeepAlive(after: keepAliveInterval, context)
    }

    private func scheduleKeepAlive(after span: TimeSpan, _ context: ChannelHandlerContext) {
        let handler = NIOLoopBound(self, eventLoop: context.eventLoop)
        keepAliveTask = context.eventLoop.scheduleTask(in: .nanoseconds(span.nanoseconds)) { handler.value.checkKeepAlive() }
    }

    private func checkKeepAlive() {
        // A task that was due when it was cancelled still runs, so this need not be the current one.
        keepAliveTask.take()?.cancel()
        guard let context, !isClosed else { return }
        let now = NIODeadline.now()
        if let deadline = pingDeadline {
            guard lastRead >= pingSentAt else {
                if now >= deadline { return close(ConnectionTimeout.keepAlive) }
                return scheduleKeepAlive(after: TimeSpan(nanoseconds: (deadline - now).nanoseconds), context)
            }
            pingDeadline = nil
        }
        guard !receivers.isEmpty else { return }
        let due = lastRead + .nanoseconds(keepAliveInterval.nanoseconds)
        guard now >= due else { return scheduleKeepAlive(after: TimeSpan(nanoseconds: (due - now).nanoseconds), context) }
        ping()
        pingDeadline = now + .nanoseconds(configuration.keepAliveTimeout.nanoseconds)
        scheduleKeepAlive(after: configuration.keepAliveTimeout, context)
    }

    /// An answer is overdue: the server has to give a sign of life now, not only after the usual silence.
    /// Does nothing without an open call: servers end a connection that is pinged while it is idle.
    func probe() {
        guard isReady, !isClosed, !receivers.isEmpty, let context else { return }
        let now = NIODeadline.now()
        let isWaiting = pingDeadline != nil && lastRead < pingSentAt
        // etcd ends a connection whose probes come too often.
        guard isWaiting || now - pingSentAt >= .nanoseconds(min(keepAliveInterval, ClientConnection.leastInterval).nanoseconds) else { return }
        if !isWaiting { ping() }
        let limit = min(configuration.keepAliveTimeout, configuration.overdueTimeout)
        let deadline = min(isWaiting ? pingDeadline! : .distantFuture, now + .nanoseconds(limit.nanoseconds))
        pingDeadline = deadline
        keepAliveTask?.cancel()
        scheduleKeepAlive(after: TimeSpan(nanoseconds: (deadline - now).nanoseconds), context)
    }

    private static let leastInterval = TimeSpan.seconds(5)

    private func ping() {
        pingSentAt = .now()
        session.ping(UInt64(pingSentAt.uptimeNanoseconds))
        scheduleFlush()
    }

    // MARK: GRPCClientDelegate

    func sessionReady(_ session: GRPCClientSession) {
        isReady = true
        onReady(self)
    }

    func session(_ session: GRPCClientSession, received message: UnsafeRawBufferPointer, on stream: StreamID) {
        receivers[stream]?.received(message)
    }

    func session(_ session: GRPCClientSession, finished stream: StreamID, _ status: CallStatus) {
        forget(stream)?.finished(status, from: self)
    }

    func session(_ session: GRPCClientSession, goAway code: HTTP2ErrorCode, debug: String) {
        if code == .enhanceYourCalm, debug == "too_many_pings" { onTooManyPings(self) }
        if code != .noError { closeReason = closeReason ?? "server said goodbye: \(debug.isEmpty ? "error \(code.rawValue)" : debug)" }
        onGoAway(self)
    }

    func session(_ session: GRPCClientSession, pong payload: UInt64) {}
}
