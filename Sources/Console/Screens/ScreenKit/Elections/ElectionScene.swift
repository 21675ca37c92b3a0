import Base
import QuarterdeckModel
import QuarterdeckMonitoring

/// The nodes and their messages at one instant. The diagram draws it in place of the verdict.
package struct ElectionScene: Sendable {
    /// nil: no election is under way at this moment, or has just ended.
    package var election: Election?
    package var picture: ClusterPicture = ClusterPicture()
    package var ballots: [Ballot] = []
    /// Those on their way, oldest first, and then those that have just ended, newest first.
    package var traffic: [Transit] = []
    /// It is a moment of the past.
    package var isReplay: Bool = false
    /// A leader works at normal speed. The heartbeats and writes are then too quick to be drawn at their own times.
    package var isCalm: Bool = false
    /// The names of the programs with a call that waits.
    package var waitingPrograms: Set<String> = []

    package init() {}

    /// - Parameter moment: nil: the present.
    package init(of election: Election?, at moment: Moment?, in world: World) {
        let history: ElectionHistory = world.elections
        self.election = election
        isReplay = moment != nil
        picture = history.picture(at: moment ?? history.present)
        if moment == nil { picture.complete(from: world.cluster, samples: world.samples) }
        ballots = election.map { history.ballots(of: $0, in: picture) } ?? []
        isCalm = moment == nil && history.time.now.mode == .normal && picture.leader != nil
        guard isCalm else {
            traffic = history.traffic(at: picture.at)
            return
        }
        let passage = WritePassage(picture, in: history)
        (picture, traffic) = (passage.picture, passage.traffic)
    }
}

extension ConsoleUser {
    /// A key that changes the nodes or their speed ends a replay.
    /// - Parameter isPast: the picture shows a moment of the past, which the caller then leaves.
    /// - Returns: true if that is all that the key does, since the user has aimed at the nodes of the past.
    package mutating func endsReplay(_ verb: Verb, isPast: Bool) -> Bool {
        if verb.takesNode || verb == .slowMotion { console.electionReplay = nil }
        guard isPast, verb.takesNode else { return false }
        say("nothing was done: that was a replay · these are the nodes now", .warn)
        return true
    }
}
