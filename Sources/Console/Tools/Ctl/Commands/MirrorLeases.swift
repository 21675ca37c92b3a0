import Base
import Client
import QuarterdeckSystem
import QuarterdeckTransfer

/// Gives each lease of a mirror's source a copy at the destination, and renews it while the source has the lease.
///
/// So leased keys, such as locks, expire at the destination when the mirror has ended.
actor MirrorLeases {
    /// Source and destination may be one cluster, so a copy has another ID. A later run finds it by this rule.
    private static let idMask: Int64 = 0x2aaa_aaaa_0000_0000

    private let source: EtcdClient
    private let destination: EtcdClient
    /// By the ID at the source.
    private var renewals: [LeaseID: Task<Void, Never>] = [:]
    private let losses = AsyncStream<LeaseID>.makeStream()

    init(source: EtcdClient, destination: EtcdClient) { (self.source, self.destination) = (source, destination) }

    private static func copyID(_ id: LeaseID) -> LeaseID { LeaseID(id.rawValue ^ idMask) }

    /// - Returns: the lease for a key at the destination.
    func copy(of id: LeaseID) async throws -> LeaseID {
        guard id != .none else { return .none }
        if renewals[id] != nil { return Self.copyID(id) }
        let known: Int64 = try await source.lease(id).grantedSeconds
        let seconds: Int64 = known > 0 ? known : TransferRecord.unknownLeaseSeconds
        do {
            renew(id, seconds: try await destination.grantLease(ttlSeconds: seconds, id: Self.copyID(id)).ttlSeconds)
        } catch let error as EtcdError where error.isService(.leaseExist) {
            renew(id, seconds: try await destination.keepLeaseAliveOnce(Self.copyID(id)).ttlSeconds)
        }
        return Self.copyID(id)
    }

    /// Renews the copies of an earlier run, whose keys this run does not write again.
    func resume() async throws {
        let copies: [LeaseID]
        // Without this permission, the keys of an earlier run expire.
        do { copies = try await destination.leases() } catch let error as EtcdError
            where error.isService(.permissionDenied)
        {
            return
        }
        for id in copies.map(Self.copyID) where try await source.lease(id).grantedSeconds > 0 {
            _ = try await copy(of: id)
        }
    }

    /// Runs until it is cancelled.
    /// - Throws: `Failure` if a copy has expired while the source still has the lease.
    func requireNoLoss() async throws {
        defer { for renewal in renewals.values { renewal.cancel() } }
        for await id in losses.stream {
            let cause: String = "the keys of lease \(String(id.rawValue, radix: 16)) have expired at the destination"
            throw Failure(.error, "\(cause). Start make-mirror again without --rev to copy all keys")
        }
    }

    private func renew(_ id: LeaseID, seconds: Int64) {
        renewals[id] = Task {
            // A source that does not respond must not hold up the renewals.
            await race {
                await self.keepAlive(Self.copyID(id), every: .seconds(seconds) / 3)
            } against: {
                while (try? await Task.sleep(for: .seconds(seconds))) != nil, await !self.hasEnded(id) {}
            }
            if await !hasEnded(id) { losses.continuation.yield(id) }
            renewals[id] = nil
        }
    }

    private func hasEnded(_ id: LeaseID) async -> Bool { (try? await source.lease(id))?.remainingSeconds ?? 0 < 0 }

    /// Returns when the lease is gone. After any other error it may still be there.
    private func keepAlive(_ id: LeaseID, every interval: Duration) async {
        while (try? await Task.sleep(for: interval)) != nil {
            do { _ = try await destination.keepLeaseAliveOnce(id) } catch EtcdError.leaseExpired { return } catch {}
        }
    }
}
