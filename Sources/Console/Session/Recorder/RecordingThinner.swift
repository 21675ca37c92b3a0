import QuarterdeckModel

/// Chooses the lines that a recorder keeps, so that a day fits into 50 MB also while the cluster is in trouble. A value without clock or I/O.
///
/// Figures are written every five seconds. Changes of a role or a verdict, consensus events and lines of logs are written at once, as far as their allowance
/// reaches.
struct RecordingThinner {
    /// So many lines at once, and then one for each interval.
    private struct Allowance {
        let burst: Int64
        let intervalMilliseconds: Int64
        /// The time at which the allowance is whole again.
        var wholeAt = Moment(milliseconds: 0)

        mutating func take(at now: Moment) -> Bool {
            guard wholeAt - now < burst * intervalMilliseconds else { return false }
            wholeAt = max(wholeAt, now).advanced(byMilliseconds: intervalMilliseconds)
            return true
        }
    }

    static let periodMilliseconds: Int64 = 5_000
    /// The limit for waiting lines while the disk stands still.
    private static let waitingLimit = 20_000
    private static let logLineCells = 500
    /// Lines of etcd below a warning that help to explain an incident.
    private static let logWords = ["election", "elected", "leader", "compact", "defragment", "received signal"]

    private let start: Moment
    private(set) var cluster: ClusterState
    private var written: (state: ClusterState, verdicts: [MemberVerdict.State], at: Moment)?
    private var alerts: [Alert] = []
    /// The newest state of each of our own nodes, with the latencies since the last one that was written.
    private var samples: [MemberID: NodeSample] = [:]
    private var states = Allowance(burst: 600, intervalMilliseconds: 10_000)
    private var consensus = Allowance(burst: 2_000, intervalMilliseconds: 1_000)
    private var logs = Allowance(burst: 300, intervalMilliseconds: 2_000)
    private var droppedLogLines = 0
    private var waiting: [RecordedEvent] = []

    init(_ cluster: ClusterState, at start: Moment) { (self.cluster, self.start) = (cluster, start) }

    mutating func receive(_ event: DataEvent, at now: Moment) {
        switch event {
        case .cluster(let state):
            cluster = state
            cluster.periodMilliseconds = RecordingThinner.periodMilliseconds
            if isNews(at: now), states.take(at: now) { writeCluster(at: now) }
        case .events(let events):
            // Each run of the recorder numbers its events from 1, and an event replaces an earlier one with its number.
            keep(.events(events.map { ClusterEvent(id: UInt64(start.milliseconds) * 1_000 + $0.id, at: $0.at, kind: $0.kind) }), at: now)
        case .samples(let fresh):
            for var sample in fresh {
                sample.stages = NodeSample.sum(samples[sample.node]?.stages ?? [], sample.stages)
                samples[sample.node] = sample
            }
        case .raft(let events):
            // A member begins its stream with the events that it remembers.
            let fresh = events.filter { $0.at >= start && consensus.take(at: now) }
            if !fresh.isEmpty { keep(.raft(fresh), at: now) }
        case .logs(let lines): keep(lines, at: now)
        case .alerts(let news):
            alerts = news.active
            keep(event, at: now)
        default: if RecordedEvent.belongs(event) { keep(event, at: now) }
        }
    }

    /// The lines since the last call.
    mutating func take(at now: Moment) -> [RecordedEvent] {
        if written.map({ !(0..<RecordingThinner.periodMilliseconds).contains(now - $0.at) }) ?? true { writeCluster(at: now) }
        defer { waiting = [] }
        return waiting
    }

    /// The first lines of a file, which must be readable without the file before.
    func opening(at now: Moment) -> [RecordedEvent] {
        ([.cluster(cluster.forRecording)] + (alerts.isEmpty ? [] : [.alerts(AlertNews(active: alerts))])).map { RecordedEvent(at: now, event: $0) }
    }

    private func isNews(at now: Moment) -> Bool {
        guard let written else { return true }
        return !SessionRecorder.differsInFiguresOnly(cluster, written.state) || cluster.verdict(at: now).members.map(\.state) != written.verdicts
    }

    private mutating func writeCluster(at now: Moment) {
        written = (cluster, cluster.verdict(at: now).members.map(\.state), now)
        keep(.cluster(cluster.forRecording), at: now)
        if !samples.isEmpty { keep(.samples(samples.values.sorted { $0.node < $1.node }), at: now) }
        samples = [:]
    }

    private mutating func keep(_ lines: [LogLine], at now: Moment) {
        var kept: [LogLine] = []
        // A log begins with old lines, which an earlier run may have recorded.
        for var line in lines where line.at >= start && (line.level >= .warning || line.part == "journal" || RecordingThinner.logWords.contains { line.text.contains($0) }) {
            guard line.part == "journal" || logs.take(at: now) else {
                droppedLogLines += 1
                continue
            }
            if droppedLogLines > 0 { kept.append(LogLine(at: now, node: 0, level: .warning, part: "recorder", text: "\(droppedLogLines) lines were left out: too many at once")) }
            (line.text, droppedLogLines) = (Format.fitted(line.text, RecordingThinner.logLineCells), 0)
            kept.append(line)
        }
        if !kept.isEmpty { keep(.logs(kept), at: now) }
    }

    private mutating func keep(_ event: DataEvent, at now: Moment) {
        if waiting.count < RecordingThinner.waitingLimit { waiting.append(RecordedEvent(at: now, event: event)) }
    }
}

extension ClusterState {
    /// Without the evidence of the checks that hold, which would double the size of a line.
    fileprivate var forRecording: ClusterState {
        var state = self
        state.checks = checks?.exceptions
        return state
    }
}
