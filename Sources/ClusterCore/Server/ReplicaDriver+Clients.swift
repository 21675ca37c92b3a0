import Base
import NIOCore
import Replica
import Store

// The client loops: their ports, and the answers that go to them.
extension ReplicaDriver {
    /// No client loop has this number.
    private static let localLoop: UInt8 = 255

    func attach(_ port: any ClientLoopPort) {
        onLoop { driver in
            while driver.ports.count <= Int(port.number) {
                driver.ports.append(nil)
                driver.deliveries.append(ReplicaDelivery())
            }
            driver.ports[Int(port.number)] = port
            driver.sendStartProgress(to: port)
        }
    }

    func detach(_ port: any ClientLoopPort) {
        onLoop { driver in
            if driver.ports.indices.contains(Int(port.number)) { driver.ports[Int(port.number)] = nil }
            driver.publisher.remove(port.number)
            driver.metrics.stages.setOn(driver.publisher.isObserved)
        }
    }

    /// Asks the member from inside this process.
    func ask(_ request: Request) -> EventLoopFuture<Answer> {
        let promise = loop.makePromise(of: Answer.self)
        onLoop { driver in
            guard !driver.isStopped else { return promise.succeed(.failed(.stopped)) }
            let slot = driver.nextLocalRequest
            driver.nextLocalRequest += 1
            driver.localRequests[slot] = promise
            driver.post(
                .request(RequestToken(loop: ReplicaDriver.localLoop, slot: slot), request, requiresLeader: false))
        }
        return promise.futureResult
    }

    /// One hop per client loop and turn.
    func deliver() {
        guard
            !(effects.answers.isEmpty && effects.grants.isEmpty && effects.watch.isEmpty
                && effects.leaderlessStreams.isEmpty && effects.unreadAnswers.isEmpty
                && effects.overloadedStreams.isEmpty)
        else { return }
        for unread in effects.unreadAnswers where deliveries.indices.contains(Int(unread.token.loop)) {
            deliveries[Int(unread.token.loop)].unreadAnswers.append(unread)
        }
        for stream in effects.overloadedStreams where deliveries.indices.contains(Int(stream.loop)) {
            deliveries[Int(stream.loop)].overloadedStreams.append(stream)
        }
        memory.reserveLargeResponses(effects.watch)
        for (token, answer) in effects.answers {
            let loop = Int(token.loop)
            if token.loop == ReplicaDriver.localLoop {
                localRequests.removeValue(forKey: token.slot)?.succeed(answer)
            } else if deliveries.indices.contains(loop) {
                if deliveries[loop].answers.isEmpty {
                    deliveries[loop].answers.reserveCapacity(effects.answers.count / deliveries.count + 1)
                }
                deliveries[loop].answers.append((token, answer))
            }
        }
        for grant in effects.grants {
            if ports.count == 1 {
                deliveries[0].grants.append(grant)
                continue
            }
            for loop in deliveries.indices {
                let tokens = grant.tokens.filter { Int($0.loop) == loop }
                guard !tokens.isEmpty else { continue }
                deliveries[loop].grants.append(
                    ReadGrant(
                        tokens: tokens, callers: grant.callers, auth: grant.auth, snapshot: grant.snapshot,
                        backend: grant.backend, term: grant.term))
            }
        }
        if ports.count == 1 {
            swap(&deliveries[0].watch, &effects.watch)
        } else {
            for output in effects.watch where deliveries.indices.contains(Int(output.stream.loop)) {
                deliveries[Int(output.stream.loop)].watch.append(output)
            }
        }
        for stream in effects.leaderlessStreams where deliveries.indices.contains(Int(stream.loop)) {
            deliveries[Int(stream.loop)].leaderlessStreams.append(stream)
        }
        for number in deliveries.indices where !deliveries[number].isEmpty {
            var delivery = exchange(&deliveries[number], with: ReplicaDelivery())
            delivery.revision = replica.revision
            delivery.reservation = memory.reserve(delivery.watch)
            guard let port = ports[number] else { continue }
            port.eventLoop.execute { [delivery] in port.deliver(delivery) }
        }
    }
}
