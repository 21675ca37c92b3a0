import Client
import Testing

// Members count only where their module is imported: the feature `MemberImportVisibility` is on.
@Suite struct ImportTests {
    @Test func oneImportHasAllThatTheClientTakesAndGives() throws {
        let saved = Revision(7)
        let query = WatchQuery(.prefix(Key("config/")), startRevision: saved.next)
        #expect(query.startRevision == Revision(8) && query.range == KeyRange.prefix(Key("config/")))
        let lease: LeaseID = .none
        #expect(PutCommand(Array("k".utf8), [], lease: lease).lease.rawValue == 0)
        #expect(EtcdError.service(.leaseNotFound).isService(ServiceError.leaseNotFound))
    }

    @Test func textIsAKeyAndAValue() {
        #expect(KeyRange.prefix("config/") == .prefix(Key("config/")))
        #expect(Comparison("lock", .equal, .value("free")) == Comparison("lock", .equal, .value(Array("free".utf8))))
    }

    @Test func timesAreTimeSpansOrDurations() throws {
        let span = TimeSpan.milliseconds(1_500), duration = Duration.milliseconds(1_500)
        let ways = [
            CallOptions(timeout: .milliseconds(1_500)), CallOptions(timeout: span), CallOptions(timeout: duration), CallOptions(timeout: .seconds(1.5)),
            CallOptions(timeout: Optional(duration), requiresLeader: true),
        ]
        #expect(ways.allSatisfy { $0.timeout == span && $0.durations.timeout == duration })
        #expect(CallOptions().timeout == nil && CallOptions(timeout: nil).durations.timeout == nil)

        var configuration = ClientConfiguration(endpoints: [])
        configuration.requestTimeout = .seconds(3)
        #expect(configuration.durations.requestTimeout == .seconds(3))
        configuration.durations.requestTimeout = duration
        configuration.durations.dialTimeout = .seconds(0.25)
        #expect(configuration.requestTimeout == span && configuration.dialTimeout == .milliseconds(250))
        #expect(TimeSpan(.seconds(Int64.max)).nanoseconds == .max && TimeSpan(.seconds(-1.5)).nanoseconds == -1_500_000_000)
    }
}
