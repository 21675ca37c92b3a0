import ArgumentParser
import CQuarterdeckProcesses
import QuarterdeckCommandKit
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckPlatform
import QuarterdeckSession
import QuarterdeckSystem

/// `clusters --alerts`: polls all named clusters at the same time, and prints a line for each. For cron.
struct FleetReport {
    let json: Bool

    /// A poll ends when each claim is decided, or after 20 s. A tunnel or a password command may take any time.
    private static let limitNanoseconds: Int64 = 40_000_000_000

    private struct Line: Encodable {
        var name: String
        var status: String
        var problem: String?
        var remedy: String?
        var since: String?
        var databaseBytes: Int64?
        var quotaBytes: Int64?
        /// The rules of all its problems.
        var alerts: [String]
        var claims: [Health.ClaimLine]
        var mayFail: [String]
    }

    func run() throws {
        let clusters = try poll()
        // The worst first.
        let judged = clusters.map { (cluster: $0, health: FleetReport.verdict(on: $0)) }.sorted {
            ($1.health.rank, $0.cluster.name) < ($0.health.rank, $1.cluster.name)
        }
        if json {
            try Say.json(judged.map(FleetReport.line))
        } else {
            let zone = Clock.timeZone
            let rows = judged.map { cluster, health in
                let since = cluster.troubleSince.map { String(Format.dayAndClock($0, zone: zone).dropLast(3)) }
                return [cluster.name, health.status.rawValue, cluster.sight?.databaseText ?? "-", since ?? "-", Format.oneLine(health.text)]
            }
            Say.table([["NAME", "VERDICT", "DATABASE", "SEEN SINCE", "WORST PROBLEM"]] + rows)
        }
        switch judged.first?.health.status {
        case .ok: return
        case .warning: throw ExitCode(1)
        case .critical: throw ExitCode(2)
        case .unknown, nil: throw ExitCode(AlertsReport.unknownStatus)
        }
    }

    /// The verdict of the page of all clusters, with the stricter "ok" of `attach --alerts`.
    private static func verdict(on cluster: NamedCluster) -> ClusterHealth {
        guard let verdict = cluster.health else {
            let text = "The check did not end within \(limitNanoseconds / 1_000_000_000) s."
            let remedy = "Run quarterdeck attach @\(cluster.name) to see what it waits for."
            return ClusterHealth(status: .unknown, text: "\(text) \(remedy)", identity: "timeout")
        }
        guard verdict.status == .ok, let sight = cluster.sight, let health = sight.health else { return verdict }
        let unknowns = OneTimeCheck.unknowns(in: health, silentEndpoints: sight.silentEndpoints)
        guard !unknowns.isEmpty else { return verdict }
        let text = "Not known: \(unknowns.joined(separator: "; "))."
        return ClusterHealth(status: .unknown, text: text, identity: "undecided")
    }

    private static func line(_ cluster: NamedCluster, _ health: ClusterHealth) -> Line {
        let known = cluster.silence == nil ? cluster.sight?.health : nil
        return Line(
            name: cluster.name, status: health.status.rawValue, problem: health.status == .ok ? nil : health.text,
            remedy: cluster.sight?.worst?.remedy, since: cluster.troubleSince.map(Format.iso),
            databaseBytes: cluster.sight?.databaseBytes, quotaBytes: cluster.sight?.quotaBytes,
            alerts: known?.problems.filter { $0.severity > .note }.compactMap(\.kind.rule?.rawValue) ?? [],
            claims: known?.claimLines ?? [], mayFail: known?.mayFail ?? [])
    }

    /// Returns when each cluster has its `health`, or at the limit.
    private func poll() throws -> [NamedCluster] {
        let signals = SignalInbox.install()
        let monitor = NamedClusterMonitor(lookMilliseconds: OneTimeCheck.limit.milliseconds)
        let end = Clock.monotonicNanoseconds() + FleetReport.limitNanoseconds
        var clusters: [NamedCluster]?
        monitor.watch(true)
        while case let left = end - Clock.monotonicNanoseconds(), left > 0, clusters?.allSatisfy({ $0.health != nil }) != true {
            _ = qd_wait([monitor.mailbox.descriptor, signals.descriptor], 2, left)
            if let signal = signals.take().first(where: \.asksToEnd) { throw ExitCode(signal.status) }
            for case .clusters(let news) in monitor.mailbox.take() {
                switch news {
                case .list(let list): clusters = list
                case .unreadable(let reason): throw CommandFailure(description: reason, status: AlertsReport.unknownStatus)
                }
            }
        }
        // A job that checks nothing must not report that all is well.
        guard let clusters, !clusters.isEmpty else {
            throw CommandFailure(description: "no cluster has a name yet: quarterdeck clusters add NAME HOST:2379", status: AlertsReport.unknownStatus)
        }
        return clusters
    }
}
