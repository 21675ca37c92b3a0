import Base

/// The keys that are attached to leases. It changes with the keys, so the thread that applies writes owns it.
package struct LeaseKeys: Sendable {
    // Neither is walked where the order could reach an output.
    private var keysOfLease: [LeaseID: Set<Key>] = [:]
    private var leaseOfKey: [Key: LeaseID] = [:]

    var count: Int { leaseOfKey.count }
    func lease(of key: Key) -> LeaseID { leaseOfKey[key] ?? .none }
    package func count(of id: LeaseID) -> Int { keysOfLease[id]?.count ?? 0 }
    package func sortedKeys(of id: LeaseID) -> [Key] { keysOfLease[id]?.sorted() ?? [] }
    /// For a check that all of them must pass.
    package func unorderedKeys(of id: LeaseID) -> [Key] { keysOfLease[id].map(Array.init) ?? [] }

    mutating func attach(_ key: Key, to id: LeaseID) {
        if let old = leaseOfKey.updateValue(id, forKey: key) {
            if old == id { return }
            keysOfLease[old]?.remove(key)
        }
        keysOfLease[id, default: []].insert(key)
    }

    mutating func detach(_ key: Key) {
        guard !leaseOfKey.isEmpty, let id = leaseOfKey.removeValue(forKey: key) else { return }
        keysOfLease[id]?.remove(key)
    }

    /// Forgets a lease. Returns its keys in ascending order.
    package mutating func remove(_ id: LeaseID) -> [Key] {
        guard let keys = keysOfLease.removeValue(forKey: id) else { return [] }
        for key in keys { leaseOfKey[key] = nil }
        return keys.sorted()
    }

    /// Follows the store: a put attaches to the lease it names or detaches, a delete detaches.
    package mutating func follow(_ events: [StoreEvent], _ granted: GrantedLeases) {
        for event in events {
            if event.lease == .none {
                detach(event.key)
            } else if granted.contains(event.lease) {
                attach(event.key, to: event.lease)
            }
        }
    }
}

/// The leases that exist at one moment. While a copy lives, the next grant or revocation copies the whole table.
package struct GrantedLeases: Sendable {
    var records: [LeaseID: LeaseRecord] = [:]
    package init() {}
    package func contains(_ id: LeaseID) -> Bool { records[id] != nil }
}
