import Base
import Client
import QuarterdeckSystem
import Synchronization

/// The leases that this console renews, until the person stops it, the lease ends, or the console ends.
final class LeaseRenewals: Sendable {
    private let streams = Mutex<[LeaseID: LeaseKeepAlive]>([:])

    /// Ascending.
    var leases: [LeaseID] { streams.withLock { $0.keys.sorted() } }

    /// - Parameter onEnd: called with the reason if the renewal ends by itself.
    func start(
        _ lease: LeaseID, client: EtcdClient, in tasks: TaskTree, onEnd: @escaping @Sendable (any Error) -> Void
    ) {
        let stream = streams.withLock { streams -> LeaseKeepAlive? in
            guard streams[lease] == nil else { return nil }
            let stream = client.renewLease(lease)
            streams[lease] = stream
            return stream
        }
        guard let stream else { return }
        tasks.add {
            do {
                for try await _ in stream {}
            } catch {
                if Task.isCancelled { return }
                self.streams.withLock { _ = $0.removeValue(forKey: lease) }
                onEnd(error)
            }
        }
    }

    /// The lease then expires unless another client renews it.
    func stop(_ lease: LeaseID) { streams.withLock { $0.removeValue(forKey: lease) }?.cancel() }
}
