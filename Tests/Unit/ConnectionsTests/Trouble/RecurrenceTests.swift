import Foundation
import QuarterdeckTestNeeds
import Testing

@testable import QuarterdeckConnections
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring

/// Trouble that comes and goes, as the observer sees it in virtual time.
@Suite(.needs) struct RecurrenceTests {
    /// `QUARTERDECK_PERIODIC_CASES` chooses another number.
    private static var seeds: Range<Int> {
        let chosen: Int? = ProcessInfo.processInfo.environment["QUARTERDECK_PERIODIC_CASES"].flatMap { Int($0) }
        return 0..<(chosen ?? Cases.all(44, inCI: 11))
    }

    private func bench(_ incident: PeriodicIncident, _ polling: Observer.Polling = .console) -> ObserverBench {
        ObserverBench(TroubleCase(), polling) { $0.incident = incident }
    }

    private func run(_ bench: ObserverBench, until time: Int64) {
        bench.run(seconds: max(0, time - bench.cluster.model.milliseconds) / 1_000)
    }

    private func isWrong(_ problem: Problem, about kind: PeriodicIncident.Kind) -> Bool {
        let isDisk: Bool = [.diskStall, .sharedDiskStall, .slowDisk].contains(kind)
        if problem.remedy == CauseEvidence.diskRemedy { return !isDisk }
        return problem.kind.rule == .slowPeers && kind != .slowNetwork
    }

    @Test(arguments: seeds) func aConsoleIsNotHealthyAfterTheSecondOccurrence(seed: Int) throws {
        let incident = PeriodicIncident(seed: seed)
        let bench: ObserverBench = bench(incident)
        // Pages are 5 s apart, and two of them in a row may show one event.
        let due: Int64 = max(incident.end(of: 2) + 6_000, incident.start + 16_000)
        while bench.cluster.model.milliseconds < incident.end(of: incident.count) + incident.period {
            bench.run(seconds: 1)
            let health: Health = bench.health
            let time: Int64 = bench.cluster.model.milliseconds
            let isFalselyHealthy: Bool = time >= due && health.status == .ok
            try #require(!isFalselyHealthy, "at \(time) in \(incident)")
            let wrong: [String] = health.problems.filter { isWrong($0, about: incident.kind) }.map(\.cause)
            try #require(wrong == [], "at \(time) in \(incident)")
        }
        bench.run(seconds: max(75, 2 * incident.period / 1_000 + 30))
        let left: [String] = bench.health.problems.filter(\.isRecurring).map(\.cause)
        #expect(left == [], "\(incident)")
    }

    @Test(arguments: seeds.filter { PeriodicIncident(seed: $0).kind.isCounted })
    func theExporterSeesWhatTheMetricsCount(seed: Int) throws {
        let incident = PeriodicIncident(seed: seed)
        let bench: ObserverBench = bench(incident, .onDemand())
        while bench.cluster.model.milliseconds < incident.end(of: incident.count) + incident.period {
            let isDue: Bool = bench.cluster.model.milliseconds >= max(incident.end(of: 2), incident.start + 45_000)
            let status: ClusterHealth.Status = bench.inspect(.verdict(withinMilliseconds: 4_000)).status
            if isDue { try #require(status != .ok, "at \(bench.cluster.model.milliseconds) in \(incident)") }
            bench.run(seconds: 14)
        }
    }

    @Test(arguments: PeriodicIncident.Kind.allCases, [2_500, 25_000] as [Int64])
    func oneOccurrenceLeavesNoWarning(kind: PeriodicIncident.Kind, length: Int64) {
        let incident = PeriodicIncident(kind: kind, start: 18_300, period: 60_000, length: length, count: 1)
        let bench: ObserverBench = bench(incident)
        run(bench, until: incident.end(of: 1) + 20_000)
        let causes: [String] = bench.health.problems.map(\.cause)
        #expect(causes == [])
    }

    @Test(arguments: [Observer.Polling.console, .recorder]) func stallsAreCounted(polling: Observer.Polling) {
        let bench: ObserverBench = bench(PeriodicIncident(kind: .diskStall), polling)
        run(bench, until: 105_000)
        let sentence: String = bench.health.worstCause
        #expect(sentence.hasPrefix("m0's disk stalled 4 times in "))
        #expect(sentence.hasSuffix(" s, for over 2 s."))
    }

    @Test(arguments: [(170, .warning), (86_400, .ok)] as [(Int64, ClusterHealth.Status)])
    func aLateCheckReadsTheHistograms(seconds: Int64, expected: ClusterHealth.Status) {
        let bench = ObserverBench(TroubleCase(), .console) { cluster in
            cluster.incident = PeriodicIncident(kind: .diskStall)
            cluster.now = cluster.now.later(by: .milliseconds(seconds * 1_000))
        }
        bench.run(seconds: 10)
        #expect(bench.health.status == expected)
        let summary: String? = bench.samples.last { $0.node == 1 }?.totals?.summary(of: "m0")
        #expect(summary?.hasPrefix("m0 has had 4 fsyncs of over 500 ms since its start") == true)
        bench.run(seconds: 190)
        #expect(bench.health.status == .ok)
    }

    @Test func twoRollingRestartsAreNotRecurringTrouble() {
        let bench = ObserverBench(TroubleCase(), .console)
        for member in [2, 1, 0, 2, 1, 0] {
            bench.run(seconds: 12)
            bench.cluster.trouble.faults = [TroubleCase.Fault(kind: "down", member: member)]
            bench.run(seconds: 4)
            bench.cluster.trouble.faults = []
            #expect(bench.health.problems.filter(\.isRecurring) == [])
        }
    }

    @Test func pausesOfTheObserverAreNotStalls() {
        let bench = ObserverBench(TroubleCase(), .console)
        for _ in 0..<4 {
            bench.run(seconds: 10)
            bench.send(.refresh)
            bench.cluster.now = bench.cluster.now.later(by: .seconds(12))
        }
        bench.run(seconds: 10)
        #expect(bench.health.sentence == "Healthy.")
    }
}
