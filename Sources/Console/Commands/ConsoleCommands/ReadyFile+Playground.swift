import Base
import Client
import QuarterdeckCommandKit
import QuarterdeckPlayground
import QuarterdeckServe
import QuarterdeckSession

extension ReadyFile: PlaygroundCompanion {
    /// The cluster is of use without the file, so a failure does not end it.
    package func begin(on playground: RunningPlayground) async {
        do { try keep { await playground.isHealthy() } } catch { Say.complain("--ready-file: \(error)") }
    }

    package func end() async { close() }
    package func abandon() { close() }
}

extension RunningPlayground {
    private static let readTimeout = TimeSpan.seconds(2)

    /// Whether a node serves a linearizable read, or a fault is on.
    fileprivate func isHealthy() async -> Bool {
        // An outage during a fault is wanted. An engine that restarted the container would spoil the test.
        guard await board.active.isEmpty else { return true }
        for endpoint in survey.endpoints.values {
            do {
                let options = CallOptions(timeout: Self.readTimeout, endpoint: endpoint, requiresLeader: true)
                _ = try await client.get("health", options: options)
                return true
            } catch EtcdError.service(let refusal) {
                // A client may have enabled authentication. A node checks its leader before the login.
                if [.invalidArgument, .permissionDenied, .unauthenticated].contains(refusal.code) { return true }
            } catch {
                continue
            }
        }
        return false
    }
}
