import Base
import DequeModule
import QuarterdeckAuth
import Raft
import Store

// Who belongs to the cluster, and changes of it.
//
// A member that is asked passes the wish to the leader, which alone can judge it: it knows who is connected and how far everyone's log is.
// The leader takes one wish at a time, judges it against the table that all earlier changes have reached, and appends a configuration entry
// that names the asker; the asker answers its client when it applies that entry. Since no other change can come between, what was judged is
// what is applied, and applying needs no judgement.
extension Replica {
    /// A client's wish that waits here.
    struct PendingChange {
        var number: UInt64
        var token: RequestToken
        var request: MembershipRequest
        var credential: Credential
        /// A read round is under way, behind which the caller is judged again.
        var isConfirming = false
        /// In which a leader was asked; zero: none was yet. A leader takes a wish only in the term that it names, so once an entry of a later
        /// term is applied, it was applied by then or never will be, and another may be asked.
        var term: Term
        var startedAt: Instant
        var deadline: Instant
    }
    /// Leader: a wish that waits for its turn.
    struct QueuedChange {
        var asker: MemberID
        var number: UInt64
        var request: MembershipRequest
        var deadline: Instant
        /// nil until it is first in the queue.
        var probe: ContactProbe?
    }

    /// Wishes that one leader has waiting; more are refused.
    static let maxQueuedChanges = 64
    /// A learner may be promoted when it lacks at most this many entries: what a healthy one has on the way under load.
    static let maxPromotionLag: UInt64 = 1000

    // MARK: The asker's side

    func takeChange(
        _ request: MembershipRequest, _ token: RequestToken, from credential: Credential, at now: Instant,
        into effects: inout ReplicaEffects
    ) {
        guard changes.pending.count < Replica.maxQueuedChanges else {
            return effects.refuse(token, at: .membershipChanges)
        }
        changes.pending.append(
            PendingChange(
                number: proposals.nextNumber, token: token, request: request, credential: credential, term: .zero,
                startedAt: now, deadline: now + options.requestTimeout))
        proposals.nextNumber += 1
    }

    /// Gives the leader, if there is one, the changes that no leader has.
    ///
    /// The entry of a change does not name its caller, so only this member checks the rights. A leader that has applied
    /// an entry of its term has the cluster's accounts, or else cannot commit. Any other member needs a read round.
    func askChanges(at now: Instant, into effects: inout ReplicaEffects) {
        guard !changes.pending.isEmpty, raft.leader != .none else { return }
        let isCurrent: Bool = raft.isLeader && applied.term == raft.term
        for change in changes.pending where change.term == .zero && !change.isConfirming {
            if isCurrent {
                confirmChange(change.number, at: now, into: &effects)
            } else if let at = changes.pending.firstIndex(where: { $0.number == change.number }) {
                changes.pending[at].isConfirming = true
                reads.questions.append(.change(number: change.number))
            }
        }
    }

    /// Judges the caller by this member's accounts, which are current, and sends the change.
    func confirmChange(_ number: UInt64, at now: Instant, into effects: inout ReplicaEffects) {
        // Its client may have given up during the round.
        guard let at = changes.pending.firstIndex(where: { $0.number == number }) else { return }
        changes.pending[at].isConfirming = false
        guard raft.leader != .none else { return }
        let change: PendingChange = changes.pending[at]
        do throws(ServiceError) {
            guard case .caller(let caller) = recognise(change.credential, at: now) else { throw .invalidAuthToken }
            try auth.requireRoot(caller)
        } catch {
            return changeRefused(number, error, into: &effects)
        }
        changes.pending[at].term = raft.term
        if raft.isLeader {
            queueChange(change.request, asker: id, number: number, at: now, into: &effects)
        } else {
            send(.changeMembership(number: number, term: raft.term, change.request), to: raft.leader, into: &effects)
        }
    }

    /// See `proposeAgain(before:)`.
    func askChangesAgain(before term: Term) {
        for at in changes.pending.indices where changes.pending[at].term < term { changes.pending[at].term = .zero }
        if !changes.pending.isEmpty { leadership.mustAskAgain = true }
    }

    func changeRefused(_ number: UInt64, _ error: ServiceError, into effects: inout ReplicaEffects) {
        guard let at = changes.pending.firstIndex(where: { $0.number == number }) else { return }  // given up meanwhile
        effects.answers.append((changes.pending.remove(at: at).token, .failed(error)))
    }

    func expireChanges(at now: Instant, into effects: inout ReplicaEffects) {
        if !changes.queued.isEmpty { changes.queued.removeAll { $0.deadline <= now } }
        while let first = changes.pending.first, first.deadline <= now {
            changes.pending.removeFirst()
            effects.answers.append((first.token, .failed(timeoutError(startedAt: first.startedAt, at: now))))
        }
    }

    // MARK: The leader's side

    func queueChange(_ request: MembershipRequest, asker: MemberID, number: UInt64, at now: Instant, into effects: inout ReplicaEffects) {
        // A network may double what it carries.
        guard !changes.taken.contains(where: { $0.asker == asker && $0.number == number }) else { return }
        changes.taken.append((asker, number))
        if changes.taken.count > Replica.maxQueuedChanges * 2 { changes.taken.removeFirst() }
        guard changes.queued.count < Replica.maxQueuedChanges else {
            effects.report(.membershipChanges)
            return refuseChange(asker, number, .requestTooManyRequests, into: &effects)
        }
        changes.queued.append(QueuedChange(asker: asker, number: number, request: request, deadline: now + options.requestTimeout))
    }

    private func refuseChange(_ asker: MemberID, _ number: UInt64, _ error: ServiceError, into effects: inout ReplicaEffects) {
        if asker == id {
            changeRefused(number, error, into: &effects)
        } else if asker != .none {
            send(.membershipRefused(number: number, error), to: asker, into: &effects)
        }
    }

    /// Gives consensus the next change, when the one before is applied here: then the table is what the next one must be judged by.
    func proposeChanges(at now: Instant, wall: WallTime, into effects: inout ReplicaEffects) {
        guard raft.isLeader, raft.hasCommittedInTerm, changes.open == nil, let settled = raft.settledConfigurationIndex, settled <= applied.index else { return }
        while var next: QueuedChange = changes.queued.first {
            switch judge(next.request, &next.probe, at: now) {
            case .wait:
                changes.queued[0] = next
                return
            case .refused(let error):
                changes.queued.removeFirst()
                refuseChange(next.asker, next.number, error, into: &effects)
            case .allowed(let step):
                changes.queued.removeFirst()
                let entry = MembershipEntry(asker: next.asker, number: next.number, change: .request(next.request))
                changes.open = next
                raft.handle(.proposeConfiguration(ConfigurationChange(steps: [step], context: entry.encoded())), at: now, wall: wall, into: &raftEffects)
                return
            }
        }
        admitNewVoter(at: now, wall: wall)
    }

    /// A member that was added as a voter starts to vote once it has caught up.
    private func admitNewVoter(at now: Instant, wall: WallTime) {
        var probe: ContactProbe? = changes.admission.take()
        guard raft.hasLearners else { return }
        let joining = raft.configuration.learners.filter { membership.member($0)?.isLearner == false }
        guard !joining.isEmpty else { return }
        let status = raft.status(includingPeers: true)
        guard let ready = joining.first(where: { isCaughtUp($0, status) }) else { return }
        if let doubt: Judgement = doubt(aboutNewVoter: ready, &probe, at: now), !Replica.skipsProbe(of: nil) {
            if case .wait = doubt { changes.admission = probe }
            return
        }
        let entry = MembershipEntry(change: .admit(ready))
        raft.handle(.proposeConfiguration(ConfigurationChange(steps: [.addVoter(ready)], context: entry.encoded())), at: now, wall: wall, into: &raftEffects)
    }

    /// Consensus did not take the change that was given last.
    func changeNotTaken(_ reason: RaftRefusal, into effects: inout ReplicaEffects) {
        guard let change = changes.open else { return }  // an admission: tried again
        changes.open = nil
        switch reason {
        // A transfer ends, or the asker finds the next leader.
        case .transferring, .configurationPending: changes.queued.insert(change, at: 0)
        case .noLeader, .leaderChanged: break
        case .notAllowed, .tooManyUncommitted: refuseChange(change.asker, change.number, .memberNotEnoughStarted, into: &effects)
        }
    }

    /// What waits is not taken any more: the asker knows when to ask the next leader.
    func dropQueuedChanges() {
        changes.queued = []
        changes.taken = []
        changes.admission = nil
        changes.open = nil
    }

    private enum Judgement {
        case allowed(ConfigurationChange.Step)
        case refused(ServiceError)
        /// The members that the change needs have not answered its probe yet.
        case wait
    }

    private func judge(_ request: MembershipRequest, _ probe: inout ContactProbe?, at now: Instant) -> Judgement {
        let probes: Bool = !Replica.skipsProbe(of: request)
        let table = membership.refusal(of: request, maxLearners: options.maxLearners)
        let strict = options.strictReconfigurationCheck
        let configuration = raft.configuration
        switch request {
        case .add(let member):
            if strict {
                if !membership.hasEnoughStarted(for: request) { return .refused(.memberNotEnoughStarted) }
                // The quorum after the change must be there without the newcomer, whose address may be wrong; a lone member has no other way.
                if probes, !member.isLearner, configuration.voters.count > 1,
                    let doubt = doubt(aboutQuorumOf: configuration.voters + [member.id], &probe, at: now)
                {
                    return doubt
                }
            }
            return table.map { .refused($0) } ?? .allowed(.addLearner(member.id))
        case .remove(let id):
            if strict, !membership.hasEnoughStarted(for: request) { return .refused(.memberNotEnoughStarted) }
            let rest = configuration.voters.filter { $0 != id }
            if rest.isEmpty { return .refused(table ?? .memberNotEnoughStarted) }
            if strict, probes, rest.count < configuration.voters.count,
                let doubt = doubt(aboutQuorumOf: rest, &probe, at: now)
            {
                return doubt
            }
            return table.map { .refused($0) } ?? .allowed(.remove(id))
        case .update(let id, _):
            if let table { return .refused(table) }
            return .allowed(configuration.isVoter(id) ? .addVoter(id) : .addLearner(id))
        case .promote(let id):
            if let table { return .refused(table) }
            if !isCaughtUp(id, raft.status(includingPeers: true)) { return .refused(.learnerNotReady) }
            if strict, !membership.hasEnoughStarted(for: request) { return .refused(.memberNotEnoughStarted) }
            if probes, let doubt = doubt(aboutNewVoter: id, &probe, at: now) { return doubt }
            return .allowed(.addVoter(id))
        }
    }

    /// nil when a quorum of these members has answered the probe.
    private func doubt(
        aboutQuorumOf members: [MemberID], _ probe: inout ContactProbe?, refusal: ServiceError = .unhealthy,
        at now: Instant
    ) -> Judgement? {
        switch contact(withQuorumOf: members, &probe, at: now) {
        case .confirmed: nil
        case .awaited: .wait
        case .missing: .refused(refusal)
        }
    }

    /// A new voter may raise the quorum, so it has to answer itself.
    private func doubt(aboutNewVoter member: MemberID, _ probe: inout ContactProbe?, at now: Instant) -> Judgement? {
        if let doubt = doubt(aboutQuorumOf: [member], &probe, refusal: .learnerNotReady, at: now) { return doubt }
        return doubt(aboutQuorumOf: raft.configuration.voters + [member], &probe, at: now)
    }

    /// Always false, unless a fault is planted.
    /// - Parameter request: nil for the admission of a new voter.
    private static func skipsProbe(of request: MembershipRequest?) -> Bool {
        switch request {
        case .add: planted(.addsOnOldContact)
        case .remove: planted(.removesOnOldContact)
        case .promote: planted(.promotesOnOldContact)
        case .update: false
        case nil: planted(.admitsOnOldContact)
        }
    }

    /// etcd asks for 90 % of the leader's index alone; in a long log that may be far behind, and a dead learner counts as ready. A quiet one may
    /// still be probed though it has everything.
    private func isCaughtUp(_ id: MemberID, _ status: RaftStatus) -> Bool {
        guard let peer = status.peers.first(where: { $0.id == id }), peer.isRecentlyActive, peer.phase != .snapshot
        else { return false }
        let last = status.last.index.rawValue
        return last - min(last, peer.match.rawValue) <= Replica.maxPromotionLag && Double(peer.match.rawValue) >= Double(last) * 0.9
    }

    // MARK: Applying

    /// The configuration and what the entry says of the members, in one step.
    func applyConfiguration(_ entry: Entry, at now: Instant, into effects: inout ReplicaEffects) throws(DecodingFault) {
        let context = try ConfigurationChange(entryPayload: entry.payload).context
        appliedConfiguration = appliedConfiguration.applying(entryPayload: entry.payload)
        guard !context.isEmpty else { return }
        let change = try MembershipEntry.decode(context)
        let before = membership
        switch change.change {
        case .request(.add(let member)): try membership.insert(member)
        case .request(.remove(let member)): membership.remove(member)
        case .request(.update(let member, let urls)): membership.setPeerURLs(urls, of: member)
        case .request(.promote(let member)):
            membership.promote(member)
            if raft.isLeader { counters.learnersPromoted += 1 }
        case .admit: break
        case .found(let founders): membership = Membership(members: founders, removed: membership.removed)
        case .alone(let member):
            for other in membership.members where other.id != member { membership.remove(other.id) }
            membership.promote(member)
        }
        writeMembership(from: before)
        if changes.open?.asker == change.asker, changes.open?.number == change.number { changes.open = nil }
        effects.notes.append(.membershipChanged(membership))
        if change.asker == id, let at = changes.pending.firstIndex(where: { $0.number == change.number }) {
            let pending = changes.pending.remove(at: at)
            var added: Member?
            if case .add(let member) = pending.request { added = member }
            effects.answers.append((pending.token, .membershipChanged(added: added, members: membership.members)))
        }
        // What waits for its turn goes on at once.
        leadership.mustAskAgain = true
        noticeRemoval(into: &effects)
    }

    /// The rows that differ, for the batch that also carries the applied index.
    private func writeMembership(from before: Membership) {
        for member in before.members where membership.member(member.id) == nil { disk.smallChanges.delete(.members, Membership.key(of: member.id)) }
        for member in membership.members where before.member(member.id) != member {
            disk.smallChanges.put(.members, Membership.key(of: member.id), member.json())
        }
        for id in membership.removed where !before.isRemoved(id) { disk.smallChanges.put(.membersRemoved, Membership.key(of: id), Membership.removedMark) }
        if !contacts.isEmpty, membership.member(id) != nil {
            contacts = []
            disk.smallChanges.delete(.meta, ReplicaState.contactsKey)
        }
    }

    // MARK: Being removed

    /// This member was removed: it says so, refuses what waits, and is silent from now on. The shell stops it.
    func noticeRemoval(into effects: inout ReplicaEffects) {
        guard !isRemoved, membership.isRemoved(id) else { return }
        isRemoved = true
        effects.notes.append(.removed)
    }

    /// Another member says that this one was removed, and it did not live to see the entry. A member that hears a leader knows better: the
    /// word then comes from one that an operator has cut out of this cluster (`--force-new-cluster`).
    func toldOfRemoval(by peer: MemberID, at now: Instant, into effects: inout ReplicaEffects) {
        guard !isRemoved, !hearsLeader(at: now), membership.member(peer) != nil || contacts.contains(where: { $0.id == peer }) else { return }
        let before = membership
        membership.remove(id)
        writeMembership(from: before)
        markDirty(at: now)
        effects.notes.append(.membershipChanged(membership))
        noticeRemoval(into: &effects)
    }

    private func hearsLeader(at now: Instant) -> Bool {
        raft.isLeader || (raft.leader != .none && now < raft.lastLeaderContact + options.raft.electionTimeout)
    }

    /// A learner that was removed while it was away would never say a word, and so never be told.
    func askStanding(at now: Instant, into effects: inout ReplicaEffects) {
        guard !raft.isLeader, now >= raft.lastLeaderContact + options.raft.electionTimeout * 3 else { return }
        for peer in peers { send(.askStanding, to: peer.id, into: &effects) }
    }

    /// After the last answers of the flush that removed this member.
    func refuseEverything(into effects: inout ReplicaEffects) {
        for number in proposals.pending.keys.sorted() { fail(number, .stopped, into: &effects) }
        proposals.unproposed = []
        for change in changes.pending { effects.answers.append((change.token, .failed(.stopped))) }
        changes.pending = []
        for batch in reads.batches {
            for token in batch.tokens { effects.answers.append((token, .failed(.stopped))) }
            for question in batch.questions { if let token = question.clientToken { effects.answers.append((token, .failed(.stopped))) } }
        }
        reads.batches.removeAll()
        for token in reads.arrived { effects.answers.append((token, .failed(.stopped))) }
        reads.arrived = []
        callers.ofRequests = [:]
        for question in reads.questions { if let token = question.clientToken { effects.answers.append((token, .failed(.stopped))) } }
        reads.questions = []
        for number in leadership.questions.keys.sorted() { effects.answers.append((leadership.questions[number]!.token, .failed(.stopped))) }
        leadership.questions = [:]
        for move in leadership.moves { effects.answers.append((move.token, .failed(.stopped))) }
        leadership.moves = []
        let listers = leaseDuties.listers.map(\.token) + leaseKeyLists.waiting.compactMap(\.asker.token)
        for token in jobs.waiting.compactMap(\.token) + listers {
            effects.answers.append((token, .failed(.stopped)))
        }
        (jobs.waiting, leaseDuties.listers, leaseKeyLists.waiting) = ([], [], [])
    }

    /// Messages of a member that was removed count for nothing, and it is told. The leader that has just removed itself is heard out: it hands
    /// leadership on.
    func isFenced(_ message: PeerMessage, into effects: inout ReplicaEffects) -> Bool {
        guard membership.isRemoved(message.from), message.from != raft.leader else { return false }
        if case .removed = message.body { return true }
        send(.removed, to: message.from, into: &effects)
        return true
    }

    /// The table; or what this member was told when it joined, as long as it has not found itself there.
    public var knownMembers: [Member] { contacts.isEmpty ? membership.members : contacts }

    /// Whom this member talks to: everyone in the table, and while it has not found itself there, those that it was told of when it joined.
    public var peers: [Member] {
        var all = contacts
        for member in membership.members where !contacts.contains(where: { $0.id == member.id }) { all.append(member) }
        return all.filter { $0.id != id && !membership.isRemoved($0.id) }.sorted { $0.id < $1.id }
    }
}
