import NIOCore
import Replica

/// A member that can report its figures of this moment. `ReplicaPort.published` may be some milliseconds old.
protocol MetricsPort: ReplicaPort {
    /// The status, and the client loops of all ports that take calls.
    func currentFigures() -> EventLoopFuture<(status: ReplicaStatus?, loops: [ClientLoop])>
}

extension ReplicaDriver: MetricsPort {
    func currentFigures() -> EventLoopFuture<(status: ReplicaStatus?, loops: [ClientLoop])> {
        loop.submit { [self] in
            if !isStopped {
                publishNow()
                memory.publish()
            }
            return (published, ports.compactMap { $0 as? ClientLoop }.filter { $0.surface != .metrics })
        }
    }
}
