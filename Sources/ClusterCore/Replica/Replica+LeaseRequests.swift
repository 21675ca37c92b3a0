import Base
import QuarterdeckAuth
import Raft
import Store

// The list of all leases, the rights to renew one, and renewals while entries wait.
extension Replica {
    // MARK: Lists

    /// All requests that wait share one list.
    func listLeases(for token: RequestToken, by caller: Caller?, at now: Instant, into effects: inout ReplicaEffects) {
        if leases.count <= options.stepsPerTurn / 16, auth.isRoot(caller) {
            return effects.answers.append((token, .leases(leases.idsInListOrder)))
        }
        leaseDuties.listers.append((token, caller))
        guard leaseDuties.listers.count == 1 else { return }
        queueJob(for: nil, into: &effects) { replica, now, effects in
            let listers = exchange(&replica.leaseDuties.listers, with: [])
            let (expiries, auth) = (replica.leases.unorderedExpiries, replica.auth)
            replica.runJob(at: now, into: &effects) { keyspace in
                let ids = expiries.sorted { $0 < $1 }.map(\.id)
                var verdicts: [Caller?: ServiceError?] = [:]
                return listers.map { token, caller -> (token: RequestToken, answer: Answer) in
                    let refusal = verdicts[caller] ?? auth.refusal(ofListing: ids, keyspace.leaseKeys, by: caller)
                    verdicts[caller] = .some(refusal)
                    return (token, refusal.map(Answer.failed) ?? .leases(ids))
                }
            } then: { _, answers, _, effects in
                effects.answers += answers
            }
        }
    }

    // MARK: Rights to renew

    /// Whoever keeps a lease alive keeps its keys alive, and so must be allowed to write them.
    /// Do not call it for root, who may renew every lease.
    func ifMayRenew(
        _ lease: LeaseID, _ token: RequestToken, by caller: Caller?, at now: Instant,
        into effects: inout ReplicaEffects, _ renew: @escaping Completion
    ) {
        let auth = auth
        let check = { (leaseKeys: LeaseKeys) in
            Result { () throws(ServiceError) in
                try auth.requireUser(caller)
                try auth.requireWrite(ofAll: leaseKeys.unorderedKeys(of: lease), by: caller)
            }
        }
        func complete(
            _ replica: Replica, _ result: Result<Void, ServiceError>, _ now: Instant,
            _ out: inout ReplicaEffects
        ) {
            guard case .failure(let error) = result else { return renew(replica, now, &out) }
            out.answers.append((token, .failed(error)))
        }
        if let leaseKeys = keysWithinTurn(of: lease) {
            return complete(self, check(leaseKeys), now, &effects)
        }
        queueJob(for: token, into: &effects) { replica, now, effects in
            replica.runJob(at: now, into: &effects, { check($0.leaseKeys) }, then: complete)
        }
    }

    /// The keys of all leases, if no job has them and this turn still has the steps to go through those of `lease`.
    func keysWithinTurn(of lease: LeaseID) -> LeaseKeys? {
        guard let keys = keyspace?.leaseKeys, leaseDuties.steps + keys.count(of: lease) <= options.stepsPerTurn else {
            return nil
        }
        leaseDuties.steps += keys.count(of: lease)
        return keys
    }

    // MARK: Renewals while entries wait

    /// The backlog's changes of leases and of rights.
    struct LeaseChanges {
        /// The last entry that was looked at.
        var through = LogIndex.zero
        /// The last entry that grants, ends or checkpoints each lease. Looked up only.
        var ofLease: [LeaseID: LogIndex] = [:]
        /// The last entry that may change the answer to any renewal.
        var ofAll = LogIndex.zero
    }

    /// A renewal waits until its read index is applied. But entries that change neither its lease nor any rights cannot
    /// change its answer. So a client keeps its lease while long writes are applied, or the store's disk is behind.
    func mayRenewEarly(_ lease: LeaseID, readIndex: LogIndex) -> Bool {
        guard leases.isPrimary, let first = backlog.entries.first, let last = backlog.entries.last,
            readIndex <= last.index
        else {
            return false
        }
        var changes = backlog.leaseChanges.take() ?? LeaseChanges()
        defer { backlog.leaseChanges = changes }
        // A backlog that never empties must not let the table grow for ever.
        if changes.ofLease.count > 2 * backlog.entries.count + 1_024 { changes = LeaseChanges() }
        let known = changes.through < first.index ? 0 : Int(first.index.distance(to: changes.through)) + 1
        for entry in backlog.entries[known...] { changes.note(entry) }
        changes.through = last.index
        if planted(.renewalsOvertakeRevocations) { return true }
        return max(changes.ofAll, changes.ofLease[lease] ?? .zero) <= applied.index
    }

    /// Users who are not root cannot renew during a job, and the followers have run the same job. So leases that came
    /// due in it stay for as long again.
    func delayExpiries(afterJobOf span: TimeSpan, at now: Instant) {
        guard now + span > leaseDuties.grace.until else { return }
        leaseDuties.grace = (span * 2, now + span)
    }
}

/// A lease as the leader reports it. `remainingSeconds` -1: it does not exist.
struct LeaseState {
    var lease: LeaseID
    var remainingSeconds: Int64 = -1
    var grantedSeconds: Int64 = 0
}

extension Replica.LeaseChanges {
    fileprivate mutating func note(_ entry: Entry) {
        guard let header = entry.commandHeader else { return }
        let changed = try? entry.readBody(after: header) { body throws(DecodingFault) -> [LeaseID]? in
            switch header.kind {
            case .leaseGrant: [LeaseID(Int64(bitPattern: try body.readNumber(ofField: 2)))]
            case .leaseRevoke: [LeaseID(Int64(bitPattern: try body.readNumber(ofField: 1)))]
            case .leaseExpire: [try LeaseExpiry.decode(&body).lease]
            case .leaseCheckpoint: try LeaseCheckpoint.decode(&body).rests.map(\.lease)
            case .put, .deleteRange, .txn, .compaction, .alarm, .memberAttributes, .stateCheck, .downgrade: []
            case .authenticate, .userAdd, .roleAdd, .roleGrantPermission, .roleRevokePermission: []
            // Each may take the role root from a caller, or make it necessary.
            case .authEnable, .authDisable, .userDelete, .userChangePassword, .userGrantRole, .userRevokeRole,
                .roleDelete:
                nil
            }
        }
        guard let changed else { return ofAll = entry.index }
        for lease in changed { ofLease[lease] = entry.index }
    }
}

extension AuthStore {
    /// Root may, whatever its token's revision.
    func requireRead(ofAll keys: [Key], by caller: Caller?) throws(ServiceError) {
        guard !keys.isEmpty, !isRoot(caller) else { return }
        for key in keys { try requireRead(.single(key), by: caller) }
    }

    fileprivate func refusal(ofListing leases: [LeaseID], _ keys: LeaseKeys, by caller: Caller?) -> ServiceError? {
        guard !isRoot(caller) else { return nil }
        do throws(ServiceError) {
            for lease in leases { try requireRead(ofAll: keys.unorderedKeys(of: lease), by: caller) }
            return nil
        } catch {
            return error
        }
    }
}
