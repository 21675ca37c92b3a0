import Base
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The nodes as their frames show them: during an election, in slow motion and in a replay.
struct ElectionScene: Sendable {
    /// nil: no election is under way at this moment.
    var election: Election?
    var picture: ClusterPicture
    var ballots: [Ballot] = []
    /// The newest first.
    var traffic: [Transit] = []
    var isReplay = false
}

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
        state.replayed = state.replayed == nil ? lastElection.map { ($0.number, StepPlayer()) } : nil
        guard state.replayed != nil else { return }
        state.prefersTable = false
        panel = .nodes
    }

    var isAnimated: Bool { state.replayed != nil }

    mutating func animate() {
        guard let (number, player) = state.replayed, let election = world.elections.election(number) else { return }
        state.replayed = player.next(in: world.elections.summary(of: election)).map { (number, $0) }
    }

    mutating func settleScene() {
        let history: ElectionHistory = world.elections
        if let (number, player) = state.replayed {
            // The present matters more as soon as the leader is lost again.
            if let election = lastElection, election.number == number, history.pending == nil,
                !layout(bodyRect).diagram.isEmpty,
                case let steps = history.summary(of: election), player.step < steps.count
            {
                state.scene = scene(of: election, history.picture(at: player.moment(in: steps)))
                state.scene?.isReplay = true
                return
            }
            state.replayed = nil
        }
        state.scene = nil
        let isSlowed: Bool = history.time.now.mode != .normal
        guard isSlowed || history.pending != nil else { return }
        let picture: ClusterPicture = history.picture(at: history.present)
        let isElecting = history.pending.flatMap(PictureText(picture, [], in: history).headline) != nil
        if picture.hasFrames, isSlowed || isElecting { state.scene = scene(of: history.pending, picture) }
    }

    private func scene(of election: Election?, _ picture: ClusterPicture) -> ElectionScene {
        let history: ElectionHistory = world.elections
        let traffic: [Transit] = history.traffic(at: picture.at)
        return ElectionScene(
            election: election, picture: picture, ballots: election.map { history.ballots(of: $0, in: picture) } ?? [],
            traffic: traffic.filter(\.isOnTheWay).reversed() + traffic.filter { !$0.isOnTheWay })
    }

    /// Timers and messages move smoothly, unless the time is held or the election does not end.
    var sceneDue: Moment? {
        guard let scene = state.scene, !scene.isReplay else { return nil }
        let text = PictureText(scene.picture, [], in: world.elections)
        let isMoving = timeMode == .slow || timeMode == .normal && scene.election.map { text.isNews($0.lostAt) } == true
        return isMoving ? now.later(by: .milliseconds(Model.animationMilliseconds)) : nil
    }
}
