import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckSystem
import QuarterdeckTransfer
import Synchronization

/// Decides when the store behind the endpoints has another history: it was restored, wiped or replaced. It then
/// publishes `SessionNews.newHistory`.
///
/// Polls, watches and lost connections raise a suspicion. A linearizable read decides, because a member may merely lag.
/// Polls go to every endpoint, so their evidence counts only if the observer finds no second cluster.
final class HistoryGuard: Sendable {
    private struct State {
        /// Counts the changes. Evidence from an earlier history is ignored.
        var number = 0
        /// The highest values that watches and writes have shown.
        var seen = ClusterFingerprint()
        /// The same for polls. A watch may be ahead of a poll.
        var polled = ClusterFingerprint()
        var strangers: [Endpoint]?
        /// How often the polls were forgotten.
        var forgettings: Int = 0
        /// Calls have gone to a cluster that the observer has not chosen.
        var isMixed: Bool = false
        var leader: (endpoint: Endpoint, position: ClusterFingerprint)?
        /// All polls since then were behind `polled`.
        var behindSince: Duration?
        /// Of the watch that has seen the newest key.
        var witness: HistoryWitness?
        /// A check clears only the suspicions from before its start.
        var suspicions = (raised: 0, cleared: 0)
        var isChecking = false
        var observer: LiveObserver?

        var isInDoubt: Bool { suspicions.raised > suspicions.cleared }
    }

    /// A deposed leader reports itself for up to two election timeouts.
    private static let deposedLeaderLimit = Duration.seconds(10)

    private let client: EtcdClient
    private let scope: KeyScope
    private let mailbox: Mailbox
    private let tasks: TaskTree
    private let state = Mutex(State())

    init(client: EtcdClient, scope: KeyScope, mailbox: Mailbox, in tasks: TaskTree) {
        (self.client, self.scope, self.mailbox, self.tasks) = (client, scope, mailbox, tasks)
    }

    var number: Int { state.withLock { $0.number } }

    func consult(_ observer: LiveObserver) { state.withLock { $0.observer = observer } }

    // MARK: Evidence

    /// Takes a leader's Status response, and starts a check if one is due.
    func polled(_ status: MemberStatus, at endpoint: Endpoint) {
        let position = ClusterFingerprint(status.header, index: status.raftIndex.rawValue)
        state.withLock { state in
            state.leader = (endpoint, position)
            if position.difference(from: state.polled) == nil {
                state.behindSince = nil
                state.polled.raise(to: position)
            } else {
                state.behindSince = state.behindSince ?? Clock.uptime
                state.suspicions.raised += 1
            }
        }
        checkIfDue()
    }

    /// Takes `Observer.Output.strangers`. The polls so far may have reached a new one.
    func setStrangers(_ strangers: [Endpoint]?, beside cluster: ClusterID?) {
        state.withLock { state in
            guard exchange(&state.strangers, with: strangers) != strangers, strangers != nil else { return }
            (state.polled, state.leader, state.behindSince) = (ClusterFingerprint(), nil, nil)
            state.forgettings += 1
            // The stranger may yet replace this cluster.
            state.seen.cluster = state.seen.cluster ?? cluster
        }
    }

    /// The client has moved from another cluster to the chosen one.
    func leftStranger() {
        state.withLock { ($0.isMixed, $0.suspicions.raised) = (true, $0.suspicions.raised + 1) }
        checkIfDue()
    }

    private func checkIfDue() {
        guard state.withLock({ $0.isInDoubt && !exchange(&$0.isChecking, with: true) }) else { return }
        tasks.add { [self] in
            // The observer reports reads that fail. The suspicion stays: it stops writes, and the next poll retries.
            _ = try? await verify()
            state.withLock { $0.isChecking = false }
        }
    }

    func contactWasLost() { state.withLock { ($0.suspicions.raised, $0.leader) = ($0.suspicions.raised + 1, nil) } }

    /// Takes the header of a watch response or of a write.
    func saw(_ header: ResponseHeader, witness: HistoryWitness? = nil, in number: Int) {
        state.withLock { state in
            guard state.number == number, header.clusterID == state.seen.cluster ?? header.clusterID else { return }
            // The term may be that of a candidate that never wins.
            state.seen.raise(to: ClusterFingerprint(cluster: header.clusterID, revision: header.revision))
            guard let witness else { return }
            let isNewer = witness.newestChange >= state.witness?.newestChange ?? 0
            if isNewer || witness.range == state.witness?.range { state.witness = witness }
        }
    }

    /// Whether a member with this header lags, or has another history.
    func isSuspicious(_ header: ResponseHeader) -> Bool {
        state.withLock { $0.isMixed || ![$0.seen, $0.polled].allSatisfy(ClusterFingerprint(header).isSameCluster) }
    }

    // MARK: Decisions

    /// Revisions and IDs are used again in a new history, so the conditions of a write could hold by accident.
    /// - Parameter shown: the history that the screen showed when the user confirmed the write.
    func require(_ shown: Int) async throws {
        if state.withLock({ $0.isInDoubt }) { try await verify() }
        guard number == shown else {
            throw CommandFailure(description: "\(ClusterFingerprint.replaced): check its data again")
        }
    }

    /// Compares the cluster with what was known before this call.
    /// - Returns: the cluster's revision. nil: this user may not read it.
    @discardableResult
    func verify() async throws -> Revision? {
        let before = state.withLock { $0 }
        var position: ClusterFingerprint
        var reason: String?
        var revision: Revision?
        do {
            position = try await readPosition()
            (revision, reason) = (position.revision, position.difference(from: before.seen))
            if reason == nil, before.isInDoubt, let found = try await before.witness?.contradiction(in: client) {
                // The first read may still have reached the old cluster.
                (position, reason) = (ClusterFingerprint(found), ClusterFingerprint.replaced)
            }
        } catch let error as EtcdError where Self.refusals.contains(where: error.isService) {
            // Without a read, only the leader's Status can decide.
            let hasLasted = before.behindSince.map { Clock.uptime - $0 >= Self.deposedLeaderLimit } ?? true
            guard let leader = state.withLock({ $0.leader }), hasLasted else { throw error }
            position = leader.position
        }
        if before.isMixed {
            reason = Self.mixed
        } else if state.withLock({ $0.isMixed }) {
            // This read may have reached either cluster.
            return try await verify()
        }
        if reason == nil, let difference = position.difference(from: before.polled) {
            // No write may pass during the round.
            state.withLock { $0.suspicions.raised += 1 }
            await before.observer?.identify()
            try Task.checkCancellation()
            if state.withLock({ $0.forgettings }) == before.forgettings { reason = difference }
        }
        if let reason { end(before.number, at: position, reason) }
        state.withLock { $0.suspicions.cleared = max($0.suspicions.cleared, before.suspicions.raised) }
        return revision
    }

    private static let mixed: String = "keys were read from the other cluster, and are read again"
    private static let refusals: [ServiceError] = [.permissionDenied, .userEmpty, .authFailed, .corrupt]

    private func readPosition() async throws -> ClusterFingerprint {
        let header = try await scope.within { [client] access in
            guard let key = access.keys.intervals.first?.range.start else { throw EtcdError.service(.permissionDenied) }
            return try await client.range(RangeQuery(.single(key), countOnly: true)).header
        }
        // Only the leader of the read's term is sure to have committed all earlier entries.
        let leader = state.withLock { $0.behindSince == nil ? nil : $0.leader }
        guard let leader, leader.position.term == header.raftTerm else { return ClusterFingerprint(header) }
        let status = try await client.status(of: leader.endpoint)
        let stillLeads = status.isLeader && status.raftTerm == header.raftTerm
        return ClusterFingerprint(header, index: stillLeads ? status.raftIndex.rawValue : 0)
    }

    /// Reports that the history with this number has ended, unless that is known.
    func end(_ number: Int, at position: ClusterFingerprint, _ reason: String) {
        let isNews = state.withLock { state in
            guard state.number == number else { return false }
            let start = ClusterFingerprint(cluster: position.cluster, revision: position.revision)
            (state.number, state.seen, state.polled, state.isMixed) = (number + 1, start, start, false)
            (state.witness, state.behindSince, state.leader) = (nil, nil, nil)
            return true
        }
        guard isNews else { return }
        let revision = position.revision.clamped(to: 0...Bounds.revision.upperBound)
        scope.forget()
        mailbox.publish(.newHistory(reason: reason, revision: revision))
    }
}
