import Base
import Client
import QuarterdeckModel
import QuarterdeckTransfer

/// Notices that the source of `make-mirror` has another history. A server resumes a watch there without an error.
struct MirrorSource {
    private let client: EtcdClient
    /// A linearizable read, so that a member that lags catches up first.
    private let probe: RangeQuery
    private let cluster: ClusterID
    /// The source has reached this revision. `--rev` may name a later one.
    private var reached: Revision
    private var witness: HistoryWitness

    /// The revision before the next event.
    var revision: Revision { witness.revision }

    /// - Parameter revision: the one before the first event. nil: the current one.
    init(_ client: EtcdClient, prefix: [UInt8], at revision: Revision?) async throws {
        let key: [UInt8] = prefix.isEmpty ? [0] : prefix
        let probe = RangeQuery(.single(Key(key)), countOnly: true)
        let header = try await client.range(probe).header
        witness = try await HistoryWitness(
            of: .prefix(Key(prefix)), at: revision ?? header.revision, with: client, comparesAllValues: true)
        (self.client, self.probe, cluster, reached) = (client, probe, header.clusterID, header.revision)
    }

    /// Takes each batch before it is written.
    /// - Throws: `Failure` if the watch has reconnected to another history.
    mutating func receive(_ batch: WatchBatch) async throws {
        let last = Revision(batch.nextRevision.rawValue - 1)
        if batch.isAccepted {
            guard let reason = try await contradiction(batch.header) else { return }
            let advice = "The destination keeps its keys. `quarterdeck copy --delete --dry-run` compares the two"
            throw Failure(.error, "the source was restored or replaced: \(reason). \(advice)")
        }
        witness.advance(by: batch.events, to: last)
        reached = max(reached, min(last, batch.header.revision))
    }

    /// Waits out an outage, as the watch does.
    private func contradiction(_ accepted: ResponseHeader) async throws -> String? {
        let known = ClusterFingerprint(cluster: cluster, revision: reached)
        if let reason = ClusterFingerprint(cluster: accepted.clusterID).difference(from: known) { return reason }
        while true {
            do {
                let now = ClusterFingerprint(try await client.range(probe).header)
                if let reason = now.difference(from: known) { return reason }
                let header = try await witness.contradiction(in: client)
                return header == nil ? nil : "it has other data at revision \(revision.rawValue)"
            } catch let error as EtcdError where Self.isOutage(error) {
                try await Task.sleep(for: .seconds(1))
            }
        }
    }

    private static func isOutage(_ error: EtcdError) -> Bool {
        switch error {
        case .transport, .deadlineExceeded: true
        case .service(let refusal): refusal.code == .unavailable
        default: false
        }
    }
}
