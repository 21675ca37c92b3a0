import Base
import NIOCore
import QuarterdeckGRPC
import Replica
import Store

// A client loop's part in the node's memory budget: what it admits, and what it takes back from clients that do not
// read.
extension ClientLoop {
    struct Memory {
        var answers: MemoryBudget.Meter
        var watchEvents: MemoryBudget.Meter
        var streams: MemoryBudget.Meter
        var requests: MemoryBudget.Meter
        /// The renewals that are with the member.
        var renewals = 0
        /// Set while this loop holds answers or events for its clients.
        var timer: Scheduled<Void>?

        init(_ budget: MemoryBudget) {
            answers = MemoryBudget.Meter(.answers, in: budget)
            watchEvents = MemoryBudget.Meter(.watchEvents, in: budget)
            streams = MemoryBudget.Meter(.watchers, in: budget)
            requests = MemoryBudget.Meter(.requests, in: budget)
        }
    }

    /// A call in this loop, in its session and at the member. A stream also has the rest of one small message.
    static let bytesPerCall = 512
    static let bytesPerStream = 2 << 10
    /// A connection with no more calls than this may use a reserve as large as the part itself, for small requests.
    /// Any other may use half of it for small calls, since a light client has many of those open when writes are slow.
    private static let fewCalls = 16
    /// `ClientBounds.stalledTimeout` is this many looks.
    static let stalledLooks = 16
    var lookInterval: TimeAmount { .nanoseconds(bounds.stalledTimeout.nanoseconds / Int64(ClientLoop.stalledLooks)) }

    /// Whether the budget has room for another call of a connection that has `calls`.
    @inline(__always)
    func admits(_ use: MemoryBudget.Use, bytes: Int, calls: Int) -> Bool {
        let room = budget.room(use)
        guard room <= 0 else { return true }
        let reserve = calls <= ClientLoop.fewCalls ? budget.limit(use) : use == .requests ? budget.limit(use) / 2 : 0
        return bytes <= Command.smallBytes && -room < reserve
    }

    /// The call holds its request until it ends.
    @inline(__always)
    func charge(_ place: Int, requestBytes: Int) {
        let bytes = calls[place].work.heldBytes(ofRequest: requestBytes)
        calls[place].heldBytes += bytes
        memory.requests.add(bytes)
    }

    func answersChanged(by bytes: Int) {
        memory.answers.add(bytes)
        if memory.answers.bytes >= MemoryBudget.Meter.stepBytes { watchForStalls() }
    }

    /// Half the room for answers is used up.
    var isShortOfRoom: Bool { budget.used(.answers) >= budget.limit(.answers) / 2 }

    // MARK: Clients that do not read

    func watchForStalls() {
        guard memory.timer == nil, !life.isClosed else { return }
        memory.timer = eventLoop.scheduleTask(in: lookInterval) { self.lookForStalls() }
    }

    private func lookForStalls() {
        memory.timer = nil
        guard !life.isClosed else { return }
        if !life.isPaused {
            takeEventsBackIfShort()
            if budget.isFull(.answers) || budget.isFull(.watchEvents) { resetStalled() }
            flushTouched()
        }
        if memory.answers.bytes >= MemoryBudget.Meter.stepBytes || watches.pinned > 0 || !watches.waiting.isEmpty {
            watchForStalls()
        }
    }

    /// Others wait for the memory of messages that are sent in part. Such a message cannot be taken back, so its
    /// stream is reset.
    private func resetStalled() {
        for record in Array(connections.channels.values) {
            let isReading =
                record.grpc?.socketMoves() ?? record.http?.takesAnswers() ?? record.gatewaySocket?.isWritable
            record.stalledLooks = isReading ?? true ? 0 : record.stalledLooks + 1
            if record.stalledLooks >= ClientLoop.stalledLooks, budget.isFull(.answers) {
                close(record, because: ClientLoop.stalledReason)
            } else if let connection = record.grpc {
                resetStalled(of: connection, record)
            }
        }
        // The gateway's own connections are not among the channels.
        for place in calls.places {
            if case .watch = calls[place].work, let connection = calls[place].connection, connection.isOfGateway {
                resetStalled(of: connection, nil)
            }
        }
    }

    static let stalledReason = "it does not read its answers, and there is no more room for those of others"

    private func resetStalled(of connection: GRPCConnection, _ record: ClientChannel?) {
        var count = 0
        for stalled in connection.session.findStalled() {
            let place = connection.table.find(stalled.stream)
            var (use, patience) = (MemoryBudget.Use.answers, ClientLoop.stalledLooks)
            if let place, case .watch(let call) = calls[place].work {
                guard call.pinsMemory else { continue }
                if !call.pinsLargeResponse { (use, patience) = (.watchEvents, patience / 4) }
            }
            guard stalled.looks >= patience, budget.isFull(use) else { continue }
            connection.reset(stalled.stream)
            count += 1
        }
        guard count > 0 else { return }
        let remote = record?.channel.remoteAddress?.description ?? "the JSON gateway"
        logger.warning(
            "client streams reset",
            metadata: ["remote": "\(remote)", "streams": "\(count)", "reason": "\(ClientLoop.stalledReason)"])
    }

    /// Streams that do not read give their waiting events back to the member when half the room is used up.
    func takeEventsBackIfShort() {
        guard !watches.waiting.isEmpty else { return }
        let isShort = budget.used(.watchEvents) > budget.limit(.watchEvents) / 2 && port is any WatchReturnPort
        guard isShort || watches.waiting.count >= watches.sweepAt || memory.timer == nil else { return }
        for (connection, call) in exchange(&watches.waiting, with: []) {
            if isShort, !call.isClosed { connection.giveEventsBack(of: call) }
            call.isListed = !call.isClosed && !call.outbox.isEmpty && !isShort
            if call.isListed { watches.waiting.append((connection, call)) }
        }
        watches.sweepAt = 64 + 2 * watches.waiting.count
        memory.watchEvents.publish()
    }
}
