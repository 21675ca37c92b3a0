import Base
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// Elections of real etcd without its logs.
@Suite struct PolledElectionTests {
    @Test func theUsersFaultIsTheCauseAndBeginsTheElection() throws {
        var session = Session(Size(columns: 120, rows: 36))
        session.tell(.cluster(session.model.cluster))
        session.wait(3_000)
        let start = session.model.now
        session.tell(.faults([ActiveFault(id: 1, fault: .pause(Sample.id(2)), since: start)]))
        session.tell(.events([ClusterEvent(id: 50, at: start, kind: .paused(member: "n3"))]))
        session.wait(1_200)
        let elected = ClusterEvent.Kind.elected(
            leader: "n1", previous: "n3", fromTerm: 12, term: 13, unavailableMilliseconds: 1_390,
            toleranceMilliseconds: 50)
        session.tell(.events([ClusterEvent(id: 51, at: session.model.now, kind: elected)]))
        let election = try #require(session.model.elections.elections.last)
        #expect(election.cause == .fault("pause n3", by: "you") && election.lostAt == start)
        #expect(election.record.noLeader?.text == "1,150 to 1,200 ms")
        #expect(election.record.outage?.text == "1,340 to 1,440 ms")
    }

    @Test func anElectionWithoutEvidenceHasNoTimeAndKeepsTheNameOfARemovedLeader() {
        var session = Session(Size(columns: 80, rows: 24), kind: .attached, mode: .ask)
        Sample.polled(&session) { _, _ in }
        let elected = ClusterEvent.Kind.elected(
            leader: "n1", previous: "n3", fromTerm: 12, term: 13, unavailableMilliseconds: nil,
            toleranceMilliseconds: nil)
        session.tell(.events([ClusterEvent(id: 51, at: session.model.now, kind: elected)]))
        var cluster = session.model.cluster
        cluster.members.remove(at: 2)
        (cluster.members[0].role, cluster.members[0].term) = (.leader, 13)
        session.tell(.cluster(cluster))
        session.type("4")
        #expect(session.screen.contains("n1 took over from n3. The outage was not measured."), "\(session.screen)")
        #expect(session.screen.contains("--logs NAME=FILE"))
    }

    @Test func aLeaderThatComesBackGetsNoSecondCrown() {
        var lane = NodeLane(member: 1, name: "n1")
        lane.setRole(.follower, at: Moment(microseconds: 0))
        lane.setRole(.leader, at: Moment(microseconds: 2))
        lane.take(.cutOff(since: Moment(microseconds: 4)), at: Moment(microseconds: 4))
        lane.take(.answers, at: Moment(microseconds: 7))
        var canvas = Canvas(size: Size(columns: 10, rows: 1))
        let axis = TimeAxis(column: 0, columns: 10, start: .epoch, perColumn: .microseconds(1))
        canvas.lane(lane, axis, 0, until: Moment(microseconds: 10))
        #expect(canvas.grid.lines == ["──♛━≠≠≠━━━"])
    }
}
