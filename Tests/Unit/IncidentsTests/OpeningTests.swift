import Base
import QuarterdeckIncidents
import QuarterdeckModel
import QuarterdeckMonitoring
import Testing

/// A report and its row begin with the console's worst problem. Each incident begins at 03:12.
@Suite struct OpeningTests {
    private static let remedy = "Give n1 a faster disk."

    private static func degrade(_ night: inout Night, _ rule: Alert.Rule, seconds: Int) {
        for step in 0..<seconds / 5 {
            let reason = "Writes take \(230 + step) ms."
            let alert = Alert(rule, .warning, subject: "n1", since: night.now, reason: reason, remedy: remedy)
            night.cluster.metricAlerts = [alert]
            night.pass(5)
        }
        night.cluster.metricAlerts = []
    }

    @Test(arguments: [Alert.Rule.slowFsync, .slowCommit, .slowPeers, .slowCalls, .slowMember, .refusedCalls])
    func aDegradationIsOneIncidentAcrossFiles(rule: Alert.Rule) {
        let night = Night.with { night in
            Self.degrade(&night, rule, seconds: 120)
            night.nextFile()
            Self.degrade(&night, rule, seconds: 120)
        }
        #expect(night.history.rows.map(\.title) == ["Writes take 232 ms"])
        let report = night.report(at: 900)
        #expect(report.summary == "Writes take 232 ms. \(Self.remedy) Seen: 03:12:05 to 03:16:05.")
        #expect(report["What to do"] == Self.remedy)
    }

    @Test func theConsolesSlowDiskReplacesGuesses() {
        let night = Night.with { night in
            night.delay(1, 2, 3, for: 10)
            Self.degrade(&night, .slowFsync, seconds: 60)
        }
        #expect(night.history.rows.count == 1)
        #expect(night.cause(at: 720) == "slow-disk n1")
        #expect(!night.report(at: 720)["Ruled out"].contains("disk"))
    }

    @Test func aPauseOfTheRecorderIsNotASlowdown() {
        let night = Night.with { night in
            let gap = RecorderGap(.paused, from: Night.time(710), until: night.now)
            night.add(.measured(Measurements(gaps: [gap])))
            Self.degrade(&night, .slowMember, seconds: 5)
        }
        #expect(night.history.rows.isEmpty)
    }

    @Test func standingWarningsDoNotNameAnIncident() {
        let night = Night.with { night in
            for index in 0..<3 { night.cluster.members[index].version = "3.5.1" }
            night.elect()
            Self.degrade(&night, .fragmentedDatabase, seconds: 60)
        }
        #expect(night.history.rows.map(\.title) == ["n2 replaced n1 as the leader, in term 3"])
    }

    @Test(arguments: [true, false]) func anElectionDoesNotHideTheDeadLeader(isInSummary: Bool) {
        let night = Night.with { night in
            night.cluster.members[0].presence = .down(since: night.now, reason: "connection refused")
            var leaderless = night.cluster
            leaderless.members[0].role = .unknown
            for index in 0..<3 { leaderless.members[index].hearsLeader = false }
            night.add(.cluster(leaderless))
            night.elect()
            night.add(.cluster(night.cluster))
        }
        var summary = RecordingSummary(of: night.events, start: Night.start)
        if !isInSummary { summary.problems = nil }
        let header = RecordingHeader(program: "test", start: Night.start, cluster: night.cluster, logs: [])
        let history = RecordedHistory(header: header, summaries: [summary]) { _ in night.events }
        let problem = night.cluster.problems(at: night.now)[0]
        let report = history.report(.moment(Night.time(720)), zone: 0)
        #expect(history.rows.map(\.title) == [String(problem.cause.dropLast())])
        #expect(report.summary.hasPrefix("\(problem.cause) \(problem.remedy)"))
    }

    @Test func aLeaderThatReturnsAtOnceStillNamesItsIncident() {
        let night = Night.with { night in
            var leaderless = night.cluster
            leaderless.members[0].presence = .down(since: night.now, reason: "connection refused")
            leaderless.members[0].role = .unknown
            for index in 0..<3 { leaderless.members[index].hearsLeader = false }
            night.add(.cluster(leaderless))
            night.elect()
            night.advance(milliseconds: 1_200)
            night.cluster.members[0].startedAt = night.now
            night.add(.cluster(night.cluster))
            // Without the restart, its counters would show that it ran all the time.
            night.pass(5) { if $0.node == 1 { $0.activity?[.isRestarted] = 1 } }
        }
        #expect(night.history.rows.map { $0.title.prefix(16) } == ["n1 has been down"])
    }

    @Test(arguments: [true, false]) func onlyAnExpiredCertificateNamesAnIncident(hasExpired: Bool) {
        let night = Night.with { night in
            let dates = CertificateDates(
                subject: "n2's certificate", notBefore: Night.time(-9_000_000),
                notAfter: Night.time(hasExpired ? 720 : 9_000))
            night.cluster.checks = ClusterChecks(certificates: [dates])
            night.restart(1, after: 20)
        }
        let expected =
            hasExpired ? "n2's certificate has expired. Renew it" : "n2 did not run (connection refused) (03:12"
        #expect(night.report(at: 720).summary.hasPrefix(expected))
    }

    @Test func aMemberThatIsBackGetsNoAdviceForAnAbsentOne() {
        let page = Night.with { $0.restart(1, after: 20) }.report(at: 720).markdown
        #expect(!page.contains("has not answered") && !page.contains("remove n2") && !page.contains("Start n2"))
    }
}
