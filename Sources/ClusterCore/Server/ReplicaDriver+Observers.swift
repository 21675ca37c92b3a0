import Base
import NIOCore
import Raft
import Replica

// The measurements and reports of a turn, for consoles that observe the node.
extension ReplicaDriver {
    func setObserving(_ port: any ClientLoopPort, _ isObserving: Bool) {
        onLoop { driver in
            if isObserving { driver.publisher.add(port.number) } else { driver.publisher.remove(port.number) }
            driver.metrics.stages.setOn(driver.publisher.isObserved)
            if isObserving { driver.scheduleTurn() }
        }
    }

    func meterArrivals(_ arrivals: [RequestArrival], _ events: [ReplicaEvent], at start: Instant) {
        for arrival in arrivals { metrics.stages.record(.queue, start - arrival.since, count: arrival.requests) }
        for event in events {
            ways.take(event, at: start)
            guard case .peer(let message) = event, case .raft(let raft) = message.body,
                case .appendAccepted(let match) = raft.body
            else { continue }
            meter.accepted(match, from: message.from, at: start, into: metrics.stages)
        }
    }

    func meterOutputs(_ arrivals: [RequestArrival], at start: Instant) {
        meter.sends(effects.messages, at: start)
        ways.handled(
            replica.progress, revision: replica.revision, writes: effects.persist, arrival: arrivals.first?.since,
            during: start...max(start, SystemClock().now()), into: metrics.stages)
    }

    /// One hop for each client loop with observers, when there is something to tell.
    func tellObservers(at now: Instant) {
        guard publisher.isObserved else { return }
        let all = publisher.news(
            replica.progress, at: now, wallMicroseconds: clock.wallMicroseconds(),
            stages: metrics.stages, budget: memory.budget
        ) { replica.status() }
        for (number, news) in all {
            guard ports.indices.contains(Int(number)), let port = ports[Int(number)] else { continue }
            var delivery = ReplicaDelivery()
            delivery.observed = news
            port.eventLoop.execute { [delivery] in port.deliver(delivery) }
        }
    }
}
