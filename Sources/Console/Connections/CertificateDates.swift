import Base
import Client
import NIOCore
import NIOPosix
import QuarterdeckCrypto
import QuarterdeckPlatform
import QuarterdeckTLS
import QuarterdeckValues
import Synchronization

/// Reads the expiry dates of a cluster's certificates: those in the client's files, and those that the members present.
package final class CertificateDates: Sendable {
    private static let timeout = TimeAmount.seconds(2)

    private let configuration: ClientConfiguration
    private let lastResult = Mutex<[AlertSample.Certificate]>([])

    package init(_ configuration: ClientConfiguration) { self.configuration = configuration }

    /// Connects to each member once, without sending a request.
    ///
    /// A certificate that cannot be read keeps its last known dates. Its alert would otherwise end when it expires, since the handshake fails from then on.
    package func read(_ members: [(name: String, endpoint: Endpoint)]) async -> [AlertSample.Certificate] {
        let found = await readNow(members)
        let unread = Set(files.map(\.subject) + members.map { CertificateDates.subject(ofMember: $0.name) }).subtracting(found.map(\.subject))
        return lastResult.withLock { result in
            result = (found + result.filter { unread.contains($0.subject) }).sorted { $0.subject < $1.subject }
            return result
        }
    }

    private var files: [(subject: String, path: String)] {
        [("the CA certificate", configuration.tls?.caFile), ("the client certificate", configuration.tls?.certificateFile)].compactMap { name, path in
            path.map { ("\(name) \($0)", $0) }
        }
    }

    private static func subject(ofMember name: String) -> String { "\(name)'s certificate" }

    private func readNow(_ members: [(name: String, endpoint: Endpoint)]) async -> [AlertSample.Certificate] {
        var found: [AlertSample.Certificate] = []
        for (subject, path) in files {
            guard let bytes = try? Data(contentsOf: URL(fileURLWithPath: path)), let certificates = try? PEMFile(bytes).certificates() else { continue }
            // In a bundle, the earliest expiry counts.
            if let first = certificates.min(by: { $0.notAfter < $1.notAfter }) { found.append(CertificateDates.dates(first, subject)) }
        }
        let encrypted = members.filter { $0.endpoint.isTLS ?? (configuration.tls != nil) }
        guard !encrypted.isEmpty, let context = try? configuration.tlsContext(protocols: ["h2"]) else { return found }
        await withTaskGroup(of: AlertSample.Certificate?.self) { group in
            for (name, endpoint) in encrypted {
                group.addTask { await self.certificate(at: endpoint, context).map { CertificateDates.dates($0, CertificateDates.subject(ofMember: name)) } }
            }
            for await case let certificate? in group { found.append(certificate) }
        }
        return found
    }

    private static func dates(_ certificate: X509Certificate, _ subject: String) -> AlertSample.Certificate {
        AlertSample.Certificate(
            subject: subject, notBefore: Moment(milliseconds: certificate.notBefore * 1_000), notAfter: Moment(milliseconds: certificate.notAfter * 1_000))
    }

    /// nil: no answer, or a certificate that is not trusted.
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

        func errorCaught(context: ChannelHandlerContext, error: any Error) {
            promise.succeed(nil)
            context.close(promise: nil)
        }

        func channelInactive(context: ChannelHandlerContext) { promise.succeed(nil) }
    }
}
