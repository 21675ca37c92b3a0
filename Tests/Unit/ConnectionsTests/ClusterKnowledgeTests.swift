import Base
import Client
import Server
import Testing
@testable import QuarterdeckConnections
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckSession

@Suite struct ClusterKnowledgeTests {
    private static func at(_ milliseconds: Int64) -> Moment { Moment(milliseconds: 1_000_000 + milliseconds) }

    private static func playground() -> ClusterKnowledge {
        let members = [1, 2, 3].map { MemberState(id: $0, name: "n\($0)", endpoint: "127.0.0.1:\($0)2379") }
        var knowledge = ClusterKnowledge(ClusterState(name: "p", kind: .playground, members: members), at: at(0))
        for node in [1, 2, 3] as [MemberID] {
            knowledge.apply(event(node, .running, 1), at: at(1))
            knowledge.apply(.streamOpened(node), at: at(2))
        }
        _ = knowledge.takeEvents()
        return knowledge
    }

    private static func attached() -> ClusterKnowledge {
        var knowledge = ClusterKnowledge(ClusterState(name: "e", kind: .attached), at: at(0))
        let members = ([1, 2, 3] as [MemberID]).map {
            ListedMember(id: $0, name: "e\($0)", endpoint: "h\($0):2379", isLearner: false)
        }
        knowledge.apply(.members(members, isChange: false), at: at(0))
        return knowledge
    }

    /// After a compaction the file of our own engine keeps its size, and writes work again.
    @Test func theQuotaLimitsTheFileOfEtcdAndTheUsedBytesOfOurEngine() {
        // etcd reports its quota from 3.6 on, so a quota beside version 3.5 is from our engine.
        let cases: [(ClusterKnowledge, String, Int64)] = [
            (Self.playground(), "3.5.33", 1), (Self.attached(), "3.5.33", 1), (Self.attached(), "3.6.13", 119),
        ]
        for (start, version, percent) in cases {
            var knowledge = start
            let answer = statusResponse(
                member: 1, leader: 1, term: 1, raftIndex: 9, appliedIndex: 9, revision: 5, version: version,
                databaseBytes: 9_520_000, databaseInUseBytes: 80_000,
                isLearner: false, latency: .microseconds(100), quotaBytes: 8_000_000)
            knowledge.apply(.status(answer, sentAt: nil), at: Self.at(10))
            let state = knowledge.cluster, problems = state.problems(state.verdict(at: Self.at(10)), at: Self.at(10))
            #expect(state.members[0].quotaPercent == percent)
            #expect(problems.contains { $0.kind == .nearlyFull(1) } == (percent > 100))
        }
    }

    private static func event(_ node: MemberID, _ process: NodeProcessState, _ milliseconds: Int64) -> ClusterEvidence {
        .process(NodeEvent(node: node, at: at(milliseconds), process: process))
    }

    private static func raft(_ node: MemberID, _ kind: ObservedEvent.Kind, term: Term, _ milliseconds: Int64)
        -> ClusterEvidence
    {
        .raft([RaftEvent(node: node, atMicroseconds: at(milliseconds).microseconds, term: term, kind: kind)])
    }

    private static func sample(
        _ node: MemberID, _ role: MemberState.Role, term: Term, leader: MemberID = 0, _ milliseconds: Int64
    ) -> NodeSample {
        NodeSample(
            node: node, atMicroseconds: at(milliseconds).milliseconds * 1_000, role: role, term: term, leader: leader,
            commit: 10, applied: 9, lastIndex: 11)
    }

    private static func status(_ member: MemberID, leader: MemberID, term: Term) -> MemberStatus {
        statusResponse(
            member: member, leader: leader, term: term, raftIndex: 10 + term.rawValue, appliedIndex: 10, revision: 5,
            version: "3.5.16", databaseBytes: 1, databaseInUseBytes: 1, isLearner: false, latency: .microseconds(300))
    }

    @Test func aNodeThatHasJustVotedWorks() {
        var knowledge = Self.playground()
        knowledge.apply(Self.event(1, .dead(reason: "killed"), 5_000), at: Self.at(5_000))
        let samples = [Self.sample(2, .leader, term: 3, leader: 2, 6_000), Self.sample(3, .follower, term: 3, 6_000)]
        knowledge.apply(.samples(samples), at: Self.at(6_000))
        let kinds = knowledge.cluster.problems(at: Self.at(6_100)).map(\.kind)
        #expect(kinds == [.down(1)])
        #expect(knowledge.cluster.verdict(at: Self.at(9_000))[3]?.state == .cutOff)
    }

    @Test func clocksInOneProcessDifferOnlyAfterAFault() {
        var knowledge = Self.playground()
        knowledge.apply(.clock(1, ClockOffset(milliseconds: 0, toleranceMilliseconds: 100)), at: Self.at(10))
        knowledge.apply(.clock(2, ClockOffset(milliseconds: -5_000, toleranceMilliseconds: 100)), at: Self.at(10))
        #expect(!knowledge.cluster.problems(at: Self.at(10)).contains { $0.kind == .clocks })
        knowledge.apply(.clockFault(2), at: Self.at(20))
        #expect(knowledge.cluster.problems(at: Self.at(20)).contains { $0.kind == .clocks })
    }

    @Test(arguments: [
        ("no space left on device", "Free space"), ("member e2 has already been bootstrapped", "has lost its data"),
        ("address already in use", "Fix the error"),
    ])
    func aDeadMemberShowsItsFatalLineUntilItRuns(error: String, advice: String) throws {
        var knowledge = Self.attached()
        for id in [1, 2, 3] as [MemberID] {
            knowledge.apply(.status(Self.status(id, leader: 1, term: 2), sentAt: nil), at: Self.at(10))
        }
        let lines = ["failed  stacktrace=main.go  error=\(error)", "goroutine 1 [running]:"].map {
            LogLine(at: Self.at(20), node: 0, level: .critical, part: "etcdmain", text: $0, source: "e2")
        }
        knowledge.apply(.logs(lines), at: Self.at(20))
        for (id, kind) in [(2, .down(2)), (3, .noQuorum)] as [(MemberID, Problem.Kind)] {
            knowledge.apply(
                .noResponse(MissedProbe(id, reason: "connection refused", isRefusal: true)), at: Self.at(30))
            let status = Self.status(1, leader: kind == .noQuorum ? 0 : 1, term: 2)
            knowledge.apply(.status(status, sentAt: nil), at: Self.at(30))
            let found = knowledge.cluster.problems(at: Self.at(40)).first { $0.kind == kind }
            let problem = try #require(found)
            #expect(problem.cause.hasSuffix("e2 logged: \"failed  error=\(error)\"."))
            #expect(problem.remedy.contains(advice))
        }
        knowledge.apply(.status(Self.status(2, leader: 1, term: 2), sentAt: nil), at: Self.at(50))
        #expect(knowledge.cluster.members[1].fatalLine == nil)
    }

    @Test func aMemberWithoutAStreamIsPolledWhileTheOthersPush() {
        var knowledge = Self.attached()
        knowledge.apply(.streamOpened(1), at: Self.at(10))
        knowledge.apply(.status(Self.status(2, leader: 0, term: 2), sentAt: nil), at: Self.at(20))
        #expect(knowledge.cluster.members[1].hearsLeader == false)
    }

    /// A state overtook the events that led to it.
    @Test func candidacyThatIsWonAlreadyIsNoLossOfTheLeader() {
        var knowledge = Self.playground()
        knowledge.apply(.samples([Self.sample(2, .leader, term: 2, leader: 2, 300)]), at: Self.at(301))
        _ = knowledge.takeEvents()
        knowledge.apply(Self.raft(2, .roleChanged(.candidate), term: 2, 290), at: Self.at(290))
        knowledge.apply(Self.raft(2, .roleChanged(.leader), term: 2, 300), at: Self.at(300))
        #expect(knowledge.takeEvents().isEmpty && knowledge.cluster.leader?.name == "n2")
    }

    @Test func failoverOfAPlaygroundReadsAsOneElectionWithItsGap() {
        var knowledge = Self.playground()
        knowledge.apply(Self.raft(1, .roleChanged(.leader), term: 2, 300), at: Self.at(300))
        knowledge.apply(Self.raft(1, .firstCommit(LogIndex(1)), term: 2, 310), at: Self.at(310))
        let start = knowledge.takeEvents()
        #expect(
            start.map(\.kind) == [
                .elected(
                    leader: "n1", previous: nil, fromTerm: nil, term: 2, unavailableMilliseconds: nil,
                    toleranceMilliseconds: nil),
                .elected(
                    leader: "n1", previous: nil, fromTerm: nil, term: 2, unavailableMilliseconds: nil,
                    toleranceMilliseconds: nil),
            ])
        #expect(start[0].id == start[1].id)
        #expect(knowledge.cluster.leader?.name == "n1")

        knowledge.apply(.willEnd(1), at: Self.at(5_000))
        knowledge.apply(Self.event(1, .dead(reason: "killed"), 5_000), at: Self.at(5_000))
        knowledge.apply(.streamEnded(1, isUnsupported: false), at: Self.at(5_010))
        #expect(knowledge.cluster.leader == nil)
        // An earlier report of the dead member does not bring it back.
        knowledge.apply(.samples([Self.sample(1, .leader, term: 2, leader: 1, 5_000)]), at: Self.at(5_020))
        #expect(knowledge.cluster.leader == nil)
        knowledge.apply(
            Self.raft(3, .electionTimeout(after: .microseconds(950_000)), term: 2, 6_000), at: Self.at(6_000))
        knowledge.apply(Self.raft(3, .roleChanged(.preCandidate), term: 2, 6_000), at: Self.at(6_000))
        knowledge.apply(Self.raft(3, .roleChanged(.candidate), term: 3, 6_010), at: Self.at(6_010))
        knowledge.apply(Self.raft(3, .roleChanged(.leader), term: 3, 6_020), at: Self.at(6_020))
        knowledge.apply(Self.raft(2, .leaderChanged(MemberID(3)), term: 3, 6_021), at: Self.at(6_021))
        knowledge.apply(Self.raft(3, .firstCommit(LogIndex(7)), term: 3, 6_040), at: Self.at(6_040))
        let events = knowledge.takeEvents()
        #expect(
            events.map(\.kind) == [
                .memberDown(member: "n1", reason: "killed", byYou: true, wasLeader: true),
                .campaign(member: "n3", term: 3, isPreVote: true), .campaign(member: "n3", term: 3, isPreVote: false),
                .elected(
                    leader: "n3", previous: "n1", fromTerm: 2, term: 3, unavailableMilliseconds: nil,
                    toleranceMilliseconds: nil),
                .elected(
                    leader: "n3", previous: "n1", fromTerm: 2, term: 3, unavailableMilliseconds: 1_040,
                    toleranceMilliseconds: nil),
            ])
        #expect(events[3].id == events[4].id)
        #expect(knowledge.cluster.leader?.name == "n3")
    }

    @Test func aLeaderThatHungUnnoticedCountsFromItsLastSign() {
        var knowledge = Self.playground()
        knowledge.apply(Self.raft(1, .roleChanged(.leader), term: 2, 300), at: Self.at(300))
        _ = knowledge.takeEvents()
        knowledge.apply(
            Self.raft(2, .electionTimeout(after: .microseconds(1_000_000)), term: 2, 5_000), at: Self.at(5_000))
        knowledge.apply(Self.raft(2, .roleChanged(.leader), term: 3, 5_010), at: Self.at(5_010))
        knowledge.apply(Self.raft(2, .firstCommit(LogIndex(7)), term: 3, 5_020), at: Self.at(5_020))
        #expect(
            knowledge.takeEvents().last?.kind
                == .elected(
                    leader: "n2", previous: "n1", fromTerm: 2, term: 3, unavailableMilliseconds: 1_020,
                    toleranceMilliseconds: nil))
    }

    @Test func aHandOverCountsFromItsStartAndIsNoLoss() {
        var knowledge = Self.playground()
        knowledge.apply(Self.raft(1, .roleChanged(.leader), term: 2, 300), at: Self.at(300))
        _ = knowledge.takeEvents()
        knowledge.apply(Self.raft(1, .transferStarted(to: MemberID(2)), term: 2, 5_000), at: Self.at(5_000))
        knowledge.apply(Self.raft(1, .roleChanged(.follower), term: 3, 5_003), at: Self.at(5_003))
        knowledge.apply(Self.raft(2, .roleChanged(.leader), term: 3, 5_004), at: Self.at(5_004))
        knowledge.apply(Self.raft(2, .firstCommit(LogIndex(7)), term: 3, 5_006), at: Self.at(5_006))
        #expect(
            knowledge.takeEvents().map(\.kind) == [
                .elected(
                    leader: "n2", previous: "n1", fromTerm: 2, term: 3, unavailableMilliseconds: nil,
                    toleranceMilliseconds: nil),
                .elected(
                    leader: "n2", previous: "n1", fromTerm: 2, term: 3, unavailableMilliseconds: 6,
                    toleranceMilliseconds: nil),
            ])
    }

    @Test func stateOfANodeSetsTheFiguresAndFindsTheLeaderWhereNoEventDid() {
        var knowledge = Self.playground()
        knowledge.apply(
            .samples([
                Self.sample(2, .leader, term: 4, leader: 2, 100), Self.sample(3, .follower, term: 4, leader: 2, 101),
            ]), at: Self.at(120))
        #expect(knowledge.cluster.leader?.name == "n2")
        #expect(knowledge.cluster.members[2].role == .follower)
        #expect(
            knowledge.cluster.members[2].commit == 10 && knowledge.cluster.members[2].applied == 9
                && knowledge.cluster.members[2].lastIndex == 11)
        #expect(knowledge.cluster.members[2].sampledAt == Self.at(120))
    }

    @Test func logWritesOfTheLastSecondsMakeThePercentile() {
        var history = ClusterHistory(Self.playground().cluster)
        var fast = Self.sample(2, .follower, term: 4, 100), slow = fast
        var histogram = LatencyHistogram()
        histogram.record(microseconds: 900)
        fast.stages = [StageLatency(stage: .logWrite, histogram: histogram)]
        histogram = LatencyHistogram()
        histogram.record(microseconds: 90_000)
        slow.stages = [StageLatency(stage: .logWrite, histogram: histogram)]
        history.receive(.samples([slow, fast]), at: Self.at(100))
        #expect(history.fsyncs(of: 2, at: Self.at(100))?.quantile(0.99) ?? 0 >= 90_000)
        fast.atMicroseconds += 20_000_000
        history.receive(.samples([fast]), at: Self.at(20_100))
        #expect(history.fsyncs(of: 2, at: Self.at(20_100))?.quantile(0.99) ?? .max < 1_200)
    }

    @Test func whatHappenedBeforeTheConsoleIsNoNews() {
        var knowledge = Self.playground()
        knowledge.apply(Self.raft(1, .roleChanged(.candidate), term: 2, -60_000), at: Self.at(-60_000))
        knowledge.apply(Self.raft(1, .roleChanged(.leader), term: 2, -59_990), at: Self.at(-59_990))
        #expect(knowledge.takeEvents().isEmpty)
        #expect(knowledge.cluster.leader == nil)
    }

    @Test func attachedToOurOwnNodesElectionsAreExactAndStatusGuessesNothing() {
        var knowledge = Self.attached()
        #expect(!knowledge.cluster.isPushed)
        for node in [1, 2, 3] as [MemberID] { knowledge.apply(.streamOpened(node), at: Self.at(5)) }
        #expect(knowledge.cluster.isPushed)
        knowledge.apply(.samples([Self.sample(1, .leader, term: 2, leader: 1, 6)]), at: Self.at(7))
        #expect(knowledge.takeEvents().isEmpty)
        #expect(knowledge.cluster.leader?.name == "e1")
        knowledge.apply(.streamEnded(1, isUnsupported: false), at: Self.at(1_000))
        knowledge.apply(.noResponse(MissedProbe(1, reason: "connection refused", isRefusal: true)), at: Self.at(1_050))
        knowledge.apply(.status(Self.status(2, leader: 3, term: 3), sentAt: nil), at: Self.at(1_990))
        knowledge.apply(Self.raft(3, .roleChanged(.leader), term: 3, 2_000), at: Self.at(2_000))
        knowledge.apply(Self.raft(3, .firstCommit(LogIndex(9)), term: 3, 2_004), at: Self.at(2_004))
        let events = knowledge.takeEvents()
        #expect(
            events.map(\.kind) == [
                .memberDown(member: "e1", reason: "connection refused", byYou: false, wasLeader: true),
                .elected(
                    leader: "e3", previous: "e1", fromTerm: 2, term: 3, unavailableMilliseconds: nil,
                    toleranceMilliseconds: nil),
                .elected(
                    leader: "e3", previous: "e1", fromTerm: 2, term: 3, unavailableMilliseconds: 1_004,
                    toleranceMilliseconds: nil),
            ])
        knowledge.apply(.streamOpened(1), at: Self.at(3_000))
        #expect(knowledge.takeEvents().map(\.kind) == [.memberUp(member: "e1", afterMilliseconds: 2_000)])
    }

    @Test func aPlaygroundOfRealEtcdIsAskedForWhoLeads() {
        var knowledge = Self.playground()
        for node in [1, 2, 3] as [MemberID] { knowledge.apply(.streamEnded(node, isUnsupported: true), at: Self.at(2)) }
        #expect(!knowledge.cluster.isPushed)
        for node in [1, 2, 3] as [MemberID] {
            knowledge.apply(.status(Self.status(node, leader: 1, term: 2), sentAt: nil), at: Self.at(100))
        }
        #expect(knowledge.cluster.leader?.name == "n1")
        knowledge.apply(Self.event(1, .dead(reason: "killed"), 1_000), at: Self.at(1_000))
        knowledge.apply(.status(Self.status(1, leader: 1, term: 2), sentAt: nil), at: Self.at(1_001))
        #expect(knowledge.cluster.leader == nil)
        knowledge.apply(.status(Self.status(2, leader: 3, term: 3), sentAt: nil), at: Self.at(2_500))
        let record = knowledge.takeEvents().last?.election
        #expect(record?.leader == 3)
        #expect(record?.outage?.text == "at most 1,500 ms", "n3 was not polled in between")
    }

    @Test func restartTellsHowLongANodeWasAway() {
        var knowledge = Self.playground()
        knowledge.apply(Self.event(2, .dead(reason: "disk full"), 1_000), at: Self.at(1_000))
        knowledge.apply(Self.event(2, .starting, 3_000), at: Self.at(3_000))
        knowledge.apply(Self.event(2, .running, 3_500), at: Self.at(3_500))
        #expect(
            knowledge.takeEvents().map(\.kind) == [
                .memberDown(member: "n2", reason: "disk full", byYou: false, wasLeader: false),
                .memberUp(member: "n2", afterMilliseconds: 2_500),
            ])
    }

    @Test func pausedAndIsolatedNodesAreToldOnce() {
        var knowledge = Self.playground()
        knowledge.apply(Self.event(2, .paused, 10), at: Self.at(10))
        knowledge.apply(Self.event(2, .paused, 11), at: Self.at(11))
        knowledge.apply(Self.event(2, .running, 20), at: Self.at(20))
        knowledge.apply(Self.event(2, .isolated, 30), at: Self.at(30))
        knowledge.apply(Self.event(2, .running, 40), at: Self.at(40))
        #expect(
            knowledge.takeEvents().map(\.kind) == [
                .paused(member: "n2"), .resumed(member: "n2"), .isolated(member: "n2"), .rejoined(member: "n2"),
            ])
    }

    @Test func attachedClusterStartsQuietlyAndTellsElectionsWithTheirTolerance() {
        var knowledge = Self.attached()
        for member in [1, 2, 3] as [MemberID] {
            knowledge.apply(.status(Self.status(member, leader: 1, term: 7), sentAt: nil), at: Self.at(10))
        }
        #expect(knowledge.takeEvents().isEmpty)
        #expect(knowledge.cluster.leader?.name == "e1")
        knowledge.apply(.noResponse(MissedProbe(1, reason: "connection refused", isRefusal: true)), at: Self.at(1_000))
        knowledge.apply(.status(Self.status(2, leader: 0, term: 7), sentAt: nil), at: Self.at(1_250))
        knowledge.apply(.status(Self.status(3, leader: 2, term: 8), sentAt: nil), at: Self.at(2_500))
        #expect(
            knowledge.takeEvents().map(\.kind) == [
                .memberDown(member: "e1", reason: "connection refused", byYou: false, wasLeader: true),
                .elected(
                    leader: "e2", previous: "e1", fromTerm: 7, term: 8, unavailableMilliseconds: 1_370,
                    toleranceMilliseconds: 1_120),
            ])
    }

    @Test func aLeaderIsInOfficeWhileAMajorityFollowsItInItsTerm() {
        var knowledge = Self.attached()
        func report(_ member: MemberID, leader: MemberID, term: Term) -> MemberID? {
            knowledge.apply(.status(Self.status(member, leader: leader, term: term), sentAt: nil), at: Self.at(10))
            return knowledge.leaderInOffice
        }
        #expect(report(1, leader: 1, term: 7) == nil)
        #expect(report(2, leader: 1, term: 6) == nil)
        #expect(report(2, leader: 1, term: 7) == 1)
        #expect(report(2, leader: 0, term: 7) == nil)
        #expect(report(3, leader: 1, term: 7) == 1)
        knowledge.apply(.noResponse(MissedProbe(3, reason: "connection refused", isRefusal: true)), at: Self.at(20))
        #expect(knowledge.leaderInOffice == nil)
    }

    @Test func silenceIsNotDeath() {
        var knowledge = Self.attached()
        for member in [1, 2, 3] as [MemberID] {
            knowledge.apply(.status(Self.status(member, leader: 1, term: 7), sentAt: nil), at: Self.at(10))
        }
        knowledge.apply(.noResponse(MissedProbe(2, reason: "time limit passed", isRefusal: false)), at: Self.at(1_000))
        #expect(knowledge.cluster.members[1].isUp, "one unanswered question says nothing")
        knowledge.apply(.noResponse(MissedProbe(2, reason: "time limit passed", isRefusal: false)), at: Self.at(2_000))
        #expect(
            knowledge.cluster.members[1].presence == .unknown(since: Self.at(2_000), reason: "time limit passed"))
        knowledge.apply(.status(Self.status(2, leader: 1, term: 7), sentAt: nil), at: Self.at(3_000))
        #expect(knowledge.cluster.members[1].presence == .answers && knowledge.cluster.members[1].role == .follower)
        #expect(
            knowledge.takeEvents().map(\.kind) == [
                .memberUnreachable(member: "e2", reason: "time limit passed", wasLeader: false),
                .memberReachable(member: "e2", afterMilliseconds: 1_000),
            ])
    }

    /// A port-forward to one member: its reports are the only evidence about the others.
    @Test func oneMemberSpeaksForThoseThatCannotBeReached() {
        var knowledge = Self.attached()
        for moment in [100, 1_100] as [Int64] {
            for member in [2, 3] as [MemberID] {
                knowledge.apply(
                    .noResponse(MissedProbe(member, reason: "cannot resolve e\(member)", isRefusal: false)),
                    at: Self.at(moment))
            }
            knowledge.apply(.status(Self.status(1, leader: 3, term: 7), sentAt: nil), at: Self.at(moment))
        }
        #expect(knowledge.cluster.leader?.name == "e3" && knowledge.cluster.leader?.term == 7)
        #expect(knowledge.cluster.members.map(\.isSilent) == [false, true, true])
        #expect(knowledge.cluster.members[0].hearsLeader == true)
        #expect(knowledge.takeEvents().isEmpty, "nothing has happened")
        // The leader counts as lost only when this member reports none.
        knowledge.apply(.status(Self.status(1, leader: 0, term: 8), sentAt: nil), at: Self.at(9_000))
        #expect(knowledge.cluster.leadership == .none(reportedBy: ["e1"]))
        knowledge.apply(.status(Self.status(1, leader: 2, term: 9), sentAt: nil), at: Self.at(9_500))
        #expect(knowledge.cluster.leader?.name == "e2")
        #expect(
            knowledge.takeEvents().map(\.kind) == [
                .leaderLost(previous: "e3", term: 7),
                .elected(
                    leader: "e2", previous: "e3", fromTerm: 7, term: 9, unavailableMilliseconds: nil,
                    toleranceMilliseconds: nil),
            ])
    }

    @Test func whoIsHeardByNobodyLeadsNobody() {
        var knowledge = Self.attached()
        for member in [1, 2, 3] as [MemberID] {
            knowledge.apply(.status(Self.status(member, leader: 1, term: 7), sentAt: nil), at: Self.at(10))
        }
        for moment in [1_000, 2_000] as [Int64] {
            for member in [1, 2, 3] as [MemberID] {
                knowledge.apply(
                    .noResponse(MissedProbe(member, reason: "no answer", isRefusal: false)), at: Self.at(moment))
            }
        }
        #expect(knowledge.cluster.leadership == .unknown)
    }

    /// Two of three are killed: the third steps down, and says so.
    @Test func theLastMemberKnowsThatNobodyLeads() {
        var knowledge = Self.attached()
        for member in [1, 2, 3] as [MemberID] {
            knowledge.apply(.status(Self.status(member, leader: 1, term: 7), sentAt: nil), at: Self.at(10))
        }
        for member in [2, 3] as [MemberID] {
            knowledge.apply(
                .noResponse(MissedProbe(member, reason: "connection refused", isRefusal: true)), at: Self.at(1_000))
        }
        knowledge.apply(.status(Self.status(1, leader: 0, term: 7), sentAt: nil), at: Self.at(2_500))
        #expect(knowledge.cluster.leadership == .none(reportedBy: ["e1"]))
        #expect(
            knowledge.cluster.members[0].presence == .answers && knowledge.cluster.members[0].applied == 10
                && knowledge.cluster.members[0].role == .unknown)
        #expect(knowledge.takeEvents().last?.kind == .leaderLost(previous: "e1", term: 7))
    }

    /// One that was cut off says "no leader" while the others follow one.
    @Test func oneThatHearsNoLeaderIsOutvotedByOneThatDoes() {
        var knowledge = Self.attached()
        for member in [1, 2, 3] as [MemberID] {
            knowledge.apply(.status(Self.status(member, leader: 1, term: 7), sentAt: nil), at: Self.at(10))
        }
        knowledge.apply(.status(Self.status(3, leader: 0, term: 7), sentAt: nil), at: Self.at(2_000))
        #expect(knowledge.cluster.leader?.name == "e1" && knowledge.takeEvents().isEmpty)
        #expect(knowledge.cluster.members[2].hearsLeader == false)
    }

    /// Status is refused to users without the root role by etcd 3.6 and later.
    @Test func aRefusalIsASignOfLife() {
        var knowledge = Self.attached()
        for member in [1, 2, 3] as [MemberID] {
            knowledge.apply(
                .refusal(member, reason: "etcdserver: permission denied", hasLeader: true), at: Self.at(100))
        }
        #expect(
            knowledge.cluster.members.allSatisfy {
                $0.isUp && $0.applied == nil && $0.refusal == "etcdserver: permission denied"
            })
        #expect(knowledge.cluster.leadership == .unnamed(reportedBy: ["e1", "e2", "e3"]))
        #expect(knowledge.takeEvents().isEmpty)
        for member in [1, 2, 3] as [MemberID] {
            knowledge.apply(
                .refusal(member, reason: "etcdserver: permission denied", hasLeader: false), at: Self.at(200))
        }
        #expect(knowledge.cluster.leadership == .none(reportedBy: ["e1", "e2", "e3"]))
        // The user has the role now.
        knowledge.apply(.status(Self.status(1, leader: 1, term: 7), sentAt: nil), at: Self.at(300))
        #expect(knowledge.cluster.members[0].refusal == nil && knowledge.cluster.leader?.name == "e1")
    }

    /// The leader was asked first, and its follower a moment later, under load.
    @Test func figuresOfDifferentMomentsMakeNoLag() {
        var knowledge = Self.attached()
        func status(_ member: MemberID, applied: UInt64) -> MemberStatus {
            var answer = Self.status(member, leader: 1, term: 7)
            (answer.raftIndex, answer.raftAppliedIndex) = (LogIndex(applied), LogIndex(applied))
            return answer
        }
        knowledge.apply(.status(status(1, applied: 1_829), sentAt: nil), at: Self.at(10))
        knowledge.apply(.status(status(2, applied: 1_841), sentAt: nil), at: Self.at(40))
        knowledge.apply(.status(status(3, applied: 1_700), sentAt: nil), at: Self.at(50))
        #expect(knowledge.cluster.members.map(\.lag) == [0, 0, 141])
    }

    @Test(arguments: ["3.5.33", "3.6.13"]) func theQuotaInOurStatusLimitsTheBytesInUse(version: String) {
        var knowledge = Self.attached()
        var status = Self.status(1, leader: 1, term: 7)
        (status.version, status.dbQuotaBytes, status.dbSizeBytes) = (version, 1_000, 990)
        knowledge.apply(.status(status, sentAt: nil), at: Self.at(10))
        #expect(knowledge.cluster.members[0].limitedBytes == (version == "3.5.33" ? 1 : 990))
    }

    @Test func fsyncFromMetricsIsOfTheLastMinutes() throws {
        func page(_ fast: Int, _ slow: Int) -> MetricsReading {
            MetricsReading(
                """
                etcd_disk_wal_fsync_duration_seconds_bucket{le="0.002"} \(fast)
                etcd_disk_wal_fsync_duration_seconds_bucket{le="0.128"} \(fast + slow)
                etcd_disk_wal_fsync_duration_seconds_bucket{le="+Inf"} \(fast + slow)
                process_start_time_seconds 1000
                """)
        }
        var knowledge = Self.attached()
        var before = page(10, 50)
        var history = ClusterHistory(knowledge.cluster)
        func read(_ next: MetricsReading, at milliseconds: Int64) {
            let now = Self.at(milliseconds)
            history.receive(.metrics([next.since(before, node: 1, at: now, spanMilliseconds: 5_000)]), at: now)
            let recent = history.fsyncs(of: 1, at: now)
            knowledge.change(1) {
                $0.fsyncMicroseconds = recent?.quantile(0.99)
                $0.isFsyncBound = recent?.isRough
            }
            before = next
        }
        knowledge.apply(.start(1, try #require(before.startMoment)), at: Self.at(0))
        #expect(knowledge.cluster.members[0].fsyncMicroseconds == nil, "events from before the attach are not reported")
        #expect(knowledge.cluster.members[0].startedAt == Moment(milliseconds: 1_000_000))
        read(page(20, 50), at: 5_000)
        #expect(
            knowledge.cluster.members[0].fsyncMicroseconds == 2_000 && knowledge.cluster.members[0].isFsyncBound == true
        )
        read(page(20, 60), at: 10_000)
        #expect(knowledge.cluster.members[0].fsyncMicroseconds == 128_000)
        read(page(30, 60), at: 200_000)
        #expect(knowledge.cluster.members[0].fsyncMicroseconds == 2_000, "a hiccup of minutes ago is over")
    }

    /// An attach begins with probes that have no response yet.
    @Test func theFirstConnectionIsNoReturn() {
        var knowledge = Self.attached()
        knowledge.apply(.connection(.lost(since: Self.at(0), reason: "connecting")), at: Self.at(0))
        knowledge.apply(.connection(.connected), at: Self.at(300))
        #expect(knowledge.takeEvents().isEmpty)
    }

    @Test func lostConnectionIsToldOnceAndItsReturnToo() {
        var knowledge = Self.attached()
        knowledge.apply(.connection(.connected), at: Self.at(0))
        knowledge.apply(.connection(.lost(since: Self.at(1_000), reason: "refused")), at: Self.at(1_000))
        knowledge.apply(.connection(.lost(since: Self.at(2_000), reason: "refused")), at: Self.at(2_000))
        knowledge.apply(.connection(.connected), at: Self.at(5_000))
        #expect(
            knowledge.takeEvents().map(\.kind) == [
                .note("no endpoint answers: refused", isBad: true), .note("connected again after 4 s", isBad: false),
            ])
    }
}

@Suite struct StageBucketTests {
    @Test func bucketsOfTheNodesAreThoseOfTheScreen() { #expect(StageHistogram.bounds == LatencyHistogram.fineBounds) }
}

@Suite struct ClockCorrectionTests {
    private func time(_ monotonic: Int64, _ wall: Int64) -> ObservedTime {
        ObservedTime(monotonicNanoseconds: monotonic * 1_000_000, wallMicroseconds: wall * 1_000)
    }

    @Test func aClockThatIsRightIsLeftAlone() {
        var clock = ClockCorrection()
        #expect(clock.correction(of: time(1_000, 50_000), receivedMicroseconds: 50_001_000) == 0)
        // Late, since this process was busy.
        #expect(clock.correction(of: time(1_100, 50_100), receivedMicroseconds: 50_900_000) == 0)
        #expect(clock.correction(of: time(2_100, 51_100), receivedMicroseconds: 51_101_000) == 0)
    }

    @Test(arguments: [1_500, 2_900, 5_000, 60_000] as [Int64])
    func updatesThatWaitedForAPausedReaderShowNoWrongClock(pause: Int64) {
        var clock = ClockCorrection()
        #expect(clock.correction(of: time(1_000, 50_000), receivedMicroseconds: 50_001_000) == 0)
        for sent in stride(from: 100, through: pause, by: 100) {
            let received = (50_000 + pause) * 1_000 + sent * 10
            #expect(clock.correction(of: time(1_000 + sent, 50_000 + sent), receivedMicroseconds: received) == 0)
        }
    }

    @Test func aSuspendedMachineShowsNoWrongClock() {
        var clock = ClockCorrection()
        #expect(clock.correction(of: time(1_000, 50_000), receivedMicroseconds: 50_001_000) == 0)
        // The monotonic clock did not advance for an hour.
        #expect(clock.correction(of: time(1_100, 3_650_100), receivedMicroseconds: 3_650_400_000) == 0)
    }

    @Test func aClockThatIsWrongIsSetRight() {
        var clock = ClockCorrection()
        #expect(clock.correction(of: time(1_000, 50_000), receivedMicroseconds: 50_001_000) == 0)
        // It leaps by an hour and back.
        #expect(clock.correction(of: time(1_100, 3_650_100), receivedMicroseconds: 50_102_000) == -3_599_999_000)
        #expect(clock.correction(of: time(1_200, 50_200), receivedMicroseconds: 50_201_000) == 0)
        // It is slow.
        var slow = ClockCorrection()
        #expect(slow.correction(of: time(1_000, 40_000), receivedMicroseconds: 50_002_000) == 10_002_000)
        #expect(slow.correction(of: time(1_100, 40_100), receivedMicroseconds: 50_101_000) == 10_001_000)
        #expect(slow.correction(of: time(1_200, 40_200), receivedMicroseconds: 50_700_000) == 10_001_000)
    }
}

@Suite struct RevisionClockTests {
    private func moment(_ milliseconds: Int64) -> Moment { Moment(milliseconds: milliseconds) }

    @Test func revisionsSeenArriveHaveTheirTime() {
        var clock = RevisionClock()
        clock.saw(10, at: moment(1_000))
        // Nothing happens for a minute.
        for second in 2...60 as ClosedRange<Int64> { clock.saw(10, at: moment(second * 1_000)) }
        clock.saw(12, at: moment(60_500))
        clock.saw(15, at: moment(61_000))
        #expect(clock.time(of: 11) == moment(60_500))
        #expect(clock.time(of: 12) == moment(60_500))
        #expect(clock.time(of: 13) == moment(61_000))
    }

    @Test func whatHappenedBeforeOrInAGapHasNone() {
        var clock = RevisionClock()
        clock.saw(10, at: moment(1_000))
        clock.saw(20, at: moment(100_000))
        #expect(clock.time(of: 10) == nil)
        #expect(clock.time(of: 15) == nil)
        #expect(clock.time(of: 21) == nil)
    }

    @Test func olderAnswersOfSlowMembersChangeNothing() {
        var clock = RevisionClock()
        clock.saw(10, at: moment(1_000))
        clock.saw(11, at: moment(1_500))
        clock.saw(10, at: moment(1_600))
        clock.saw(12, at: moment(2_000))
        #expect(clock.time(of: 11) == moment(1_500))
        #expect(clock.time(of: 12) == moment(2_000))
    }

    @Test func memoryIsBounded() {
        var clock = RevisionClock()
        for revision in 1...100_000 as ClosedRange<Int64> { clock.saw(Revision(revision), at: moment(revision * 10)) }
        #expect(clock.time(of: 99_999) == moment(999_990))
        #expect(clock.time(of: 1) == nil)
    }
}
