import Client
import Synchronization

/// Chooses between a member's advertised port and its loopback port, which a tunnel to its node reaches.
///
/// etcd limits the connections of each port. So a member may still report its state on the one when the other is full.
final class MemberPorts: Sendable {
    private enum Responding { case loopback, neither }

    private let loopbacks: [Endpoint.Address: Endpoint]
    /// Has no entry while the advertised port responds.
    private let responding = Mutex<[Endpoint: Responding]>([:])

    init(loopbacks: [Endpoint.Address: Endpoint]) { self.loopbacks = loopbacks }

    /// The port that has responded last.
    subscript(advertised: Endpoint) -> Endpoint {
        responding.withLock { $0[advertised] } == .loopback ? loopbacks[advertised.address] ?? advertised : advertised
    }

    /// Probes the port that has responded last, and then the other. Two silent ports cost only one timeout.
    func probe<Value>(
        _ advertised: Endpoint, _ send: @Sendable (Endpoint) async -> Outcome<Value>
    ) async -> Outcome<Value> {
        guard let loopback = loopbacks[advertised.address] else { return await send(advertised) }
        let last: Responding? = responding.withLock { $0[advertised] }
        if last != .neither {
            let outcome = await send(last == .loopback ? loopback : advertised)
            if outcome.silence == nil { return outcome }
        }
        async let pending = send(loopback)
        let outer = await send(advertised)
        let inner = await pending
        let port: Responding? = outer.silence == nil ? nil : inner.silence == nil ? .loopback : .neither
        responding.withLock { $0[advertised] = port }
        return port == .loopback ? inner : outer
    }
}
