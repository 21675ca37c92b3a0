import Base
import Testing

@testable import QuarterdeckClusterScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite struct OverviewElectionTests {
    private static func session(until end: Int64, _ size: Size = Size(columns: 80, rows: 24)) -> Session {
        var session = Session(size)
        FrameScript.show(until: end, in: &session)
        session.press("1")
        return session
    }

    private static func bars(_ session: Session) -> Int {
        session.screen.matches(of: #/follower +(━*)/#).map(\.1.count).reduce(0, +)
    }

    @Test(arguments: GoldenTests.sizes) func theElectionIsAsRecorded(size: Size) {
        expectGolden(Self.session(until: FrameScript.asking, size), "overviewVoting-\(size.columns)x\(size.rows)")
        expectGolden(Self.session(until: FrameScript.replaced, size), "overviewElected-\(size.columns)x\(size.rows)")
    }

    @Test(arguments: [FrameScript.stranded, FrameScript.asking, FrameScript.split])
    func theHeadlineIsThatOfElections(end: Int64) {
        var session = Self.session(until: end)
        let headline = session.grid.lines[2]
        session.press("4")
        #expect(headline.contains("No leader") && headline == session.grid.lines[2])
    }

    @Test func theTimersDrainWithoutALeader() {
        var session = Self.session(until: FrameScript.stranded)
        let before = Self.bars(session)
        #expect(session.model.nextDeadline == session.model.now.later(by: .milliseconds(50)))
        session.wait(4_000)
        #expect((1..<before).contains(Self.bars(session)), "\(before)\n\(session.screen)")
    }

    @Test func theHeartbeatMovesInStepsWhileTheDiagramIsShown() {
        var session = Session(Size(columns: 160, rows: 48))
        session.press("1")
        let start = session.model.now
        #expect(session.model.nextDeadline == start.later(by: .seconds(1)), "no member reports heartbeats")
        Sample.samples(&session)
        #expect(session.model.nextDeadline == start.later(by: .milliseconds(250)))
        session.wait(300)
        #expect(session.model.nextDeadline == start.later(by: .milliseconds(500)))
        session.press("t")
        #expect(session.model.nextDeadline == start.later(by: .seconds(1)))
    }

    @Test func requestsTravelBetweenTheCandidates() throws {
        var session = Self.session(until: FrameScript.asking)
        let before = session.screen
        #expect(before.contains("vote?") && before.contains("candidate  1 of 2"), "\(before)")
        session.wait(200)
        func link(_ screen: String) -> Substring? { screen.firstMatch(of: #/─●─.*/#)?.0 }
        #expect(link(before) != nil && link(before) != link(session.screen), "\(session.screen)")
    }

    @Test func slowMotionNeedsNoOtherView() {
        var session = Session()
        session.tell(.cluster(session.model.cluster))
        session.tell(.time(ClusterTime()))
        session.press("S")
        #expect(session.commands.contains { if case .time(_, .slow) = $0 { true } else { false } })
        #expect(session.model.screen == .overview)
    }

    @Test func oneKeyReplaysTheElectionAndThenThePresentReturns() {
        var session = Self.session(until: FrameScript.replaced)
        let present = session.screen
        session.press("p")
        var seen: [String] = []
        for tick in 0..<2_000 where session.model.isAnimated {
            if tick.isMultiple(of: 10) { seen.append(session.screen) }
            session.act(.animate)
        }
        let moments = ["is the shortest", "vote?", "refused", "my vote", "♛ n2 ━"].map { text in
            seen.firstIndex { $0.split(separator: "Terms")[0].contains(text) } ?? -1
        }
        #expect(moments[0] >= 0 && moments == moments.sorted(), "\(moments)")
        #expect(session.screen == present)
    }

    @Test func aReplayIsNeverTakenForThePresent() {
        var session = Self.session(until: FrameScript.replaced)
        session.press("p", "K")
        #expect(ChaosTests.added(session).isEmpty && !session.screen.contains("Replay"), "\(session.screen)")
        session.press("p")
        session.act(.resized(Size(columns: 60, rows: 15)))
        #expect(!session.model.isAnimated && !session.screen.contains("Replay"), "\(session.screen)")
    }

    @Test func electionsShowsTheAgeOfTheLastOne() {
        var session = Self.session(until: FrameScript.replaced)
        session.tell(.time(ClusterTime(mode: .normal, atMicroseconds: session.model.now.microseconds)))
        session.wait(40_000)
        session.tell(.cluster(Sample.cluster(now: session.model.now)))
        session.press("4")
        #expect(session.screen.contains(#/Last election [1-9]/#), "\(session.screen)")
    }

    @Test func theOutageHasOneFigureAndTheElectionIsToldOnce() throws {
        var session = Session(Size(columns: 120, rows: 36))
        ElectionScript.minute(start: session.model.now).play(to: &session, until: 24_000_000)
        let screen = session.screen
        let figures = screen.matches(of: #/[Nn]o (?:writes|leader)(?: for)? ([\d,.]+ m?s)/#).map(\.1)
        // The axis also has the hand-over before it.
        #expect(figures == ["1,092 ms", "18 ms", "1,092 ms"], "\(screen)")
        #expect(!screen.contains("more step"), "\(screen)")
        let term = try #require(session.model.elections.newest).term
        #expect(screen.matches(of: try Regex("leads term \(term)")).count <= 1, "\(screen)")
    }

    @Test func theCanaryIsNeitherAKeyNorAWrite() {
        var session = Session()
        session.cluster = FakeCluster()
        var state = session.model.cluster
        for _ in 0..<5 {
            let first = (state.revision ?? 0) + 1
            state.revision = first + 49
            session.tell(.cluster(state))
            session.meanwhile { $0.put("/quarterdeck/canary/1", "canary") }
            session.wait(1_000)
            let writes = (0..<50 as Range<Int64>).map {
                CanaryWrite(dueMicroseconds: 0, tookMicroseconds: 900, outcome: .acknowledged, revision: first + $0)
            }
            session.tell(.canary(writes))
        }
        #expect(session.model.rates.perSecond.compactMap(\.self).max() == 0, "\(session.model.rates.perSecond)")
        #expect(!session.screen.contains("quarterdeck/") && session.screen.contains("Only test keys."))
    }

    @Test func theNewestSecondWaitsForTheCanarysReport() {
        var rates = RateSeries()
        let start = Session().model.now
        rates.observe(revision: 0)
        rates.advance(to: start)
        // The canary's reports are 13 writes behind the cluster's revision.
        for second in 1...5 as ClosedRange<Int64> {
            rates.observe(revision: Revision(50 * second))
            for revision in 1...50 * second - 13 where revision > 50 * second - 63 {
                rates.leaveOut(canaryRevision: Revision(revision))
            }
            rates.advance(to: start.later(by: .milliseconds(second * 1_000)))
            #expect(rates.perSecond.last == 0, "\(rates.perSecond)")
        }
    }

    @Test func theHeadlineNamesAllNodesThatAreDown() {
        var session = Session()
        var state = Sample.cluster(now: session.model.now, nodes: 5)
        for index in 0..<2 { state.members[index].presence = .down(since: session.model.now, reason: "killed") }
        session.tell(.cluster(state))
        #expect(session.grid.lines[2].hasPrefix("! n1 and n2 are down. If one more fails"), "\(session.screen)")
    }

    @Test func noViewSpeaksOfTheNextFailureWhileThereIsNoLeader() {
        var session = Session()
        var state = session.model.cluster
        session.tell(.cluster(state))
        state.members[2].presence = .down(since: session.model.now, reason: "killed")
        state.members[2].role = .unknown
        session.tell(.cluster(state))
        for view: KeyPress in ["1", "2", "6"] {
            session.press(view)
            #expect(!session.screen.contains("If one more fails"), "\(session.screen)")
        }
    }
}
