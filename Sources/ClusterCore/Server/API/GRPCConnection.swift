import Base
import NIOCore
import QuarterdeckAuth
import QuarterdeckGRPC
import QuarterdeckWire
import Replica
import Store

/// Where a connection's bytes go.
enum ByteOutlet {
    case socket(ChannelHandlerContext)
    /// The JSON gateway of this process.
    case gateway(GatewayLink)

    var isWritable: Bool {
        switch self {
        case .socket(let context): context.channel.isWritable
        case .gateway(let link): link.isWritable
        }
    }

    /// The bytes that the kernel has not taken yet.
    var unsentBytes: Int {
        guard case .socket(let context) = self else { return 0 }
        return (try? context.channel.syncOptions?.getOption(.bufferedWritableBytes)) ?? 0
    }

    /// Calls `body` when the kernel has taken all that was written before, or the connection has ended.
    func whenSent(_ body: @escaping () -> Void) {
        guard case .socket(let context) = self else { return }
        let promise = context.eventLoop.makePromise(of: Void.self)
        promise.futureResult.assumeIsolated().whenComplete { _ in body() }
        context.writeAndFlush(NIOAny(ByteBuffer()), promise: promise)
    }

    func write(_ bytes: ByteBuffer) {
        switch self {
        case .socket(let context): context.writeAndFlush(NIOAny(bytes), promise: nil)
        case .gateway(let link): link.write(bytes)
        }
    }

    /// Closes once everything that was written before has been passed on, or when that has taken too long.
    func closeAfterWrites(within limit: TimeSpan) {
        switch self {
        case .socket(let context):
            let channel = context.channel
            let promise = context.eventLoop.makePromise(of: Void.self)
            let timer = context.eventLoop.scheduleTask(in: .nanoseconds(limit.nanoseconds)) { channel.close(promise: nil) }
            promise.futureResult.whenComplete { _ in
                timer.cancel()
                channel.close(promise: nil)
            }
            context.writeAndFlush(NIOAny(ByteBuffer()), promise: promise)
        case .gateway(let link): link.serverCloses()
        }
    }
}

/// A client's HTTP/2 connection: bytes to and from the socket, and what its calls come to. Over TLS it carries requests to the HTTP endpoints, too.
///
/// Confined to its event loop. One write and one flush carry everything that a batch of answers or a burst of reading caused.
final class GRPCConnection: ChannelInboundHandler, GRPCServerDelegate {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    static let methods = MethodTable(MethodID.table)
    /// The largest buffer that a connection keeps between two writes.
    private static let keptOutputBytes = 64 << 10

    let loop: ClientLoop
    private(set) var session: GRPCServerSession!
    private var outlet: ByteOutlet?
    /// The calls that wait, by stream.
    var table = StreamTable()
    /// Something was queued since the last flush.
    var needsFlush = false
    private var output = ByteBuffer()
    private var isWriting = false
    private var isReceiving = false
    private var isClosing = false

    /// The memory of answers that have not left, as the loop's meter has it.
    private(set) var countedBytes = 0
    /// The bytes that wait for the socket, at most. It is exact after each `socketStepBytes`.
    private var socketBytes = 0
    private var isWaitingForSocket = false
    private var socketBytesAtLook = 0
    private static let socketStepBytes = 32 << 10
    var answers = AnswerQueue()
    var windows = RequestWindows()
    /// It is in `ClientLoop.Flow.watched`.
    var isWatched = false
    /// A password was right on this connection.
    var hasLoggedIn = false

    /// By how much incomplete requests have grown since they were counted, estimated from above.
    private var partialGrowth = 0
    var watches = Watches()

    /// Closes a connection that sends no settings.
    var greetingTimer: Scheduled<Void>?
    var vigil = Vigil()
    /// nil: pings are not policed.
    var pingPolicy: PingPolicy?
    /// Bytes of answers that left since the last look at who stands still.
    private var takenBytes = 0

    let isSecure: Bool
    /// Who the client is by its certificate.
    let identity: ClientIdentity?
    /// For a link of the gateway, the HTTP connection of its current call.
    var observed: ObservedConnection?
    /// Requests to the HTTP endpoints whose answers are not complete.
    var httpStreams: [StreamID: HTTPStream] = [:]
    /// The last signed token that was found right: a client sends the same one with every request.
    private var checkedToken: (token: [UInt8], claims: TokenSigner.Claims)?

    /// - Parameter minPingInterval: 0: gRPC's own; nil: pings are not policed.
    init(loop: ClientLoop, isSecure: Bool = false, identity: ClientIdentity? = nil, minPingInterval: TimeSpan? = nil) {
        self.loop = loop
        self.isSecure = isSecure
        self.identity = identity
        pingPolicy = minPingInterval.map { PingPolicy(minInterval: $0 > .zero ? $0 : KeepAliveOptions.standardPingInterval) }
        var settings = HTTP2Settings()
        settings.maxConcurrentStreams = loop.bounds.maxConcurrentStreams
        settings.streamWindowBytes = RequestWindows.streamBytes
        // A client can send this much more before it learns that its windows are narrow.
        settings.connectionWindowBytes = Int32(min(max(loop.budget.limit(.requests) / 16, 1 << 20), 16 << 20))
        session = GRPCServerSession(methods: GRPCConnection.methods, delegate: self,
                                    maxReceiveMessageBytes: loop.identity.options.maxRequestBytes + loop.bounds.requestOverheadBytes,
                                    settings: settings)
        session.gatedFromBytes = ClientLoop.smallBytes
        if isSecure, loop.surface != .calls {
            session.plainDelegate = self
            session.isPlainAlone = loop.surface != .all
        }
    }

    // MARK: The socket

    func handlerAdded(context: ChannelHandlerContext) {
        begin(.socket(context))
    }

    func begin(_ outlet: ByteOutlet) {
        self.outlet = outlet
        loop.refreshStatus()
        output = ByteBufferAllocator().buffer(capacity: 4_096)
    }

    func handlerRemoved(context: ChannelHandlerContext) { outlet = nil }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) { take(unwrapInboundIn(data)) }

    func take(_ buffer: ByteBuffer) {
        loop.traffic.received += UInt64(buffer.readableBytes)
        loop.batchTime = .now()
        defer { loop.batchTime = nil }
        // Read, so that its end is seen, but not looked at.
        guard !isClosing else { return }
        vigil.hasHeard = true
        partialGrowth += buffer.readableBytes
        do throws(ProtocolFault) {
            try receive(buffer)
        } catch {
            loop.logger.debug("client connection ended", metadata: ["reason": "\(error)"])
            flush()
            closeAfterWrites()
        }
        if greetingTimer != nil, session.hasSettings { endGreeting() }
        if !session.gated.isEmpty || loop.hasManyRequests { checkWindows(received: buffer.readableBytes) }
        if partialGrowth >= min(MemoryBudget.Meter.stepBytes, loop.bounds.maxPartialRequestBytes / 4) {
            checkPartialRequests()
        }
    }

    private func endGreeting() {
        greetingTimer?.cancel()
        greetingTimer = nil
    }

    private func receive(_ buffer: ByteBuffer) throws(ProtocolFault) {
        var fault: ProtocolFault?
        isReceiving = true
        buffer.withUnsafeReadableBytes { bytes in
            do throws(ProtocolFault) { try session.receive(bytes) } catch { fault = error }
        }
        isReceiving = false
        if let fault { throw fault }
    }

    /// A whole message has been handed on.
    func received(_ count: Int) { partialGrowth = max(0, partialGrowth - count - 5) }

    private func checkPartialRequests() {
        partialGrowth = 0
        guard !countUngranted() else { return }
        loop.logger.warning("client connection closed: unfinished requests of \(windows.ungrantedBytes) bytes")
        // Not ENHANCE_YOUR_CALM, which clients report as a refusal: writes of this connection may have been applied.
        session.terminate(.internalError)
        flush()
        closeAfterWrites()
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        flush()
        // Answers made while reading may also have gone to other connections.
        loop.flushTouched()
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        if context.channel.isWritable { flush() }
        context.fireChannelWritabilityChanged()
    }

    func channelInactive(context: ChannelHandlerContext) {
        end()
        context.fireChannelInactive()
    }

    /// The client is gone.
    func end() {
        for place in table.all { loop.cancel(place, .canceled) }
        outlet = nil
        let requests = httpStreams.values
        httpStreams = [:]
        for request in requests { request.drop() }
        watches = Watches()
        loop.budget.add(-windows.ungrantedBytes, to: .slowClients)
        (answers, windows) = (AnswerQueue(), RequestWindows())
        loop.stopWatchingFlow(of: self)
        countAnswers()
        endGreeting()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        loop.logger.debug("client connection failed", metadata: ["reason": "\(error)"])
        context.close(promise: nil)
    }

    /// Writes what the session has, as far as the socket takes it.
    func flush() {
        while write(), isWatched {
            let hasGranted = advanceWindows()
            guard advanceAnswers() || hasGranted else { break }
        }
    }

    /// - Returns: false if it cannot write now.
    private func write() -> Bool {
        needsFlush = false
        // A call of the gateway may have been begun, and with it all that was touched is written: this one when it has read on.
        guard !isWriting, !isReceiving, !isClosing, !loop.life.isPaused, let outlet, let session else {
            return false
        }
        isWriting = true
        let chunk = chunkBytes
        do throws(ProtocolFault) {
            while outlet.isWritable {
                if !watches.ready.isEmpty { fillWatches() }
                // Room for the headers of frames, and for the frame that crosses the limit.
                let waiting = session.waitingBytes + exchange(&watches.roundBytes, with: 0)
                let isLong = waiting > GRPCConnection.keptOutputBytes / 2
                output.clear(minimumCapacity: isLong ? min(waiting, chunk) + (20 << 10) : 0)
                let count = try session.drainOutput(limit: chunk) { bytes in
                    output.writeBytes(bytes)
                    // One frame at a time; type 0 is DATA, whose payload is what was queued.
                    if bytes.count > 9, bytes[3] == 0 { takenBytes += bytes.count - 9 }
                }
                if count > 0 {
                    loop.traffic.sent += UInt64(count)
                    socketBytes += count
                    outlet.write(output)
                }
                if count < chunk, !hasEventsToSend { break }
            }
        } catch {
            closeAfterWrites()
        }
        isWriting = false
        // A buffer that was large once is not kept for ever.
        if output.capacity > GRPCConnection.keptOutputBytes { output = ByteBufferAllocator().buffer(capacity: 4_096) }
        if !watches.toSettle.isEmpty { settleWatches() }
        if socketBytes >= GRPCConnection.socketStepBytes { measureSocket() }
        countAnswers()
        // On a draining loop: the last call has ended and its answer has been handed to the channel.
        if session.isFinished || loop.life.isDraining && session.openStreams == 0 && !session.wantsWrite { closeAfterWrites() }
        return true
    }

    var isOpen: Bool { outlet != nil }
    var isWritable: Bool { !isClosing && outlet?.isWritable ?? false }
    /// The most bytes of one write. A socket that stands still holds one such write, and NIO's 64 KiB before it.
    var chunkBytes: Int { min(loop.bounds.writeChunkBytes, loop.answerShare) }
    var isOfGateway: Bool { if case .gateway = outlet { true } else { false } }

    private func measureSocket() {
        socketBytes = outlet?.unsentBytes ?? 0
        guard socketBytes > 0, !isWaitingForSocket else { return }
        isWaitingForSocket = true
        outlet?.whenSent { [self] in
            (isWaitingForSocket, socketBytesAtLook) = (false, 0)
            measureSocket()
            countAnswers()
            // Its share has room again.
            if isWatched { flush() }
        }
    }

    /// Whether the kernel has taken bytes since the last call, or none wait for it.
    func socketMoves() -> Bool {
        let bytes = outlet?.unsentBytes ?? 0
        return exchange(&socketBytesAtLook, with: bytes) != bytes || bytes == 0
    }

    /// Closes once the channel has passed on everything that was written before.
    private func closeAfterWrites() {
        guard !isClosing, let outlet else { return }
        isClosing = true
        outlet.closeAfterWrites(within: loop.bounds.farewellTimeout)
    }

    /// Since it was asked last: whether the client took answers, or there were few.
    func takesAnswers() -> Bool {
        defer { takenBytes = 0 }
        return takenBytes >= loop.bounds.leastTakenBytes || session.bufferedResponseBytes < loop.bounds.stuckAnswerBytes
    }

    // MARK: Answers

    func respond(_ stream: StreamID, _ bytes: [UInt8]) {
        session.respondUnary(stream, message: bytes)
        countAnswers()
        loop.touch(self)
    }

    func respond(_ stream: StreamID, parts: [[UInt8]]) {
        session.respondUnary(stream, parts: parts)
        countAnswers()
        loop.touch(self)
    }

    func finish(_ stream: StreamID, _ code: StatusCode, _ message: String) {
        session.finish(stream, code, message)
        loop.touch(self)
    }

    /// Ends a stream at once and frees what waits on it. etcd's client resumes a watch after this code.
    func reset(_ stream: StreamID, _ code: HTTP2ErrorCode = .internalError) {
        if let place = table.find(stream) { loop.cancel(place, .internal) }
        session.abort(stream, code)
        if let request = httpStreams.removeValue(forKey: stream) { request.drop() }
        countAnswers()
        loop.touch(self)
    }

    /// Call it after something was queued.
    @inline(__always)
    func countAnswers() {
        // A call that has ended keeps its stream until its answer has left.
        let ended = max(0, session.openStreams - table.count) * ClientLoop.bytesPerCall
        let unsent = session.waitingBytes + answers.keptBytes + (isWaitingForSocket ? socketBytes : 0)
        let bytes = outlet == nil ? 0 : unsent + ended
        if bytes != countedBytes { loop.answersChanged(by: bytes - exchange(&countedBytes, with: bytes)) }
    }

    func session(_ session: GRPCServerSession, drained stream: StreamID) {
        guard let place = table.find(stream) else { return }
        if case .observe(let call) = loop.work(place) { return advance(call, on: stream) }
        if case .snapshot(let call) = loop.work(place) { return loop.advance(call, place) }
        if case .rangeStream(let call) = loop.work(place) { return loop.advance(call, place) }
        if case .lockElection(let call) = loop.work(place) { return loop.drained(call, place) }
        if case .watch(let call) = loop.work(place) { drained(call) }
    }

    // MARK: Who asks

    /// What the request says of its sender. A token counts before a certificate, whether it is right or not. (§9.5)
    func credential(_ head: RequestHead) -> Credential {
        guard !head.token.isEmpty || !head.authorization.isEmpty else {
            // The gateway's certificate is not its client's.
            guard let identity, !head.isFromGateway else { return .none }
            return .commonName(identity.commonName)
        }
        let token = head.bareToken
        let credential = credential(ofToken: token)
        if let observed, observed.isNew(token: token) { loop.identify(token, credential, for: observed) }
        return credential
    }

    private func credential(ofToken token: [UInt8]) -> Credential {
        switch loop.auth.tokens {
        case .simple: return .token(token)
        case .none: return .invalid
        case .signed(let signer):
            let now = loop.unixSeconds
            if let checkedToken, checkedToken.token == token, checkedToken.claims.expires.map({ now < $0 }) ?? true {
                return .claims(user: checkedToken.claims.user, revision: checkedToken.claims.revision)
            }
            guard let claims = signer.check(token, at: now) else { return .invalid }
            checkedToken = (token, claims)
            return .claims(user: claims.user, revision: claims.revision)
        }
    }

    // MARK: The end

    /// Lets running calls finish; streams without an end are ended.
    func drain() {
        session.goAway()
        for place in table.all {
            switch loop.work(place) {
            case .watch, .keepAlive, .healthWatch, .observe: loop.fail(place, .stopped)
            case .lockElection(let call): loop.stop(call, place)
            default: break
            }
        }
        for request in Array(httpStreams.values) { request.call.drain() }
        flush()
    }
}
