import Base
import Store
import Testing

@testable import Replica

/// Requests that take long must not starve the writes at their member.
struct LongRequestTests {
    private let cluster = SimulatedMembers(count: 3, seed: 1) {
        $0.stepsPerTurn = 16
    }
    private let follower: SimulatedMembers.Host
    private let leases = (1...8).map { LeaseID($0) }
    private let names = (10..<50).map { "k\($0)" }

    init() throws {
        let cluster = cluster
        try #require(cluster.run(for: .seconds(10)) { cluster.leader != nil })
        let follower = try #require(cluster.members.first { $0.id != cluster.leader?.id })
        self.follower = follower
        var tokens = leases.map { cluster.ask(follower.id, .leaseGrant(lease: $0, ttlSeconds: 600)) }
        for lease in leases {
            tokens += names.reversed().map { cluster.put(follower.id, "\(lease.rawValue)\($0)", "", lease: lease) }
        }
        try #require(cluster.run(for: .seconds(5)) { tokens.allSatisfy { follower.answers[$0]?.isSuccess == true } })
    }

    private func list(_ lease: LeaseID) -> RequestToken {
        cluster.ask(follower.id, .leaseTimeToLive(lease, wantsKeys: true))
    }

    private func keys(of token: RequestToken) -> [String]? {
        guard case .leaseState(_, _, _, let keys)? = follower.answers[token] else { return nil }
        return keys.map { String(decoding: $0, as: UTF8.self) }
    }

    @Test func writesAreAppliedWhileTheKeysOfALeaseAreSorted() throws {
        cluster.sideJobTime = .seconds(2)
        let lists = (0..<30).map { _ in list(leases[0]) }
        cluster.run(for: .milliseconds(100))
        let put = cluster.put(follower.id, "a", "1")
        #expect(cluster.run(for: .milliseconds(100)) { follower.answers[put] != nil })
        #expect(lists.allSatisfy { follower.answers[$0] == nil })
        // Those that wait share one list.
        try #require(cluster.run(for: .seconds(5)) { lists.allSatisfy { follower.answers[$0] != nil } })
        #expect(lists.allSatisfy { keys(of: $0) == names.map { "1\($0)" } })
    }

    @Test func writesThatWereCommittedDuringAJobGoBeforeTheNextOne() throws {
        cluster.jobTime = .milliseconds(500)
        let lists = leases.map(list)
        cluster.run(for: .milliseconds(50))
        let puts = (0..<400).map { cluster.put(follower.id, "small\($0)", "1") }
        #expect(cluster.run(for: .milliseconds(600)) { puts.allSatisfy { follower.answers[$0] != nil } })
        try #require(cluster.run(for: .seconds(10)) { lists.allSatisfy { follower.answers[$0] != nil } })
        #expect(lists.map(keys) == leases.map { lease in names.map { "\(lease.rawValue)\($0)" } })
    }
}
