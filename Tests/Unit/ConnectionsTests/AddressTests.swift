import Client
import Foundation
import NIOCore
import NIOHTTP1
import NIOPosix
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import Testing
@testable import QuarterdeckConnections

@testable import QuarterdeckTestServers

/// Names with two addresses, one of which refuses.
@Suite(.needs, .serialized) struct AddressTests {
    /// Where a server listens, and which address is tried first.
    struct Case: CustomTestStringConvertible, Sendable {
        var host: String
        var triesIPv4First: Bool
        var testDescription: String { "server at \(host), \(triesIPv4First ? "127.0.0.1" : "::1") first" }

        static let all = [
            Case(host: "127.0.0.1", triesIPv4First: false), Case(host: "127.0.0.1", triesIPv4First: true), Case(host: "::1", triesIPv4First: false),
            Case(host: "::1", triesIPv4First: true),
        ]

        func configuration(_ port: Int, scheme: String = "http") throws -> ClientConfiguration {
            var configuration = quick(try Endpoint("\(scheme)://localhost:\(port)"))
            configuration.dialTimeout = .seconds(5)
            configuration.resolver = TwoAddresses(findsIPv6Late: triesIPv4First)
            return configuration
        }

        func servePages() async throws -> any Channel { try await pageServer().bind(host: host, port: 0).get() }
    }

    private static func pageServer() -> ServerBootstrap {
        ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.configureHTTPServerPipeline()
                    try channel.pipeline.syncOperations.addHandler(OnePage())
                }
            }
    }

    @Test(arguments: Case.all) func aClientUsesTheAddressThatAnswers(_ place: Case) async throws {
        let server = ScriptedServer()
        server.serveRange(as: "here")
        try await server.start(host: place.host)
        let client = try EtcdClient(configuration: try place.configuration(server.port))
        // Pinned: there is one attempt.
        let options = CallOptions(endpoint: client.configuration.endpoints[0])
        #expect(try await client.get("who", options: options)?.valueText == "here")
        #expect(try await server.loop.submit { server.accepted }.get() == 1)
        await client.close()
        try await server.stop()
    }

    @Test(.enabled(if: TestCertificates.canMake), arguments: Case.all) func soItDoesOverTLS(_ place: Case) async throws {
        let certificates = try TestCertificates()
        defer { certificates.remove() }
        let server = ScriptedServer()
        server.serveRange(as: "here")
        try await server.start(host: place.host, tls: certificates)
        var configuration = try place.configuration(server.port, scheme: "https")
        configuration.tls = .init(caFile: certificates.authority)
        let client = try EtcdClient(configuration: configuration)
        let endpoint = configuration.endpoints[0]
        #expect(try await client.get("who", options: CallOptions(endpoint: endpoint))?.valueText == "here")
        #expect(await CertificateReader(configuration).read(at: endpoint).value != nil)
        await client.close()
        try await server.stop()
    }

    @Test(arguments: Case.all) func soDoesTheReaderOfMetrics(_ place: Case) async throws {
        let listener = try await place.servePages()
        let configuration = try place.configuration(listener.localAddress!.port!)
        #expect(try await MetricsProbe(configuration).fetch(configuration.endpoints[0]) == "up 1\n")
        try await listener.close().get()
    }

    /// A connection that is made at once must not be ready before its handlers are there.
    @Test func everyPageOfManyArrives() async throws {
        let place = Case.all[0], listener = try await place.servePages()
        let configuration = try place.configuration(listener.localAddress!.port!), probe = MetricsProbe(configuration)
        try await withThrowingTaskGroup { group in
            for _ in 0..<8 {
                group.addTask {
                    for _ in 0..<100 {
                        let page = try await probe.fetch(configuration.endpoints[0])
                        #expect(page == "up 1\n")
                    }
                }
            }
            try await group.waitForAll()
        }
        try await listener.close().get()
    }

    /// ssh leads connections from a socket file on to a member. Such a connection is active at once.
    @Test func aPageArrivesThroughATunnel() async throws {
        let path = "/tmp/quarterdeck-page-\(UUID().uuidString.prefix(8))"
        let listener = try await Self.pageServer().bind(unixDomainSocketPath: path).get()
        defer { unlink(path) }
        var configuration = quick(try Endpoint("http://member.invalid:2379"))
        configuration.route = SocketFile(path: path)
        #expect(try await MetricsProbe(configuration).fetch(configuration.endpoints[0]) == "up 1\n")
        try await listener.close().get()
    }

    @Test func whereNoAddressAnswersTheReasonIsTheOneTheyShare() async throws {
        guard case .tcp(_, let port) = try deadEndpoint().address else { return }
        let configuration = try Case.all[0].configuration(port)
        let client = try EtcdClient(configuration: configuration)
        let endpoint = configuration.endpoints[0]
        let error = await failure { try await client.get("who", options: CallOptions(endpoint: endpoint)) }
        #expect(error as? EtcdError == .transport(endpoint: endpoint.text, reason: "connection refused", wasSent: false))
        #expect((error as? EtcdError)?.isConnectionRefused == true)
        await client.close()
    }

    /// A machine may be on behind the address that did not answer.
    @Test func oneRefusalOfTwoAddressesLeavesADoubt() {
        #expect(!EtcdError.transport(endpoint: "h:1", reason: "::1: connection refused, 10.0.0.3: connect timed out", wasSent: false).isConnectionRefused)
        #expect(!EtcdError.transport(endpoint: "h:1", reason: "connection refused", wasSent: true).isConnectionRefused, "a proxy said so")
    }
}

/// The way to every address begins at one socket file.
private struct SocketFile: ConnectionRoute {
    let path: String

    func entrance(to address: Endpoint.Address, on loop: any EventLoop) -> EventLoopFuture<Endpoint.Address> { loop.makeSucceededFuture(.unix(path: path)) }
    func fault(on address: Endpoint.Address, mayBeRefusal: Bool) -> String? { nil }
}

/// Answers every request with the same page.
private final class OnePage: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundOut = HTTPServerResponsePart

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard case .end = unwrapInboundIn(data) else { return }
        context.write(wrapOutboundOut(.head(HTTPResponseHead(version: .http1_1, status: .ok, headers: ["Content-Length": "5"]))), promise: nil)
        context.write(wrapOutboundOut(.body(.byteBuffer(ByteBuffer(string: "up 1\n")))), promise: nil)
        context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
    }
}
