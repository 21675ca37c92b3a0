import Base
import Raft
import Replica

/// Repeats a peer's last heartbeat, or its last reply to one, while newer ones wait behind large messages.
///
/// On a slow link the bytes that arrive show that the peer is alive. Without this, a follower would campaign, or a
/// leader would step down, in the middle of a large frame. Consensus accepts repeated messages. The repetition has the
/// term of the original, no commit index and no read round, so it commits nothing and confirms no read.
///
/// One for each incoming connection. Confined to the replica loop.
struct HeartbeatStandIn {
    private var latest: (from: MemberID, to: MemberID, term: Term, isFromLeader: Bool)?
    /// Since then a frame has always been incomplete, and no heartbeat or reply has been delivered.
    private var waitingSince: Instant?

    /// Call after each read, with its events. Appends a repetition if one is due.
    /// - Parameters:
    ///   - isInFrame: the read has left a frame incomplete.
    ///   - now: evaluated only in that case.
    mutating func afterRead(
        _ events: inout [ReplicaEvent], isInFrame: Bool, interval: TimeSpan, now: @autoclosure () -> Instant
    ) {
        for case .peer(let peer) in events {
            guard case .raft(let message) = peer.body else { continue }
            switch message.body {
            case .heartbeat:
                latest = (message.from, message.to, message.term, true)
                waitingSince = nil
            case .heartbeatReply:
                latest = (message.from, message.to, message.term, false)
                waitingSince = nil
            case .append:
                // A new leader's first append precedes its first heartbeat.
                latest = (message.from, message.to, message.term, true)
            default: break
            }
        }
        guard isInFrame, let latest else {
            waitingSince = nil
            return
        }
        let now = now()
        let since = waitingSince ?? now
        waitingSince = since
        guard now - since >= interval else { return }
        waitingSince = now
        let body: Message.Body =
            latest.isFromLeader ? .heartbeat(commit: .zero, round: .none) : .heartbeatReply(round: .none)
        let message = Message(from: latest.from, to: latest.to, term: latest.term, body: body)
        events.append(.peer(PeerMessage(from: latest.from, to: latest.to, body: .raft(message))))
    }
}
