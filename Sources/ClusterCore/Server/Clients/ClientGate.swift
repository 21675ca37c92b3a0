import Base
import DequeModule
import NIOCore
import QuarterdeckLedger
import QuarterdeckPlatform

/// The first handler of a client's connection. It delays the first read until the client's process is known, reports
/// the end of the connection, and carries out the faults of its program.
final class ClientGate: ChannelDuplexHandler, @unchecked Sendable {
    // @unchecked: confined to `loop`.
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = IOData
    typealias OutboundOut = IOData

    struct Treatment: Equatable {
        var isCut = false
        /// In each direction.
        var delay = TimeAmount.zero
    }

    private struct Held {
        var data: NIOAny
        var bytes: Int
        var since: NIODeadline
        var promise: EventLoopPromise<Void>?
    }

    /// Beyond this the connection is reset. The node cannot see that its writes wait.
    private static let heldLimitBytes = 32 << 20

    let loop: any EventLoop
    private let connection: ObservedConnection
    private let finder: ProcessFinder
    private let isProxy: Bool
    private var context: ChannelHandlerContext?
    private var isIdentified = false
    private var treatment = Treatment()
    private var inbound = Deque<Held>()
    private var outbound = Deque<Held>()
    private var heldBytes = 0
    private var timer: Scheduled<Void>?
    private var wantsRead = false
    private var wantsClose = false
    private var isDropping = false
    private var isPaused = false
    /// nil: neither side has begun to close the connection.
    private var isClosedByClient: Bool?

    init(_ connection: ObservedConnection, finder: ProcessFinder, on loop: any EventLoop, isProxy: Bool) {
        self.connection = connection
        self.finder = finder
        self.loop = loop
        self.isProxy = isProxy
    }

    // MARK: Beginning and end

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        connection.monitor.register(self, isOpen: true)
        guard finder.find(context.channel, for: self, { self.identify($0) }) else { return identify(nil) }
        timer = loop.scheduleTask(in: finder.patience) { self.identify(nil) }
    }

    private func identify(_ process: ProcessFinder.Process?) {
        guard !isIdentified, context != nil else { return }
        isIdentified = true
        finder.cancel(for: self)
        connection.identify(process)
        update()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event as? ChannelEvent == .inputClosed {
            isClosedByClient = isClosedByClient ?? true
            if !treatment.isCut { deliverInbound(until: .distantFuture) }
        }
        context.fireUserInboundEventTriggered(event)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        isClosedByClient = isClosedByClient ?? true
        context.fireErrorCaught(error)
    }

    func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        isClosedByClient = isClosedByClient ?? false
        guard isProxy, !outbound.isEmpty, !treatment.isCut else { return context.close(mode: mode, promise: promise) }
        wantsClose = true
        context.channel.closeFuture.cascade(to: promise)
    }

    func channelInactive(context: ChannelHandlerContext) {
        // Delayed requests were on their way before the client left.
        if isClosedByClient != false, !treatment.isCut { deliverInbound(until: .distantFuture) }
        end()
        context.fireChannelInactive()
    }

    func handlerRemoved(context: ChannelHandlerContext) { end() }

    private func end() {
        guard context.take() != nil else { return }
        timer.take()?.cancel()
        finder.cancel(for: self)
        connection.monitor.register(self, isOpen: false)
        connection.closed(byClient: isClosedByClient ?? true)
        inbound = []
        for held in exchange(&outbound, with: []) { held.promise?.fail(ChannelError.ioOnClosedChannel) }
    }

    // MARK: Bytes

    private var mayRead: Bool { isIdentified && !treatment.isCut && (inbound.isEmpty || heldBytes < 1 << 20) }

    func read(context: ChannelHandlerContext) {
        if mayRead { context.read() } else { wantsRead = true }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        // NIO reads without a request when the client has closed its side. The handlers must see these bytes first.
        if !isIdentified { identify(nil) }
        connection.waitedForRead = nil
        guard !isDropping else { return }
        guard treatment != Treatment() || !inbound.isEmpty else { return context.fireChannelRead(data) }
        inbound.append(Held(data: data, bytes: unwrapInboundIn(data).readableBytes, since: .now()))
        hold(inbound[inbound.count - 1].bytes)
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        guard !isDropping else { return promise?.fail(ChannelError.ioOnClosedChannel) ?? () }
        guard treatment != Treatment() || isPaused || !outbound.isEmpty, self.context != nil else {
            return context.write(data, promise: promise)
        }
        outbound.append(Held(data: data, bytes: unwrapOutboundIn(data).readableBytes, since: .now(), promise: promise))
        hold(outbound[outbound.count - 1].bytes)
    }

    private func hold(_ bytes: Int) {
        heldBytes += bytes
        if heldBytes > Self.heldLimitBytes { dropAndReset() } else if timer == nil { schedule() }
    }

    private func schedule() {
        timer.take()?.cancel()
        guard !treatment.isCut,
            let first = [inbound.first, isPaused ? nil : outbound.first].compactMap(\.?.since).min()
        else { return }
        timer = loop.scheduleTask(deadline: first + treatment.delay) { self.deliver() }
    }

    private func deliver() {
        timer.take()?.cancel()
        guard !treatment.isCut else { return }
        let due = NIODeadline.now() - treatment.delay
        while !isPaused, let first = outbound.first, first.since <= due {
            heldBytes -= outbound.removeFirst().bytes
            context?.writeAndFlush(first.data, promise: first.promise)
        }
        deliverInbound(until: due)
        guard let context else { return }
        if wantsClose, outbound.isEmpty { return context.close(promise: nil) }
        schedule()
        guard wantsRead, mayRead else { return }
        wantsRead = false
        if isProxy || (try? context.channel.syncOptions?.getOption(.autoRead)) != false { context.read() }
    }

    private func deliverInbound(until due: NIODeadline) {
        while let first = inbound.first, first.since <= due {
            heldBytes -= inbound.removeFirst().bytes
            context?.fireChannelRead(first.data)
            context?.fireChannelReadComplete()
        }
    }

    // MARK: Faults

    /// Applies the current faults of its program.
    func update() {
        guard let counted = connection.counted else { return }
        let isLoopback = context?.remoteAddress?.ipAddress == "127.0.0.1"
        treatment = connection.monitor.treatment(of: counted, process: connection.process, isLoopback: isLoopback)
        connection.monitor.withLedger { _, _ in counted.isHeld = treatment.isCut }
        deliver()
    }

    /// Holds all output while the node is paused.
    func setPaused(_ isPaused: Bool) {
        self.isPaused = isPaused
        // `deliver` would cancel the timer of the search.
        if isIdentified { deliver() }
    }

    /// For callers that are in the middle of a read.
    func updateSoon() { loop.execute { self.update() } }

    /// Returns false if the fault does not cover the connection.
    func reset(ifCoveredBy fault: ClientFault) -> Bool {
        guard connection.monitor.withLedger({ _, _ in connection.counted?.isCovered(by: fault) }) == true else {
            return false
        }
        reset()
        return true
    }

    /// Drops all further bytes. The reset follows later, since the caller is in the middle of an answer.
    func dropAndReset() {
        isDropping = true
        loop.execute { self.reset() }
    }

    private func reset() {
        guard let context else { return }
        isClosedByClient = isClosedByClient ?? false
        _ = (context.channel as? any SocketOptionProvider)?.setSoLinger(linger(l_onoff: 1, l_linger: 0))
        context.close(promise: nil)
    }
}
