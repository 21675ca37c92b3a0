import Base
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The diagram's scene: during an election, in slow motion and in a replay.
extension OverviewScreen {
    /// The election that `p` plays.
    var lastElection: Election? { world.elections.elections.last.flatMap { $0.cause == .firstLeader ? nil : $0 } }

    var playObstacle: Obstacle? {
        guard replay != nil || ClusterLines(cluster: cluster).isOwn else {
            return Obstacle("only Quarterdeck's nodes report their timers and votes: 4 has the steps", .unrelated)
        }
        guard let election = lastElection, world.elections.pending == nil else {
            return Obstacle("no finished election to replay", .unrelated)
        }
        guard world.elections.hasFrames(at: election.lostAt) else {
            return Obstacle("the timers and messages of that election are not known: 4 has its steps", .unrelated)
        }
        return tableObstacle
    }

    mutating func switchPlay() {
        console.electionReplay = isAnimated ? nil : lastElection.flatMap { ElectionReplay($0, in: world.elections) }
        guard isAnimated else { return }
        state.prefersTable = false
        panel = .nodes
    }

    var isAnimated: Bool { console.electionReplay != nil }

    mutating func animate() { if console.electionReplay?.advance() == false { console.electionReplay = nil } }

    mutating func settleScene() {
        let history: ElectionHistory = world.elections
        if let played = console.electionReplay {
            // The present matters more as soon as the leader is lost again.
            if let election = lastElection, election.number == played.election, history.pending == nil,
                !layout(bodyRect).diagram.isEmpty
            {
                return state.scene = ElectionScene(of: election, at: played.moment, in: world)
            }
            console.electionReplay = nil
        }
        state.scene = nil
        let isSlowed: Bool = history.time.now.mode != .normal
        guard isSlowed || history.pending != nil else { return }
        let scene = ElectionScene(of: history.pending, at: nil, in: world)
        let isElecting = history.pending.flatMap(PictureText(scene.picture, [], in: history).headline) != nil
        if scene.picture.hasFrames, isSlowed || isElecting { state.scene = scene }
    }

    /// Timers and messages move smoothly, unless the time is held or the election does not end.
    var sceneDue: Moment? {
        guard let scene = state.scene, !scene.isReplay else { return nil }
        let text = PictureText(scene.picture, [], in: world.elections)
        let isMoving = timeMode == .slow || timeMode == .normal && scene.election.map { text.isNews($0.lostAt) } == true
        return isMoving ? now.later(by: .milliseconds(Model.animationMilliseconds)) : nil
    }
}
