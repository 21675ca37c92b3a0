import NIOCore
import NIOPosix
import QuarterdeckTLS

/// A client's TLS credentials for other protocols than gRPC. They follow renewed files by the client's own rules.
///
/// `@unchecked Sendable`: `certificates` is used only on `loop`.
package final class RenewableTLS: @unchecked Sendable {
    private let loop: any EventLoop
    private let certificates: ClientCertificates

    package init(_ configuration: ClientConfiguration, protocols: [String]) {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        self.loop = loop
        certificates = ClientCertificates(loop: loop, configuration: configuration, protocols: protocols)
    }

    /// The context for a new connection. Throws `EtcdError.configuration` if the files have never been usable.
    package func context(for endpoint: Endpoint) async throws -> TLSContext {
        let promise = loop.makePromise(of: TLSContext.self)
        loop.execute {
            self.certificates.context(for: endpoint) { result in
                switch result {
                case .success(let context): promise.succeed(context)
                case .failure(let error): promise.fail(error)
                }
            }
        }
        return try await promise.futureResult.get()
    }
}
