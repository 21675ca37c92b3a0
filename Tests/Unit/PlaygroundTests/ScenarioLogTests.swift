import Base
import Client
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckPlayground

/// Scenarios and lessons read their elections from the history that the screens show.
@Suite struct ScenarioLogTests {
    private static func event(_ node: MemberID, _ milliseconds: Int64, _ term: Term, _ kind: ObservedEvent.Kind)
        -> RaftEvent
    {
        RaftEvent(node: node, atMicroseconds: milliseconds * 1_000, term: term, kind: kind)
    }

    /// n1 leads term 2.
    private func log() -> ScenarioLog {
        let members = (1...3).map {
            MemberState(id: MemberID(UInt64($0)), name: "n\($0)", endpoint: "", presence: .answers)
        }
        let (log, start) = (ScenarioLog(), Moment(milliseconds: 100))
        log.receive(.cluster(ClusterState(name: "p", kind: .playground, members: members)), at: start)
        log.receive(.raft([Self.event(1, 100, 2, .elected(votes: 2, voters: 3))]), at: start)
        #expect(log.facts.elections.changes.isEmpty && log.facts.leaderless.isEmpty)
        return log
    }

    @Test(arguments: [(Fault.pause(1), 1_020), (.isolate(1), 20)] as [(Fault, Int64)])
    func aLeaderThatRunsIsInOfficeUntilItIsMissed(fault: Fault, leaderless: Int64) {
        let (log, at) = (log(), Moment(milliseconds: 500))
        log.receive(.faults([ActiveFault(id: 1, fault: fault, since: at, ends: nil, by: "test")]), at: at)
        let events = [
            Self.event(3, 1_500, 2, .electionTimeout(after: .milliseconds(1_000))),
            Self.event(3, 1_510, 3, .voteReceived(from: 2, isGranted: true, isPreVote: false)),
            Self.event(3, 1_520, 3, .elected(votes: 2, voters: 3)),
        ]
        log.receive(.raft(events), at: at)
        let election = log.facts.elections.changes.last
        #expect(election?.supporters == [3, 2] && election?.notice?.node == 3 && election?.notice?.isByTimer == true)
        #expect(log.facts.leaderless == [leaderless])
    }

    @Test func aTransferLeavesNoTimeWithoutALeader() {
        let log = log()
        let events = [
            Self.event(1, 900, 2, .transferStarted(to: 2)), Self.event(2, 905, 3, .elected(votes: 2, voters: 3)),
        ]
        log.receive(.raft(events), at: Moment(milliseconds: 905))
        #expect(log.facts.elections.changes.map(\.leader) == [2] && log.facts.leaderless.isEmpty)
    }
}
