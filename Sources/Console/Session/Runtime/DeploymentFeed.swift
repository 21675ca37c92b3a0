import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem

/// Reports the progress of `quarterdeck apply` to the Members view. Reads the file in which `apply` keeps it on this machine.
struct DeploymentFeed: Sendable {
    let client: EtcdClient
    let mailbox: Mailbox
    var folder = Paths.state()

    private static let period = Duration.milliseconds(500)
    /// A finished deployment stays on the screen for this long.
    private static let finishedMilliseconds: Int64 = 60_000
    /// A stopped deployment that is older than this was abandoned on purpose.
    private static let stoppedMilliseconds: Int64 = 24 * 3_600_000
    /// A thousand steps take about 100 KB.
    private static let limitBytes = 4 << 20

    func run() async {
        var cluster: ClusterFingerprint?
        var reported: DeploymentProgress?
        while !Task.isCancelled {
            if cluster == nil { cluster = try? await client.location() }
            let progress: DeploymentProgress? = cluster.flatMap(progress(of:))
            if progress != reported {
                reported = progress
                mailbox.post(.members(.deployment(progress)))
            }
            try? await Clock.sleep(for: DeploymentFeed.period)
        }
    }

    private func progress(of cluster: ClusterFingerprint) -> DeploymentProgress? {
        let path: String = folder + "/" + DeploymentProgress.file(of: cluster.cluster?.rawValue ?? 0)
        guard let found = DeploymentFeed.read(path, at: Clock.now()) else { return nil }
        return cluster.isSameCluster(as: found.cluster ?? cluster) ? found : nil
    }

    /// nil: there is no deployment to show.
    static func read(_ path: String, at now: Moment) -> DeploymentProgress? {
        guard let bytes = try? FileReader.bytes(at: path, limit: limitBytes),
            var progress = try? JSONDecoder().decode(DeploymentProgress.self, from: Data(bytes))
        else { return nil }
        // The process was killed and could not write its end.
        if progress.state == .running, kill(progress.process, 0) != 0, errno == ESRCH { progress.state = .interrupted }
        let age = now.since(progress.changedAt).milliseconds
        switch progress.state {
        case .running: return progress
        case .finished: return age < finishedMilliseconds ? progress : nil
        case .stopped, .interrupted: return age < stoppedMilliseconds ? progress : nil
        }
    }
}
