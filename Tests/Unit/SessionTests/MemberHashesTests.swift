import Base
import QuarterdeckPlayground
import Testing

@testable import Client
@testable import QuarterdeckSession

@Suite struct MemberHashesTests {
    /// Members at these revisions, which refuse all revisions up to 10 as compacted.
    private func fetch(at revision: Revision, newest: [MemberID: Revision]) async throws -> MemberHashes {
        try await MemberHashes.fetch(from: newest.keys.sorted(), at: revision) { member, wanted in
            guard wanted == 0 || wanted > 10 else { throw EtcdError.service(.compacted) }
            let own = newest[member] ?? 0
            let header = ResponseHeader(clusterID: ClusterID(1), memberID: member, revision: own, raftTerm: 2)
            let hashed = wanted == 0 ? own : wanted
            return KeyValueHash(header: header, hash: UInt32(hashed.rawValue), compactRevision: 10, hashRevision: 0)
        }
    }

    @Test func membersAreHashedAtTheGivenRevision() async throws {
        let found = try await fetch(at: 11, newest: [1: 11, 2: 15])
        #expect(found.revision == 11 && found.hashes.mapValues(\.hash) == [1: 11, 2: 11])
    }

    @Test func aCompactedRevisionIsReplacedByTheNewest() async throws {
        let found = try await fetch(at: 10, newest: [1: 12, 2: 12])
        #expect(found.revision == 12 && found.hashes.mapValues(\.hash) == [1: 12, 2: 12])
    }

    @Test func hashesOfDifferentRevisionsAreNotCompared() async {
        await #expect(throws: NodeHostError.self) { try await fetch(at: 10, newest: [1: 10, 2: 12]) }
    }
}
