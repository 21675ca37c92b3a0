import Base
import DequeModule
import QuarterdeckAuth
import Raft
import Store

// Client requests: taking them in, giving up on them, and what only a leader can answer.
extension Replica {
    /// A request whose caller is known (nil: nobody) and may ask it. Writes and reads are judged later, where they are applied or evaluated.
    func take(_ request: Request, _ token: RequestToken, by caller: Caller?, _ credential: Credential, at now: Instant,
              into effects: inout ReplicaEffects) {
        switch request {
        case .read:
            reads.arrived.append(token)
            if credential != .none { callers.ofRequests[token] = credential }
        case .localRead:
            reads.local.append(token)
            if credential != .none { callers.ofRequests[token] = credential }
        case .durableRead:
            reads.durable.append((token, applied.index))
            if credential != .none { callers.ofRequests[token] = credential }
        case .propose(let kind, let body, let cost):
            takeProposal(kind, body, cost: cost, token, by: caller, credential, at: now, into: &effects)
        case .permission:
            effects.answers.append((token, .permitted))
        case .leaseGrant(let lease, let ttl):
            var chosen = lease
            while chosen == .none || (lease == .none && leases.contains(chosen)) {
                chosen = LeaseID(Int64(truncatingIfNeeded: generator.next() >> 1))
            }
            var body = ByteWriter(capacity: 24)
            body.writeField(1, max(ttl, options.minLeaseTTLSeconds))
            body.writeField(2, chosen.rawValue)
            takeProposal(.leaseGrant, body.bytes, cost: Replica.leaseCost, token, by: caller, credential, at: now, into: &effects)
        case .compactHistory(let revision):
            var body = ByteWriter(capacity: 12)
            body.writeField(1, revision.rawValue)
            enqueue(.compaction, body.bytes, token, from: .member, at: now)
        case .leaseKeepAlive(let lease):
            let question = LeaderQuestion(
                token: token, caller: caller, lease: lease, wantsKeys: nil, askedLeader: .none,
                deadline: now + options.requestTimeout)
            guard !auth.isRoot(caller) else { return ask(question, into: &effects) }
            ifMayRenew(lease, token, by: caller, at: now, into: &effects) { $0.ask(question, into: &$2) }
        case .leaseTimeToLive(let lease, let wantsKeys):
            // The answer extends nothing, so it needs no round, as in etcd. A missing lease does: its holder gives up.
            if leases.contains(lease), raft.wasRecentlyConfirmed(at: now) {
                let question = Question.leaseState(lease, wantsKeys: wantsKeys, .client(token, caller))
                return queue(question, readIndex: raft.commit, at: now)
            }
            ask(LeaderQuestion(token: token, caller: caller, lease: lease, wantsKeys: wantsKeys, askedLeader: .none,
                               deadline: now + options.requestTimeout), into: &effects)
        case .leases:
            listLeases(for: token, by: caller, at: now, into: &effects)
        case .members(let linearizable):
            if linearizable {
                // The caller is judged again behind the round.
                reads.questions.append(.request(token, .members(linearizable: false), credential))
            } else {
                effects.answers.append((token, .members(knownMembers)))
            }
        case .changeMembership(let request):
            takeChange(request, token, from: credential, at: now, into: &effects)
        case .status:
            effects.answers.append((token, .status(status())))
        case .moveLeader(let target):
            guard raft.isLeader else { return effects.answers.append((token, .failed(.notLeader))) }
            guard raft.configuration.isVoter(target) else { return effects.answers.append((token, .failed(.badLeaderTransferee))) }
            if target == id { return effects.answers.append((token, .leaderMoved)) }
            leadership.moves.append(LeadershipMove(token: token, target: target, deadline: now + options.requestTimeout))
            raft.handle(.transferLeadership(to: target), at: now, wall: .unknown, into: &raftEffects)
        case .alarm(let action, let member, let kind):
            if action == .activate, alarms.count >= Replica.maxAlarms {
                return effects.refuse(token, at: .alarms)
            }
            var body = ByteWriter(capacity: 24)
            body.writeField(1, UInt64(action.rawValue))
            body.writeField(2, member.rawValue)
            body.writeField(3, UInt64(kind))
            takeProposal(.alarm, body.bytes, cost: 0, token, by: caller, credential, at: now, into: &effects)
        }
    }

    /// A client may raise an alarm for any number as a member. Every status carries them all.
    private static let maxAlarms = 1_024

    private func takeProposal(_ kind: Command.Kind, _ body: [UInt8], cost: Int, _ token: RequestToken, by caller: Caller?,
                              _ credential: Credential, at now: Instant, into effects: inout ReplicaEffects) {
        if body.count + Command.headerSize + (caller.map { $0.user.bytes.count + 10 } ?? 0) > options.maxRequestBytes {
            return effects.answers.append((token, .failed(.requestTooLarge)))
        }
        let maxBytes = body.count <= Command.smallBytes ? options.maxPendingBytes / 2 * 3 : options.maxPendingBytes
        guard proposals.pending.count < options.maxPendingProposals, proposals.pendingBytes < maxBytes else {
            return effects.refuse(token, at: .pendingWrites)
        }
        if cost > 0 {
            if !hasSpace(for: cost) {
                raiseNoSpace(at: now)
                return effects.answers.append((token, .failed(.noSpace)))
            }
            let isBlocked = backlog.blockedSince.map { now - $0 > options.requestTimeout } ?? false
            let reserve = body.count <= Command.smallBytes ? options.maxWaitingBytes / 2 : 0
            if isBlocked || proposals.unproposedBytes - reserve > options.maxWaitingBytes {
                return effects.refuse(token, at: isBlocked ? .unwrittenChanges : .unproposedWrites)
            }
        }
        enqueue(kind, body, token, from: caller.map { .user($0) } ?? .nobody, credential, at: now)
    }

    /// Remembers a command until it is applied, and gives it to consensus at the next flush.
    func enqueue(_ kind: Command.Kind, _ body: [UInt8], _ token: RequestToken?, from origin: Command.Origin = .member,
                 _ credential: Credential = .none, at now: Instant) {
        let number = proposals.nextNumber
        proposals.nextNumber += 1
        let payload = Command(kind: kind, proposer: id, number: number, origin: origin, body: body).encoded()
        let deadline = now + options.requestTimeout
        proposals.add(number, PendingProposal(token: token, payload: payload, term: .zero, startedAt: now,
            deadline: deadline, credential: credential))
        proposals.deadlines.append((deadline, number))
    }

    /// A command was refused everywhere, without effect, only because the auth revision moved while it was on its way: its sender is
    /// recognised anew. A signed token names its revision itself and cannot be.
    func proposeAgain(_ refused: PendingProposal, at now: Instant) -> Bool {
        guard refused.token != nil, refused.deadline > now, let command = try? Command.decode(refused.payload) else { return false }
        // A login names the revision at which its password was compared; that is done again by whoever did it.
        guard command.kind != .authenticate else { return false }
        switch refused.credential {
        case .token, .commonName: break
        case .none, .claims, .invalid: return false
        }
        guard case .caller(let caller?) = recognise(refused.credential, at: now) else { return false }
        let number = proposals.nextNumber
        proposals.nextNumber += 1
        var pending = refused
        pending.payload = Command(kind: command.kind, proposer: id, number: number, origin: .user(caller), body: command.body).encoded()
        pending.term = .zero
        proposals.add(number, pending)
        // Deadlines are in order of arrival, so the old number stands in line for the new one.
        if let at = proposals.deadlines.firstIndex(where: { $0.deadline >= refused.deadline }) {
            proposals.deadlines.insert((refused.deadline, number), at: at)
        } else {
            proposals.deadlines.append((refused.deadline, number))
        }
        leadership.mustAskAgain = true
        return true
    }

    // MARK: Proposals

    /// Gives the waiting commands to consensus. Without a leader they wait; a client sees the new leader, not an error.
    func propose(at now: Instant, wall: WallTime) {
        guard !proposals.unproposed.isEmpty, raft.leader != .none else { return }
        var payloads: [[UInt8]] = []
        payloads.reserveCapacity(proposals.unproposed.count)
        let term = raft.term
        for number in proposals.unproposed {
            guard let at = proposals.pending.index(forKey: number) else { continue }
            guard !proposals.pending.values[at].isAbandoned else {
                _ = proposals.remove(number)
                continue
            }
            proposals.pending.values[at].term = term
            payloads.append(proposals.pending.values[at].payload)
        }
        proposals.unproposed.removeAll(keepingCapacity: true)
        proposals.unproposedBytes = 0
        if !payloads.isEmpty { raft.handle(.propose(payloads: payloads), at: now, wall: wall, into: &raftEffects) }
    }

    func proposalsRefused(_ payloads: [[UInt8]], _ reason: RaftRefusal, into effects: inout ReplicaEffects) {
        let hasLarge = payloads.contains { $0.count > RaftOptions.smallCommandBytes }
        let retriesSmall = hasLarge && options.raft.reserveForSmallCommandsBytes > 0
        for payload in payloads {
            guard let number = payload.withUnsafeBytes({ (try? Command.decodeHeader($0))?.number }), proposals.pending[number] != nil else { continue }
            switch reason {
            case .tooManyUncommitted where retriesSmall && payload.count <= RaftOptions.smallCommandBytes:
                // It was refused together with large commands. The reserve may take it.
                leadership.mustAskAgain = true
                fallthrough
            case .noLeader, .transferring, .leaderChanged, .configurationPending:
                proposals.pending[number]!.term = .zero
                proposals.unproposed.append(number)
                proposals.unproposedBytes += payload.count
            case .tooManyUncommitted:
                effects.report(.uncommittedEntries)
                fail(number, .requestTooManyRequests, into: &effects)
            case .notAllowed:
                fail(number, .notSupportedForLearner, into: &effects)
            }
        }
    }

    func fail(_ number: UInt64, _ error: ServiceError, into effects: inout ReplicaEffects) {
        guard let token = proposals.remove(number)?.token else { return }
        counters.proposalsFailed += 1
        effects.answers.append((token, .failed(error)))
    }

    /// The first entry of `term` was applied: whatever consensus was given in an earlier term and is not applied by now never
    /// will be, since entries of earlier terms cannot follow. Such commands are proposed again; the client notices nothing
    /// but the wait. (A forwarded command names its term and the leader refuses an old one, see RaftCore.)
    func proposeAgain(before term: Term) {
        askChangesAgain(before: term)
        guard !proposals.pending.isEmpty else { return }
        var lost: [UInt64] = []
        for (number, pending) in proposals.pending where pending.term != .zero && (pending.term < term || planted(.proposesAgainInOneTerm)) { lost.append(number) }
        if options.failsLikeEtcd { lost.removeAll { proposals.pending[$0]?.token != nil } }
        guard !lost.isEmpty else { return }
        lost.sort()
        for number in lost {
            proposals.pending[number]!.term = .zero
            proposals.unproposedBytes += proposals.pending[number]!.payload.count
        }
        proposals.unproposed.insert(contentsOf: lost, at: 0)
        leadership.mustAskAgain = true
    }

    // MARK: Reads

    func startReads(at now: Instant, wall: WallTime) {
        let deadline = now + options.requestTimeout
        if !reads.arrived.isEmpty || !reads.questions.isEmpty {
            let read = ReadID(reads.nextID)
            reads.nextID += 1
            reads.batches.append(ReadBatch(id: read, tokens: reads.arrived, questions: reads.questions, deadline: deadline))
            reads.arrived = []
            reads.questions = []
            raft.handle(.read(read), at: now, wall: wall, into: &raftEffects)
        }
        guard raft.leader != .none else { return }
        for at in reads.batches.indices where reads.batches[at].waitsForLeader {
            reads.batches[at].waitsForLeader = false
            reads.batches[at].id = ReadID(reads.nextID)
            reads.nextID += 1
            raft.handle(.read(reads.batches[at].id), at: now, wall: wall, into: &raftEffects)
        }
    }

    /// Answers the question when `index` is applied. Without an index it waits for a read round.
    private func queue(_ question: Question, readIndex index: LogIndex?, at now: Instant) {
        guard let index else { return reads.questions.append(question) }
        let deadline = now + options.requestTimeout
        if reads.batches.last?.index != index || reads.batches.last?.deadline != deadline {
            let read = ReadID(reads.nextID)
            reads.nextID += 1
            reads.batches.append(ReadBatch(id: read, tokens: [], questions: [], deadline: deadline, index: index))
        }
        reads.batches[reads.batches.count - 1].questions.append(question)
        reads.batches[reads.batches.count - 1].hasTriedRenewals = false
    }

    func readReady(_ id: ReadID, index: LogIndex) {
        if readiness.phase == .asking(id) { readiness.phase = .applying(through: index) }
        if let at = reads.batches.firstIndex(where: { $0.id == id }) { reads.batches[at].index = index }
    }

    func readRefused(_ id: ReadID) {
        if readiness.phase == .asking(id) {
            readiness.phase = .withoutLeader
            leadership.mustAskAgain = true
        }
        guard let at = reads.batches.firstIndex(where: { $0.id == id }) else { return }
        reads.batches[at].waitsForLeader = true
        counters.readIndexesFailed += 1
        if raft.leader != .none { leadership.mustAskAgain = true }
    }

    /// Fails the reads that wait for a leader's confirmation, as etcd does when the leader changes.
    func failUnconfirmedReads(into effects: inout ReplicaEffects) {
        for at in reads.batches.indices where reads.batches[at].index == nil {
            for token in exchange(&reads.batches[at].tokens, with: []) {
                effects.answers.append((token, .failed(.leaderChanged)))
                callers.ofRequests.removeValue(forKey: token)
            }
        }
    }

    /// Answers every read whose index is applied, all with one snapshot.
    func serveReads(at now: Instant, into effects: inout ReplicaEffects) {
        guard !reads.local.isEmpty || !reads.batches.isEmpty else { return }
        var tokens = exchange(&reads.local, with: [])
        var at = 0
        while at < reads.batches.count {
            guard let index = reads.batches[at].index, index <= applied.index || planted(.servesReadsBeforeApply) else {
                if !backlog.entries.isEmpty { renewEarly(inBatchAt: at, at: now, into: &effects) }
                at += 1
                continue
            }
            let batch = reads.batches.remove(at: at)
            if tokens.isEmpty { tokens = batch.tokens } else { tokens.append(contentsOf: batch.tokens) }
            for question in batch.questions { answer(question, at: now, into: &effects) }
        }
        let callers = takeCallers(of: &tokens, at: now, into: &effects)
        if !tokens.isEmpty {
            effects.grants.append(ReadGrant(tokens: tokens, callers: callers, auth: auth, snapshot: snapshot,
                backend: backend, term: raft.term))
        }
    }

    /// Answers the renewals of a confirmed batch that need not wait for the backlog.
    private func renewEarly(inBatchAt at: Int, at now: Instant, into effects: inout ReplicaEffects) {
        guard let index = reads.batches[at].index, !reads.batches[at].hasTriedRenewals,
            let last = backlog.entries.last, index <= last.index else {
            return
        }
        reads.batches[at].hasTriedRenewals = true
        for question in exchange(&reads.batches[at].questions, with: []) {
            var isEarly = false
            if case .renew(let lease, let asker) = question {
                // The rights of other users depend on the lease's keys, which any write may change.
                let needsKeys = if case .client(_, let caller) = asker { !auth.isRoot(caller) } else { false }
                isEarly = !needsKeys && mayRenewEarly(lease, readIndex: index)
            }
            if isEarly {
                answer(question, at: now, into: &effects)
            } else {
                reads.batches[at].questions.append(question)
            }
        }
    }

    private func answer(_ question: Question, at now: Instant, into effects: inout ReplicaEffects) {
        switch question {
        case .change(let number):
            confirmChange(number, at: now, into: &effects)
            leadership.mustAskAgain = true
        case .renewal(let number):
            confirmRenewal(number, at: now, into: &effects)
        case .request(let token, let request, let credential):
            take(request, token, from: credential, hasWaited: true, at: now, into: &effects)
            leadership.mustAskAgain = true
        case .stream(let stream):
            resumeWatches(on: stream, at: now, into: &effects)
        case .expiries(let due):
            proposeExpiredLeases(dueBy: due, at: now)
        case .renew(let lease, let asker):
            guard case .client(let token, let caller) = asker, !auth.isRoot(caller) else {
                return renew(lease, for: asker, at: now, into: &effects)
            }
            ifMayRenew(lease, token, by: caller, at: now, into: &effects) {
                $0.renew(lease, for: asker, at: $1, into: &$2)
            }
        case .leaseState(let lease, let wantsKeys, let asker):
            guard raft.isLeader, leases.isPrimary else { return askAgain(asker, lease, wantsKeys: wantsKeys, at: now, into: &effects) }
            var state = LeaseState(lease: lease)
            if let left = leases.remaining(lease, now: now), let record = leases.record(of: lease) {
                state.remainingSeconds = left.nanoseconds / 1_000_000_000
                state.grantedSeconds = record.grantedTTLSeconds
            }
            answerLeaseState(state, wantsKeys: wantsKeys, to: asker, at: now, into: &effects)
        case .leaseKeys(let number):
            leadership.questions[number]?.waitsForKeys = false
            finishLeaseState(number, at: now, into: &effects)
        }
    }

    /// Answers a follower's client when the leader has sent the lease's time, and this member's keys are current.
    private func finishLeaseState(_ number: UInt64, at now: Instant, into effects: inout ReplicaEffects) {
        guard let question = leadership.questions[number], var state = question.state else { return }
        let wantsKeys = question.wantsKeys == true && state.remainingSeconds >= 0
        if wantsKeys, question.waitsForKeys { return }
        leadership.questions.removeValue(forKey: number)
        if wantsKeys, !leases.contains(state.lease) { state = LeaseState(lease: state.lease) }
        let asker = Asker.client(question.token, question.caller)
        answerLeaseState(state, wantsKeys: wantsKeys, to: asker, at: now, into: &effects)
    }

    private func renew(_ lease: LeaseID, for asker: Asker, at now: Instant, into effects: inout ReplicaEffects) {
        guard raft.isLeader, leases.isPrimary else {
            return askAgain(asker, lease, wantsKeys: nil, at: now, into: &effects)
        }
        switch leases.renew(lease, now: now) {
        case .renewed(let ttl, let clearsCheckpoint) where clearsCheckpoint || leaseDuties.checkpointed.contains(lease):
            takeCheckpointBack(lease, ttlSeconds: ttl, asker, at: now)
        case .renewed(let ttl, _):
            counters.leasesRenewed += 1
            answerRenewal(lease, ttlSeconds: ttl, asker, into: &effects)
        case .unknown: answerRenewal(lease, ttlSeconds: 0, asker, into: &effects)
        // Its end is on the way; the answer is the outcome.
        case .revoking: leaseDuties.renewalsBehindRevoke.append((lease, asker))
        case .notPrimary: askAgain(asker, lease, wantsKeys: nil, at: now, into: &effects)
        }
    }

    func answerRenewal(_ lease: LeaseID, ttlSeconds: Int64, _ asker: Asker, into effects: inout ReplicaEffects) {
        switch asker {
        case .client(let token, _): effects.answers.append((token, .leaseRenewed(lease, ttlSeconds: ttlSeconds)))
        case .peer(let peer, let number): send(.leaseRenewed(number: number, ttlSeconds: ttlSeconds), to: peer, into: &effects)
        }
    }

    /// A lease ended: keepalives that waited for it learn that it is gone.
    func leaseEnded(_ lease: LeaseID, into effects: inout ReplicaEffects) {
        if !leaseDuties.renewalsBehindCheckpoint.isEmpty {
            leaseDuties.renewalsBehindCheckpoint.removeAll { waiting in
                guard waiting.lease == lease else { return false }
                answerRenewal(lease, ttlSeconds: 0, waiting.asker, into: &effects)
                return true
            }
        }
        guard !leaseDuties.renewalsBehindRevoke.isEmpty else { return }
        leaseDuties.renewalsBehindRevoke.removeAll { waiting in
            guard waiting.lease == lease else { return false }
            answerRenewal(lease, ttlSeconds: 0, waiting.asker, into: &effects)
            return true
        }
    }

    /// No longer leader: keepalives that waited for a revoke are asked of the next one.
    func leadershipLost(at now: Instant, into effects: inout ReplicaEffects) {
        leases.demote()
        leaseDuties.nextExpiry = nil
        for waiting in leaseDuties.renewalsBehindRevoke { askAgain(waiting.asker, waiting.lease, wantsKeys: nil, at: now, into: &effects) }
        leaseDuties.renewalsBehindRevoke = []
        for waiting in leaseDuties.renewalsBehindCheckpoint { askAgain(waiting.asker, waiting.lease, wantsKeys: nil, at: now, into: &effects) }
        leaseDuties.renewalsBehindCheckpoint = []
        leaseDuties.checkpointed = []
        leaseDuties.toCheckpoint = []
    }

    // MARK: Questions for the leader

    /// - Parameter isRetry: the question has waited, so its caller may have lost a right since it was judged.
    func ask(_ question: LeaderQuestion, isRetry: Bool = false, into effects: inout ReplicaEffects) {
        var question = question
        if raft.isLeader {
            if let wantsKeys = question.wantsKeys {
                reads.questions.append(.leaseState(question.lease, wantsKeys: wantsKeys, .client(question.token, question.caller)))
            } else {
                reads.questions.append(.renew(question.lease, .client(question.token, question.caller)))
            }
            return
        }
        let number = proposals.nextNumber
        proposals.nextNumber += 1
        (question.askedLeader, question.askedTerm, question.isOld) = (raft.leader, raft.term, false)
        if question.wantsKeys == true {
            question.waitsForKeys = true
            reads.questions.append(.leaseKeys(number: number))
            leadership.mustAskAgain = true
        }
        leadership.questions[number] = question
        leadership.questionsDue = min(leadership.questionsDue, question.deadline)
        if isRetry { resend(question, number, into: &effects) } else { send(question, number, into: &effects) }
    }

    /// This member may have been cut off while the accounts changed, and the leader does not know the caller. So a
    /// renewal is judged again behind a read round. The keys of a lease have such a round anyway.
    private func resend(_ question: LeaderQuestion, _ number: UInt64, into effects: inout ReplicaEffects) {
        guard question.wantsKeys == nil, raft.leader != .none else {
            return send(question, number, into: &effects)
        }
        reads.questions.append(.renewal(number: number))
        leadership.mustAskAgain = true
    }

    private func confirmRenewal(_ number: UInt64, at now: Instant, into effects: inout ReplicaEffects) {
        // During the round it may have been answered, given up, or asked under another number.
        guard let question = leadership.questions[number] else { return }
        guard !auth.isRoot(question.caller) else { return send(question, number, into: &effects) }
        // The check may take a job, and nothing else may answer the client during it.
        leadership.questions[number] = nil
        ifMayRenew(question.lease, question.token, by: question.caller, at: now, into: &effects) { replica, _, out in
            guard !replica.isLeader else { return replica.ask(question, into: &out) }
            replica.leadership.questions[number] = question
            replica.leadership.questionsDue = min(replica.leadership.questionsDue, question.deadline)
            replica.send(question, number, into: &out)
        }
    }

    /// Sends only to the current leader, which takes the message as a confirmation of its leadership.
    private func send(_ question: LeaderQuestion, _ number: UInt64, into effects: inout ReplicaEffects) {
        guard raft.leader != .none else { return }
        if question.wantsKeys != nil {
            // This member has the keys, too. There may be millions, and they must not travel with the heartbeats.
            send(.leaseTimeToLive(number: number, lease: question.lease, wantsKeys: false), to: raft.leader,
                 into: &effects)
        } else {
            send(.leaseRenew(number: number, lease: question.lease), to: raft.leader, into: &effects)
        }
    }

    private func askAgain(_ asker: Asker, _ lease: LeaseID, wantsKeys: Bool?, at now: Instant, into effects: inout ReplicaEffects) {
        switch asker {
        case .client(let token, let caller):
            // The deadline starts anew; it happens only when leadership changes in between. The next leader may be known already.
            ask(LeaderQuestion(token: token, caller: caller, lease: lease, wantsKeys: wantsKeys, askedLeader: .none, deadline: now + options.requestTimeout), into: &effects)
        case .peer(let peer, let number):
            send(.notLeader(number: number), to: peer, into: &effects)
        }
    }

    /// A new leader: what was asked of another one, of none, or of this one before it was elected again, is asked of it.
    func askNewLeader(into effects: inout ReplicaEffects) {
        guard raft.leader != .none, !leadership.questions.isEmpty else { return }
        let waiting = leadership.questions.filter { $0.value.askedLeader != raft.leader || $0.value.askedTerm != raft.term }.sorted { $0.key < $1.key }
        for (number, question) in waiting {
            leadership.questions.removeValue(forKey: number)
            ask(question, isRetry: true, into: &effects)
        }
    }

    /// Called once in an election timeout. What has waited since the last time may have been lost with a connection: it is sent again under its number, so
    /// that an answer that is only late counts, too.
    func askForAnswers(into effects: inout ReplicaEffects) {
        guard !leadership.questions.isEmpty else { return }
        for (number, question) in leadership.questions.sorted(by: { $0.key < $1.key }) {
            if question.isOld {
                resend(question, number, into: &effects)
            } else {
                leadership.questions[number]!.isOld = true
            }
        }
    }

    func send(_ body: PeerMessage.Body, to peer: MemberID, into effects: inout ReplicaEffects) {
        effects.messages.append(PeerMessage(from: id, to: peer, body: body))
    }

    func takePeer(_ message: PeerMessage, at now: Instant, wall: WallTime, into effects: inout ReplicaEffects) {
        guard !isRemoved, !isFenced(message, into: &effects) else { return }
        switch message.body {
        case .raft(let message):
            raft.handle(.message(message), at: now, wall: wall, into: &raftEffects)
        case .leaseRenew(let number, let lease):
            guard raft.isLeader else { return send(.notLeader(number: number), to: message.from, into: &effects) }
            let question = Question.renew(lease, .peer(message.from, number: number))
            queue(question, readIndex: raft.readIndex(confirmedBy: message.from), at: now)
        case .leaseTimeToLive(let number, let lease, let wantsKeys):
            guard raft.isLeader else { return send(.notLeader(number: number), to: message.from, into: &effects) }
            let question = Question.leaseState(lease, wantsKeys: wantsKeys, .peer(message.from, number: number))
            queue(question, readIndex: raft.readIndex(confirmedBy: message.from), at: now)
        case .leaseRenewed(let number, let ttl):
            guard let question = leadership.questions.removeValue(forKey: number) else { return }  // answered twice, or given up
            effects.answers.append((question.token, .leaseRenewed(question.lease, ttlSeconds: ttl)))
        case .leaseState(let number, let remaining, let granted, _):
            guard let lease = leadership.questions[number]?.lease else { return }
            let state = LeaseState(lease: lease, remainingSeconds: remaining, grantedSeconds: granted)
            leadership.questions[number]?.state = state
            finishLeaseState(number, at: now, into: &effects)
        case .stateHash(let index, let hash):
            checks.comparison.take(hash, at: index, from: message.from)
        case .notLeader(let number):
            leadership.questions[number]?.askedLeader = .none
        case .changeMembership(let number, let term, let request):
            // Not leader, or asked in another term: dropped, see `PendingChange.term`.
            if raft.isLeader, raft.term == term { queueChange(request, asker: message.from, number: number, at: now, into: &effects) }
        case .membershipRefused(let number, let error):
            changeRefused(number, error, into: &effects)
        case .removed:
            toldOfRemoval(by: message.from, at: now, into: &effects)
        case .askStanding: break
        }
    }

    // MARK: Giving up

    func expireRequests(at now: Instant, into effects: inout ReplicaEffects) {
        while let first = proposals.deadlines.first, first.deadline <= now || proposals.pending[first.number] == nil {
            proposals.deadlines.removeFirst()
            if first.deadline <= now, let pending = proposals.pending[first.number] {
                // The command may still be committed later; the client must treat the outcome as unknown.
                fail(first.number, timeoutError(startedAt: pending.startedAt, at: now), into: &effects)
            }
        }
        expireChanges(at: now, into: &effects)
        while let first = reads.batches.first, first.deadline <= now {
            reads.batches.removeFirst()
            counters.readIndexesLate += 1
            for token in first.tokens {
                effects.answers.append((token, .failed(.timeout)))
                if !callers.ofRequests.isEmpty { callers.ofRequests.removeValue(forKey: token) }
            }
            for question in first.questions { giveUp(question, at: now, into: &effects) }
        }
        if leadership.questionsDue <= now {
            let late = leadership.questions.filter { $0.value.deadline <= now }.sorted { $0.key < $1.key }
            for (number, question) in late {
                leadership.questions.removeValue(forKey: number)
                effects.answers.append((question.token, .failed(raft.leader == .none ? .noLeader : .timeout)))
            }
            leadership.questionsDue = leadership.questions.values.lazy.map(\.deadline).min() ?? .distantFuture
        }
        if !leadership.moves.isEmpty {
            leadership.moves.removeAll { move in
                if raft.leader == move.target {
                    effects.answers.append((move.token, .leaderMoved))
                } else if move.deadline <= now {
                    effects.answers.append((move.token, .failed(.leaderTransferTimeout)))
                } else {
                    return false
                }
                return true
            }
        }
    }

    private func giveUp(_ question: Question, at now: Instant, into effects: inout ReplicaEffects) {
        switch question {
        case .stream(let stream):
            resumeWatches(on: stream, at: now, into: &effects)
        case .expiries: leaseDuties.isConfirmingExpiries = false
        // The `LeaderQuestion` or `PendingChange` has a deadline of its own.
        case .leaseKeys, .renewal, .change: break
        case .renew(_, .client(let token, _)), .leaseState(_, _, .client(let token, _)), .request(let token, _, _):
            effects.answers.append((token, .failed(.timeout)))
        case .renew(_, .peer(let peer, let number)), .leaseState(_, _, .peer(let peer, let number)):
            send(.notLeader(number: number), to: peer, into: &effects)
        }
    }

    /// etcd's guess at why a request timed out.
    func timeoutError(startedAt: Instant, at now: Instant) -> ServiceError {
        if let change = leadership.lastChange, startedAt < change, startedAt + options.raft.electionTimeout * 2 > change {
            return .timeoutDueToLeaderFail
        }
        return .timeout
    }
}
