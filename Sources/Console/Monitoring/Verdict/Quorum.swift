import QuarterdeckModel

/// The voters of a cluster, and those of them that work together, now and after a change.
package struct Quorum: Hashable, Sendable {
    /// A direction in which messages do not arrive.
    package struct Link: Hashable, Sendable {
        package var from: MemberID
        package var to: MemberID
    }

    package var voters: Set<MemberID> = []
    /// Voters that run and are not cut off.
    package var working: Set<MemberID> = []
    /// Voters that may work or not: they do not answer here, and no other member reports on them.
    package var unknown: Set<MemberID> = []
    package var cuts: Set<Link> = []
    /// Members that may not work although they run: their links to all others are cut.
    private var isolated: Set<MemberID> = []
    package var leader: MemberID?
    /// Whether a leader is in office. nil: not known, or the nodes are this console's own, and all is known about them.
    package var isLed: Bool?
    /// nil: no checks were made, as in a simulation. The voters are then counted.
    package var proof: QuorumProof?

    package init(leader: MemberID? = nil) { self.leader = leader }

    /// The most voters that reach one of them both ways, itself included: the followers that a leader could have.
    package var together: Int {
        if cuts.isEmpty, isolated.isEmpty { return working.count }
        return working.map { group(around: $0).count }.max() ?? 0
    }

    /// The voters that form a quorum: the leader with the followers that it reaches, or else the largest group around
    /// another voter. Empty: too few are known to work together.
    package var majority: Set<MemberID> {
        if let leader, isQuorum(around: leader) { return group(around: leader) }
        let largest: Set<MemberID> = working.sorted().map(group).max { $0.count < $1.count } ?? []
        return largest.count >= needed ? largest : []
    }

    /// The sides of a partition: groups of these members between which no message passes.
    /// - Returns: the side with most voters first. One side: there is no partition.
    package func sides(of members: [MemberID]) -> [[MemberID]] {
        if cuts.isEmpty, isolated.isEmpty, !members.isEmpty { return [members] }
        var rest = members
        var sides: [[MemberID]] = []
        while !rest.isEmpty {
            var side = [rest.removeFirst()]
            while let next = rest.firstIndex(where: { other in side.contains { !isSevered($0, other) } }) {
                side.append(rest.remove(at: next))
            }
            sides.append(members.filter(side.contains))
        }
        return sides.sorted { $0.count(where: voters.contains) > $1.count(where: voters.contains) }
    }

    private func isSevered(_ a: MemberID, _ b: MemberID) -> Bool {
        isolated.contains(a) || isolated.contains(b)
            || cuts.contains(Link(from: a, to: b)) && cuts.contains(Link(from: b, to: a))
    }

    /// Whether a voter reaches enough others to lead them. Being a part of another voter's group is not enough.
    package func isQuorum(around center: MemberID) -> Bool {
        working.contains(center) && group(around: center).count >= needed
    }

    private func group(around center: MemberID) -> Set<MemberID> {
        working.filter { $0 == center || !isCut(center, $0) }
    }

    var needed: Int { voters.count / 2 + 1 }

    func isCut(_ a: MemberID, _ b: MemberID) -> Bool {
        isolated.contains(a) || isolated.contains(b) || cuts.contains(Link(from: a, to: b)) || cuts.contains(Link(from: b, to: a))
    }

    package var facts: QuorumFacts {
        var facts = QuorumFacts(voters: voters.count, working: together, unreachable: unknown.count, isLed: isLed)
        if proof != nil { facts.spare = provenSpare }
        return facts
    }

    // MARK: After a change

    /// The quorum after a change. Voters whose state is not known may be down, so that a leader in office proves nothing about the time after it.
    package func after(_ change: (inout Quorum) -> Void) -> Quorum {
        var result = self
        change(&result)
        if !result.unknown.isEmpty { result.isLed = nil }
        return result
    }

    package mutating func remove(_ id: MemberID) {
        voters.remove(id)
        stop(id)
    }

    /// It answers no calls: stopped, restarted or defragmented.
    package mutating func stop(_ id: MemberID) {
        working.remove(id)
        unknown.remove(id)
        guard let known = proof else { return }
        // A voter that does not serve cannot take its place, and the next leader needs links that this one did not.
        working.subtract(known.failing)
        proof?.failing = []
        for pair in known.brokenLinks where id == leader {
            if let from = pair.min(), let to = pair.max() { cuts.insert(Link(from: from, to: to)) }
        }
    }

    /// A voter counts from the moment at which it is added, long before it works.
    package mutating func add(_ id: MemberID) { voters.insert(id) }

    /// - Parameter works: whether the learner works now.
    package mutating func promote(_ id: MemberID, works: Bool) {
        voters.insert(id)
        if works { working.insert(id) }
    }

    package mutating func apply(_ faults: [Fault]) {
        for fault in faults {
            switch fault.effect {
            case .down(let id, _), .paused(let id), .disk(let id, .stuck), .disk(let id, .full), .disk(let id, .broken):
                stop(id)
            case .cut(.around(let id)): isolated.insert(id)
            case .cut(let cut):
                for from in fault.nodes {
                    cuts.formUnion(fault.nodes.filter { cut.drops(from: from, to: $0) }.map { Link(from: from, to: $0) })
                }
            case .degraded, .disk(_, .slow), .clock, .client, .data: break
            }
        }
    }
}
