import NIOCore
import NIOTLS
import QuarterdeckCrypto

/// Speaks TLS on a channel: bytes on the side of the socket, plaintext on the other.
///
/// The event `TLSUserEvent.handshakeCompleted` follows the handshake. Earlier writes wait for it. After a `TLSError` the handler closes the channel. A
/// connection that ends without a goodbye is such an error, too: its last bytes may be missing.
package final class TLSHandler: ChannelDuplexHandler {
    package typealias InboundIn = ByteBuffer
    package typealias InboundOut = ByteBuffer
    package typealias OutboundIn = ByteBuffer
    package typealias OutboundOut = ByteBuffer

    private enum Phase { case idle, handshake, open, leaving, over }

    /// Small writes share a record.
    private struct Writes {
        var buffers: [ByteBuffer] = []
        var promises: [EventLoopPromise<Void>] = []

        private static let smallBytes = 4 << 10

        mutating func append(_ buffer: ByteBuffer, _ promise: EventLoopPromise<Void>?) {
            if let promise { promises.append(promise) }
            if let last = buffers.last, last.readableBytes + buffer.readableBytes <= Writes.smallBytes {
                buffers[buffers.count - 1].writeImmutableBuffer(buffer)
            } else {
                buffers.append(buffer)
            }
        }

        mutating func append(_ others: Writes) {
            if buffers.isEmpty, promises.isEmpty { return self = others }
            buffers += others.buffers
            promises += others.promises
        }

        /// A promise may call code that writes again, so call this on a copy.
        func fail(_ error: any Error) { for promise in promises { promise.fail(error) } }
    }

    /// How long the other side has for its goodbye.
    private static let patience = TimeAmount.seconds(1)
    /// Ciphertext that is handed on at a time.
    private static let blockBytes = 256 << 10

    private let tls: TLSContext
    private let host: String?
    private var session: TLSSession?
    private var phase = Phase.idle
    /// Not flushed yet.
    private var written = Writes()
    /// Flushed, and not encrypted yet.
    private var flushed = Writes()
    private var isReadWanted = false
    private var farewell: Scheduled<Void>?
    private var closed: EventLoopPromise<Void>?

    /// - Parameter host: for a client, the name or address that the server's certificate is for; nil: the address of the channel.
    package init(_ context: TLSContext, host: String? = nil) {
        tls = context
        self.host = host
    }

    /// The certificate of the other side.
    package var peerCertificate: X509Certificate? { session?.peerCertificate }
    /// For a client: all certificates that the server has presented, its own first.
    package var peerChain: [X509Certificate] { session?.peerChain ?? [] }

    // MARK: Handshake

    package func handlerAdded(context: ChannelHandlerContext) { if context.channel.isActive { begin(context) } }

    package func channelActive(context: ChannelHandlerContext) {
        context.fireChannelActive()
        begin(context)
    }

    private func begin(_ context: ChannelHandlerContext) {
        guard phase == .idle else { return }
        phase = .handshake
        do throws(TLSError) {
            session = try TLSSession(tls, host: tls.side == .client ? host ?? context.remoteAddress?.ipAddress : nil)
            if tls.side == .client { try shakeHands(context) }
        } catch { fail(context, error) }
    }

    private func shakeHands(_ context: ChannelHandlerContext) throws(TLSError) {
        guard let session, try session.shakeHands() else { return send(context) }
        phase = .open
        send(context)
        context.fireUserInboundEventTriggered(TLSUserEvent.handshakeCompleted(negotiatedProtocol: session.agreedProtocol))
        if phase == .open { try encrypt(context) }
    }

    // MARK: Inbound

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard let session, phase != .over else { return }
        session.receive(unwrapInboundIn(data))
        do throws(TLSError) {
            if phase == .handshake { try shakeHands(context) }
            if phase == .open || phase == .leaving { try decrypt(session, context) }
        } catch { fail(context, error) }
    }

    private func decrypt(_ session: TLSSession, _ context: ChannelHandlerContext) throws(TLSError) {
        var plain = context.channel.allocator.buffer(capacity: session.inputBytes), fault: TLSError?, isEnd = false
        do throws(TLSError) { isEnd = try session.read(into: &plain) } catch { fault = error }
        // TLS has words of its own between the data.
        send(context)
        if phase == .open, plain.readableBytes > 0 {
            isReadWanted = false
            context.fireChannelRead(wrapInboundOut(plain))
        }
        guard phase != .over else { return }
        if let fault { throw fault }
        if isEnd { part(context) }
    }

    package func channelReadComplete(context: ChannelHandlerContext) {
        context.fireChannelReadComplete()
        // Less than a record came, or a part of the handshake.
        if isReadWanted, phase != .over { context.read() }
    }

    package func read(context: ChannelHandlerContext) {
        isReadWanted = true
        context.read()
    }

    // MARK: Outbound

    package func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        guard phase != .leaving, phase != .over else { return promise?.fail(ChannelError.ioOnClosedChannel) ?? () }
        written.append(unwrapOutboundIn(data), promise)
    }

    package func flush(context: ChannelHandlerContext) {
        flushed.append(written)
        written = Writes()
        guard phase == .open else { return context.flush() }
        do throws(TLSError) { try encrypt(context) } catch { fail(context, error) }
    }

    private func encrypt(_ context: ChannelHandlerContext) throws(TLSError) {
        let writes = flushed
        flushed = Writes()
        guard let session, !writes.buffers.isEmpty else { return context.flush() }
        for buffer in writes.buffers {
            do throws(TLSError) { try session.write(buffer) } catch {
                writes.fail(error)
                throw error
            }
            if session.outputBytes >= TLSHandler.blockBytes { context.write(wrapOutboundOut(session.takeOutput()), promise: nil) }
        }
        // The last bytes are through when all are.
        var promise = writes.promises.first
        if writes.promises.count > 1 {
            promise = context.eventLoop.makePromise()
            for other in writes.promises { promise!.futureResult.cascade(to: other) }
        }
        context.writeAndFlush(wrapOutboundOut(session.takeOutput()), promise: promise)
    }

    /// Sends alerts and parts of the handshake.
    private func send(_ context: ChannelHandlerContext) {
        guard let session, session.outputBytes > 0 else { return }
        context.writeAndFlush(wrapOutboundOut(session.takeOutput()), promise: nil)
    }

    // MARK: The end

    package func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        switch phase {
        case .open where mode != .input:
            let lost = written
            written = Writes()
            lost.fail(ChannelError.ioOnClosedChannel)
            session?.sayGoodbye()
            send(context)
            if mode == .output { return context.close(mode: .output, promise: promise) }
            // Closing a socket with unread bytes resets the connection, and the other side may lose the last bytes that we sent. So wait for its goodbye.
            phase = .leaving
            closed = promise
            let this = NIOLoopBound((self, context), eventLoop: context.eventLoop)
            farewell = context.eventLoop.scheduleTask(in: TLSHandler.patience) { this.value.0.leave(this.value.1) }
            context.read()
        case .leaving where mode == .all:
            guard let promise else { return }
            if let closed { closed.futureResult.cascade(to: promise) } else { closed = promise }
        default:
            if mode == .all { stop(ChannelError.ioOnClosedChannel) }
            context.close(mode: mode, promise: promise)
        }
    }

    /// The other side has said goodbye.
    private func part(_ context: ChannelHandlerContext) {
        if phase == .open {
            session?.sayGoodbye()
            send(context)
        }
        leave(context)
    }

    private func leave(_ context: ChannelHandlerContext) {
        guard phase != .over else { return }
        let promise = closed
        closed = nil
        stop(ChannelError.ioOnClosedChannel)
        context.close(promise: promise)
    }

    private func fail(_ context: ChannelHandlerContext, _ error: TLSError) {
        guard phase != .over else { return }
        let promise = closed, isLeaving = phase == .leaving
        closed = nil
        // The alert for the other side.
        send(context)
        stop(error)
        if !isLeaving { context.fireErrorCaught(error) }
        context.close(promise: promise)
    }

    private func stop(_ error: any Error) {
        phase = .over
        farewell?.cancel()
        farewell = nil
        let lost = [flushed, written]
        (flushed, written) = (Writes(), Writes())
        for writes in lost { writes.fail(error) }
    }

    package func channelInactive(context: ChannelHandlerContext) {
        let last = phase, promise = closed
        closed = nil
        stop(ChannelError.ioOnClosedChannel)
        switch last {
        case .handshake: context.fireErrorCaught(TLSError(.end, "the connection was closed during the handshake", isHandshake: true))
        case .open: context.fireErrorCaught(TLSError(.end, "the connection was closed without a goodbye", isHandshake: false))
        case .idle, .leaving, .over: break
        }
        promise?.succeed()
        context.fireChannelInactive()
    }

    package func handlerRemoved(context: ChannelHandlerContext) {
        stop(ChannelError.ioOnClosedChannel)
        session = nil
    }
}

extension ChannelPipeline.SynchronousOperations {
    /// The certificate of the other side; nil: it sent none, or the channel has no TLS.
    package func peerCertificate() -> X509Certificate? { (try? handler(type: TLSHandler.self))?.peerCertificate }
}
