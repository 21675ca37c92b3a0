import Base
import Replica

/// The events of a run, for a recording. Reporting them draws no random number, so the run stays the same.
package enum SimulationEvent {
    /// - lostEntries: entries that the process before had in its log, and that were not on the disk.
    case started(MemberID, name: String, lostEntries: ClosedRange<UInt64>?)
    case ended(MemberID, reason: String)
    case paused(MemberID, Bool)
    /// A member has handled a batch of events. `now` is the time of its own clock.
    /// `reaches` is false for a peer that is dead or behind a cut link.
    case turned(Replica, events: [ReplicaEvent], effects: ReplicaEffects, now: Instant, reaches: (MemberID) -> Bool)
    case membersChanged([MemberID])
    /// The links that are cut from now on.
    case cut([(from: MemberID, to: MemberID)])
    /// A fault that has no event of its own, or the end of all faults.
    case fault(String)
    /// A put of a client has ended. `revision` nil: it was refused, or got no answer.
    case put(began: Moment, revision: Int64?)
}

extension Simulation {
    /// Runs a seed as `run(seed:profile:simulated:)` does, without the rest at its end.
    /// - Parameters:
    ///   - observer: gets each event with its time in nanoseconds.
    ///   - isDone: asked ten times a simulated second. True ends the run.
    package static func observe(
        seed: UInt64, profile: Profile, simulated span: TimeSpan, events: UInt64, _ observer: @escaping (Moment, SimulationEvent) -> Void, isDone: () -> Bool
    ) -> RunResult {
        let simulation = Simulation(seed: seed, profile: profile)
        for node in simulation.nodes where node.process != nil { observer(0, .started(node.id, name: "n\(node.number)", lostEntries: nil)) }
        (simulation.observer, simulation.span) = (observer, span)
        while simulation.time < span.nanoseconds, simulation.events < events, !isDone(),
            simulation.run(until: min(span.nanoseconds, simulation.time + 100_000_000), events: events)
        {}
        return simulation.result
    }

    func report(_ event: @autoclosure () -> SimulationEvent) { observer?(time, event()) }

    func reportTurn(of replica: Replica, _ events: [ReplicaEvent], _ effects: ReplicaEffects, at now: Instant) {
        report(
            .turned(replica, events: events, effects: effects, now: now) { [unowned self] peer in
                nodeOf[peer.rawValue]?.process != nil && network.isOpen(replica.id, peer)
            })
    }

    func reportCuts() {
        guard observer != nil else { return }
        let members = nodes.filter(\.isMember).map(\.id)
        report(.cut(members.flatMap { from in members.filter { !network.isOpen(from, $0) }.map { (from, $0) } }))
    }
}
