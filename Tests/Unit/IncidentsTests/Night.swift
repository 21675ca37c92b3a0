import QuarterdeckModel

@testable import QuarterdeckIncidents

/// Writes the recording of three members, as a recorder would: a state and the metrics every five seconds. n1 leads.
struct Night {
    /// 2026-12-25 03:00:00 UTC.
    static let start = Moment(milliseconds: 1_798_167_600_000)
    /// etcd's buckets, from 1 ms to 8.2 s.
    private static let bounds = (0..<14).map { 1_000 << $0 }

    var cluster: ClusterState
    /// False: the recorder is of an earlier version, and times neither reads nor echoes.
    var isTimed = true
    /// nil: the recorder is of an earlier version, and stores no facts.
    var watch: FactWatch?
    private(set) var now = Night.start
    private(set) var events: [RecordedEvent] = []
    /// The files before the present one.
    private var summaries: [RecordingSummary] = []
    private var file = (start: Night.start, first: 0)
    private var lastEvent: UInt64 = 0

    init() {
        let members = (1...3).map { number in
            var member = MemberState(
                id: MemberID(UInt64(number)), name: "n\(number)", endpoint: "10.0.0.\(number):2379",
                role: number == 1 ? .leader : .follower, presence: .answers)
            (member.term, member.hearsLeader, member.startedAt) = (
                2, true, Night.start.earlier(by: .minutes(1440))
            )
            (member.dbSizeBytes, member.dbSizeInUseBytes, member.quotaBytes) = (100_000_000, 100_000_000, 2_000_000_000)
            member.clock = ClockOffset(milliseconds: 0, toleranceMilliseconds: 100)
            return member
        }
        cluster = ClusterState(name: "shop", kind: .attached, connection: .connected, members: members)
        (cluster.revision, cluster.compactRevision) = (1_000, 900)
    }

    static func time(_ seconds: Int64) -> Moment { start.later(by: .milliseconds(seconds * 1_000)) }

    static func histogram(_ milliseconds: Int...) -> LatencyHistogram {
        var histogram = LatencyHistogram(boundsMicroseconds: bounds)
        for time in milliseconds { histogram.record(microseconds: time * 1_000) }
        return histogram
    }

    mutating func add(_ event: DataEvent) {
        watch?.receive(event, at: now)
        events.append(RecordedEvent(at: now, event: event))
    }

    mutating func add(_ kind: ClusterEvent.Kind, _ record: ElectionRecord? = nil) {
        lastEvent += 1
        var event = ClusterEvent(id: lastEvent, at: now, kind: kind)
        event.election = record
        add(.events([event]))
    }

    /// Less than the time between two readings of the metrics.
    mutating func advance(milliseconds: Int64) { now = now.later(by: .milliseconds(milliseconds)) }

    /// - Parameter change: changes the healthy metrics of a member that answers.
    mutating func pass(_ seconds: Int64, _ change: (inout MetricsSample) -> Void = { _ in }) {
        for _ in 0..<seconds / 5 {
            now = now.later(by: .seconds(5))
            for index in cluster.members.indices where cluster.members[index].isUp {
                cluster.members[index].sampledAt = now
                // Only the leader's report on its peers counts.
                cluster.members[index].peers = cluster.members.filter { !$0.isUp }.map {
                    PeerContact(id: $0.id, isConnected: true, quietMilliseconds: 5_000, at: now)
                }
            }
            add(.cluster(cluster))
            let samples = cluster.members.filter(\.isUp).map { member in
                var sample = MetricsSample(
                    node: member.id, at: now, spanMilliseconds: 5_000, walFsync: Night.histogram(2, 3),
                    peerRoundTrip: Night.histogram(1, 1))
                sample.activity = isTimed ? MemberActivity() : nil
                sample.activity?[.processorMilliseconds] = 50
                sample.proposalsCommitted = 100
                change(&sample)
                return sample
            }
            if cluster.metricsFailure == nil { add(.metrics(samples)) }
            var measured = Measurements(quickReadThrough: 1)
            measured.facts = watch?.take(at: now)
            if isTimed { add(.measured(measured)) }
        }
    }

    /// Reads through the members take this long during the next seconds. `pass` must follow.
    /// - Parameter echo: the time of their echoes. The limit means that they get no answer.
    mutating func delay(_ members: MemberID..., for seconds: Int64, read: Int64 = 2_000, echo: Int64 = 2) {
        for member in members {
            let times = stride(from: 0, to: seconds * 1_000, by: Int(max(read, echo))).map {
                now.later(by: .milliseconds($0))
            }
            let reads = times.map { TimedRead(node: member, at: $0, milliseconds: read, isAnswered: read < 2_000) }
            let outcome: Echo.Outcome = echo < 2_000 ? .answered : .unanswered
            let echoes = times.map { Echo(node: member, at: $0, outcome, connectMilliseconds: 0, milliseconds: echo) }
            add(.measured(Measurements(slowReads: reads, echoes: echoes)))
        }
    }

    mutating func log(_ member: String, _ text: String, level: LogLine.Level = .info) {
        add(.logs([LogLine(at: now, node: 0, level: level, part: "etcd", text: text, source: member)]))
    }

    /// The member's process ends now, and starts again after this time.
    mutating func restart(_ index: Int, after seconds: Int64) {
        cluster.members[index].presence = .down(since: now, reason: "connection refused")
        add(.cluster(cluster))
        pass(seconds)
        cluster.members[index].presence = .answers
        cluster.members[index].startedAt = now
        add(.cluster(cluster))
        pass(5) { [id = cluster.members[index].id] in if $0.node == id { $0.activity?[.isRestarted] = 1 } }
    }

    /// A night whose incident begins at 03:12.
    static func with(isTimed: Bool = true, _ incident: (inout Night) -> Void) -> Night {
        var night = Night()
        night.isTimed = isTimed
        night.pass(720)
        incident(&night)
        night.pass(60)
        return night
    }

    /// n2 takes over from n1.
    mutating func elect(_ record: ElectionRecord? = nil) {
        for index in cluster.members.indices where cluster.members[index].isUp {
            (cluster.members[index].role, cluster.members[index].term) = (index == 1 ? .leader : .follower, 3)
        }
        if !cluster.members[0].isUp { cluster.members[0].role = .unknown }
        add(
            .elected(
                leader: "n2", previous: "n1", fromTerm: 2, term: 3, unavailableMilliseconds: 1_200,
                toleranceMilliseconds: 250), record)
    }

    /// Begins another file, after a time in which the recorder did not run.
    mutating func nextFile(after seconds: Int64 = 0) {
        summaries.append(RecordingSummary(of: Array(events[file.first...]), start: file.start))
        let gap = RecorderGap(.notRunning, from: now, until: now.later(by: .milliseconds(seconds * 1_000)))
        now = gap.until
        file = (now, events.count)
        if isTimed, seconds > 0 { add(.measured(Measurements(gaps: [gap]))) }
    }

    var history: RecordedHistory {
        let header = RecordingHeader(program: "test", start: file.start, cluster: cluster, logs: ["n1"])
        return RecordedHistory(
            header: header,
            summaries: summaries + [RecordingSummary(of: Array(events[file.first...]), start: file.start)]
        ) { [events] _ in events }
    }

    func report(at seconds: Int64) -> Report { history.report(.moment(Night.time(seconds)), zone: 0) }
    func document(at seconds: Int64) -> ReportDocument { ReportDocument(history, around: Night.time(seconds), zone: 0) }

    /// The stated causes, or else the candidates with a question mark.
    func cause(at seconds: Int64) -> String {
        func names(_ causes: [Attribution]) -> [String] {
            causes.map { "\($0.cause.rawValue) \($0.member ?? "-")" }
        }
        let document = document(at: seconds)
        let all = names(document.causes) + document.doubts.map { names($0.candidates).joined(separator: " or ") + "?" }
        return all.isEmpty ? document.cause ?? "none" : all.joined(separator: ", ")
    }
}

extension Report {
    subscript(title: String) -> String {
        sections.first { $0.title.hasPrefix(title) }?.lines.joined(separator: "\n") ?? ""
    }
}
