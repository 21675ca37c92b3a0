import Base
import NIOConcurrencyHelpers
import NIOCore
import QuarterdeckTestSupport
import QuarterdeckWire
import Testing

@testable import Client
@testable import QuarterdeckTestServers

@Suite struct ClientClockTests {
    @Test func aLatePaceNeitherSetsTheClockBackNorStopsIt() async throws {
        let clock: ClientClock = .adjustable()
        let before: Duration = clock.uptime
        clock.follow(ClientClock.Pace(lag: .seconds(5), slowdown: 0))
        #expect(clock.uptime == before)
        clock.follow(ClientClock.Pace(lag: .seconds(5), slowdown: 2))
        #expect(clock.uptime >= before)
        try await within(.seconds(4)) { try await clock.sleep(for: .milliseconds(5)) }
        #expect(clock.uptime >= before + .milliseconds(5))
    }

    @Test func aPaceSurvivesItsLine() {
        let pace: ClientClock.Pace = ClientClock.Pace(lag: .seconds(1), slowdown: 700)
        #expect(ClientClock.Pace(line: pace.line) == pace)
        for line in ["", "1 2", "1 2 -3", "1 2 x", "1 \(Int64.max) 1"] { #expect(ClientClock.Pace(line: line) == nil) }
    }

    /// A short step of held nodes changes only their lag.
    @Test func aStepIsANewPace() {
        let held: ClientClock.Pace = ClientClock.Pace(lag: .seconds(2), slowdown: 0)
        #expect(held.continues(held))
        #expect(!ClientClock.Pace(lag: .seconds(1), slowdown: 0).continues(held))
    }

    /// The server answers only grants. A client with the real clock shows when the limits have passed in real time.
    @Test func callsAndLeasesWaitForAHeldClock() async throws {
        let server: ScriptedServer = ScriptedServer()
        let limits: NIOLockedValueBox<[TimeSpan?]> = NIOLockedValueBox([])
        server.unary[.put] = { _, _, head, _ in limits.withLockedValue { $0.append(head.timeout) } }
        server.unary[.leaseGrant] = { connection, stream, _, _ in
            var answer: PBLeaseGrantResponse = PBLeaseGrantResponse()
            (answer.id, answer.ttl) = (7, 1)
            connection.respond(stream, answer)
        }
        server.unary[.leaseRevoke] = { connection, stream, _, _ in connection.respond(stream, PBLeaseRevokeResponse()) }
        try await server.start()
        var configuration: ClientConfiguration = quick(server.endpoint)
        let real: EtcdClient = try EtcdClient(configuration: configuration)
        configuration.clock = .adjustable()
        configuration.clock.follow(ClientClock.Pace(slowdown: 0))
        let held: EtcdClient = try EtcdClient(configuration: configuration)
        let ended: NIOLockedValueBox<[EtcdError?]> = NIOLockedValueBox([])
        let short: CallOptions = CallOptions(timeout: .milliseconds(200))
        let jobs: [@Sendable () async throws -> Void] = [
            { try await held.put("a", "b", options: short) },
            { _ = try await held.keepLeaseAliveOnce(LeaseID(7), options: short) },
            { try await held.withLease(ttlSeconds: 1) { _ in try await Task.sleep(for: .seconds(600)) } },
        ]
        try await withThrowingDiscardingTaskGroup { group in
            defer { group.cancelAll() }
            for job in jobs {
                group.addTask {
                    do { try await job() } catch { ended.withLockedValue { $0.append(error as? EtcdError) } }
                }
            }
            try await eventually("the put") { limits.withLockedValue { $0 == [nil] } }
            await #expect(throws: EtcdError.leaseExpired(LeaseID(7))) {
                try await real.withLease(ttlSeconds: 1) { _ in try await Task.sleep(for: .seconds(600)) }
            }
            await #expect(throws: EtcdError.self) { try await real.put("a", "b", options: short) }
            #expect(ended.withLockedValue { $0.isEmpty })
            configuration.clock.follow(ClientClock.Pace())
            try await eventually("the end of all three") { ended.withLockedValue { $0.count == jobs.count } }
        }
        let errors: [EtcdError?] = ended.withLockedValue { $0 }
        #expect(errors.count { $0?.isTimeout == true } == 2 && errors.contains(.leaseExpired(LeaseID(7))))
        await held.close()
        await real.close()
        try await server.stop()
    }
}
