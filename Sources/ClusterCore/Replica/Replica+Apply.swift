import Base
import QuarterdeckAuth
import Raft
import Store

// From consensus' effects to the state machine.
extension Replica {
    /// Passes on what consensus wants done and applies what is committed.
    func carryOut(at now: Instant, wall: WallTime, into effects: inout ReplicaEffects) {
        guard !raftEffects.isEmpty else { return }
        // Carrying out an effect may add new ones. Two arrays take turns, so that neither is allocated again.
        var batch = exchange(&raftEffects, with: exchange(&spareRaftEffects, with: []))
        defer {
            batch.clear()
            spareRaftEffects = batch
        }
        for effect in batch {
            switch effect {
            case .persist(let write): effects.persist.append(write)
            // A removed member has said its last word: what consensus still wants to say is of its former life.
            case .send where isRemoved: break
            case .send(let message): effects.messages.append(PeerMessage(from: id, to: message.to, body: .raft(message)))
            case .apply(let entries):
                backlog.entries.append(contentsOf: entries)
                applyBacklog(at: now, into: &effects)
            case .readReady(let read, let index): readReady(read, index: index)
            case .readRefused(let read, _): readRefused(read)
            case .proposalRefused(let payloads, let reason): proposalsRefused(payloads, reason, into: &effects)
            case .configurationRefused(_, let reason): changeNotTaken(reason, into: &effects)
            case .sendSnapshot(let peer): effects.snapshots.append(peer)
            case .note(let note): take(note, at: now, into: &effects)
            }
        }
    }

    private func take(_ note: RaftNote, at now: Instant, into effects: inout ReplicaEffects) {
        switch note {
        case .leaderChanged(let leader, _):
            counters.leaderChanges += leader == .none ? 0 : 1
            if leader != .none {
                if options.failsLikeEtcd, leadership.lastChange != nil { failUnconfirmedReads(into: &effects) }
                leadership.absentSince = nil
                leadership.lastChange = now
                askNewLeader(into: &effects)
                if readiness.phase == .withoutLeader { leadership.mustAskAgain = true }
            }
        case .roleChanged(let role, _, _):
            // The lease clock is the leader's alone; it starts when the first entry of its term is applied.
            if role != .leader {
                leadershipLost(at: now, into: &effects)
                dropQueuedChanges()
            }
            checks.proposed = .zero
        case .transferAborted(let target):
            leadership.moves.removeAll { move in
                guard move.target == target else { return false }
                effects.answers.append((move.token, .failed(.leaderTransferTimeout)))
                return true
            }
        default: break
        }
        effects.notes.append(.raft(note))
    }

    /// The entry is the applied one from here on.
    func begin(_ entry: Entry, at now: Instant) {
        precondition(entry.index == applied.index.next,
                     "entry \(entry.index.rawValue) does not follow applied \(applied.index.rawValue)")
        let (startsTerm, promotes) = (entry.term != applied.term, promotes(entry))
        applied = LogPosition(index: entry.index, term: entry.term)
        disk.appliedLogBytes += entry.cost
        guard startsTerm else { return }
        proposeAgain(before: entry.term)
        var promoted: LeaseTable?
        if case .promoted(let table)? = backlog.prepared { (promoted, backlog.prepared) = (table, nil) }
        guard promotes else { return }
        leases = promoted ?? leases.promoted(at: now, options)
        leaseDuties.nextCheckpoint = now + options.leaseCheckpointInterval
    }

    /// Returns the proposal, if it was made here.
    func beginCommand(_ command: Command.Header, at now: Instant) -> PendingProposal? {
        if command.kind != .stateCheck { noteUnchecked(at: now) }
        return command.proposer == id ? proposals.remove(command.number) : nil
    }

    /// A refused command is an outcome like any other: the same on every member, told to the client.
    func refuse(_ waiting: PendingProposal?, _ refusal: ServiceError, at now: Instant,
                into effects: inout ReplicaEffects) {
        if let waiting, refusal == .authOldRevision, proposeAgain(waiting, at: now) { return }
        if let token = waiting?.token { effects.answers.append((token, .failed(refusal))) }
    }

    /// Applies an entry that is not a `KeyCommand`.
    func applyOther(_ entry: Entry, at now: Instant, into effects: inout ReplicaEffects) {
        begin(entry, at: now)
        defer { backlog.prepared = nil }
        switch entry.kind {
        case .empty:
            stateHash.fold(entry.index.rawValue, entry.term.rawValue, UInt64(entry.kind.rawValue))
        case .configuration:
            stateHash.fold(entry.index.rawValue, entry.term.rawValue, UInt64(entry.kind.rawValue),
                           UInt64(entry.payload.count))
            stateHash.fold(entry.payload)
            noteUnchecked(at: now)
            do throws(DecodingFault) {
                try applyConfiguration(entry, at: now, into: &effects)
            } catch { return halt(entry.index, "\(error)", into: &effects) }
        case .command:
            // Returned, not thrown: a typed throw through this closure crashes the 6.3 compiler.
            let fault: DecodingFault? = entry.payload.withUnsafeBytes { raw in
                do throws(DecodingFault) {
                    try applyCommand(raw, of: entry, at: now, into: &effects)
                    return nil
                } catch { return error }
            }
            if let fault { return halt(entry.index, "\(fault)", into: &effects) }
        }
        checks.comparison.record(entry.index, stateHash)
    }

    func halt(_ index: LogIndex, _ reason: String, into effects: inout ReplicaEffects) {
        isHalted = true
        effects.notes.append(.cannotApply(index, reason))
    }

    private func applyCommand(_ raw: UnsafeRawBufferPointer, of entry: Entry, at now: Instant,
                              into effects: inout ReplicaEffects) throws(DecodingFault) {
        let command = try Command.decodeHeader(raw)
        var body = ByteReader(raw, offset: command.size, count: raw.count - command.size)
        let waiting = beginCommand(command, at: now)
        stateHash.fold(command, of: entry)
        let response: [UInt8]
        do {
            try authorise(command, body)
            switch command.kind {
            case .put, .deleteRange, .txn, .leaseRevoke, .leaseExpire:
                preconditionFailure("\(command.kind) is a key command")
            case .compaction:
                if let bytes = try compact(&body, token: waiting?.token, at: now, into: &effects) {
                    response = bytes
                } else {
                    return
                }
            case .leaseGrant: response = try leaseGrant(&body, at: now)
            case .leaseCheckpoint:
                try applyLeaseCheckpoint(&body, entryTerm: entry.term, into: &effects)
                response = []
            case .alarm: response = try changeAlarm(&body, into: &effects)
            case .memberAttributes: response = try setAttributes(&body, into: &effects)
            case .downgrade: response = try changeDowngrade(&body)
            case .authEnable, .authDisable, .authenticate, .userAdd, .userDelete, .userChangePassword, .userGrantRole, .userRevokeRole,
                 .roleAdd, .roleDelete, .roleGrantPermission, .roleRevokePermission:
                response = try changeAuth(command.kind, &body, of: entry, at: now, into: &effects)
            case .stateCheck:
                try applyStateCheck(&body, by: command.proposer, at: now)
                return
            }
        } catch {
            switch error {
            case .refused(let refusal):
                stateHash.fold(Array(refusal.message.utf8))
                return refuse(waiting, refusal, at: now, into: &effects)
            case .undecodable(let fault): throw fault
            }
        }
        if let token = waiting?.token { effects.answers.append((token, .encoded(response))) }
    }

    enum ApplyFailure: Error {
        case refused(ServiceError)
        case undecodable(DecodingFault)
    }

    func decoding<T>(_ body: () throws(DecodingFault) -> T) throws(ApplyFailure) -> T {
        do { return try body() } catch { throw .undecodable(error) }
    }
    func refusing<T>(_ body: () throws(ServiceError) -> T) throws(ApplyFailure) -> T {
        do { return try body() } catch { throw .refused(error) }
    }

    // MARK: Compaction

    /// Nil when the answer waits until the history is gone from this member's disk (`physical`).
    private func compact(_ body: inout ByteReader, token: RequestToken?, at now: Instant,
                         into effects: inout ReplicaEffects) throws(ApplyFailure) -> [UInt8]? {
        let request: CompactionRequest
        do { request = try CompactionRequest.decode(&body) } catch { throw .undecodable(error) }
        if hasAlarm(Alarm.corrupt) { throw .refused(.corrupt) }
        guard let keyspace else { preconditionFailure("a job has the keys") }
        try refusing { () throws(ServiceError) in
            try keyspace.compact(to: request.revision, at: now, into: &effects)
        }
        stateHash.fold(UInt64(bitPattern: request.revision.rawValue))
        effects.notes.append(.compacted(request.revision))
        let answer = headerOnly()
        guard request.physical, let token else { return answer }
        disk.compactions.append((token, answer))
        return nil
    }

    func hasAlarm(_ kind: UInt32) -> Bool { alarms.contains { $0.kind == kind } }

    /// The response of every call whose answer is its header (field 1).
    func headerOnly() -> [UInt8] {
        var writer = ByteWriter(capacity: 40)
        header().encodeAsField(into: &writer)
        return writer.bytes
    }

    // MARK: Leases

    private func leaseGrant(_ body: inout ByteReader, at now: Instant) throws(ApplyFailure) -> [UInt8] {
        var lease = LeaseID.none
        var ttl: Int64 = 0
        do {
            while let (field, type) = try body.readTag() {
                switch (field, type) {
                case (1, .varint): ttl = Int64(bitPattern: try body.readVarint())
                case (2, .varint): lease = LeaseID(Int64(bitPattern: try body.readVarint()))
                default: try body.skip(type)
                }
            }
        } catch { throw .undecodable(error) }
        if hasAlarm(Alarm.corrupt) { throw .refused(.corrupt) }
        if hasAlarm(Alarm.noSpace) { throw .refused(.noSpace) }
        guard lease != .none else { throw .refused(.leaseNotFound) }
        guard !leases.contains(lease) else { throw .refused(.leaseExist) }
        // The proposer has raised the time to its minimum; raising it here by an own setting could differ between members.
        let granted = try refusing { () throws(ServiceError) in try leases.grant(lease, ttlSeconds: ttl, minimumTTLSeconds: 1, now: now) }
        stateHash.fold(UInt64(bitPattern: lease.rawValue), UInt64(bitPattern: granted))
        LeaseRecord(id: lease, grantedTTLSeconds: granted).add(to: &disk.smallChanges)
        judgeSpace(after: Replica.leaseCost, at: now)
        counters.leasesGranted += 1
        counters.leaseTTLs.record(seconds: granted)
        var writer = ByteWriter(capacity: 64)
        header().encodeAsField(into: &writer)
        writer.writeField(2, lease.rawValue)
        writer.writeField(3, granted)
        return writer.bytes
    }

    /// Expiries proposed at once, so that a storm of them does not crowd out clients. (etcd: 500 a scan)
    static let maxExpiriesPerTurn = 500

    /// Leader only, when leases are due: asks whether it still leads. One that has lost its quorum gets no renewals either, and an expiry that it wrote
    /// into its log could be committed by the next leader, in the name of the old term.
    func confirmExpiries(at now: Instant) {
        guard let deadline = leaseExpiryDeadline, deadline <= now else { return }
        leaseDuties.isConfirmingExpiries = true
        // Behind the renewals that came before it.
        reads.questions.append(.expiries(dueBy: now))
    }

    /// When leases are to be looked at next; nil while that is under way and on a member that does not lead.
    var leaseExpiryDeadline: Instant? {
        guard raft.isLeader, leases.isPrimary, !leaseDuties.isConfirmingExpiries,
            let next = leaseDuties.nextExpiry else {
            return nil
        }
        return next < leaseDuties.grace.until ? min(next + leaseDuties.grace.span, leaseDuties.grace.until) : next
    }

    /// Expired leases end through the log, at the same revision on every member. `due`: when the question was asked that has just confirmed the leader.
    func proposeExpiredLeases(dueBy due: Instant, at now: Instant) {
        leaseDuties.isConfirmingExpiries = false
        guard raft.isLeader, leases.isPrimary else { return }
        let due = now < leaseDuties.grace.until ? min(due, now + leaseDuties.grace.span * -1) : due
        for expired in leases.takeExpired(now: due, max: Replica.maxExpiriesPerTurn) {
            enqueue(.leaseExpire, LeaseExpiry(lease: expired, term: raft.term).encoded(), nil, at: now)
            leadership.mustAskAgain = true
        }
    }

    // MARK: Alarms and members

    private func changeAlarm(_ body: inout ByteReader, into effects: inout ReplicaEffects) throws(ApplyFailure) -> [UInt8] {
        var action: UInt64 = 0
        var member = MemberID.none
        var kind: UInt32 = 0
        do {
            while let (field, type) = try body.readTag() {
                switch (field, type) {
                case (1, .varint): action = try body.readVarint()
                case (2, .varint): member = MemberID(try body.readVarint())
                case (3, .varint): kind = UInt32(truncatingIfNeeded: try body.readVarint())
                default: try body.skip(type)
                }
            }
        } catch { throw .undecodable(error) }
        var answered: [Alarm] = []
        let alarm = Alarm(member: member, kind: kind)
        switch AlarmAction(rawValue: UInt32(truncatingIfNeeded: action)) {
        case .get:
            answered = alarms.filter { kind == 0 || $0.kind == kind }
        case .activate where kind != 0:
            answered = [alarm]
            if !alarms.contains(alarm) {
                stateHash.fold(action, member.rawValue, UInt64(kind))
                alarms.append(alarm)
                alarms.sort()
                disk.smallChanges.put(.alarm, alarm.key, [])
                effects.notes.append(.alarmsChanged(alarms))
            }
            if member == id && kind == Alarm.noSpace { spaceAlarm.raisedUntil = .zero }
        case .deactivate where alarms.contains(alarm):
            answered = [alarm]
            stateHash.fold(action, member.rawValue, UInt64(kind))
            alarms.removeAll { $0 == alarm }
            disk.smallChanges.delete(.alarm, alarm.key)
            effects.notes.append(.alarmsChanged(alarms))
        default: break
        }
        var writer = ByteWriter(capacity: 64)
        header().encodeAsField(into: &writer)
        for alarm in answered {
            writer.writeMessage(2) {
                $0.writeField(1, alarm.member.rawValue)
                $0.writeField(2, UInt64(alarm.kind))
            }
        }
        return writer.bytes
    }

    private func setAttributes(_ body: inout ByteReader, into effects: inout ReplicaEffects) throws(ApplyFailure) -> [UInt8] {
        let attributes: MemberAttributes
        do { attributes = try MemberAttributes.decode(&body) } catch { throw .undecodable(error) }
        if let member = membership.setAttributes(attributes) {
            // The entry's own words: what members were founded with may be spelt differently on each.
            stateHash.fold(attributes.encoded())
            disk.smallChanges.put(.members, Membership.key(of: member.id), member.json())
            effects.notes.append(.membershipChanged(membership))
        }
        return []
    }

    /// A member that has started says its name and where clients find it, until the cluster knows.
    func publishOwnAttributes(at now: Instant) {
        guard now >= changes.nextPublish, raft.leader != .none, let me = membership.member(id),
              me.name != options.name || me.clientURLs != options.clientURLs else { return }
        changes.nextPublish = now + options.requestTimeout
        enqueue(.memberAttributes, MemberAttributes(member: id, name: options.name, clientURLs: options.clientURLs).encoded(), nil, at: now)
    }
}

extension Alarm {
    /// etcd's key in the alarm table: the encoded AlarmMember.
    var key: [UInt8] {
        var writer = ByteWriter(capacity: 16)
        writer.writeField(1, member.rawValue)
        writer.writeField(2, UInt64(kind))
        return writer.bytes
    }

    static func decode(key: UnsafeRawBufferPointer) throws(DecodingFault) -> Alarm {
        var alarm = Alarm(member: .none, kind: 0)
        var reader = ByteReader(key)
        while let (field, type) = try reader.readTag() {
            switch (field, type) {
            case (1, .varint): alarm.member = MemberID(try reader.readVarint())
            case (2, .varint): alarm.kind = UInt32(truncatingIfNeeded: try reader.readVarint())
            default: try reader.skip(type)
            }
        }
        return alarm
    }
}
