import Base
import Store

// As `WatchCall`: responses wait in an outbox until the client reads, and go back to the member when memory is short.
extension ClientWorld {
    func arrive(_ response: WatchResponse, for watcher: SimulatedWatcher, _ simulation: Simulation) {
        var returned = ReturnedResponses()
        watcher.outbox.add(response, returning: &returned)
        if oneIn(16) { watcher.outbox.giveBack(into: &returned) }
        if !returned.isEmpty, let node = watcher.node, let process = node.process {
            process.returned.append((watcher.stream, returned))
            simulation.scheduleTurn(node, process)
        }
        scheduleRead(watcher, simulation)
    }

    func readOutbox(_ watcher: SimulatedWatcher, _ simulation: Simulation) {
        watcher.isReadDue = false
        guard let node = watcher.node else { return }
        let stream = watcher.stream
        if let next = watcher.outbox.next(room: oneIn(4) ? Int(number(0...2_000)) : .max) {
            simulation.post(.watch(stream, .delivered(responses: next.responses, bytes: next.bytes)), to: node)
            scheduleRead(watcher, simulation)
            consume(watcher, next.response, simulation)
        } else if watcher.outbox.takeHeldCredit() {
            simulation.post(.watch(stream, .delivered(responses: 1, bytes: 0)), to: node)
        }
    }

    private func scheduleRead(_ watcher: SimulatedWatcher, _ simulation: Simulation) {
        guard !watcher.isReadDue, !watcher.outbox.isEmpty || watcher.outbox.holdsCredit else { return }
        watcher.isReadDue = true
        let delay = number(isQuiet ? 10_000...100_000 : watcher.consumption)
        simulation.schedule(.watcher(watcher, serial: watcher.serial, .read), after: delay)
    }
}
