import Base
import Client
import QuarterdeckPlayground

/// The hashes of several members at one revision, for a command or a scenario. The observer's periodic comparison is
/// `HashChecks`.
struct MemberHashes: Sendable {
    var revision: Revision
    var hashes: [MemberID: KeyValueHash]

    /// - Parameter timeout: of one member's hash.
    static func fetch(from endpoints: [MemberID: Endpoint], _ client: EtcdClient, timeout: TimeSpan) async throws
        -> MemberHashes
    {
        let statusOptions = CallOptions(timeout: min(timeout, client.configuration.requestTimeout))
        // All members have reached the lowest revision.
        var lowest = Revision(Int64.max)
        for endpoint in endpoints.values {
            let status = try await client.status(of: endpoint, options: statusOptions)
            lowest = min(lowest, status.header.revision)
        }
        return try await fetch(from: endpoints.keys.sorted(), at: lowest) { member, revision in
            try await client.hashKV(of: endpoints[member], revision: revision, options: CallOptions(timeout: timeout))
        }
    }

    /// Falls back to each member's newest revision if `revision` is compacted. Earlier releases of etcd also refuse
    /// the revision of the compaction itself.
    static func fetch(
        from members: [MemberID], at revision: Revision, hash: (MemberID, Revision) async throws -> KeyValueHash
    ) async throws -> MemberHashes {
        func hashes(at revision: Revision) async throws -> [MemberID: KeyValueHash] {
            var hashes: [MemberID: KeyValueHash] = [:]
            // Writes may wait for a member that hashes, so only one does at a time.
            for member in members { hashes[member] = try await hash(member, revision) }
            return hashes
        }
        do {
            let found = try await hashes(at: revision)
            return MemberHashes(revision: revision, hashes: found)
        } catch let error as EtcdError where error.isService(.compacted) {
            let found = try await hashes(at: .zero)
            let revisions = Set(found.values.map(\.header.revision))
            guard revisions.count == 1, let newest = revisions.first else {
                throw NodeHostError("the members are at different revisions, and have compacted the lowest")
            }
            return MemberHashes(revision: newest, hashes: found)
        }
    }
}
