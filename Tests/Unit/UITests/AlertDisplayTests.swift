import Testing
@testable import QuarterdeckFailoverScreens
@testable import QuarterdeckModel
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// Alerts, backups and metrics on the screen.
@Suite struct AlertDisplayTests {
    /// Bounds of etcd's own buckets.
    private static func writes(_ count: Int, microseconds: Int) -> LatencyHistogram {
        var histogram = LatencyHistogram(boundsMicroseconds: (0..<14).map { 1_000 << $0 })
        for _ in 0..<count { histogram.record(microseconds: microseconds) }
        return histogram
    }

    /// A recording of an earlier version has slow disks only among its alerts.
    @Test func theOverviewShowsThem() {
        var session = Session(Size(columns: 200, rows: 60), kind: .attached)
        session.tell(.cluster(session.model.cluster))
        let alert = Alert(
            .slowFsync, .critical, subject: "n1", since: session.model.now, reason: "n1's disk is slow.",
            remedy: "Give it another one.")
        session.tell(.alerts(AlertNews(active: [alert], began: [alert])))
        #expect(session.screen.contains("✕ Has a quorum: n1, n2 and n3. n1's disk is slow. Give it another one."))
        session.tell(.alerts(AlertNews(active: [], ended: [alert])))
        #expect(!session.screen.contains("n1's disk is slow"))
    }

    @Test func theOverviewHasTheLastBackup() {
        var session = Session(Size(columns: 120, rows: 36), kind: .attached)
        var cluster = session.model.cluster
        let now = session.model.now
        cluster.backup = BackupState(target: "/backups", heardAt: now, isRunning: true)
        cluster.backup?.full = BackupState.Full(
            at: now.earlier(by: .minutes(10)), revision: 7, bytes: 100, proof: .proven)
        cluster.backup?.changes = BackupState.Reach(revision: 9, at: now.earlier(by: .seconds(12)))
        session.tell(.cluster(cluster))
        #expect(session.screen.contains("backup 12 s ago, proven"))
    }

    /// What was read before the Latency screen was opened is there when it is.
    @Test func metricsHaveAPast() {
        var session = Session(Size(columns: 120, rows: 36), kind: .attached)
        session.tell(.cluster(session.model.cluster))
        for _ in 0..<24 {
            let samples = session.model.cluster.members.map {
                MetricsSample(
                    node: $0.id, at: session.model.now, spanMilliseconds: 5_000,
                    walFsync: Self.writes(20, microseconds: 3_000))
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
