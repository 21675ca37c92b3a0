import QuarterdeckIncidents
import QuarterdeckModel

/// Writes the recording of three members, as a recorder would: a state and the metrics every five seconds. n1 leads.
struct Night {
    /// 2026-12-25 03:00:00 UTC.
    static let start = Moment(milliseconds: 1_798_167_600_000)
    /// etcd's buckets, from 1 ms to 8.2 s.
    private static let bounds = (0..<14).map { 1_000 << $0 }

    var cluster: ClusterState
    private(set) var now = Night.start
    private(set) var events: [RecordedEvent] = []
    /// The files before the present one.
    private var summaries: [RecordingSummary] = []
    private var file = (start: Night.start, first: 0)
    private var lastEvent: UInt64 = 0

    init() {
        let members = (1...3).map { number in
            var member = MemberState(id: MemberID(UInt64(number)), name: "n\(number)", endpoint: "10.0.0.\(number):2379", role: number == 1 ? .leader : .follower, health: .up)
            (member.term, member.hearsLeader, member.startedAt) = (2, true, Night.start.advanced(byMilliseconds: -86_400_000))
            (member.dbSizeBytes, member.dbSizeInUseBytes, member.quotaBytes) = (100_000_000, 100_000_000, 2_000_000_000)
            member.clock = ClockOffset(milliseconds: 0, toleranceMilliseconds: 100)
            return member
        }
        cluster = ClusterState(name: "shop", kind: .attached, connection: .connected, members: members)
        (cluster.revision, cluster.compactRevision) = (1_000, 900)
    }

    static func time(_ seconds: Int64) -> Moment { start.advanced(byMilliseconds: seconds * 1_000) }

    static func histogram(_ milliseconds: Int...) -> LatencyHistogram {
        var histogram = LatencyHistogram(boundsMicroseconds: bounds)
        for time in milliseconds { histogram.record(microseconds: time * 1_000) }
        return histogram
    }

    mutating func add(_ event: DataEvent) { events.append(RecordedEvent(at: now, event: event)) }

    mutating func add(_ kind: ClusterEvent.Kind) {
        lastEvent += 1
        add(.events([ClusterEvent(id: lastEvent, at: now, kind: kind)]))
    }

    /// - Parameter change: changes the healthy metrics of a member that answers.
    mutating func pass(_ seconds: Int64, _ change: (inout MetricsSample) -> Void = { _ in }) {
        for _ in 0..<seconds / 5 {
            now = now.advanced(byMilliseconds: 5_000)
            for index in cluster.members.indices where cluster.members[index].isUp {
                cluster.members[index].sampledAt = now
                // Only the leader's report on its peers counts.
                cluster.members[index].peers = cluster.members.filter { !$0.isUp }.map { PeerContact(id: $0.id, isConnected: true, quietMilliseconds: 5_000, at: now) }
            }
            add(.cluster(cluster))
            let samples = cluster.members.filter(\.isUp).map { member in
                var sample = MetricsSample(node: member.id, at: now, spanMilliseconds: 5_000, walFsync: Night.histogram(2, 3), peerRoundTrip: Night.histogram(1, 1))
                change(&sample)
                return sample
            }
            if cluster.metricsFailure == nil { add(.metrics(samples)) }
        }
    }

    /// n2 takes over from n1.
    mutating func elect() {
        for index in cluster.members.indices where cluster.members[index].isUp {
            (cluster.members[index].role, cluster.members[index].term) = (index == 1 ? .leader : .follower, 3)
        }
        if !cluster.members[0].isUp { cluster.members[0].role = .unknown }
        add(.elected(leader: "n2", previous: "n1", fromTerm: 2, term: 3, unavailableMilliseconds: 1_200, toleranceMilliseconds: 250))
    }

    /// Begins another file, after a time in which the recorder did not run.
    mutating func nextFile(after seconds: Int64 = 0) {
        summaries.append(RecordingSummary(of: Array(events[file.first...]), start: file.start))
        now = now.advanced(byMilliseconds: seconds * 1_000)
        file = (now, events.count)
    }

    var history: RecordedHistory {
        let header = RecordingHeader(program: "test", start: file.start, cluster: cluster, logs: ["n1"])
        return RecordedHistory(header: header, summaries: summaries + [RecordingSummary(of: Array(events[file.first...]), start: file.start)]) { [events] _ in events }
    }

    func report(at seconds: Int64) -> Report { history.report(.moment(Night.time(seconds)), zone: 0) }
    func cause(at seconds: Int64) -> String { history.cause(near: Night.time(seconds)).map { "\($0.name) \($0.member ?? "-")" } ?? "none" }
}

extension Report {
    subscript(title: String) -> String { sections.first { $0.title.hasPrefix(title) }?.lines.joined(separator: "\n") ?? "" }
}
