import Base
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckSystem

/// Records the session, and makes reports from it and from the directory of the cluster's recorder.
struct RecordingCommands: SessionPart {
    let context: SessionContext
    let past: RecorderLink
    private let recorder: SessionRecorder
    private let present: PresentPage

    init(_ context: SessionContext, cluster: ClusterState, past: RecorderLink, logs: [LogSource]) {
        let mailbox = context.mailbox
        (self.context, self.past) = (context, past)
        recorder = SessionRecorder(program: "quarterdeck \(Version.text)") { [weak mailbox] in mailbox?.post($0) }
        present = PresentPage(logs: logs.map(\.name))
        recorder.hear(.cluster(cluster), at: Clock.now())
        mailbox.tap("recorder") { [recorder] in recorder.hear($0, at: Clock.now()) }
        mailbox.tap("facts") { [present] in present.hear($0) }
    }

    func begin(_ path: String) throws { try recorder.begin(path, at: Clock.now()) }
    func end() { recorder.end() }

    /// - Parameter path: nil: ends the recording.
    func record(_ id: RequestID, to path: String?) {
        commands.run(id) {
            if let path {
                try begin(path)
                return .succeeded("recording to \(path): r ends it")
            }
            guard let file = recorder.end() else { return .failed("no recording runs") }
            let fact = "recorded \(file.bytes / 1_000) kB to \(Paths.abbreviated(file.path))"
            return .succeeded("\(fact): \(OwnExecutable.calledAs) replay shows it")
        }
    }

    func report(_ topic: Report.Topic) {
        if case .now = topic { present.report(to: mailbox) } else { past.reports?.report(topic) }
    }
}
