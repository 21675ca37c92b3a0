import Base
import Server
import Testing

@testable import QuarterdeckConnections
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring

/// An outage begins with the loss that has led to the election, and not with an earlier one that has passed.
@Suite struct OutageStartTests {
    /// Five nodes, which n1 leads in term 2.
    private struct Playground {
        var knowledge: ClusterKnowledge
        private var faults: [ActiveFault] = []

        init() {
            let ids: [MemberID] = [1, 2, 3, 4, 5]
            let members = ids.map { MemberState(id: $0, name: "n\($0)", endpoint: "127.0.0.1:\($0)2379") }
            let state = ClusterState(name: "p", kind: .playground, members: members)
            knowledge = ClusterKnowledge(state, at: Moment(milliseconds: 0))
            for id in ids {
                process(id, .running, at: 1)
                knowledge.apply(.streamOpened(id), at: Moment(milliseconds: 2))
            }
            raft(1, .roleChanged(.leader), at: 300)
            for id in ids { raft(id, .leaderChanged(1), at: 301) }
        }

        mutating func process(_ node: MemberID, _ state: NodeProcessState, at milliseconds: Int64) {
            let now = Moment(milliseconds: milliseconds)
            knowledge.apply(.process(NodeEvent(node: node, at: now, process: state)), at: now)
        }

        mutating func raft(_ node: MemberID, _ kind: ObservedEvent.Kind, term: Term = 2, at milliseconds: Int64) {
            let event = RaftEvent(node: node, atMicroseconds: milliseconds * 1_000, term: term, kind: kind)
            knowledge.apply(.raft([event]), at: event.at)
        }

        mutating func cut(_ node: MemberID, at milliseconds: Int64) {
            let now = Moment(milliseconds: milliseconds)
            faults.append(ActiveFault(id: faults.count, fault: .cut(from: 1, to: node), since: now))
            knowledge.apply(.faults(faults), at: now)
        }

        /// The node has received nothing for a second.
        mutating func timeOut(_ node: MemberID, at milliseconds: Int64) {
            raft(node, .electionTimeout(after: .seconds(1)), at: milliseconds)
            raft(node, .leaderChanged(0), at: milliseconds)
        }

        mutating func sample(_ node: MemberID, at milliseconds: Int64) {
            let sample = NodeSample(
                node: node, atMicroseconds: milliseconds * 1_000, role: .follower, term: 2, leader: 1, commit: 9,
                applied: 9, lastIndex: 9)
            knowledge.apply(.samples([sample]), at: Moment(milliseconds: milliseconds))
        }

        /// Returns the outage that is reported after n2 has taken over.
        mutating func elect(at milliseconds: Int64) -> Int64? {
            raft(2, .roleChanged(.leader), term: 3, at: milliseconds)
            raft(2, .firstCommit(LogIndex(10)), term: 3, at: milliseconds)
            guard case .elected(_, _, _, _, let outage, _)? = knowledge.takeEvents().last?.kind else { return nil }
            return outage
        }
    }

    enum Scare: CaseIterable {
        case none, followerReturned, followerStaysCutOff, connectionReturned, leaderResumed, leaderRejoined
        case leaderResumedDuringPreVote
    }

    enum Loss: CaseIterable { case kill, hang, partition, transfer }

    @Test(arguments: Scare.allCases, Loss.allCases) func anEarlierScareDoesNotCount(_ scare: Scare, _ loss: Loss) {
        var nodes = Playground()
        switch scare {
        case .none: break
        case .followerReturned:
            nodes.timeOut(2, at: 5_000)
            nodes.raft(2, .leaderChanged(1), at: 5_010)
        case .followerStaysCutOff:
            for time in stride(from: 5_000, to: 60_000, by: 1_000) { nodes.timeOut(5, at: Int64(time)) }
        case .connectionReturned:
            nodes.raft(2, .leaderConnectionLost(leader: 1), at: 5_000)
            nodes.sample(2, at: 9_000)
        case .leaderResumed, .leaderRejoined:
            nodes.process(1, scare == .leaderResumed ? .paused : .isolated, at: 5_000)
            nodes.process(1, .running, at: 5_300)
        case .leaderResumedDuringPreVote:
            nodes.process(1, .paused, at: 5_000)
            for id in [2, 3, 4] as [MemberID] { nodes.timeOut(id, at: 6_000) }
            nodes.process(1, .running, at: 6_001)
            for id in [2, 3, 4] as [MemberID] { nodes.raft(id, .leaderChanged(1), at: 6_002) }
        }
        switch loss {
        case .kill: nodes.process(1, .dead(reason: "killed"), at: 60_000)
        case .transfer: nodes.raft(1, .transferStarted(to: 2), at: 60_000)
        case .hang: nodes.timeOut(2, at: 61_000)
        case .partition:
            nodes.raft(1, .roleChanged(.follower), at: 60_900)
            nodes.timeOut(2, at: 61_000)
        }
        #expect(nodes.elect(at: 61_050) == 1_050)
    }

    @Test func aLeaderThatResumesTooLateWasLostSinceItsPause() {
        var nodes = Playground()
        nodes.process(1, .paused, at: 5_000)
        for id in [2, 3, 4] as [MemberID] { nodes.timeOut(id, at: 6_020) }
        nodes.process(1, .running, at: 6_030)
        #expect(nodes.elect(at: 6_040) == 1_040)
    }

    /// At first only one member responds, and it loses its leader for a moment.
    @Test func aPolledLeaderThatKeepsItsTermWasNotLost() {
        var knowledge = ClusterKnowledge(ClusterState(name: "e", kind: .attached), at: Moment(milliseconds: 0))
        let members = ([1, 2, 3] as [MemberID]).map {
            ListedMember(id: $0, name: "e\($0)", endpoint: "h\($0):2379", isLearner: false)
        }
        knowledge.apply(.members(members, isChange: false), at: .epoch)
        func poll(_ member: MemberID, leader: MemberID, term: Term = 2, at milliseconds: Int64) {
            let response = statusResponse(
                member: member, leader: leader, term: term, raftIndex: 9 + term.rawValue, appliedIndex: 9, revision: 5,
                version: "3.5.16", databaseBytes: 1, databaseInUseBytes: 1, isLearner: false,
                latency: .microseconds(300))
            knowledge.apply(.status(response, sentAt: nil), at: Moment(milliseconds: milliseconds))
        }
        poll(2, leader: 1, at: 100)
        poll(2, leader: 0, at: 200)
        for member in [2, 3, 1] as [MemberID] { poll(member, leader: 1, at: 1_000) }
        knowledge.apply(
            .noResponse(MissedProbe(1, reason: "refused", isRefusal: true, isFinal: true)),
            at: Moment(milliseconds: 60_000))
        poll(2, leader: 2, term: 3, at: 61_000)
        #expect(knowledge.takeEvents().last?.election?.lostAt == Moment(microseconds: 60_000_000))
    }

    @Test func aLeaderIsLostWithTheLinkThatItsMajorityNeeded() {
        var nodes = Playground()
        for (node, start) in [(4, 5_000), (5, 9_000)] as [(MemberID, Int64)] {
            nodes.cut(node, at: start)
            for time in stride(from: start + 1_000, to: 21_000, by: 1_000) { nodes.timeOut(node, at: time) }
        }
        nodes.cut(2, at: 20_000)
        #expect(nodes.elect(at: 21_300) == 1_300)
    }

    @Test func aTimerInSlowMotionRanTenTimesAsLong() {
        var nodes = Playground()
        nodes.knowledge.apply(
            .time(ClusterTime(mode: .slow, atMicroseconds: 1_000_000)), at: Moment(milliseconds: 1_000))
        nodes.timeOut(2, at: 30_000)
        #expect(nodes.elect(at: 31_000) == 1_100)
    }

    /// The owner of a process learns of its end after its peers do.
    @Test func aBrokenConnectionDatesAKillThatIsReportedLater() {
        var nodes = Playground()
        nodes.raft(2, .leaderConnectionLost(leader: 1), at: 5_000)
        nodes.sample(2, at: 5_002)
        nodes.process(1, .dead(reason: "killed"), at: 5_030)
        #expect(nodes.elect(at: 5_040) == 40)
    }
}
