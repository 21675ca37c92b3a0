import QuarterdeckTLS

// For what is asked of the same servers in another way than by gRPC, such as their metrics.

extension ClientConfiguration {
    package func tls(for endpoint: Endpoint) -> TLS? { endpoint.tlsHost(override: nil).flatMap { hostTLS[$0] } ?? tls }

    /// The client's own trust, certificate and key, for other protocols than HTTP/2.
    package func tlsContext(protocols: [String]) throws(EtcdError) -> TLSContext {
        let settings = tls ?? .init()
        return try PEMBytes(settings).context(settings, protocols: protocols)
    }

    /// What went wrong with a connection, in the words that calls have for it.
    package static func reason(_ error: any Error) -> String { describe(error) }
}
