import Base
import Client
import QuarterdeckSystem

extension EtcdClient {
    /// `checkOneCluster` for commands.
    /// - Returns: nil if no endpoint answers. The command's own first call then waits for one, and reports the failure.
    /// - Throws: `CommandFailure` that names the clusters.
    @discardableResult
    package func requireOneCluster() async throws -> ClusterIdentity? {
        // One endpoint that hangs must not cost the user's whole timeout.
        let usual: TimeSpan = .seconds(2)
        for timeout in Set([usual, configuration.timeout(usually: usual)]).sorted() {
            do {
                return try await checkOneCluster(timeout: timeout)
            } catch let mismatch as ClusterMismatch {
                throw CommandFailure(mismatch)
            } catch is EtcdError {
                continue
            }
        }
        return nil
    }
}

extension CommandFailure {
    package init(_ mismatch: ClusterMismatch) {
        self.init(description: "\(mismatch). Give the endpoints of one cluster only")
    }
}
