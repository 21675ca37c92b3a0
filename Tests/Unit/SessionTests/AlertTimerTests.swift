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

    @Test func nothingIsKnownInSlowMotionOrWithoutAResponse() {
        var member = MemberState(id: 1, name: "n1", endpoint: "h:1", role: .leader, health: .up)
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
        #expect(timer.alerts(at: Self.at(7)) == nil)
    }

    @Test func aCertificateIsJudgedByItsLife() {
        func severity(hoursLeft: Int64, ofDays life: Int64) -> Alert.Severity? {
            let last = Self.at(hoursLeft * 3_600)
            return CertificateDates(
                subject: "n1", notBefore: last.advanced(byMilliseconds: -life * Self.day), notAfter: last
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
        func ago(_ minutes: Int64) -> Moment { end.advanced(byMilliseconds: -minutes * 60_000) }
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
