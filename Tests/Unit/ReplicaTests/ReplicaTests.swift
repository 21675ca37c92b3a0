import Base
import QuarterdeckTestNeeds
import Raft
import Store
import Testing
@testable import Replica

private let second = TimeSpan.seconds(1)

private func elected(_ count: Int, seed: UInt64, configure: (inout ReplicaOptions) -> Void = { _ in }) throws -> (SimulatedMembers, SimulatedMembers.Host) {
    let cluster = SimulatedMembers(count: count, seed: seed, configure: configure)
    let found = cluster.run(for: .seconds(10)) { cluster.leader != nil }
    try #require(found, "no leader, seed \(seed)")
    return (cluster, cluster.leader!)
}

@Test func aLoneMemberElectsItselfAndServes() throws {
    let (cluster, leader) = try elected(1, seed: 1)
    let put = cluster.put(leader.id, "a", "1")
    try #require(cluster.run(for: second) { leader.answers[put] != nil })
    #expect(leader.answers[put]!.isSuccess)
    let read = cluster.ask(leader.id, .read)
    try #require(cluster.run(for: second) { leader.grants[read] != nil })
    #expect(cluster.value("a", in: leader.grants[read]!)?.value == Array("1".utf8))
}

@Test func aWriteThroughAFollowerIsReadableEverywhere() throws {
    let (cluster, leader) = try elected(3, seed: 2)
    let follower = cluster.members.first { $0.id != leader.id }!
    let put = cluster.put(follower.id, "k", "v")
    try #require(cluster.run(for: second) { follower.answers[put] != nil })
    #expect(follower.answers[put]!.isSuccess)
    for member in cluster.members {
        let read = cluster.ask(member.id, .read)
        try #require(cluster.run(for: second) { member.grants[read] != nil })
        #expect(cluster.value("k", in: member.grants[read]!)?.value == Array("v".utf8))
    }
}

@Test func requestsThatWaitAreCounted() throws {
    let (cluster, leader) = try elected(1, seed: 4)
    #expect(cluster.run(for: second) { leader.replica!.status().pendingRequests == 0 })
    let put = cluster.put(leader.id, "a", "1")
    #expect(cluster.run(for: second) { leader.replica!.status().pendingRequests == 1 })
    #expect(cluster.run(for: second) { leader.answers[put] != nil && leader.replica!.status().pendingRequests == 0 })
    let progress = leader.replica!.progress
    #expect(progress.isLeader && progress.applied == progress.commit && progress.last >= progress.commit)
}

@Test func everyMemberPublishesItsNameAndClientURLs() throws {
    let (cluster, _) = try elected(3, seed: 3)
    try #require(cluster.run(for: .seconds(5)) {
        cluster.members.allSatisfy { member in member.replica!.memberList.members.allSatisfy { $0.name == "m\($0.id)" && !$0.clientURLs.isEmpty } }
    })
}

@Test func writesInFlightAreProposedAgainWhenTheLeaderDies() throws {
    for seed in UInt64(10)..<30 {
        let (cluster, leader) = try elected(3, seed: seed)
        let survivor = cluster.members.first { $0.id != leader.id }!
        cluster.run(for: second)
        var tokens: [RequestToken] = []
        for n in 0..<20 { tokens.append(cluster.put(survivor.id, "k\(n)", "v")) }
        cluster.run(for: .microseconds(Int64.random(in: 0...4000, using: &cluster.generator)))
        cluster.crash(leader.id)
        let done = cluster.run(for: .seconds(7)) { tokens.allSatisfy { survivor.answers[$0] != nil } }
        try #require(done, "writes hang, seed \(seed)")
        #expect(tokens.allSatisfy { survivor.answers[$0]?.isSuccess == true }, "a write failed, seed \(seed)")
        // Once each: a command that was given to two leaders must not count twice.
        let read = cluster.ask(survivor.id, .read)
        try #require(cluster.run(for: second) { survivor.grants[read] != nil })
        for n in 0..<20 { #expect(cluster.value("k\(n)", in: survivor.grants[read]!)?.version == 1, "key k\(n), seed \(seed)") }
    }
}

@Test func requestsOfAnyKindGoOnAtOnceWhenTheLeadersProcessDies() throws {
    for seed in UInt64(700)..<740 {
        let (cluster, leader) = try elected(3, seed: seed)
        cluster.run(for: second)
        let survivors = cluster.members.filter { $0.id != leader.id }
        // Some are on their way to the leader, the others come while there is none.
        var asked: [(member: SimulatedMembers.Host, token: RequestToken)] = []
        func ask(_ name: String) {
            for member in survivors {
                asked.append((member, cluster.put(member.id, "\(name) \(member.id)", "v")))
                asked.append((member, cluster.ask(member.id, .read)))
                asked.append((member, cluster.ask(member.id, .members(linearizable: true))))
            }
        }
        ask("before")
        cluster.run(for: .microseconds(Int64.random(in: 0...4000, using: &cluster.generator)))
        cluster.crash(leader.id, isNoticed: true)
        let start = cluster.now
        for n in 0..<5 {
            cluster.run(for: .milliseconds(4))
            ask("while \(n)")
        }
        let done = cluster.run(for: second) { asked.allSatisfy { $0.member.answers[$0.token] != nil || $0.member.grants[$0.token] != nil } }
        try #require(done, "requests hang, seed \(seed)")
        #expect(asked.allSatisfy { $0.member.answers[$0.token]?.isSuccess ?? true }, "a request failed, seed \(seed)")
        // Spread and retries, never the timer; and nothing that waited for the next heartbeat once there was a leader.
        #expect(cluster.now - start < .milliseconds(300), "\((cluster.now - start).milliseconds) ms, seed \(seed)")
    }
}

@Test func moveLeaderTakesAFewRoundTripsAndWaitingWritesFollow() throws {
    for seed in UInt64(800)..<820 {
        let (cluster, leader) = try elected(3, seed: seed)
        cluster.run(for: second)
        let target = cluster.members.first { $0.id != leader.id }!
        let start = cluster.now
        let move = cluster.ask(leader.id, .moveLeader(to: target.id))
        var puts: [(SimulatedMembers.Host, RequestToken)] = []
        for n in 0..<10 {
            cluster.run(for: .milliseconds(1))
            for member in cluster.members { puts.append((member, cluster.put(member.id, "\(n) \(member.id)", "v"))) }
        }
        let done = cluster.run(for: second) { leader.answers[move] != nil && puts.allSatisfy { $0.0.answers[$0.1] != nil } }
        try #require(done, "hangs, seed \(seed)")
        #expect(target.replica!.isLeader && leader.answers[move]!.isSuccess && puts.allSatisfy { $0.0.answers[$0.1]!.isSuccess }, "seed \(seed)")
        #expect(cluster.now - start < .milliseconds(60), "\((cluster.now - start).milliseconds) ms, seed \(seed)")
    }
}

@Test func withoutAQuorumWritesTimeOutAndAreNotAcknowledged() throws {
    let (cluster, leader) = try elected(3, seed: 4)
    for member in cluster.members where member.id != leader.id { cluster.crash(member.id) }
    let put = cluster.put(leader.id, "a", "1")
    let read = cluster.ask(leader.id, .read)
    try #require(cluster.run(for: .seconds(8)) { leader.answers[put] != nil && leader.answers[read] != nil })
    #expect(leader.answers[put]?.error?.code == .unavailable)
    #expect(leader.answers[read]?.error == .timeout)
    #expect(leader.grants[read] == nil)
}

@Test func aMemberThatRestartsHasEveryAcknowledgedWrite() throws {
    for seed in UInt64(40)..<60 {
        let (cluster, leader) = try elected(1, seed: seed)
        var acknowledged: [String] = []
        for n in 0..<50 {
            let put = cluster.put(leader.id, "k\(n)", "v\(n)")
            if Bool.random(using: &cluster.generator) {
                try #require(cluster.run(for: second) { leader.answers[put] != nil })
                acknowledged.append("k\(n)")
            } else {
                cluster.run(for: .microseconds(Int64.random(in: 0...3000, using: &cluster.generator)))
                if leader.answers[put]?.isSuccess == true { acknowledged.append("k\(n)") }
            }
            if Int.random(in: 0..<10, using: &cluster.generator) == 0 {
                cluster.crash(leader.id)
                cluster.start(leader.id)
                try #require(cluster.run(for: .seconds(5)) { leader.replica!.isLeader })
            }
        }
        cluster.crash(leader.id)
        cluster.start(leader.id)
        let read = cluster.ask(leader.id, .read)
        try #require(cluster.run(for: .seconds(5)) { leader.grants[read] != nil })
        for key in acknowledged { #expect(cluster.value(key, in: leader.grants[read]!) != nil, "\(key) is lost, seed \(seed)") }
    }
}

@Test func aFollowerFarBehindIsBroughtUpByASnapshot() throws {
    let (cluster, leader) = try elected(3, seed: 5) {
        $0.snapshotCount = 20
        $0.raft.keptEntries = 5
        $0.raft.keptBytesForPeers = 0
        $0.raft.maxStoredBytes = 0
    }
    let follower = cluster.members.first { $0.id != leader.id }!
    cluster.crash(follower.id)
    for n in 0..<200 {
        let put = cluster.put(leader.id, "k\(n)", "v")
        try #require(cluster.run(for: second) { leader.answers[put] != nil })
    }
    cluster.run(for: second)
    cluster.start(follower.id)
    try #require(cluster.run(for: .seconds(10)) { follower.replica!.status().revision == leader.replica!.status().revision })
    #expect(follower.notes.contains { if case .snapshotInstalled = $0 { true } else { false } })
    let read = cluster.ask(follower.id, .localRead)
    try #require(cluster.run(for: second) { follower.grants[read] != nil })
    #expect(cluster.value("k199", in: follower.grants[read]!) != nil)
}

@Test func aDurableReadFindsInTheBackendWhatWasAppliedBefore() throws {
    let (cluster, leader) = try elected(1, seed: 8)
    cluster.run(for: second)
    let put = cluster.put(leader.id, "k", "v")
    try #require(cluster.run(for: second) { leader.answers[put]?.isSuccess == true })
    let applied = leader.replica!.applied.index
    func written() throws -> LogIndex { try ReplicaState.position(in: try leader.backend.makeReader())!.position.index }
    #expect(try written() < applied, "the backend follows later, or the test says nothing")
    let asked = cluster.now
    let read = cluster.ask(leader.id, .durableRead)
    try #require(cluster.run(for: second) { leader.grants[read] != nil })
    #expect(try written() >= applied)
    #expect(cluster.now - asked < .milliseconds(100), "it waited for the interval of commits")
    // With nothing to write it is answered at once.
    cluster.run(for: second)
    let again = cluster.ask(leader.id, .durableRead)
    try #require(cluster.run(for: .milliseconds(1)) { leader.grants[again] != nil })
}

@Test func aLeaseExpiresAfterItsTimeAndTakesItsKeys() throws {
    let (cluster, leader) = try elected(3, seed: 6)
    let lease = LeaseID(77)
    let grant = cluster.ask(leader.id, .leaseGrant(lease: lease, ttlSeconds: 5))
    try #require(cluster.run(for: second) { leader.answers[grant] != nil })
    let put = cluster.put(leader.id, "leased", "x", lease: lease)
    try #require(cluster.run(for: second) { leader.answers[put]?.isSuccess == true })
    let granted = cluster.now
    let gone = cluster.run(for: .seconds(20)) { leader.replica!.status().leases == 0 }
    try #require(gone)
    #expect(cluster.now - granted >= .seconds(4))
    #expect(cluster.now - granted < .seconds(7))
    let read = cluster.ask(leader.id, .read)
    try #require(cluster.run(for: second) { leader.grants[read] != nil })
    #expect(cluster.value("leased", in: leader.grants[read]!) == nil)
}

@Test func aLeaseDoesNotExpireEarlyAfterAFailover() throws {
    for seed in UInt64(70)..<80 {
        let (cluster, leader) = try elected(3, seed: seed)
        let survivor = cluster.members.first { $0.id != leader.id }!
        let grant = cluster.ask(survivor.id, .leaseGrant(lease: LeaseID(5), ttlSeconds: 10))
        try #require(cluster.run(for: second) { survivor.answers[grant] != nil })
        cluster.run(for: .seconds(8))
        let renewed = cluster.ask(survivor.id, .leaseKeepAlive(LeaseID(5)))
        try #require(cluster.run(for: second) { survivor.answers[renewed] != nil }, "seed \(seed)")
        let at = cluster.now
        guard case .leaseRenewed(_, let ttl)? = survivor.answers[renewed] else { Issue.record("no renewal, seed \(seed)"); continue }
        #expect(ttl == 10)
        cluster.crash(leader.id)
        let gone = cluster.run(for: .seconds(30)) { survivor.replica!.status().leases == 0 }
        try #require(gone, "the lease lives for ever, seed \(seed)")
        #expect(cluster.now - at >= .seconds(10), "expired early, seed \(seed)")
    }
}

/// etcd #9888 (incidents 10 and 11): each election gave every lease its whole time again, so that under frequent ones none ever ended.
@Test func aLeaseEndsThoughLeadersChangeEveryThirdOfItsTime() throws {
    for seed in UInt64(1200)..<1206 {
        let (cluster, leader) = try elected(3, seed: seed)
        let grant = cluster.ask(leader.id, .leaseGrant(lease: LeaseID(7), ttlSeconds: 12))
        try #require(cluster.run(for: second) { leader.answers[grant] != nil })
        let renewed = cluster.ask(leader.id, .leaseGrant(lease: LeaseID(8), ttlSeconds: 12))
        try #require(cluster.run(for: second) { leader.answers[renewed] != nil })
        let put = cluster.put(leader.id, "hanging", "v", lease: LeaseID(7))
        try #require(cluster.run(for: second) { leader.answers[put]?.isSuccess == true })
        let start = cluster.now
        var ended: Instant?
        while cluster.now - start < .seconds(40), ended == nil {
            // A keepalive at a third of the time keeps the other one alive through all of it.
            if let asked = cluster.leader {
                let token = cluster.ask(asked.id, .leaseKeepAlive(LeaseID(8)))
                try #require(cluster.run(for: .seconds(3)) { asked.answers[token] != nil }, "seed \(seed)")
                guard case .leaseRenewed(_, let seconds)? = asked.answers[token] else { Issue.record("seed \(seed): \(asked.answers[token]!)"); return }
                #expect(seconds == 12, "seed \(seed)")
            }
            cluster.run(for: .seconds(4)) {
                if cluster.members.contains(where: { host in host.notes.contains { if case .leaseExpired(LeaseID(7), _) = $0 { true } else { false } } }) { ended = ended ?? cluster.now }
                return ended != nil
            }
            if let leader = cluster.leader, let heir = cluster.members.first(where: { $0.id != leader.id }) { cluster.ask(leader.id, .moveLeader(to: heir.id)) }
            cluster.run(for: .milliseconds(100))
        }
        let lived = try #require(ended, "the lease still lives after 40 s, seed \(seed)") - start
        // Each leader adds an election timeout, and up to a second of rounding.
        #expect(lived >= .seconds(11) && lived <= .seconds(24), "\(lived.milliseconds) ms, seed \(seed)")
        #expect(!cluster.members.contains { host in host.notes.contains { if case .leaseExpired(LeaseID(8), _) = $0 { true } else { false } } }, "seed \(seed)")
    }
}

@Test func keepAlivesAndTimeToLiveWorkThroughAFollower() throws {
    let (cluster, leader) = try elected(3, seed: 7)
    let follower = cluster.members.first { $0.id != leader.id }!
    let grant = cluster.ask(follower.id, .leaseGrant(lease: LeaseID(9), ttlSeconds: 30))
    try #require(cluster.run(for: second) { follower.answers[grant] != nil })
    let renew = cluster.ask(follower.id, .leaseKeepAlive(LeaseID(9)))
    let unknown = cluster.ask(follower.id, .leaseKeepAlive(LeaseID(10)))
    let state = cluster.ask(follower.id, .leaseTimeToLive(LeaseID(9), wantsKeys: true))
    try #require(cluster.run(for: second) { [renew, unknown, state].allSatisfy { follower.answers[$0] != nil } })
    if case .leaseRenewed(_, let ttl)? = follower.answers[renew] { #expect(ttl == 30) } else { Issue.record("\(follower.answers[renew]!)") }
    if case .leaseRenewed(_, let ttl)? = follower.answers[unknown] { #expect(ttl == 0) } else { Issue.record("\(follower.answers[unknown]!)") }
    if case .leaseState(_, let remaining, let granted, _)? = follower.answers[state] {
        #expect(granted == 30)
        #expect((28...30).contains(remaining))
    } else { Issue.record("\(follower.answers[state]!)") }
}

/// etcd's rule for `--experimental-watch-progress-notify-interval`.
@Test func aProgressIntervalOfZeroIsTenMinutes() throws {
    let (cluster, leader) = try elected(1, seed: 15) { $0.watchProgressInterval = .zero }
    cluster.watch(leader.id, WatchStreamID(1), .open(requiresLeader: false))
    cluster.watch(leader.id, WatchStreamID(1), .request(.create(WatchCreateRequest(key: [0x6b], progressNotify: true))))
    cluster.run(for: .seconds(599))
    #expect(leader.watch.count == 1, "\(leader.watch.count - 1) notices within ten minutes")
    #expect(cluster.run(for: .seconds(62)) { leader.watch.count == 2 })
}

@Test func leadershipMovesToTheNamedMember() throws {
    let (cluster, leader) = try elected(3, seed: 8)
    cluster.run(for: second)
    let heir = cluster.members.first { $0.id != leader.id }!
    let move = cluster.ask(leader.id, .moveLeader(to: heir.id))
    try #require(cluster.run(for: second) { leader.answers[move] != nil })
    if case .leaderMoved? = leader.answers[move] {} else { Issue.record("\(leader.answers[move]!)") }
    try #require(cluster.run(for: second) { heir.replica!.isLeader })
    let wrong = cluster.ask(leader.id, .moveLeader(to: heir.id))
    try #require(cluster.run(for: second) { leader.answers[wrong]?.error == .notLeader })
}

@Test func watchersOnAnyMemberSeeEveryRevisionOnceAndInOrder() throws {
    for seed in UInt64(90)..<100 {
        let (cluster, leader) = try elected(3, seed: seed)
        let follower = cluster.members.first { $0.id != leader.id }!
        let stream = WatchStreamID(1)
        cluster.watch(follower.id, stream, .open(requiresLeader: false))
        cluster.watch(follower.id, stream, .request(.create(WatchCreateRequest(key: Array("k".utf8), rangeEnd: Array("l".utf8), startRevision: Revision(1)))))
        for n in 0..<30 { _ = cluster.put(cluster.members[n % 3].id, "k\(n)", "v") }
        let arrived = cluster.run(for: .seconds(5)) { follower.watch.reduce(0) { $0 + $1.response.events.count } == 30 }
        #expect(arrived, "seed \(seed)")
        let revisions = follower.watch.flatMap { $0.response.events }.map { event in event.kv.withUnsafeBytes { try! decodeKeyValue($0).modRevision } }
        #expect(revisions == revisions.sorted() && Set(revisions).count == 30, "seed \(seed)")
    }
}

@Test(.needs) func aClusterUnderLossCrashesAndCutsLosesNoAcknowledgedWrite() throws {
    for seed in UInt64(100)..<130 {
        let cluster = SimulatedMembers(count: 3, seed: seed) {
            $0.snapshotCount = 30
            $0.raft.keptEntries = 10
            $0.raft.keptBytesForPeers = 0
            $0.raft.maxStoredBytes = 0
        }
        cluster.lossPercent = 5
        var tokens: [(key: String, member: SimulatedMembers.Host, token: RequestToken)] = []
        for round in 0..<60 {
            let member = cluster.members.randomElement(using: &cluster.generator)!
            if member.replica != nil {
                let key = "k\(round)"
                tokens.append((key, member, cluster.put(member.id, key, "v")))
            }
            switch Int.random(in: 0..<12, using: &cluster.generator) {
            case 0:
                if let victim = cluster.members.filter({ $0.replica != nil }).randomElement(using: &cluster.generator),
                   cluster.members.filter({ $0.replica != nil }).count > 2 { cluster.crash(victim.id) }
            case 1, 2: for dead in cluster.members where dead.replica == nil { cluster.start(dead.id) }
            case 3:
                let pair = cluster.members.shuffled(using: &cluster.generator).prefix(2).map(\.id)
                cluster.cuts.insert(pair)
            case 4, 5: cluster.cuts = []
            default: break
            }
            cluster.run(for: .milliseconds(Int64.random(in: 1...300, using: &cluster.generator)))
        }
        cluster.cuts = []
        cluster.lossPercent = 0
        for dead in cluster.members where dead.replica == nil { cluster.start(dead.id) }
        let settled = cluster.run(for: .seconds(30)) {
            cluster.leader != nil && Set(cluster.members.map { $0.replica!.status().applied }).count == 1
        }
        try #require(settled, "the cluster does not converge, seed \(seed)")
        let hashes = try cluster.members.map { member throws -> UInt32 in
            let read = cluster.ask(member.id, .localRead)
            cluster.run(for: second) { member.grants[read] != nil }
            let grant = member.grants[read]!
            let backendReader = try! grant.backend.makeReader()
            for (key, by, token) in tokens where by.answers[token]?.isSuccess == true {
                #expect(cluster.value(key, in: grant) != nil, "\(key) is lost on \(member.id), seed \(seed)")
            }
            return try! grant.snapshot.hashKV(revision: Revision(0), reader: backendReader).hash
        }
        #expect(Set(hashes).count == 1, "members differ: \(hashes), seed \(seed)")
    }
}

@Test func theCommandEnvelopeKeepsWhatItIsGiven() throws {
    let command = Command(kind: .txn, proposer: MemberID(.max), number: 1 << 40 | 7, body: [1, 2, 3])
    let decoded = try Command.decode(command.encoded())
    #expect(decoded.kind == .txn && decoded.proposer == MemberID(.max) && decoded.number == 1 << 40 | 7 && decoded.body == [1, 2, 3])
    #expect(throws: DecodingFault.self) { try Command.decode([1, 99] + [UInt8](repeating: 0, count: 16)) }
    #expect(throws: DecodingFault.self) { try Command.decode([1]) }
}

@Test func hexadecimalDigitsAreDigitsOnly() {
    #expect(Hexadecimal.number("00fF".utf8) == 255 && Hexadecimal.number("ffffffffffffffff".utf8) == .max)
    for text in ["", "+1", "-1", " 1", "1 ", "0x1", "g", "00000000000000000"] { #expect(Hexadecimal.number(text.utf8) == nil, "\(text)") }
}

@Test func memberRecordsSurviveTheirJSON() throws {
    let member = Member(id: MemberID(17_964_785_106_030_736_048), name: "a \"b\"\n", peerURLs: ["http://x:1"], clientURLs: [], isLearner: true)
    #expect(try Member.decode(json: member.json()) == member)
    let configuration = Configuration(voters: [MemberID(1), MemberID(.max)], outgoingVoters: [MemberID(3)], learners: [MemberID(4)], leavesJointAutomatically: true)
    #expect(try Configuration.decode(json: configuration.json()) == configuration)
    for damaged in ["", "{", "{\"id\":", "[1,]", "{\"id\":99999999999999999999999}", "{} x", "\"\\u+041\"", "\"\\u-041\"", "\"\\u 41\""] {
        #expect(throws: DecodingFault.self) { try JSONValue.parse(Array(damaged.utf8)) }
    }
}
