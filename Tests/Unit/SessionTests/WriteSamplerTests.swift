import Base
import Client
import Foundation
import QuarterdeckModel
import QuarterdeckSystem
import Server
import Testing

@testable import QuarterdeckSession

@Suite struct WriteSamplerTests {
    @Test func aJumpOverCompactedRevisionsIsNotCountedAsWrites() async throws {
        let directory = NSTemporaryDirectory() + "/sampler-" + UUID().uuidString
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let cluster = EmbeddedCluster(nodes: 1, dataDirectory: directory)
        try await cluster.start()
        let client = try EtcdClient(endpoints: ["http://" + cluster.nodes[0].clientURL.authority])
        for _ in 0..<5 { try await client.put("k", "v", options: CallOptions(timeout: .seconds(30))) }
        let tasks = TaskTree.started()
        var sampler = WriteSampler(client: client, scope: KeyScope(client: client, in: tasks)) { _ in }
        sampler.jumpRevisions = 3
        var wanted: Int64 = 1
        let burst = try await sampler.read(.all, revisions: 5, upTo: Revision(6), wanted: &wanted)
        #expect(burst.revisions == 5)
        try await client.compact(Revision(5))
        let jump = try? await sampler.read(.all, revisions: 5, upTo: Revision(6), wanted: &wanted)
        #expect(jump == nil)
        await tasks.stop()
        await client.close()
        await cluster.stop()
    }
}
