import Client

// The mailer watches the orders. It has a bug on purpose: do not copy the way in which it registers.
extension Shop {
    func mailer(_ entry: String, _ address: String) async {
        var lease = LeaseID.none
        await retrying("registering") {
            lease = try await client.grantLease(ttlSeconds: 5).id
            try await client.put(entry, address, lease: lease)
            log(Self.readyLine)
        }
        async let mailing: Void = retrying("watching the orders", sendMails)
        try? await renewUntilExpired(lease)
        // THE BUG: the lease has expired, and etcd has deleted the entry. The mailer continues, but other services
        // cannot find it any more. It should register again, as `EtcdClient.register` does.
        await mailing
        // The mailer stops. The client sends a revocation even from a cancelled task.
        if lease != .none { _ = try? await client.revokeLease(lease) }
    }

    private func renewUntilExpired(_ lease: LeaseID) async throws {
        while true {
            try await clock.sleep(for: .seconds(1))
            do {
                _ = try await client.keepLeaseAliveOnce(lease, options: CallOptions(timeout: .seconds(1)))
            } catch EtcdError.leaseExpired {
                return
            } catch {
                // A failover takes less time than the lease has left, so the next renewal is early enough.
            }
        }
    }

    /// A plain watch would miss the orders of a compacted history. The first element has those from before its start.
    private func sendMails() async throws {
        var sent = 0
        for try await orders in client.follow(prefix: "/shop/orders/").dropFirst() {
            for change in orders.changes where change.isCreation {
                sent += 1
                if sent.isMultiple(of: 1_000) { log("has confirmed \(sent) orders") }
            }
        }
    }
}
