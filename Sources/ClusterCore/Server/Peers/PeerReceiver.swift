import Base
import Logging
import NIOCore
import Replica
import Synchronization

/// Reads an incoming connection, and closes it if nothing comes.
final class PeerReceiver: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private let transport: PeerTransport
    private var reader = PeerFrameReader()
    private var standIn = HeartbeatStandIn()
    private var intake: SnapshotIntake?
    private var peer: MemberID?
    private var http: PeerHTTPAnswer?
    private var isFirst = true
    /// The transport counts bytes for this connection.
    private var isHolding = false
    private var counters: PeerCounters?
    /// Came before the first frame named the sender.
    private var uncountedBytes: UInt64 = 0
    /// Runs until the first frame.
    private var silence: Scheduled<Void>?

    init(transport: PeerTransport) { self.transport = transport }

    func handlerAdded(context: ChannelHandlerContext) { awaitFirstFrame(on: context.channel) }
    func handlerRemoved(context: ChannelHandlerContext) { silence?.cancel() }

    private func awaitFirstFrame(on channel: any Channel) {
        let this = NIOLoopBound(self, eventLoop: channel.eventLoop)
        silence = channel.eventLoop.scheduleTask(in: transport.firstFrameTimeout) {
            // Nothing is read during a pause, so silence means nothing.
            if this.value.transport.isPaused { this.value.awaitFirstFrame(on: channel) } else { closeTransport(channel).whenFailure { _ in } }
        }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let bytes = unwrapInboundIn(data)
        if isFirst {
            isFirst = false
            if !isSecured(context), beginsAsTLS(bytes) {
                transport.rejections.note("rejected connection on peer endpoint", remote: context.remoteAddress, "TLS to a plaintext port: the URL must begin with http://")
                return context.close(promise: nil)
            }
            if PeerHTTPAnswer.isHTTP(bytes) { http = PeerHTTPAnswer() }
        }
        if http != nil {
            if let answer = http!.take(bytes, identity: transport.identity, members: transport.memberList) {
                context.writeAndFlush(NIOAny(context.channel.allocator.buffer(bytes: answer))).assumeIsolated().whenComplete { _ in context.close(promise: nil) }
            }
            return
        }
        uncountedBytes += UInt64(bytes.readableBytes)
        reader.append(bytes)
        var events: [ReplicaEvent] = []
        do throws(PeerFrameFault) {
            while try reader.next({ frame, payload throws(PeerFrameFault) in
                guard frame.cluster == transport.identity.cluster else { throw .wrongCluster(frame.cluster) }
                guard frame.to == transport.identity.member else { throw .wrongReceiver(frame.to) }
                if peer == nil {
                    silence?.cancel()
                    peer = frame.from
                    counters = transport.metrics.peer(frame.from)
                    transport.opened(context.channel, from: frame.from)
                    if let release: String = PeerRelease.read(frame, payload) {
                        note(release, of: frame.from)
                        exchangeRights(in: payload, with: frame.from, on: context.channel)
                    }
                }
                let delivers = !transport.links.isCut(from: frame.from, to: frame.to)
                switch frame.kind {
                case .messages:
                    guard delivers else { break }
                    try PeerTransport.decode(payload, frame, into: &events)
                    if frame.probe != .none { transport.received(frame.probe, from: frame.from) }
                case .snapshotBegin, .snapshotChunk, .snapshotEnd:
                    guard delivers else { return context.close(promise: nil) }
                    if intake == nil { intake = transport.makeIntake(context.channel, from: frame.from) }
                    if let kind = frame.kind.snapshotPiece { intake!.take(kind, payload) }
                case .snapshotAccepted: break
                }
            }) {}
        } catch {
            transport.logger.warning("peer connection refused", metadata: ["peer": "\(context.remoteAddress?.description ?? "?")", "reason": "\(error)"])
            context.close(promise: nil)
        }
        if let counters {
            counters.receivedBytes.add(uncountedBytes, ordering: .relaxed)
            uncountedBytes = 0
        }
        if let peer {
            let isInFrame = reader.heldBytes > 0 && !transport.links.isCut(from: peer, to: transport.identity.member)
            let interval = transport.identity.options.raft.heartbeatInterval
            standIn.afterRead(&events, isInFrame: isInFrame, interval: interval, now: SystemClock().now())
        }
        let held = reader.heldBytes + (intake?.waitingBytes ?? 0)
        if held > 0 || isHolding { transport.holds(held, on: context.channel) }
        isHolding = held > 0
        if !events.isEmpty { transport.received(events) }
    }

    /// The reply uses the peer's own connection, because this member does not dial one that was removed, and may not
    /// reach one behind a firewall. A greeting without a version gets no reply: it may be that of a snapshot.
    private func exchangeRights(in greeting: UnsafeRawBufferPointer, with peer: MemberID, on channel: any Channel) {
        guard let version: UInt64 = PeerFrame.rightsVersion(inGreeting: greeting) else { return }
        transport.recordRights(version, peer)
        let reply = PeerFrame.greeting(from: transport.identity, to: peer, rightsVersion: transport.ownRights())
        channel.writeAndFlush(channel.allocator.buffer(bytes: reply), promise: nil)
    }

    /// An upgrade is ordinary, so another release is not a warning.
    private func note(_ release: String, of peer: MemberID) {
        let before: String? = counters?.release.withLock { exchange(&$0, with: release) }
        guard release != before ?? Version.text else { return }
        transport.logger.info(
            release == Version.text ? "a peer runs the same release again" : "a peer runs another release",
            metadata: ["peer": "\(peer)", "release": "\(release)", "own-release": "\(Version.text)"])
    }

    private func isSecured(_ context: ChannelHandlerContext) -> Bool { (try? context.pipeline.syncOperations.context(handlerType: TLSGate.self)) != nil }

    func channelInactive(context: ChannelHandlerContext) {
        intake?.abandon()
        transport.closed(context.channel, from: peer)
        context.fireChannelInactive()
    }
    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
}
