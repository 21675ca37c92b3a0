import Base
import Testing

@testable import QuarterdeckClusterScreens
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite struct OverviewTests {
    private static func open(_ size: Size = Size(columns: 80, rows: 24), kind: ClusterState.Kind) -> Session {
        var session = Session(size, kind: kind)
        session.model.console.hasChosenMember = false
        session.tell(.cluster(session.model.cluster))
        session.wait()
        return session
    }

    /// Reports the timers of n1 and n2. nil: that node sends no report.
    private static func report(leftMilliseconds: [Int64?], to session: inout Session) {
        let samples = leftMilliseconds.enumerated().compactMap { node, left in
            left.map {
                NodeSample(
                    node: Sample.id(node), atMicroseconds: session.model.now.microseconds, role: .follower, term: 12,
                    leader: Sample.id(2), commit: 48_230, applied: 48_230, lastIndex: 48_230,
                    timerLeftMicroseconds: $0 * 1_000, timerLengthMicroseconds: 1_000_000)
            }
        }
        session.tell(.samples(samples))
    }

    @Test(arguments: GoldenTests.sizes) func allFiveThingsAreShown(size: Size) {
        let screen = Scene.play(.overview, size).screen
        for text in ["LEADER", "n1 term 11", "put p99 ms", "╭ 2 Keys", "registry", "╭ 3 Watch"] {
            #expect(screen.contains(text), "\(text)\n\(screen)")
        }
    }

    private static func places(_ session: Session) -> [Rect] {
        let screen = OverviewScreen.seen(in: session.model)
        let layout = screen.layout(screen.bodyRect)
        return [layout.course, layout.tree, layout.tabs?.rect ?? layout.stream]
    }

    @Test(arguments: GoldenTests.sizes) func thePanelsKeepTheirPlaces(size: Size) {
        var session = Self.open(size, kind: .playground)
        let places = Self.places(session)
        #expect(places.allSatisfy { $0.rows >= 5 })
        for key: KeyPress in ["K", "H", "Z", "W", "t", "t", KeyPress(.tab), "2", "1", "3", "1"] {
            session.press(key)
            #expect(Self.places(session) == places || session.model.screen != .overview, "\(key)")
        }
        for scene in [Scene.first, .overview, .attached, .oneReached, .majorityLost, .lost, .electionsReplaced] {
            var other = Scene.play(scene, size)
            other.press("1")
            #expect(Self.places(other) == places, "\(scene)")
        }
    }

    @Test(arguments: GoldenTests.sizes) func emptyPanelsSayWhatFillsThem(size: Size) {
        var session = Session(size)
        session.cluster = FakeCluster()
        var state = session.model.cluster
        for second in 0..<4 {
            state.members[0].latencyMicroseconds = 1_100 + second
            session.tell(.cluster(state))
            session.wait(1_000)
        }
        for text in ["No keys yet.", "2, then A, adds one.", "etcdctl put /greeting hello", "own probe ms", " 1.1 │"] {
            #expect(session.screen.contains(text), "\(text)\n\(session.screen)")
        }
        expectGolden(session, "overviewEmpty-\(size.columns)x\(size.rows)")
    }

    @Test func theStreamIsTheSelectedWatchOfWatch() throws {
        var session = Self.open(kind: .playground)
        let id = try #require(session.model.watch.selected).id
        session.press("3", "4", "1")
        #expect(session.model.watch.sessions.map(\.id) == [id] && !session.commands.contains(.closeWatch(id)))
        session.type(":watch /app/\n1")
        #expect(session.screen.contains("3 Watch /app/*"), "\(session.screen)")
    }

    @Test func theStreamLeavesOutTheNotesOfAFailover() throws {
        var session = Self.open(kind: .playground)
        let id = try #require(session.model.watch.selected).id
        session.tell(.watch(id, .resuming(afterRevision: 5, reason: "the node went down")))
        session.tell(.watch(id, .resumed(afterRevision: 5, endpoint: "n3", milliseconds: 20)))
        #expect(!session.screen.contains("resum"))
        session.press("3")
        #expect(session.screen.contains("resumed on n3"))
    }

    @Test func theLeaderIsSelectedOnce() {
        var session = Self.open(kind: .playground)
        session.press("K")
        #expect(ChaosTests.added(session).map(\.fault) == [.kill(Sample.id(2))])
        session.press(KeyPress(.up), KeyPress(.up))
        session.tell(.cluster(session.model.cluster))
        #expect(session.screen.contains("▸● n1"))
    }

    @Test(arguments: [("4 Terms", ViewID.elections), ("2 Keys ─", .keys), ("3 Watch ─", .watch)])
    func aClickOnAPanelOpensItsView(title: String, view: ViewID) throws {
        var session = Self.open(kind: .playground)
        let lines = session.grid.lines
        let row = try #require(lines.lastIndex { $0.contains(title) })
        let column = lines[row].split(separator: title)[0].count
        session.act(.mouse(MouseEvent(kind: .leftPress, position: Position(column: column + 3, row: row + 1))))
        #expect(session.model.screen == view)
    }

    @Test func leavingItEndsItsWatches() {
        var session = Self.open(kind: .playground)
        #expect(!session.cluster.watched.isEmpty)
        session.press("4")
        let opened = session.commands.compactMap { if case .openWatch(let id, _, _) = $0 { id } else { nil } }
        #expect(opened.count == 1 && session.commands.contains(.closeWatch(opened[0])))
        #expect(session.cluster.watched.isEmpty)
    }

    @Test func itsOwnWatchKeepsLittleMoreThanItShows() throws {
        var session = Self.open(kind: .playground)
        func watch() throws -> WatchSession {
            try #require(session.model.watch.selected)
        }
        let value = Array(String(repeating: "x", count: 20_000).utf8)
        var revision: Revision = 100_000
        for batch in 0..<40 {
            var events: [ReceivedEvent] = []
            for number in batch * 10..<batch * 10 + 10 {
                revision += 1
                let kv = KeyValue(
                    key: Array("/orders/\(number)".utf8), value: value, modRevision: revision, version: 1, lease: 0)
                events.append(ReceivedEvent(WatchEvent(kind: .put, kv: kv, previous: nil), at: session.model.now))
            }
            let id = try watch().id
            session.tell(.watch(id, .events(events)))
            session.wait(1_000)
        }
        let kept = try watch()
        #expect(kept.total >= 400 && kept.log.weightBytes <= 4 << 20)
        #expect(session.screen.contains("orders/399 "), "\(session.screen)")
    }

    @Test(arguments: GoldenTests.sizes) func anAttachedClusterGetsNoReadUntilKeysIsOpened(size: Size) {
        var session = Self.open(size, kind: .attached)
        session.wait(20_000)
        session.tell(.cluster(Sample.cluster(kind: .attached, now: session.model.now)))
        #expect(session.commands.isEmpty && session.screen.contains("2 reads the keys."))
        session.press("2")
        session.wait()
        session.press("1")
        #expect(session.screen.contains("╭ 2 Keys") && session.screen.contains("registry"), "\(session.screen)")
        #expect(!session.commands.contains { if case .openWatch = $0 { true } else { false } })
    }

    @Test func timersAndHeartbeatsComeFromReports() {
        var session = Self.open(kind: .playground)
        func dots() -> Int { session.screen.count { $0 == "•" } }
        #expect(dots() == 0 && !session.screen.contains("follower ━"))
        Self.report(leftMilliseconds: [950, 950], to: &session)
        let before = session.screen
        #expect(dots() == 2 && before.matches(of: #/follower ━/#).count == 2)
        session.wait(400)
        Self.report(leftMilliseconds: [950, 950], to: &session)
        #expect(dots() == 2 && session.screen.dropFirst(80) != before.dropFirst(80))
        session.tell(
            .faults([ActiveFault(id: 1, fault: .cut(from: Sample.id(2), to: Sample.id(0)), since: session.model.now)]))
        #expect(dots() == 1)
        session.wait(2_000)
        #expect(dots() == 0)
    }

    @Test func aPausedNodesTimerStands() throws {
        var session = Self.open(kind: .playground)
        Self.report(leftMilliseconds: [500, nil], to: &session)
        var state = session.model.cluster
        state.members[0].presence = .paused(since: session.model.now)
        session.tell(.cluster(state))
        let timer = try #require(session.screen.firstMatch(of: #/paused +━[━╸─]+/#)).0
        session.wait(2_000)
        #expect(session.screen.contains(timer))
    }

    @Test(arguments: GoldenTests.sizes, [5, 200]) func theNewestEventIsInSight(size: Size, rate: Int) {
        var feed = WatchFeed(size)
        var number = 0
        for step in 0..<(rate == 5 ? 600 : 50) {
            if step == 20 { feed.put("/config/mode", "rare") }
            for _ in 0..<rate / 5 {
                number += 1
                feed.put("/orders/\(number)", "paid")
            }
            feed.deliver(wait: 200)
            guard step % 50 == 49 else { continue }
            feed.session.wait(300)
            #expect(feed.session.screen.contains("+ /orders/\(number) "), "\(feed.session.screen)")
            #expect(rate == 5 || feed.session.screen.contains("/config/mode"), "\(feed.session.screen)")
        }
        feed.session.press("1")
        feed.session.wait()
        #expect(feed.session.screen.contains("orders/\(number) "), "\(feed.session.screen)")
    }
}
