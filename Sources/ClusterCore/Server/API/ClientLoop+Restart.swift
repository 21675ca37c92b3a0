import Replica
import Store

// A member that has restarted may have shown a newer state than it has now. Until it is back there, the loop holds the
// requests that would be answered from its own state. Writes and linearizable reads wait for the leader anyway.
extension ClientLoop {
    /// Whether the request has to wait. Health probes show no state, a snapshot is a copy of what the member has, and
    /// the console asks for the old state in order to repair the cluster.
    func showsOldState(_ request: Request, _ place: Int) -> Bool {
        switch calls[place].work {
        case .probe, .snapshot: return false
        default: if calls[place].acceptsOldState { return false }
        }
        switch request {
        case .localRead, .durableRead, .status, .leases, .members(linearizable: false), .leaseKeepAlive,
            .leaseTimeToLive:
            return true
        default: return false
        }
    }

    func hold(_ event: ReplicaEvent) {
        // Clients give up and try again for as long as there is no quorum.
        if outgoing.held.count > 2 * calls.count + 64, case .request = event {
            outgoing.held.removeAll { held in
                switch held {
                case .request(let token, _, _, _): find(token.slot) == nil
                case .watch(let stream, _): find(stream.slot) == nil
                default: false
                }
            }
        }
        outgoing.held.append(event)
    }

    /// A request on a watch stream. The stream itself is open at the member, which may end it for want of a leader.
    func post(_ request: WatchRequest, on call: WatchCall, _ place: Int) {
        let event = ReplicaEvent.watch(call.id, .request(request))
        guard member.mayBeBehindItself, !calls[place].acceptsOldState else { return post(event) }
        charge(place, requestBytes: request.heldBytes)
        hold(event)
    }

    func memberIsBack() {
        member.mayBeBehindItself = false
        for event in exchange(&outgoing.held, with: []) { post(event) }
    }
}
