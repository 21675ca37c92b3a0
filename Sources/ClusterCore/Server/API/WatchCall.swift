import DequeModule
import QuarterdeckGRPC
import Store

/// A Watch stream as its connection sees it: the responses that wait for room, and those that HTTP/2 has not sent yet.
final class WatchCall {
    private struct Sent {
        var wireBytes: Int
        /// The member's credit when it has left.
        var responses: Int
        var backlogBytes: Int
        var events: Int
        /// Keeps the memory of a message that is not sent at once in the budget.
        var pin: AnyObject?
    }

    let id: WatchStreamID
    let stream: StreamID
    var outbox = WatchOutbox()
    /// The responses that go back to the member with the loop's next batch.
    var returned = ReturnedResponses()
    private var sent = Deque<Sent>()
    private var wireBytes = 0
    private(set) var pins = 0
    /// The last response that was sent belongs to a large revision.
    private(set) var pinsLargeResponse = false
    /// The memory of `outbox`, as the loop's meter has it.
    var countedBytes = 0
    /// It is in the connection's streams to settle, in its streams to fill, and in the loop's streams that wait.
    var isTouched = false
    var isReady = false
    var isListed = false
    var isClosed = false

    init(id: WatchStreamID, stream: StreamID) {
        self.id = id
        self.stream = stream
    }

    var hasUnsent: Bool { !sent.isEmpty }
    var hasWaiting: Bool { !outbox.isEmpty || outbox.holdsCredit }
    var waitingEvents: Int { sent.reduce(0) { $0 + $1.events } + outbox.eventCount }
    /// It holds more than any stream may: a shared message, or many responses that cannot go back.
    var pinsMemory: Bool { pins > 0 || outbox.count > 64 }

    func add(_ next: WatchOutbox.Next, wireBytes: Int, pin: AnyObject?) {
        let events = next.response.eventCount
        sent.append(
            Sent(wireBytes: wireBytes, responses: next.responses, backlogBytes: next.bytes, events: events, pin: pin))
        self.wireBytes += wireBytes
        if pin != nil { pins += 1 }
        pinsLargeResponse = next.response.encoded != nil
    }

    /// Forgets what has left, when `buffered` bytes of the stream are still there. Returns the member's credit.
    func settle(buffered: Int) -> (responses: Int, bytes: Int) {
        var credit = (responses: 0, bytes: 0)
        let count = sent.count
        while let first = sent.first, wireBytes - first.wireBytes >= buffered {
            sent.removeFirst()
            wireBytes -= first.wireBytes
            if first.pin != nil { pins -= 1 }
            credit = (credit.responses + first.responses, credit.bytes + first.backlogBytes)
        }
        // Ten thousand streams must not each keep the array of their largest burst.
        if count > 16, sent.count < count / 4 { sent = Deque(Array(sent)) }
        return credit
    }

    func close() {
        (isClosed, outbox, sent, pins) = (true, WatchOutbox(), [], 0)
    }
}
