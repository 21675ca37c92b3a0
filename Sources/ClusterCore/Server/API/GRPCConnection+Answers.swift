import Base
import DequeModule
import QuarterdeckGRPC
import Replica
import Store

/// The long answers of one connection.
struct AnswerQueue {
    /// The answers that are made side by side.
    static let maxActive = 8

    var active: [LongAnswer] = []
    /// Lists and answers to writes that wait for a place in `active`.
    var pending = Deque<LongAnswer>()
    /// Reads that wait without a snapshot. They are asked again.
    var putOff = Deque<RequestToken>()
    /// Calls that wait for the memory of a list. They are asked again together, so that they can share one.
    var putOffLists: [(token: RequestToken, request: Request)] = []
    /// The bytes that `active` has made and not passed on, and those that snapshots are reading.
    var keptBytes = 0

    var hasPlace: Bool { active.count < AnswerQueue.maxActive && pending.isEmpty }
    var isEmpty: Bool { active.isEmpty && pending.isEmpty && putOff.isEmpty && putOffLists.isEmpty }
}

// Long answers are made as far as the connection's share of the memory goes, and as its client reads.
extension GRPCConnection {
    /// A stream with this much to send does not need its next piece yet.
    private static let aheadBytes = 1 << 20
    private static let pieceBytes = 32 << 10...1 << 20

    /// The unused bytes of this connection's share. It may be negative.
    private var answerRoom: Int { loop.answerShare - countedBytes }

    /// Whether it may be sent a message of a few MB that is made as a whole.
    var takesWholeMessage: Bool {
        countedBytes < 2 * loop.answerShare && -loop.budget.room(.answers) < loop.budget.largestAnswerBytes
    }

    /// Whether it may hold another list of the member. Half of the memory is for connections that do not have one.
    var takesList: Bool {
        let room = loop.budget.room(.slowClients)
        if room > loop.budget.limit(.slowClients) / 2 { return true }
        return room > 0 && answers.active.allSatisfy { $0.list == nil } && answers.pending.allSatisfy { $0.list == nil }
    }

    func add(_ answer: LongAnswer) {
        if answers.hasPlace { answers.active.append(answer) } else { answers.pending.append(answer) }
        loop.watchFlow(of: self)
        loop.touch(self)
    }

    func putOff(_ token: RequestToken) {
        answers.putOff.append(token)
        loop.watchFlow(of: self)
    }

    func putOff(_ token: RequestToken, list request: Request) {
        answers.putOffLists.append((token, request))
        loop.watchFlow(of: self)
    }

    /// Passes on what is made, and schedules the next steps.
    /// - Returns: whether the session has more to send.
    @discardableResult
    func advanceAnswers() -> Bool {
        var hasSent = false
        var at = 0
        while at < answers.active.count {
            let answer = answers.active[at]
            if let place = loop.find(answer.token.slot), send(answer, place) { hasSent = true }
            if let place = loop.find(answer.token.slot) {
                schedule(answer, on: loop.stream(place))
                at += 1
            } else {
                answers.keptBytes -= answers.active.remove(at: at).countedBytes
                (answer.work, answer.ahead, answer.list) = (nil, nil, nil)
                countAnswers()
                if let next = answers.pending.popFirst() { answers.active.append(next) }
            }
        }
        var asked: [RequestToken] = []
        while answers.active.count + asked.count < AnswerQueue.maxActive, let token = answers.putOff.popFirst() {
            if loop.find(token.slot) != nil { asked.append(token) }
        }
        loop.askAgain(asked)
        if !answers.putOffLists.isEmpty, takesList {
            for (token, request) in exchange(&answers.putOffLists, with: []) {
                if let place = loop.find(token.slot) { loop.ask(place, request) }
            }
        }
        return hasSent
    }

    /// Call it when the bytes that `answer` keeps have changed.
    func recount(_ answer: LongAnswer) {
        guard let stream = answer.stream else { return }
        answer.ahead?.resize(to: stream.keptBytes + stream.deferredBytes)
        let bytes = answer.ahead == nil ? stream.keptBytes : 0
        answers.keptBytes += bytes - exchange(&answer.countedBytes, with: bytes)
        if stream.age == nil { answer.pinned = nil }
        countAnswers()
    }

    private func send(_ answer: LongAnswer, _ place: Int) -> Bool {
        guard let made = answer.stream, made.isReady || made.isFinished else { return false }
        let stream = loop.stream(place)
        var parts: [[UInt8]] = []
        // Bytes that were made ahead have other memory, and enter the connection's share part by part.
        while answer.ahead == nil || parts.isEmpty && wantsPiece(stream), let part = answer.take() {
            parts.append(part)
        }
        guard !parts.isEmpty || made.isFinished else { return false }
        answer.idleLooks = 0
        let isFinished = answer.stream?.isFinished == true
        recount(answer)
        if isFinished, !answer.hasBegun {
            loop.respond(place, parts: parts)
            return true
        }
        for part in parts {
            if exchange(&answer.hasBegun, with: true) {
                session.continueResponse(stream, part)
            } else {
                session.beginResponse(stream, bytes: made.count, first: part)
            }
        }
        if isFinished {
            session.endResponse(stream)
            loop.counters.send(loop.method(place))
            loop.drop(place, .ok)
        }
        countAnswers()
        return true
    }

    /// Counts bytes that are being made outside a long answer.
    func keep(_ bytes: Int) {
        answers.keptBytes += bytes
        countAnswers()
    }

    func wantsPiece(_ stream: StreamID) -> Bool {
        let buffered = session.bufferedBytes(stream)
        guard answerRoom <= 0 else { return buffered < GRPCConnection.aheadBytes }
        // Streams that are not read may hold the whole share. A piece that leaves at once needs none of it.
        return buffered == 0 && isWritable && session.connectionSendRoom > 0 && session.sendRoom(stream) > 0
    }

    /// nil: the answer waits for its client.
    func nextStep(of answer: LongAnswer, on id: StreamID) -> LongAnswer.Step? {
        guard let stream = answer.stream, stream.isMeasured else { return .measure(keepBytes: answerRoom) }
        guard stream.deferredBytes > 0 || stream.age != nil else { return nil }
        if answer.ahead != nil { return .make(maxBytes: GRPCConnection.pieceBytes.upperBound / 4) }
        guard wantsPiece(id) else { return nil }
        let bounds = GRPCConnection.pieceBytes
        return .make(maxBytes: min(max(answerRoom / 2, bounds.lowerBound), bounds.upperBound))
    }

    private func schedule(_ answer: LongAnswer, on stream: StreamID) {
        guard answer.lane == nil, answer.work != nil, nextStep(of: answer, on: stream) != nil else { return }
        guard answer.stream?.needsSort ?? true else { return loop.schedule(answer, in: .pieces) }
        // Connections take turns in this lane.
        if !answers.active.contains(where: { $0.lane == .whole }) { loop.schedule(answer, in: .whole) }
    }
}
