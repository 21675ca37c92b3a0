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
        #expect(session.screen.contains("The timer of n1 runs out first, in 800 ms."), "\(session.screen)")
        #expect(session.model.nextDeadline == session.model.now.later(by: .milliseconds(50)))
    }

    @Test func aHeldPictureIsNotRedrawn() {
        var session = Self.session(until: FrameScript.stranded)
        session.tell(.time(ClusterTime(mode: .held, atMicroseconds: session.model.now.microseconds)))
        let timers = session.model.electionsScreen.picture.nodes.map(\.timer)
        session.wait(60_000)
        #expect(session.model.electionsScreen.picture.nodes.map(\.timer) == timers)
        #expect(session.model.electionsScreen.due == session.model.now.later(by: .milliseconds(500)))
        #expect(!session.model.isAnimated)
    }

    @Test func anIsolatedLeaderCollectsEntriesAndLosesThem() {
        var session = Session()
        let script = FrameScript.story(start: session.model.now)
        script.play(to: &session, until: FrameScript.stranded * 1_000)
        session.press(KeyPress("4"), KeyPress(.down), KeyPress(.down), KeyPress(.enter))
        for text in [
            "n3 is isolated. Its entries 412 and 413 are on no other node", "›[4] [4]", "/orders/8812",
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
        #expect(session.screen.contains("A call of billing has waited 9 s. Give it all three"), "\(session.screen)")
    }

    @Test func aSplitVoteHasItsTable() {
        let split = Self.session(until: FrameScript.split, Size(columns: 80, rows: 24))
        #expect(split.screen.contains("Split vote in term 5") && split.screen.contains("[Votes]"))
        let ballots = Self.session(until: FrameScript.elected).model.electionsScreen.state.ballots
        #expect(ballots.map(\.outcome) == [.split, .won(FrameScript.id(2))])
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
        #expect(session.screen.contains("you have my vote in term 6"), "\(session.screen)")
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
        #expect(!session.model.isAnimated && moments == moments.sorted() && steps.count == election.summary.count)
    }

    @Test func keysActOnTheSelectedNodeAndMessage() {
        var session = Self.session(until: FrameScript.asking)
        session.press(KeyPress(.down), KeyPress("T"), KeyPress("O"), KeyPress("E"), KeyPress("S"), KeyPress("F"))
        session.press(KeyPress("A"), KeyPress(.tab), KeyPress(.down), KeyPress("D"))
        let n2 = FrameScript.id(2)
        #expect(Self.timeCommands(session) == [.fireTimer(n2), .normal, .hold, .step, .drop(2)])
        #expect(session.commands.contains { if case .addFault(_, .kill(n2), nil) = $0 { true } else { false } })
        #expect(session.commands.contains { if case .writeThrough(_, n2) = $0 { true } else { false } })
    }

    @Test func otherClustersSayWhatTheyLack() {
        var session = Scene.play(.electionsPolled, Size(columns: 120, rows: 36))
        session.press(.escape)
        session.press(KeyPress("4"), KeyPress("S"))
        #expect(session.screen.contains("but no votes, timers or entries") && !session.screen.contains("TIMER"))
        #expect(
            session.screen.contains("this needs a playground whose nodes run inside the console")
                && Self.timeCommands(session).isEmpty)
        #expect(Scene.play(.replay, Size(columns: 120, rows: 36)).screen.contains("This recording has no logs"))
    }

    @Test func everyViewWarnsOfSlowMotionAndFiguresAreMarked() {
        var session = Self.session(until: FrameScript.elected, Size(columns: 80, rows: 24))
        #expect(session.model.elections.elections.last?.isSlowed == true)
        #expect(session.model.elections.median(\.noLeader) == nil)
        #expect(session.model.electionsScreen.exported.contains("\"slowMotion\": true"))
        for key in "1234567890" {
            session.press(KeyPress(key))
            #expect(session.grid.text(row: 0).contains("your programs run in real time"), "\(session.screen)")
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

    @Test func theGuideFindsTheShortLogBeforeTheFollowersKnowTheCommit() {
        var session = Session()
        var story = FrameScript(start: session.model.now)
        story.turn(1_000, 2, timer: 1_500) { ($0.lastIndex, $0.durable) = (412, 412) }
        story.time(1_100, .held)
        var script = story.script
        script.fault(1_200_000, .kill(FrameScript.id(3)))
        script.cluster(1_200_000) { [start = session.model.now] in
            $0.members[2].presence = .down(since: start.later(by: .milliseconds(1_200)), reason: "killed")
        }
        script.play(to: &session, until: 1_300_000)
        session.type("4ee")
        #expect(session.screen.contains("fires the timer of n1, whose log is short"), "\(session.screen)")
    }

    @Test func theGuideToAShortLogFirstBringsANodeIntoTheTerm() {
        var session = Self.session(until: 950)
        var frame = session.model.electionsScreen.picture.nodes[0].frame!
        (frame.term, frame.lastIndex) = (3, 407)
        session.tell(.frames([frame]))
        session.tell(.faults([ActiveFault(id: 1, fault: .kill(frame.node), since: session.model.now)]))
        session.press(KeyPress("e"), KeyPress("e"))
        #expect(session.screen.contains("R starts n1 again, which has missed an election."), "\(session.screen)")
    }

    @Test func aSilentNodeIsOld() {
        var session = Self.session(until: 950)
        session.wait(5_000)
        let nodes = session.model.electionsScreen.picture.nodes
        #expect(nodes.allSatisfy { $0.isOld && $0.timer == nil } && session.screen.contains("last report 5 s ago"))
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

    @Test func theGuideFollowsThePicture() {
        var session = Self.session(until: 950)
        session.press(KeyPress("e"))
        #expect(session.screen.contains("Split vote: F holds"))
        let now = session.model.now
        session.tell(.time(ClusterTime(mode: .held, atMicroseconds: now.microseconds)))
        #expect(session.screen.contains("K kills the leader."))
        session.press(KeyPress(.down))
        session.tell(.faults([ActiveFault(id: 1, fault: .kill(FrameScript.id(3)), since: now)]))
        #expect(session.screen.contains("T fires the timer of n1.") && session.model.selectedMember?.name == "n1")
        #expect(session.commands.allSatisfy { $0.change == nil })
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
        let window = LogWindow(picture, open: nil, width: 28)
        #expect(Set(window.indexes).isSuperset(of: [411, 412, 413, 90_000]) && window.title.cellWidth <= 28)
        #expect(window.title.contains("╎"))
    }

    @Test func panelsTileTheBody() {
        let sizes = [(80, 24), (80, 36), (100, 30), (110, 24), (120, 36), (160, 50), (200, 60), (260, 90)]
        for (columns, rows) in sizes {
            let body = ScreenLayout(Size(columns: columns, rows: rows)).body
            for kind in ElectionsLayout.Kind.allCases {
                for nodes in [0, 1, 3, 5, 7, 9] {
                    let layout = ElectionsLayout(body: body, kind, nodes: nodes)
                    let places = Set(ElectionsScreen.panels.map { layout[$0] }.filter { !$0.isEmpty })
                    let note: Comment = "\(columns)x\(rows) \(kind) \(nodes) nodes"
                    #expect(places.reduce(0) { $0 + $1.columns * $1.rows } == body.columns * body.rows, note)
                    #expect(places.allSatisfy { $0.rows >= 4 && $0.columns >= 30 }, note)
                    let needed: [Panel] = kind == .story ? [.timeline, .cost, .elections] : [.messages, .votes]
                    #expect((needed + [.nodes, .steps]).allSatisfy { !layout[$0].isEmpty }, note)
                }
            }
        }
    }
}
