import Base
import DequeModule
import NIOCore
import Replica
import Store

// Long answers read from a snapshot of the store. This limits the old state that slow readers keep alive.
extension ClientLoop {
    struct Flow {
        struct Lane {
            var waiting = Deque<LongAnswer>()
            var isRunning = false
        }

        var lanes = LongAnswer.Lane.allCases.map { _ in Lane() }
        /// The connections with long answers. Each knows its place.
        var answering: [GRPCConnection] = []
        /// The member has been asked for its newest snapshot.
        var isAsking = false
        /// `SnapshotAge.writtenBytes` at the last `releaseOverlays`.
        var releasedAtBytes = 0
        /// The old snapshots and sorted lists of this loop's answers.
        var pinned: MemoryBudget.Reservation?

        /// The last list of the member that an answer holds.
        var listAddress = 0
        weak var list: MemoryBudget.Reservation?
    }

    /// An answer without progress for this many looks is unread.
    private static let unreadLooks = 2
    /// An answer that holds back a compaction is given up after this many looks without progress: 30 s. A slow socket
    /// takes bytes in bursts that are seconds apart.
    private static let patientLooks = 6 * stalledLooks

    func addAnswering(_ connection: GRPCConnection) {
        guard connection.answers.placeInLoop == nil else { return }
        connection.answers.placeInLoop = flow.answering.count
        flow.answering.append(connection)
    }

    func removeAnswering(_ connection: GRPCConnection) {
        guard let place = connection.answers.placeInLoop.take(), let last = flow.answering.popLast() else { return }
        if last !== connection { (flow.answering[place], last.answers.placeInLoop) = (last, place) }
        if flow.answering.isEmpty { flow.pinned = nil }
    }

    /// Call it at each look.
    func askForSnapshot() {
        guard !flow.isAsking, !flow.answering.isEmpty else { return }
        let probe = ReadProbe { [self] _ in flow.isAsking = false }
        probe.granted = { [self] in reviewAnswers(newest: $0.snapshot, of: $0.backend) }
        flow.isAsking = true
        ask(open(nil, 0, .range, .probe(probe)), .localRead)
    }

    /// Each answer to a write holds the unwritten changes of its moment. Large writes make those faster than the looks
    /// would free them, so the earlier answers follow the snapshot of a new one.
    func releaseOverlays(before read: PendingRead) {
        let written = read.snapshot.age.writtenBytes
        guard (written - flow.releasedAtBytes).magnitude > budget.totalBytes / 32 else { return }
        flow.releasedAtBytes = written
        for connection in flow.answering {
            for answer in connection.answers.active + connection.answers.pending where answer.backend === read.backend {
                answer.follow(read.snapshot)
            }
        }
    }

    /// Moves the long answers to the newest snapshot. One that cannot move is made ahead of its client if that has
    /// room. The others are counted, and the oldest are given up when slow clients hold too much.
    private func reviewAnswers(newest: StoreSnapshot, of backend: any Backend) {
        var holders: [(answer: LongAnswer, age: SnapshotAge)] = []
        for connection in flow.answering {
            // Calls may end while they wait behind answers that are not read.
            connection.answers.pending.removeAll { find($0.token.slot) == nil }
            for answer in connection.answers.active { notePace(of: answer, connection) }
            countUnread(on: connection)
            // Those that wait for a place are as idle as those that have one.
            let idleLooks = connection.answers.active.map(\.idleLooks).min() ?? 0
            for answer in connection.answers.pending { answer.idleLooks = idleLooks }
            for answer in connection.answers.active + connection.answers.pending where find(answer.token.slot) != nil {
                if let age = review(answer, connection, newest, backend) { holders.append((answer, age)) }
            }
        }
        holders.sort { $0.age.changes < $1.age.changes }
        let ages = holders.map(\.age) + [newest.age]
        let costs = holders.indices.map {
            ages[$0].indexBytes(before: ages[$0 + 1]) + (holders[$0].answer.stream?.listedBytes ?? 0)
        }
        var bytes = costs.reduce(0, +)
        let pinned = MemoryBudget.Reservation(bytes, of: .slowClients, in: budget)
        flow.pinned = pinned
        for (holder, cost) in zip(holders, costs) {
            guard budget.isFull(.slowClients), bytes > budget.limit(.slowClients) / 8 else { break }
            giveUp(holder.answer)
            bytes -= cost
            pinned.resize(to: bytes)
        }
    }

    /// A client that reads its connection may leave some responses unread. Its other calls must not wait for those.
    private func countUnread(on connection: GRPCConnection) {
        let unread = connection.answers.active.count { $0.idleLooks >= ClientLoop.unreadLooks }
        let mayGrow = connection.isWritable && !budget.isHalfFull(.answers) && !budget.isHalfFull(.slowClients)
        connection.answers.unread = min(unread, mayGrow ? AnswerQueue.maxUnread : connection.answers.unread)
        guard unread > 0 else { return }
        touch(connection)
        guard unread == connection.answers.active.count, connection.answers.freePlaces <= 0 else { return }
        logLimit("large responses wait", remote: connection.remoteAddress, "the client leaves \(unread) of them unread")
    }

    private func notePace(of answer: LongAnswer, _ connection: GRPCConnection) {
        guard let place = find(answer.token.slot) else { return }
        let buffered = connection.session.bufferedBytes(stream(place))
        let isIdle = exchange(&answer.bufferedAtLook, with: buffered) == buffered && answer.lane == nil
        answer.idleLooks = isIdle ? answer.idleLooks + 1 : 0
    }

    /// - Returns: the age of its snapshot, if it holds memory that has to be counted.
    private func review(
        _ answer: LongAnswer, _ connection: GRPCConnection, _ newest: StoreSnapshot, _ backend: any Backend
    ) -> SnapshotAge? {
        // The member has a new backend after it installed a snapshot.
        let isOfSameStore = answer.backend === backend
        if isOfSameStore { answer.follow(newest) } else if let stream = answer.stream { answer.pinned = stream.age }
        let holdsDisk = answer.pinned.map { !isOfSameStore || $0.compactRevision != newest.compactRevision } ?? false
        let holdsRoom = answer.ahead != nil || answer.list != nil
        if answer.idleLooks >= ClientLoop.patientLooks, holdsDisk || holdsRoom && budget.isHalfFull(.slowClients) {
            giveUp(answer)
            return nil
        }
        guard answer.ahead == nil else { return nil }
        guard let age = answer.pinned else { return answer.stream?.listedBytes ?? 0 > 0 ? newest.age : nil }
        guard let stream = answer.stream, stream.isMeasured else { return age }
        let bytes = stream.keptBytes + stream.deferredBytes
        // One large entry may have taken more than the budget has for it.
        let room = budget.room(.slowClients) + min(0, budget.room(.unwritten))
        guard holdsDisk || age.indexBytes(before: newest.age) > bytes, bytes <= room else { return age }
        answer.ahead = MemoryBudget.Reservation(bytes, of: .slowClients, in: budget)
        connection.recount(answer)
        touch(connection)
        return nil
    }

    private func giveUp(_ answer: LongAnswer) {
        let reason = "the client reads too slowly, and this member cannot keep the old state for it any longer"
        logger.warning("answer given up", metadata: ["reason": "\(reason)"])
        end(answer, with: ServiceError(.unavailable, "etcdserver: \(reason); ask for fewer keys at a time"))
    }
}
