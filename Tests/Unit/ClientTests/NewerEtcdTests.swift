import Client
import QuarterdeckTestNeeds
import Testing

@testable import QuarterdeckTestServers

/// The contract against a stand-in for etcd 3.6 and 3.7.
@Suite(.needs, .serialized) struct NewerEtcdTests {
    @Test func allCases() async throws {
        let nodes = try await OwnNodes(1)
        defer { nodes.stop() }
        let etcd = try await NewerEtcd(before: nodes.endpoints[0])
        try await ContractCase.runAll([etcd.endpoint])
        try await etcd.stop()
    }
}
