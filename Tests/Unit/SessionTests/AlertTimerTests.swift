import Base
import Foundation
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring

/// When a problem becomes an alert.
@Suite struct AlertTimerTests {
    private static let end = at(0)
    private static let day: Int64 = 86_400_000
    private static func at(_ seconds: Int64) -> Moment { Moment(milliseconds: 1_763_923_327_000 + seconds * 1_000) }

    @Test(
        arguments: [
            (.noLeader, 60, false), (.noLeader, 2, true), (.cutOff(3), 60, false), (.noQuorum, 180, false),
            (.down(1), 1_200, false), (.down(1), 0, true), (.noSpace, 0, false), (.alert(.slowFsync, "n1"), 60, false),
        ] as [(Problem.Kind, Int64, Bool)])
    func aProblemMustLast(kind: Problem.Kind, seconds: Int64, isOnce: Bool) {
        func rules(_ severity: Problem.Severity, after seconds: Int64) -> [Alert.Rule?] {
            let problem = Problem(kind, severity, since: Self.end, cause: "A cause.", remedy: "A fix.")
            return AlertTimer.alerts(of: [problem], at: Self.at(seconds), isOnce: isOnce).map(\.rule)
        }
        #expect(rules(.warning, after: seconds) == [kind.rule])
        #expect(rules(.warning, after: seconds - 1).isEmpty && rules(.note, after: seconds).isEmpty)
    }

    @Test func slowMotionSuspendsAlertsAndSilenceIsOne() {
        var member = MemberState(id: 1, name: "n1", endpoint: "h:1", role: .leader, presence: .answers)
        (member.dbSizeBytes, member.quotaBytes) = (960, 1_000)
        var cluster = ClusterState(name: "c", kind: .attached, connection: .connected, members: [member])
        var timer = AlertTimer()
        timer.receive(.cluster(cluster), at: Self.at(0))
        #expect(timer.alerts(at: Self.at(1))?.map(\.since) == [Self.at(0)])
        timer.receive(.time(ClusterTime(mode: .held)), at: Self.at(2))
        #expect(timer.alerts(at: Self.at(3)) == nil)
        timer.receive(.time(ClusterTime(mode: .normal)), at: Self.at(4))
        #expect(timer.alerts(at: Self.at(5))?.map(\.since) == [Self.at(5)])
        cluster.connection = .lost(since: Self.at(6), reason: "refused")
        timer.receive(.cluster(cluster), at: Self.at(6))
        #expect(timer.alerts(at: Self.at(7), isOnce: true) == nil)
        #expect(timer.alerts(at: Self.at(35))?.map(\.rule) == [.databaseNearQuota])
        #expect(timer.alerts(at: Self.at(36))?.map(\.rule) == [.databaseNearQuota, .noAnswer])
    }

    private static func problem(_ kind: Problem.Kind, subject: String? = nil) -> Problem {
        Problem(kind, .critical, subject: subject, cause: "A cause.", remedy: "A fix.")
    }

    private static let kinds: [Problem.Kind] = [
        .unanswered, .loginRefused, .noQuorum, .noLeader, .noSpace, .down(1), .down(2), .cutOff(1), .unseen, .behind(2),
        .versions, .clocks, .notStarted(4), .check(.commits, [1]), .check(.reads, [2]), .check(.links, [1, 2]),
        .alert(.slowFsync, "n1"), .alert(.slowPeers, "n2"), .alert(.slowCalls, nil), .alert(.recurring, nil),
    ]

    /// For each delay: if every moment of it has a problem with at most this delay, an alert is active in that time.
    @Test func troubleThatLastsAlwaysFiresAnAlert() throws {
        for seed in UInt64(1)...100 {
            var random = SeededGenerator(seed: seed)
            let kinds = Array(Self.kinds.shuffled(using: &random).prefix(Int.random(in: 1...5, using: &random)))
            var timer = AlertTimer()
            var present: [Problem.Kind] = []
            var silentSince: [Int64: Int64] = [:]
            var troubledAt: Int64 = 0
            for second in stride(from: Int64(0), to: 2_000, by: 5) {
                if Int.random(in: 0..<3, using: &random) == 0 {
                    let isHealthy: Bool = Int.random(in: 0..<60, using: &random) == 0
                    present = Array(kinds.shuffled(using: &random).prefix(isHealthy ? 0 : 1 + Int(seed % 2)))
                    if present.contains(.unanswered) { present = [.unanswered] }
                }
                let alerts: [Alert] = timer.advance(with: present.map { Self.problem($0) }, at: Self.at(second))
                for delay in [30, 60, 180, 1_200] as [Int64] {
                    let isTroubled: Bool = present.contains { $0.alertDelay <= .seconds(delay) }
                    let since: Int64? = isTroubled && alerts.isEmpty ? silentSince[delay] ?? second : nil
                    silentSince[delay] = since
                    if let since { try #require(second - since < delay, "seed \(seed) at \(second) s: \(present)") }
                }
                if !present.isEmpty { troubledAt = second }
                if second - troubledAt >= 15 { try #require(alerts.isEmpty, "seed \(seed) at \(second) s") }
            }
        }
    }

    @Test(
        arguments: [
            ([.alert(.slowFsync, "n1"), .alert(.slowPeers, "n2")], .slowCalls),
            ([.noLeader, .noQuorum, .check(.commits, [1])], .writesFail), ([.cutOff(1), .behind(1)], .unhealthy),
            ([.loginRefused], .unhealthy), ([.alert(.slowFsync, "n1")], .slowFsync), ([.noLeader], .noLeader),
        ] as [([Problem.Kind], Alert.Rule)])
    func changingCausesAreOneAlertBesideAStandingOne(causes: [Problem.Kind], rule: Alert.Rule) {
        var timer = AlertTimer()
        for step in 0..<30 {
            let problems: [Problem] = [Self.problem(.badRelease), Self.problem(causes[step % causes.count])]
            let rules: [Alert.Rule] = timer.advance(with: problems, at: Self.at(Int64(10 * step))).map(\.rule)
            #expect(rules == (step < 6 ? [.badRelease] : [.badRelease, rule]))
        }
    }

    @Test func aCauseThatIsFoundAfterSecondsIsTheOnlyAlert() {
        var timer = AlertTimer()
        let disk: Problem = Self.problem(.alert(.slowFsync, "n1"))
        _ = timer.advance(with: [Self.problem(.alert(.slowCalls, nil))], at: Self.at(0))
        _ = timer.advance(with: [disk], at: Self.at(4))
        #expect(timer.advance(with: [disk], at: Self.at(60)).map(\.rule) == [.slowFsync])
    }

    @Test func anElectionDuringAnUpgradeIsNoAlert() {
        var timer = AlertTimer()
        _ = timer.advance(with: [Self.problem(.versions)], at: Self.at(0))
        let alerts: [Alert] = timer.advance(with: [Self.problem(.noLeader), Self.problem(.versions)], at: Self.at(600))
        #expect(alerts.isEmpty)
    }

    @Test func anUpgradedMemberDoesNotRestartTheAlertOfItsRelease() throws {
        var cluster = ClusterState(name: "c", kind: .attached, connection: .connected)
        for id in [1, 2] as [MemberID] {
            var member = MemberState(id: id, name: "n\(id.rawValue)", endpoint: "h", presence: .answers)
            member.version = "3.5.1"
            cluster.members.append(member)
        }
        var timer = AlertTimer()
        timer.receive(.cluster(cluster), at: Self.at(0))
        let before: [Alert] = timer.alerts(at: Self.at(0)) ?? []
        cluster.members[0].version = "3.5.21"
        timer.receive(.cluster(cluster), at: Self.at(1))
        let after: [Alert] = timer.alerts(at: Self.at(1)) ?? []
        #expect(after.map(\.rule) == [.badRelease])
        #expect(after.map(\.subject) == before.map(\.subject))
    }

    @Test func adviceFitsTheCertificate() {
        let reason: String = "h:1: TLS handshake failed: the server's certificate has run out"
        let cluster = ClusterState(name: "c", kind: .attached, connection: .lost(since: Self.end, reason: reason))
        #expect(cluster.problems(at: Self.end).first?.remedy.hasPrefix("Renew the expired certificates") == true)
        for (subject, advice) in [
            ("the CA certificate ca.crt", "Renew the CA"), ("n1's certificate", "that issued it"),
        ] {
            let dates = CertificateDates(subject: subject, notBefore: Self.at(-9), notAfter: Self.at(-1))
            #expect(dates.alert(at: Self.end)?.remedy.contains(advice) == true)
        }
    }

    @Test func aCertificateIsJudgedByItsLife() {
        func severity(hoursLeft: Int64, ofDays life: Int64) -> Alert.Severity? {
            let last = Self.at(hoursLeft * 3_600)
            return CertificateDates(
                subject: "n1", notBefore: last.earlier(by: .milliseconds(life * Self.day)), notAfter: last
            )
            .alert(at: Self.end)?.severity
        }
        #expect(severity(hoursLeft: 21 * 24, ofDays: 365) == .warning && severity(hoursLeft: 12, ofDays: 1) == nil)
        #expect(severity(hoursLeft: 48, ofDays: 365) == .critical && severity(hoursLeft: -24, ofDays: 365) == .critical)
    }

    /// One that runs, with a full backup every hour.
    private static func backup(
        _ proof: BackupState.Proof, minutesAgo: Int64 = 5, heardMinutesAgo: Int64 = 0, failingForMinutes: Int64? = nil
    ) -> BackupState {
        func ago(_ minutes: Int64) -> Moment { end.earlier(by: .milliseconds(minutes * 60_000)) }
        var state = BackupState(target: "/backups", heardAt: ago(heardMinutesAgo), isRunning: true)
        state.full = BackupState.Full(
            at: ago(minutesAgo), revision: 7, bytes: 100, proof: proof,
            reason: proof == .proven ? nil : "the hashes differ")
        state.failure = failingForMinutes.map { BackupState.Failure(since: ago($0), reason: "no route to host") }
        state.fullEveryMilliseconds = 3_600_000
        return state
    }

    @Test func aBackupMustBeRecentAndRestorable() {
        let cases: [(BackupState, Alert.Severity?)] = [
            (Self.backup(.proven), nil), (Self.backup(.notCompared), nil), (Self.backup(.failed), .critical),
            (Self.backup(.proven, minutesAgo: 90), .warning), (Self.backup(.proven, heardMinutesAgo: 6), .critical),
            (Self.backup(.proven, failingForMinutes: 6), .warning), (Self.backup(.proven, failingForMinutes: 4), nil),
        ]
        for (backup, severity) in cases { #expect(backup.alert(at: Self.end)?.severity == severity, "\(backup)") }
    }

    @Test func alertsAreRecorded() throws {
        let alert = Alert(.slowFsync, .critical, subject: "n1", since: Self.at(0), reason: "a.", remedy: "b.")
        let line = try JSONEncoder().encode(
            RecordedEvent(at: Self.at(1), event: .alerts(AlertNews(active: [alert], began: [alert], rings: true))))
        guard case .alerts(let news) = try JSONDecoder().decode(RecordedEvent.self, from: line).event else {
            Issue.record("no alerts")
            return
        }
        #expect(news == AlertNews(active: [alert]))
    }
}
