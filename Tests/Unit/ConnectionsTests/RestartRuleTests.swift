import Base
import Client
import Testing

@testable import QuarterdeckConnections
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring

/// Restarts, steps of clocks, and planned work.
@Suite struct RestartRuleTests {
    /// A page that follows one of a process with 600 s of uptime and 50 s of processor time. All values are seconds.
    struct Page: Sendable {
        var passed: Int64 = 5
        /// Of the member's clock alone.
        var step: Int64 = 0
        var uptime: Int64 = 605
        var processor: Int = 51
        var isRestart: Bool = false
    }

    private static let pages: [Page] = [
        Page(step: 1), Page(step: 3), Page(step: -3), Page(step: 36_000), Page(step: -36_000), Page(passed: 36_000),
        Page(uptime: 2, processor: 1, isRestart: true), Page(step: -36_000, uptime: 2, isRestart: true),
        Page(passed: 3_600, uptime: 3_000, isRestart: true), Page(passed: 3_600, processor: 49, isRestart: true),
    ]

    private static func time(_ seconds: Int64) -> Moment { Moment(milliseconds: (1_800_000_000 + seconds) * 1_000) }

    @Test(arguments: pages) func onlyANewProcessIsARestart(next: Page) throws {
        let endpoint = try Endpoint("m0:2379")
        var pages = MetricsPages(named: [], given: [endpoint])
        var sample: MetricsSample?
        for page in [Page(passed: 0, uptime: 600, processor: 50), next] {
            let now: Moment = Self.time(page.passed)
            let time = ServerTime(seconds: now.milliseconds / 1_000 + page.step, asked: now, answered: now)
            let text = """
                etcd_server_id{server_id="1"} 1
                process_start_time_seconds \(time.seconds - page.uptime)
                process_cpu_seconds_total \(page.processor)
                etcd_mvcc_put_total 750
                """
            let response = MemberPage(MetricsProbe.Page(text: text, time: time), at: now)
            sample = pages.take(.success(response), from: endpoint, [])
        }
        #expect(sample?.activity?[.puts] == (next.isRestart ? 750 : 0))
        let start: Moment = try #require(pages.series[1]?.page.startedAt)
        #expect(start.since(Self.time(next.isRestart ? next.passed - next.uptime : -600)).magnitude < .seconds(1))
    }

    private func console() -> ObserverBench {
        let bench = ObserverBench(TroubleCase(), .recorder)
        bench.run(seconds: 3)
        return bench
    }

    private func restart(_ member: Int, in bench: ObserverBench, version: String = "3.5.16") {
        bench.cluster.trouble.faults = [TroubleCase.Fault(kind: "down", member: member)]
        bench.run(seconds: 2)
        bench.cluster.processes[member] = (bench.cluster.now, version)
        bench.cluster.trouble.faults = []
        bench.run(seconds: 6)
    }

    @Test func stepsOfAClockAreNotACrashLoop() {
        let bench = console()
        for _ in 0..<3 {
            bench.cluster.clockStepSeconds += 3
            bench.run(seconds: 11)
            #expect(bench.health.problems.isEmpty)
        }
    }

    @Test(arguments: [false, true]) func restartsWithNewVersionsAreNotACrashLoop(isUpgrade: Bool) {
        let bench = console()
        for patch in 17...19 { restart(2, in: bench, version: isUpgrade ? "3.5.\(patch)" : "3.5.16") }
        #expect(bench.health.problems.contains { $0.kind == .check(.restarts, [3]) } == !isUpgrade)
    }

    /// Our nodes report the same version of etcd in every release.
    @Test func anUpgradeOfOurOwnNodesIsShownAndIsNotACrashLoop() {
        var trouble = TroubleCase()
        trouble.engine = "quarterdeck"
        let bench = ObserverBench(trouble, .recorder)
        bench.cluster.releases = [0: "0.1.0", 1: "0.1.0", 2: "0.1.0"]
        bench.run(seconds: 3)
        for release in ["0.7.0", "0.1.0", "0.7.0"] {
            bench.cluster.releases[2] = release
            restart(2, in: bench)
        }
        bench.run(seconds: 20)
        #expect(bench.shown?.members.map(\.release) == ["0.1.0", "0.1.0", "0.7.0"])
        #expect(bench.health.problems.map(\.kind) == [.versions])
    }

    @Test func thePeersKnowTheReleaseOfAMemberThatIsDown() {
        var trouble = TroubleCase(faults: [TroubleCase.Fault(kind: "down", member: 2)])
        trouble.engine = "quarterdeck"
        let bench = ObserverBench(trouble, .recorder)
        bench.cluster.releases = [0: "0.7.0", 1: "0.7.0", 2: "0.1.0"]
        bench.run(seconds: 12)
        #expect(bench.shown?.members.map(\.release) == ["0.7.0", "0.7.0", "0.1.0"])
    }

    @Test func theTwoStartsOfForceNewClusterAreNotACrashLoop() {
        let bench = console()
        bench.cluster.trouble.faults = [TroubleCase.Fault(kind: "force-new-cluster", member: 0)]
        for _ in 0..<2 {
            bench.cluster.processes[0] = (bench.cluster.now, "3.5.16")
            bench.run(seconds: 16)
        }
        #expect(bench.shown?.members.count == 1)
        #expect(!bench.health.problems.contains { $0.kind == .check(.restarts, [1]) })
    }

    @Test func rollingRestartsLeaveNoWarning() {
        let bench = console()
        for member in [2, 1, 0, 1, 2, 0, 0, 1, 2] {
            bench.cluster.processes[member] = (bench.cluster.now, "3.5.16")
            bench.run(seconds: 12)
        }
        bench.run(seconds: 10)
        #expect(bench.health.problems.isEmpty)
    }

    @Test(arguments: [(3, 10, false, 0), (3, 10, true, 9), (3, 0, false, 9), (7, 10, false, 9)])
    func crashesInTurnAreNotARollingRestart(rounds: Int, gap: Int, hasFailovers: Bool, unplanned: Int) {
        var log = RestartLog()
        for turn in 0..<3 * rounds {
            log.add(MemberID(UInt64(turn % 3 + 1)), at: Self.time(Int64(turn / 3 * 30 + turn % 3 * gap)))
        }
        log.findRolls(of: [1, 2, 3], failovers: hasFailovers ? log.restarts.map(\.at) : [], at: Self.time(300))
        #expect(log.restarts.count { !$0.isPlanned } == unplanned)
    }
}
