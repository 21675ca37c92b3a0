import Base
import QuarterdeckWire
import Testing

@testable import Raft
@testable import Replica
@testable import Server

@Suite struct WayMeterTests {
    private func at(_ microseconds: Int64) -> Instant { Instant(nanoseconds: microseconds * 1_000) }

    private func progress(last: UInt64, applied: UInt64) -> ReplicaProgress {
        ReplicaProgress(isLeader: true, last: LogIndex(last), commit: LogIndex(applied), applied: LogIndex(applied))
    }

    private func accepted(_ index: UInt64, by peer: UInt64) -> ReplicaEvent {
        let (from, to) = (MemberID(peer), MemberID(1))
        let message = Message(from: from, to: to, term: Term(1), body: .appendAccepted(match: LogIndex(index)))
        return .peer(PeerMessage(from: from, to: to, body: .raft(message)))
    }

    @Test func aWriteIsFollowedFromItsArrivalUntilItIsApplied() throws {
        let times = StageTimes()
        var meter = WayMeter()
        let entry = Entry(index: LogIndex(11), term: Term(1), kind: .command, proposedAt: .unknown, payload: [])
        let write = PersistBatch(ticket: PersistTicket(4), entries: [entry])
        meter.handled(
            progress(last: 10, applied: 10), revision: Revision(5), writes: [], arrival: nil, during: at(0)...at(1),
            into: times)
        meter.handled(
            progress(last: 11, applied: 10), revision: Revision(5), writes: [write], arrival: at(700),
            during: at(1_000)...at(1_010), into: times)
        meter.take(.persisted(PersistTicket(3)), at: at(1_500))
        meter.take(accepted(10, by: 2), at: at(1_600))
        meter.take(.persisted(PersistTicket(4)), at: at(3_000))
        meter.take(accepted(11, by: 3), at: at(9_000))
        meter.handled(
            progress(last: 11, applied: 11), revision: Revision(6), writes: [], arrival: nil,
            during: at(9_000)...at(9_250), into: times)
        let way = try #require(times.take().slowest.all.first)
        #expect([way.queue, way.logWrite, way.consensus, way.work] == [300, 2_000, 8_000, 250])
        #expect(way.answers.map(\.member) == [3] && way.answers.map(\.after) == [8_000])
        #expect(way.firstRevision == 6 && way.lastRevision == 6 && !way.isRead)
    }

    @Test func onlyTheSlowestReadsAreKept() {
        let times = StageTimes()
        var random = SeededGenerator(seed: 1)
        for work in (1...Int64(200)).shuffled(using: &random) {
            times.recordRead(consensusMicroseconds: 5, workMicroseconds: work)
        }
        let figures = times.take()
        #expect(figures.slowest.all.map(\.work) == [200, 199, 198] && figures.reading.total == 200)
    }

    @Test func socketsAreAskedOnlyAfterAPause() {
        var wait = SocketWait()
        let steady = stride(from: Int64(1_000_000), to: 2_000_000, by: 500).count { wait.isPossible(at: $0) }
        let afterPause = wait.isPossible(at: 2_080_000)
        #expect(steady == 10 && afterPause)
    }
}
