import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

// The effect of the active faults on the cluster, computed from their list. So it is shown before the nodes notice it.

package enum LinkState: Hashable {
    /// A node to itself, or nothing is known.
    case none
    case down
    case cut
    case worse(WireFault)
    /// `roundTripMicroseconds` is known where one end leads.
    case open(roundTripMicroseconds: Int?)
}

extension QuorumFacts {
    package var slot: Slot { isOpen ? .warn : !holds ? .bad : working < voters ? .warn : .ok }
}

extension ClusterReader {
    package func name(of member: MemberID) -> String {
        cluster.members.first { $0.id == member }?.name ?? elections.name(of: member)
    }

    package func faultLine(_ fault: Fault) -> String { FaultText.line(fault, name(of:)) }

    package func faults(on member: MemberID) -> [ActiveFault] { faults.filter { $0.fault.nodes.contains(member) } }

    package func programs(under fault: ClientFault) -> [ClientProgram] {
        world.clients.programs.filter { $0.isCovered(by: fault) }
    }

    /// Faults of one link, added up.
    private func wire(_ from: MemberID, _ to: MemberID) -> WireFault? {
        var sum: WireFault?
        for wire in faults.compactMap({ $0.fault.wire(from: from, to: to) }) {
            var total = sum ?? WireFault()
            total.delayMilliseconds += wire.delayMilliseconds
            total.jitterMilliseconds += wire.jitterMilliseconds
            total.lossPercent = max(total.lossPercent, wire.lossPercent)
            total.duplicatePercent = max(total.duplicatePercent, wire.duplicatePercent)
            if let rate = wire.bytesPerSecond { total.bytesPerSecond = min(rate, total.bytesPerSecond ?? rate) }
            sum = total
        }
        return sum
    }

    /// The round trip that the leader measures, between it and a peer; nil where none of the two leads or it is old.
    package func roundTrip(_ a: MemberID, _ b: MemberID) -> Int? {
        for (leader, peer) in [(a, b), (b, a)] {
            guard let sample = leaderSample, sample.node == leader else { continue }
            return sample.peers.first { $0.id == peer && $0.isActive }?.roundTripMicroseconds
        }
        return nil
    }

    /// The newest sample of the leader. nil: it is old.
    package var leaderSample: NodeSample? {
        guard let leader = world.leader, let sample = samples[leader.id], sample.role == .leader, isFresh(sample) else { return nil }
        return sample
    }

    package func isFresh(_ sample: NodeSample) -> Bool { now.milliseconds - sample.atMicroseconds / 1_000 < 3_500 }

    package func link(_ from: MemberState, _ to: MemberState) -> LinkState {
        if from.id == to.id { return .none }
        if from.isSilent || to.isSilent { return .none }
        if !from.isUp || !to.isUp { return .down }
        if from.isCutOff || to.isCutOff { return .cut }
        if faults.contains(where: { $0.fault.cuts(from: from.id, to: to.id) }) { return .cut }
        let trip = roundTrip(from.id, to.id)
        return wire(from.id, to.id).map { .worse($0) } ?? .open(roundTripMicroseconds: trip)
    }

    /// - Parameter extra: faults that are not on yet. The result is the quorum that they would leave.
    package func quorumFacts(with extra: [Fault] = []) -> QuorumFacts { verdict.quorum.after { $0.apply(extra) }.facts }

    /// Added to the receipt of faults that cost the quorum. nil: it holds, or was lost before.
    package func quorumRemark(_ extra: [Fault]) -> String? {
        let after = quorumFacts(with: extra)
        guard after.voters > 0, !after.holds, quorumFacts().holds else { return nil }
        return "the quorum is lost: only \(after.working) of \(after.voters) voters connected"
    }

    /// The effect of an active fault on its node, from the samples of the nodes. nil: not known.
    package func effect(of fault: Fault) -> String? {
        func lag(_ node: MemberID) -> String? {
            cluster.members.first { $0.id == node }.flatMap(self.lag(of:)).map { "lag \(Format.count($0))" }
        }
        func trip(_ a: MemberID, _ b: MemberID) -> String? { roundTrip(a, b).map { "rtt \(Format.milliseconds($0)) ms" } }
        switch fault.effect {
        case .down(let node, _):
            guard let member = verdict[node], member.state == .down, let since = member.since else { return nil }
            return "down \(Format.age(now.since(since)))"
        case .paused(let node), .cut(.around(let node)): return lag(node)
        case .cut(.oneWay(let from, let to)): return trip(from, to)
        case .cut(.between): return quorumFacts().holds ? "quorum holds" : "no quorum"
        case .degraded(let from, let to, _):
            if let from, let to { return trip(from, to) }
            guard let node = from ?? to, let leader = leaderSample?.node else { return nil }
            return leader == node ? nil : trip(leader, node)
        case .disk(let node, _):
            let fsync = cluster.members.first { $0.id == node }?.fsyncMicroseconds.map { "fsync \(Format.milliseconds($0)) ms" }
            return fsync ?? lag(node)
        case .client(let fault):
            guard fault.isRule else { return nil }
            let count = programs(under: fault).count
            return count == 0 ? "no calls yet" : Format.plural(Int64(count), "program")
        case .data: return nil
        case .clock(let node, _):
            return cluster.members.first { $0.id == node }.map { RoleLanes.text(condition(of: $0)).label }
        }
    }

    /// Why this cluster offers no kind of an act.
    package func reason(against act: FaultAct) -> String? {
        let reasons = act.kinds.map { faultSupport.reason($0) }
        return reasons.contains(nil) ? nil : reasons.first ?? nil
    }
}
