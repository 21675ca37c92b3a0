import Base

/// A recorded session, as the lines of its file: a header, then each event with its time. The app reads and writes the file. This is its content.
public struct RecordingHeader: Hashable, Codable, Sendable {
    public static let formatName = "quarterdeck recording"
    /// 2 adds the lines and entries that only `quarterdeck record` writes, 3 its `Measurements`, 4 its `Facts`, and 5 the `HarmAccount`s.
    public static let newestVersion = 5

    public var format: String
    public var version: Int
    /// The program that wrote it: `quarterdeck 0.1.0`.
    public var program: String
    public var start: Moment
    /// The cluster at the start of the recording.
    public var cluster: ClusterState
    /// The names of the logs that the recorder read. nil: a console made this recording.
    public var logs: [String]?
    /// True for the memory of a console, which has a recorder's lines but not its timed reads. Otherwise nil.
    package var isOfConsole: Bool?
    /// Added when the recorder has finished the file.
    public var summary: RecordingSummary?

    public init(program: String, start: Moment, cluster: ClusterState, logs: [String]? = nil) {
        format = RecordingHeader.formatName
        version = RecordingHeader.newestVersion
        self.logs = logs
        self.program = program
        self.start = start
        self.cluster = cluster
    }
}

/// An event with its time. A line is `{"t":MILLISECONDS,"KIND":...}`.
public struct RecordedEvent: Sendable {
    public var at: Moment
    public var event: DataEvent

    public init(at: Moment, event: DataEvent) {
        self.at = at
        self.event = event
    }

    /// Whether recordings contain the event. They contain reports about the cluster, but not the answers to a person's requests.
    public static func belongs(_ event: DataEvent) -> Bool {
        switch event {
        case .cluster, .events, .workload, .raft, .samples, .metrics, .canary, .isCanaryOn, .canaryCheck, .faults,
            .faultSupport, .logs, .scenario, .alerts, .writes, .stalledReads, .measured, .timings, .frames, .time,
            .harm:
            true
        case .clients(let news): news.recorded != nil
        default: false
        }
    }

    private enum Kind: String, CodingKey {
        case t, cluster, events, workload, raft, samples, metrics, canary, canaryOn, canaryCheck, faults, faultSupport, logs, scenario, alerts, writes, stalledReads
        case clients, measured, timings, frames, time, harm
    }
}

extension RecordedEvent: Codable {
    public init(from decoder: any Decoder) throws {
        let line = try decoder.container(keyedBy: Kind.self)
        at = Moment(milliseconds: try line.decode(Int64.self, forKey: .t)).bounded
        // Up to 1.1.0, some lines have an empty `events` beside their kind.
        let kinds: [Kind] = line.allKeys.filter { $0 != .t }
        guard let kind = kinds.first(where: { $0 != .events }) ?? kinds.first else {
            throw DecodingError.dataCorrupted(.init(codingPath: [], debugDescription: "no known kind"))
        }
        let event: DataEvent = switch kind {
        case .cluster: .cluster(try line.decode(ClusterState.self, forKey: kind))
        case .events: .events(try line.decode([ClusterEvent].self, forKey: kind))
        case .workload: .workload(try line.decode(WorkloadSample.self, forKey: kind))
        case .raft: .raft(try line.decode([RaftEvent].self, forKey: kind))
        case .samples: .samples(try line.decode([NodeSample].self, forKey: kind))
        case .metrics: .metrics(try line.decode([MetricsSample].self, forKey: kind))
        case .canary: .canary(try line.decode([CompactWrite].self, forKey: kind).map(\.write))
        case .canaryOn: .isCanaryOn(try line.decode(Bool.self, forKey: kind))
        case .canaryCheck: .canaryCheck(try line.decode(CanaryCheck.self, forKey: kind))
        case .faults: .faults(try line.decode([ActiveFault].self, forKey: kind))
        case .faultSupport: .faultSupport(try line.decode(FaultSupport.self, forKey: kind))
        case .logs: .logs(try line.decode([LogLine].self, forKey: kind))
        case .scenario: .scenario(try line.decode(ScenarioProgress.self, forKey: kind))
        case .alerts: .alerts(AlertNews(active: try line.decode([Alert].self, forKey: kind)))
        case .writes: .writes(try line.decode(WriteSample.self, forKey: kind))
        case .stalledReads: .stalledReads(try line.decode([StalledRead].self, forKey: kind))
        case .measured: .measured(try line.decode(Measurements.self, forKey: kind))
        case .clients: .clients(try line.decode(ClientNews.self, forKey: kind))
        case .timings: .timings(try line.decode([MemberTiming].self, forKey: kind))
        case .frames: .frames(try line.decode([NodeFrame].self, forKey: kind))
        case .time: .time(try line.decode(ClusterTime.self, forKey: kind))
        case .harm: .harm(try line.decode([HarmAccount].self, forKey: kind))
        case .t: preconditionFailure("not a kind")
        }
        // The file may come from anywhere.
        self.event = event.bounded
    }

    public func encode(to encoder: any Encoder) throws {
        var line = encoder.container(keyedBy: Kind.self)
        try line.encode(at.milliseconds, forKey: .t)
        precondition(RecordedEvent.belongs(event), "\(event) is not recorded")
        switch event {
        case .cluster(let state): try line.encode(state, forKey: .cluster)
        case .events(let events): try line.encode(events, forKey: .events)
        case .workload(let sample): try line.encode(sample, forKey: .workload)
        case .raft(let events): try line.encode(events, forKey: .raft)
        case .samples(let samples): try line.encode(samples, forKey: .samples)
        case .metrics(let samples): try line.encode(samples, forKey: .metrics)
        case .canary(let writes): try line.encode(writes.map(CompactWrite.init), forKey: .canary)
        case .isCanaryOn(let isOn): try line.encode(isOn, forKey: .canaryOn)
        case .canaryCheck(let check): try line.encode(check, forKey: .canaryCheck)
        case .faults(let faults): try line.encode(faults, forKey: .faults)
        case .faultSupport(let support): try line.encode(support, forKey: .faultSupport)
        case .logs(let lines): try line.encode(lines.map(\.recorded), forKey: .logs)
        case .scenario(let progress): try line.encode(progress, forKey: .scenario)
        case .alerts(let news): try line.encode(news.active, forKey: .alerts)
        case .writes(let sample): try line.encode(sample, forKey: .writes)
        case .stalledReads(let reads): try line.encode(reads, forKey: .stalledReads)
        case .measured(let measurements): try line.encode(measurements, forKey: .measured)
        case .clients(let news): try line.encode(news.recorded, forKey: .clients)
        case .timings(let reads): try line.encode(reads, forKey: .timings)
        case .frames(let frames): try line.encode(frames, forKey: .frames)
        case .time(let time): try line.encode(time, forKey: .time)
        case .harm(let accounts): try line.encode(accounts, forKey: .harm)
        default: break
        }
    }
}

extension RaftEvent {
    private enum Key: CodingKey { case node, atMicroseconds, term, kind }

    /// The kinds whose form in a recording differs from the coding of `ObservedEvent.Kind`.
    private enum RecordedKind: Codable {
        case electionTimeout(afterMicroseconds: Int64), diskStuck(afterMicroseconds: Int64), diskRecovered(afterMicroseconds: Int64)
        case snapshotSent(to: MemberID, isComplete: Bool)
        case missed(Int)
    }

    public init(from decoder: any Decoder) throws {
        let values = try decoder.container(keyedBy: Key.self)
        self.init(
            node: try values.decode(MemberID.self, forKey: .node), atMicroseconds: try values.decode(Int64.self, forKey: .atMicroseconds),
            term: try values.decode(Term.self, forKey: .term), kind: nil)
        do { kind = try values.decode(ObservedEvent.Kind.self, forKey: .kind) } catch {
            switch try values.decode(RecordedKind.self, forKey: .kind) {
            case .electionTimeout(let after): kind = .electionTimeout(after: .microseconds(after))
            case .diskStuck(let after): kind = .diskStuck(after: .microseconds(after))
            case .diskRecovered(let after): kind = .diskRecovered(after: .microseconds(after))
            case .snapshotSent(let peer, let isComplete): kind = .snapshotSent(to: peer, isComplete ? .complete : .started)
            case .missed(let count): missed = count
            }
        }
    }

    public func encode(to encoder: any Encoder) throws {
        var values = encoder.container(keyedBy: Key.self)
        try values.encode(node, forKey: .node)
        try values.encode(atMicroseconds, forKey: .atMicroseconds)
        try values.encode(term, forKey: .term)
        switch kind {
        case .electionTimeout(let after): try values.encode(RecordedKind.electionTimeout(afterMicroseconds: after.microseconds), forKey: .kind)
        case .diskStuck(let after): try values.encode(RecordedKind.diskStuck(afterMicroseconds: after.microseconds), forKey: .kind)
        case .diskRecovered(let after): try values.encode(RecordedKind.diskRecovered(afterMicroseconds: after.microseconds), forKey: .kind)
        case .snapshotSent(let peer, let phase): try values.encode(RecordedKind.snapshotSent(to: peer, isComplete: phase == .complete), forKey: .kind)
        case nil: try values.encode(RecordedKind.missed(missed), forKey: .kind)
        case let kind?: try values.encode(kind, forKey: .kind)
        }
    }
}

/// A short form, since there are fifty a second: `[due, took, outcome, revision]`.
private struct CompactWrite: Codable {
    var write: CanaryWrite

    init(_ write: CanaryWrite) { self.write = write }

    init(from decoder: any Decoder) throws {
        var list = try decoder.unkeyedContainer()
        let due = try list.decode(Int64.self), took = try list.decode(Int64.self), code = try list.decode(Int.self), revision = try list.decode(Int64.self)
        guard (0...2).contains(code) else { throw DecodingError.dataCorruptedError(in: list, debugDescription: "outcome \(code)") }
        write = CanaryWrite(dueMicroseconds: due, tookMicroseconds: took, outcome: [.acknowledged, .retried, .failed][code], revision: Revision(revision))
    }

    func encode(to encoder: any Encoder) throws {
        var list = encoder.unkeyedContainer()
        try list.encode(write.dueMicroseconds)
        try list.encode(write.tookMicroseconds)
        try list.encode(write.outcome == .acknowledged ? 0 : write.outcome == .retried ? 1 : 2)
        try list.encode(write.revision)
    }
}

/// Most buckets are empty and most histograms have our own bounds: `{"s":sum,"n":[bucket,count, ...]}`.
extension LatencyHistogram {
    private enum Key: String, CodingKey { case bounds = "b", sum = "s", counts = "n" }

    public init(from decoder: any Decoder) throws {
        let values = try decoder.container(keyedBy: Key.self)
        self.init(boundsMicroseconds: try values.decodeIfPresent([Int].self, forKey: .bounds) ?? LatencyHistogram.fineBounds)
        sumMicroseconds = try values.decode(Int64.self, forKey: .sum)
        let pairs = try values.decode([Int].self, forKey: .counts)
        add(pairs: pairs)
    }

    public func encode(to encoder: any Encoder) throws {
        var values = encoder.container(keyedBy: Key.self)
        if boundsMicroseconds != LatencyHistogram.fineBounds { try values.encode(boundsMicroseconds, forKey: .bounds) }
        try values.encode(sumMicroseconds, forKey: .sum)
        try values.encode(counts.enumerated().filter { $0.element != 0 }.flatMap { [$0.offset, $0.element] }, forKey: .counts)
    }
}

/// A part of a recording. Its events are applied at once, with their recorded times.
public struct Playback: Sendable {
    public var events: ArraySlice<RecordedEvent>
    /// Forget everything and begin with this state: for the first part, and after going back.
    public var restart: RecordingHeader?
    /// The recording's time after this part. During a replay, only this moves the model's clock, so that a late delivery does not change the result.
    public var until: Moment?

    public init(events: ArraySlice<RecordedEvent>, until: Moment? = nil, restart: RecordingHeader? = nil) {
        self.events = events
        self.until = until
        self.restart = restart
    }
}
