import Client
import QuarterdeckModel

// The members that the nodes' settings name. They are probed while the cluster does not list them, because each may
// have become a cluster of its own.
extension Observer {
    var unlistedMembers: [(expected: ExpectedMember, endpoint: Endpoint)] {
        (knowledge.cluster.survey?.members ?? []).compactMap { expected in
            // A member that has not joined has no client URL in the list.
            let isListed = directory.members.contains {
                $0.hasStarted && expected.isSame(name: $0.name, peerURLs: $0.peerURLs)
            }
            guard !isListed, let endpoint = options.expectedEndpoints[expected.name] else { return nil }
            return (expected, endpoint)
        }
    }

    /// Members that were restored without their flags share their cluster ID and their member ID. Only a round
    /// distinguishes them, and until then one must not speak for another.
    func isTwin(_ header: ResponseHeader, at endpoint: Endpoint) -> Bool {
        directory.unlisted.contains(endpoint) && !directory.given.contains(endpoint)
            && directory.members.contains { $0.id == header.memberID && $0.hasStarted && !$0.advertises(endpoint) }
    }

    /// A member registers its name only when it joins.
    func expectedName(of member: KnownMember) -> String? {
        knowledge.cluster.survey?.members.first { $0.isSame(name: "", peerURLs: member.peerURLs) }?.name
    }

    mutating func reportExpectedMember(at endpoint: Endpoint, _ outcome: Outcome<MemberStatus>) {
        for (name, own) in options.expectedEndpoints.sorted(by: { $0.key < $1.key }) where own == endpoint {
            let presence: Presence? = outcome.silence.map { silence in
                if silence.cause == .notListening { return .down(since: now, reason: silence.reason) }
                return .unknown(since: now, reason: silence.reason)
            }
            apply(.expected(name: name, presence ?? .answers))
        }
    }

    /// Settings also name members that were removed long ago. Those must not cost a timeout in every round.
    mutating func dropSilentGuesses() {
        let dropped: [Endpoint] = unlistedMembers.filter { !$0.expected.hasNode }.map(\.endpoint)
            .filter { directory[$0]?.response.silence != nil }
        if !dropped.isEmpty { directory.setUnlisted(directory.unlisted.filter { !dropped.contains($0) }) }
    }
}

extension ClusterSplit {
    init(_ mismatch: ClusterMismatch) {
        func own(_ identity: EndpointIdentity) -> Member? { identity.members?.first { $0.id == identity.memberID } }
        func names(_ group: [EndpointIdentity]) -> [String] {
            let all: [String] = group.map { identity in
                let name = own(identity)?.name ?? ""
                return ["", "default"].contains(name) ? identity.endpoint.shown : name
            }
            return Set(all).sorted()
        }
        let groups = mismatch.clusters
        let main = groups.first { group in
            let listed: [Member] = group.first { $0.leader != .none }?.members ?? []
            let strangers = groups.filter { $0 != group }.joined()
            // Members that were restored without their flags all have etcd's default peer URL.
            return listed.count > 1
                && strangers.allSatisfy { stranger in
                    listed.contains { member in
                        member.clientURLs.contains { (try? Endpoint($0))?.address == stranger.endpoint.address }
                            || member.peerURLs.contains { own(stranger)?.peerURLs.contains($0) == true }
                    }
                }
        }
        self.init(main: names(main ?? []), others: names(groups.filter { $0 != main }.flatMap(\.self)))
    }
}
