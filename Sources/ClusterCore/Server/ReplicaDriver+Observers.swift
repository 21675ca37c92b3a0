import Base
import NIOCore
import Raft
import Replica

// The measurements and reports of a turn, for consoles that observe the node.
extension ReplicaDriver: FramePort {
    func setObserving(_ port: any ClientLoopPort, _ isObserving: Bool) {
        onLoop { driver in
            if isObserving { driver.publisher.add(port.number) } else { driver.publisher.remove(port.number) }
            driver.metrics.stages.setOn(driver.publisher.isObserved)
            if isObserving { driver.scheduleTurn() }
        }
    }

    func setFraming(_ port: any ClientLoopPort, _ isFraming: Bool) {
        onLoop { driver in
            driver.publisher.setFraming(port.number, isFraming)
            if isFraming { driver.scheduleTurn() }
        }
    }

    var isSlowed: Bool { outlets.peers.slowMotion?.isOn ?? false }

    /// Call this before the turn's messages leave, so that no receiver's frame is older than the sender's.
    func sendFrame(of events: [ReplicaEvent], at now: Instant) {
        let (peers, clock, isSlowed) = (outlets.peers, clock, isSlowed)
        let turn = FrameRecorder.Turn(replica, events: events, effects: effects, now: now)
        let frame = publisher.frames?.frame(
            of: turn, at: now + (peers.slowMotion?.lag ?? .zero), wallMicroseconds: clock.wallMicroseconds(),
            isSlowed: isSlowed, reaches: peers.reaches)
        guard let frame else { return }
        let news = ObserverNews(life: 0, frame: frame, rightsVersion: replica.rightsVersion)
        for number in publisher.framingLoops { send(news, to: number) }
    }

    /// Lets the election timer run out now. Does nothing where none runs.
    func fireTimer() {
        let outline = replica.outline
        guard let deadline = outline.electionDeadline, !isStopped else { return }
        let waited = outline.electionSpan + (clock.now() - deadline)
        note(.raft(.electionTimeout(after: max(.zero, waited))))
        post(.campaign)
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
        if let motion = outlets.peers.slowMotion { publisher.lag = motion.lag }
        let all = publisher.news(
            replica.progress, at: now, wallMicroseconds: clock.wallMicroseconds(),
            stages: metrics.stages, budget: memory.budget
        ) { replica.status() }
        for (number, news) in all { send(news, to: number) }
    }

    private func send(_ news: ObserverNews, to loop: UInt8) {
        guard ports.indices.contains(Int(loop)), let port = ports[Int(loop)] else { return }
        var delivery = ReplicaDelivery()
        delivery.observed = news
        port.eventLoop.execute { [delivery] in port.deliver(delivery) }
    }
}
