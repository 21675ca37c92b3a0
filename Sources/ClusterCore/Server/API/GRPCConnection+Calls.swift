import Base
import NIOCore
import QuarterdeckAuth
import QuarterdeckGRPC
import QuarterdeckLedger
import QuarterdeckWire
import Replica
import Store

// What each method asks of the member. Checks come in etcd's order: readiness, learner gate, leader, then the
// method's own. (§1.3)
extension GRPCConnection {
    func session(_ session: GRPCServerSession, called stream: StreamID, _ head: RequestHead, request: UnsafeRawBufferPointer) {
        guard let method = MethodID(rawValue: head.method) else { preconditionFailure("method \(head.method)") }
        loop.counters.start(method)
        loop.counters.receive(method)
        loop.counters.count(head.clientAPIVersion, of: method)
        begin(method, on: stream, head, request: request)
    }

    func begin(_ method: MethodID, on stream: StreamID, _ head: RequestHead, request: UnsafeRawBufferPointer) {
        if isOver(head) { return refuse(stream, method, .service(ClientLoop.timeIsUp)) }
        // The budget has counted a request since its grant. A compressed one may turn out larger.
        let granted = session.grantedBytes == 0 ? 0 : session.grantedBytes(of: stream)
        guard granted >= max(1, request.count) || admits(.requests, bytes: request.count) else {
            return refuse(stream, method, .service(.requestTooManyRequests))
        }
        do throws(CallFault) {
            if loop.mustHold(method, head) {
                try loop.hold(HeldCall(head, messages: [Secret(request)]), method, on: stream, of: self)
            } else {
                try handle(method, stream, head, request)
            }
            guard let place = table.find(stream) else { return }
            // Other large requests must not wait for the grant of a call that may never end.
            let kept = granted > 0 && !loop.work(place).isLongLived ? granted : 0
            if kept != granted { session.releaseGrant(stream) }
            loop.charge(place, requestBytes: max(0, request.count - kept) + head.token.count)
        } catch {
            refuse(stream, method, error)
        }
    }

    func session(_ session: GRPCServerSession, opened stream: StreamID, _ head: RequestHead) {
        guard let method = MethodID(rawValue: head.method) else { preconditionFailure("method \(head.method)") }
        loop.counters.start(method)
        loop.counters.count(head.clientAPIVersion, of: method)
        beginStream(method, on: stream, head)
    }

    func beginStream(_ method: MethodID, on stream: StreamID, _ head: RequestHead) {
        let isHeld = loop.mustHold(method, head)
        if !isHeld, loop.isLearner() { return refuse(stream, method, .service(head.learnerRefusal)) }
        if isOver(head) { return refuse(stream, method, .service(ClientLoop.timeIsUp)) }
        guard admits(.watchers) else { return refuse(stream, method, .service(.requestTooManyRequests)) }
        if isHeld {
            do { try loop.hold(HeldCall(head), method, on: stream, of: self) } catch { refuse(stream, method, error) }
            return
        }
        let deadline = deadline(head)
        switch method {
        case .watch:
            let credential = credential(head)
            let place = loop.open(self, stream, method, .free, requiresLeader: head.requiresLeader,
                                  credential: credential, deadline: deadline)
            let id = loop.streamID(place)
            loop.setWork(place, .watch(WatchCall(id: id, stream: stream)))
            session.setCountedApart(stream, true)
            table.insert(stream, place)
            loop.post(.watch(id, .open(requiresLeader: head.requiresLeader, from: credential)))
        case .leaseKeepAlive:
            loop.refreshStatus()
            if head.requiresLeader, !loop.member.hasLeader { return refuse(stream, method, .service(.noLeader)) }
            let place = loop.open(self, stream, method, .keepAlive(KeepAliveCall()),
                                  requiresLeader: head.requiresLeader, credential: credential(head), deadline: deadline)
            table.insert(stream, place)
            if head.requiresLeader { loop.post(.watch(loop.streamID(place), .requireLeader)) }
        default: preconditionFailure("\(method) is no bidirectional method")
        }
    }

    func session(_ session: GRPCServerSession, received message: UnsafeRawBufferPointer, on stream: StreamID) {
        guard let place = table.find(stream) else { return }
        loop.counters.receive(loop.method(place))
        take(message, at: place)
    }

    /// A message of a bidirectional stream.
    func take(_ message: UnsafeRawBufferPointer, at place: Int) {
        let stream = loop.stream(place)
        // A stream without a backlog continues, so that a full pool costs no lease.
        guard loop.calls[place].heldBytes <= ClientLoop.smallBytes || admits(.requests) else {
            return loop.fail(place, .requestTooManyRequests)
        }
        var reader = ByteReader(message)
        do throws(DecodingFault) {
            switch loop.work(place) {
            case .watch(let call):
                // Each request gets a response that cannot go back to the member.
                if call.outbox.count > GRPCConnection.fewWaiting,
                    loop.budget.isFull(.answers) || call.keptBytes > loop.budget.limit(.watchEvents)
                {
                    loop.logLimit("client streams reset", remote: remoteAddress, ClientLoop.stalledReason)
                    return reset(stream)
                }
                loop.post(.watch(call.id, .request(try WatchRequest.decode(&reader))))
            case .held(let call):
                call.messages.append(Secret(message))
                loop.charge(place, requestBytes: message.count + HeldCall.bytesPerMessage)
            case .keepAlive(let call):
                let lease = LeaseID(Int64(bitPattern: try NumberFields.decode(message).first))
                call.entries.append(KeepAliveCall.Entry(lease: lease))
                advance(call, on: stream)
            default: break
            }
        } catch {
            loop.fail(place, CallFault.undecodable(error).streamError)
        }
    }

    /// The responses that may wait on one watch stream while answers have no room.
    private static let fewWaiting = 1_024

    func session(_ session: GRPCServerSession, halfClosed stream: StreamID) {
        guard let place = table.find(stream) else { return }
        if case .held(let call) = loop.work(place) { call.isHalfClosed = true }
        // A watch goes on. (§5.1)
        guard case .keepAlive(let call) = loop.work(place) else { return }
        call.isHalfClosed = true
        advance(call, on: stream)
    }

    func session(_ session: GRPCServerSession, cancelled stream: StreamID) {
        guard let place = table.find(stream) else { return }
        loop.cancel(place, .canceled)
    }

    // MARK: Unary calls

    private func handle(_ method: MethodID, _ stream: StreamID, _ head: RequestHead, _ raw: UnsafeRawBufferPointer) throws(CallFault) {
        if loop.isLearner() { try passLearnerGate(method, head, raw) }
        var reader = ByteReader(raw)
        switch method {
        case .range:
            let call = try decoded { () throws(DecodingFault) in try RangeCall(&reader) }
            try checked { () throws(ServiceError) in try call.request.validate() }
            ask(method, stream, head, call.request.serializable ? .localRead : .read, .range(call))
        case .rangeStream:
            let request = try decoded { () throws(DecodingFault) in try RangeRequest.decode(&reader) }
            try checked { () throws(ServiceError) in try RangeStream.validate(request) }
            ask(method, stream, head, request.serializable ? .localRead : .read, .rangeStream(RangeStream(request)))
        case .put:
            let request = try decoded { () throws(DecodingFault) in try BorrowedPut(&reader).outline }
            try checkedOrNoSpace(request.quotaCost) { () throws(ServiceError) in try request.validate() }
            ask(method, stream, head, .propose(.put, body: [UInt8](raw), cost: request.quotaCost))
        case .deleteRange:
            let request = try decoded { () throws(DecodingFault) in try DeleteRangeRequest.decode(&reader) }
            try checked { () throws(ServiceError) in try request.validate() }
            ask(method, stream, head, .propose(.deleteRange, body: [UInt8](raw), cost: 0))
        case .txn:
            let request = try decoded { () throws(DecodingFault) in try TxnRequest.decode(&reader) }
            let cost = request.quotaCost
            try checkedOrNoSpace(cost) { () throws(ServiceError) in try request.validate(maxTxnOps: self.loop.identity.options.maxTxnOps) }
            if request.isReadOnly {
                // Without operations too: local, no quorum. (§4.4)
                ask(method, stream, head, request.isSerializable ? .localRead : .read, .readTxn(body: [UInt8](raw)))
            } else if request.copiedValues > loop.identity.options.maxTxnOps {
                // Nested transactions could copy the whole store, in the memory of every member.
                throw .service(.tooManyOps)
            } else if request.comparesRanges {
                ask(method, stream, head, .localRead, .weighedTxn(body: [UInt8](raw)))
            } else {
                ask(method, stream, head, .propose(.txn, body: [UInt8](raw), cost: cost))
            }
        case .compact:
            _ = try decoded { () throws(DecodingFault) in try CompactionRequest.decode(&reader) }
            ask(method, stream, head, .propose(.compaction, body: [UInt8](raw), cost: 0))

        case .leaseGrant:
            let fields = try numbers(raw)
            let ttl = Int64(bitPattern: fields.first)
            guard ttl <= GRPCConnection.maxLeaseTTLSeconds else {
                return ask(method, stream, head, .permission(.user), .admission(.refusal(.leaseTTLTooLarge)))
            }
            ask(method, stream, head, .leaseGrant(lease: LeaseID(Int64(bitPattern: fields.second)), ttlSeconds: ttl))
        case .leaseRevoke:
            _ = try numbers(raw)
            ask(method, stream, head, .propose(.leaseRevoke, body: [UInt8](raw), cost: 0))
        case .leaseTimeToLive:
            let fields = try numbers(raw)
            ask(
                method, stream, head,
                .leaseTimeToLive(LeaseID(Int64(bitPattern: fields.first)), wantsKeys: fields.second != 0))
        case .leaseLeases:
            try ignored(raw)
            ask(method, stream, head, .leases)

        case .memberList:
            let fields = try numbers(raw)
            ask(method, stream, head, .members(linearizable: fields.first != 0))
        case .memberAdd:
            let request = try decoded { () throws(DecodingFault) in try PBMemberAddRequest(decoding: raw) }
            guard let urls = PeerURL.list(request.peerUrls) else { throw .service(.memberBadURLs) }
            // etcd's: what makes the id new is the second in which it was asked for.
            let id = Identifiers.member(peerURLs: urls, token: String(SystemClock().wall().milliseconds / 1_000))
            ask(
                method, stream, head,
                .changeMembership(.add(Member(id: id, peerURLs: urls, isLearner: request.isLearner))))
        case .memberRemove:
            ask(method, stream, head, .changeMembership(.remove(MemberID(try numbers(raw).first))))
        case .memberPromote:
            ask(method, stream, head, .changeMembership(.promote(MemberID(try numbers(raw).first))))
        case .memberUpdate:
            // URLs stay as they are given (§7), if they are any: etcd takes every text, and its other members stop when they apply it.
            let request = try decoded { () throws(DecodingFault) in try PBMemberUpdateRequest(decoding: raw) }
            guard PeerURL.list(request.peerUrls) != nil else {
                let isMember = loop.port.published?.membership.member(MemberID(request.id)) != nil
                return ask(
                    method, stream, head,
                    .permission(.root), .admission(.refusal(isMember ? .memberBadURLs : .memberNotFound)))
            }
            ask(method, stream, head, .changeMembership(.update(MemberID(request.id), peerURLs: request.peerUrls)))

        case .status:
            if loop.clients != nil, let query = LedgerField.read(raw) {
                return ask(method, stream, head, .permission(.root), .admission(.clients(query)))
            }
            try ignored(raw)
            ask(method, stream, head, .status)
        case .alarm:
            let fields = try numbers(raw)
            guard let action = AlarmAction(rawValue: UInt32(truncatingIfNeeded: fields.first)) else {
                return ask(method, stream, head, .permission(.root), .admission(.header))
            }
            ask(
                method, stream, head,
                .alarm(action, member: MemberID(fields.second), kind: UInt32(truncatingIfNeeded: fields.third)))
        case .hash:
            try ignored(raw)
            ask(method, stream, head, .durableRead, .hash)
        case .hashKV:
            let fields = try numbers(raw)
            ask(method, stream, head, .localRead, .hashKV(Revision(Int64(bitPattern: fields.first))))
        case .moveLeader:
            let fields = try numbers(raw)
            ask(method, stream, head, .moveLeader(to: MemberID(fields.first)))
        case .defragment:
            try ignored(raw)
            ask(method, stream, head, .permission(.root), .admission(.defragment))
        case .snapshot:
            try ignored(raw)
            ask(method, stream, head, .durableRead, .snapshot(SnapshotCall()))
        case .downgrade:
            // Who may not, hears that first.
            ask(
                method, stream, head,
                .permission(.root),
                .admission(
                    .downgrade(try decoded { () throws(DecodingFault) in try PBDowngradeRequest(decoding: raw) })))

        case .authStatus, .authenticate, .authEnable, .authDisable, .userAdd, .userGet, .userList, .userDelete, .userChangePassword,
             .userGrantRole, .userRevokeRole, .roleAdd, .roleGet, .roleList, .roleDelete, .roleGrantPermission, .roleRevokePermission:
            try handleAuth(method, stream, head, raw)

        case .lock, .unlock, .campaign, .proclaim, .leader, .observe, .resign:
            try handleLockElection(method, stream, head, raw)

        case .healthCheck:
            let service = try decoded { () throws(DecodingFault) in try decodeHealthService(raw) }
            try requireLeader(head)
            guard service.isEmpty else { throw .service(ServiceError(.notFound, "unknown service")) }
            answer(stream, method) { ResponseMessage.health(.serving, into: &$0) }
        case .healthList:
            try requireLeader(head)
            answer(stream, method) { ResponseMessage.healthList(.serving, into: &$0) }
        case .healthWatch:
            let service = try decoded { () throws(DecodingFault) in try decodeHealthService(raw) }
            try requireLeader(head)
            table.insert(stream, loop.open(self, stream, method, .healthWatch, deadline: deadline(head)))
            session.sendMessage(stream) { ResponseMessage.health(service.isEmpty ? .serving : .serviceUnknown, into: &$0) }
            loop.counters.send(method)
            loop.touch(self)

        case .observeMember:
            let request = try decoded { () throws(DecodingFault) in try PBObserveRequest(decoding: raw) }
            let call = ObserveCall(life: request.life, sequence: request.sequence, limit: loop.bounds.maxWaitingObserverEvents)
            call.frames = FrameStream(request, rightsVersion: loop.port.published?.rightsVersion)
            // Any user may see members, roles and positions of the log.
            ask(method, stream, head, .permission(request.keys ? .root : .user), .admission(.observe(call)))

        case .watch, .leaseKeepAlive: preconditionFailure("\(method) is no unary method")
        }
    }

    /// The longest lease that etcd grants, in seconds.
    static let maxLeaseTTLSeconds: Int64 = 9_000_000_000

    /// On a learner only what needs no quorum and is meant for it. (§1.3)
    private func passLearnerGate(
        _ method: MethodID, _ head: RequestHead, _ raw: UnsafeRawBufferPointer
    ) throws(CallFault) {
        switch method {
        case .status, .snapshot, .observeMember: return
        case .range:
            var reader = ByteReader(raw)
            let request = try decoded { () throws(DecodingFault) in try RangeRequest.decode(&reader) }
            if request.serializable { return }
        default: break
        }
        throw .service(head.learnerRefusal)
    }

    // MARK: Steps

    /// Puts the call into the loop's table and its question into the next batch.
    @inline(__always)
    func ask(_ method: MethodID, _ stream: StreamID, _ head: RequestHead, _ request: Request,
             _ work: ClientCall.Work = .answered) {
        // Whoever logs in is nobody yet: a token from before, stale or not, plays no part.
        let credential = method == .authenticate ? .none : credential(head)
        let place = loop.open(self, stream, method, work, requiresLeader: head.requiresLeader, credential: credential,
                              deadline: deadline(head))
        table.insert(stream, place)
        if method == .range, credential == .none { loop.outgoing.plainReads += 1 }
        loop.ask(place, request)
    }

    /// Answers from what this loop knows.
    private func answer(_ stream: StreamID, _ method: MethodID, _ write: (inout ByteWriter) -> Void) {
        loop.refreshStatus(always: true)
        var writer = ByteWriter(capacity: 64)
        write(&writer)
        respond(stream, writer.bytes)
        loop.counters.send(method)
        loop.counters.handle(method, .ok, after: 0)
    }

    /// `hasleader`, for calls that the member does not hear of.
    func requireLeader(_ head: RequestHead) throws(CallFault) {
        guard head.requiresLeader else { return }
        loop.refreshStatus(always: true)
        if !loop.member.hasLeader { throw .service(.noLeader) }
    }

    private func refuse(_ stream: StreamID, _ method: MethodID, _ fault: CallFault) {
        let error = method.kind == .unary ? fault.serviceError : fault.streamError
        if error == .requestTooManyRequests { loop.logRefusal(of: method, on: self) }
        loop.counters.handle(method, error.code, after: 0)
        finish(stream, error.code, error.message)
    }

    /// Nobody hears an answer within a microsecond. The timer would come after it all the same.
    @inline(__always)
    private func isOver(_ head: RequestHead) -> Bool {
        guard let timeout = head.timeout else { return false }
        return timeout < .microseconds(1)
    }

    @inline(__always)
    func deadline(_ head: RequestHead) -> NIODeadline {
        guard let timeout = head.timeout else { return .distantFuture }
        // Beyond some centuries the sum would overflow.
        return timeout.nanoseconds > 1 << 60 ? .distantFuture : loop.time + .nanoseconds(timeout.nanoseconds)
    }

    @inline(__always)
    private func checked(_ body: () throws(ServiceError) -> Void) throws(CallFault) {
        do throws(ServiceError) { try body() } catch { throw .service(error) }
    }

    /// etcd looks at the quota before it looks at the request. The member does that; here it only matters which error a bad
    /// request gets on a full store. (§4.2, §4.4)
    @inline(__always)
    private func checkedOrNoSpace(_ cost: Int, _ body: () throws(ServiceError) -> Void) throws(CallFault) {
        do throws(ServiceError) {
            try body()
        } catch {
            if cost > 0, let size = loop.port.published?.size,
               size.usedBytes + Int64(cost) >= loop.identity.options.effectiveQuotaBytes { throw .service(.noSpace) }
            throw .service(error)
        }
    }

    private func numbers(_ raw: UnsafeRawBufferPointer) throws(CallFault) -> NumberFields {
        do throws(DecodingFault) { return try NumberFields.decode(raw) } catch { throw .undecodable(error) }
    }

    private func ignored(_ raw: UnsafeRawBufferPointer) throws(CallFault) {
        do throws(DecodingFault) { try decodeIgnoringFields(raw) } catch { throw .undecodable(error) }
    }
}

/// Why a call is refused before the member hears of it.
enum CallFault: Error {
    case service(ServiceError)
    /// The request is no protobuf message.
    case undecodable(DecodingFault)

    var serviceError: ServiceError {
        switch self {
        case .service(let error): error
        case .undecodable(let fault): ServiceError(.internal, "grpc: error unmarshalling request: \(CallFault.text(of: fault))")
        }
    }

    /// In the words for a message on a stream.
    var streamError: ServiceError {
        guard case .undecodable(let fault) = self else { return serviceError }
        return ServiceError(.internal, "grpc: failed to unmarshal the received message: \(CallFault.text(of: fault))")
    }

    private static func text(of fault: DecodingFault) -> String {
        switch fault {
        case .truncated: "unexpected EOF"
        case .malformed(let what): what
        }
    }
}

extension RequestHead {
    /// Go's client tries another member only after the code that a learner of its own release returns: UNAVAILABLE
    /// until 3.5, FAILED_PRECONDITION from 3.6 on. (§1.3)
    fileprivate var learnerRefusal: ServiceError {
        let numbers = clientAPIVersion.split(separator: UInt8(ascii: ".")).prefix(2).compactMap {
            Int(String(decoding: $0, as: UTF8.self))
        }
        var error = ServiceError.notSupportedForLearner
        if !numbers.lexicographicallyPrecedes([3, 6]) { error.code = .failedPrecondition }
        return error
    }
}

@inline(__always)
func decoded<T>(_ body: () throws(DecodingFault) -> T) throws(CallFault) -> T {
    do throws(DecodingFault) { return try body() } catch { throw .undecodable(error) }
}
