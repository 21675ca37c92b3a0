import Base
import Logging
import NIOCore
import NIOPosix
import QuarterdeckTLS
import Replica
import Synchronization
import Glibc

/// Where a member's peers listen.
struct PeerAddress: Hashable, Sendable {
    var id: MemberID
    var host: String
    var port: Int
    var isTLS = false
}

/// The connections between members: one out to each peer for what this member sends, one in from each for what it receives.
/// Messages are dropped, never queued without bound: consensus repeats what matters. A peer that is no member any more and asks all the same
/// is answered on the connection that it asks on.
///
/// Confined to the replica loop, hence @unchecked Sendable.
final class PeerTransport: @unchecked Sendable {
    /// Bytes on the way to one peer before messages to it are dropped: a few times what consensus keeps in flight.
    static let maxPendingBytes = 32 << 20
    /// The same for all peers together. Each has an equal share, so that a slow one cannot starve the others.
    static let maxTotalPendingBytes = 128 << 20
    /// A frame ends with the message that reaches this size. The receiver delivers only whole frames.
    static let frameBytes = 256 << 10
    /// Bytes kept while a connection is being made: enough for an election's messages.
    static let maxWaitingBytes = 256 << 10
    static let firstRetryDelay = TimeAmount.milliseconds(5)
    /// A connection that lived this long is made again at once when it ends. One that ended sooner waits like a failed attempt: the peer may be
    /// about to close its listener, or a proxy before it accepts what it cannot pass on.
    static let settledAfter = TimeAmount.milliseconds(100)
    static let maxRetryDelay = TimeAmount.milliseconds(500)
    /// Incoming connections at once, and two more for each peer. A further one pushes out the connection that has been silent for longest. So connections to this port
    /// cannot use up the descriptors that the log needs. (`DescriptorLimit`)
    static let maxStrangers = 64
    /// Time in which an incoming connection must bring a frame or a whole HTTP request. Set before `listen`.
    var firstFrameTimeout = TimeAmount.seconds(10)
    /// A peer that accepts this member's connection makes its own within this time. Set before `setPeers`.
    var dialBackTimeout = TimeAmount.seconds(5)
    /// Tests raise it, so that no timer makes a connection.
    var minRetryDelay = TimeAmount.zero

    let identity: NodeIdentity
    let loop: any EventLoop
    let links: any LinkPolicy
    /// Decides which messages a faulty link loses, doubles and delays.
    fileprivate var generator: SeededGenerator
    let metrics: NodeMetrics
    let logger: Logger
    private let post: ([ReplicaEvent]) -> Void
    private let intake: SnapshotIntakeFactory
    fileprivate let dialer: PeerDialer
    let rejections: RejectionLog
    /// News of connections. Set before `setPeers`.
    var note: (ReplicaNote) -> Void = { _ in }
    /// Only in a playground. Set before `setPeers`.
    var slowMotion: SlowMotion?
    /// For those who ask over HTTP.
    var memberList: () -> [Member] = { [] }
    /// This member's version of the accounts, for its greetings.
    var ownRights: () -> UInt64? = { nil }
    /// Receives a peer's version of the accounts, or nil if the peer cannot be reached. See `AccountSurvey`.
    var recordRights: (UInt64?, MemberID) -> Void = { _, _ in }
    /// How long the connection to a peer that has left stays: it has to be told that it was removed.
    static let farewell = TimeAmount.seconds(5)
    private var peers: [PeerLink] = []
    private var listeners: [any Channel] = []
    private var inbound: [ObjectIdentifier: any Channel] = [:]
    /// Those of them on which no frame has come, oldest first.
    private var silent: [any Channel] = []
    /// The connections on which a peer has said something, oldest first.
    private var inboundOfPeer: [MemberID: [any Channel]] = [:]
    var receiveBudget = ReceiveBudget()
    private(set) var isPaused = false
    private var isClosed = false

    init(identity: NodeIdentity, loop: any EventLoop, links: any LinkPolicy, generator: SeededGenerator, metrics: NodeMetrics, logger: Logger,
         dialer: PeerDialer = PeerDialer(), intake: @escaping SnapshotIntakeFactory, post: @escaping ([ReplicaEvent]) -> Void) {
        self.identity = identity
        self.loop = loop
        self.links = links
        self.generator = generator
        self.metrics = metrics
        self.logger = logger
        self.dialer = dialer
        rejections = RejectionLog(logger)
        self.intake = intake
        self.post = post
        links.observe { [weak self] in
            guard let self else { return }
            self.loop.execute { for link in self.peers { link.linkChanged() } }
        }
    }

    /// At an address that the node has taken already.
    func listen(at claimed: ClaimedPort, tls: TLSPort?) async throws {
        let bootstrap = claimed.url.isSocketFile ? listening(tls) : listening(tls).noticingLostHosts()
        let channel = try await claimed.listen(bootstrap, backlog: PeerTransport.backlog)
        try await loop.submit { self.listeners.append(channel) }.get()
    }

    private static let backlog: Int32 = 128

    private func listening(_ tls: TLSPort?) -> ServerBootstrap {
        let acceptor = tls.map { TLSAcceptor($0, loop: loop, rejections: rejections) }
        return ServerBootstrap(group: loop)
            .serverChannelOption(.backlog, value: PeerTransport.backlog)
            .serverChannelInitializer(AcceptPause.add(logger))
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelInitializer { channel in
                self.adopt(channel, through: acceptor)
            }
    }

    /// Hears a new connection from a peer; behind `acceptor`, once its handshake is over.
    func adopt(_ channel: any Channel, through acceptor: TLSAcceptor? = nil) -> EventLoopFuture<Void> {
        if isClosed { return loop.makeFailedFuture(ChannelError.alreadyClosed) }
        guard inbound.count < PeerTransport.maxStrangers + 2 * peers.count || pushOutOldest() else {
            rejections.note("rejected connection on peer endpoint", remote: channel.remoteAddress, "there are too many")
            return loop.makeFailedFuture(ConnectionRefused())
        }
        inbound[ObjectIdentifier(channel)] = channel
        silent.append(channel)
        if isPaused { _ = channel.setOption(.autoRead, value: false) }
        guard let acceptor else {
            return loop.makeCompletedFuture { try channel.pipeline.syncOperations.addHandler(PeerReceiver(transport: self)) }
        }
        // It may end before it is let in.
        channel.closeFuture.whenComplete { _ in self.closed(channel, from: nil) }
        return acceptor.accept(channel) { channel, _ in try channel.pipeline.syncOperations.addHandler(PeerReceiver(transport: self)) }
    }

    /// - Returns: false if every connection has brought a frame.
    private func pushOutOldest() -> Bool {
        guard let oldest = silent.first else { return false }
        rejections.note("rejected connection on peer endpoint", remote: oldest.remoteAddress, "there are too many, and this one has been silent for longest")
        forget(oldest)
        closeTransport(oldest).whenFailure { _ in }
        return true
    }

    private func forget(_ channel: any Channel) {
        inbound.removeValue(forKey: ObjectIdentifier(channel))
        receiveBudget.release(channel)
        silent.removeAll { $0 === channel }
    }

    /// Connects to whoever is new, anew to whoever moved, and leaves whoever is not named any more.
    /// - Parameter addresses: one for each peer URL. Those of one member are dialled in this order.
    func setPeers(_ addresses: [PeerAddress]) {
        loop.preconditionInEventLoop()
        guard !isClosed else { return }
        let wanted = addresses.filter { $0.id != identity.member }
        let byMember = Dictionary(grouping: wanted, by: \.id)
        for link in peers where byMember[link.address.id] != link.addresses {
            // One that moved is elsewhere from now on; what is on the way to its old address is of no use.
            if wanted.contains(where: { $0.id == link.address.id }) {
                drop(link)
                post([.peerUnreachable(link.address.id)])
            } else {
                retire(link)
            }
        }
        for address in wanted {
            if let link = peers.first(where: { $0.address.id == address.id }) {
                link.isRetired = false
                continue
            }
            let link = PeerLink(addresses: byMember[address.id, default: [address]], transport: self)
            peers.append(link)
            link.connect()
        }
        for link in peers { link.limitQueue() }
    }

    fileprivate var pendingLimitBytes: Int {
        min(PeerTransport.maxPendingBytes, PeerTransport.maxTotalPendingBytes / max(1, peers.count))
    }

    /// Bytes that wait to be sent to the peers. Call on the loop. It asks each connection, so it is not for every turn.
    var sendQueueBytes: Int { peers.reduce(0) { $0 + $1.queuedBytes } }

    /// Bytes of incomplete frames, and of snapshot chunks that wait for the disk. Call on the loop.
    var receiveQueueBytes: Int { receiveBudget.bytes }

    /// Records what a connection holds after a read. Beyond the total, the connection that holds most is closed.
    func holds(_ bytes: Int, on channel: any Channel) {
        guard let largest = receiveBudget.set(bytes, for: channel) else { return }
        rejections.note("closed a peer connection", remote: largest.remoteAddress,
                        "incomplete frames take too much memory")
        closeTransport(largest).whenFailure { _ in }
    }

    private func retire(_ link: PeerLink) {
        guard !link.isRetired else { return }
        link.isRetired = true
        let this = UncheckedBox((self, link))
        loop.scheduleTask(in: PeerTransport.farewell) { if this.value.1.isRetired { this.value.0.drop(this.value.1) } }
    }

    private func drop(_ link: PeerLink) {
        guard peers.contains(where: { $0 === link }) else { return }
        peers.removeAll { $0 === link }
        link.end()
    }

    /// The address that the peer is connected at, or else the one that is dialled next.
    func address(of peer: MemberID) -> PeerAddress? { peers.first { $0.address.id == peer }?.address }

    /// False if a message to the peer is lost at once: the link is cut, or there is no connection in either direction.
    func reaches(_ peer: MemberID) -> Bool {
        let isConnected = peers.contains { $0.address.id == peer && $0.channel != nil } || incomingCount(peer) > 0
        return isConnected && !links.isCut(from: identity.member, to: peer)
    }

    /// Sends a batch: one write a peer.
    func send(_ messages: [PeerMessage]) {
        guard !isClosed else { return }
        for message in messages {
            if let link = peers.first(where: { $0.address.id == message.to }), link.channel != nil || !link.isRetired {
                link.append(message)
            } else if let channel = inboundOfPeer[message.to]?.last, channel.isWritable,
                      !links.isCut(from: identity.member, to: message.to) {
                var frame = ByteWriter()
                PeerTransport.encode([message], cluster: identity.cluster, from: identity.member, to: message.to, into: &frame)
                channel.writeAndFlush(channel.allocator.buffer(bytes: frame.bytes), promise: nil)
            }
        }
        for link in peers { link.flush() }
    }

    func setPaused(_ paused: Bool) {
        isPaused = paused
        for link in peers { link.forgetProbe() }
        for channel in listeners { _ = channel.setOption(.autoRead, value: !paused) }
        for channel in inbound.values { _ = channel.setOption(.autoRead, value: !paused) }
    }

    /// Abruptly: connections are reset, what was written but not sent is lost.
    func close(abruptly: Bool) -> EventLoopFuture<Void> {
        isClosed = true
        var closes = listeners.map { $0.close() }
        for link in peers {
            link.dropHeld()
            link.stopProbing()
        }
        for channel in Array(inbound.values) + peers.compactMap(\.channel) {
            if abruptly { resetOnClose(channel) }
            closes.append(abruptly ? closeTransport(channel) : channel.close())
        }
        listeners = []
        peers = []
        return EventLoopFuture.andAllComplete(closes, on: loop)
    }

    /// One frame of these messages.
    fileprivate static func encode(_ messages: ArraySlice<PeerMessage>, _ probe: PeerFrame.Probe = .none, cluster: ClusterID, from: MemberID, to: MemberID,
                                   into writer: inout ByteWriter) {
        PeerFrame(kind: .messages, probe: probe, cluster: cluster, from: from, to: to).write(into: &writer) { writer in
            writer.writeVarint(UInt64(messages.count))
            for message in messages {
                let at = writer.bytes.count
                writer.write(0 as UInt32)
                message.encodeBody(into: &writer)
                let length = UInt32(writer.bytes.count - at - 4)
                writer.bytes.withUnsafeMutableBytes { $0.storeBytes(of: length.littleEndian, toByteOffset: at, as: UInt32.self) }
            }
        }
    }

    static func decode(_ payload: UnsafeRawBufferPointer, _ frame: PeerFrame, into events: inout [ReplicaEvent]) throws(PeerFrameFault) {
        do throws(DecodingFault) {
            var reader = ByteReader(payload)
            let count = try reader.readVarint()
            for _ in 0..<count {
                let length = Int(try reader.read(UInt32.self))
                guard length <= reader.remaining else { throw .truncated }
                var body = ByteReader(payload, offset: reader.offset, count: length)
                reader.offset += length
                events.append(.peer(try PeerMessage.decodeBody(&body, from: frame.from, to: frame.to)))
            }
        } catch { throw .decoding(error) }
    }

    // MARK: From the connections

    func received(_ events: [ReplicaEvent]) {
        guard !isClosed else { return }
        let events = slowMotion?.intercept(events) ?? events
        if !events.isEmpty { post(events) }
    }
    /// The first frame has come.
    func opened(_ channel: any Channel, from peer: MemberID) {
        silent.removeAll { $0 === channel }
        inboundOfPeer[peer, default: []].append(channel)
        peers.first { $0.address.id == peer }?.incomingOpened()
    }
    func closed(_ channel: any Channel, from peer: MemberID?) {
        forget(channel)
        guard let peer else { return }
        inboundOfPeer[peer]?.removeAll { $0 === channel }
        if inboundOfPeer[peer]?.isEmpty == true { inboundOfPeer[peer] = nil }
        peers.first { $0.address.id == peer }?.incomingClosed()
    }
    func received(_ probe: PeerFrame.Probe, from peer: MemberID) {
        guard let link = peers.first(where: { $0.address.id == peer }) else { return }
        switch probe {
        case .none: break
        case .question(let number): link.send(.answer(number))
        case .answer(let number): link.returned(number)
        }
    }
    fileprivate func incomingCount(_ peer: MemberID) -> Int { inboundOfPeer[peer]?.count ?? 0 }
    fileprivate func found(_ peer: MemberID) { if !isClosed { note(.peerFound(peer)) } }
    fileprivate func lost(_ peer: MemberID) {
        // Over a cut link no word of the connection's end would come either.
        guard !isClosed, !links.isCut(from: peer, to: identity.member) else { return }
        note(.peerLost(peer))
        post([.peerUnreachable(peer)])
    }
    /// Not while the link is cut: across a broken network nothing would be learned either.
    fileprivate func gone(_ peer: MemberID) {
        guard !isClosed, !links.isCut(from: identity.member, to: peer), !links.isCut(from: peer, to: identity.member) else { return }
        received([.peerGone(peer)])
    }
    fileprivate var mayConnect: Bool { !isClosed }
    /// A peer that cannot be reached for want of the right certificate stays so until somebody reads of it.
    fileprivate func noteTLS(_ address: PeerAddress?, _ reason: String) {
        let url = address.map { " \($0.id) at \(NodeURL(scheme: "https", host: $0.host, port: $0.port))" } ?? ""
        rejections.note("no TLS connection to peer\(url)", remote: nil, reason)
    }
    func makeIntake(_ channel: any Channel, from peer: MemberID) -> SnapshotIntake { intake(channel, peer) }
}

/// Makes the receiver of a snapshot that a peer begins to stream on a connection.
typealias SnapshotIntakeFactory = (any Channel, MemberID) -> SnapshotIntake

/// Makes the next close a reset: the peer learns of it at once and nothing more is delivered.
func resetOnClose(_ channel: any Channel) {
    (channel as? any SocketOptionProvider)?.setSoLinger(linger(l_onoff: 1, l_linger: 0)).whenFailure { _ in }
}

/// The outgoing connection to one peer, and what is known of the peer's life.
///
/// The peer is gone when nothing is left of its connections, neither the one to it nor those from it, and a new one is refused at once. A
/// connection that merely broke is made again; a host that does not answer refuses nothing. Everything it sent was read before its connections
/// ended, so no message of it comes after the news; should one come all the same, the news is repeated with each attempt.
private final class PeerLink {
    private var rotation: PeerAddressRotation
    var address: PeerAddress { rotation.current }
    var addresses: [PeerAddress] { rotation.addresses }
    /// The peer has answered a probe since this connection was made.
    private var isConfirmed = false
    private unowned let transport: PeerTransport
    // Each frame needs these, and reading `transport` takes a strong reference.
    private let cluster: ClusterID
    private let sender: MemberID
    private(set) var channel: (any Channel)?
    private var isConnecting = false
    private var retryDelay = PeerTransport.firstRetryDelay
    private var retry: Scheduled<Void>?
    private var connectedAt = NIODeadline.now()
    /// Open connections on which the peer sends.
    private var incoming = 0
    /// The peer is no member any more. The link lives a little longer, but a connection that ends is not made again.
    var isRetired = false
    private var hasEnded = false
    /// It showed life once: one that was never there is not gone.
    private var wasSeen = false
    private var messages: [PeerMessage] = []
    private var waiting = ByteWriter()
    private let counters: PeerCounters
    private var warnings = ThrottledLog()
    /// Frames that a link fault holds back.
    private var line = DelayLine<[UInt8]>()
    private var lineTimer: Scheduled<Void>?
    private var meter = RoundTripMeter()
    private var probeTimer: Scheduled<Void>?

    init(addresses: [PeerAddress], transport: PeerTransport) {
        rotation = PeerAddressRotation(addresses)
        let address = rotation.current
        self.transport = transport
        cluster = transport.identity.cluster
        sender = transport.identity.member
        counters = transport.metrics.peer(address.id)
        // It may have been heard before it was known.
        incoming = transport.incomingCount(address.id)
        wasSeen = incoming > 0
    }

    func connect() {
        guard transport.mayConnect, !hasEnded, !isRetired, channel == nil, !isConnecting else { return }
        isConnecting = true
        retry?.cancel()
        retry = nil
        // Held until the attempt has ended and the connection is closed: both may come after the node's own end.
        let transport = transport
        let this = UncheckedBox(self)
        transport.dialer.connect(host: address.host, port: address.port, isTLS: address.isTLS, on: transport.loop) { channel in
            try channel.pipeline.syncOperations.addHandler(PeerSender(transport, peer: this.value.address.id) { withExtendedLifetime(transport) { this.value.disconnected() } })
        }.whenComplete { result in withExtendedLifetime(transport) { this.value.connected(result) } }
    }

    private func connected(_ result: Result<any Channel, any Error>) {
        isConnecting = false
        switch result {
        case .success(let channel):
            guard transport.mayConnect, !hasEnded else { return channel.close(promise: nil) }
            self.channel = channel
            rotation.connected()
            isConfirmed = false
            limitQueue()
            connectedAt = .now()
            wasSeen = true
            transport.found(address.id)
            write(PeerFrame.greeting(from: transport.identity, to: address.id, rightsVersion: transport.ownRights()))
            if !waiting.bytes.isEmpty { writeWaiting() }
            sendProbe()
            expectIncoming(beside: channel)
        case .failure(let error):
            if error is TLSFault || error is NodeError {
                transport.noteTLS(address, "\(error)")
            } else {
                report(PeerLink.isRefusal(error) ? "connection refused" : "\(error)")
            }
            let step = rotation.failed(isRefusal: PeerLink.isRefusal(error))
            guard case .wait(let allRefused) = step else { return connect() }
            if !waiting.bytes.isEmpty { counters.sendFailures.add(1, ordering: .relaxed) }
            waiting.bytes.removeAll()
            if incoming == 0 { transport.recordRights(nil, address.id) }
            if wasSeen && incoming == 0 && allRefused { transport.gone(address.id) }
            retryLater()
        }
    }

    /// A peer sends only on connections that it has dialled, so this member receives nothing without one.
    private func expectIncoming(beside channel: any Channel) {
        let this = UncheckedBox((self, transport))
        let timer = transport.loop.scheduleTask(in: transport.dialBackTimeout) {
            let (link, transport) = this.value
            guard link.incoming == 0, !link.isRetired, transport.mayConnect, !transport.isPaused,
                !transport.links.isCut(from: link.address.id, to: link.sender)
            else { return }
            transport.logger.warning(
                "a peer accepts connections but has not dialled this member: it must reach this member's peer URL",
                metadata: ["peer": "\(link.address.id)"])
        }
        channel.closeFuture.whenComplete { _ in timer.cancel() }
    }

    /// Logs a failing URL once, until it works again. A member's only URL is logged when the retries have slowed down,
    /// so that members which start together log nothing.
    private func report(_ reason: String) {
        guard transport.mayConnect, !hasEnded else { return }
        guard addresses.count > 1 || retryDelay == PeerTransport.maxRetryDelay, rotation.markReported() else { return }
        let url = NodeURL(scheme: address.isTLS ? "https" : "http", host: address.host, port: address.port)
        transport.logger.warning(
            "cannot connect to a peer URL", metadata: ["peer": "\(address.id)", "url": "\(url)", "reason": "\(reason)"])
    }

    func limitQueue() {
        guard let channel else { return }
        let limit = transport.pendingLimitBytes
        channel.setOption(.writeBufferWaterMark, value: .init(low: limit, high: limit))
            .whenFailure { _ in channel.close(promise: nil) }
    }

    var queuedBytes: Int {
        let inChannel = try? channel?.syncOptions?.getOption(.bufferedWritableBytes)
        return (inChannel ?? 0) + waiting.bytes.count + line.heldBytes
    }

    private func disconnected() {
        guard channel != nil else { return }
        channel = nil
        stopProbing()
        dropHeld()
        guard !hasEnded, !isRetired else { return }
        transport.lost(address.id)
        if !isConfirmed {
            // A proxy or another member may accept connections at this address, so the next URL gets its turn.
            report("the connection was closed before the member answered")
            rotation.advance()
        }
        if NIODeadline.now() - connectedAt >= PeerTransport.settledAfter {
            retryDelay = PeerTransport.firstRetryDelay
            connect()
        } else {
            retryLater()
        }
    }

    /// Nothing is sent to the peer any more.
    func end() {
        hasEnded = true
        // An ended link reports no loss, so /metrics would list a removed member as connected forever.
        counters.isConnected.store(false, ordering: .relaxed)
        if isRetired { counters.release.withLock { $0 = nil } }
        retry?.cancel()
        retry = nil
        stopProbing()
        dropHeld()
        waiting.bytes.removeAll()
        messages.removeAll()
        channel?.close(promise: nil)
    }

    /// The first frame came on a connection from the peer.
    func incomingOpened() {
        incoming += 1
        // It has just started. The next retry may be half a second away, and its election or its catch-up waits for it.
        if incoming == 1 { connect() }
        wasSeen = true
    }

    func incomingClosed() {
        incoming -= 1
        // Gone, or only this connection? The outgoing one tells by ending too; without one, an attempt does.
        if incoming == 0 { connect() }
    }

    private static func isRefusal(_ error: any Error) -> Bool {
        if let error = error as? IOError { return error.errnoCode == ECONNREFUSED }
        guard let error = error as? NIOConnectionError, !error.connectionErrors.isEmpty else { return false }
        return error.connectionErrors.allSatisfy { ($0.error as? IOError)?.errnoCode == ECONNREFUSED }
    }

    private func retryLater() {
        guard transport.mayConnect else { return }
        let this = UncheckedBox(self)
        let transport = transport
        retry = transport.loop.scheduleTask(in: max(retryDelay, transport.minRetryDelay)) {
            _ = transport
            this.value.connect()
        }
        retryDelay = min(retryDelay * 2, PeerTransport.maxRetryDelay)
    }

    func append(_ message: PeerMessage) { messages.append(message) }

    func flush() {
        guard !messages.isEmpty else { return }
        defer { messages.removeAll(keepingCapacity: true) }
        if let treatment = transport.links.treatment(from: sender, to: address.id) {
            worsen(treatment)
            if messages.isEmpty { return }
            if treatment.takesTime { return hold() }
        }
        // What was held back goes first.
        if !line.isEmpty { linkChanged() }
        var next = 0
        while next < messages.count {
            guard channel?.isWritable ?? (waiting.bytes.count < PeerTransport.maxWaitingBytes) else {
                counters.sendFailures.add(UInt64(messages.count - next), ordering: .relaxed)
                // A missing connection has its own line in the log.
                if channel != nil {
                    let facts: Logger.Metadata = ["peer": "\(address.id)", "bytes": "\(transport.pendingLimitBytes)"]
                    warnings.warn("dropping messages: a peer's queue is full", to: transport.logger, metadata: facts)
                }
                return
            }
            next = encodeFrame(from: next, into: &waiting)
            if channel != nil { writeWaiting() }
        }
    }

    /// Encodes one frame of the messages that wait.
    /// - Returns: the position of the first message that is not in it.
    private func encodeFrame(from first: Int, into writer: inout ByteWriter) -> Int {
        var end = first + 1
        var bytes = 0
        // The last message is not measured: nothing can follow it.
        while end < messages.count {
            bytes += messages[end - 1].payloadBytes
            guard bytes < PeerTransport.frameBytes else { break }
            end += 1
        }
        PeerTransport.encode(messages[first..<end], cluster: cluster, from: sender, to: address.id, into: &writer)
        return end
    }

    // MARK: The way there and back

    private func sendProbe() {
        guard channel != nil, !hasEnded, transport.mayConnect else { return }
        if !transport.isPaused {
            counters.isSilent.store(meter.isSilent, ordering: .relaxed)
            send(meter.ask(at: .now()))
        }
        let this = UncheckedBox(self)
        let transport = transport
        probeTimer = transport.loop.scheduleTask(in: RoundTripMeter.interval) {
            _ = transport
            this.value.sendProbe()
        }
    }

    func stopProbing() {
        probeTimer?.cancel()
        probeTimer = nil
    }

    func returned(_ number: UInt16) {
        if channel != nil, !isConfirmed {
            isConfirmed = true
            rotation.confirm()
        }
        counters.isSilent.store(false, ordering: .relaxed)
        if let time = meter.answered(number, at: .now()) { counters.roundTrip.record(nanoseconds: time.nanoseconds) }
    }

    func forgetProbe() { meter.forget() }

    /// In a frame of its own, which a faulty link treats as any other.
    func send(_ probe: PeerFrame.Probe) {
        guard let channel, channel.isWritable else { return }
        var frame = ByteWriter()
        PeerTransport.encode([], probe, cluster: transport.identity.cluster, from: transport.identity.member, to: address.id, into: &frame)
        guard let treatment = transport.links.treatment(from: transport.identity.member, to: address.id) else { return write(frame.bytes) }
        for _ in 0..<treatment.copies(using: &transport.generator) {
            if treatment.takesTime { hold(frame.bytes) } else { write(frame.bytes) }
        }
    }

    // MARK: Link faults

    /// Loses and doubles messages.
    private func worsen(_ treatment: LinkTreatment) {
        guard treatment.isCut || treatment.lossShare > 0 || treatment.duplicateShare > 0 else { return }
        messages = messages.flatMap { [PeerMessage](repeating: $0, count: treatment.copies(using: &transport.generator)) }
    }

    /// Puts the messages that wait into the line.
    private func hold() {
        var next = 0
        while next < messages.count {
            var frame = ByteWriter()
            next = encodeFrame(from: next, into: &frame)
            hold(frame.bytes)
        }
    }

    private func hold(_ frame: [UInt8]) {
        let now = PeerLink.now()
        followTreatment(at: now)
        if line.put(frame, bytes: frame.count, at: now, using: &transport.generator), lineTimer == nil { armLine() }
    }

    private static func now() -> Int64 { Int64(NIODeadline.now().uptimeNanoseconds) }

    private func followTreatment(at now: Int64) {
        let treatment = transport.links.treatment(from: transport.identity.member, to: address.id) ?? LinkTreatment()
        line.change(to: treatment, at: now, using: &transport.generator)
        if treatment.isCut { waiting.bytes.removeAll() }
    }

    func linkChanged() {
        followTreatment(at: PeerLink.now())
        release()
    }

    func dropHeld() {
        line.removeAll()
        lineTimer?.cancel()
        lineTimer = nil
    }

    /// Sends what is due.
    private func release() {
        let now = PeerLink.now()
        while let bytes = line.take(at: now) {
            if let channel {
                if channel.isWritable { write(bytes) }
            } else if waiting.bytes.count < PeerTransport.maxWaitingBytes {
                waiting.bytes += bytes
            }
        }
        armLine()
    }

    private func armLine() {
        lineTimer?.cancel()
        lineTimer = nil
        guard let due = line.nextDue, transport.mayConnect else { return }
        let this = UncheckedBox(self)
        let transport = transport
        lineTimer = transport.loop.scheduleTask(deadline: .uptimeNanoseconds(UInt64(max(0, due)))) {
            _ = transport
            // A cancelled task may still run (see `LoopTimer`), so this need not be the current one.
            this.value.lineTimer.take()?.cancel()
            this.value.release()
        }
    }

    private func writeWaiting() {
        write(waiting.bytes)
        waiting.bytes.removeAll(keepingCapacity: waiting.bytes.capacity <= 64 << 10)
    }

    private func write(_ bytes: [UInt8]) {
        guard let channel else { return }
        counters.sentBytes.add(UInt64(bytes.count), ordering: .relaxed)
        // A promise would double the cost of a small write. The channel counts its pending bytes itself, and a failed write closes it.
        channel.pipeline.syncOperations.writeAndFlush(NIOAny(ByteBuffer(bytes: bytes)), promise: nil)
    }
}

/// Watches an outgoing connection. It brings only the reply to the greeting, and messages to a removed member.
private final class PeerSender: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer
    private let transport: PeerTransport
    private let peer: MemberID
    private let closed: () -> Void
    private var reader = PeerFrameReader()
    init(_ transport: PeerTransport, peer: MemberID, closed: @escaping () -> Void) {
        self.transport = transport
        self.peer = peer
        self.closed = closed
    }
    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        reader.append(unwrapInboundIn(data))
        var events: [ReplicaEvent] = []
        do throws(PeerFrameFault) {
            while try reader.next({ frame, payload throws(PeerFrameFault) in
                guard frame.cluster == transport.identity.cluster else { throw .wrongCluster(frame.cluster) }
                guard frame.to == transport.identity.member, frame.from == peer else { throw .wrongReceiver(frame.to) }
                if frame.kind == .messages, let version = PeerFrame.rightsVersion(inGreeting: payload) {
                    transport.recordRights(version, peer)
                }
                if frame.kind == .messages, !transport.links.isCut(from: frame.from, to: frame.to) { try PeerTransport.decode(payload, frame, into: &events) }
            }) {}
        } catch {
            transport.logger.warning("peer connection refused", metadata: ["peer": "\(peer)", "reason": "\(error)"])
            context.close(promise: nil)
        }
        transport.holds(reader.heldBytes, on: context.channel)
        if !events.isEmpty { transport.received(events) }
    }
    func channelInactive(context: ChannelHandlerContext) {
        transport.receiveBudget.release(context.channel)
        closed()
    }
    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // With TLS 1.3 the other side's verdict on our certificate comes after the handshake.
        if let error = error as? TLSError, !error.isHandshake, error.cause != .end {
            transport.noteTLS(transport.address(of: peer), TLSFault(error, side: .peer, accepting: false).description)
        }
        context.close(promise: nil)
    }
}
