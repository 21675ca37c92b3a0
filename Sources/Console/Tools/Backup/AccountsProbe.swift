import Base
import Client
import QuarterdeckConnections
import Server

/// Reads the version of a cluster's users and roles. A response has every change that was acknowledged before.
struct AccountsProbe {
    /// The cluster responds, but does not report the version.
    struct Refusal: Error {
        var reason: String
    }

    private let client: EtcdClient
    /// Set for etcd 3.4, which has the version only among its metrics.
    private var metrics: MetricsProbe?
    private var last: AccountsVersion?

    init(_ client: EtcdClient) { self.client = client }

    /// - Throws: `Refusal`, or the error of a cluster that does not respond.
    mutating func read() async throws -> AccountsVersion {
        do {
            if metrics == nil {
                let status: AuthStatus = try await client.authStatus()
                if status.authRevision > 0 {
                    return AccountsVersion(revision: status.authRevision, isEnabled: status.isEnabled)
                }
                metrics = MetricsProbe(client.configuration)
            }
            let revision: UInt64 = try await revisionInMetrics()
            // Turning authentication off raises the revision. Asking again would log a failed login each time.
            if let last, last == AccountsVersion(revision: revision, isEnabled: true) { return last }
            let version = AccountsVersion(revision: revision, isEnabled: try await client.authStatus().isEnabled)
            last = version
            return version
        } catch let error as EtcdError where !error.isTemporary {
            throw Refusal(reason: "\(error)")
        }
    }

    private func revisionInMetrics() async throws -> UInt64 {
        var failure: any Error = EtcdError.configuration("no endpoint")
        let query = RangeQuery(.single(Key([0])), countOnly: true)
        for endpoint in client.configuration.endpoints {
            do {
                // This member has applied all earlier changes when it responds.
                _ = try await client.range(query, options: CallOptions(endpoint: endpoint))
                guard let revision = try await metrics?.authRevision(at: endpoint) else {
                    throw Refusal(reason: "\(endpoint.text) does not have the metric etcd_debugging_auth_revision")
                }
                return revision
            } catch let error as MetricsProbe.Failure {
                failure = Refusal(reason: "the metrics of \(endpoint.text): \(error)")
            } catch {
                if !(failure is Refusal) { failure = error }
            }
        }
        throw failure
    }
}
