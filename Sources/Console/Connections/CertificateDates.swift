import Base
import Client
import NIOCore
import NIOPosix
import QuarterdeckCrypto
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckTLS

/// Reads the expiry dates of a cluster's certificates: those in the client's files, and those that the members present.
package struct CertificateDates: Sendable {
    private static let timeout = TimeAmount.seconds(2)

    private let configuration: ClientConfiguration

    package init(_ configuration: ClientConfiguration) { self.configuration = configuration }

    /// Those of the client's files that can be read.
    package func ofFiles() -> [AlertSample.Certificate] {
        let tls = configuration.tls
        let files = [("the CA certificate", tls?.caFile), ("the client certificate", tls?.certificateFile)]
        return files.compactMap { name, path in
            guard let path, let bytes = try? Data(contentsOf: URL(fileURLWithPath: path)) else { return nil }
            // In a bundle, the earliest expiry counts.
            let first = (try? PEMFile(bytes).certificates())?.min { $0.notAfter < $1.notAfter }
            return first.map { CertificateDates.dates($0, "\(name) \(path)") }
        }
    }

    /// Connects once, without sending a request. It does not verify the certificate: an expired one would end the
    /// handshake, and the peers may have an authority that this client does not know.
    package func read(at endpoint: Endpoint, subject: String) async -> AlertSample.Certificate? {
        var trusting = configuration
        trusting.tls = configuration.tls ?? ClientConfiguration.TLS()
        trusting.tls?.skipsVerification = true
        guard let context = try? trusting.tlsContext(protocols: ["h2", "http/1.1"]) else { return nil }
        return await certificate(at: endpoint, context).map { CertificateDates.dates($0, subject) }
    }

    private static func dates(_ certificate: X509Certificate, _ subject: String) -> AlertSample.Certificate {
        AlertSample.Certificate(
            subject: subject, notBefore: Moment(milliseconds: certificate.notBefore * 1_000), notAfter: Moment(milliseconds: certificate.notAfter * 1_000))
    }

    /// nil: no answer.
    private func certificate(at endpoint: Endpoint, _ context: TLSContext) async -> X509Certificate? {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let promise = loop.makePromise(of: X509Certificate?.self)
        let connected = configuration.connect(to: endpoint, tls: context, on: loop, timeout: CertificateDates.timeout) {
            try $0.addHandler(CertificateHandler(promise: promise))
        }
        connected.whenFailure { _ in promise.succeed(nil) }
        connected.whenSuccess { channel in
            let limit = channel.eventLoop.scheduleTask(in: CertificateDates.timeout) { channel.close(promise: nil) }
            channel.closeFuture.whenComplete { _ in limit.cancel() }
        }
        return try? await promise.futureResult.get()
    }

    /// Keeps the server's certificate and closes the connection. Every path fulfils the promise, and only the first result is used.
    private final class CertificateHandler: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        private let promise: EventLoopPromise<X509Certificate?>

        init(promise: EventLoopPromise<X509Certificate?>) { self.promise = promise }

        /// The end of the handshake is one of these events.
        func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
            if let certificate = context.pipeline.syncOperations.peerCertificate() {
                promise.succeed(certificate)
                context.close(promise: nil)
            }
            context.fireUserInboundEventTriggered(event)
        }

        /// With TLS 1.2, a server that refuses our certificate ends the handshake after it has sent its own.
        func errorCaught(context: ChannelHandlerContext, error: any Error) {
            promise.succeed(context.pipeline.syncOperations.peerCertificate())
            context.close(promise: nil)
        }

        func channelInactive(context: ChannelHandlerContext) { promise.succeed(nil) }
    }
}
