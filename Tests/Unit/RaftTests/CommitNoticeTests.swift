import Base
import Testing

@testable import Raft

@Suite struct CommitNoticeTests {
    private let pause = beat / 50

    /// One write, until both followers have it. Returns the followers that got a notice of its commit.
    @discardableResult private func write(_ leader: Single) -> [UInt64] {
        leader.step(.propose(payloads: [[1]]))
        leader.wait(pause / 4)
        leader.sync()
        let effects = [2, 3].flatMap { leader.receive(.appendAccepted(match: leader.core.lastIndex), from: $0, term: leader.term) }
        return noticed(effects, leader)
    }

    private func noticed(_ effects: [RaftEffect], _ leader: Single) -> [UInt64] {
        let last = leader.core.lastIndex
        return [2, 3].filter { effects.sent(to: $0).appends.contains { $0.entries.isEmpty && $0.commit == last } }
    }

    /// A leader whose client has written for a heartbeat interval without a pause.
    private func leaderInAStreak() -> Single {
        let leader = Single()
        leader.lead()
        leader.wait(pause)
        let end = leader.now + beat
        while leader.now + pause / 4 < end { #expect(write(leader) == [2, 3]) }
        return leader
    }

    @Test func duringAStreakTheNextWriteCarriesTheCommitIndex() {
        let leader = leaderInAStreak()
        #expect(write(leader) == [])
        let committed = leader.core.lastIndex
        let next = leader.step(.propose(payloads: [[2]]))
        #expect(next.sent(to: 2).appends.map(\.commit) == [committed] && next.sent(to: 3).appends.map(\.commit) == [committed])
    }

    @Test func theLastWriteIsAnnouncedAfterThePauseAndEndsTheStreak() {
        let leader = leaderInAStreak()
        write(leader)
        let due = leader.now + pause
        #expect(leader.core.nextDeadline == due)
        #expect(noticed(leader.waitForDeadline(), leader) == [2, 3])
        #expect(leader.core.nextDeadline > due)
        #expect(write(leader) == [2, 3])
    }

    @Test func aFollowerWithAReadGetsTheNoticeAtOnce() {
        let leader = leaderInAStreak()
        write(leader)
        #expect(noticed(leader.receive(.requestReadIndex(id: ReadID(1)), from: 3, term: leader.term), leader) == [3])
        #expect(write(leader) == [3])
    }

    @Test func aFollowerWithAWriteGetsTheNoticeAtOnce() {
        let leader = leaderInAStreak()
        leader.receive(.forward(stream: 1, number: 1, payloads: [[3]]), from: 2, term: leader.term)
        #expect(write(leader) == [2])
    }
}
