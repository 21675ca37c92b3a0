import QuarterdeckIncidents
import QuarterdeckModel
import QuarterdeckMonitoring

/// Chooses the lines that a recorder keeps, so that a day fits into 50 MB also while the cluster is in trouble. A value without clock or I/O.
///
/// Figures are written every five seconds. Changes of a role or a verdict, consensus events and lines of logs are written at once, as far as their allowance
/// reaches.
struct RecordingThinner {
    static let periodMilliseconds: Int64 = 5_000
    /// The limit for waiting lines while the disk stands still.
    private static let waitingLimit = 20_000

    private let start: Moment
    private(set) var cluster: ClusterState
    private var written: (state: ClusterState, verdicts: [MemberCondition], at: Moment)?
    private var alerts: [Alert] = []
    /// The newest state of each of our own nodes, with the latencies since the last one that was written.
    private var samples: [MemberID: NodeSample] = [:]
    private var states = Allowance(burst: 600, intervalMilliseconds: 10_000)
    private var consensus = Allowance(burst: 2_000, intervalMilliseconds: 1_000)
    private var missedEvents = 0
    private var logs: LogThinner
    var facts: FactWatch
    private var measurements = Measurements()
    private var measuredAt: Moment
    private var waiting: [RecordedEvent] = []
    /// The time of the first line that did not fit into `waiting`.
    private var overflowedAt: Moment?

    /// - Parameters:
    ///   - lastEnd: the end of the recording that an earlier run has left. nil: there is none.
    ///   - sources: the names of the logs that are read.
    init(_ cluster: ClusterState, at start: Moment, after lastEnd: Moment? = nil, sources: [String] = []) {
        self.cluster = cluster
        self.start = start
        measuredAt = start
        let firstNew = min(start, lastEnd?.later(by: .milliseconds(1)) ?? start)
        logs = LogThinner(from: firstNew)
        facts = FactWatch(from: firstNew, logs: sources)
        if let lastEnd, lastEnd < start { measurements.gaps = [RecorderGap(.notRunning, from: lastEnd, until: start)] }
    }

    mutating func receive(_ event: DataEvent, at now: Moment) {
        facts.receive(event, at: now)
        switch event {
        case .cluster(let state):
            cluster = state
            cluster.periodMilliseconds = RecordingThinner.periodMilliseconds
            if isNews(at: now), states.take(at: now) { writeCluster(at: now) }
        case .events(var events):
            // Each run of the recorder numbers its events from 1, and an event replaces an earlier one with its number.
            for index in events.indices { events[index].id += UInt64(start.milliseconds) * 1_000 }
            keep(.events(events), at: now)
        case .samples(let fresh):
            for var sample in fresh {
                sample.stages = NodeSample.sum(samples[sample.node]?.stages ?? [], sample.stages)
                // A recorder keeps no single calls.
                (sample.ways, sample.reading) = (nil, nil)
                samples[sample.node] = sample
            }
        case .raft(let events):
            // A member begins its stream with the events that it remembers.
            var fresh: [RaftEvent] = []
            for event in events where event.at >= start {
                guard consensus.take(at: now) else {
                    missedEvents += 1
                    continue
                }
                if missedEvents > 0 {
                    var notice = event
                    notice.kind = nil
                    notice.missed = exchange(&missedEvents, with: 0)
                    fresh.append(notice)
                }
                fresh.append(event)
            }
            if !fresh.isEmpty { keep(.raft(fresh), at: now) }
        case .logs(let lines): logs.receive(lines, at: now)
        case .measured(let fresh) where waiting.count < RecordingThinner.waitingLimit: measurements.add(fresh)
        case .metrics(var samples):
            // The series that moved are kept as facts.
            for index in samples.indices {
                (samples[index].series, samples[index].calls, samples[index].storeWork) = (nil, nil, nil)
            }
            keep(.metrics(samples), at: now)
        case .alerts(let news):
            alerts = news.active
            keep(event, at: now)
        default: if RecordedEvent.belongs(event) { keep(event, at: now) }
        }
    }

    /// The lines since the last call.
    /// - Parameter isLast: the recorder ends, so nothing may wait for its period.
    mutating func take(at now: Moment, isLast: Bool = false) -> [RecordedEvent] {
        func isDue(after last: Moment?) -> Bool {
            isLast || last.map { !(0..<RecordingThinner.periodMilliseconds).contains(now.since($0).milliseconds) } ?? true
        }
        let earlier = exchange(&waiting, with: [])
        if let from = overflowedAt.take() {
            measurements.add(Measurements(gaps: [RecorderGap(.overflow, from: from, until: now)]))
        }
        if isDue(after: written?.at) { writeCluster(at: now) }
        if isDue(after: measuredAt) {
            measurements.add(Measurements(loads: logs.takeLoads(at: now)))
            measurements.facts = facts.take(at: now)
        }
        if measurements.hasNews || isDue(after: measuredAt) {
            if isDue(after: measuredAt) { measuredAt = now }
            if measurements != Measurements() {
                keep(.measured(exchange(&measurements, with: Measurements())), at: now)
            }
        }
        let lines = logs.takeLines()
        if !lines.isEmpty { keep(.logs(lines), at: now) }
        return earlier + exchange(&waiting, with: [])
    }

    /// The first lines of a file, which must be readable without the file before.
    func opening(at now: Moment) -> [RecordedEvent] {
        ([.cluster(cluster.forRecording)] + (alerts.isEmpty ? [] : [.alerts(AlertNews(active: alerts))])).map {
            RecordedEvent(at: now, event: $0)
        }
    }

    private func isNews(at now: Moment) -> Bool {
        guard let written else { return true }
        return !SessionRecorder.differsInFiguresOnly(cluster, written.state)
            || cluster.verdict(at: now).members.map(\.state) != written.verdicts
    }

    private mutating func writeCluster(at now: Moment) {
        written = (cluster, cluster.verdict(at: now).members.map(\.state), now)
        keep(.cluster(cluster.forRecording), at: now)
        if !samples.isEmpty { keep(.samples(samples.values.sorted { $0.node < $1.node }), at: now) }
        samples = [:]
    }

    private mutating func keep(_ event: DataEvent, at now: Moment) {
        guard waiting.count < RecordingThinner.waitingLimit else { return overflowedAt = overflowedAt ?? now }
        waiting.append(RecordedEvent(at: now, event: event))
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
