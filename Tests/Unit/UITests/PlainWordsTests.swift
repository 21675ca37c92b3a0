import Base
import Testing
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// What panels, header and questions say, and that they say it only where it is true.
@Suite struct PlainWordsTests {
    // MARK: Keys

    @Test func aDeletedKeyCanBeBroughtBack() {
        var session = SessionTests.at("/app/web/cfg/flags")
        session.meanwhile { $0.delete(Key("/app/web/cfg/motd")) }
        session.press(KeyPress(":"))
        session.type("go /app/web/cfg/motd\n")
        session.wait(2_000)
        #expect(session.screen.contains("This was its last value.") && session.screen.contains("Welcome aboard."))
        session.press(KeyPress("y"))
        #expect(SessionTests.value(session, "/app/web/cfg/motd") == "Welcome aboard.\nMind the step.")
        session.press(KeyPress(":"))
        session.type("go /app/web/cfg/never\n")
        session.wait(2_000)
        #expect(session.model.overlay == nil && session.screen.contains("is not there"))
    }

    @Test func readOnlyOffersNoCapitals() {
        var session = Session(Size(columns: 120, rows: 36), isReadOnly: true)
        session.tell(.cluster(session.model.cluster))
        session.press(KeyPress("2"))
        session.wait()
        #expect(
            session.screen.contains("/ search") && !session.screen.contains("A add")
                && !session.screen.contains("D delete"))
    }

    // MARK: Watches

    @Test func changesFromBeforeTheWatchHaveNoTime() {
        var session = WatchTests.open()
        session.press(KeyPress("a"))
        session.type("/app/ @2\ny")
        let opened = session.cluster.revision
        let at = session.model.now
        session.tell(
            .watch(
                WatchID(number: 2),
                .events(
                    [2, opened + 1].map { revision in
                        ReceivedEvent(at: at, revision: revision, isDelete: false, key: Key("/app/r\(revision)"), value: [], previousValue: nil, version: 1, lease: 0)
                    })))
        let stamp = Format.stamp(at, zone: 0)
        #expect(session.grid.lines.contains { $0.contains("/app/r2 ") && $0.contains("—") && !$0.contains(stamp) })
        #expect(session.grid.lines.contains { $0.contains("/app/r\(opened + 1)") && $0.contains(stamp) })
    }

    // MARK: Scenarios

    @Test func aScenarioEndsTheWorkloadAndSaysHowToComeToIt() {
        var session = Session(Size(columns: 120, rows: 36))
        Sample.chaos(&session)
        session.press(KeyPress("9"))
        #expect(session.screen.contains("Tab, then ↵ opens"))
        session.press(.tab)
        #expect(!session.screen.contains("Tab, then"))
        #expect(session.model.workload.isOn)
        session.type("\n\n")
        let sent = session.commands.suffix(2).map { command -> String in
            switch command {
            case .setWorkload(_, nil): "workload off"
            case .runScenario(_, let name): name
            default: "\(command)"
            }
        }
        #expect(sent == ["workload off", "leader-killed"])
    }

    @Test func whatAScenarioKillsIsNotKilledByYou() {
        var session = Session(Size(columns: 120, rows: 36))
        session.tell(.cluster(session.model.cluster))
        let killed = { (id: UInt64, now: Moment) in ClusterEvent(id: id, at: now, kind: .memberDown(member: "n2", reason: "killed", byYou: true, wasLeader: false)) }
        session.tell(.scenario(ScenarioProgress(name: "s", title: "S", step: 1, steps: 2, caption: "c")))
        session.tell(.events([killed(70, session.model.now)]))
        #expect(session.screen.contains("n2 killed") && !session.screen.contains("by you"))
        session.tell(.scenario(ScenarioProgress(name: "s", title: "S", step: 2, steps: 2, caption: "c", state: .passed)))
        session.tell(.events([killed(71, session.model.now)]))
        #expect(session.screen.contains("n2 killed by you"))
    }

    // MARK: Calm

    @Test func theHeaderStandsStillWhateverTheLatencyIs() {
        var session = Session(Size(columns: 120, rows: 36))
        session.tell(.cluster(session.model.cluster))
        let places = [520, 6_600, 12_300, 1_083_000].map { microseconds -> Int? in
            let latency = WorkloadSample.Latency(count: 50, p50Microseconds: 400, p99Microseconds: microseconds, maxMicroseconds: microseconds)
            session.tell(.events([ClusterEvent(id: 5, at: session.model.now, kind: .workload(isOn: true))]))
            session.tell(.workload(WorkloadSample(at: session.model.now, put: latency, read: latency, failed: 0, putBuckets: [Int](repeating: 0, count: 9))))
            let grid = session.grid
            return (0..<120).first { grid.scalars($0, 0) == ["♛"] }
        }
        #expect(Set(places).count == 1 && places[0] != nil, "\(places)")
    }

    @Test func aMemberIsNotMarkedForAFewEntries() {
        var session = Session(Size(columns: 120, rows: 36))
        session.press("t")
        func ink(_ lag: UInt64) -> Color? {
            var state = session.model.cluster
            state.members[1].lag = lag
            session.tell(.cluster(state))
            let grid = session.grid, row = grid.lines.firstIndex { $0.hasPrefix("┃ n2 ") }!, text = Array(String(lag).unicodeScalars)
            return (40..<80).first { column in text.indices.allSatisfy { grid.scalars(column + $0, row) == [text[$0]] } }.map { grid[$0, row].foreground }
        }
        #expect(ink(9) == .slot(.dim) && ink(212) == .slot(.warn))
    }

    @Test func eachOfferStaysUntilItIsUsed() {
        var session = Session()
        session.tell(.cluster(session.model.cluster))
        session.tell(.time(ClusterTime()))
        session.press("W", "2", "1")
        #expect(session.grid.lines[3].contains("Try:  S slow motion   K kill a node   Z sample shop   ^n course"))
        session.press("Z")
        session.tell(.time(ClusterTime(mode: .slow, atMicroseconds: session.model.now.microseconds)))
        #expect(session.grid.lines[3].contains("Try:  K kill the selected node   ^n take the course"))
        var attached = Session(Size(columns: 120, rows: 36), kind: .attached, mode: .ask)
        attached.tell(.cluster(attached.model.cluster))
        #expect(!attached.screen.contains("Try:") && attached.screen.contains("Usage and limits"))
    }

    @Test func aConsoleThatHasNeverConnectedQuitsWithoutAQuestion() {
        var unconnected = Session(kind: .attached, state: ClusterState(name: "x", kind: .attached))
        unconnected.press("q")
        #expect(unconnected.model.isQuitting)
        var connected = Session(kind: .attached)
        connected.press("q")
        #expect(!connected.model.isQuitting && connected.screen.contains("Quit?"))
    }

    @Test func aReasonIsWrappedWhereThereIsRoom() {
        var session = Session(Size(columns: 80, rows: 24), kind: .attached, mode: .ask, state: ClusterState(name: "x", kind: .attached))
        var state = session.model.cluster
        state.connection = .lost(since: session.model.now, reason: "connection closed by the server before it said a word: it may want TLS (https://)")
        session.tell(.cluster(state))
        #expect(session.screen.contains("(https://)"), "the remedy is at the end")
    }

    // MARK: Recordings

    @Test func aRecordingThatIsMadeIsSeenFromEveryScreen() {
        var session = Session(Size(columns: 120, rows: 36))
        session.tell(.cluster(session.model.cluster))
        session.tell(.recording(path: "/tmp/x.jsonl"))
        for key in ["1", "2", "0"] {
            session.press(KeyPress(Character(key)))
            #expect(session.grid.lines[0].contains("● REC"))
        }
    }

    @Test func aHeldRecordingIsNotLiveAndItsNextElectionIsNotDenied() {
        var session = Scene.play(.overview, Size(columns: 120, rows: 36))
        let now = session.model.now
        func replay(_ elections: [Int64], loaded: Int = 100) -> DataEvent {
            .replay(
                ReplayState(
                    start: now, end: now.later(by: .minutes(1)), position: now, isPlaying: false, speed: 1, elections: elections.map { now.later(by: .milliseconds($0)) },
                    loadedPercent: loaded))
        }
        session.tell(replay([600]))
        #expect(!session.screen.contains("live"))
        session.press(KeyPress("}"))
        #expect(session.screen.contains("comes in a moment"))
        session.tell(replay([], loaded: 40))
        session.press(KeyPress("}"))
        #expect(session.screen.contains("still being read"))
    }
}
