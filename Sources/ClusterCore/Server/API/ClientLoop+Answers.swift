import Base
import NIOCore
import Replica
import Store

// Where an answer is made. A short one is made on the loop. A long one is made on another thread, one at a time for
// each loop, when the memory budget has room.
extension ClientLoop {
    /// The index entries and the bytes of one answer on the loop: about a millisecond.
    private static let shortSteps = 4_096
    private static let shortBytes = 512 << 10
    /// The same for all answers of one delivery. Further reads are long, unless they are small.
    private static let stepsPerDelivery = 4 * shortSteps
    private static let bytesPerDelivery = 4 * shortBytes
    /// A small answer is sent although the budget is full, so that clients that do not read cannot stop the others.
    private static let smallSteps = 16
    static let smallBytes = Command.smallBytes
    /// The reads that wait for their turn with their snapshot. Further ones are asked again later.
    private static let maxTurns = 16

    struct Turn {
        let read: PendingRead
        /// The memory that its snapshot keeps alive.
        let pinned: MemoryBudget.Reservation
        var needsOverdraft: Bool
    }

    /// The reads of a write that this member has applied.
    func evaluate(_ unread: [UnreadAnswer]) {
        for one in unread {
            guard let place = find(one.token.slot), let snapshot = one.answer.after else { continue }
            let read = PendingRead(
                token: one.token, kind: .written(one.answer), snapshot: snapshot, backend: one.backend,
                header: one.header)
            do throws(BackendError) {
                let reader = try reader(for: one.backend)
                try reader.refresh()
                defer { reader.release() }
                answer(read, place, reader)
            } catch {
                end(read, place, with: ServiceError(.internal, "etcdserver: \(error.description)"))
            }
        }
    }

    @inline(__always)
    func answer(_ read: PendingRead, _ place: Int, _ reader: any BackendReader) {
        let isFull = budget.isFull(.answers)
        let isBusy = reads.steps > ClientLoop.stepsPerDelivery || reads.bytes > ClientLoop.bytesPerDelivery
        let maxSteps = isFull || isBusy ? ClientLoop.smallSteps : ClientLoop.shortSteps
        let maxBytes = isFull || isBusy ? ClientLoop.smallBytes : ClientLoop.shortBytes
        let steps = read.steps(limit: maxSteps)
        guard steps <= maxSteps, !isFull || calls[place].connection?.holdsLittle ?? true else {
            return queue(read, place)
        }
        var buffer = AnswerBuffer(exchange(&reads.scratch, with: ByteWriter()), maxBytes: maxBytes)
        do throws(ServiceError) {
            let count = try read.write(reader: reader, into: &buffer)
            // One value is never cut, so the answer may be larger than was allowed.
            guard !isFull || buffer.count <= maxBytes else { throw AnswerBuffer.stopped }
            counters.read(count)
            answered(buffer.writer.bytes, place)
        } catch {
            if error == AnswerBuffer.stopped { queue(read, place) } else { end(read, place, with: error) }
        }
        reads.steps += steps
        reads.bytes += buffer.count
        if buffer.writer.bytes.capacity <= 64 << 10 {
            buffer.writer.bytes.removeAll(keepingCapacity: true)
            swap(&buffer.writer, &reads.scratch)
        } else {
            // A large answer is kept by its stream, not copied: the next one gets memory of its own.
            reads.scratch = ByteWriter(capacity: 4_096)
        }
    }

    private func end(_ read: PendingRead, _ place: Int, with error: ServiceError) {
        failed(read.error(error), place)
    }

    /// Answers with a list that the member has made. Many clients may have asked for the same one.
    func respond(_ place: Int, about bytes: Int, _ write: (inout ByteWriter) -> Void) {
        if bytes > budget.largestAnswerBytes {
            return fail(place, .beyondBudget(bytes, max: budget.largestAnswerBytes))
        }
        if bytes > ClientLoop.smallBytes, budget.isFull(.answers) { return fail(place, .requestTooManyRequests) }
        respond(place, write)
    }

    // MARK: Long answers

    private func queue(_ read: PendingRead, _ place: Int) {
        if !read.isOfWrite {
            guard read.isHash || !budget.isFull(.answers) else { return waitForRoom(read.token, place) }
            guard reads.turns.count < ClientLoop.maxTurns else { return waitForTurn(read.token) }
        }
        let bytes = read.snapshot.pinnedBytes(beyond: reads.turns.last?.read.snapshot)
        guard budget.room(.requests) >= bytes || bytes == 0 else {
            return read.isOfWrite ? end(read, place, with: .requestTooManyRequests) : waitForTurn(read.token)
        }
        let pinned = MemoryBudget.Reservation(bytes, of: .requests, in: budget)
        reads.turns.append(Turn(read: read, pinned: pinned, needsOverdraft: read.isHash))
        startLongAnswer()
    }

    private func startLongAnswer() {
        while reads.long == nil, let turn = reads.turns.first, !life.isPaused {
            guard let place = find(turn.read.token.slot) else {
                reads.turns.removeFirst()
                continue
            }
            let hasRoom = turn.read.isHash || !budget.isFull(.answers)
            if !hasRoom, !turn.read.isOfWrite {
                waitForRoom(reads.turns.removeFirst().read.token, place)
                continue
            }
            guard hasRoom, !turn.needsOverdraft || budget.takeOverdraft() else { return scheduleLookForRoom() }
            let answer = LongAnswer(
                turn.read, budget: budget, maxResponseBytes: bounds.maxResponseBytes, hasOverdraft: turn.needsOverdraft)
            reads.turns.removeFirst()
            reads.long = answer
            LongReads.run { [self] in
                let began = NIODeadline.now()
                let outcome = answer.make()
                if case .hash(let revision) = answer.read.kind {
                    (revision == nil ? port.metrics.hash : port.metrics.hashByRevision).record(
                        nanoseconds: (.now() - began).nanoseconds)
                }
                eventLoop.execute { self.finish(answer, outcome) }
            }
        }
    }

    private func finish(_ answer: LongAnswer, _ outcome: LongAnswer.Outcome) {
        reads.long = nil
        if !life.isClosed, let place = find(answer.read.token.slot) {
            switch outcome {
            case .answered(let parts, let count, let reads):
                counters.read(reads)
                if case .lockElection = calls[place].work {
                    answered(Array(parts.joined()), place)
                } else {
                    respond(place, parts: parts, count: count)
                }
            case .failed(let error): end(answer.read, place, with: error)
            case .noRoom:
                let pinned = MemoryBudget.Reservation(0, of: .requests, in: budget)
                reads.turns.prepend(Turn(read: answer.read, pinned: pinned, needsOverdraft: true))
            }
        }
        answer.release()
        lookForRoom()
        flushTouched()
    }

    // MARK: Waiting for room

    func waitForRoom(_ token: RequestToken, _ place: Int) {
        if calls[place].roomDeadline == .distantFuture { calls[place].roomDeadline = roomDeadline }
        waitForTurn(token)
    }

    private var roomDeadline: NIODeadline { .now() + .nanoseconds(bounds.maxWaitForRoom.nanoseconds) }

    private func waitForTurn(_ token: RequestToken) {
        reads.withoutRoom.append(token)
        scheduleLookForRoom()
    }

    func lookForRoom() {
        guard !life.isClosed else { return }
        startLongAnswer()
        if !budget.isFull(.answers), reads.turns.count < ReadsWithoutRoom.batch {
            askAgain(reads.withoutRoom.next(ReadsWithoutRoom.batch))
        }
    }

    private func scheduleLookForRoom() {
        guard !reads.withoutRoom.isTimed, !reads.withoutRoom.isEmpty || !reads.turns.isEmpty, !life.isClosed else {
            return
        }
        reads.withoutRoom.isTimed = true
        eventLoop.scheduleTask(in: ReadsWithoutRoom.interval) { [self] in
            reads.withoutRoom.isTimed = false
            lookForRoom()
            refuseThoseWaitingTooLong()
            flushTouched()
            scheduleLookForRoom()
        }
    }

    private func refuseThoseWaitingTooLong() {
        let (now, isFull, deadline) = (NIODeadline.now(), budget.isFull(.answers), roomDeadline)
        func isOver(_ token: RequestToken) -> Bool {
            guard let place = find(token.slot) else { return true }
            // It waited for its turn, and by then the room is full of answers that idle clients do not read.
            if isFull, calls[place].roomDeadline == .distantFuture { calls[place].roomDeadline = deadline }
            return calls[place].roomDeadline <= now
        }
        for token in reads.withoutRoom.remove(where: isOver) {
            if let place = find(token.slot) { fail(place, .requestTooManyRequests) }
        }
        for turn in exchange(&reads.turns, with: []) {
            if !isOver(turn.read.token) {
                reads.turns.append(turn)
            } else if let place = find(turn.read.token.slot) {
                end(turn.read, place, with: .requestTooManyRequests)
            }
        }
    }
}
