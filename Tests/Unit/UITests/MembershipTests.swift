import Foundation
import Testing
@testable import QuarterdeckClusterScreens
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

extension Sample {
    /// A cluster that is asked from outside, some seconds after a change.
    static func polled(_ session: inout Session, _ change: (inout ClusterState, Moment) -> Void) {
        var state = session.model.cluster
        change(&state, session.model.now)
        for _ in 0..<12 {
            for index in state.members.indices where state.members[index].isUp { state.members[index].sampledAt = session.model.now }
            session.tell(.cluster(state))
            session.wait(1_000)
        }
        session.tell(.cluster(state))
    }

    /// All that a port-forward to one member shows. n3 leads.
    static func reachOnly(_ index: Int, _ state: inout ClusterState, now: Moment) {
        for other in state.members.indices {
            let member = state.members[other]
            if other == index {
                state.members[other].hearsLeader = true
                continue
            }
            state.members[other] = MemberState(id: member.id, name: member.name, endpoint: "\(member.name).etcd:2379", role: member.role == .leader ? .leader : .unknown,
                                               presence: .unknown(since: now, reason: "cannot resolve \(member.name).etcd"))
            if member.role == .leader { state.members[other].term = member.term }
        }
    }

    /// Status is refused; that somebody leads shows in how.
    static func refuse(_ state: inout ClusterState) {
        state.members = state.members.map { old in
            var member = MemberState(id: old.id, name: old.name, endpoint: old.endpoint, presence: .answers)
            member.refusal = "etcdserver: permission denied"
            member.hearsLeader = true
            return member
        }
    }

    /// n1 and n2 are killed while n3 leads, which steps down a second later.
    static func loseMajority(_ session: inout Session) {
        polled(&session) { _, _ in }
        let now = session.model.now
        let events = (0..<2).map { ClusterEvent(id: 70 + UInt64($0), at: now, kind: .memberDown(member: "n\($0 + 1)", reason: "connection refused", byYou: false, wasLeader: false)) }
        session.tell(.events(events))
        polled(&session) { state, now in
            for index in 0..<2 {
                state.members[index].presence = .down(since: now, reason: "connection refused")
                state.members[index].role = .unknown
            }
            state.members[2].role = .unknown
            state.members[2].hearsLeader = false
        }
        session.tell(.events([ClusterEvent(id: 80, at: now.later(by: .milliseconds(1_200)), kind: .leaderLost(previous: "n3", term: 12))]))
    }
}

/// What the screens say of members, the leader and the quorum, where not everything can be known.
@Suite struct MembershipTests {
    private static let wide = Size(columns: 160, rows: 50)

    /// Everything that is on some screen.
    private static func views(_ session: Session) -> [String] {
        ["1", "4", "5"].map { key in
            var session = session
            session.press(KeyPress(Character(key)))
            return session.screen
        }
    }

    @Test func oneReachableMemberOfAHealthyClusterIsNoLostQuorum() {
        var session = Scene.play(.oneReached, Self.wide)
        for screen in Self.views(session) {
            #expect(!screen.contains("no quorum") && !screen.contains("no leader") && !screen.contains("writes wait") && !screen.contains("✕ down"), "\(screen)")
            #expect(screen.contains("♛ n3"), "the header names the leader")
        }
        #expect(session.model.problems.map(\.cause) == ["n2 and n3 cannot be reached from this machine (cannot resolve n2.etcd). A majority works, since there is a leader."])
        #expect(session.model.quorumFacts().holds)
        #expect(session.model.elections.pending == nil)
        let now = session.model.now
        #expect(session.model.elections.lanes.map { $0.state(at: now) } == [.follower, .unknown, .leader])
        session.press(KeyPress(":"))
        session.type("lead n3")
        #expect(session.screen.contains("n3 leads already"))
        session.press(.escape)
        session.press(KeyPress("L"))
        #expect(session.screen.contains("n3 leads and cannot be reached from here: only it can transfer leadership"))
    }

    /// The one that can be reached hears from no leader: that is known, and by whom.
    @Test func noLeaderIsSaidByWhoeverKnowsIt() {
        var session = Session(Self.wide, kind: .attached, mode: .ask)
        Sample.polled(&session) { state, now in
            Sample.reachOnly(0, &state, now: now)
            (state.members[0].role, state.members[0].hearsLeader, state.members[2].role) = (.unknown, false, .unknown)
        }
        #expect(session.screen.contains("No leader: n1 has none. Writes and linearizable reads wait."))
        #expect(!session.model.quorumFacts().holds)
        // Nobody answers any more: then nothing is known.
        Sample.polled(&session) { state, now in state.members[0].presence = .unknown(since: now, reason: "no answer") }
        #expect(session.screen.contains("leader not known") && !session.model.problems.contains { $0.cause.contains("No leader") })
        #expect(session.model.quorumFacts().isOpen)
    }

    @Test func refusedFiguresAreAMatterOfRights() {
        let session = Scene.play(.noRights, Self.wide)
        for screen in Self.views(session) { #expect(!screen.contains("✕ down") && !screen.contains("no quorum") && !screen.contains("no leader")) }
        #expect(session.screen.components(separatedBy: "permission denied").count == 2, "the reason is said once")
        #expect(session.screen.contains("The members answer, but only the root role may read their status (etcdserver: permission denied)."))
        #expect(session.screen.contains("3/3") && session.screen.contains("│ answers "))
    }

    @Test func aLostMajorityIsToldAsPausedAndNotAsDown() {
        var cluster = Scene.play(.majorityLost, Self.wide).model.cluster
        cluster.kind = .playground
        var knowledge = ClusterKnowledge()
        let start = cluster.members[0].presence.since ?? .epoch
        var before = cluster
        for index in 0..<3 {
            before.members[index].presence = .answers
            before.members[index].role = index == 2 ? .leader : .follower
            before.members[index].hearsLeader = true
        }
        knowledge.apply(.published(.cluster(before)), at: start.earlier(by: .seconds(1)))
        // A pause takes effect a moment after its request.
        let pause = ActiveFault(id: 1, fault: .pause(cluster.members[1].id), since: start.earlier(by: .milliseconds(5)))
        knowledge.apply(.faults([pause]), at: start)
        for index in 0..<2 { cluster.members[index].presence = .paused(since: start) }
        knowledge.apply(.published(.cluster(cluster)), at: start.later(by: .seconds(3)))
        #expect(knowledge.elections.pending?.causeText == "majority lost: n1 n2 missing")
        #expect(knowledge.elections.pending?.steps.first?.text == "You paused n2")
    }

    @Test func theLastMemberLeadsNobody() throws {
        var session = Scene.play(.majorityLost, Self.wide)
        session.press("t")
        let row = try #require(session.grid.lines.first { $0.contains("● no leader") })
        #expect(row.contains("48,230") && row.contains("12.4 MB"), "its figures are known: \(row)")
        #expect(session.screen.contains("No quorum: 1 of 3 voters works. 2 are needed: writes wait for n1 or n2."))
        let elections = session.model.elections
        let now = session.model.now
        #expect(elections.lanes[2].state(at: now) == .noLeader)
        #expect(!elections.hasHeartbeat(from: now.earlier(by: .seconds(5)), to: now.earlier(by: .seconds(4))))
        #expect(elections.pending?.causeText == "majority lost: n1 n2 down")
        // One comes back, minutes later: the reason is the same.
        session.wait(120_000)
        var state = session.model.cluster
        (state.members[0].presence, state.members[0].role, state.members[0].term) = (.answers, .follower, 13)
        (state.members[2].role, state.members[2].hearsLeader, state.members[2].term) = (.leader, true, 13)
        session.tell(.events([ClusterEvent(id: 90, at: session.model.now, kind: .memberUp(member: "n1", afterMilliseconds: 130_000)),
                              ClusterEvent(id: 91, at: session.model.now.later(by: .milliseconds(900)), kind: .elected(leader: "n3", previous: "n3", fromTerm: 12, term: 13, unavailableMilliseconds: 131_000, toleranceMilliseconds: 250))]))
        session.tell(.cluster(state))
        #expect(session.model.elections.elections.last?.causeText == "majority lost: n1 n2 down")
        #expect(session.model.elections.pending == nil)
    }

    // MARK: Members that the cluster lacks

    /// n1 is in trouble, n3 leads. The screen is Members, with n2 selected.
    private static func trouble(_ change: (inout ClusterState, Moment) -> Void) -> Session {
        var session = Session(wide, kind: .attached, mode: .ask)
        Sample.polled(&session) { state, now in
            for index in state.members.indices { state.members[index].hearsLeader = true }
            change(&state, now)
        }
        session.press(KeyPress("6"))
        if session.model.panel == .bench { session.press(KeyPress(.tab)) }
        session.press(KeyPress("g"), KeyPress("j"))
        return session
    }

    @Test(arguments: [false, true]) func onlyEtcdIsAwayDuringADefragmentation(isOurEngine: Bool) {
        var session = Self.trouble { state, _ in
            for index in state.members.indices {
                (state.members[index].dbSizeBytes, state.members[index].dbSizeInUseBytes) = (900_000_000, 200_000_000)
                state.members[index].isQuotaOnUsedBytes = isOurEngine ? true : nil
            }
        }
        session.press(KeyPress("F"))
        #expect(session.screen.contains("It keeps serving") == isOurEngine && session.screen.contains("can be freed"), "\(session.screen)")
        session.press(.escape)
        session.press(KeyPress("1"))
        #expect(session.screen.contains("unused space in it"), "\(session.screen)")
    }

    private static func isHeard(_ quiet: Int64, isConnected: Bool = true) -> (inout ClusterState, Moment) -> Void {
        { state, now in
            state.members[0].presence = .unknown(since: now, reason: "no answer within 1 s")
            state.members[0].role = .unknown
            state.members[2].peers = [PeerContact(id: Sample.id(0), isConnected: isConnected, quietMilliseconds: quiet, at: now.later(by: .seconds(12)))]
        }
    }

    private static let outlook = "If one more fails, every write waits."

    @Test(arguments: [
        ("≠●● 2/3", "n1 is isolated from the others (it has no leader, and they have one). " + outlook),
        ("‖●● 2/3", "n1 has not answered from this machine for 12 s, and n3 receives nothing from it. " + outlook),
        ("✕●● 2/3", "n1 has not answered from this machine for 12 s, and n3 has no connection to it. " + outlook),
    ])
    func aMemberThatTheClusterLacksDoesNotCount(pips: String, cause: String) {
        var session = Self.trouble { state, now in
            switch pips.first {
            case "≠": (state.members[0].role, state.members[0].hearsLeader) = (.unknown, false)
            case "‖": Self.isHeard(8_000)(&state, now)
            default: Self.isHeard(8_000, isConnected: false)(&state, now)
            }
        }
        #expect(session.screen.contains(pips) && session.model.problems.map(\.cause) == [cause])
        session.press(KeyPress("D"))
        #expect(session.screen.contains("Remove n2") && session.screen.contains("THIS STOPS THE CLUSTER."), "\(session.screen)")
        session.press(.escape)
        session.press(KeyPress("F"))
        #expect(session.screen.contains("Defragment n2") && session.screen.contains("THIS STOPS THE CLUSTER."))
        session.press(.escape)
        session.press(KeyPress("1"))
        #expect(session.screen.contains(String(cause.prefix(40))), "the Overview has the same list")
    }

    /// A firewall between this machine and a member that works.
    @Test func aMemberThatOnlyThisMachineCannotReachIsNotGivenUp() {
        var session = Self.trouble(Self.isHeard(0))
        #expect(session.screen.contains("?●● 2/3 seen"))
        #expect(session.model.problems.map(\.cause) == [
            "n1 works with its peers, but does not respond from this machine (no answer within 1 s)."
        ])
        #expect(session.model.quorumFacts() == QuorumFacts(voters: 3, working: 3, isLed: true))
        session.press(KeyPress("k"), KeyPress("R"))
        #expect(session.screen.contains("n1 works (n3 receives data from it): add the new one first"))
        session.press(KeyPress("D"))
        #expect(session.screen.contains("It works: n3 receives data from it. It does not respond"))
    }

    /// Two of three nodes stand still.
    @Test func pausedNodesDoNotWork() {
        var session = Session(Self.wide)
        var state = session.model.cluster
        for index in 1..<3 { state.members[index].presence = .paused(since: session.model.now) }
        session.tell(.cluster(state))
        #expect(session.screen.contains("●‖‖ 1/3") && session.screen.contains("no leader"))
        #expect(session.model.problems.first?.cause == "No quorum: 1 of 3 voters works. 2 are needed: writes wait for n2 or n3.")
    }

    /// A leader on another machine that vanishes is missed here by a time limit, and the others say who follows it.
    @Test func aLeaderThatStoppedAnsweringIsTheReason() {
        var session = Session(Self.wide, kind: .attached, mode: .ask)
        Sample.polled(&session) { _, _ in }
        let now = session.model.now
        session.tell(.events([ClusterEvent(id: 70, at: now, kind: .memberUnreachable(member: "n3", reason: "no answer within 1 s", wasLeader: true))]))
        session.tell(.events([ClusterEvent(id: 71, at: now.later(by: .milliseconds(900)), kind: .elected(leader: "n1", previous: "n3", fromTerm: 12, term: 13, unavailableMilliseconds: nil, toleranceMilliseconds: 250))]))
        #expect(session.model.elections.elections.last?.causeText == "n3 stopped responding")
    }
}
