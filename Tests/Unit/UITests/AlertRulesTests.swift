import Testing
@testable import QuarterdeckFailoverScreens
@testable import QuarterdeckModel
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// The conditions as a table: what the rows of the last minutes were like, and what follows.
@Suite struct AlertRulesTests {
    struct Case: Sendable, CustomTestStringConvertible {
        var name: String
        /// Rows, ten seconds apart.
        var rows = 130
        var isWhole = false
        /// Changes a row of a healthy cluster of three. `ago`: how many rows before the last one.
        var change: @Sendable (_ row: inout AlertSample, _ ago: Int) -> Void
        /// `rule subject severity`.
        var expected: [String]
        var testDescription: String { name }
    }

    /// Bounds of etcd's own buckets.
    private static func writes(_ count: Int, microseconds: Int) -> LatencyHistogram {
        var histogram = LatencyHistogram(boundsMicroseconds: (0..<14).map { 1_000 << $0 })
        for _ in 0..<count { histogram.record(microseconds: microseconds) }
        return histogram
    }

    private static let end = Moment(milliseconds: 1_763_923_327_000)
    private static let day: Int64 = 86_400_000

    /// - Parameter since: rows ago.
    private static func problem(_ kind: Problem.Kind, _ severity: Problem.Severity, _ subject: String? = nil, since: Int64) -> Problem {
        Problem(kind, severity, subject: subject, since: end.advanced(byMilliseconds: -since * 10_000), cause: "A cause.", remedy: "A fix.")
    }

    private static func certificate(_ left: Int64, of life: Int64) -> CertificateDates {
        CertificateDates(subject: "n1's certificate", notBefore: end.advanced(byMilliseconds: left - life), notAfter: end.advanced(byMilliseconds: left))
    }

    static let cases: [Case] = [
        Case(name: "all is well", change: { _, _ in }, expected: []),
        Case(
            name: "no leader for a minute", change: { row, ago in if ago <= 6 { row.problems = [problem(.noLeader, .critical, since: 6)] } }, expected: ["etcdNoLeader - critical"]),
        Case(name: "an election", change: { row, ago in if ago <= 1 { row.problems = [problem(.noLeader, .critical, since: 1)] } }, expected: []),
        Case(
            name: "no leader, seen by one who goes", rows: 2, isWhole: true, change: { row, _ in row.problems = [problem(.noLeader, .critical, since: 1)] },
            expected: ["etcdNoLeader - critical"]),
        Case(name: "an election, seen by one who goes", rows: 2, isWhole: true, change: { row, _ in row.problems = [problem(.noLeader, .critical, since: 0)] }, expected: []),
        Case(
            name: "one is cut off", change: { row, ago in if ago <= 6 { row.problems = [problem(.cutOff(3), .critical, "n3", since: 6)] } }, expected: ["etcdNoLeader n3 critical"]),
        Case(
            name: "two of three down", change: { row, ago in if ago <= 18 { row.problems = [problem(.noQuorum, .critical, since: 18)] } },
            expected: ["etcdInsufficientMembers - critical"]),
        Case(name: "one down for five minutes", change: { row, ago in if ago <= 30 { row.problems = [problem(.down(1), .warning, "n1", since: 30)] } }, expected: []),
        Case(
            name: "one down for twenty minutes", change: { row, ago in if ago <= 120 { row.problems = [problem(.down(1), .warning, "n1", since: 120)] } },
            expected: ["etcdMembersDown n1 warning"]),
        Case(name: "a note", change: { row, _ in row.problems = [problem(.unreachable(1), .note, "n1", since: 120)] }, expected: []),
        Case(
            name: "four elections in a quarter of an hour", change: { row, ago in if [10, 20, 30, 85].contains(ago) { row.elections = 1 } },
            expected: ["etcdHighNumberOfLeaderChanges - warning"]),
        Case(
            name: "the same, as a member counts", change: { row, ago in if ago == 40 { row.members[1].leaderChanges = 4 } }, expected: ["etcdHighNumberOfLeaderChanges - warning"]),
        Case(
            name: "seen and counted is not twice as many", change: { row, ago in if [10, 20].contains(ago) { (row.elections, row.members[0].leaderChanges) = (1, 1) } },
            expected: []),
        Case(name: "four elections, the first too long ago", change: { row, ago in if [10, 20, 30, 95].contains(ago) { row.elections = 1 } }, expected: []),
        Case(name: "a slow disk", change: { row, _ in row.members[0].fsync = writes(5, microseconds: 400_000) }, expected: ["etcdHighFsyncDurations n1 warning"]),
        Case(name: "a very slow disk", change: { row, _ in row.members[0].fsync = writes(5, microseconds: 3_000_000) }, expected: ["etcdHighFsyncDurations n1 critical"]),
        Case(
            name: "a very slow disk, seen by one who goes", rows: 1, isWhole: true, change: { row, _ in row.members[0].fsync = writes(6, microseconds: 700_000) },
            expected: ["etcdHighFsyncDurations n1 critical"]),
        Case(
            name: "round trips while links come back", rows: 1, isWhole: true, change: { row, _ in row.members[0].roundTrip = writes(6, microseconds: 700_000) },
            expected: []),
        Case(name: "a disk that was slow and is well again", change: { row, ago in row.members[0].fsync = writes(50, microseconds: ago > 8 ? 3_000_000 : 2_000) }, expected: []),
        Case(
            name: "a disk that was slow before anybody looked back", change: { row, ago in row.members[0].fsync = writes(50, microseconds: ago > 40 ? 3_000_000 : 2_000) },
            expected: []),
        Case(name: "a single slow write", change: { row, ago in if ago == 0 { row.members[0].fsync = writes(1, microseconds: 3_000_000) } }, expected: []),
        Case(name: "slow in the first half minute", rows: 3, change: { row, _ in row.members[0].fsync = writes(50, microseconds: 3_000_000) }, expected: []),
        Case(
            name: "400 ms in a bucket up to 512 ms is not above 500 ms",
            change: { row, _ in
                row.members[0].fsync = writes(2, microseconds: 400_000); row.members[0].fsync?.add(writes(98, microseconds: 200_000))
            }, expected: []),
        Case(
            name: "slow commits and peers",
            change: { row, _ in (row.members[1].commit, row.members[1].roundTrip) = (writes(9, microseconds: 400_000), writes(9, microseconds: 200_000)) },
            expected: ["etcdHighCommitDurations n2 warning", "etcdMemberCommunicationSlow n2 warning"]),
        Case(name: "six failed proposals a second", change: { row, _ in row.members[2].failedProposals = 60 }, expected: ["etcdHighNumberOfFailedProposals n3 warning"]),
        Case(name: "four failed proposals a second", change: { row, _ in row.members[2].failedProposals = 40 }, expected: []),
        Case(
            name: "a quota that is used up within four hours",
            change: { row, ago in (row.members[0].databaseBytes, row.members[0].quotaBytes) = (Int64(1_000 - ago), 2_000) }, expected: ["etcdExcessiveDatabaseGrowth n1 warning"]),
        Case(name: "a quota that lasts for days", change: { row, ago in (row.members[0].databaseBytes, row.members[0].quotaBytes) = (Int64(1_000 - ago), 200_000) }, expected: []),
        Case(
            name: "holes that the quota does not count",
            change: { row, _ in (row.members[0].fileBytes, row.members[0].usedBytes) = (900 << 20, 200 << 20) },
            expected: ["etcdDatabaseHighFragmentationRatio n1 warning"]),
        Case(name: "a quota that nobody told", change: { row, _ in row.members[0].databaseBytes = 1 << 40 }, expected: []),
        Case(
            name: "mostly holes", change: { row, _ in (row.members[0].databaseBytes, row.members[0].usedBytes) = (900 << 20, 200 << 20) },
            expected: ["etcdDatabaseHighFragmentationRatio n1 warning"]),
        Case(name: "NOSPACE", change: { row, _ in row.problems = [problem(.noSpace, .critical, "n2", since: 0)] }, expected: ["etcdAlarm n2 critical"]),
        Case(
            name: "a year's certificate, three weeks left", change: { row, _ in row.certificates = [certificate(21 * day, of: 365 * day)] },
            expected: ["etcdCertificateExpiration n1's certificate warning"]),
        Case(
            name: "a year's certificate, two days left", change: { row, _ in row.certificates = [certificate(2 * day, of: 365 * day)] },
            expected: ["etcdCertificateExpiration n1's certificate critical"]),
        Case(
            name: "an expired certificate", change: { row, _ in row.certificates = [certificate(-day, of: 365 * day)] },
            expected: ["etcdCertificateExpiration n1's certificate critical"]),
        Case(name: "a day's certificate, half over", change: { row, _ in row.certificates = [certificate(day / 2, of: day)] }, expected: []),
        Case(name: "a proven backup", change: { row, _ in row.backup = backup(.proven) }, expected: []),
        Case(name: "a backup without a hash to compare with", change: { row, _ in row.backup = backup(.notCompared) }, expected: []),
        Case(name: "a backup that cannot be restored", change: { row, _ in row.backup = backup(.failed) }, expected: ["quarterdeckBackup - critical"]),
        Case(name: "a full backup that is overdue", change: { row, _ in row.backup = backup(.proven, minutesAgo: 90) }, expected: ["quarterdeckBackup - warning"]),
        Case(name: "a backup that is heard of no more", change: { row, _ in row.backup = backup(.proven, heardMinutesAgo: 6) }, expected: ["quarterdeckBackup - critical"]),
        Case(name: "a target that is away", change: { row, _ in row.backup = backup(.proven, failingForMinutes: 6) }, expected: ["quarterdeckBackup - warning"]),
        Case(name: "a target that was away for a moment", change: { row, _ in row.backup = backup(.proven, failingForMinutes: 4) }, expected: []),
        Case(
            name: "the most urgent first",
            change: { row, _ in
                row.members[0].fsync = writes(5, microseconds: 400_000)
                row.problems = [problem(.corrupt, .critical, "n2", since: 0)]
            }, expected: ["etcdAlarm n2 critical", "etcdHighFsyncDurations n1 warning"]),
    ]

    /// One that runs, with a full backup every hour.
    private static func backup(_ proof: BackupState.Proof, minutesAgo: Int64 = 5, heardMinutesAgo: Int64 = 0, failingForMinutes: Int64? = nil) -> BackupState {
        func ago(_ minutes: Int64) -> Moment { end.advanced(byMilliseconds: -minutes * 60_000) }
        var state = BackupState(target: "/backups", heardAt: ago(heardMinutesAgo), isRunning: true)
        state.full = BackupState.Full(at: ago(minutesAgo), revision: 7, bytes: 100, proof: proof, reason: proof == .proven ? nil : "the hashes differ")
        state.failure = failingForMinutes.map { BackupState.Failure(since: ago($0), reason: "no route to host") }
        state.fullEveryMilliseconds = 3_600_000
        return state
    }

    private static func alerts(_ item: Case) -> [Alert] {
        let window = (0..<item.rows).reversed().map { ago -> AlertSample in
            var row = AlertSample(at: end.advanced(byMilliseconds: Int64(ago) * -10_000), spanMilliseconds: 10_000, members: (1...3).map { AlertSample.Member(name: "n\($0)") })
            item.change(&row, ago)
            return row
        }
        return AlertRules.alerts(in: window, isWhole: item.isWhole)
    }

    @Test(arguments: cases) func aRuleHoldsExactlyWhenItsConditionDoes(item: Case) {
        let found = Self.alerts(item)
        #expect(found.map { "\($0.rule.rawValue) \($0.subject ?? "-") \($0.severity.rawValue)" } == item.expected)
        for alert in found { #expect(alert.reason.hasSuffix(".") && alert.remedy.hasSuffix(".") && !alert.reason.contains("  ")) }
    }

    @Test func nothingIsKnownOfNothing() { #expect(AlertRules.alerts(in: []).isEmpty && AlertRules.alerts(in: [], isWhole: true).isEmpty) }

    /// The Overview has them where it says what is wrong, and drops them when they end.
    @Test func theOverviewShowsThem() {
        var session = Session(Size(columns: 200, rows: 60), kind: .attached)
        session.tell(.cluster(session.model.cluster))
        let alert = Alert(.slowFsync, .critical, subject: "n1", since: session.model.now, reason: "n1's disk is slow.", remedy: "Give it another one.")
        session.tell(.alerts(AlertNews(active: [alert], began: [alert])))
        #expect(session.screen.contains("✕ n1's disk is slow. Give it another one."))
        session.tell(.alerts(AlertNews(active: [], ended: [alert])))
        #expect(!session.screen.contains("n1's disk is slow"))
    }

    @Test func theOverviewHasTheLastBackup() {
        var session = Session(Size(columns: 120, rows: 36), kind: .attached)
        var cluster = session.model.cluster
        let now = session.model.now
        cluster.backup = BackupState(target: "/backups", heardAt: now, isRunning: true)
        cluster.backup?.full = BackupState.Full(at: now.advanced(byMilliseconds: -600_000), revision: 7, bytes: 100, proof: .proven)
        cluster.backup?.changes = BackupState.Reach(revision: 9, at: now.advanced(byMilliseconds: -12_000))
        session.tell(.cluster(cluster))
        #expect(session.screen.contains("backup 12 s ago, proven"))
    }

    /// What was read before the Latency screen was opened is there when it is.
    @Test func metricsHaveAPast() {
        var session = Session(Size(columns: 120, rows: 36), kind: .attached)
        session.tell(.cluster(session.model.cluster))
        for _ in 0..<24 {
            let samples = session.model.cluster.members.map {
                MetricsSample(node: $0.id, at: session.model.now, spanMilliseconds: 5_000, walFsync: Self.writes(20, microseconds: 3_000))
            }
            session.tell(.metrics(samples))
            session.wait(5_000)
        }
        session.press(KeyPress("5"), KeyPress(">"))
        #expect(session.screen.contains("WAL fsync") && !session.screen.contains("waiting for figures"))
        let screen = session.model.latencyScreen
        let shown = screen.latency.sum(screen.state.diagnosis?.keys ?? [], screen.axis.seconds)
        #expect(shown?.histogram.total ?? 0 >= 300)
    }
}
