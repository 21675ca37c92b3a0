import Base
import QuarterdeckAuth
import Store

// `LeaseTimeToLive` with keys. A job only copies the keys of a large lease. Sorting them takes far longer, and is a
// side job, so it does not delay any entry.
extension Replica {
    struct LeaseKeyLists {
        /// Oldest first.
        var waiting: [LeaseKeyRequest] = []
        /// Lists are being copied or sorted. One batch at a time bounds the memory.
        var isUnderWay = false
    }

    struct LeaseKeyRequest {
        var state: LeaseState
        var asker: Asker
    }

    private typealias Reply = (request: LeaseKeyRequest, keys: Result<[[UInt8]], ServiceError>)

    /// Answers with the time that the leader has for a lease, and the keys that this member has for it. A client gets
    /// them only if it may read them all.
    func answerLeaseState(
        _ state: LeaseState, wantsKeys: Bool, to asker: Asker, at now: Instant, into effects: inout ReplicaEffects
    ) {
        let request = LeaseKeyRequest(state: state, asker: asker)
        guard wantsKeys, state.remainingSeconds >= 0 else { return send((request, .success([])), into: &effects) }
        if let keys = keysWithinTurn(of: state.lease)?.unorderedKeys(of: state.lease) {
            let replies = Replica.replies(to: [request], keys: [state.lease: keys], auth)
            return replies.forEach { send($0, into: &effects) }
        }
        guard leaseKeyLists.waiting.count < Replica.maxWaitingJobs else {
            effects.report(.leaseKeyLists)
            return send((request, .failure(.requestTooManyRequests)), into: &effects)
        }
        leaseKeyLists.waiting.append(request)
        queueLists(at: now, into: &effects)
    }

    private func queueLists(at now: Instant, into effects: inout ReplicaEffects) {
        guard !leaseKeyLists.isUnderWay, !leaseKeyLists.waiting.isEmpty else { return }
        leaseKeyLists.isUnderWay = true
        queueJob(for: nil, into: &effects) { $0.startLists(at: $1, into: &$2) }
    }

    private func startLists(at now: Instant, into effects: inout ReplicaEffects) {
        let (batch, leases) = takeBatch()
        let auth = auth
        runJob(at: now, into: &effects) { keyspace in
            Dictionary(uniqueKeysWithValues: leases.map { ($0, keyspace.leaseKeys.unorderedKeys(of: $0)) })
        } then: { replica, keys, now, effects in
            replica.runSideJob(into: &effects) {
                Replica.replies(to: batch, keys: keys, auth)
            } then: { replica, replies, now, effects in
                for reply in replies { replica.send(reply, into: &effects) }
                replica.leaseKeyLists.isUnderWay = false
                replica.queueLists(at: now, into: &effects)
            }
        }
    }

    /// Takes the oldest requests until their leases have a turn's worth of keys, and all others for the same leases.
    private func takeBatch() -> (requests: [LeaseKeyRequest], leases: Set<LeaseID>) {
        var batch: [LeaseKeyRequest] = []
        var leases: Set<LeaseID> = []
        var keyCount = 0
        for request in exchange(&leaseKeyLists.waiting, with: []) {
            let lease = request.state.lease
            if keyCount < options.stepsPerTurn, leases.insert(lease).inserted {
                keyCount += keyspace?.leaseKeys.count(of: lease) ?? 0
            }
            if leases.contains(lease) { batch.append(request) } else { leaseKeyLists.waiting.append(request) }
        }
        return (batch, leases)
    }

    /// Requests for the same lease share one list, and those of the same caller one check of its rights.
    private static func replies(to requests: [LeaseKeyRequest], keys: [LeaseID: [Key]], _ auth: AuthStore) -> [Reply] {
        let sorted = keys.mapValues { $0.sorted() }
        let lists = sorted.mapValues { $0.map(\.bytes) }
        var checks: [LeaseID: [Caller?: Result<Void, ServiceError>]] = [:]
        return requests.map { request in
            let lease = request.state.lease
            let list = lists[lease] ?? []
            guard case .client(_, let caller) = request.asker else { return (request, .success(list)) }
            let check =
                checks[lease]?[caller]
                ?? Result { () throws(ServiceError) in try auth.requireRead(ofAll: sorted[lease] ?? [], by: caller) }
            checks[lease, default: [:]][caller] = check
            return (request, check.map { list })
        }
    }

    private func send(_ reply: Reply, into effects: inout ReplicaEffects) {
        let state = reply.request.state
        let (remaining, granted) = (state.remainingSeconds, state.grantedSeconds)
        switch (reply.request.asker, reply.keys) {
        case (.client(let token, _), .success(let keys)):
            let answer = Answer.leaseState(
                state.lease, remainingSeconds: remaining, grantedSeconds: granted, keys: keys)
            effects.answers.append((token, answer))
        case (.client(let token, _), .failure(let error)):
            effects.answers.append((token, .failed(error)))
        case (.peer(let peer, let number), .success(let keys)):
            send(
                .leaseState(number: number, remainingSeconds: remaining, grantedSeconds: granted, keys: keys), to: peer,
                into: &effects)
        // The peer asks again after an election timeout.
        case (.peer, .failure): break
        }
    }
}
