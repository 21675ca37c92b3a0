import NIOCore
import NIOConcurrencyHelpers
import NIOPosix

/// Passes TCP connections on from one port of this machine to another, and can break them all while it goes on listening: what a device between
/// two members does when it forgets its connections. It can also lose what goes one way.
final class Relay: Sendable {
    enum Loss: Sendable { case nothing, requests, answers }

    private struct Plan {
        var loss = Loss.nothing
        /// gRPC calls that still pass as they are.
        var callsLeft = 0
        /// For the responses of all connections, in one queue. nil: no limit.
        var bytesPerSecond: Int?
        var freeAt = NIODeadline.uptimeNanoseconds(0)
        var responseBytes = 0
        func isOn(_ kind: Loss) -> Bool { loss == kind && callsLeft < 0 }
    }

    private let plan = NIOLockedValueBox(Plan())
    private struct State {
        var channels: [ObjectIdentifier: any Channel] = [:]
        var accepted = 0
    }
    private let state = NIOLockedValueBox(State())
    private let listener: NIOLockedValueBox<(any Channel)?> = NIOLockedValueBox(nil)

    /// - Parameter targets: with several, each connection goes to the next one, as at a load balancer.
    init(from port: Int, to targets: Int...) throws {
        let (state, plan) = (self.state, self.plan)
        let channel = try ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelOption(.autoRead, value: false)
            .childChannelInitializer { incoming in
                let target = state.withLockedValue {
                    $0.channels[ObjectIdentifier(incoming)] = incoming
                    $0.accepted += 1
                    return targets[$0.accepted % targets.count]
                }
                incoming.closeFuture.whenComplete { _ in state.withLockedValue { _ = $0.channels.removeValue(forKey: ObjectIdentifier(incoming)) } }
                return ClientBootstrap(group: incoming.eventLoop)
                    .channelOption(.tcpOption(.tcp_nodelay), value: 1)
                    .channelInitializer { outgoing in
                        outgoing.eventLoop.makeCompletedFuture { try outgoing.pipeline.syncOperations.addHandler(PassOn(to: incoming, .answers, plan)) }
                    }
                    .connect(host: "127.0.0.1", port: target)
                    .flatMapThrowing { outgoing in
                        try incoming.pipeline.syncOperations.addHandler(PassOn(to: outgoing, .requests, plan))
                    }
                    .flatMap { incoming.setOption(.autoRead, value: true) }
            }
            .bind(host: "127.0.0.1", port: port).wait()
        listener.withLockedValue { $0 = channel }
    }

    /// Connections taken so far.
    var accepted: Int { state.withLockedValue { $0.accepted } }

    var responseBytes: Int { plan.withLockedValue { $0.responseBytes } }

    /// Makes it a narrow tunnel.
    func limit(bytesPerSecond: Int) { plan.withLockedValue { $0.bytesPerSecond = bytesPerSecond } }

    /// - Parameter calls: gRPC calls that pass before.
    func lose(_ what: Loss, after calls: Int = 0) { plan.withLockedValue { $0 = Plan(loss: what, callsLeft: calls) } }

    /// Loses nothing any more. Connections that lost something are of no use.
    func heal() {
        lose(.nothing)
        breakConnections()
    }

    func breakConnections() {
        for channel in state.withLockedValue({ Array($0.channels.values) }) { channel.close(promise: nil) }
    }

    func close() {
        listener.withLockedValue { $0 }?.close(promise: nil)
        breakConnections()
    }

    /// Both ends live on one loop, and end together.
    private final class PassOn: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        private let other: any Channel
        private let kind: Loss
        private let plan: NIOLockedValueBox<Plan>
        private var counter = CallCounter()
        init(to other: any Channel, _ kind: Loss, _ plan: NIOLockedValueBox<Plan>) { (self.other, self.kind, self.plan) = (other, kind, plan) }
        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let buffer = unwrapInboundIn(data)
            let calls = kind == .requests ? counter.count(buffer.readableBytesView) : 0
            let isLost = plan.withLockedValue { plan in
                plan.callsLeft -= calls
                return plan.isOn(kind)
            }
            guard !isLost else { return }
            let arrival = plan.withLockedValue { plan -> NIODeadline? in
                guard kind == .answers else { return nil }
                plan.responseBytes += buffer.readableBytes
                guard let rate = plan.bytesPerSecond else { return nil }
                plan.freeAt = max(plan.freeAt, .now()) + .microseconds(Int64(buffer.readableBytes * 1_000_000 / rate))
                return plan.freeAt
            }
            guard let arrival else { return other.writeAndFlush(buffer, promise: nil) }
            context.eventLoop.scheduleTask(deadline: arrival) { [other] in other.writeAndFlush(buffer, promise: nil) }
        }
        func channelInactive(context: ChannelHandlerContext) { other.close(promise: nil) }
        func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
    }
}

/// Counts the calls that an HTTP/2 client begins, each with a HEADERS frame.
private struct CallCounter {
    /// At first the preface of the connection.
    private var bytesToSkip = 24
    private var header: [UInt8] = []

    mutating func count(_ bytes: some Sequence<UInt8>) -> Int {
        var calls = 0
        for byte in bytes {
            if bytesToSkip > 0 {
                bytesToSkip -= 1
                continue
            }
            header.append(byte)
            guard header.count == 9 else { continue }
            if header[3] == 1 { calls += 1 }
            bytesToSkip = Int(header[0]) << 16 | Int(header[1]) << 8 | Int(header[2])
            header = []
        }
        return calls
    }
}
