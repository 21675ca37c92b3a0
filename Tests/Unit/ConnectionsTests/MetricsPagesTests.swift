import Client
import Testing
@testable import QuarterdeckConnections
@testable import QuarterdeckModel

@Suite struct MetricsPagesTests {
    private static func page(of member: MemberID?, fsyncs: Int) -> String {
        (member.map { "etcd_server_id{server_id=\"\($0)\"} 1\n" } ?? "") + """
            etcd_disk_wal_fsync_duration_seconds_bucket{le="0.001"} \(fsyncs)
            etcd_disk_wal_fsync_duration_seconds_bucket{le="+Inf"} \(fsyncs)
            process_start_time_seconds 1.7e+09
            """
    }

    private static func read(_ text: String, at seconds: Int64) -> Outcome<MemberPage> {
        .success(MemberPage(MetricsProbe.Page(text: text), at: Moment(milliseconds: seconds * 1_000)))
    }

    /// A member that does not name itself.
    private static func status(_ text: String, of member: MemberID) throws -> EndpointStatus {
        EndpointStatus(endpoint: try Endpoint(text), response: .refused(Refusal(.rights, "denied")), expected: member)
    }

    /// One address for all, such as a load balancer's.
    @Test func aPageBelongsToTheMemberThatItNames() throws {
        let endpoint = try Endpoint("http://127.0.0.1:2381")
        var pages = MetricsPages(named: [endpoint], given: [])
        let texts = [
            Self.page(of: 0xabc, fsyncs: 10), Self.page(of: 0xdef, fsyncs: 500), Self.page(of: 0xabc, fsyncs: 13),
        ]
        let samples = texts.enumerated().map { pages.take(Self.read($1, at: Int64($0)), from: endpoint, []) }
        #expect(samples.map { $0?.walFsync?.total } == [nil, nil, 3], "never the difference between two members")
        #expect(samples[2]?.node == 0xabc && samples[2]?.spanMilliseconds == 2_000)
    }

    @Test func aPageWithoutANameIsAssignedByItsAddress() throws {
        let statuses = [try Self.status("http://a:1", of: 7), try Self.status("http://b:1", of: 8)]
        let named = try ["http://a:2", "http://b:2"].map { try Endpoint($0) }
        var pages = MetricsPages(named: named, given: statuses.map(\.endpoint))
        #expect(pages.endpoints(for: statuses) == named)
        _ = pages.take(Self.read(Self.page(of: nil, fsyncs: 1), at: 0), from: named[0], statuses)
        _ = pages.take(.refused(Refusal(.other, "HTTP 404")), from: named[1], statuses)
        #expect(Array(pages.series.keys) == [7])
        #expect(pages.endpoints(for: statuses) == named + [statuses[1].endpoint], "the other one may have its own")
    }

    @Test func theReasonIsKeptWhenNoPageCanBeRead() throws {
        let statuses = [try Self.status("http://a:1", of: 7)]
        var pages = MetricsPages(named: [], given: [])
        #expect(pages.failure(for: statuses) == nil)
        _ = pages.take(.refused(Refusal(.other, "HTTP 404 for /metrics")), from: statuses[0].endpoint, statuses)
        #expect(pages.failure(for: statuses) == "http://a:1: HTTP 404 for /metrics")
    }

    /// Data that came in the last minute say nothing about the last seconds.
    @Test func pagesThatAreFarApartDoNotProveActivity() {
        var contacts = PeerContacts()
        func quiet(_ milliseconds: Int64, _ received: Int) -> Int64? {
            let page = MetricsReading("etcd_network_peer_received_bytes_total{From=\"3\"} \(received)")
            return contacts.read(page, at: Moment(milliseconds: milliseconds)).last?.quietMilliseconds
        }
        #expect(quiet(0, 10) == nil)
        #expect(quiet(60_000, 500) == nil)
        #expect(quiet(61_000, 500) == 1_000)
        #expect(quiet(62_000, 600) == 0)
        #expect(quiet(65_000, 600) == 3_000)
        #expect(quiet(66_000, 4) == nil, "the member has started again")
    }
}

@Suite struct DirectoryTests {
    /// Each member advertises two addresses.
    private static func directory(names: [String] = ["n1", "n2"]) throws -> Directory {
        var directory = Directory(given: [try Endpoint("http://10.0.0.1:2379")])
        directory.setMembers(
            try names.enumerated().map { place, name in
                let urls = ["http://10.9.9.9:237\(place + 1)", "http://10.0.0.\(place + 1):2379"]
                return KnownMember(
                    id: MemberID(UInt64(place + 1)), name: name, endpoints: try urls.map { try Endpoint($0) })
            })
        return directory
    }

    private static let refusal = Outcome<MemberStatus>.refused(Refusal(.userEmpty))

    @Test func advertisedAddressesAreTriedUntilTheMemberResponds() throws {
        var directory = try Self.directory()
        #expect(directory.endpoints == directory.given)
        directory.setStatus(Self.refusal, at: directory.given[0], isForeign: false)
        #expect(directory.endpoints.map(\.shown) == ["10.0.0.1:2379", "10.9.9.9:2372", "10.0.0.2:2379"])
        directory.setStatus(Self.refusal, at: directory.endpoints[2], isForeign: false)
        #expect(directory.endpoints.map(\.shown) == ["10.0.0.1:2379", "10.0.0.2:2379"])
        #expect(directory.statuses.map(\.member) == [1, 2], "a refusal without a name is that of the address's member")
    }

    @Test(arguments: [Silence.Cause.notListening, .noConnection, .stranger])
    func onlyARefusedConnectionProvesThatAMemberIsDown(cause: Silence.Cause) throws {
        var directory = try Self.directory(names: ["n1"])
        directory.setStatus(.noResponse(Silence(cause, "why")), at: directory.given[0], isForeign: false)
        #expect(directory.absence(of: directory.members[0]) == nil, "it may answer at its other address")
        directory.setStatus(.noResponse(Silence(.unknown, "timeout")), at: directory.endpoints[1], isForeign: false)
        #expect(directory.absence(of: directory.members[0])?.isProof == (cause == .notListening))
    }

    @Test func membersAreInTheOrderOfTheirNames() throws {
        #expect(try Self.directory(names: ["n3", "", "n1", "n2"]).members.map(\.name) == ["n1", "n2", "n3", ""])
    }
}

@Suite struct MemberAddressTests {
    private static func isProof(
        _ endpoint: String, _ advertised: String, isGiven: Bool = true, hasAnswered: Bool = false
    ) throws -> Bool {
        KnownMember(id: 1, name: "n1", endpoints: [try Endpoint(advertised)])
            .isRefusalProof(at: try Endpoint(endpoint), isGiven: isGiven, hasAnswered: hasAnswered)
    }

    @Test func aRefusalAtTheMembersOwnAddressIsProof() throws {
        #expect(try Self.isProof("127.0.0.1:2379", "http://localhost:2379"))
        #expect(try Self.isProof("etcd-1.example:2379", "https://10.0.0.1:2379"))
        #expect(
            try Self.isProof("http://10.0.0.1:2379", "http://10.0.0.1:2379", isGiven: false, hasAnswered: true))
    }

    @Test func aRefusalAnywhereElseIsNot() throws {
        // kubectl port-forward, with the same port here and there, and with another.
        #expect(try !Self.isProof("127.0.0.1:2379", "https://10.0.0.1:2379", hasAnswered: true))
        #expect(try !Self.isProof("127.0.0.1:12379", "http://127.0.0.1:2379", hasAnswered: true))
        // The address of a container, as seen from inside it.
        #expect(try !Self.isProof("http://127.0.0.1:2379", "http://127.0.0.1:2379", isGiven: false))
    }
}
