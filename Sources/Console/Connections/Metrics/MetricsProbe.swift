import Base
import Client
import NIOCore
import NIOHTTP1
import NIOPosix
import QuarterdeckModel
import QuarterdeckTLS
import QuarterdeckTunnels
import Synchronization

/// Fetches `/metrics` pages. Uses TLS with the client's settings if the cluster does.
package struct MetricsProbe: Sendable {
    package struct Failure: Error, Hashable, CustomStringConvertible {
        package var description: String
        /// The server has answered with another status than 200.
        var isRefusal = false
    }

    package struct Page: Sendable {
        var text: String
        /// The server's time. nil: not reported.
        var time: ServerTime?
    }

    /// A page has about 100 KB. Anything larger than this is not a metrics page.
    static let limitBytes = 4 << 20

    private let configuration: ClientConfiguration
    private var timeout: TimeAmount { .nanoseconds(configuration.requestTimeout.nanoseconds) }
    private let credentials: RenewableTLS?
    private let idle = IdleConnections()

    /// - Parameter endpoints: the expected endpoints. Others may be fetched later if they need no TLS, or if one of these does.
    package init(_ configuration: ClientConfiguration, endpoints: [Endpoint] = []) {
        self.configuration = configuration
        let needsTLS = configuration.tls != nil || (configuration.endpoints + endpoints).contains { $0.isTLS == true }
        credentials = needsTLS ? RenewableTLS(configuration, protocols: ["http/1.1"]) : nil
    }

    /// nil: without TLS.
    func tlsContext(for endpoint: Endpoint) async throws(Failure) -> TLSContext? {
        guard endpoint.isTLS ?? (configuration.tls != nil) else { return nil }
        guard let credentials else { throw Failure(description: "it needs TLS") }
        do {
            return try await credentials.context(for: endpoint)
        } catch {
            throw Failure(description: "\(error)")
        }
    }

    package func fetch(_ endpoint: Endpoint, path: String = "/metrics") async throws(Failure) -> String {
        try await page(at: endpoint, path: path).text
    }

    /// nil: the member does not have the metric.
    package func authRevision(at endpoint: Endpoint) async throws(Failure) -> UInt64? {
        MetricsReading(try await fetch(endpoint)).authRevision.map { UInt64(clamping: $0) }
    }

    /// Keeps the connection for the next page.
    /// - Parameter onConnect: the page gets a new connection, and this is called when that is made, before TLS.
    package func page(
        at endpoint: Endpoint, path: String = "/metrics", onConnect: (@Sendable () -> Void)? = nil
    ) async throws(Failure) -> Page {
        let tunnel = path == "/metrics" ? configuration.route as? TunnelRoute : nil
        let endpoint = tunnel?.metrics[endpoint.address] ?? endpoint
        do {
            if onConnect == nil, let channel = idle.take(endpoint) {
                do {
                    return try await get(path, from: endpoint, on: channel)
                } catch  where !(error is Failure) {
                    // A server may close an idle connection at any time.
                }
            }
            let tls = try await tlsContext(for: endpoint)
            let loop = MultiThreadedEventLoopGroup.singleton.next()
            let first = PageHandler.Request(host: endpoint.authority, path: path, promise: loop.makePromise())
            let connected = configuration.connect(to: endpoint, tls: tls, on: loop, timeout: timeout) { pipeline in
                onConnect?()
                try pipeline.addHTTPClientHandlers()
                try pipeline.addHandler(PageHandler(first, timeout: timeout))
            }
            connected.whenFailure { first.promise.fail($0) }
            let channel = try await connected.get()
            let page = try await first.promise.futureResult.get()
            if onConnect == nil { idle.put(channel, for: endpoint) } else { channel.close(promise: nil) }
            return page
        } catch is PageHandler.Closed {
            throw Failure(description: "the connection ended before the page did")
        } catch {
            throw error as? Failure ?? Failure(description: ClientConfiguration.reason(error))
        }
    }

    private func get(_ path: String, from endpoint: Endpoint, on channel: any Channel) async throws -> Page {
        let page = try await channel.eventLoop.submit {
            let handler = try channel.pipeline.syncOperations.handler(type: PageHandler.self)
            let promise = channel.eventLoop.makePromise(of: Page.self)
            handler.send(PageHandler.Request(host: endpoint.authority, path: path, promise: promise))
            return promise.futureResult
        }.get().get()
        idle.put(channel, for: endpoint)
        return page
    }

    /// One open connection for each endpoint. They end with the last copy of the probe.
    private final class IdleConnections: Sendable {
        private let channels = Mutex<[Endpoint: any Channel]>([:])

        deinit { for channel in channels.withLock({ Array($0.values) }) { channel.close(promise: nil) } }

        func take(_ endpoint: Endpoint) -> (any Channel)? { channels.withLock { $0.removeValue(forKey: endpoint) } }

        func put(_ channel: any Channel, for endpoint: Endpoint) {
            let replaced = channels.withLock { channels in
                channels = channels.filter(\.value.isActive)
                return channels.updateValue(channel, forKey: endpoint)
            }
            replaced?.close(promise: nil)
        }
    }
}
