import Base
import Client
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// Facts that were true once must not be shown as current.
@Suite struct StaleStateTests {
    private func screen(_ session: Session) -> String { view(session.model).lines.joined(separator: "\n") }

    @Test func anOldSampleOfALeaseIsNotItsEnd() throws {
        var session = LeasesTests.play(.few)
        session.type(":go /svc/api/10.0.0.1:8080\n")
        session.wait(500)
        let lease = try #require(session.model.screens[KeysScreen.self].value.current?.lease)
        let then = session.model.now.earlier(by: .minutes(1))
        session.model.world.leases = [LeaseState(id: lease, grantedSeconds: 30, leftSeconds: 25, sampledAt: then)]
        #expect(!screen(session).contains("has ended"))
        session.model.world.leases[0].leftSeconds = -1
        #expect(screen(session).contains("has ended"))
    }

    @Test func aListThatAnElectionDelayedIsReadAgainSoon() {
        var session = LeasesTests.play(.few)
        session.tell(.leases(.list(LeaseList(ids: [], count: 0, source: .leader, tookMilliseconds: 3_000))))
        session.wait(6_000)
        #expect(session.model.screens[LeasesScreen.self].rows.count == 8)
    }

    @Test func termsAndRevisionsBeginAnewInAnotherHistory() {
        var session = LeasesTests.play(.none)
        var state = session.model.cluster
        for index in state.members.indices { state.members[index].term = 1 }
        (state.historyNumber, state.revision) = (1, 1)
        session.tell(.cluster(state))
        #expect(session.model.cluster.revision == 1 && session.model.elections.terms.map(\.term) == [1])
    }

    @Test func theLoginFormReportsThatTheRefusalHasEnded() {
        var session = LeasesTests.play(.none)
        var state = session.model.cluster
        state.connection = .refused(since: session.model.now, reason: "authentication failed")
        session.tell(.cluster(state))
        session.tell(.accounts(.refused(.root, reason: "authentication failed")))
        state.connection = .connected
        session.tell(.cluster(state))
        #expect(screen(session).contains("accepts the earlier login") && !screen(session).contains("failed"))
    }

    @Test func aRevisionOfANewHistoryHasItsOwnRow() throws {
        var session = LeasesTests.play(.none)
        session.type(":watch /x/\n")
        let id = try #require(session.model.screens[WatchScreen.self].selected?.id)
        for value in ["earlier", "current"] {
            var kv = KeyValue()
            (kv.key, kv.value) = (Array("/x/a".utf8), Array(value.utf8))
            (kv.createRevision, kv.modRevision, kv.version) = (4, 4, 1)
            session.tell(.newHistory(reason: "the cluster went back", revision: 3))
            session.tell(.watch(id, .events([ReceivedEvent(WatchEvent(kind: .put, kv: kv), at: session.model.now)])))
            session.wait(2_000)
        }
        #expect(screen(session).ranges(of: "earlier").count == 1, "\(screen(session))")
    }

    @Test func neitherAPauseNorAnElectionShowsHowOftenALeaseIsRenewed() {
        func interval(secondSampleAt second: Int64, electedAt: Moment? = nil) -> Int64? {
            var facts = LeaseFacts(heardAt: Moment(milliseconds: 0))
            for at in [0, second].map({ Moment(milliseconds: 1_000 * $0) }) {
                let state = LeaseState(id: 1, grantedSeconds: 10, leftSeconds: 9, sampledAt: at)
                facts.hear(LeaseReading(id: 1, state: state), at: at, electedAt: electedAt)
            }
            return facts.intervalSeconds
        }
        #expect(interval(secondSampleAt: 3) == 3 && interval(secondSampleAt: 21) == nil)
        #expect(interval(secondSampleAt: 3, electedAt: Moment(milliseconds: 2_500)) == nil)
    }

    @Test func aRefusedStatusIsNotAMissingLeader() {
        var session = LeasesTests.play(.none)
        var state = session.model.cluster
        state.kind = .attached
        for index in state.members.indices {
            state.members[index].refusal = "etcdserver: user name is empty"
            (state.members[index].role, state.members[index].hearsLeader) = (.unknown, true)
        }
        session.tell(.cluster(state))
        #expect(session.model.world.leader == nil && !session.model.lacksLeader)
    }

    @Test func aLargeDirectoryFollowsChangesWithoutARequest() {
        var link = SlowLink((0..<6_000).map { Key("/big/\($0 % 2)/\($0)") } + [Key("/other")], delay: 0...0)
        link.type(":go /big/\n")
        link.rest()
        let count = link.session.commands.count
        link.session.cluster.put("/big/1/new", "x")
        link.wait(20_000)
        #expect(link.session.screen.contains("3,001 keys"))
        #expect(link.session.commands.count == count)
    }
}
