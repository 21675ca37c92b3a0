import Base
import Client

/// The facts that identify a cluster and its history at one moment. `difference` is the one rule for "the same
/// cluster": each caller fills in the facts that it has, and a fact that one side lacks is not compared.
///
/// The ID alone proves nothing. It is a hash of the first peer URLs and the token, so every etcd with the default flags
/// has `cdf818194e3a8c32`, and a wiped or restored cluster may keep its ID.
package struct ClusterFingerprint: Hashable, Codable, Sendable {
    /// A response to `Maintenance.HashKV`.
    package struct KeyHash: Hashable, Codable, Sendable {
        package var revision: Int64
        package var hash: UInt32
        /// The hash depends on what the member had compacted.
        package var compactRevision: Int64

        package init(revision: Int64, hash: UInt32, compactRevision: Int64) {
            self.revision = revision
            self.hash = hash
            self.compactRevision = compactRevision
        }
    }

    /// A stored fingerprint has the ID in the name of its file, or has members instead.
    private enum CodingKeys: String, CodingKey { case members, addresses, revision, term, index, keyHash }

    package static let replaced: String = "the cluster was restored or replaced"

    package var cluster: ClusterID?
    /// One common member and one common address are enough, since members are replaced one at a time.
    package var members: Set<MemberID> = []
    package var addresses: Set<String>
    /// These never go back within one history. 0: not known.
    package var revision: Revision
    package var term: Term
    /// The index of a committed entry.
    package var index: UInt64
    package var keyHash: KeyHash?

    package init(
        cluster: ClusterID? = nil, addresses: Set<String> = [], revision: Revision = 0, term: Term = 0,
        index: UInt64 = 0, keyHash: KeyHash? = nil
    ) {
        self.cluster = cluster
        self.addresses = addresses
        self.revision = revision
        self.term = term
        self.index = index
        self.keyHash = keyHash
    }

    /// Why this cannot be the same cluster at a later time. nil: it can.
    ///
    /// A member that lags seems to have gone back, so take the counters from a leader or a linearizable read.
    package func difference(from earlier: ClusterFingerprint) -> String? {
        if let cluster, cluster != earlier.cluster ?? cluster {
            return "another cluster answers now, with ID \(Format.hex(cluster))"
        }
        if members.excludes(earlier.members) { return "another cluster answers now, with other members" }
        if addresses.excludes(earlier.addresses) { return "another cluster answers now, at other addresses" }
        if revision != 0, revision < earlier.revision {
            return "the cluster went back from revision \(Format.count(earlier.revision)) to \(Format.count(revision))"
        }
        // A restore begins a new log, also when it keeps or raises the revision.
        if term != 0 && term < earlier.term || index != 0 && index < earlier.index { return Self.replaced }
        guard let new = keyHash, let old = earlier.keyHash, new.revision == old.revision,
            new.compactRevision == old.compactRevision, new.hash != old.hash
        else { return nil }
        return "the cluster has other data at revision \(Format.count(new.revision))"
    }

    package func isSameCluster(as earlier: ClusterFingerprint) -> Bool { difference(from: earlier) == nil }

    package mutating func raise(to other: ClusterFingerprint) {
        cluster = other.cluster
        (revision, term, index) = (max(revision, other.revision), max(term, other.term), max(index, other.index))
    }
}

extension ClusterFingerprint {
    package init(_ header: ResponseHeader, index: UInt64 = 0) {
        self.init(cluster: header.clusterID, revision: header.revision, term: header.raftTerm, index: index)
    }

    /// For recordings and unfinished edits, which stay with a cluster whose revision goes back. The name counts as an
    /// address: a cluster that does not respond has nothing else.
    package init(_ state: ClusterState) {
        let listed: [MemberState] = state.members.filter { !$0.isInferred }
        func place(_ text: String) -> String {
            guard text.contains(":"), let endpoint = try? Endpoint(text) else { return text }
            return Self.address(of: endpoint)
        }
        self.init(addresses: Set(["@" + place(state.name)] + listed.filter(\.hasStarted).map { place($0.endpoint) }))
        members = Set(listed.map(\.id))
    }

    /// The addresses of a cluster, from the endpoints of a client and the client URLs of the members.
    ///
    /// Every container may advertise `localhost:2379`. So such URLs count only if the client uses one of them.
    package static func addresses(given: [Endpoint], advertised urls: [String]) -> Set<String> {
        let own: Set<String> = Set(given.map(address))
        let advertised: [String] = urls.compactMap { try? Endpoint($0) }.map(address)
        let isDirect: Bool = advertised.contains { own.contains($0) && isLocal($0) }
        return own.union(advertised.filter { isDirect || !isLocal($0) })
    }

    /// Whether one of `addresses` means another server on each machine.
    package static func isLocal(_ address: String) -> Bool {
        ["localhost:", "unix:", "unixs:"].contains(where: address.hasPrefix)
    }

    private static func address(of endpoint: Endpoint) -> String {
        guard case .tcp(let host, let port) = endpoint.address else { return endpoint.text }
        return "\(["127.0.0.1", "::1", "0.0.0.0", "::"].contains(host) ? "localhost" : host.lowercased()):\(port)"
    }
}

extension MemberState {
    /// The member list could not be read. The member is named after its endpoint, and its ID may be a placeholder.
    package var isInferred: Bool { peerURLs == nil && name.contains(":") }
}

extension Set {
    fileprivate func excludes(_ other: Self) -> Bool { !isEmpty && !other.isEmpty && isDisjoint(with: other) }
}
