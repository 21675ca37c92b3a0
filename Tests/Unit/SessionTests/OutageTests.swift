import Base
import Testing
@testable import QuarterdeckConnections
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckSession

/// How long no write succeeded, and which events say so.
@Suite struct OutageTests {
    private static func instant(_ milliseconds: Int64) -> Instant { Instant.zero + .milliseconds(milliseconds) }

    /// A write every 20 ms from `start` on. Those that are due before `end` wait until then.
    private static func outages(_ ledger: inout OutageLedger, waitingFrom start: Int64, to end: Int64, until stop: Int64) -> [OutageLedger.News] {
        var news: [OutageLedger.News] = []
        var waiting: [Instant] = []
        for now in stride(from: 0, to: stop, by: 1) {
            let time = instant(now)
            if now % 20 == 0 {
                if let word = ledger.began(time, at: time) { news.append(word) }
                waiting.append(time)
            }
            if let word = ledger.look(at: time) { news.append(word) }
            guard now < start || now >= end else { continue }
            for due in waiting where time - due >= .milliseconds(2) { if let word = ledger.ended(due, succeeded: true, at: time) { news.append(word) } }
            waiting.removeAll { time - $0 >= .milliseconds(2) }
        }
        return news
    }

    @Test func anOutageBeginsWithTheFirstWriteThatWaitsAndEndsWithTheNextSuccess() {
        var ledger = OutageLedger()
        ledger.join()
        let news = Self.outages(&ledger, waitingFrom: 110, to: 1_700, until: 2_000)
        #expect(news == [.began(Self.instant(120)), .over(since: Self.instant(120), until: Self.instant(1_700))])
    }

    @Test func writesThatFailOnOneMemberAreNoOutageWhileOthersSucceed() {
        var ledger = OutageLedger()
        ledger.join()
        _ = ledger.began(.zero, at: .zero)
        for now in stride(from: Int64(10), to: 900, by: 10) {
            let time = Self.instant(now)
            #expect(ledger.began(time, at: time) == nil)
            #expect(ledger.ended(time, succeeded: true, at: time + .milliseconds(1)) == nil)
        }
        #expect(ledger.ended(.zero, succeeded: false, at: Self.instant(905)) == nil)
        #expect(ledger.ended(Instant(nanoseconds: 5), succeeded: true, at: Self.instant(906)) == nil)
    }

    @Test func aConsoleThatStoodStillMeasuresNothing() {
        var ledger = OutageLedger()
        ledger.join()
        _ = ledger.began(.zero, at: .zero)
        #expect(ledger.ended(.zero, succeeded: true, at: Self.instant(20_000)) == nil)
    }

    @Test func anOutageWithoutWritersHasNoEnd() {
        var ledger = OutageLedger()
        ledger.join()
        _ = ledger.began(.zero, at: .zero)
        #expect(ledger.look(at: Self.instant(50)) == .began(.zero))
        #expect(ledger.leave() == .abandoned)
    }

    // MARK: Events

    private static func at(_ milliseconds: Int64) -> Moment { Moment(milliseconds: 1_000_000 + milliseconds) }

    /// n1 leads term 2.
    private static func history() -> ElectionHistory {
        var history = ElectionHistory(keepsSteps: false)
        history.evidence.setMembers([1, 2, 3].map { MemberState(id: $0, name: "n\($0)", endpoint: "") })
        history.evidence.addLeader(1, term: 2)
        return history
    }

    @Test(arguments: [false, true]) func aLeaderThatHasNotReportedYetIsNotLost(hasLed: Bool) {
        var history = Self.history()
        history.clock = Self.at(100)
        history.lanes = [1, 2, 3].map { NodeLane(member: $0, name: "n\($0)") }
        if hasLed { history.lanes[0].reportRole(.leader, at: Self.at(0)) }
        for (place, state) in [MemberCondition.starting, .follower, .candidate].enumerated() {
            history.lanes[place].reportRole(state, at: Self.at(50))
        }
        history.refreshPending()
        #expect((history.pending != nil) == hasLed)
    }

    /// Each node has a stream of its own, and the console may publish a state before any of them has arrived.
    @Test func noOrderOfTheFirstReportsBeginsAnElection() {
        let roles: [[(Int64, ObservedEvent.Kind)]] = [
            [(0, .roleChanged(.follower)), (10, .roleChanged(.candidate)), (20, .roleChanged(.leader))],
            [(0, .roleChanged(.follower)), (12, .roleChanged(.preCandidate)), (22, .roleChanged(.follower))],
            [(0, .roleChanged(.follower))],
        ]
        var failedSeeds: [UInt64] = []
        for seed in 1...300 as ClosedRange<UInt64> {
            var generator = SeededGenerator(seed: seed)
            var history = ElectionHistory(keepsSteps: true)
            history.evidence.setMembers([1, 2, 3].map { MemberState(id: $0, name: "n\($0)", endpoint: "") })
            history.lanes = [1, 2, 3].map { NodeLane(member: $0, name: "n\($0)") }
            history.clock = Self.at(Bool.random(using: &generator) ? -10 : 100)
            for place in 0..<3 { _ = history.lanes[place].take(.answers, .starting, at: history.clock) }
            var streams = roles
            var hasBegun = false
            while let place = streams.indices.filter({ !streams[$0].isEmpty }).randomElement(using: &generator) {
                let (time, kind) = streams[place].removeFirst()
                let (node, at) = (MemberID(UInt64(place + 1)), Self.at(time).microseconds)
                if time == 20, Bool.random(using: &generator) {
                    history.add(NodeSample(node: node, atMicroseconds: at, role: .leader, term: 1, leader: node))
                } else {
                    history.add([RaftEvent(node: node, atMicroseconds: at, term: time == 20 ? 1 : 0, kind: kind)])
                }
                history.refreshPending()
                hasBegun = hasBegun || history.pending != nil
            }
            if hasBegun { failedSeeds.append(seed) }
            let end = Self.at(200).microseconds
            history.add([RaftEvent(node: 1, atMicroseconds: end, term: 1, kind: .roleChanged(.follower))])
            #expect(history.pending != nil, "seed \(seed): the leader has stepped down")
        }
        #expect(failedSeeds.count == 0, "first: \(failedSeeds.prefix(3))")
    }

    /// The members report that the leader was lost, and that the next node has committed.
    private static func elect(_ history: inout ElectionHistory, lostAt: Int64, committedAt: Int64) -> Int64? {
        let old = history.evidence.leaders[history.evidence.leaders.count - 1]
        let (node, term, end) = (MemberID(old.id.rawValue + 1), old.term.next, at(committedAt))
        history.evidence.add(.down(since: at(lostAt), reason: ""), of: old.id, isWitnessed: true, at: at(lostAt))
        for kind in [.roleChanged(.leader), .firstCommit(LogIndex(9))] as [ObservedEvent.Kind] {
            history.add([RaftEvent(node: node, atMicroseconds: end.microseconds, term: term, kind: kind)])
        }
        let kind = ClusterEvent.Kind.elected(
            leader: "", previous: "", fromTerm: old.term, term: term, unavailableMilliseconds: nil,
            toleranceMilliseconds: nil)
        var event = ClusterEvent(id: term.rawValue, at: end, kind: kind)
        history.announce(&event)
        return figure(event)
    }

    private static func figure(_ event: ClusterEvent) -> Int64? { event.outage?.exact?.milliseconds }

    /// The members elect within 50 ms, and a split keeps all writes waiting for 9 s: two elections, one outage.
    @Test func allElectionsOfAnOutageHaveItsLength() {
        var history = Self.history()
        _ = history.add(.began(Self.at(1_010)))
        #expect(Self.elect(&history, lostAt: 1_000, committedAt: 1_050) == nil, "writes still wait")
        #expect(Self.elect(&history, lostAt: 3_418, committedAt: 5_000) == nil)
        #expect(history.add(.over(Outage(since: Self.at(1_010), length: .milliseconds(9_000)))) == nil)
        #expect(history.takeChanges().map(Self.figure) == [9_010, 9_010])
    }

    @Test(arguments: [(1_160, 930), (995, 930), (500, 1_430)] as [(Int64, Int64)])
    func anOutageCountsFromTheLossUnlessWritesWaitedBefore(firstWrite: Int64, expected: Int64) {
        var history = Self.history()
        _ = history.add(.over(Outage(since: Self.at(firstWrite), length: .milliseconds(1_930 - firstWrite))))
        #expect(Self.elect(&history, lostAt: 1_000, committedAt: 1_925) == expected)
    }

    @Test func withoutWritersTheMembersTell() {
        var history = Self.history()
        #expect(Self.elect(&history, lostAt: 1_000, committedAt: 1_058) == 58)
        _ = history.add(.began(Self.at(2_000)))
        #expect(Self.elect(&history, lostAt: 2_000, committedAt: 2_060) == nil)
        _ = history.add(.abandoned)
        #expect(history.takeChanges().map(Self.figure) == [60])
    }

    @Test func anOutageWithoutAnElectionIsAnEventOfItsOwn() {
        var history = Self.history()
        let long = Outage(since: Self.at(0), length: .milliseconds(4_000))
        #expect(history.add(.over(long)) == long)
        #expect(history.add(.over(Outage(since: Self.at(8_000), length: .milliseconds(60)))) == nil)
    }
}
