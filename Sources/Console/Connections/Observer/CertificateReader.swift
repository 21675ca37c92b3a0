import Base
import Client
import NIOCore
import NIOPosix
import QuarterdeckCrypto
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckTLS

/// The chain that a port presents.
package struct PortCertificates: Hashable, Sendable {
    /// The leaf, then the intermediates on its way to an authority. Their subjects are their common names.
    var chain: [CertificateDates]
    /// The certificate in this client's CA file at which the chain ends. nil: it ends at none of them.
    var authority: CertificateDates?
    /// The topmost issuer: its name, and the identifier of its key.
    var issuer = ""
    var issuerKey: [UInt8] = []
    /// etcd's --auto-tls makes such certificates, and does not verify them.
    var isSelfSigned = false
    var namesHost = true
    var allowsServer = true
    var allowsClient = true
}

/// Reads a cluster's certificates: those in the client's files, and those that the members present.
struct CertificateReader: Sendable {
    private static let timeout = TimeAmount.seconds(2)
    /// Stands for the path of a certificate that a tunnel has read when it opened.
    private static let fetched = "that was read from the node"

    private let configuration: ClientConfiguration

    init(_ configuration: ClientConfiguration) { self.configuration = configuration }

    /// The client's certificate and its authority, as far as they can be read. A bundle may keep an old
    /// authority that signs nothing, so without a known use only the one that ends last counts.
    func ofFiles() -> [CertificateDates] {
        let trusted = Self.trusted(configuration.tls)
        let file = configuration.tls?.certificateFile
        let path = CertificatePath(Self.certificates(in: file, or: configuration.tls?.certificatePEM), trusted: trusted)
        let own = path.flatMap { ([$0.leaf] + $0.intermediates).min { $0.notAfter < $1.notAfter } }
        let authority = path?.authority ?? trusted.max { $0.notAfter < $1.notAfter }
        return [authority.map(dates), own.map { Self.dates($0, "the client certificate \(file ?? Self.fetched)") }]
            .compactMap(\.self)
    }

    /// Connects once, without sending a request. It does not verify the certificates: an expired one would end the
    /// handshake, and the peers may have an authority that this client does not know.
    func read(at endpoint: Endpoint) async -> Outcome<PortCertificates> {
        let presented: [X509Certificate]
        do {
            presented = try await chain(at: endpoint)
        } catch {
            return .noResponse(Silence(.noConnection, ClientConfiguration.reason(error)))
        }
        guard let path = CertificatePath(presented, trusted: Self.trusted(configuration.tls(for: endpoint))) else {
            return .noResponse(Silence(.noConnection, "it presents no certificate that can be read"))
        }
        // A client ignores the copy of a root that a server sends along.
        let links =
            [path.leaf] + path.intermediates.filter { CertificatePath([$0], trusted: [])?.isSelfSigned == false }
        return .success(
            PortCertificates(
                chain: links.map { Self.dates($0, Format.oneLine(String($0.commonName.prefix(64)))) },
                authority: path.authority.map(dates),
                issuer: path.origin.name, issuerKey: path.origin.keyID, isSelfSigned: path.isSelfSigned,
                namesHost: endpoint.tlsHost(override: nil).map(path.names) ?? true,
                allowsServer: path.mayBeUsed(by: .server), allowsClient: path.mayBeUsed(by: .client)))
    }

    private static func trusted(_ tls: ClientConfiguration.TLS?) -> [X509Certificate] {
        certificates(in: tls?.caFile, or: tls?.caPEM)
    }

    /// Empty: there is no such file now. The client itself reports that with its next connection.
    private static func certificates(in path: String?, or text: String?) -> [X509Certificate] {
        let stored: Data? = path.flatMap { try? Data(contentsOf: URL(fileURLWithPath: $0)) }
        guard let bytes = stored ?? text.map({ Data($0.utf8) }) else { return [] }
        return (try? PEMFile(bytes).certificates()) ?? []
    }

    private func dates(ofAuthority certificate: X509Certificate) -> CertificateDates {
        Self.dates(certificate, "the CA certificate \(configuration.tls?.caFile ?? Self.fetched)")
    }

    private static func dates(_ certificate: X509Certificate, _ subject: String) -> CertificateDates {
        CertificateDates(
            subject: subject, notBefore: Moment(milliseconds: certificate.notBefore * 1_000),
            notAfter: Moment(milliseconds: certificate.notAfter * 1_000))
    }

    private func chain(at endpoint: Endpoint) async throws -> [X509Certificate] {
        var trusting = configuration
        trusting.tls = configuration.tls(for: endpoint) ?? ClientConfiguration.TLS()
        trusting.tls?.skipsVerification = true
        let context = try trusting.tlsContext(protocols: ["h2", "http/1.1"])
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let promise = loop.makePromise(of: [X509Certificate].self)
        let connected = configuration.connect(to: endpoint, tls: context, on: loop, timeout: Self.timeout) {
            try $0.addHandler(ChainHandler(promise: promise))
        }
        connected.whenFailure(promise.fail)
        connected.whenSuccess { channel in
            let limit = channel.eventLoop.scheduleTask(in: Self.timeout) { channel.close(promise: nil) }
            channel.closeFuture.whenComplete { _ in
                limit.cancel()
                promise.succeed([])
            }
        }
        return try await promise.futureResult.get()
    }

    /// Keeps the server's certificates and closes the connection. Only the promise's first result is used.
    private final class ChainHandler: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        private let promise: EventLoopPromise<[X509Certificate]>

        init(promise: EventLoopPromise<[X509Certificate]>) { self.promise = promise }

        /// The end of the handshake is one of these events.
        func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
            if takeChain(context) { context.close(promise: nil) }
            context.fireUserInboundEventTriggered(event)
        }

        /// With TLS 1.2, a server that refuses our certificate ends the handshake after it has sent its own.
        func errorCaught(context: ChannelHandlerContext, error: any Error) {
            if !takeChain(context) { promise.fail(error) }
            context.close(promise: nil)
        }

        private func takeChain(_ context: ChannelHandlerContext) -> Bool {
            let chain = (try? context.pipeline.syncOperations.handler(type: TLSHandler.self))?.peerChain ?? []
            if !chain.isEmpty { promise.succeed(chain) }
            return !chain.isEmpty
        }
    }
}
