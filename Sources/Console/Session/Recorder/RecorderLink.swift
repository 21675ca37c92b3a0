import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import Synchronization

/// The places of recorders' directories on this machine.
package enum RecordingPlaces {
    /// That of the package's service.
    private static let service = "/var/lib/quarterdeck-record"
    private static var own: String { Paths.state() + "/recordings" }

    /// The directory of a recorder that was not given one.
    package static func standard(for cluster: String) -> String {
        own + "/" + String(cluster.map { $0.isLetter || $0.isNumber || "-_.".contains($0) ? $0 : "_" }.drop { $0 == "." })
    }

    /// Lets this user's consoles find a directory that lies elsewhere. Without the link they only need `--recording`.
    package static func register(_ folder: String, for cluster: String) {
        let link = standard(for: cluster) + ".link"
        guard folder != standard(for: cluster), folder != service, (try? Paths.makePrivateDirectory(own)) != nil else { return }
        unlink(link)
        _ = symlink(folder, link)
    }

    /// The newest recording of a cluster. nil: there is none that this user may read.
    package static func find(_ cluster: ClusterState) -> RecordingFolder? {
        let paths = ((try? FileManager.default.contentsOfDirectory(atPath: own)) ?? []).sorted().map { own + "/" + $0 } + [service]
        let found = paths.compactMap { path -> (folder: RecordingFolder, start: Moment)? in
            let folder = RecordingFolder(unchecked: URL(fileURLWithPath: path).resolvingSymlinksInPath().path)
            guard let header = try? folder.newestHeader(), isSame(header.cluster, cluster) else { return nil }
            return (folder, header.start)
        }
        return found.max { $0.start < $1.start }?.folder
    }

    static func isSame(_ recorded: ClusterState, _ cluster: ClusterState) -> Bool {
        ClusterFingerprint(cluster).isSameCluster(as: ClusterFingerprint(recorded))
    }
}

/// The connection of a console to the recorder of its cluster: the past for its graphs, the incidents, and its own changes for the recording.
final class RecorderLink: Sendable {
    /// Reading the newest file again takes a tenth of a second.
    private static let period = Duration.seconds(60)
    /// The graphs of latencies go back an hour, all others ten minutes.
    private static let latencyWindow: TimeSpan = .minutes(60)
    private static let stateMilliseconds: Int64 = 600_000

    private let mailbox: Mailbox
    private let given: RecordingFolder?
    private let found = Mutex<(folder: RecordingFolder, reports: ReportQueue)?>(nil)

    /// - Parameter given: nil: it is looked for.
    init(_ given: RecordingFolder?, mailbox: Mailbox) { (self.given, self.mailbox) = (given, mailbox) }

    var folder: RecordingFolder? { found.withLock { $0?.folder } }
    var reports: ReportQueue? { found.withLock { $0?.reports } }

    func run(cluster: @Sendable () -> ClusterState) async {
        let start = Clock.now()
        // The members identify a cluster.
        for _ in 0..<40 where given == nil && cluster().members.isEmpty && cluster().connection == .connecting {
            try? await Clock.sleep(for: .milliseconds(50))
        }
        var isFirst = true
        while !Task.isCancelled {
            if folder == nil, let folder = given ?? RecordingPlaces.find(cluster()) {
                found.withLock { $0 = (folder, ReportQueue(mailbox, folder)) }
                // Later, the graphs have data of their own.
                if isFirst { fillGraphs(from: folder, until: start) }
            }
            reports?.list()
            isFirst = false
            try? await Clock.sleep(for: RecorderLink.period, tolerance: .seconds(5))
        }
    }

    private func fillGraphs(from folder: RecordingFolder, until end: Moment) {
        let span = end.earlier(by: RecorderLink.latencyWindow)...end
        let events = folder.events(during: span).filter { recorded in
            switch recorded.event {
            case .metrics, .samples, .events: span.contains(recorded.at)
            case .cluster, .raft: (0..<RecorderLink.stateMilliseconds).contains(end.since(recorded.at).milliseconds)
            default: false
            }
        }
        if !events.isEmpty { mailbox.post(.recentPast(events)) }
    }

    func note(change: String) { if let folder { ConsoleChanges.send(change, to: folder.path) } }
}
