import Base
import DequeModule
import NIOCore
import Replica
import Store

// The shares of connections in the memory for answers and requests, and the limit on what slow clients hold.
extension ClientLoop {
    struct Flow {
        struct Lane {
            var waiting = Deque<LongAnswer>()
            var isRunning = false
        }

        var lanes = LongAnswer.Lane.allCases.map { _ in Lane() }
        /// The connections with long answers, or with requests that wait for a window.
        var watched: [ObjectIdentifier: GRPCConnection] = [:]
        /// Set while connections are watched.
        var timer: Scheduled<Void>?
        /// The member has been asked for its newest snapshot.
        var isAsking = false
        /// `SnapshotAge.writtenBytes` at the last `releaseOverlays`.
        var releasedAtBytes = 0
        /// The old snapshots and sorted lists of this loop's answers.
        var pinned: MemoryBudget.Reservation?

        /// The connections that wait for the window of their first large request, in their order.
        var queued = Deque<GRPCConnection>()
        var isAwaitingRoom = false

        /// The last list of the member that an answer holds.
        var listAddress = 0
        weak var list: MemoryBudget.Reservation?
    }

    /// Every connection may hold this much, as its socket does.
    private static let leastShareBytes = 32 << 10
    /// An answer that holds back a compaction is given up after this many looks without progress: 30 s. A slow socket
    /// takes bytes in bursts that are seconds apart.
    private static let patientLooks = 6 * stalledLooks

    /// The unsent bytes that one connection may have. It shrinks with the free room, so some is always left.
    @inline(__always)
    var answerShare: Int {
        min(max(budget.room(.answers) / 4, ClientLoop.leastShareBytes), bounds.maxBufferedResponseBytes)
    }

    @inline(__always)
    var hasManyRequests: Bool { budget.used(.requests) > budget.limit(.requests) / 4 }

    // MARK: The first large request of a connection

    func queueForWindow(_ connection: GRPCConnection) {
        guard !exchange(&connection.windows.isQueued, with: true) else { return }
        flow.queued.append(connection)
        awaitRoom()
    }

    private func awaitRoom() {
        guard !flow.isAwaitingRoom, !flow.queued.isEmpty else { return }
        flow.isAwaitingRoom = true
        budget.awaitRoomForLargeRequests { [weak self] in self?.wake() }
    }

    /// Thread-safe.
    private func wake() {
        eventLoop.execute { [self] in
            flow.isAwaitingRoom = false
            guard !life.isClosed else { return }
            while budget.roomForLargeRequests > 0, let connection = flow.queued.popFirst() {
                connection.windows.isQueued = false
                connection.grantLarge()
                touch(connection)
            }
            flushTouched()
            awaitRoom()
        }
    }

    // MARK: Looks

    func watchFlow(of connection: GRPCConnection) {
        guard !connection.isWatched, connection.isOpen else { return }
        connection.isWatched = true
        flow.watched[ObjectIdentifier(connection)] = connection
        timeLook()
    }

    func stopWatchingFlow(of connection: GRPCConnection) {
        connection.isWatched = false
        flow.watched[ObjectIdentifier(connection)] = nil
    }

    private func timeLook() {
        guard flow.timer == nil, !life.isClosed else { return }
        flow.timer = eventLoop.scheduleTask(in: lookInterval) { self.lookAtFlow() }
    }

    private func lookAtFlow() {
        flow.timer = nil
        guard !life.isClosed else { return }
        var needsSnapshot = false
        for connection in Array(flow.watched.values) where !life.isPaused {
            connection.reviewWindows()
            // Calls may end while they wait behind answers that are not read.
            connection.answers.pending.removeAll { find($0.token.slot) == nil }
            connection.answers.putOff.removeAll { find($0.slot) == nil }
            connection.answers.putOffLists.removeAll { find($0.token.slot) == nil }
            touch(connection)
            if !connection.answers.active.isEmpty { needsSnapshot = true }
            if connection.answers.isEmpty, connection.windows.isEmpty, !connection.session.isNarrow {
                stopWatchingFlow(of: connection)
            }
        }
        if needsSnapshot { askForSnapshot() } else if !life.isPaused { flow.pinned = nil }
        flushTouched()
        if !flow.watched.isEmpty { timeLook() }
    }

    private func askForSnapshot() {
        guard !flow.isAsking else { return }
        let probe = ReadProbe { [self] _ in flow.isAsking = false }
        probe.granted = { [self] in reviewAnswers(newest: $0.snapshot, of: $0.backend) }
        guard let place = open(nil, 0, .range, .probe(probe)) else { return }
        flow.isAsking = true
        ask(place, .localRead)
    }

    // MARK: Old snapshots

    /// Each answer to a write holds the unwritten changes of its moment. Large writes make those faster than the looks
    /// would free them, so the earlier answers follow the snapshot of a new one.
    func releaseOverlays(before read: PendingRead) {
        let written = read.snapshot.age.writtenBytes
        guard (written - flow.releasedAtBytes).magnitude > budget.limit(.slowClients) / 8 else { return }
        flow.releasedAtBytes = written
        for connection in flow.watched.values {
            for answer in connection.answers.active + connection.answers.pending where answer.backend === read.backend {
                answer.follow(read.snapshot)
            }
        }
    }

    /// Moves the long answers to the newest snapshot. One that cannot move is made ahead of its client if that has
    /// room. The others are counted, and the oldest are given up when slow clients hold too much.
    private func reviewAnswers(newest: StoreSnapshot, of backend: any Backend) {
        var holders: [(answer: LongAnswer, age: SnapshotAge)] = []
        for connection in Array(flow.watched.values) {
            for answer in connection.answers.active { notePace(of: answer, connection) }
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
        let isShort = budget.room(.slowClients) < budget.limit(.slowClients) / 2
        if answer.idleLooks >= ClientLoop.patientLooks, holdsDisk || holdsRoom && isShort {
            giveUp(answer)
            return nil
        }
        guard answer.ahead == nil else { return nil }
        guard let age = answer.pinned else { return answer.stream?.listedBytes ?? 0 > 0 ? newest.age : nil }
        guard let stream = answer.stream, stream.isMeasured else { return age }
        let bytes = stream.keptBytes + stream.deferredBytes
        guard holdsDisk || age.indexBytes(before: newest.age) > bytes, bytes <= budget.spareBytes else { return age }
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
