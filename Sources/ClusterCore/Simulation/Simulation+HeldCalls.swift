import Base
import Replica

// As `ClientLoop+HeldCalls`: the calls of clients wait until the member is ready.
extension Simulation {
    /// - Returns: false if the event goes to the member now.
    func hold(_ event: ReplicaEvent, at process: SimulatedNode.Process) -> Bool {
        guard !process.replica.isReady else { return false }
        switch event {
        case .request(_, .changeMembership, _, _):
            process.held.append((event, time + dials.options.requestTimeout.nanoseconds))
        case .request: process.held.append((event, time + dials.clientTimeout.nanoseconds))
        case .watch: process.held.append((event, .max))
        default: return false
        }
        return true
    }

    func releaseHeldCalls(_ node: SimulatedNode, _ process: SimulatedNode.Process) {
        guard !process.held.isEmpty, process.replica.isReady else { return }
        for (event, deadline) in exchange(&process.held, with: []) where time < deadline { post(event, to: node) }
    }
}
