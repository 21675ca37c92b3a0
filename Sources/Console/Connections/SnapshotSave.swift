import Base
import Client
import QuarterdeckCrypto
import QuarterdeckPlatform
import QuarterdeckSystem

/// Saves a member's database to a file. The file gets its name only when it is complete and its checksum is right.
package enum SnapshotSave {
    /// - Parameters:
    ///   - endpoint: the member's endpoint. nil: the one of the client's that has the newest data.
    ///   - replaces: whether an existing file may be replaced.
    ///   - timeout: nil: no limit.
    ///   - needsQuorum: the member must first prove that it has every acknowledged write.
    ///   - progress: the bytes received, and the total size.
    /// - Returns: the number of bytes written.
    /// - Throws: `CommandFailure` with one line, or `CancellationError`. No file remains.
    package static func run(
        _ client: EtcdClient, of endpoint: Endpoint? = nil, to path: String, replaces: Bool, timeout: TimeSpan?,
        needsQuorum: Bool = true, progress: (_ doneBytes: UInt64, _ totalBytes: UInt64) -> Void
    ) async throws -> UInt64 {
        do {
            var endpoint: Endpoint? = endpoint
            if endpoint == nil { endpoint = await newestVoter(client) }
            let file = try AtomicFile(path, replaces: replaces)
            if needsQuorum { try await awaitAcknowledgedWrites(client, at: endpoint) }
            var hash = SnapshotDigest(), written: UInt64 = 0
            for try await piece in client.snapshot(of: endpoint, options: CallOptions(timeout: timeout)) {
                try file.write(piece.bytes)
                hash.update(piece.bytes)
                written += UInt64(piece.bytes.count)
                progress(written, written + piece.remainingBytes)
            }
            try Task.checkCancellation()
            guard hash.isValid else {
                let reason = hash.hasHash ? "the snapshot was damaged in transfer: its sha256 checksum is wrong" : "sha256 checksum not found"
                throw CommandFailure(description: "\(reason) [bytes: \(written)]")
            }
            try file.commit()
            return written
        } catch let failure as AtomicFile.Failure {
            throw CommandFailure(failure)
        } catch let error where !(error is CommandFailure || error is CancellationError) {
            throw CommandFailure(description: "snapshot: \(error)")
        }
    }

    /// A linearizable read returns when the member has applied all that the cluster has acknowledged.
    private static func awaitAcknowledgedWrites(_ client: EtcdClient, at endpoint: Endpoint?) async throws {
        let query = RangeQuery(.single(client.configuration.keyGuard?.prefix ?? Key([0])), countOnly: true)
        do {
            _ = try await client.range(query, options: CallOptions(endpoint: endpoint))
        } catch EtcdError.service(let refusal) where refusal.code != .unavailable && refusal.code != .deadlineExceeded {
            // A member with a CORRUPT alarm refuses reads. After a refused login, the snapshot's call fails too.
        } catch let error as EtcdError {
            throw CommandFailure(
                description: "snapshot: the member did not confirm that it has every acknowledged write: \(error). "
                    + "If the quorum is lost, stop the member and use `quarterdeck snapshot rescue`")
        }
    }

    /// A member that is cut off would send old data. nil: there is no choice, or no member reports its state.
    private static func newestVoter(_ client: EtcdClient) async -> Endpoint? {
        let endpoints: [Endpoint] = client.configuration.endpoints
        guard endpoints.count > 1 else { return nil }
        let applied: [UInt64] = await endpoints.concurrentMap { endpoint in
            guard let status = try? await client.status(of: endpoint), !status.isLearner else { return 0 }
            return status.raftAppliedIndex.rawValue
        }
        return zip(endpoints, applied).filter { $0.1 > 0 }.max { $0.1 < $1.1 }?.0
    }
}
