import Base
import Client
import NIOConcurrencyHelpers
import NIOCore
import QuarterdeckGRPC
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import QuarterdeckWire
import Testing

@testable import QuarterdeckTestServers

/// Calls that stay open, on servers and proxies that allow few streams a connection.
@Suite(.needs, .serialized) struct StreamRoomTests {
    private func server(streams: UInt32, _ script: (ScriptedServer) -> Void = { _ in }) async throws -> ScriptedServer {
        let server = ScriptedServer()
        server.settings.maxConcurrentStreams = streams
        server.serveRange(as: "x")
        server.onWatch = { connection, stream, request, _ in
            connection.send(stream, watchCreated(1))
            connection.send(stream, watchEvents([putEvent(String(decoding: request.key, as: UTF8.self), 2)], at: 2))
        }
        script(server)
        try await server.start()
        return server
    }

    @Test(arguments: [1, 2, 10, 100] as [UInt32]) func watchesFindRoomAndLeaveSomeToOthers(_ limit: UInt32) async throws {
        let server = try await server(streams: limit)
        let client = try EtcdClient(configuration: quick(server.endpoint))
        let count = 3 * Int(limit) + 5
        try await within {
            let watches = (0..<count).map { client.watch(WatchQuery(.single(Key("key\($0)")))) }
            for (index, watch) in watches.enumerated() {
                let batch = try await watch.first { _ in true }
                #expect(batch?.events.first?.kv.keyText == "key\(index)")
            }
            // All of them are open.
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<2 * Int(limit) {
                    group.addTask {
                        let value = try await client.get("who")?.valueText
                        #expect(value == "x")
                    }
                }
                try await group.waitForAll()
            }
            let open = await client.endpointStates().first?.openCalls
            #expect(open == count)
            for watch in watches { watch.cancel() }
        }
        let connections = try await server.loop.submit { server.accepted }.get()
        // A quarter of the streams is left to calls that come and go. A few connections are made at a time, before the limit is known.
        let room = max(Int(limit) - max(Int(limit) / 4, 1), 1)
        #expect(connections >= (count + room - 1) / room && connections <= count / room + 5, "\(connections)")
        await client.close()
        try await server.stop()
    }

    @Test func whoWaitsForALockIsInNobodysWay() async throws {
        let waiting = NIOLockedValueBox<[(connection: Int, stream: StreamID)]>([])
        let server = try await server(streams: 4) { server in
            server.unary[.lock] = { connection, stream, _, _ in waiting.withLockedValue { $0.append((connection.number, stream)) } }
        }
        let client = try EtcdClient(configuration: quick(server.endpoint))
        try await within {
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<12 { group.addTask { _ = try await client.unary(.lock, PBLockRequest().encoded()) } }
                try await eventually("all wait") { waiting.withLockedValue { $0.count } == 12 }
                for _ in 0..<8 { _ = try await client.get("who") }
                try await server.perform { server in
                    for (number, stream) in waiting.withLockedValue({ $0 }) {
                        server.connections.first { $0.number == number }?.respond(stream, PBLockResponse())
                    }
                }
                try await group.waitForAll()
            }
        }
        await client.close()
        try await server.stop()
    }

    @Test func aServerThatTakesNoFurtherConnectionFailsTheCallOnly() async throws {
        let server = try await server(streams: 1) { server in
            server.onConnect = { connection in if connection.number > 1 { connection.close() } }
        }
        let client = try EtcdClient(configuration: quick(server.endpoint))
        try await within {
            let watch = client.watch(prefix: "a")
            _ = try await watch.started()
            let error = await failure { try await client.put("a", "b", options: CallOptions(timeout: .milliseconds(200))) }
            guard case .deadlineExceeded? = error as? EtcdError else { Issue.record("\(String(describing: error))"); return }
            let batch = try await watch.first { _ in true }
            #expect(batch?.events.count == 1)
            watch.cancel()
            #expect(try await client.get("who") != nil)
        }
        await client.close()
        try await server.stop()
    }

    @Test func probesBecomeRarerWhenAServerFindsThemTooMany() async throws {
        // From the last word of the server to the probe, on each connection.
        let silences = NIOLockedValueBox<[TimeAmount]>([])
        let created = NIOLockedValueBox(NIODeadline.now())
        let server = try await server(streams: 100) { server in
            server.onWatch = { connection, stream, _, _ in
                created.withLockedValue { $0 = .now() }
                connection.send(stream, watchCreated(1))
            }
            server.onPing = { connection in
                let silence = NIODeadline.now() - created.withLockedValue { $0 }
                silences.withLockedValue { $0.append(silence) }
                connection.session.refuse("too_many_pings")
            }
        }
        var configuration = quick(server.endpoint)
        configuration.keepAliveInterval = .milliseconds(20)
        let client = try EtcdClient(configuration: configuration)
        let watch = client.watch(prefix: "a")
        try await eventually("four refusals") { silences.withLockedValue { $0.count } >= 4 }
        for (index, silence) in silences.withLockedValue({ $0 }).prefix(4).enumerated() { #expect(silence >= .milliseconds(20 << Int64(index)), "\(silences)") }
        watch.cancel()
        await client.close()
        try await server.stop()
    }
}
