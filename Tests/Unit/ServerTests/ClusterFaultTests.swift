import QuarterdeckClient
import QuarterdeckCluster
import QuarterdeckTestNeeds
import Testing

@testable import Server

/// `withCluster` and its faults, as a user's test has them.
@Suite(.needs) struct ClusterFaultTests {
    private func client(of cluster: EmbeddedCluster, node: Int) throws -> EtcdClient {
        try EtcdClient(endpoints: [cluster.endpoints[node]])
    }

    @Test func aMemberThatIsCutOffMissesAWriteUntilItIsHealed() async throws {
        try await withCluster(nodes: 3) { cluster in
            let (first, third) = (try client(of: cluster, node: 0), try client(of: cluster, node: 2))
            try await cluster.fault("lead n1")
            // A member that is cut off before it is ready holds even serializable reads.
            #expect(try await third.get("a") == nil)
            try await cluster.fault("isolate n3")
            _ = try await first.put("a", "1")
            #expect(try await third.range(RangeQuery(.single(Key("a")), isSerializable: true)).kvs.isEmpty)
            try await cluster.fault("heal last")
            #expect(try await third.get("a")?.valueText == "1")
            try await cluster.fault("kill leader for 200ms")
            #expect(try await first.get("a")?.valueText == "1")
            await #expect(throws: NodeError.self) { try await cluster.fault("kill boss") }
            // The cluster ends in spite of this timer.
            try await cluster.fault("stuck disk n2 for 1h")
            for client in [first, third] { await client.close() }
        }
    }

    @Test func aWriteWhoseAnswerIsLostIsCarriedOut() async throws {
        try await withCluster { cluster in
            let client = try client(of: cluster, node: 0)
            _ = try await client.put("a", "0")
            for value in ["1", "2"] {
                try await cluster.fault("lose answer all")
                await #expect(throws: EtcdError.self) { try await client.put("a", value) }
                #expect(try await client.get("a")?.valueText == value)
            }
            await client.close()
        }
    }

    @Test func theLatestPhraseDecidesWhenAFaultEnds() async throws {
        try await withCluster(nodes: 3) { cluster in
            try await cluster.fault("isolate n3 for 200ms")
            try await cluster.fault("isolate n3 for 1h")
            try await cluster.fault("slow disk n2 1ms for 400ms")
            while cluster.phrased.faults.contains(where: { $0.nodes == [cluster.nodes[1].id] }) {
                try await Task.sleep(for: .milliseconds(10))
            }
            #expect(cluster.phrased.faults.count == 1)
        }
    }

    /// The follower has passed the write on to a leader that cannot answer.
    @Test(arguments: [false, true]) func aWriteThatTheLeaderLostFailsOnlyAsInEtcd(isLikeEtcd: Bool) async throws {
        func write(to cluster: EmbeddedCluster) async throws {
            let client = try client(of: cluster, node: 1)
            try await cluster.fault("lead n1")
            _ = try await client.put("a", "1")
            try await cluster.fault("isolate n1")
            let written = try? await client.put("a", "2", options: CallOptions(timeout: .seconds(20)))
            #expect((written == nil) == isLikeEtcd)
            #expect(try await client.get("a")?.valueText == (isLikeEtcd ? "1" : "2"))
            await client.close()
        }
        try await isLikeEtcd ? withCluster(nodes: 3, write) : withCluster(nodes: 3, options: ReplicaOptions(), write)
    }
}
