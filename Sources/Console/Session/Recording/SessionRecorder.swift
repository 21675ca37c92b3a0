import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import Synchronization

/// Writes the events of the console to a file for `quarterdeck replay`, as one line of JSON each. It always listens and keeps the latest state, with which a
/// recording must begin. It encodes events only while it records.
///
/// Adding an event never waits: a separate queue encodes and writes them four times a second.
final class SessionRecorder: Sendable {
    private struct State {
        var buffer: [RecordedEvent] = []
        var dropped = 0
        var isRecording = false
        // The first events of a recording.
        var cluster: ClusterState?
        var faults: [ActiveFault] = []
        var faultSupport: FaultSupport?
        var isCanaryOn = false
        var scenario: ScenarioProgress?
        var samples: [MemberID: NodeSample] = [:]
        var frames: [MemberID: NodeFrame] = [:]
        var time: ClusterTime?
        // The last written states, to skip updates without news.
        var writtenCluster: (state: ClusterState, at: Moment)?
        var writtenSamples: [MemberID: NodeSample] = [:]
        var thinner = FrameThinner()
    }

    /// Confined to `queue`.
    private final class Output: @unchecked Sendable {
        var file: Int32 = -1
        var path = ""
        var written = 0
        var timer: (any DispatchSourceTimer)?
        let encoder = RecordingEncoder()
    }

    /// The limit for waiting events, so that a stalled disk does not fill the memory.
    static let bufferLimit = 20_000
    /// About a day of a busy cluster. The recording then ends by itself.
    static let sizeLimitBytes = 1_000_000_000
    private static let flushMilliseconds = 250
    /// The interval for writing a cluster state in which only figures have changed.
    private static let figuresInterval: TimeSpan = .seconds(1)

    private let state = Mutex(State())
    private let queue = DispatchQueue(label: "recorder")
    private let output = Output()
    private let program: String
    /// Sends an event to the console. It must not call this object back at once.
    private let tell: @Sendable (DataEvent) -> Void

    init(program: String, tell: @escaping @Sendable (DataEvent) -> Void) {
        self.program = program
        self.tell = tell
    }

    // MARK: Listening

    func hear(_ event: DataEvent, at now: Moment) {
        guard RecordedEvent.belongs(event) else { return }
        state.withLock { state in
            var kept: DataEvent? = event
            switch event {
            case .cluster(let cluster):
                state.cluster = cluster
                if let last = state.writtenCluster, now.since(last.at) < SessionRecorder.figuresInterval, SessionRecorder.differsInFiguresOnly(cluster, last.state) { kept = nil }
                if kept != nil { state.writtenCluster = (cluster, now) }
            case .faults(let faults): state.faults = faults
            case .faultSupport(let support): state.faultSupport = support
            case .isCanaryOn(let isOn): state.isCanaryOn = isOn
            case .scenario(let progress): state.scenario = progress
            case .time(let time): state.time = time
            case .frames(let frames):
                for frame in frames { state.frames[frame.node] = frame }
                if state.isRecording { kept = .frames(frames.map { state.thinner.thinned($0) }) }
            case .samples(let samples):
                var news: [NodeSample] = []
                for sample in samples {
                    state.samples[sample.node] = sample
                    if let last = state.writtenSamples[sample.node], !SessionRecorder.isNews(sample, after: last) { continue }
                    state.writtenSamples[sample.node] = sample
                    news.append(sample)
                }
                kept = news.isEmpty ? nil : .samples(news)
            default: break
            }
            guard state.isRecording, let kept else { return }
            guard state.buffer.count < SessionRecorder.bufferLimit else {
                state.dropped += 1
                return
            }
            state.buffer.append(RecordedEvent(at: now, event: kept))
        }
    }

    static func differsInFiguresOnly(_ a: ClusterState, _ b: ClusterState) -> Bool {
        func plain(_ state: ClusterState) -> ClusterState {
            var state = state
            state.revision = nil
            state.keyCount = nil
            state.checks = state.checks?.outline
            state.metricAlerts = state.metricAlerts?.map {
                Alert($0.rule, $0.severity, subject: $0.subject, since: $0.since, reason: "", remedy: "")
            }
            for index in state.members.indices {
                let member = state.members[index]
                state.members[index] = MemberState(id: member.id, name: member.name, endpoint: member.endpoint, role: member.role, presence: member.presence)
                state.members[index].term = member.term
                state.members[index].startedAt = member.startedAt
                state.members[index].hearsLeader = member.hearsLeader
                state.members[index].refusal = member.refusal
            }
            return state
        }
        return plain(a) == plain(b)
    }

    /// Whether the sample is worth recording: another state, new stage latencies, a second later, or any time without a leader, since the timers matter then.
    private static func isNews(_ sample: NodeSample, after last: NodeSample) -> Bool {
        if sample.leader == 0 || !sample.stages.isEmpty || sample.atMicroseconds - last.atMicroseconds >= 1_000_000 { return true }
        return sample.role != last.role || sample.term != last.term || sample.leader != last.leader || sample.vote != last.vote || sample.commit < last.commit
    }

    // MARK: Recording

    /// Begins a recording in a new file.
    func begin(_ path: String, at now: Moment) throws(FileFailure) {
        let full = Paths.expanded(path)
        end()
        let file = open(full, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw FileFailure(path: full, number: errno) }
        let header = state.withLock { state -> RecordingHeader in
            let cluster = state.cluster ?? ClusterState(name: "cluster", kind: .playground)
            state.isRecording = true
            state.dropped = 0
            state.buffer = []
            func first(_ event: DataEvent) { state.buffer.append(RecordedEvent(at: now, event: event)) }
            first(.cluster(cluster))
            if let support = state.faultSupport { first(.faultSupport(support)) }
            if !state.faults.isEmpty { first(.faults(state.faults)) }
            if state.isCanaryOn { first(.isCanaryOn(true)) }
            if let scenario = state.scenario { first(.scenario(scenario)) }
            if !state.samples.isEmpty { first(.samples(state.samples.values.sorted { $0.node < $1.node })) }
            if let time = state.time { first(.time(time)) }
            state.thinner = FrameThinner()
            if !state.frames.isEmpty { first(.frames(state.frames.values.sorted { $0.node < $1.node })) }
            state.writtenCluster = (cluster, now)
            return RecordingHeader(program: program, start: now, cluster: cluster)
        }
        let failure = queue.sync { () -> FileFailure? in
            output.file = file
            output.path = full
            output.written = 0
            do throws(FileFailure) {
                try append([UInt8]((try? output.encoder.encode(header)) ?? Data()) + [0x0a])
            } catch {
                closeFile()
                return error
            }
            let timer = DispatchSource.makeTimerSource(queue: queue)
            timer.schedule(deadline: .now() + .milliseconds(SessionRecorder.flushMilliseconds), repeating: .milliseconds(SessionRecorder.flushMilliseconds))
            timer.setEventHandler { [weak self] in self?.flush() }
            timer.resume()
            output.timer = timer
            return nil
        }
        if let failure {
            state.withLock { $0.isRecording = false }
            throw failure
        }
        tell(.recording(path: Paths.abbreviated(full)))
    }

    /// Ends the recording after writing all events so far. Returns its path and size. nil: there was no recording.
    @discardableResult
    func end() -> (path: String, bytes: Int)? {
        guard state.withLock({ exchange(&$0.isRecording, with: false) }) else { return nil }
        let result = queue.sync { () -> (String, Int)? in
            flush()
            guard output.file >= 0 else { return nil }
            defer { closeFile() }
            return (output.path, output.written)
        }
        tell(.recording(path: nil))
        return result.map { (path: $0.0, bytes: $0.1) }
    }

    // MARK: On the queue

    private func flush() {
        guard output.file >= 0 else { return }
        let (events, dropped) = state.withLock { (exchange(&$0.buffer, with: []), exchange(&$0.dropped, with: 0)) }
        var bytes: [UInt8] = []
        for event in events {
            if let line = try? output.encoder.encode(event) { bytes += line + [0x0a] }
        }
        do throws(FileFailure) {
            try append(bytes)
        } catch {
            stopBecause("recording ended: \(error)")
            return
        }
        if dropped > 0 { tell(.notice("recording: \(dropped) events are missing, since the disk is too slow", isBad: true)) }
        if output.written > SessionRecorder.sizeLimitBytes { stopBecause("recording ended at \(output.written / 1_000_000) MB") }
    }

    private func stopBecause(_ reason: String) {
        closeFile()
        state.withLock { state in
            state.isRecording = false
            state.buffer = []
        }
        tell(.notice(reason, isBad: true))
        tell(.recording(path: nil))
    }

    private func closeFile() {
        output.timer?.cancel()
        output.timer = nil
        if output.file >= 0 { close(output.file) }
        output.file = -1
    }

    private func append(_ bytes: [UInt8]) throws(FileFailure) {
        let number = Descriptor.write(bytes, to: output.file)
        guard number == 0 else { throw FileFailure(path: output.path, number: number) }
        output.written += bytes.count
    }
}
