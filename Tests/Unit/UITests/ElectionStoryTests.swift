import Base
import QuarterdeckTestLedger
import Testing

@testable import QuarterdeckFailoverScreens
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// A failover as a newcomer sees it, without the console's own traffic.
@Suite struct ElectionStoryTests {
    private static let start = ElectionsTests.start
    private static let small = Size(columns: 80, rows: 24)

    /// The leader is killed with `K`, while five programs call.
    static func failover(nodes: Int, _ size: Size = small, library: String = "grpc-go/1.71.0") -> Session {
        var script = ElectionScript(start: start, nodes: nodes, leader: 1, term: 11)
        script.kill(4_000_000, leader: 1, heir: 3, term: 11)
        let cluster = ScriptedCluster(at: start.microseconds)
        let programs = ["catalog", "checkout", "mailer", "pricing", "stock"].enumerated().map {
            cluster.connect($1, process: 100 + $0, library: library, to: ElectionScript.id(2))
        }
        for tick in 0..<Int64(36) {
            for program in programs where !(17...20).contains(tick) {
                cluster.now = start.microseconds + tick * 250_000
                program.put("/a", microseconds: tick == 16 ? 1_100_000 : 2_000)
            }
            if tick % 4 == 3, tick != 19 { script.add(tick * 250_000 + 10_000, ClientScript.news(of: cluster)) }
        }
        var session = Session(size)
        script.play(to: &session, until: 3_900_000)
        session.type("4K")
        for (at, event) in script.sorted where at > 3_900_000 {
            session.advance(to: script.moment(at))
            session.tell(event)
        }
        return session
    }

    @Test func aLeaderThatStaysCutOffDoesNotHideItsSuccessor() {
        var session = Self.failover(nodes: 3)
        var cluster = session.model.cluster
        cluster.members[0].presence = .cutOff(since: session.model.now)
        session.tell(.cluster(cluster))
        let lines = session.grid.lines
        #expect(lines[2].contains("n3 took over from n1. No writes for"), "\(session.screen)")
        #expect(lines[3].contains("isolated"), "\(session.screen)")
    }

    @Test(arguments: [3, 5]) func theWholeStoryFitsTheSmallestFullWindow(nodes: Int) {
        var session = Self.failover(nodes: nodes)
        let layout = session.model.electionsScreen.layout
        let first = session.screen
        for text in ["n3 took over from n1. No writes for 1,092 ms.", "killed", "♛ n3", "n3 asks for votes; n2"] {
            #expect(first.contains(text), "\(text)\n\(first)")
        }
        #expect(first.contains("n3 leads term 12") && (nodes == 5 || first.contains("worst: catalog")), "\(first)")
        session.press(KeyPress(.tab), KeyPress(.tab), KeyPress(.down), KeyPress(.down))
        #expect(session.model.panel == .steps && session.screen.contains("▸ +1,040 ms"), "\(session.screen)")
        #expect(session.model.electionsScreen.layout == layout && session.screen.contains("its timer runs out"))
    }

    @Test(arguments: [3, 4, 5]) func everyNodeHasItsLaneInTheSmallestFullWindow(nodes: Int) {
        var session = Self.failover(nodes: nodes)
        session.press(.tab)
        for node in 1...nodes { #expect(session.screen.contains("┃ n\(node)   "), "\(session.screen)") }
    }

    @Test func theLastStepIsTheFateOfAWaitingWrite() {
        let screen = Self.failover(nodes: 3).screen
        #expect(screen.contains("'s put waited 1,100 ms, and is now committed"), "\(screen)")
    }

    @Test func theDiagramShowsTheElectionThatTheLanesShow() {
        var session = ElectionsTests.session(ElectionScript.minute(start: Self.start))
        session.type("4((")
        #expect(session.screen.contains("of election 2") && session.screen.contains("♛ n3 ━"), "\(session.screen)")
    }

    @Test(arguments: GoldenTests.sizes) func tabOnlyMovesTheFocus(size: Size) {
        var slow = Session(size)
        FrameScript.show(until: FrameScript.split, in: &slow)
        for var session in [Self.failover(nodes: 3, size), slow] {
            let (layout, first) = (session.model.electionsScreen.layout, session.model.panel)
            let panels = Set(ElectionsScreen.panels.filter { !layout[$0].isEmpty })
            for key in [KeyPress(.tab), KeyPress(.backTab)] {
                var visited: Set<Panel> = []
                for _ in panels {
                    session.press(key)
                    visited.insert(session.model.panel)
                    #expect(session.model.electionsScreen.layout == layout)
                }
                #expect(visited == panels && session.model.panel == first)
            }
        }
    }

    @Test(arguments: GoldenTests.sizes) func oneLayoutServesThePresentSlowMotionAndAReplay(size: Size) {
        var session = Session(size)
        FrameScript.show(until: FrameScript.replaced, in: &session)
        let layout = session.model.electionsScreen.layout
        session.tell(.time(ClusterTime(mode: .normal, atMicroseconds: session.model.now.microseconds)))
        #expect(session.model.electionsScreen.layout == layout && !session.screen.contains("of election"))
        session.type("pp")
        #expect(session.model.electionsScreen.layout == layout && session.screen.contains("at +0 ms of election"))
        session.press(.escape)
        #expect(!session.screen.contains("of election"), "\(session.screen)")
    }

    @Test func aSlowedElectionHasOnlyTheTimeOfTheNodes() {
        var session = Session(Size(columns: 200, rows: 60))
        FrameScript.show(until: FrameScript.elected, in: &session)
        let screen = session.screen
        #expect(screen.contains("No leader for 2,500 ms") && screen.contains("+2,500 ms  ♛"), "\(screen)")
        #expect(!screen.contains("25 s") && !screen.contains("25,000"), "\(screen)")
    }

    @Test func aFaultThatTakesEffectLateBeginsTheElectionThen() throws {
        var script = ElectionScript(start: Self.start, nodes: 3, leader: 1, term: 11)
        let old = ElectionScript.id(1)
        script.fault(1_000_000, .kill(old))
        script.tell(1_160_000, .memberDown(member: "n1", reason: "killed", byYou: true, wasLeader: true))
        script.raft(1_170_000, 2, 11, .leaderConnectionLost(leader: old))
        script.raft(1_200_000, 2, 12, .voteAsked)
        script.raft(1_919_000, 2, 12, .elected(votes: 2, voters: 3))
        script.raft(1_921_000, 2, 12, .firstCommit(LogIndex(9)))
        script.tell(
            1_930_000,
            .elected(
                leader: "n2", previous: "n1", fromTerm: 11, term: 12, unavailableMilliseconds: 761,
                toleranceMilliseconds: nil))
        let history = ElectionsTests.session(script).model.elections
        let election = try #require(history.elections.last)
        #expect(election.noLeader == .microseconds(759_000) && election.noWrites == .microseconds(761_000))
        #expect(
            history.summary(of: election).map { $0.at.since(election.lostAt).milliseconds } == [0, 10, 40, 759, 761])
        #expect(
            [election.lostAt.justBefore, election.lostAt].map { history.lanes[0].state(at: $0) } == [.leader, .down])
    }

    /// A console that is behind stamps the cluster's status with another time than the nodes' events have.
    @Test(arguments: [4_900_000, 9_000_000] as [Int64]) func aLeaderHasOneCrownAfterItsCampaign(statusAt: Int64) {
        var knowledge = ClusterKnowledge()
        var cluster = Sample.cluster(now: Self.start, nodes: 3)
        knowledge.apply(.published(.cluster(cluster)), at: Self.start)
        let moment = Self.start.later(by: .milliseconds(statusAt / 1_000))
        for index in cluster.members.indices {
            (cluster.members[index].role, cluster.members[index].term) = (index == 0 ? .leader : .follower, 13)
            cluster.members[index].sampledAt = moment
        }
        knowledge.apply(.published(.cluster(cluster)), at: moment)
        let kinds: [ObservedEvent.Kind] = [
            .roleChanged(.preCandidate), .roleChanged(.candidate), .roleChanged(.leader),
        ]
        let events = kinds.enumerated().map { index, kind in
            let at = Self.start.microseconds + 5_000_000 + Int64(index) * 10_000
            return RaftEvent(node: cluster.members[0].id, atMicroseconds: at, term: 13, kind: kind)
        }
        knowledge.apply(.published(.raft(events)), at: moment)
        #expect(knowledge.elections.lanes[0].roles.map(\.state) == [.follower, .preCandidate, .candidate, .leader])
    }

    // MARK: The console's own traffic

    @Test func aRecorderIsNeverTheHarmedProgram() {
        var session = Self.failover(nodes: 3, library: "quarterdeck-console/1f2e3d4c")
        session.wait(20_000)
        #expect(session.screen.contains("✓ n3 took over") && !session.screen.contains("catalog"), "\(session.screen)")
        #expect(session.model.clientTroubles.isEmpty)
    }

    @Test(arguments: [true, false]) func aLeaseLastsByTheNodesClocks(isSlowed: Bool) {
        var session = Session(Self.small)
        session.tell(.cluster(session.model.cluster))
        let nodes = ScriptedCluster(at: session.model.now.microseconds)
        let mailer = nodes.connect("mailer", process: 1)
        mailer.grant(1, seconds: 5)
        mailer.renew(1, seconds: 5)
        session.tell(ClientScript.news(of: nodes))
        for mode in [isSlowed ? ClusterTime.Mode.slow : .normal, .normal] {
            session.wait(4_000)
            session.tell(.time(ClusterTime(mode: mode, atMicroseconds: session.model.now.microseconds)))
            session.tell(.cluster(session.model.cluster))
        }
        #expect(session.model.clientTroubles.map(\.kind) == (isSlowed ? [] : [.lostLease]))
        #expect(session.screen.contains("mailer has not renewed") != isSlowed, "\(session.screen)")
    }

    @Test(arguments: [
        ("1", ClusterTime.Mode.held, false, [TimeCommand.normal]), ("4", .slow, true, [.normal]),
        ("9", .held, true, [.normal]),
    ])
    func healingReleasesTheTime(keys: String, mode: ClusterTime.Mode, hasFault: Bool, expected: [TimeCommand]) {
        var session = Session(Self.small)
        FrameScript.show(until: 950, in: &session)
        let now = session.model.now
        session.tell(.time(ClusterTime(mode: mode, atMicroseconds: now.microseconds)))
        if hasFault { session.tell(.faults([ActiveFault(id: 1, fault: .isolate(FrameScript.id(1)), since: now)])) }
        session.type(keys + "H")
        #expect(session.commands.compactMap { if case .time(_, let command) = $0 { command } else { nil } } == expected)
        #expect(session.commands.contains { if case .healAllFaults = $0 { true } else { false } } == hasFault)
    }
}
