import QuarterdeckTestLedger
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckSession

@Suite struct PlainTranscriptTests {
    @Test func aTakeoverIsPrintedOnce() {
        let cluster = ScriptedCluster()
        let replicas = [cluster.connect("first", process: 11), cluster.connect("second", process: 12)]
        var transcript = PlainTranscript()
        func run(seconds: Int) -> [String] {
            (0..<seconds).flatMap { _ in
                cluster.now += 1_000_000
                for (index, replica) in replicas.enumerated() { replica.renew(Int64(index + 10), seconds: 10) }
                let post = DataEvent.clients(.reports([cluster.nextReport()]))
                return transcript.lines(for: post, at: Moment(microseconds: cluster.now)).map(\.text)
            }
        }
        for (index, key) in ["/db/a", "/db/b"].enumerated() {
            replicas[index].grant(Int64(index + 10), seconds: 10)
            replicas[index].create(key, lease: Int64(index + 10), reading: "/db/")
        }
        #expect(run(seconds: 60).isEmpty)
        replicas[0].delete("/db/a")
        #expect(run(seconds: 5) == ["second took /db from first; it was next in line."])
    }

    @Test func aRecordedStateIsJudgedAtItsOwnTime() {
        let then = Moment(milliseconds: 1_700_000_000_000)
        var member = MemberState(id: 1, name: "n1", endpoint: "h:1", role: .leader, presence: .answers)
        member.term = 2
        member.sampledAt = then
        let cluster = ClusterState(name: "c", kind: .attached, connection: .connected, members: [member])
        var transcript = PlainTranscript()
        #expect(transcript.lines(for: .cluster(cluster), at: then).map(\.text) == ["leader n1 term 2 | n1 h:1 leader"])
    }
}
