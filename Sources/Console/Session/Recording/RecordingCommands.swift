import Base
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckSystem

/// Records the session, and makes reports from it and from the directory of the cluster's recorder.
struct RecordingCommands: SessionPart {
    let context: SessionContext
    let past: RecorderLink
    private let recorder: SessionRecorder
    let memory: SessionMemory

    init(_ context: SessionContext, cluster: ClusterState, past: RecorderLink, memory: SessionMemory) {
        let mailbox = context.mailbox
        (self.context, self.past, self.memory) = (context, past, memory)
        recorder = SessionRecorder(program: "quarterdeck \(Version.text)") { [weak mailbox] in mailbox?.post($0) }
        recorder.hear(.cluster(cluster), at: Clock.now())
        mailbox.tap("recorder") { [recorder] in recorder.hear($0, at: Clock.now()) }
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
        if topic != .now, let reports = past.reports { return reports.report(topic) }
        tasks.add { [memory] in await memory.report(topic) }
    }
}
