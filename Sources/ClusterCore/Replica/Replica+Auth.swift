import Base
import QuarterdeckAuth
import Raft
import Store

// Who asks, and whether they may. Requests are recognised when they arrive, writes are judged when they are applied (the caller travels in
// the command), reads where they are evaluated (state and caller travel in the grant).
extension Replica {
    enum Recognition {
        /// nil: nobody knows who it is, or nobody asks since authentication is disabled.
        case caller(Caller?)
        /// The token was made by an entry that this member has not applied.
        case waits
        case invalid
    }

    func recognise(_ credential: Credential, at now: Instant) -> Recognition {
        guard auth.isEnabled else { return .caller(nil) }
        switch credential {
        case .none: return .caller(nil)
        case .commonName(let user): return .caller(Caller(user: user, revision: auth.revision))
        case .claims(let user, let revision): return .caller(Caller(user: user, revision: revision))
        case .invalid: return .invalid
        case .token(let token):
            guard let index = TokenTable.index(of: token) else { return .invalid }
            if let user = tokens.use(token, at: now) { return .caller(Caller(user: user, revision: auth.revision)) }
            return index > applied.index ? .waits : .invalid
        }
    }

    /// Finds out who sends the request, and takes it. A token that this member cannot know yet is looked up again behind a read round:
    /// whatever login was answered before this request came is applied then.
    func take(_ request: Request, _ token: RequestToken, from credential: Credential, hasWaited: Bool = false, at now: Instant,
              into effects: inout ReplicaEffects) {
        // A read round comes anyway; its caller is looked up behind it.
        if case .read = request { return take(request, token, by: nil, credential, at: now, into: &effects) }
        switch recognise(credential, at: now) {
        case .waits where !hasWaited:
            reads.questions.append(.request(token, request, credential))
        case .waits, .invalid:
            effects.answers.append((token, .failed(.invalidAuthToken)))
        case .caller(let caller):
            do throws(ServiceError) {
                if auth.isEnabled { try authorise(request, by: caller) }
                take(request, token, by: caller, credential, at: now, into: &effects)
            } catch {
                effects.answers.append((token, .failed(error)))
            }
        }
    }

    /// What needs no entry of the log and no snapshot is judged here. (etcd-api.md §9.4)
    private func authorise(_ request: Request, by caller: Caller?) throws(ServiceError) {
        switch request {
        // Judged later: reads with their grant, the others when they are applied.
        case .read, .localRead, .durableRead, .propose, .leaseGrant, .alarm: break
        // The member's own wish.
        case .compactHistory: break
        // The keys of the leases are checked when they are read.
        case .leaseKeepAlive, .leaseTimeToLive, .leases: try auth.requireUser(caller)
        case .members, .status: try auth.requireUser(caller)
        case .moveLeader, .changeMembership: try auth.requireRoot(caller)
        case .permission(let requirement): try auth.require(requirement, of: caller)
        }
    }

    // MARK: Writes

    /// Whether the command may be applied, as all members see it: by the entry and the state at the entry. The body is read ahead; whoever
    /// applies it reads it again. A kind of command for which no rule stands here does not compile.
    func authorise(_ command: Command.Header, _ body: ByteReader) throws(ApplyFailure) {
        guard auth.isEnabled, command.origin != .member else { return }
        let caller = command.origin.caller
        if planted(.permitsWhatWasUnderWay), let caller, caller.revision < auth.revision { return }
        var body = body
        switch command.kind {
        case .put, .deleteRange, .txn, .leaseRevoke, .leaseExpire:
            preconditionFailure("`Keyspace` judges \(command.kind)")
        case .leaseGrant:
            try refusing { () throws(ServiceError) in try auth.requireUser(caller) }
        case .alarm:
            let action = try decoding { () throws(DecodingFault) in try body.readNumber(ofField: 1) }
            let requirement: CallerRequirement = action == UInt64(AlarmAction.get.rawValue) ? .user : .root
            try refusing { () throws(ServiceError) in try auth.require(requirement, of: caller) }
        // The password was compared; who logs in is nobody yet.
        case .authenticate: break
        case .compaction, .downgrade, .authEnable, .authDisable, .userAdd, .userDelete, .userChangePassword, .userGrantRole, .userRevokeRole, .roleAdd,
             .roleDelete, .roleGrantPermission, .roleRevokePermission:
            try refusing { () throws(ServiceError) in try auth.requireRoot(caller) }
        // Members alone send these.
        case .leaseCheckpoint, .memberAttributes, .stateCheck: throw .refused(.permissionDenied)
        }
    }

    /// Applies a change of users, roles, permissions or the switch, and lets this member's tokens follow.
    func changeAuth(_ kind: Command.Kind, _ body: inout ByteReader, of entry: Entry, at now: Instant,
                    into effects: inout ReplicaEffects) throws(ApplyFailure) -> [UInt8] {
        var writes: [AuthWrite] = []
        var token: [UInt8]?
        switch kind {
        case .authEnable:
            let wasEnabled = auth.isEnabled
            try refusing { () throws(ServiceError) in try auth.enable(into: &writes) }
            if !wasEnabled { effects.notes.append(.authSwitched(isEnabled: true)) }
        case .authDisable:
            if auth.isEnabled { effects.notes.append(.authSwitched(isEnabled: false)) }
            auth.disable(into: &writes)
            tokens.removeAll()
        case .authenticate:
            let login = try decoding { () throws(DecodingFault) in try Login.decode(&body) }
            try refusing { () throws(ServiceError) in try auth.requireFreshLogin(of: login.user, checkedAt: login.checkedRevision) }
            let made = TokenTable.token(prefix: login.tokenPrefix, index: applied.index)
            tokens.insert(made, of: login.user, at: now)
            token = made
        case .userAdd:
            let addition = try decoding { () throws(DecodingFault) in try UserAddition.decode(&body) }
            try refusing { () throws(ServiceError) in try auth.addUser(addition, into: &writes) }
        case .userChangePassword:
            // The message has the hash where an addition has it not: field 3.
            let fields = try decoding { () throws(DecodingFault) in try NameFields.decode(&body) }
            let user = UserName(fields.first)
            try refusing { () throws(ServiceError) in try auth.changePassword(of: user, to: fields.third, into: &writes) }
            tokens.invalidate(user)
        case .userDelete:
            let user = UserName(try decoding { () throws(DecodingFault) in try NameFields.decode(&body) }.first)
            try refusing { () throws(ServiceError) in try auth.deleteUser(user, into: &writes) }
            if !planted(.keepsTokensOfDeletedUsers) { tokens.invalidate(user) }
        default:
            // A job has made it, unless the entry starts a term, whose job was the promotion.
            let change = if case .accounts(let change)? = backlog.prepared {
                change
            } else {
                AccountChange(entry, on: auth)
            }
            if let failure = change.failure { throw failure }
            (auth, writes) = (change.auth, change.writes)
        }
        for write in writes {
            switch write {
            case .put(let table, let key, let value):
                stateHash.fold(UInt64(Table(table).rawValue), 1, UInt64(key.count), UInt64(value.count))
                stateHash.fold(key)
                stateHash.fold(value)
                disk.smallChanges.put(Table(table), key, value)
            case .delete(let table, let key):
                stateHash.fold(UInt64(Table(table).rawValue), 0, UInt64(key.count))
                stateHash.fold(key)
                disk.smallChanges.delete(Table(table), key)
            }
        }
        guard let token else { return headerOnly() }
        var writer = ByteWriter(capacity: 96)
        header().encodeAsField(into: &writer)
        writer.writeField(2, token)
        return writer.bytes
    }

    // MARK: Reads

    /// Who sent each of `reads`; those with a token that is no good are answered here and leave the list.
    func takeCallers(of reads: inout [RequestToken], at now: Instant, into effects: inout ReplicaEffects) -> [RequestToken: Caller] {
        guard !reads.isEmpty else { return [:] }
        guard auth.isEnabled else {
            if !callers.ofRequests.isEmpty { for read in reads { callers.ofRequests.removeValue(forKey: read) } }
            return [:]
        }
        var found: [RequestToken: Caller] = [:]
        reads.removeAll { read in
            switch recognise(callers.ofRequests.removeValue(forKey: read) ?? .none, at: now) {
            case .caller(let caller):
                found[read] = caller
                return false
            case .waits, .invalid:
                effects.answers.append((read, .failed(.invalidAuthToken)))
                return true
            }
        }
        return found
    }

    // MARK: Watches

    struct WatchCaller {
        var credential: Credential
        /// Requests that wait until the token can be known; nil when nothing waits.
        var waiting: [WatchRequest]?
    }

    func takeWatchRequest(_ request: WatchRequest, on stream: WatchStreamID, hasWaited: Bool = false, at now: Instant,
                          into effects: inout ReplicaEffects) {
        guard auth.isEnabled else { return tellHub(.request(request, refusal: nil), on: stream, into: &effects) }
        if callers.ofStreams[stream]?.waiting != nil {
            if admitWaiting(request, on: stream, into: &effects) { callers.ofStreams[stream]!.waiting!.append(request) }
            return
        }
        guard case .create(let create) = request else {
            return tellHub(.request(request, refusal: nil), on: stream, into: &effects)
        }
        var refusal: WatchRefusal?
        switch recognise(callers.ofStreams[stream]?.credential ?? .none, at: now) {
        case .waits where !hasWaited:
            guard admitWaiting(request, on: stream, into: &effects) else { return }
            callers.ofStreams[stream]!.waiting = [request]
            reads.questions.append(.stream(stream))
            return
        case .waits, .invalid: refusal = .invalidAuthToken
        case .caller(let caller):
            do throws(ServiceError) { try auth.requireRead(create.range, by: caller) } catch { refusal = WatchRefusal(error) }
        }
        tellHub(.request(request, refusal: refusal), on: stream, into: &effects)
    }

    /// What waited on a stream is taken in its order.
    func resumeWatches(on stream: WatchStreamID, at now: Instant, into effects: inout ReplicaEffects) {
        // A stream that is closed meanwhile is gone from here.
        guard let requests = callers.ofStreams[stream]?.waiting else { return }
        callers.ofStreams[stream]!.waiting = nil
        watches.waitingBytes -= requests.reduce(0) { $0 + $1.heldBytes }
        for request in requests { takeWatchRequest(request, on: stream, hasWaited: true, at: now, into: &effects) }
    }
}

extension WatchRefusal {
    init(_ error: ServiceError) {
        switch error {
        case .authOldRevision: self = .authOldRevision
        case .userEmpty: self = .userEmpty
        default: self = .permissionDenied
        }
    }
}

extension Table {
    init(_ table: AuthTable) {
        switch table {
        case .settings: self = .auth
        case .users: self = .authUsers
        case .roles: self = .authRoles
        }
    }
}
