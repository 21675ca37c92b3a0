import Base
import Foundation
import Logging
import NIOConcurrencyHelpers
import NIOCore
import NIOPosix
import QuarterdeckTestSupport
import Replica
import Synchronization
import Testing
@testable import Server

/// What a member concludes from its connections to a peer. The peer is played by plain sockets.
@Suite(.serialized) struct PeerTransportTests {
    private static let own = MemberID(1), peer = MemberID(2)

    private struct LineCollector: LogHandler {
        let lines = NIOLockedValueBox<[String]>([])
        var metadata: Logger.Metadata = [:]
        var logLevel = Logger.Level.info

        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { metadata[key] }
            set { metadata[key] = newValue }
        }

        func log(event: LogEvent) { lines.withLockedValue { $0.append("\(event.message)") } }
    }

    @Test func aPeerThatDoesNotDialBackIsLogged() async throws {
        let bed = try await Bed(dialBackTimeout: .milliseconds(1))
        try await eventually("the warning") {
            bed.log.lines.withLockedValue { $0.contains { $0.contains("has not dialled this member") } }
        }
        try await bed.end()
    }

    /// A transport of member 1 and a port at which member 2 listens or does not.
    private final class Bed {
        let group = MultiThreadedEventLoopGroup.singleton
        let events = NIOLockedValueBox<[ReplicaEvent]>([])
        let accepted = NIOLockedValueBox<[any Channel]>([])
        /// Bytes from the transport to the peer.
        let sent = NIOLockedValueBox<[UInt8]>([])
        let found = NIOLockedValueBox(0)
        let log = LineCollector()
        let transport: PeerTransport
        let ownPort: Int
        var listener: (any Channel)?
        private(set) var peerPort = 0

        init(links: any LinkPolicy = OpenLinks(), firstFrameTimeout: TimeAmount = .seconds(10),
             dialBackTimeout: TimeAmount = .hours(1)) async throws {
            let events = self.events
            let logger = Logger(label: "test") { [log] _ in log }
            let identity = NodeIdentity(cluster: ClusterID(7), member: own, name: "n1", options: ReplicaOptions())
            transport = PeerTransport(identity: identity, loop: group.next(), links: links, generator: SeededGenerator(seed: 1), metrics: NodeMetrics(), logger: logger,
                                      intake: { _, _ in preconditionFailure("no snapshots here") }, post: { new in events.withLockedValue { $0 += new } })
            transport.firstFrameTimeout = firstFrameTimeout
            transport.dialBackTimeout = dialBackTimeout
            ownPort = try await transport.listenOnFreePort()
            try await listen()
            let address = PeerAddress(id: peer, host: "127.0.0.1", port: peerPort)
            let transport = self.transport
            let found = self.found
            try await transport.loop.submit {
                transport.note = { if case .peerFound = $0 { found.withLockedValue { $0 += 1 } } }
                transport.setPeers([address])
            }.get()
            try await isConnected(1)
        }

        func listen() async throws {
            let (accepted, sent) = (self.accepted, self.sent)
            listener = try await ServerBootstrap(group: group)
                .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
                .childChannelInitializer { channel in
                    accepted.withLockedValue { $0.append(channel) }
                    return channel.eventLoop.makeCompletedFuture { try channel.pipeline.syncOperations.addHandler(Collector(sent)) }
                }
                .bind(host: "127.0.0.1", port: peerPort).get()
            peerPort = listener!.localAddress!.port!
        }

        /// At both ends: one that breaks before the transport has it was never there to be lost.
        func isConnected(_ times: Int) async throws {
            try await eventually("connection \(times)") { accepted.withLockedValue { $0.count } >= times && found.withLockedValue { $0 } >= times }
        }

        /// A connection from the peer, on which it says something.
        func connectAsPeer() async throws -> any Channel {
            let channel = try await connectSaying(cluster: ClusterID(7), to: own)
            try await eventually("the peer's message") { heard > 0 }
            return channel
        }

        /// A connection on which nothing comes.
        func connect() async throws -> any Channel { try await ClientBootstrap(group: group).connect(host: "127.0.0.1", port: ownPort).get() }

        /// A connection on which one message comes, for whomever.
        func connectSaying(cluster: ClusterID, to receiver: MemberID) async throws -> any Channel {
            let channel = try await connect()
            try await say(on: channel, cluster: cluster, to: receiver)
            return channel
        }

        func say(on channel: any Channel, cluster: ClusterID, to receiver: MemberID) async throws {
            var writer = ByteWriter()
            PeerFrame(kind: .messages, cluster: cluster, from: peer, to: receiver).write(into: &writer) { body in
                let at = body.bytes.count + 5
                body.writeVarint(1)
                body.write(0 as UInt32)
                PeerMessage(from: peer, to: receiver, body: .notLeader(number: 1)).encodeBody(into: &body)
                let length = UInt32(body.bytes.count - at)
                body.bytes.withUnsafeMutableBytes { $0.storeBytes(of: length.littleEndian, toByteOffset: at - 4, as: UInt32.self) }
            }
            try await channel.writeAndFlush(ByteBuffer(bytes: writer.bytes)).get()
        }

        private func count(_ matches: (ReplicaEvent) -> Bool) -> Int { events.withLockedValue { $0.count(where: matches) } }
        var lost: Int { count { if case .peerUnreachable(peer) = $0 { true } else { false } } }
        var gone: Int { count { if case .peerGone(peer) = $0 { true } else { false } } }
        var heard: Int { count { if case .peer = $0 { true } else { false } } }

        func resetAccepted() {
            for channel in accepted.withLockedValue({ $0 }) {
                resetOnClose(channel)
                channel.close(promise: nil)
            }
        }

        func end() async throws {
            let transport = self.transport
            try await transport.loop.flatSubmit { transport.close(abruptly: true) }.get()
            try? await listener?.close().get()
            resetAccepted()
        }
    }

    /// Earlier releases send no field, and later ones may send more. No greeting may cost the connection.
    @Test(arguments: [
        ("", "0.1.0"), ("\u{5}0.9.1", "0.9.1"), ("\u{3}1.0more", "1.0"), ("\u{3}1\"\n", nil), ("\u{9}1", nil),
    ])
    func aGreetingNamesThePeersRelease(field: String, release: String?) async throws {
        let bed = try await Bed()
        let channel: any Channel = try await bed.connect()
        var writer = ByteWriter()
        PeerFrame(kind: .messages, cluster: ClusterID(7), from: Self.peer, to: Self.own).write(into: &writer) {
            $0.write([0] + Array(field.utf8))
        }
        try await channel.writeAndFlush(ByteBuffer(bytes: writer.bytes)).get()
        try await bed.say(on: channel, cluster: ClusterID(7), to: Self.own)
        try await eventually("the peer's message") { bed.heard > 0 }
        #expect(bed.transport.metrics.peer(Self.peer).release.withLock { $0 } == release)
        try await eventually("our own release") { bed.sent.withLockedValue { $0.contains(Array(Version.text.utf8)) } }
        try await bed.end()
    }

    @Test func peerWhoseConnectionsAreClosedAndRefusedIsGone() async throws {
        let bed = try await Bed()
        let incoming = try await bed.connectAsPeer()
        // As the kernel does for a process that was killed: everything at once.
        try await bed.listener!.close().get()
        bed.resetAccepted()
        try await incoming.close().get()
        try await eventually("the news") { bed.gone > 0 }
        #expect(bed.lost == 1)
        // Said again while nobody listens, until it is back; and when it goes again.
        try await eventually("the same news") { bed.gone > 1 }
        try await bed.listen()
        try await bed.isConnected(2)
        let before = bed.gone
        try await bed.listener!.close().get()
        bed.resetAccepted()
        try await eventually("the second news") { bed.gone > before }
        try await bed.end()
    }

    @Test func restartedPeerIsDialledWhenItConnects() async throws {
        let bed = try await Bed()
        let transport = bed.transport
        try await transport.loop.submit { transport.minRetryDelay = .hours(1) }.get()
        let incoming = try await bed.connectAsPeer()
        try await bed.listener!.close().get()
        bed.resetAccepted()
        try await eventually("the loss") { bed.lost > 0 }
        try await incoming.close().get()
        try await eventually("the refusal") { bed.gone > 0 }
        try await bed.listen()
        _ = try await bed.connectAsPeer()
        try await bed.isConnected(2)
        try await bed.end()
    }

    @Test func connectionThatBreaksAndIsMadeAgainIsNoEnd() async throws {
        let bed = try await Bed()
        for round in 1...5 {
            bed.resetAccepted()
            try await bed.isConnected(round + 1)
            try await eventually("the loss") { bed.lost == round }
        }
        #expect(bed.gone == 0)
        try await bed.end()
    }

    @Test func peerThatIsStillHeardIsNotGone() async throws {
        let bed = try await Bed()
        let incoming = try await bed.connectAsPeer()
        // Its listener is closed, or a firewall refuses; but it still sends.
        try await bed.listener!.close().get()
        bed.resetAccepted()
        try await eventually("the loss") { bed.lost == 1 }
        let heard = bed.heard
        let second = try await bed.connectAsPeer()
        try await eventually("another message") { bed.heard > heard }
        #expect(bed.gone == 0)
        try await incoming.close().get()
        try await second.close().get()
        try await eventually("the news") { bed.gone > 0 }
        try await bed.end()
    }

    @Test func messagesToAPeerThatDoesNotReadAreDroppedUntilItReadsAgain() async throws {
        let bed = try await Bed()
        let transport = bed.transport, counters = transport.metrics.peer(Self.peer)
        let socket = try #require(bed.accepted.withLockedValue { $0.first })
        let keys = [[UInt8](repeating: 1, count: 1 << 20)]
        let message = PeerMessage(from: Self.own, to: Self.peer, body: .leaseState(number: 1, remainingSeconds: 1, grantedSeconds: 1, keys: keys))
        var sent: Int { Int(counters.sentBytes.load(ordering: .relaxed)) }
        var dropped: UInt64 { counters.sendFailures.load(ordering: .relaxed) }

        try await socket.setOption(.autoRead, value: false).get()
        try await transport.loop.submit { for _ in 0..<200 { transport.send([message]) } }.get()
        // The kernel's buffers take a few megabytes more.
        #expect(sent > PeerTransport.maxPendingBytes && sent < 2 * PeerTransport.maxPendingBytes)
        #expect(dropped > 0)

        try await socket.setOption(.autoRead, value: true).get()
        let (sentBefore, droppedBefore) = (sent, dropped)
        try await eventually("all that was sent") { bed.sent.withLockedValue { $0.count } >= sentBefore }
        try await transport.loop.submit { transport.send([message]) }.get()
        #expect(sent > sentBefore + 1 << 20 && dropped == droppedBefore)
        try await bed.end()
    }

    // MARK: Silent connections

    /// Each would keep a descriptor that the log needs.
    @Test func silentConnectionsAreClosedAndPeersStay() async throws {
        let bed = try await Bed(firstFrameTimeout: .milliseconds(200))
        let peer = try await bed.connectAsPeer()
        for text in ["", "GET /mem", "\0\0"] {
            let silent = try await bed.connect()
            if !text.isEmpty { try await silent.writeAndFlush(ByteBuffer(string: text)).get() }
            try await eventually("the end of a connection that brought \"\(text)\"") { !silent.isActive }
        }
        #expect(peer.isActive)
        try await bed.end()
    }

    @Test func tooManySilentConnectionsPushOutTheOldest() async throws {
        let bed = try await Bed()
        let peer = try await bed.connectAsPeer()
        // The bed's peer has one of the two places of a peer.
        let room = PeerTransport.maxStrangers + 1
        var silent: [any Channel] = []
        for _ in 0..<room + 5 { silent.append(try await bed.connect()) }
        try await eventually("room") { silent.prefix(5).allSatisfy { !$0.isActive } }
        #expect(silent.dropFirst(5).allSatisfy(\.isActive) && peer.isActive)
        let heard = bed.heard
        _ = try await bed.connectAsPeer()
        try await eventually("a peer's message") { bed.heard > heard }
        for channel in silent { channel.close(promise: nil) }
        try await bed.end()
    }

    /// While a playground cuts a link nothing passes, and the peer must not take the connection for a silent one.
    @Test func everyConnectionBeginsWithAFrame() async throws {
        struct CutLinks: LinkPolicy {
            func treatment(from: MemberID, to: MemberID) -> LinkTreatment? {
                var treatment = LinkTreatment()
                treatment.isCut = true
                return treatment
            }
            func observe(_ changed: @escaping @Sendable () -> Void) {}
        }
        let bed = try await Bed(links: CutLinks())
        try await eventually("a frame") { bed.sent.withLockedValue { $0.count } > PeerFrame.headerSize }
        var reader = PeerFrameReader()
        reader.append(ByteBuffer(bytes: bed.sent.withLockedValue { $0 }))
        var sender: MemberID?
        _ = try reader.next { frame, _ in sender = frame.from }
        #expect(sender == Self.own)
        try await bed.end()
    }

    private final class Collector: ChannelInboundHandler, Sendable {
        typealias InboundIn = ByteBuffer
        private let bytes: NIOLockedValueBox<[UInt8]>
        init(_ bytes: NIOLockedValueBox<[UInt8]>) { self.bytes = bytes }
        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let part = unwrapInboundIn(data)
            bytes.withLockedValue { $0 += [UInt8](buffer: part) }
        }
    }

    /// Incident 50: a message that is not for this member of this cluster ends its connection, and is not looked at.
    @Test(arguments: [(ClusterID(8), MemberID(1)), (ClusterID(7), MemberID(3)), (ClusterID(8), MemberID(3))])
    func whatIsForAnotherIsNotTaken(_ cluster: ClusterID, _ receiver: MemberID) async throws {
        let bed = try await Bed()
        let stray = try await bed.connectSaying(cluster: cluster, to: receiver)
        try await stray.closeFuture.get()
        #expect(bed.heard == 0)
        // The right one is heard as before.
        _ = try await bed.connectAsPeer()
        try await bed.end()
    }
}
