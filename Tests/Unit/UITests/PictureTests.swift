import Base
import QuarterdeckTestLedger
import QuarterdeckWire
import Testing
@testable import QuarterdeckFailoverScreens
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite struct PictureTests {
    private static func session(until end: Int64, _ size: Size = Size(columns: 120, rows: 36)) -> Session {
        var session = Session(size)
        FrameScript.show(until: end, in: &session)
        return session
    }

    private static func timeCommands(_ session: Session) -> [TimeCommand] {
        session.commands.compactMap { if case .time(_, let command) = $0 { command } else { nil } }
    }

    @Test func timersRunByTheNodesClocks() {
        let session = Self.session(until: FrameScript.stranded)
        // 100 ms at normal speed and 3 s in slow motion have passed of 1,201 ms.
        #expect(session.screen.contains("The timers run, and that of n1 is the shortest: 800 ms."), "\(session.screen)")
        #expect(session.model.nextDeadline == session.model.now.later(by: .milliseconds(50)))
    }

    @Test func aHeldPictureIsNotRedrawn() {
        var session = Self.session(until: FrameScript.stranded)
        session.tell(.time(ClusterTime(mode: .held, atMicroseconds: session.model.now.microseconds)))
        let timers = session.model.electionsScreen.picture.nodes.map(\.timer)
        session.wait(60_000)
        #expect(session.model.electionsScreen.picture.nodes.map(\.timer) == timers)
        #expect(session.model.electionsScreen.due == session.model.now.later(by: .milliseconds(250)))
        #expect(!session.model.isAnimated)
    }

    @Test func anIsolatedLeaderCollectsEntriesAndLosesThem() {
        var session = Session()
        let script = FrameScript.story(start: session.model.now)
        script.play(to: &session, until: FrameScript.stranded * 1_000)
        session.press(KeyPress("4"), KeyPress(.enter))
        for text in [
            "n3 is isolated. Its entries 412 and 413 are on no other node", "■■□□ 413", "/orders/8812",
            "orders-api", "Stored on n3: 1 of 3 nodes.", "Not committed yet",
        ] { #expect(session.screen.contains(text), "\(text)\n\(session.screen)") }
        func play(from start: Int64, to end: Int64) {
            for (at, event) in script.sorted where at > start * 1_000 && at <= end * 1_000 {
                session.advance(to: script.moment(at))
                session.tell(event)
            }
        }
        play(from: FrameScript.stranded, to: FrameScript.elected)
        #expect(session.screen.contains("will be replaced."), "\(session.screen)")
        #expect(session.screen.contains("■■xx 413") && session.screen.contains("x not in the leader's log"))
        play(from: FrameScript.elected, to: FrameScript.replaced)
        #expect(session.screen.contains("It was never committed."), "\(session.screen)")
        #expect(session.screen.contains("n3 lost its entries 412 and 413 (put /orders/8812, …)"), "\(session.screen)")
    }

    @Test func aProgramThatWaitsOnTheIsolatedNodeComesBeforeTheNewsOfTheLogs() {
        var session = Self.session(until: FrameScript.elected)
        let now = session.model.now.microseconds
        let nodes = ScriptedCluster(at: now - 3_000_000)
        let program = nodes.connect("billing", process: 1, to: session.model.cluster.members[2].id)
        _ = program.begin(.put, ScriptedProgram.putRequest("/a"))
        nodes.now = now
        var cluster = session.model.cluster
        cluster.members[2].presence = .cutOff(since: Moment(microseconds: now - 4_000_000))
        session.tell(.cluster(cluster))
        session.tell(ClientScript.news(of: nodes))
        #expect(session.screen.contains("Its entries 412 and 413"), "\(session.screen)")
        session.tell(.time(ClusterTime(mode: .normal, atMicroseconds: now)))
        #expect(!session.screen.contains("A call of billing"), "slow motion explains the wait so far")
        nodes.now = now + 6_000_000
        session.advance(to: Moment(microseconds: nodes.now))
        session.tell(.cluster(cluster))
        session.tell(ClientScript.news(of: nodes))
        #expect(session.screen.contains("A call of billing has waited 6 s. Give it all three"), "\(session.screen)")
    }

    @Test func aSplitVoteHasItsTable() {
        var split = Self.session(until: FrameScript.split, Size(columns: 80, rows: 24))
        #expect(split.screen.contains("Split vote in term 5") && split.screen.contains("term 5, voted n2"))
        split.press(KeyPress(.tab), KeyPress(.tab), KeyPress(.tab))
        #expect(split.screen.contains("[Votes]") && split.screen.contains("split vote"), "\(split.screen)")
        let ballots = Self.session(until: FrameScript.elected).model.electionsScreen.state.scene.ballots
        #expect(ballots.map(\.outcome) == [.split, .won(FrameScript.id(2))])
    }

    @Test func aRoundOfVotesThatIsUnderWayIsNotCountedAsSplit() {
        var session = ElectionsTests.session(
            ElectionsTests.killed(), until: 11_075_000, size: Size(columns: 200, rows: 60))
        session.press(KeyPress("4"))
        #expect(session.screen.contains("asks for votes") && !session.screen.contains("split"), "\(session.screen)")
    }

    @Test func aStepMovesThePictureToItsMoment() throws {
        var session = Self.session(until: FrameScript.replaced)
        session.press(KeyPress("("), KeyPress(.down))
        #expect(session.model.electionsScreen.picture.nodes.map(\.term) == [4, 4, 4])
        let election = try #require(session.model.electionsScreen.shown)
        let step = try #require(election.summary.firstIndex { $0.text == "n2 asks for votes; n1 votes for it" })
        for _ in 0..<step { session.press(KeyPress(.down)) }
        let screen = session.model.electionsScreen
        #expect(
            screen.picture.nodes.map(\.term) == [6, 6, 4] && screen.picture.nodes.map(\.lastIndex) == [411, 411, 413])
        #expect(
            session.screen.contains("my vote") && session.screen.contains("term 6, voted for n2"), "\(session.screen)")
    }

    @Test func aReplayVisitsEveryStepWithoutAClock() throws {
        var session = Self.session(until: FrameScript.replaced)
        session.press(KeyPress("p"))
        var moments: [Moment] = []
        var steps: Set<Int?> = []
        while session.model.isAnimated, moments.count < 2_000 {
            moments.append(session.model.electionsScreen.picture.at)
            steps.insert(session.model.electionsScreen.state.step)
            session.act(.animate)
        }
        let election = try #require(session.model.electionsScreen.shown)
        #expect(
            !session.model.isAnimated && moments == moments.sorted()
                && steps.count == Set(election.summary.map(\.at)).count)
    }

    @Test func keysActOnTheSelectedNodeAndMessage() {
        var session = Self.session(until: FrameScript.asking)
        session.press(KeyPress(.up), KeyPress("T"), KeyPress("K"), KeyPress("E"), KeyPress("S"), KeyPress("F"))
        session.press(KeyPress("A"))
        while session.model.panel != .messages { session.press(.tab) }
        session.press(KeyPress(.down), KeyPress("D"))
        let n2 = FrameScript.id(2)
        #expect(Self.timeCommands(session) == [.fireTimer(n2), .normal, .hold, .step, .drop(2)])
        #expect(session.commands.contains { if case .addFault(_, .kill(n2), nil) = $0 { true } else { false } })
        #expect(session.commands.contains { if case .writeThrough(_, n2) = $0 { true } else { false } })
    }

    @Test func otherClustersSayWhatTheyLack() {
        var session = Scene.play(.electionsPolled, Size(columns: 120, rows: 36))
        session.press(.escape)
        session.press(KeyPress("4"), KeyPress("S"))
        #expect(session.screen.contains("■ committed") && !session.screen.contains("timer"), "\(session.screen)")
        #expect(
            session.screen.contains("this needs a playground whose nodes run inside the console")
                && Self.timeCommands(session).isEmpty)
        #expect(!Scene.play(.replay, Size(columns: 120, rows: 36)).screen.contains("□"))
    }

    @Test func everyViewWarnsOfSlowMotionAndFiguresAreMarked() {
        var session = Self.session(until: FrameScript.elected, Size(columns: 80, rows: 24))
        #expect(session.model.elections.elections.last?.isSlowed == true)
        #expect(session.model.elections.median(\.noLeader) == nil)
        #expect(session.model.electionsDocument.contains("\"slowMotion\": true"))
        for key in "1234567890" {
            session.press(KeyPress(key))
            #expect(session.grid.text(row: 0).contains("SLOW MOTION 1/10"), "\(session.screen)")
        }
        session.tell(.time(ClusterTime(mode: .normal, atMicroseconds: session.model.now.microseconds)))
        #expect(!session.grid.text(row: 0).lowercased().contains("slow"))
    }

    @Test func aNodeThatStartsWhileTheTimeIsHeldIsNotCutOff() {
        var session = Session()
        var cluster = session.model.cluster
        let check = { Check($0, .unchecked, [], ClusterChecks.slowMotionReason, at: session.model.now) }
        cluster.checks = ClusterChecks(at: session.model.now, list: Check.Topic.allCases.map(check))
        cluster.members[0].hearsLeader = false
        session.tell(.cluster(cluster))
        #expect(session.model.verdict.members[0].state == .starting)
    }

    @Test func aPartitionStaysDrawnInSlowMotion() {
        var session = Session(Size(columns: 120, rows: 36))
        var cluster = Sample.cluster(now: session.model.now, nodes: 5)
        let check = { Check($0, .unchecked, [], ClusterChecks.slowMotionReason, at: session.model.now) }
        cluster.checks = ClusterChecks(at: session.model.now, list: Check.Topic.allCases.map(check))
        let ids = cluster.members.map(\.id)
        for place in 0...1 { (cluster.members[place].hearsLeader, cluster.members[place].term) = (false, 1) }
        session.tell(.cluster(cluster))
        let split = Fault.partition([Array(ids[...1]), Array(ids[2...])])
        session.tell(.faults([ActiveFault(id: 1, fault: split, since: session.model.now)]))
        #expect(session.model.verdict.members.prefix(2).map(\.state) == [.cutOff, .cutOff])
        session.press(KeyPress("4"))
        #expect(
            session.screen.contains("minority") && session.screen.contains("no quorum for n1 and n2"),
            "\(session.screen)")
    }

    @Test func aWriteAtRestTravelsAndIsCommitted() {
        var session = Session()
        var story = FrameScript(start: session.model.now)
        for at in stride(from: Int64(1_000), through: 12_000, by: 1_000) {
            for node in 1...3 {
                story.turn(at, node, timer: node == 3 ? nil : 1_500) {
                    if at == 6_000 { ($0.lastIndex, $0.durable, $0.commit) = (412, 412, 412) }
                }
            }
        }
        story.script.play(to: &session, until: 5_500_000)
        session.press(KeyPress("4"))
        var events = story.script.sorted.drop { $0.at <= 5_500_000 }
        var seen: [String] = []
        for at in stride(from: Int64(5_500_000), to: 12_000_000, by: 125_000) {
            session.advance(to: story.script.moment(at))
            while events.first?.at ?? .max <= at { session.tell(events.removeFirst().event) }
            let logs = session.screen.matches(of: #/[■□] +41[12]/#).map { $0.output.filter { $0 != " " } }
            let state = (logs.sorted() + ["new entry", "stored"].filter { session.screen.contains($0) }).joined(
                separator: " ")
            if state != seen.last { seen.append(state) }
        }
        #expect(
            seen == ["■411 ■411 ■411", "■411 ■411 □412 new entry", "□412 □412 □412 stored", "■412 ■412 ■412"])
    }

    @Test func aReplayIsSlowWhileVotesTravelAndSaysSo() throws {
        var session = Self.session(until: FrameScript.replaced)
        session.press(KeyPress("p"))
        var ticks = (travelling: 0, all: 0)
        var paces: Set<Substring> = []
        while session.model.isAnimated, ticks.all < 2_000 {
            let traffic = session.model.electionsScreen.state.scene.traffic
            if traffic.contains(where: { $0.isOnTheWay && $0.message.term == 6 }) { ticks.travelling += 1 }
            if ticks.all % 10 == 0 { paces.insert(try #require(session.screen.firstMatch(of: #/REPLAY \S+/#)).output) }
            ticks.all += 1
            session.act(.animate)
        }
        // A request and its response take 1.4 s each.
        #expect((56...62).contains(ticks.travelling) && paces.count >= 3, "\(ticks) \(paces)")
        #expect(!session.screen.contains("REPLAY"))
    }

    @Test func aSilentNodeIsOld() {
        var session = Self.session(until: 950)
        session.wait(5_000)
        let nodes = session.model.electionsScreen.picture.nodes
        #expect(
            nodes.allSatisfy { $0.isOld && $0.timer == nil } && !session.screen.contains("━━─"), "\(session.screen)")
    }

    @Test func aRefusedCandidateIsExplained() {
        var session = Session()
        var story = FrameScript(start: session.model.now)
        let request = FrameScript.message(1, 2, 5, .voteRequest(isPreVote: true, lastIndex: 409, lastTerm: 4))
        story.turn(
            950, 2, timer: 900,
            [request, FrameScript.message(2, 1, 4, .voteReply(isPreVote: true, refusal: .logBehind))])
        story.script.play(to: &session, until: 960_000)
        session.press(KeyPress("4"))
        #expect(session.screen.contains("n2 refused to vote for n1, whose log is too short: it ends at 409, not 411."))
    }

    @Test func framesAreBoundedAndElectionsKeepTheirs() throws {
        var knowledge = ClusterKnowledge()
        knowledge.elections = Self.session(until: FrameScript.replaced).model.elections
        var history: ElectionHistory { knowledge.elections }
        let election = try #require(history.elections.last)
        let before = election.steps.map { history.picture(at: $0.at).nodes.map(\.frame?.atMicroseconds) }
        var frame = try #require(history.picture(at: history.clock).nodes[0].frame)
        frame.atMicroseconds = history.clock.microseconds
        for _ in 0..<3 * FrameHistory.frameLimit {
            frame.atMicroseconds += 250_000
            knowledge.apply(.published(.frames([frame])), at: frame.at)
        }
        #expect(history.frames.tracks.values.allSatisfy { $0.count <= FrameHistory.frameLimit })
        #expect(election.steps.map { history.picture(at: $0.at).nodes.map(\.frame?.atMicroseconds) } == before)
    }

    @Test func logsThatDifferWidelyKeepTheirEndsInSight() {
        var picture = Self.session(until: FrameScript.stranded).model.electionsScreen.picture
        picture.nodes[0].frame?.lastIndex = 90_000
        picture.nodes[0].lastIndex = 90_000
        let window = LogWindow(picture, open: nil, width: 28)
        #expect(Set(window.indexes).isSuperset(of: [411, 412, 413, 90_000]) && window.title.cellWidth <= 28)
        #expect(window.title.contains("╎"))
    }

    @Test func panelsTileTheBody() {
        let sizes = [(80, 24), (80, 36), (100, 30), (110, 24), (120, 36), (160, 50), (200, 60), (260, 90)]
        for (columns, rows) in sizes {
            let body = ScreenLayout(Size(columns: columns, rows: rows)).body
            for nodes in [0, 1, 2, 3, 4, 5, 7, 9] {
                let layout = ElectionsLayout(body: body, nodes: nodes)
                let places = Set(ElectionsScreen.panels.map { layout[$0] })
                let note: Comment = "\(columns)x\(rows) \(nodes) nodes"
                #expect(places.reduce(0) { $0 + $1.columns * $1.rows } == body.columns * body.rows, note)
                #expect(places.allSatisfy { $0.rows >= 4 && $0.columns >= 30 }, note)
                #expect((layout.boxHeight != nil) == (nodes <= 5), note)
            }
        }
    }
}
