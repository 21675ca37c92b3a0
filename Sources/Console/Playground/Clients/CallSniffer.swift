import NIOCore
import QuarterdeckGRPC
import QuarterdeckWire

/// Reads the bytes that pass between a client and its node, and reports their calls. It changes nothing.
final class CallSniffer: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer

    private enum Reader {
        /// The bytes so far may begin HTTP/2's preface.
        case undecided(ByteBuffer)
        case grpc(GRPCSniffer)
        case gateway(GatewaySniffer)
    }

    private static let methods = MethodTable(MethodID.table)

    private let connection: CallObservers
    private var reader = Reader.undecided(ByteBuffer())

    init(_ connection: CallObservers) { self.connection = connection }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        clientSent(unwrapInboundIn(data))
        context.fireChannelRead(data)
    }

    private func clientSent(_ bytes: ByteBuffer) {
        switch reader {
        case .grpc(let sniffer): bytes.withUnsafeReadableBytes(sniffer.clientSent)
        case .gateway(let sniffer): sniffer.clientSent(bytes)
        case .undecided(var first):
            first.writeImmutableBuffer(bytes)
            let isHTTP2 = zip(first.readableBytesView, GRPCSniffer.preface).allSatisfy(==)
            guard !isHTTP2 || first.readableBytes >= GRPCSniffer.preface.count else {
                return reader = .undecided(first)
            }
            reader =
                isHTTP2
                ? .grpc(GRPCSniffer(methods: Self.methods, observer: connection.grpc))
                : .gateway(GatewaySniffer(connection))
            clientSent(first)
        }
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        switch reader {
        case .grpc(let sniffer): unwrapOutboundIn(data).withUnsafeReadableBytes(sniffer.serverSent)
        case .gateway(let sniffer): sniffer.serverSent(unwrapOutboundIn(data))
        case .undecided: break
        }
        context.write(data, promise: promise)
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        if case .gateway(let sniffer) = reader { sniffer.end() }
        connection.closed()
    }
}
