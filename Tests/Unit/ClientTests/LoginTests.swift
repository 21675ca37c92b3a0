import Base
import Client
import NIOConcurrencyHelpers
import QuarterdeckWire
import Testing

@testable import QuarterdeckTestServers

/// An observer needs logins that do not harm the cluster, and calls that do not wait for one.
@Suite struct LoginTests {
    private func client(of server: ScriptedServer, backoff: TimeSpan = .zero) throws -> EtcdClient {
        var configuration = quick(server.endpoint)
        (configuration.user, configuration.password, configuration.maximumLoginBackoff) = ("root", "pw", backoff)
        return try EtcdClient(configuration: configuration)
    }

    @Test(arguments: [false, true]) func aRefusedPasswordIsTriedAgainOnlyAfterAPause(backsOff: Bool) async throws {
        let (server, logins) = (ScriptedServer(), NIOLockedValueBox(0))
        server.unary[.authenticate] = { connection, stream, _, _ in
            logins.withLockedValue { $0 += 1 }
            connection.finish(stream, .authFailed)
        }
        try await server.start()
        let client = try client(of: server, backoff: backsOff ? .seconds(60) : .zero)
        for _ in 0..<30 {
            #expect(await (failure { try await client.get("k") } as? EtcdError)?.isService(.authFailed) == true)
        }
        // Ten logins would take five minutes.
        let count = logins.withLockedValue { $0 }
        #expect(backsOff ? count < 10 : count == 30)
        client.logIn(as: "root", password: "another")
        _ = await failure { try await client.get("k") }
        #expect(logins.withLockedValue { $0 } == count + 1, "another password is tried at once")
        await client.close()
        try await server.stop()
    }

    @Test func aCallMaySkipALoginThatNeverEndsAndConnectAnew() async throws {
        let (server, connections) = (ScriptedServer(), NIOLockedValueBox(0))
        server.unary[.authenticate] = { _, _, _, _ in }
        server.onConnect = { _ in connections.withLockedValue { $0 += 1 } }
        server.serveRange(as: "here")
        try await server.start()
        let client = try client(of: server)
        let login = await failure { try await client.renewLogin(timeout: .milliseconds(10)) }
        #expect((login as? EtcdError)?.isTimeout == true)
        var options = CallOptions(timeout: .seconds(30), endpoint: server.endpoint)
        options.skipsLogin = true
        #expect(try await client.get("who", options: options)?.valueText == "here")
        let before = connections.withLockedValue { $0 }
        options.connectsAnew = true
        for _ in 0..<2 { #expect(try await client.get("who", options: options)?.valueText == "here") }
        #expect(connections.withLockedValue { $0 } == before + 2)
        await client.close()
        try await server.stop()
    }
}
