import Client
import QuarterdeckConnections
import QuarterdeckCrypto
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import Server
import Synchronization

/// The cluster that is backed up.
package struct ClusterLink: Sendable {
    package let client: EtcdClient
    /// As the person calls it.
    package let name: String
    /// The machine that `localhost` means in the cluster's addresses.
    let machine: String
    private let known = Known()

    /// The cluster that all endpoints have led to when they were last asked.
    private final class Known: Sendable { let cluster = Mutex<ClusterID?>(nil) }

    /// - Parameter tunnel: its node or context. nil: the client dials from this machine.
    package init(client: EtcdClient, name: String, tunnel: String? = nil) {
        machine = tunnel ?? ProcessInfo.processInfo.hostName
        self.client = client
        self.name = name
    }

    /// Who it is, and its newest revision.
    func position() async throws -> (cluster: UInt64, revision: Int64) {
        let header = try await client.range(RangeQuery(.single(Key([0])), countOnly: true)).header
        // A new timeline needs a cluster that was replaced as a whole, not one endpoint that leads elsewhere.
        if known.cluster.withLock({ $0 != header.clusterID }) {
            try await requireAllEndpoints(at: header.clusterID)
            known.cluster.withLock { $0 = header.clusterID }
        }
        return (header.clusterID.rawValue, header.revision.rawValue)
    }

    private func requireAllEndpoints(at cluster: ClusterID?) async throws {
        guard let found = try await client.requireOneCluster()?.id, let cluster, found != cluster else { return }
        let (old, new) = (Format.hex(cluster.rawValue), Format.hex(found.rawValue))
        throw CommandFailure(description: "cluster \(old) has answered, and now cluster \(new) does")
    }

    /// A member that has a revision: rather a follower, since a snapshot costs a member some time.
    private func member(with revision: Int64) async throws -> (endpoint: Endpoint, status: MemberStatus) {
        var failure: any Error = EtcdError.configuration("no endpoint")
        // A follower may be behind for a moment.
        for _ in 0..<60 {
            var found: [(endpoint: Endpoint, status: MemberStatus)] = []
            for endpoint in client.configuration.endpoints {
                do {
                    let status = try await client.status(of: endpoint)
                    found.append((endpoint, status))
                } catch { failure = error }
            }
            let cluster = known.cluster.withLock { $0 }
            let able = found.filter {
                let header = $0.status.header
                return header.revision.rawValue >= revision && (cluster == nil || header.clusterID == cluster)
            }
            let follower = able.first { $0.status.header.memberID != $0.status.leader && !$0.status.isLearner }
            if let best = follower ?? able.first { return best }
            if !found.isEmpty { failure = CommandFailure(description: "no member has revision \(revision) yet") }
            try await Task.sleep(for: .milliseconds(500))
        }
        throw failure
    }

    /// A member's database in a file.
    struct Snapshot: Sendable {
        var summary: SnapshotSummary
        /// Everything in it had happened by then.
        var at: Moment
        var server: String
        var source: ClusterFingerprint
        /// Why there is no hash.
        var reason: String?
    }

    /// - Parameter revision: the snapshot has this one at least.
    func snapshot(atLeast revision: Int64, to path: String, progress: (UInt64, UInt64) -> Void) async throws -> Snapshot {
        try await requireAllEndpoints(at: known.cluster.withLock { $0 })
        let (endpoint, status) = try await member(with: revision)
        var source: ClusterFingerprint = try await client.location()
        let file = try FileSink(path, replaces: true)
        var hash = SnapshotDigest(), written: UInt64 = 0, at: Moment?
        do {
            for try await piece in client.snapshot(of: endpoint) {
                // The member had chosen what to send before it sent anything.
                if at == nil { at = Clock.now() }
                try file.write(piece.bytes)
                hash.update(piece.bytes)
                written += UInt64(piece.bytes.count)
                progress(written, written + piece.remainingBytes)
            }
        } catch EtcdError.transport(let place, let reason, let wasSent) {
            throw EtcdError.transport(endpoint: place, reason: "\(reason) (Snapshot)", wasSent: wasSent)
        }
        try Task.checkCancellation()
        guard hash.isValid, let at else { throw CommandFailure(description: "the snapshot of \(endpoint.text) was damaged in transfer: its sha256 checksum is wrong") }
        let summary = try await BlockingWork.run { stop in
            try file.finish()
            return try SnapshotSummary.read(path) { _ in try stop.check() }
        }
        guard summary.revision.rawValue >= revision else {
            throw CommandFailure(description: "\(endpoint.text) sent revision \(summary.revision.rawValue), though it had \(revision)")
        }
        (source.revision, source.index) = (summary.revision, status.raftAppliedIndex.rawValue)
        var snapshot = Snapshot(summary: summary, at: at, server: status.version, source: source)
        // At once: a compaction would take the revision away.
        do { snapshot.source.keyHash = try await keyHash(at: summary.revision.rawValue, of: endpoint) } catch {
            try Task.checkCancellation()
            snapshot.reason = ClusterLink.reason(error)
        }
        return snapshot
    }

    /// What a member says of its keys at a revision.
    func keyHash(at revision: Int64, of endpoint: Endpoint? = nil) async throws -> BackupNote.KeyHash {
        var endpoint = endpoint
        if endpoint == nil { endpoint = try await member(with: revision).endpoint }
        let options = CallOptions(timeout: .seconds(600))
        // At the compacted revision, etcd refuses the call or returns the hash from before the compaction. An idle
        // cluster with automatic compaction is always there. A request for the newest revision has neither fault.
        if try await client.status(of: endpoint).header.revision.rawValue == revision {
            let newest = try await client.hashKV(of: endpoint, options: options)
            if newest.header.revision.rawValue == revision {
                return .init(revision: revision, hash: newest.hash, compactRevision: newest.compactRevision.rawValue)
            }
        }
        let answer = try await client.hashKV(of: endpoint, revision: Revision(revision), options: options)
        return BackupNote.KeyHash(revision: revision, hash: answer.hash, compactRevision: answer.compactRevision.rawValue)
    }

    /// Why `keyHash` has failed.
    static func reason(_ error: any Error) -> String {
        guard let error = error as? EtcdError else { return "\(error)" }
        if error.isService(.compacted) { return "the cluster had compacted the revision before it could be asked" }
        return "the cluster gave no hash of its keys: \(error)"
    }
}
