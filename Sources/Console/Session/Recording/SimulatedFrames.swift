import Base
import Client
import QuarterdeckModel
import Replica
import Server

/// The frames of a simulated run. They take the same way as those of real nodes, through the stream's format.
///
/// A real node has a timer for the turns that it has left out. A timer would change a simulated run, so here the turn
/// of another member triggers that frame.
struct SimulatedFrames {
    private struct Member {
        var recorder = FrameRecorder()
        var replica: Replica
        /// Its last turn, by its own clock and by the recording's.
        var turnedAt: (own: Instant, microseconds: Int64)
    }

    private var members: [Member] = []
    private var thinner = FrameThinner()

    mutating func take(_ turn: FrameRecorder.Turn, at microseconds: Int64, _ reaches: (MemberID) -> Bool) -> [NodeFrame]
    {
        let time = Instant.zero + .microseconds(microseconds)
        let id = turn.replica.id
        let place = members.firstIndex { $0.replica.id == id } ?? members.count
        if place == members.count { members.append(Member(replica: turn.replica, turnedAt: (turn.now, microseconds))) }
        members[place].turnedAt = (turn.now, microseconds)
        let frame = members[place].recorder.frame(of: turn, at: time, wallMicroseconds: microseconds, reaches: reaches)
        let overdue = members.indices.filter { members[$0].recorder.deadline <= time }
        return (overdue.compactMap { lastFrame(of: $0, at: time) } + [frame].compactMap(\.self)).flatMap { sent($0) }
    }

    /// The member's process has ended, and with it the turns that it had not reported.
    mutating func end(_ id: MemberID) { members.removeAll { $0.replica.id == id } }

    private mutating func lastFrame(of place: Int, at time: Instant) -> NodeFrame? {
        let (own, microseconds) = members[place].turnedAt
        let turn = FrameRecorder.Turn(members[place].replica, now: own)
        return members[place].recorder.frame(of: turn, at: time, wallMicroseconds: microseconds) { _ in true }
    }

    private mutating func sent(_ frame: NodeFrame) -> [NodeFrame] {
        let observation = MemberObservation(ObserverMessage.response(member: frame.node, frames: [frame]))
        return observation.nodeFrames.map { thinner.thinned($0) }
    }
}
