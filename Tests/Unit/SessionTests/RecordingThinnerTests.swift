import Foundation
import Testing

@testable import QuarterdeckConnections
@testable import QuarterdeckModel
@testable import QuarterdeckSession

@Suite struct RecordingThinnerTests {
    private static let start = Moment(milliseconds: 1_798_167_600_000)
    private var cluster = ClusterState(
        name: "shop", kind: .attached, connection: .connected, members: [MemberState(id: 1, name: "n1", endpoint: "a:2379", role: .leader, presence: .answers)])

    /// The lines for ten events a second.
    private func lines(seconds: Int64, _ event: (_ step: Int64, _ now: Moment) -> DataEvent) -> [DataEvent] {
        var thinner = RecordingThinner(cluster, at: Self.start), lines: [DataEvent] = []
        for step in 0..<seconds * 10 {
            let now = Self.start.later(by: .milliseconds(step * 100))
            thinner.receive(event(step, now), at: now)
            if step % 10 == 9 { lines += thinner.take(at: now).map(\.event) }
        }
        return lines
    }

    @Test func figuresAreWrittenEveryFiveSecondsAndARoleAtOnce() {
        let revisions = lines(seconds: 12) { step, _ in
            var state = cluster
            (state.revision, state.members[0].role) = (Revision(step), step < 113 ? .leader : .follower)
            return .cluster(state)
        }.compactMap { if case .cluster(let state) = $0 { state.revision } else { nil } }
        #expect(revisions == [0, 59, 109, 113])
    }

    @Test func aClusterThatFlapsForAnHourStaysWithinTheAllowance() {
        let states = lines(seconds: 3_600) { step, _ in
            var state = cluster
            state.members[0].term = Term(UInt64(step))
            return .cluster(state)
        }.filter { if case .cluster = $0 { true } else { false } }
        #expect(states.count <= 600 + 360 + 720)
    }

    @Test func aFloodOfLogLinesIsCountedAndChatterIsLeftOut() {
        let kept = lines(seconds: 600) { step, now in
            .logs([LogLine(at: now, node: 0, level: step % 2 == 0 ? .warning : .info, part: "etcd", text: "line \(step)", source: "n1")])
        }.flatMap { event -> [LogLine] in if case .logs(let lines) = event { lines } else { [] } }
        #expect(kept.count { $0.part == "etcd" } <= 601 && kept.allSatisfy { $0.level == .warning })
        let counted = kept.filter { $0.text.hasSuffix("left out: too many at once") }
            .compactMap { Int($0.text.prefix(while: \.isNumber)) }
        // The count of the last five seconds is still to come.
        #expect((2_975...3_000).contains(kept.count { $0.part == "etcd" } + counted.reduce(0, +)))
    }

    @Test(arguments: [("/registry/pods/default/web", "/registry/pods/"), ("/app/one", "/app/"), ("jobs/17", "jobs/"), ("session:17", "session"), ("/top", "/top"), ("7", "")])
    func aPrefixHasTwoLevels(key: String, prefix: String) { #expect(String(decoding: WriteTally.prefix(of: Array(key.utf8)), as: UTF8.self) == prefix) }

    @Test func aSampleOfTheWritesIsScaledUp() {
        var tally = WriteTally()
        for number in 0..<10 { tally.add(key: Array("/a/\(max(1, number))".utf8), valueBytes: 96, isNew: number != 1) }
        let sample = tally.sample(read: 10, of: 1_000)
        #expect(sample.isEstimate && sample.prefixes.map { [$0.puts, $0.created, $0.bytes, $0.replacedBytes] } == [[1_000, 900, 100_000, 10_000]])
        #expect(sample.keys.map(\.name) == ["/a/1"])
    }

    @Test func clustersWithTheDefaultMemberIDAreToldApartByTheirAddress() {
        var other = cluster
        other.name = "a:2379"
        #expect(RecordingPlaces.isSame(cluster, other))
        other.members[0].endpoint = "b:2379"
        #expect(!RecordingPlaces.isSame(cluster, other))
        (other.name, other.members[0].id) = ("shop", 2)
        #expect(!RecordingPlaces.isSame(cluster, other), "a new cluster under the old name")
    }

    @Test func aTroubleKeepsItsStartFromRunToRunUntilItEnds() {
        let path = NSTemporaryDirectory() + "/quarterdeck-troubles-\(UUID().uuidString).json"
        defer { unlink(path) }
        func run(_ status: ClusterHealth.Status, atMinute minute: Int64) -> Int64? {
            var memory = TroubleMemory(path: path)
            defer { memory.save() }
            let since = memory.note(ClusterHealth(status: status, text: "\(minute)", identity: "down"), of: "shop", at: Self.start.later(by: .milliseconds(minute * 60_000)))
            return since.map { $0.since(Self.start).milliseconds / 60_000 }
        }
        #expect([run(.warning, atMinute: 0), run(.warning, atMinute: 5), run(.ok, atMinute: 10), run(.warning, atMinute: 15)] == [0, 0, nil, 15])
    }

    @Test func onlyTheServersOwnFailuresOfCallsCount() {
        func page(_ count: Int) -> MetricsReading {
            let series = [("Unavailable", "Put", "KV", "unary"), ("InvalidArgument", "Put", "KV", "unary"), ("Unavailable", "Watch", "Watch", "bidi_stream")]
            return MetricsReading(
                series.map { "grpc_server_handled_total{grpc_code=\"\($0)\",grpc_method=\"\($1)\",grpc_service=\"etcdserverpb.\($2)\",grpc_type=\"\($3)\"} \(count)\r\n" }.joined())
        }
        #expect(page(10).since(page(0), node: 1, at: Self.start, spanMilliseconds: 5_000).failedCalls == 10)
    }
}
