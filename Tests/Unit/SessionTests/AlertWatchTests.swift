import Base
import Foundation
import Testing
@testable import QuarterdeckModel
@testable import QuarterdeckSession

/// Rows for the alert rules, of what a console hears.
@Suite struct AlertWatchTests {
    private static func at(_ seconds: Int64) -> Moment { Moment(milliseconds: 1_763_923_327_000 + seconds * 1_000) }

    private static func cluster(_ connection: ConnectionState = .connected) -> ClusterState {
        var state = ClusterState(
            name: "c", kind: .attached, connection: connection, members: [1, 2].map { MemberState(id: $0, name: "n\($0)", endpoint: "h:\($0)", role: .follower, health: .up) })
        state.members[0].term = 4
        state.members[1].health = .unreachable(since: at(0), reason: "no route")
        (state.members[0].dbSizeBytes, state.members[0].quotaBytes) = (960, 1_000)
        return state
    }

    @Test func whatIsCountedBetweenTwoRowsIsInTheSecond() throws {
        var watch = AlertWatch(now: Self.at(0))
        watch.receive(.cluster(Self.cluster()), at: Self.at(0))
        var histogram = LatencyHistogram(boundsMicroseconds: [1_000, 2_000])
        histogram.record(microseconds: 1_500)
        for _ in 0..<3 {
            watch.receive(
                .metrics([MetricsSample(node: 1, at: Self.at(1), spanMilliseconds: 1_000, walFsync: histogram, proposalsFailed: 2, leaderChanges: 1, quotaBytes: 1_000)]),
                at: Self.at(1))
        }
        let elected = ClusterEvent(
            id: 7, at: Self.at(2), kind: .elected(leader: "n1", previous: "n2", fromTerm: 1, term: 2, unavailableMilliseconds: nil, toleranceMilliseconds: nil))
        watch.receive(.events([elected]), at: Self.at(0))
        var later = Self.cluster()
        later.members[0].term = 7
        watch.receive(.cluster(later), at: Self.at(0))
        // Told again when more is known of it.
        watch.receive(.events([elected]), at: Self.at(0))
        watch.close(at: Self.at(10))
        watch.close(at: Self.at(20))
        #expect(watch.window.count == 2 && watch.window.map(\.spanMilliseconds) == [10_000, 10_000])
        let row = watch.window[0]
        #expect(row.elections == 1 && row.members[0].fsync?.total == 3 && row.members[0].failedProposals == 6 && row.members[0].leaderChanges == 3)
        #expect(row.problems.map(\.kind) == [.nearlyFull(1), .unseen])
        #expect(watch.window[1].elections == 0 && watch.window[1].members[0].fsync == nil)
        #expect(AlertRules.alerts(in: watch.window).map(\.rule) == [.databaseNearQuota])
    }

    @Test func nothingIsSaidOfAClusterThatDoesNotAnswerAndMemoryIsBounded() {
        var watch = AlertWatch(now: Self.at(0))
        watch.receive(.cluster(Self.cluster()), at: Self.at(0))
        for second in 1...10_000 { watch.close(at: Self.at(Int64(second) * 10)) }
        #expect(watch.window.count == 127)
        watch.receive(.cluster(Self.cluster(.lost(since: Self.at(0), reason: "refused"))), at: Self.at(0))
        watch.close(at: Self.at(100_010))
        #expect(watch.window.isEmpty)
    }

    @Test func slowMotionAddsNoRow() {
        var watch = AlertWatch(now: Self.at(0))
        var leaderless = Self.cluster()
        leaderless.members[0].hearsLeader = false
        watch.receive(.time(ClusterTime(mode: .held)), at: Self.at(1))
        watch.receive(.cluster(leaderless), at: Self.at(2))
        for row in 1...60 { watch.close(at: Self.at(Int64(row) * 10)) }
        watch.receive(.time(ClusterTime(mode: .normal)), at: Self.at(605))
        watch.close(at: Self.at(610))
        #expect(watch.window.isEmpty)
        watch.close(at: Self.at(620))
        #expect(watch.window.count == 1 && watch.window[0].problems.count > 0)
        #expect(watch.window[0].problems.allSatisfy { $0.kind == .unseen || $0.since ?? Self.at(0) > Self.at(600) })
    }

    /// The alerts after four elections in two minutes, each a second after `cause`.
    private static func alerts(afterElectionsWith cause: ClusterEvent.Kind, termsEach: UInt64 = 1) -> [Alert.Rule] {
        var watch = AlertWatch(now: at(0))
        var state = cluster()
        (state.members[1].health, state.members[0].dbSizeBytes) = (.up, 10)
        for round in UInt64(1)...4 {
            let second = Int64(round) * 30
            watch.receive(.cluster(state), at: at(second - 10))
            watch.close(at: at(second - 10))
            watch.receive(.events([ClusterEvent(id: 2 * round, at: at(second), kind: cause)]), at: at(second))
            if termsEach > 0 {
                let election = ClusterEvent.Kind.elected(
                    leader: "n1", previous: "n2", fromTerm: nil, term: Term(4 + round), unavailableMilliseconds: nil,
                    toleranceMilliseconds: nil)
                let event = ClusterEvent(id: 2 * round + 1, at: at(second), kind: election)
                watch.receive(.events([event]), at: at(second + 1))
            }
            state.members[0].term = Term(4 + round * termsEach)
            watch.receive(.cluster(state), at: at(second + 1))
            let sample = MetricsSample(node: 1, at: at(second + 2), spanMilliseconds: 1_000, leaderChanges: 2)
            watch.receive(.metrics([sample]), at: at(second + 2))
            watch.close(at: at(second + 5))
        }
        return AlertRules.alerts(in: watch.window).map(\.rule)
    }

    @Test func electionsThatTheUserHasCausedAreNoAlert() {
        func death(byYou: Bool) -> ClusterEvent.Kind {
            .memberDown(member: "n2", reason: "", byYou: byYou, wasLeader: true)
        }
        #expect(Self.alerts(afterElectionsWith: death(byYou: false)) == [.leaderChanges])
        #expect(Self.alerts(afterElectionsWith: death(byYou: true)).isEmpty)
        #expect(Self.alerts(afterElectionsWith: .transferRequested(from: "n2", to: "n1")).isEmpty)
    }

    @Test func aLeaderThatAMemberFindsAgainIsNoLeaderChange() {
        #expect(Self.alerts(afterElectionsWith: .memberUp(member: "n1", afterMilliseconds: 1), termsEach: 0).isEmpty)
    }

    @Test func alertsAreRecorded() throws {
        let alert = Alert(.slowFsync, .critical, subject: "n1", since: Self.at(0), reason: "a.", remedy: "b.")
        let line = try JSONEncoder().encode(RecordedEvent(at: Self.at(1), event: .alerts(AlertNews(active: [alert], began: [alert], rings: true))))
        guard case .alerts(let news) = try JSONDecoder().decode(RecordedEvent.self, from: line).event else { Issue.record("no alerts"); return }
        #expect(news == AlertNews(active: [alert]))
    }
}
