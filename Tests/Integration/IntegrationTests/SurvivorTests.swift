import Base
import Client
import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// One member of three has restarted, and the others are gone.
    @Suite(.serialized) struct SurvivorTests {}
}

extension Integration.SurvivorTests {
    @Test func itGivesNoSnapshotAndIsReadyOnlyWithAQuorum() async throws {
        try await withServers(3) { cluster in
            let survivor = cluster.nodes[0]
            try await cluster.client.put("key", "value")
            try await cluster.waitForEqualHashes(at: Revision(2))
            for node in cluster.nodes.dropFirst() { try await node.kill() }
            survivor.process?.signal(SIGTERM)
            #expect(try await survivor.process?.exit() == 0)
            try survivor.start()
            try await eventually("the survivor's ports") { survivor.log.contains(#""msg":"serving""#) }

            let endpoint = ["--endpoints", survivor.endpointText]
            for (name, prefix) in [("own.db", []), ("ctl.db", ["ctl"])] {
                let file = cluster.scratch.file(name)
                let saved = try await cluster.scratch.runQuarterdeck(prefix + ["snapshot", "save", file] + endpoint)
                #expect(saved.0 != 0 && saved.1.errors.contains("snapshot rescue"), "\(saved.1.errors)")
                #expect(access(file, F_OK) != 0)
            }
            let ready = "ready to serve client requests"
            #expect(!survivor.log.contains(ready))
            try cluster.nodes[1].start()
            try await eventually("the survivor's readiness") { survivor.log.contains(ready) }
        }
    }
}
