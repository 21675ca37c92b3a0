#if SERVICE_SUPPORT
import Client
import CoreMetrics
import InMemoryTracing
import MetricsTestKit
import NIOConcurrencyHelpers
import QuarterdeckGRPC
import QuarterdeckTestSupport
import QuarterdeckWire
import ServiceLifecycle
import Testing
import Tracing

@testable import QuarterdeckTestServers

/// What servers have beside the client: metrics, traces and an orderly end.
@Suite(.serialized) struct ObservabilityTests {
    @Test func callsRetriesWatchesAndReconnectionsAreCounted() async throws {
        let server = ScriptedServer()
        let asked = NIOLockedValueBox(0)
        server.unary[.range] = { connection, stream, _, _ in
            let isFirst = asked.withLockedValue { count in
                count += 1
                return count == 1
            }
            if isFirst { connection.finish(stream, .noLeader) } else { connection.respond(stream, PBRangeResponse()) }
        }
        server.unary[.put] = { connection, stream, _, _ in connection.finish(stream, .permissionDenied) }
        server.onWatch = { connection, stream, _, _ in connection.send(stream, watchCreated(1)) }
        try await server.start()
        let figures = TestMetrics()
        let client = try withMetricsFactory(figures) { try EtcdClient(configuration: quick(server.endpoint)) }
        _ = try await client.get("k")
        await #expect(throws: EtcdError.self) { try await client.put("k", "v") }
        func durations(_ method: String, _ status: String) throws -> Int {
            try figures.expectTimer("rpc.client.call.duration", [("rpc.system.name", "grpc"), ("rpc.method", method), ("rpc.response.status_code", status)]).values.count
        }
        #expect(try durations("etcdserverpb.KV/Range", "OK") == 1)
        #expect(try durations("etcdserverpb.KV/Put", "PERMISSION_DENIED") == 1)
        #expect(try figures.expectCounter("etcd.client.retries", [("rpc.method", "etcdserverpb.KV/Range")]).totalValue == 1)

        let watches = try figures.expectMeter("etcd.client.active_watches")
        let watch = client.watch(prefix: "")
        _ = try await watch.started()
        #expect(watches.lastValue == 1)
        try await server.perform { $0.connections[0].close() }
        try await eventually("the watch goes on over another connection") { try figures.expectCounter("etcd.client.reconnections").totalValue == 1 }
        #expect(watches.lastValue == 1)
        watch.cancel()
        try await eventually("no watch is left") { watches.lastValue == 0 }
        await client.close()
        try await server.stop()
    }

    /// Says one thing that the scripted server can read, too.
    private struct TellingTracer: Tracer {
        let inner = InMemoryTracer()
        func startSpan<Instant: TracerInstant>(
            _ operationName: String, context: @autoclosure () -> ServiceContext, ofKind kind: SpanKind, at instant: @autoclosure () -> Instant,
            function: String, file fileID: String, line: UInt
        ) -> InMemorySpan {
            inner.startSpan(operationName, context: context(), ofKind: kind, at: instant(), function: function, file: fileID, line: line)
        }
        func forceFlush() {}
        func extract<Carrier, Extract: Extractor>(_ carrier: Carrier, into context: inout ServiceContext, using extractor: Extract) where Extract.Carrier == Carrier {}
        func inject<Carrier, Inject: Injector>(_ context: ServiceContext, into carrier: inout Carrier, using injector: Inject) where Inject.Carrier == Carrier {
            inner.inject(context, into: &carrier, using: injector)
            injector.inject("of \(context.inMemorySpanContext?.spanID ?? "nobody")", forKey: "Authorization", into: &carrier)
        }
    }

    @Test func aCallIsASpanThatTheServerHearsOf() async throws {
        let server = ScriptedServer()
        server.serveRange(as: "x")
        let head = NIOLockedValueBox("")
        server.unary[.put] = { connection, stream, request, _ in
            head.withLockedValue { $0 = String(decoding: request.authorization, as: UTF8.self) }
            connection.finish(stream, .permissionDenied)
        }
        try await server.start()
        let tracer = TellingTracer()
        let client = try withTracer(tracer) { try EtcdClient(configuration: quick(server.endpoint)) }
        let parent = tracer.inner.startSpan("request")
        try await ServiceContext.$current.withValue(parent.context) {
            _ = try await client.get("k")
            await #expect(throws: EtcdError.self) { try await client.put("k", "v") }
        }
        let spans = tracer.inner.finishedSpans
        #expect(spans.map(\.operationName) == ["etcdserverpb.KV/Range", "etcdserverpb.KV/Put"])
        #expect(spans.allSatisfy { $0.kind == .client && $0.parentSpanID == parent.spanID })
        #expect(
            spans[0].status == nil
                && spans[0].attributes == [
                    "rpc.system.name": "grpc", "rpc.method": "etcdserverpb.KV/Range", "rpc.response.status_code": "OK", "server.address": "127.0.0.1",
                    "server.port": .int(Int64(server.port)),
                ])
        #expect(spans[1].status?.code == .error && spans[1].errors.count == 1 && spans[1].attributes.get("error.type") == "PERMISSION_DENIED")
        #expect(head.withLockedValue { $0 } == "of \(spans[1].spanID)")
        await client.close()
        try await server.stop()
    }

    @Test func aServiceGroupClosesTheClientLast() async throws {
        /// Needs the client until its own end.
        struct Worker: Service {
            let client: EtcdClient
            let values = NIOLockedValueBox<[String?]>([])
            func run() async throws {
                try await gracefulShutdown()
                let value = try await client.get("who")?.valueText
                values.withLockedValue { $0.append(value) }
            }
        }
        let server = ScriptedServer()
        server.serveRange(as: "x")
        try await server.start()
        let client = try EtcdClient(configuration: quick(server.endpoint))
        let worker = Worker(client: client)
        let group = ServiceGroup(services: [client, worker])
        try await within {
            async let end: Void = group.run()
            #expect(try await client.get("who") != nil)
            await group.triggerGracefulShutdown()
            try await end
        }
        #expect(worker.values.withLockedValue { $0 } == ["x"])
        await #expect(throws: EtcdError.closed) { try await client.get("who") }
        try await server.stop()
    }
}
#endif
