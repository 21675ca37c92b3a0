import Base
import QuarterdeckAuth
import Raft
import Store
import Testing

@testable import Replica

/// A member decides nothing from a state that is older than the cluster's.
@Suite struct ReadinessTests {
    private func isolate(_ id: MemberID, in cluster: SimulatedMembers) {
        for other in cluster.members where other.id != id {
            cluster.cuts.formUnion([[id, other.id], [other.id, id]])
        }
    }

    /// Fails at the first turn in which the member is ready without the login.
    private func expectLoginOnceReady(_ host: SimulatedMembers.Host, _ bench: AuthBench) throws {
        let index = bench.leader.replica!.applied.index
        bench.cluster.cuts = []
        try bench.wait(for: "readiness") { host.replica!.isReady }
        #expect(host.replica!.auth.isEnabled && host.replica!.applied.index >= index)
    }

    @Test(arguments: [10, 1_000] as [UInt64], 1...4 as ClosedRange<UInt64>)
    func aMemberThatHasAppliedItsWholeLogWaitsForWhatItHasMissed(snapshotCount: UInt64, seed: UInt64) throws {
        let bench = try AuthBench(3, seed: seed) {
            $0.snapshotCount = snapshotCount
            $0.raft.keptEntries = 0
            $0.raft.keptBytesForPeers = 0
            $0.raft.maxStoredBytes = 0
        }
        let absent = bench.followers[0]
        bench.cluster.run(for: .seconds(5))
        #expect(absent.replica!.isReady)
        bench.cluster.crash(absent.id)
        try bench.populate()
        isolate(absent.id, in: bench.cluster)
        bench.cluster.start(absent.id)
        #expect(absent.replica!.applied.index == absent.entries.last?.index ?? absent.start.index)
        #expect(!bench.cluster.run(for: .seconds(20)) { absent.replica!.isReady })
        try expectLoginOnceReady(absent, bench)
    }

    @Test(arguments: [false, true], 1...4 as ClosedRange<UInt64>)
    func aJoinerWaitsForItsAdmissionAlsoAcrossARestart(isLearner: Bool, seed: UInt64) throws {
        let bench = try AuthBench(3, seed: seed) { $0.raft.maxAppendBytes = 1 }
        try bench.populate()
        let member = Member(id: MemberID(9), peerURLs: ["http://m9"], isLearner: isLearner)
        guard case .membershipChanged(_, let contacts) = try bench.ask(.changeMembership(.add(member)), as: "root")
        else { return #expect(Bool(false), "the member was not added") }
        let joiner = bench.cluster.join(member.id, contacts: contacts)
        try bench.wait(for: "a part of the log") { joiner.entries.count >= 2 }
        #expect(!joiner.replica!.isReady && joiner.replica!.isJoining)
        bench.cluster.crash(joiner.id)
        bench.cluster.start(joiner.id)
        try expectLoginOnceReady(joiner, bench)
        #expect(joiner.replica!.membership.member(member.id) != nil)
    }

    @Test func aChangeOfAccountsThatOnlyTheLogHasIsKnownAtTheStart() throws {
        let bench = try AuthBench(3, seed: 1) { $0.backendCommitInterval = .seconds(3_600) }
        let host = bench.leader
        #expect(try bench.addUser("ann") == nil)
        bench.cluster.crash(host.id)
        bench.cluster.start(host.id)
        #expect(!host.replica!.hasUnappliedAccountChange, "a user takes no right away while authentication is off")
        try bench.wait(for: "readiness") { host.replica!.isReady && bench.cluster.leader != nil }
        try bench.populate()
        bench.cluster.run(for: .seconds(1))
        bench.cluster.crash(host.id)
        bench.cluster.start(host.id)
        #expect(!host.replica!.auth.isEnabled && host.replica!.hasUnappliedAccountChange)
        try bench.wait(for: "readiness") { host.replica!.isReady }
        #expect(!host.replica!.hasUnappliedAccountChange)
    }

    static let waitingRequests: [String: Request] = [
        "member add": .changeMembership(.add(Member(id: MemberID(9), peerURLs: ["http://m9"], isLearner: true))),
        "member update": .changeMembership(.update(MemberID(1), peerURLs: ["http://elsewhere"])),
        "member list": .members(linearizable: true),
        "renewal": .leaseKeepAlive(LeaseID(7)),
    ]

    /// The request comes without a login while the member is cut off, and gets its turn when the cut has healed.
    @Test(arguments: waitingRequests.keys.sorted(), ["leader", "follower", "follower without a leader"])
    func aRequestThatWaitsThroughACutIsJudgedByTheNewAccounts(name: String, role: String) throws {
        let bench = try AuthBench(3, seed: 1)
        let cluster = bench.cluster
        #expect(try bench.ask(.leaseGrant(lease: LeaseID(7), ttlSeconds: 600)).isSuccess)
        cluster.run(for: .seconds(1))
        let lost = role == "leader" ? bench.leader : bench.followers[0]
        isolate(lost.id, in: cluster)
        // A leader takes the request before it notices the cut.
        var token = role == "leader" ? cluster.ask(lost.id, Self.waitingRequests[name]!) : nil
        try bench.wait(for: "a leader of the others") { cluster.leader != nil && cluster.leader !== lost }
        try bench.populate()
        if role == "follower without a leader" { try bench.wait(for: "the timeout") { lost.replica!.leader == .none } }
        token = token ?? cluster.ask(lost.id, Self.waitingRequests[name]!)
        cluster.run(for: .milliseconds(10))
        #expect(!lost.replica!.auth.isEnabled && lost.answers[token!] == nil)
        let members = bench.leader.replica!.membership
        cluster.cuts = []
        #expect(try bench.answer(token!, lost).error == .userEmpty)
        #expect(bench.leader.replica!.membership == members)
    }

    @Test func aRenewalByAPermittedUserSurvivesACut() throws {
        let bench = try AuthBench(3, seed: 1)
        try bench.populate()
        #expect(try bench.ask(.leaseGrant(lease: LeaseID(7), ttlSeconds: 600), as: "alice").isSuccess)
        #expect(try bench.put("a1", as: "alice", lease: LeaseID(7)) == nil)
        bench.cluster.run(for: .seconds(1))
        let lost = bench.followers[0]
        isolate(lost.id, in: bench.cluster)
        let token = bench.cluster.ask(lost.id, .leaseKeepAlive(LeaseID(7)), from: bench.credential("alice"))
        bench.cluster.run(for: .seconds(3))
        bench.cluster.cuts = []
        guard case .leaseRenewed(_, ttlSeconds: 600) = try bench.answer(token, lost) else {
            return #expect(Bool(false), "\(String(describing: lost.answers[token]))")
        }
    }
}
