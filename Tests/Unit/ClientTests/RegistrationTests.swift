import Base
import Client
import NIOConcurrencyHelpers
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import QuarterdeckWire
import Testing

@testable import QuarterdeckTestServers

/// An entry in a directory of services, against a server whose answers are written down.
@Suite(.needs, .serialized) struct RegistrationTests {
    private struct Directory: Sendable {
        let server = ScriptedServer()
        let grants = NIOLockedValueBox<Int64>(0)
        /// The leases of the entries that were written, and of those that were given back.
        let entries = NIOLockedValueBox<[Int64]>([]), ended = NIOLockedValueBox<[Int64]>([])
        /// Leases that the server says are gone.
        let lost = NIOLockedValueBox<Set<Int64>>([])

        init() {
            server.unary[.leaseGrant] = { [grants] connection, stream, _, _ in
                var answer = PBLeaseGrantResponse()
                answer.id = grants.withLockedValue { last in
                    last += 1
                    return last
                }
                answer.ttl = 1
                connection.respond(stream, answer)
            }
            server.unary[.put] = { [entries] connection, stream, _, bytes in
                entries.withLockedValue { $0.append(try! PBPutRequest(decoding: bytes).lease) }
                connection.respond(stream, PBPutResponse())
            }
            server.unary[.leaseRevoke] = { [ended] connection, stream, _, bytes in
                ended.withLockedValue { $0.append(try! PBLeaseRevokeRequest(decoding: bytes).id) }
                connection.respond(stream, PBLeaseRevokeResponse())
            }
            server.onKeepAlive = { [lost] connection, stream, request in
                var answer = PBLeaseKeepAliveResponse()
                (answer.id, answer.ttl) = (request.id, lost.withLockedValue { $0.contains(request.id) } ? 0 : 1)
                connection.send(stream, answer)
            }
        }
    }

    @Test func anEntryThatIsLostIsWrittenAgainWhileTheServiceGoesOn() async throws {
        let directory = Directory()
        try await directory.server.start()
        let client = try EtcdClient(configuration: quick(directory.server.endpoint))
        try await within(.seconds(30)) {
            let result = try await client.register("services/a", "here", ttlSeconds: 1) {
                #expect(directory.entries.withLockedValue { $0 } == [1], "listed before the service begins")
                directory.lost.withLockedValue { _ = $0.insert(1) }
                try await eventually("another entry") { directory.entries.withLockedValue { $0 } == [1, 2] }
                return "served"
            }
            #expect(result == "served")
        }
        #expect(directory.ended.withLockedValue { $0.last } == 2, "the entry ends with the service")
        await client.close()
        try await directory.server.stop()
    }

    @Test func aServiceBeginsWithoutTheClusterAndIsListedLater() async throws {
        let directory = Directory()
        let endpoint = try deadEndpoint()
        guard case .tcp(_, let port) = endpoint.address else { return }
        var configuration = quick(endpoint)
        configuration.requestTimeout = .milliseconds(300)
        let client = try EtcdClient(configuration: configuration)
        try await within(.seconds(30)) {
            try await client.register("services/a", "here") {
                try await directory.server.start(port: port)
                try await eventually("the entry") { directory.entries.withLockedValue { !$0.isEmpty } }
            }
        }
        await client.close()
        try await directory.server.stop()
    }

    @Test func aServiceThatMayNotBeListedDoesNotBegin() async throws {
        let directory = Directory()
        directory.server.unary[.put] = { connection, stream, _, _ in connection.finish(stream, .permissionDenied) }
        try await directory.server.start()
        let client = try EtcdClient(configuration: quick(directory.server.endpoint))
        await #expect(throws: EtcdError.service(.permissionDenied)) { try await client.register("services/a", "here") { Issue.record("it began") } }
        await client.close()
        try await directory.server.stop()
    }
}
