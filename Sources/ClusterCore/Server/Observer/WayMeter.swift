import Base
import NIOCore
import QuarterdeckWire
import Raft
import Replica

/// Follows each batch of a leader's writes from its arrival until it is applied, and offers its way to the sample of
/// the slowest. Like `StageMeter`, it reads only the machine's inputs and outputs, and only while a client observes.
/// Confined to the replica loop.
struct WayMeter {
    private struct Batch {
        var through: LogIndex
        var arrivedAt: Instant
        var proposedAt: Instant
        var ticket: PersistTicket?
        var writtenAt: Instant?
        var answers: [(peer: MemberID, at: Instant)] = []
        var committedAt: Instant?
    }

    /// Each answer visits the open batches. Batches that come while so many are open are not followed.
    private static let limit = 64

    private var open = CircularBuffer<Batch>()
    private var last: (progress: ReplicaProgress, revision: Revision)?

    /// Takes an event before the machine does.
    mutating func take(_ event: ReplicaEvent, at now: Instant) {
        switch event {
        case .persisted(let ticket):
            for index in open.indices where open[index].writtenAt == nil {
                if let own = open[index].ticket, own <= ticket { open[index].writtenAt = now }
            }
        case .peer(let message):
            guard case .raft(let raft) = message.body, case .appendAccepted(let match) = raft.body else { return }
            for index in open.indices where open[index].through <= match {
                let isKnown = open[index].answers.contains { $0.peer == message.from }
                if !isKnown { open[index].answers.append((message.from, now)) }
            }
        default: break
        }
    }

    /// Takes the result of a turn of the machine.
    /// - Parameter arrival: of the turn's oldest request. nil: it had only requests that a follower has forwarded.
    mutating func handled(
        _ progress: ReplicaProgress, revision: Revision, writes: [PersistBatch], arrival: Instant?,
        during turn: ClosedRange<Instant>, into times: StageTimes
    ) {
        guard let before = exchange(&last, with: (progress, revision)), before.progress.isLeader, progress.isLeader
        else { return open.removeAll(keepingCapacity: true) }
        let start = turn.lowerBound
        if progress.last > before.progress.last, open.count < Self.limit {
            open.append(Batch(through: progress.last, arrivedAt: min(start, arrival ?? start), proposedAt: start))
        }
        for index in open.indices {
            let through = open[index].through
            if open[index].ticket == nil {
                open[index].ticket = writes.first { $0.entries.last?.index ?? .zero >= through }?.ticket
            }
            if open[index].committedAt == nil, through <= progress.commit { open[index].committedAt = start }
        }
        while let batch = open.first, batch.through <= progress.applied {
            open.removeFirst()
            times.offerWrite(microseconds: (turn.upperBound - batch.arrivedAt).microseconds) {
                var way = Self.way(of: batch, appliedAt: turn.upperBound)
                guard revision > before.revision else { return way }
                (way.firstRevision, way.lastRevision) = (before.revision.rawValue + 1, revision.rawValue)
                return way
            }
        }
    }

    /// The next observer begins anew.
    mutating func forget() { last = nil }

    private static func way(of batch: Batch, appliedAt: Instant) -> PBObservedWay {
        let committedAt = batch.committedAt ?? appliedAt
        var way = PBObservedWay()
        way.wallMicroseconds = SystemClock().wallMicroseconds() - (appliedAt - batch.arrivedAt).microseconds
        way.queue = (batch.proposedAt - batch.arrivedAt).microseconds
        way.logWrite = batch.writtenAt.map { max(1, ($0 - batch.proposedAt).microseconds) } ?? 0
        way.answers = batch.answers.map { answer in
            .with { ($0.member, $0.after) = (answer.peer.rawValue, (answer.at - batch.proposedAt).microseconds) }
        }
        way.consensus = (committedAt - batch.proposedAt).microseconds
        way.work = (appliedAt - committedAt).microseconds
        return way
    }
}

/// The slowest writes and the slowest reads of one picture.
struct SlowestWays: Hashable, Sendable {
    /// Of each. A busy member sends ten pictures a second.
    static let limit = 3

    private var writes: [PBObservedWay] = []
    private var reads: [PBObservedWay] = []

    var all: [PBObservedWay] { writes + reads }

    /// - Parameter way: called only if it is kept.
    mutating func offer(isRead: Bool, microseconds: Int64, _ way: () -> PBObservedWay) {
        func offer(to list: inout [PBObservedWay]) {
            guard list.count < Self.limit || microseconds > list[Self.limit - 1].microseconds else { return }
            if list.count == Self.limit { list.removeLast() }
            list.insert(way(), at: list.firstIndex { $0.microseconds < microseconds } ?? list.count)
        }
        if isRead { offer(to: &reads) } else { offer(to: &writes) }
    }
}

extension PBObservedWay {
    var microseconds: Int64 { queue + consensus + work }
}
