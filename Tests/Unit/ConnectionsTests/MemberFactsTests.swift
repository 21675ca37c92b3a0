import Testing
@testable import QuarterdeckConnections
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring

/// What the console finds out of members beside their roles.
@Suite struct MemberFactsTests {
    private static func time(_ date: String) -> Int64? { ServerTime(date, asked: Moment(milliseconds: 0), answered: Moment(milliseconds: 0))?.seconds }

    @Test(
        arguments: [
            ("Thu, 01 Jan 1970 00:00:00 GMT", 0), ("Sun, 06 Nov 1994 08:49:37 GMT", 784_111_777), ("Tue, 29 Feb 2000 23:59:59 GMT", 951_868_799),
            ("Wed, 01 Mar 2000 00:00:00 GMT", 951_868_800), ("Fri, 31 Dec 2027 12:00:00 GMT", 1_830_254_400),
        ] as [(String, Int64)])
    func theDateOfAnAnswerIsRead(date: String, seconds: Int64) { #expect(Self.time(date) == seconds) }

    @Test(arguments: [
        "", "now", "Sunday, 06-Nov-94 08:49:37 GMT", "Sun, 06 Nov 1994 08:49:37 CET", "Sun, 06 Nov 99999999999999999999 08:49:37 GMT", "Sun, 06 Nov 1994 99:49:37 GMT",
    ])
    func whatIsNoDateIsNone(text: String) { #expect(Self.time(text) == nil) }

    /// Whole seconds, asked for at other moments of the second, tell more than a second.
    @Test(arguments: [-90_000, -700, 0, 2_300] as [Int64]) func aClockIsFoundWithinAFractionOfASecond(offset: Int64) throws {
        var clock = ServerClock()
        #expect(clock.offset == nil)
        for number in 0..<10 as Range<Int64> {
            let asked = 1_763_923_327_000 + number * 5_130
            clock.receive(ServerTime(seconds: (asked + 2 + offset) / 1_000, asked: Moment(milliseconds: asked), answered: Moment(milliseconds: asked + 4)))
        }
        let found = try #require(clock.offset)
        #expect(abs(found.milliseconds - offset) <= found.toleranceMilliseconds && found.toleranceMilliseconds < 150, "\(found)")
        // It is set: what was heard before does not count any more.
        clock.receive(ServerTime(seconds: 1_763_930_000, asked: Moment(milliseconds: 1_763_923_400_000), answered: Moment(milliseconds: 1_763_923_400_002)))
        #expect(abs((clock.offset?.milliseconds ?? 0) - 6_600_000) < 1_000)
    }

    @Test func aMemberThatJoinsAPlaygroundIsFollowedLikeAnyOther() {
        let start = Moment(milliseconds: 1_000_000)
        let own = MemberState(id: 1, name: "n1", endpoint: "a:1")
        var knowledge = ClusterKnowledge(ClusterState(name: "p", kind: .playground, members: [own]), at: start)
        let voters = ([1, 2, 3] as [MemberID]).map {
            ListedMember(id: $0, name: "n\($0)", endpoint: "a:\($0)", isLearner: false)
        }
        var learner = ListedMember(id: 2, name: "", endpoint: "no client URL", isLearner: true)
        learner.urls = (peer: ["http://a:2380"], client: [])
        knowledge.apply(.members([voters[0], learner], isChange: false), at: start)
        #expect(knowledge.cluster.members[1].role == .learner && !knowledge.cluster.members[1].hasStarted && knowledge.cluster.members[0].hasStarted)
        learner = ListedMember(id: 2, name: "n2", endpoint: "a:2", isLearner: true)
        learner.urls = (peer: ["http://a:2380"], client: ["http://a:2379"])
        knowledge.apply(.members([voters[0], learner], isChange: false), at: start)
        #expect(knowledge.takeEvents().isEmpty, "the first lists cause no events")
        knowledge.apply(.members(voters, isChange: true), at: start)
        #expect(knowledge.takeEvents().map(\.kind) == [.note("n2 is a voter now", isBad: false), .note("n3 was added to the cluster", isBad: false)])
        knowledge.apply(.members([voters[0], voters[1]], isChange: true), at: start)
        #expect(knowledge.takeEvents().map(\.kind) == [.note("n3 was removed from the cluster", isBad: false)])
        // Nobody owns its process here: it is up when it answers, and down when nobody listens there.
        knowledge.apply(.streamOpened(2), at: start)
        #expect(knowledge.cluster.members.map(\.isUp) == [false, true])
        knowledge.apply(.noResponse(MissedProbe(2, reason: "connection refused", isRefusal: true)), at: start)
        #expect(knowledge.cluster.members[1].presence == .down(since: start, reason: "connection refused"))
        knowledge.apply(.noResponse(MissedProbe(1, reason: "connection refused", isRefusal: true)), at: start)
        #expect(knowledge.cluster.members[0].presence == .starting, "of the others their owner knows better")
    }
}
