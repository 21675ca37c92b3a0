import Base
import NIOCore
import Replica

// The member's way from its start to readiness, for the client loops and the node's owner.
extension ReplicaDriver {
    /// Limits the wait for the peers' reports. It counts real time, also in slow motion.
    func beginSurvey() {
        loop.scheduleTask(in: .nanoseconds(identity.options.raft.electionTimeout.nanoseconds)) { [weak self] in
            self?.survey.stopWaiting()
            self?.reportStartProgress()
        }
    }

    /// - Parameter version: as for `AccountSurvey.record`.
    func recordRights(_ version: UInt64?, of peer: MemberID) {
        survey.record(version, of: peer)
        reportStartProgress()
    }

    /// The version that this member names to its peers. nil while it joins.
    var reportedRightsVersion: UInt64? { replica.isJoining ? nil : replica.rightsVersion }

    @inline(__always)
    func reportStartProgress() {
        if startProgress.stage != .ready { updateStartProgress() }
    }

    private func updateStartProgress() {
        guard !isStopped, case let progress = survey.progress(of: replica), progress != startProgress else { return }
        startProgress = progress
        publishNow()
        for case let port? in ports { sendStartProgress(to: port) }
        // The log first gets the notes of this turn.
        if progress.stage == .ready, let onReady = outlets.onReady { loop.execute(onReady) }
    }

    func sendStartProgress(to port: any ClientLoopPort) {
        var delivery = ReplicaDelivery()
        delivery.startProgress = startProgress
        delivery.revision = replica.revision
        port.eventLoop.execute { [delivery] in port.deliver(delivery) }
    }
}
