import Base
import Testing

@testable import Raft

@Suite struct ForwardRetryTests {
    /// The numbers of the heartbeats at which the follower sends a command again.
    private func retries(of follower: Single, heartbeats: Int) -> [Int] {
        (1...heartbeats).filter { _ in
            follower.wait(beat)
            let sent = follower.receive(.heartbeat(commit: .zero, round: .none), from: 2, term: 1).sent(to: 2)
            return sent.contains { if case .forward = $0 { true } else { false } }
        }
    }

    @Test func retriesSlowDownUntilTheLeaderConfirmsAMessage() {
        let follower = Single()
        follower.receive(.heartbeat(commit: .zero, round: .none), from: 2, term: 1)
        follower.step(.propose(payloads: [[1]]))
        #expect(retries(of: follower, heartbeats: 60) == [5, 15, 35, 55])
        let stream = follower.core.follow.commands.stream
        follower.receive(.forwardTaken(stream: stream, number: 1, through: 1, refused: nil), from: 2, term: 1)
        follower.step(.propose(payloads: [[2]]))
        #expect(retries(of: follower, heartbeats: 10) == [5])
    }
}
