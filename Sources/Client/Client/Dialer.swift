import Base
import Logging
import NIOCore
import QuarterdeckTLS

/// Makes a client's connections, and knows those that are open. Confined to the client's loop.
final class Dialer {
    private let loop: any EventLoop
    private let configuration: ClientConfiguration
    private let certificates: ClientCertificates
    private let traffic: InboundTraffic
    /// Of new connections. Doubles when a server says that it is pinged too often. (gRPC A8)
    private var keepAliveInterval: TimeSpan
    private var open: [ObjectIdentifier: ClientConnection] = [:]

    init(
        loop: any EventLoop, configuration: ClientConfiguration, certificates: ClientCertificates,
        traffic: InboundTraffic
    ) {
        self.traffic = traffic
        self.loop = loop
        self.configuration = configuration
        self.certificates = certificates
        keepAliveInterval = configuration.keepAliveInterval
    }

    /// Begins to connect. `prepare` gets the connection first, to say who hears of it.
    func dial(_ endpoint: Endpoint, isTLS: Bool, _ prepare: (ClientConnection) -> Void) {
        let connection = ClientConnection(endpoint: endpoint, configuration: configuration, isTLS: isTLS, keepAliveInterval: keepAliveInterval)
        let bound = NIOLoopBound(connection, eventLoop: loop)
        connection.traffic = traffic
        prepare(connection)
        open[ObjectIdentifier(connection)] = connection
        let told = connection.onClosed
        connection.onClosed = { [weak self] in
            self?.open[ObjectIdentifier($0)] = nil
            told($0, $1)
        }
        connection.onTooManyPings = { [weak self] in self?.calmDown($0) }

        if isTLS {
            certificates.context(for: endpoint) { [weak self] in
                switch $0 {
                case .success(let context): self?.connect(connection, context)
                case .failure(let error): connection.close("\(error)")
                }
            }
        } else {
            connect(connection, nil)
        }
        // The handshakes have to be done in time as well.
        loop.scheduleTask(in: .nanoseconds(configuration.dialTimeout.nanoseconds)) {
            let connection = bound.value
            if !connection.isReady { connection.close(ConnectionTimeout.dial) }
        }
    }

    private func connect(_ connection: ClientConnection, _ context: TLSContext?) {
        // Given up while the certificates were read.
        guard !connection.isClosed else { return }
        let bound = NIOLoopBound(connection, eventLoop: loop)
        let timeout = TimeAmount.nanoseconds(configuration.dialTimeout.nanoseconds)
        let connected = configuration.connect(to: connection.endpoint, tls: context, on: loop, timeout: timeout) { try $0.addHandler(bound.value) }
        connected.whenFailure { error in
            bound.value.close(describe(error))
        }
    }

    private func calmDown(_ connection: ClientConnection) {
        // Others that were made before it may be told the same.
        guard connection.keepAliveInterval * 2 > keepAliveInterval else { return }
        keepAliveInterval = connection.keepAliveInterval * 2
        configuration.logger.warning(
            "a server is pinged too often",
            metadata: [
                "endpoint": "\(connection.endpoint)", "interval from now on": "\(keepAliveInterval.nanoseconds / 1_000_000) ms",
            ])
    }

    func close() {
        for connection in Array(open.values) { connection.close("client closed") }
    }
}

extension Endpoint {
    /// The name or address that the server's certificate must be for; nil: a socket file has none.
    package func tlsHost(override: String?) -> String? {
        if let override { return override }
        guard case .tcp(let host, _) = address else { return nil }
        return host
    }
}
