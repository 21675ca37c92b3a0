import Base
import QuarterdeckLedger
import QuarterdeckTestNeeds
import Testing
@testable import QuarterdeckFailoverScreens
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// Made-up minutes of the Latency view: a program, a workload, a slow disk, slow links, a leader that dies.
enum LatencyScene: String, CaseIterable {
    case empty, calm, live, enlarged, disk, heatMap, cursor, fsync, attached, slow, violation, form, formProblem, ended

    static func play(_ scene: LatencyScene, _ size: Size, glyphs: GlyphSet = .unicode) -> Session {
        var s = Session(size, kind: scene == .attached ? .attached : .playground, mode: .readWrite, glyphs: glyphs)
        s.tell(.cluster(Sample.cluster(kind: scene == .attached ? .attached : .playground, now: s.model.now, nodes: size.columns >= 120 ? 5 : 3)))
        s.press(KeyPress("5"))
        switch scene {
        case .empty: s.wait(1_000)
        case .live: live(&s)
        case .calm: disks(&s, slowSeconds: 0)
        case .disk: disks(&s, slowSeconds: 14)
        case .enlarged:
            live(&s)
            s.press(KeyPress("+"))
        case .heatMap:
            for second in 0..<40 {
                s.wait(1_000)
                let puts = (0..<100).map { 1_000 + 20 * $0 + ($0 < 5 && second >= 25 ? 40_000 : 0) }
                s.tell(.workload(Sample.workload(at: s.model.now, puts: puts, gets: [500])))
            }
        case .cursor:
            live(&s)
            for _ in 0..<12 { s.press(.left) }
        case .fsync:
            live(&s)
            s.press(KeyPress("m"), KeyPress("m"))
        case .attached: timed(&s, .etcdBasic, seconds: 40) { _, _ in }
        case .slow:
            live(&s)
            s.press(KeyPress(.tab), KeyPress(.tab), KeyPress("j"))
        case .violation:
            live(&s, seconds: 20, violations: ["/quarterdeck/workload/ab12cd/7: a read at 12.345 s saw revision 118, though revision 131 was acknowledged before it started, at 12.290 s"])
        case .form:
            s.press(KeyPress("e"), KeyPress(.down))
            s.type("250")
            for _ in 0..<4 { s.press(.down) }
            s.press(KeyPress(" "))
        case .formProblem:
            s.press(KeyPress("e"))
            s.type("99999")
            s.press(.enter)
        case .ended:
            live(&s, seconds: 30)
            s.press(KeyPress("W"))
            s.tell(.workload(WorkloadSample(at: s.model.now, put: nil, read: nil, failed: 0, putBuckets: [], verdict: ConsistencyVerdict(acknowledgedWrites: 4_810, confirmedWrites: 4_810, checkedReads: 11_000, unknownWrites: 3), isFinal: true)))
        }
        var cluster = s.model.cluster
        // Polled members answer all the time.
        if scene == .attached { for index in cluster.members.indices { cluster.members[index].sampledAt = s.model.now } }
        s.tell(.cluster(cluster))
        return s
    }

    /// All disks are slow in the last seconds.
    private static func disks(_ s: inout Session, slowSeconds: Int) {
        var cluster = TimedCluster(.ours, s.model.cluster, seed: 1, at: s.model.now)
        for second in 0..<40 {
            if second == 40 - slowSeconds {
                for member in cluster.members { cluster.delays[member]?.disk += 150_000 }
            }
            let events = cluster.play(second: s.model.now.second)
            s.wait(1_000)
            for event in events { s.tell(event) }
        }
    }

    /// The links of the leader are slow in the last third.
    private static func timed(
        _ s: inout Session, _ engine: TimedCluster.Engine, seconds: Int, each: (inout Session, Int) -> Void
    ) {
        var cluster = TimedCluster(engine, s.model.cluster, seed: 1, at: s.model.now)
        for second in 0..<seconds {
            if second == seconds / 4 { cluster.delays[cluster.followers[1]]?.disk += 20_000 }
            if second == seconds / 2 { cluster.delays[cluster.followers[1]]?.disk -= 20_000 }
            if second == seconds * 2 / 3 { for member in cluster.followers { cluster.delays[member]?.link += 80_000 } }
            let events = cluster.play(second: s.model.now.second)
            s.wait(1_000)
            for event in events { s.tell(event) }
            each(&s, second)
        }
    }

    static func live(_ s: inout Session, seconds: Int = 48, violations: [String] = []) {
        let members = s.model.cluster.members.map(\.id)
        timed(&s, .ours, seconds: seconds) { s, second in
            let now = s.model.now
            if second == seconds / 4 - 1 {
                s.tell(.faults([ActiveFault(id: 1, fault: .disk(members[1], .slow(milliseconds: 20)), since: now)]))
            }
            if second == seconds / 2 - 1 { s.tell(.faults([])) }
            let isSlow = second >= seconds * 2 / 3
            let (puts, gets) = (isSlow ? [78_000, 84_000, 95_000] : [1_400, 1_600, 2_100], [isSlow ? 81_000 : 500])
            var sample = Sample.workload(at: now, puts: puts, gets: gets, failed: second == 20 ? 3 : 0)
            sample.verdict = ConsistencyVerdict(
                acknowledgedWrites: second * 400, confirmedWrites: max(0, second * 400 - 37),
                unknownWrites: second >= 20 ? 3 : 0, violations: violations)
            sample.queue = TimedCluster.histogram([isSlow ? 4_200_000 : 90])
            if isSlow { (sample.failed, sample.unsent) = (12, 12) }
            s.tell(.workload(sample))
        }
    }
}

extension Sample {
    /// One second of the workload, from the times of its calls.
    static func workload(at now: Moment, puts: [Int], gets: [Int], failed: Int = 0) -> WorkloadSample {
        func figures(_ times: [Int]) -> WorkloadSample.Latency? {
            times.max().map {
                .init(
                    count: times.count, p50Microseconds: times.sorted()[times.count / 2], p99Microseconds: $0,
                    maxMicroseconds: $0)
            }
        }
        return WorkloadSample(
            at: now, put: figures(puts), read: figures(gets), failed: failed, putBuckets: [],
            putHistogram: TimedCluster.histogram(puts), readHistogram: TimedCluster.histogram(gets))
    }
}

@Suite(.needs) struct LatencyViewTests {
    @Test(arguments: LatencyScene.allCases, GoldenTests.sizes)
    func screenIsAsRecorded(scene: LatencyScene, size: Size) {
        // Their larger screens would repeat those of the other scenes.
        if [.calm, .disk, .heatMap].contains(scene), size.columns > 80 { return }
        expectGolden(LatencyScene.play(scene, size), "latency-\(scene.rawValue)-\(size.columns)x\(size.rows)")
    }

    @Test func coloursAreAsRecorded() {
        expectGolden(LatencyScene.play(.live, Size(columns: 80, rows: 24)).grid.styleMap, "latency-live-80x24-styles")
    }

    @Test(arguments: [LatencyScene.live, .form])
    func asciiScreenIsAsRecorded(scene: LatencyScene) {
        let screen = LatencyScene.play(scene, Size(columns: 80, rows: 24), glyphs: .ascii).screen
        #expect(screen.unicodeScalars.allSatisfy { $0.value == 0x0a || (0x20..<0x7f).contains($0.value) })
        expectGolden(screen, "latency-\(scene.rawValue)-80x24-ascii")
    }

    @Test func monochromeAttributesAreAsRecorded() {
        let grid = LatencyScene.play(.live, Size(columns: 80, rows: 24)).grid
        let lines = (0..<24).map { row in
            var line = String((0..<80).map { column -> Character in
                let attributes = Theme.quarterdeckDark.concrete(grid[column, row].style, depth: .mono).attributes
                return attributes.contains(.reverse) ? "r" : attributes.contains(.bold) ? "b" : attributes.contains(.dim) ? "d" : "."
            })
            while line.last == "." { line.removeLast() }
            return line
        }
        expectGolden(lines.joined(separator: "\n"), "latency-live-80x24-mono")
    }

    @Test func panelsDoNotOverlapAndTheFocusIsInSight() {
        for columns in stride(from: 80, through: 260, by: 9) {
            for rows in stride(from: 24, through: 90, by: 5) {
                let body = ScreenLayout(Size(columns: columns, rows: rows)).body
                for (focus, isEnlarged) in LatencyScreen.panels.flatMap({ [($0, false), ($0, true)] }) {
                    let layout = LatencyLayout(
                        body: body, focus: focus, isEnlarged: isEnlarged, rows: (rows % 9 + 1, 4, 30), hasWay: true,
                        hasWorkload: true)
                    let panels = [layout.chart, layout.parts, layout.members, layout.callers, layout.slow, layout.way]
                    for (index, panel) in panels.enumerated() where !panel.isEmpty {
                        #expect(panel.rows >= 4 && panel.intersection(body) == panel, "\(columns)x\(rows) \(focus)")
                        for other in panels[(index + 1)...] { #expect(panel.intersection(other).isEmpty) }
                    }
                    #expect(!panels[LatencyScreen.panels.firstIndex(of: focus)!].isEmpty)
                }
            }
        }
    }

    @Test(arguments: GoldenTests.sizes)
    func theSentenceAndTheCauseStayInEveryPanel(size: Size) {
        var session = LatencyScene.play(.disk, size)
        for _ in LatencyScreen.panels {
            let screen = session.screen
            #expect(screen.contains("times slower since") && screen.contains(#/disk +━+.* ms ↑/#), "\(screen)")
            #expect(["network", "apply", "cpu wait", "p50", "p99"].allSatisfy { screen.contains($0) }, "\(screen)")
            session.press(.tab)
        }
    }

    @Test func aFastClusterLooksCalm() {
        let session = LatencyScene.play(.calm, Size(columns: 80, rows: 24))
        #expect(!session.grid.lines[2...].joined().contains { "▄▅▆▇!↑".contains($0) }, "\(session.screen)")
        #expect(!session.grid.styleMap.contains("warn"))
    }

    /// The rows of the chart that have a cell in the last column, and the row of each label.
    private static func chart(_ session: Session) -> (filled: [Int], labels: [String: Int]) {
        let screen = session.model.latencyScreen
        let area = screen.plotArea(screen.layout(screen.bodyRect).chart)
        let (grid, rows, cell) = (session.grid, area.row..<area.endRow, screen.axis.cells.upperBound - 1)
        let labels = rows.map { (String(grid.text(row: $0, from: 2, to: 8).drop { $0 == " " }), $0) }
        return (rows.filter { (0x2588...0x2593).contains(grid[cell, $0].scalar) }, Dictionary(labels) { first, _ in first })
    }

    @Test(arguments: [1, 30, 5_000], GoldenTests.sizes)
    func theChartIsTheSameAtEveryRateAndATimeoutDoesNotFlattenIt(rate: Int, size: Size) {
        var session = Session(size)
        session.press(KeyPress("5"))
        func play(_ times: [Int]) {
            session.wait(1_000)
            session.tell(.workload(Sample.workload(at: Second(session.model.now).start, puts: times, gets: [])))
            session.act(.resized(size))
        }
        play([7_000_000])
        for (time, label) in [(1_000, "1 ms"), (10_000, "10 ms"), (100_000, "100 ms")] {
            for _ in 0..<3 { play(Array(repeating: time, count: rate)) }
            let (filled, labels) = Self.chart(session)
            #expect(filled == [labels[label]], "\(session.screen)")
        }
        play(Array(repeating: 1_000, count: rate) + [1_000_000])
        let (filled, labels) = Self.chart(session)
        #expect(filled == [labels["1 s"], labels["1 ms"]], "\(session.screen)")
    }

    @Test(arguments: GoldenTests.sizes)
    func aFaultAndItsElectionAreNamedOnTheAxis(size: Size) {
        var (session, cluster) = Self.healthy(seconds: 40)
        session.act(.resized(size))
        let now = session.model.now
        session.tell(.faults([ActiveFault(id: 1, fault: .kill(cluster.followers[0]), since: now)]))
        let elected = ClusterEvent.Kind.elected(
            leader: "n3", previous: "n1", fromTerm: 11, term: 12, unavailableMilliseconds: nil, toleranceMilliseconds: nil)
        for second in 0..<5 {
            let events = cluster.play(second: session.model.now.second)
            session.wait(1_000)
            if second == 0 { session.tell(.events([ClusterEvent(id: 901, at: session.model.now, kind: elected)])) }
            for event in events { session.tell(event) }
        }
        #expect(session.screen.contains(#/┗.*n1 killed.*n3 elected/#), "\(session.screen)")
    }

    @Test func reportsDoNotEachCostADiagnosis() {
        var (session, cluster) = Self.healthy(seconds: 3)
        var times: Set<Moment> = []
        for event in cluster.play(second: session.model.now.second) {
            for _ in 0..<9 {
                session.wait(50)
                session.tell(.workload(Sample.workload(at: session.model.now, puts: [900], gets: [])))
                times.insert(session.model.latencyScreen.state.computedAt)
            }
            session.tell(event)
        }
        #expect(times.count == 2)
    }

    @Test(arguments: [81, 82, 83] as [UInt64])
    func anythingAPersonDoesHereLeavesASoundScreen(seed: UInt64) {
        var random = Seeded(seed)
        var session = LatencyScene.play(seed == 81 ? .attached : .live, Size(columns: 100, rows: 30), glyphs: seed == 83 ? .ascii : .unicode)
        for step in 0..<200 {
            if session.model.screen != .latency, session.model.overlay == nil { session.press(KeyPress("5")) }
            session.act(SafetyTests.randomAction(&random, session.model.size))
            if step % 20 == 0 { session.act(.resized(Size(columns: Int.random(in: 80...220, using: &random), rows: Int.random(in: 24...70, using: &random)))) }
            if step % 4 == 0 { SafetyTests.check(session.model, "seed \(seed) step \(step)") }
        }
    }

    // MARK: What keys do

    @Test func metricsAreReadWhileTheViewIsOpen() {
        var session = Session()
        session.press(KeyPress("5"))
        #expect(session.commands.last == .scrapeMetrics(true))
        session.press(KeyPress("1"))
        #expect(session.userCommands.last == .scrapeMetrics(false))
        #expect(session.commands.count { if case .scrapeMetrics = $0 { true } else { false } } == 2)
    }

    @Test func theWorkloadsQueueIsNotTheClustersTime() {
        let screen = LatencyScene.play(.live, Size(columns: 120, rows: 36)).screen
        #expect(screen.contains("workload send queue: 4,200 ms, 12/s not sent"))
        #expect(screen.ranges(of: "4,200").count == 1 && !screen.contains("failed\n"))
    }

    @Test func enterShowsTheCallsOfOneProgram() {
        var session = LatencyScene.play(.live, Size(columns: 120, rows: 36))
        session.press(KeyPress(.tab), KeyPress("j"), KeyPress("j"), KeyPress(.enter))
        #expect(session.screen.contains("Gets of orders-api have been"))
        session.press(.escape)
        #expect(!session.screen.contains("of orders-api"))
    }

    @Test func aCallThatWaitedForAnElectionSaysSo() {
        var session = Session()
        let now = session.model.now
        let elected = ClusterEvent.Kind.elected(
            leader: "n3", previous: "n1", fromTerm: 11, term: 12, unavailableMilliseconds: 1_083,
            toleranceMilliseconds: nil)
        session.tell(.events([ClusterEvent(id: 901, at: now, kind: elected)]))
        func reason(secondsAgo: Int64) -> String {
            let start = now.earlier(by: .seconds(secondsAgo))
            let call = SlowCall(at: start, took: .milliseconds(900), kind: .put, operation: "put", key: Key("k"))
            return session.model.latencyScreen.reason(of: call)
        }
        #expect(reason(secondsAgo: 1) == "no leader until n3 was elected" && reason(secondsAgo: 5).isEmpty)
    }

    @Test func overviewTimesTheCallsOfPrograms() {
        var session = Session(Size(columns: 200, rows: 60))
        session.tell(.cluster(session.model.cluster))
        var cluster = TimedCluster(.ours, session.model.cluster, seed: 1, at: session.model.now)
        for _ in 0..<5 {
            let events = cluster.play(second: session.model.now.second)
            session.wait(1_000)
            for event in events { session.tell(event) }
        }
        #expect(session.screen.contains(#/put p99 ms (.*\n){1,5}.* [▁-█]+ +\d/#))
    }

    /// What is drawn above "now" is of now.
    @Test func oldFiguresAreNotCurrent() {
        var session = LatencyScene.play(.live, Size(columns: 120, rows: 36))
        session.wait(20_000)
        #expect(session.screen.contains("No puts were measured since") && !session.screen.contains("added time"))
    }

    private static func healthy(seconds: Int = 12) -> (Session, TimedCluster) {
        var session = Session(Size(columns: 120, rows: 36))
        session.tell(.cluster(session.model.cluster))
        session.press(KeyPress("5"))
        var cluster = TimedCluster(.ours, session.model.cluster, seed: 1, at: session.model.now)
        for _ in 0..<seconds {
            let events = cluster.play(second: session.model.now.second)
            session.wait(1_000)
            for event in events { session.tell(event) }
        }
        return (session, cluster)
    }

    @Test func theConsolesOwnWatchIsNamedWhenItFillsTheLink() {
        var session = WatchTests.open(Size(columns: 80, rows: 24))
        session.tell(.watch(WatchID(number: 1), .behind(seconds: 30)))
        session.type(":latency\n")
        #expect(session.screen.contains("own watch fills the link"), "\(session.screen)")
        session.tell(.watch(WatchID(number: 1), .behind(seconds: nil)))
        #expect(!session.screen.contains("own watch"))
    }

    @Test func callsThatHangHaveNoRate() {
        let (start, cluster) = Self.healthy()
        var session = start
        #expect(session.screen.contains("[put 6/s]"))
        let event = cluster.hang(from: session.model.now.second)
        session.wait(5_000)
        session.tell(event)
        let screen = session.screen
        #expect(screen.contains("! No puts have been answered for 5 s.") && screen.contains("[put 0/s]"), "\(screen)")
    }

    @Test func latencyOpensWithTheSameProblemAsOverview() {
        var session = Self.healthy().0
        let alert = Alert(
            .slowPeers, .warning, subject: "n3", since: session.model.now, reason: "n3's links are slow.", remedy: "")
        var state = session.model.cluster
        state.metricAlerts = [alert]
        session.tell(.cluster(state))
        session.tell(.alerts(AlertNews(active: [alert])))
        #expect(session.model.latencyScreen.sentence.line.texts.contains("n3's links are slow."))
        // The notification ends some seconds after the problem.
        state.metricAlerts = []
        session.tell(.cluster(state))
        let sentence = session.model.latencyScreen.sentence
        #expect(sentence.line.texts[0].hasPrefix("Puts take") && sentence.next == nil)
    }

    @Test func theStoresPartDoesNotHideSlowWrites() {
        var session = Session(Size(columns: 80, rows: 24), kind: .attached, mode: .readWrite)
        session.tell(.cluster(Sample.cluster(kind: .attached, now: session.model.now, nodes: 3)))
        session.press(KeyPress("5"))
        var cluster = TimedCluster(.etcdBasic, session.model.cluster, seed: 1, at: session.model.now)
        for second in 0..<30 {
            for member in cluster.members where second == 20 { cluster.delays[member]?.apply += 3_000 }
            let events: [DataEvent] = cluster.play(second: session.model.now.second)
            session.wait(1_000)
            for event in events { session.tell(event) }
        }
        var state: ClusterState = Sample.cluster(kind: .attached, now: session.model.now, nodes: 3)
        let reason: String = "A test commit takes 600 ms."
        state.metricAlerts = [Alert(.slowCalls, .warning, since: session.model.now, reason: reason, remedy: "")]
        session.tell(.cluster(state))
        let sentence = session.model.latencyScreen.sentence
        #expect(sentence.line.texts.contains(reason))
        #expect(sentence.next?.texts.first?.contains("in the store have been") == true)
    }

    @Test func aDelayOfProgramsIsNamedAndHealedFaultsHaveOneLabel() {
        var (session, cluster) = Self.healthy(seconds: 3)
        let now = session.model.now
        let delay = Fault.client(ClientFault(rule: "all", .delay(milliseconds: 200)))
        let disk = Fault.disk(cluster.followers[0], .slow(milliseconds: 1))
        session.tell(.faults([ActiveFault(id: 1, fault: delay, since: now), .init(id: 2, fault: disk, since: now)]))
        #expect(session.screen.contains("The nodes' times do not include a fault that is on: every program delayed"))
        for second in 0..<40 {
            if second == 20 { session.tell(.faults([])) }
            let events = cluster.play(second: session.model.now.second)
            session.wait(1_000)
            for event in events { session.tell(event) }
        }
        let row = session.screen.split(separator: "\n").first { $0.contains("healed") } ?? ""
        #expect(row.ranges(of: "healed").count == 1, "\(row)")
    }

    @Test func theFormRefusesWhatCannotBe() {
        var session = LatencyScene.play(.formProblem, Size(columns: 80, rows: 24))
        #expect(session.screen.contains("puts a second: 0 to 20,000"))
        session.type("\u{0}")
        for _ in 0..<6 { session.press(.backspace) }
        session.type("300")
        session.press(.enter)
        #expect(session.model.overlay == nil)
        guard case .setWorkload(_, let settings?)? = session.commands.last(where: { if case .setWorkload = $0 { true } else { false } }) else { Issue.record("no workload"); return }
        #expect(settings.putsPerSecond == 300 && settings.readsPerSecond == 50)
    }

    @Test func theFormStatesTheGrowthForAnHour() {
        var session = Session()
        session.press(KeyPress("5"), KeyPress("e"))
        #expect(session.screen.contains("Adds about 37.4 MB an hour, and stops before 75% of the quota."))
        session.type("5000")
        #expect(session.screen.contains("Adds about 3.7 GB an hour"))
    }

    @Test func theFormChangesARunningWorkload() {
        var session = LatencyScene.play(.live, Size(columns: 80, rows: 24))
        session.press(KeyPress("e"))
        for _ in 0..<5 { session.press(.tab) }
        session.press(KeyPress(" "), KeyPress(.down), KeyPress(.right), KeyPress(.enter))
        guard case .setWorkload(_, let settings?)? = session.commands.last else { Issue.record("\(String(describing: session.commands.last))"); return }
        #expect(settings.distribution == .zipf && settings.consistency == .serializable)
    }

    @Test func readOnlyKeepsTheSettingsAndStartsNothing() {
        var session = Session(isReadOnly: true)
        session.press(KeyPress("5"), KeyPress("e"))
        session.type("7")
        session.press(.enter)
        #expect(session.commands.filter(\.changesCluster) == [])
        #expect(session.model.workload.settings.putsPerSecond == 7)
    }

    @Test func exportIsOneLineASlot() {
        var session = LatencyScene.play(.live, Size(columns: 80, rows: 24))
        session.press(KeyPress("o"), KeyPress(.enter))
        guard case .export(_, let path, let content)? = session.consoleCommands.last else { Issue.record("no export"); return }
        #expect(path.hasPrefix("~/latency-") && path.hasSuffix(".csv"))
        let lines = String(decoding: content, as: UTF8.self).split(separator: "\n")
        #expect(lines[0] == "time_ms,what,node,seconds,count,p50_us,p90_us,p99_us,p999_us,max_us,mean_us")
        #expect(lines.allSatisfy { line in line.utf8.count { $0 == UInt8(ascii: ",") } == 10 })
        #expect(lines.contains { $0.contains(",put,,5,15,") })
        #expect(lines.contains { $0.contains(",logWrite,n2,5,") })
    }

    @Test func theVerdictIsAlwaysThere() {
        for scene in [LatencyScene.live, .slow, .fsync, .ended] {
            for size in GoldenTests.sizes {
                var session = LatencyScene.play(scene, size)
                #expect(session.screen.contains("writes"), "\(scene) \(size)")
                session.press(KeyPress("+"))
                #expect(session.screen.contains("writes"), "\(scene) \(size) enlarged")
            }
        }
        #expect(LatencyScene.play(.violation, Size(columns: 80, rows: 24)).screen.contains("✕ 1 violation:"))
    }

    @Test func aLateSampleDoesNotSwitchAnEndedWorkloadOn() {
        let session = LatencyScene.play(.ended, Size(columns: 80, rows: 24))
        #expect(!session.model.workload.isOn)
        #expect(session.screen.contains("4,810 acknowledged writes readable"))
    }
}
