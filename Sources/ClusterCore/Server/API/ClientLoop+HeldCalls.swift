import Base
import NIOCore
import QuarterdeckGRPC
import QuarterdeckWire
import Replica

/// A call that has come before its member is ready. Nothing of it has been decoded or judged.
final class HeldCall {
    /// The memory of a message in addition to its bytes.
    static let bytesPerMessage = 96

    let head: RequestHead
    /// Any of them may have a password.
    var messages: [Secret]
    var isHalfClosed = false

    init(_ head: RequestHead, messages: [Secret] = []) {
        self.head = head
        self.messages = messages
    }
}

// Every gRPC call passes `mustHold` first, also those of the JSON gateway. A held call begins anew when the member has
// reached the stage that it needs. Like a call to a starting etcd, it waits for as long as its client does.
extension ClientLoop {
    private static let rightsChanged = ServiceError(
        .unavailable, "etcdserver: users or roles have changed while this member was away: open the stream again")
    private static let noSnapshot = ServiceError(
        .unavailable,
        "etcdserver: this member has not caught up, and has no leader: "
            + "start the other members, or stop this one and use `quarterdeck snapshot rescue`")

    @inline(__always)
    func mustHold(_ method: MethodID, _ head: RequestHead) -> Bool {
        start.progress.stage != .ready
            && !(head.acceptsOldState && start.progress.stage == .behind && method.showsProgress)
    }

    func hold(_ call: HeldCall, _ method: MethodID, on stream: StreamID, of connection: GRPCConnection)
        throws(CallFault)
    {
        if let error: ServiceError = refusal(ofHeld: method, call.head) { throw .service(error) }
        // Clients give up and try again for as long as there is no quorum.
        if start.held.count > 2 * calls.count + 64 { start.held = start.held.filter { find($0.slot) != nil } }
        let place: Int = open(connection, stream, method, .held(call), deadline: connection.deadline(call.head))
        connection.table.insert(stream, place)
        start.held.append(token(place))
    }

    /// nil: the call continues to wait.
    private func refusal(ofHeld method: MethodID, _ head: RequestHead) -> ServiceError? {
        if head.requiresLeader, start.progress.isLeaderless { return .noLeader }
        // A console would mistake silence for a member that hangs.
        if head.acceptsOldState, method.showsProgress, start.progress.stage == .withoutAccounts {
            return head.requiresLeader && port.published?.raft.leader == MemberID.none ? .noLeader : .cannotCheckLogin
        }
        guard start.progress.isLeaderless else { return nil }
        // A call for a snapshot usually has no deadline, and an operator waits for it.
        if method == .snapshot { return ClientLoop.noSnapshot }
        return head.acceptsOldState && !method.showsProgress ? .noLeader : nil
    }

    func take(_ progress: StartProgress) {
        guard start.progress.stage != .ready else { return }
        let before: StartProgress = exchange(&start.progress, with: progress)
        let hasOtherRights: Bool = progress.rightsVersion != nil && progress.rightsVersion != before.rightsVersion
        if progress.stage < .behind || hasOtherRights { endOldStreams() }
        refreshStatus(always: true)
        for token in exchange(&start.held, with: []) {
            guard let place = find(token.slot), case .held(let call) = work(place) else { continue }
            if !mustHold(method(place), call.head) {
                release(call, place)
            } else if let error: ServiceError = refusal(ofHeld: method(place), call.head) {
                fail(place, error)
            } else {
                start.held.append(token)
            }
        }
    }

    /// Rights are checked when a stream opens. One that an old state has admitted must not show the new state.
    private func endOldStreams() {
        for place in calls.places {
            switch work(place) {
            case .observe, .admission(.observe): fail(place, ClientLoop.rightsChanged)
            default: break
            }
        }
    }

    private func release(_ call: HeldCall, _ place: Int) {
        guard let connection = connection(place) else { preconditionFailure("a held call without a connection") }
        let stream: StreamID = stream(place)
        let method: MethodID = method(place)
        var head: RequestHead = call.head
        if calls[place].deadline != .distantFuture {
            head.timeout = TimeSpan(nanoseconds: (calls[place].deadline - time).nanoseconds)
        }
        connection.table.remove(stream)
        close(place)
        guard method.kind == .bidirectional else {
            return call.messages[0].withUnsafeBytes { connection.begin(method, on: stream, head, request: $0) }
        }
        connection.beginStream(method, on: stream, head)
        for message in call.messages {
            guard let place = connection.table.find(stream) else { return }
            message.withUnsafeBytes { connection.take($0, at: place) }
        }
        if call.isHalfClosed { connection.session(connection.session, halfClosed: stream) }
    }
}
