import Base
import DequeModule
import QuarterdeckGRPC
import Store

// Watch responses, from the member to HTTP/2. A response is encoded only when the client's window has room for it.
// Until then it shares its events with the store and with other streams, and can go back to the member.
extension GRPCConnection {
    struct Watches {
        /// The streams with responses that may have left.
        var toSettle: [WatchCall] = []
        /// The streams that wait only for room on the connection.
        var ready = Deque<WatchCall>()
        /// The bytes that were encoded since the socket last took some.
        var roundBytes = 0
    }

    /// A message of this size is shared also when it fits into the window.
    private static let alwaysSharedBytes = 32 << 10

    private var roomForEvents: Int {
        isWritable ? min(session.connectionSendRoom, chunkBytes) - watches.roundBytes : 0
    }

    var hasEventsToSend: Bool { !watches.ready.isEmpty && roomForEvents > 0 }

    func take(_ response: WatchResponse, for call: WatchCall) {
        loop.touch(self)
        if response.canceled, response.cancelReason.contains("memory budget") {
            loop.logLimit("watcher cancelled", remote: remoteAddress, response.cancelReason)
        }
        if call.outbox.isBypassed(by: response),
            response.backlogBytes <= min(roomForEvents, session.sendRoom(call.stream))
        {
            return send(WatchOutbox.Next(whole: response), fits: true, on: call)
        }
        loop.giveBack(on: call) { call.outbox.add(response, returning: &$0) }
        recount(call)
        markReady(call)
        guard !call.isListed else { return }
        call.isListed = true
        loop.watches.waiting.append((self, call))
    }

    func giveEventsBack(of call: WatchCall) {
        loop.giveBack(on: call) { call.outbox.giveBack(into: &$0) }
        recount(call)
        markReady(call)
        loop.touch(self)
    }

    /// Encodes waiting responses as far as the connection and their streams have room.
    func fillWatches() {
        while roomForEvents > 0, let call = watches.ready.popFirst() {
            call.isReady = false
            guard !call.isClosed else { continue }
            // With nothing unsent, a stream sends one revision beyond its window.
            // The session reports when that has left.
            while case let room = session.sendRoom(call.stream), room > 0 || session.bufferedBytes(call.stream) == 0 {
                guard roomForEvents > 0 else {
                    markReady(call)
                    break
                }
                // etcd does not cut a response at the window. One at a time may stay whole here, too.
                guard let next = call.outbox.next(room: loop.watches.pinned == 0 ? .max : room) else {
                    if call.outbox.takeHeldCredit() { loop.post(.watch(call.id, .delivered(responses: 1, bytes: 0))) }
                    break
                }
                send(next, fits: next.response.backlogBytes <= room, on: call)
            }
            recount(call)
        }
    }

    private func send(_ next: WatchOutbox.Next, fits: Bool, on call: WatchCall) {
        let (response, header) = (next.response, loop.header())
        let before = session.bufferedBytes(call.stream)
        var pin: AnyObject?
        let sharedFrom = fits ? GRPCConnection.alwaysSharedBytes : EncodedEvents.sharedFromBytes
        if response.eventBytes >= sharedFrom || response.encoded != nil {
            let events = loop.watches.shared.encoded(response)
            if events.reservation == nil {
                // It keeps the events that it was made of, too.
                events.reservation = MemoryBudget.Reservation(2 * events.bytes, of: .watchEvents, in: loop.budget)
            }
            var head = ByteWriter(capacity: WatchResponse.overheadBytes)
            response.encodeHead(header: header, into: &head)
            let isShared = session.sendMessage(call.stream, parts: [head.bytes] + events.parts)
            pin = isShared ? events : MemoryBudget.Reservation(events.bytes, of: .watchEvents, in: loop.budget)
            loop.watches.pinned += 1
        } else {
            session.sendMessage(call.stream) { loop.watches.encoder.encode(response, header: header, into: &$0) }
        }
        let wireBytes = session.bufferedBytes(call.stream) - before
        call.add(next, wireBytes: wireBytes, pin: pin)
        watches.roundBytes += wireBytes
        loop.watches.unflushedBytes += wireBytes
        loop.counters.send(.watch)
        loop.counters.watchEvents &+= UInt64(response.eventCount)
        markToSettle(call)
    }

    /// Some of the stream's bytes have left.
    func drained(_ call: WatchCall) {
        markToSettle(call)
        if call.hasWaiting { markReady(call) }
        loop.touch(self)
    }

    /// Credits the member with the sent responses, so that it resumes streams that were behind.
    func settleWatches() {
        for call in exchange(&watches.toSettle, with: []) {
            call.isTouched = false
            guard !call.isClosed else { continue }
            let (buffered, pins) = (session.bufferedBytes(call.stream), call.pins)
            let credit = call.settle(buffered: buffered)
            loop.watches.pinned -= pins - call.pins
            if credit.bytes > 0 {
                loop.post(.watch(call.id, .delivered(responses: credit.responses, bytes: credit.bytes)))
            }
            if call.hasUnsent {
                session.notifyWhenDrained(call.stream, below: buffered / 2)
            } else if call.hasWaiting {
                // Its bytes fitted the window exactly, so the session has nothing to report.
                markReady(call)
            }
            session.trim(call.stream)
        }
    }

    /// The stream ends. Its unsent bytes now count as an answer.
    func close(_ call: WatchCall) {
        loop.watches.pinned -= call.pins
        call.close()
        recount(call)
        session.setCountedApart(call.stream, false)
    }

    private func markToSettle(_ call: WatchCall) {
        guard !call.isTouched else { return }
        call.isTouched = true
        watches.toSettle.append(call)
    }

    private func markReady(_ call: WatchCall) {
        guard !call.isReady else { return }
        call.isReady = true
        watches.ready.append(call)
    }

    private func recount(_ call: WatchCall) {
        loop.memory.watchEvents.add(call.outbox.heldBytes - exchange(&call.countedBytes, with: call.outbox.heldBytes))
    }
}
