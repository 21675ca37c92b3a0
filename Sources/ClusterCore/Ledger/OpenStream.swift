import Base
import DequeModule

/// The requests of a Watch or LeaseKeepAlive stream that wait for their answers, and its watches.
final class OpenStream {
    struct Request {
        var at: Int64
        var bytes: Int
        /// nil for a renewal, and for a watch that had no room.
        var watch: OpenWatch?
        var lease = LeaseID.none
    }

    /// Requests beyond this are counted without their keys and times.
    private static let requestLimit = 256

    private var requests = Deque<Request>()
    private var requestsBeyond = 0
    /// By their IDs. nil: the watch is counted and not listed.
    var watches: [Int64: OpenWatch?] = [:]

    var waitingSince: Int64? { requests.first?.at }

    func append(_ request: Request) {
        if requests.count < Self.requestLimit, requestsBeyond == 0 { return requests.append(request) }
        requestsBeyond += 1
    }

    /// Notes that the node has sent all events of a watch up to a revision.
    /// - Parameter heldAt: the present time, if a fault holds them back.
    func count(_ events: Int, of id: Int64, through revision: Revision, heldAt: Int64?) {
        guard case let watch?? = watches[id] else { return }
        guard let heldAt else {
            watch.report.events += events
            return watch.report.revision = max(watch.report.revision, revision)
        }
        guard events > 0 else { return }
        watch.held = (watch.held?.since ?? heldAt, (watch.held?.events ?? 0) + events, revision)
    }

    /// The events that a fault has held back leave now.
    func releaseEvents() {
        for case (let id, let watch?) in watches {
            if let held = watch.held.take() { count(held.events, of: id, through: held.revision, heldAt: nil) }
        }
    }

    /// Answers come in the order of their requests.
    func next(at now: Int64) -> Request? {
        if let request = requests.popFirst() { return request }
        guard requestsBeyond > 0 else { return nil }
        requestsBeyond -= 1
        return Request(at: now, bytes: 0)
    }
}

final class OpenWatch {
    /// An event may be on its way for this long.
    private static let graceMicroseconds: Int64 = 500_000

    var report: WatchReport
    /// The events that the node has sent, and that a fault holds back.
    var held: (since: Int64, events: Int, revision: Revision)?
    /// It asks for an earlier revision.
    let startsInPast: Bool
    /// The ledger knows which writes it must receive: it has no filter, and its keys are not cut.
    private let isPredictable: Bool
    /// A write whose event had not been sent at the last look.
    private var missed: WriteHistory.KeyedWrite?
    private var lookedAt = Revision.zero

    /// Reads a WatchCreateRequest.
    init(_ fields: ProtobufFields, member: MemberID, at now: Int64) {
        let range = KeyOperation(.read, fields, keepsValue: false)
        report = WatchReport(key: Key(range.key), rangeEnd: Key(range.rangeEnd), member: member, openedAt: now)
        startsInPast = fields[3].value > 0
        if startsInPast { report.revision = Revision(form: fields[3].value - 1) }
        isPredictable =
            !fields.contains { $0.number == 5 }
            && max(range.key.count, range.rangeEnd.count) < KeyOperation.keyLimitBytes
    }

    /// Looks for a write in its range that it has not received.
    /// - Parameter steps: the comparisons that are left for this report.
    func measureLag(_ writes: WriteHistory, newest: Revision, steps: inout Int, at now: Int64) {
        if let write = missed, write.revision <= report.revision {
            missed = nil
            lookedAt = .zero
        }
        if missed == nil, isPredictable, newest > max(lookedAt, report.revision), steps > 0 {
            let range = report.range
            missed = writes.keyed.first { $0.revision > report.revision && range.contains($0.key) }
            lookedAt = newest
            steps -= writes.keyed.count
        }
        let first: Int64? = [missed.map { max($0.at, report.openedAt) }, held?.since].compactMap(\.self).min()
        let since = first.flatMap { now - $0 > Self.graceMicroseconds ? $0 : nil }
        report.behindEvents = since.map { _ in
            let (range, last) = (report.range, report.revision)
            let isListed: Bool = missed != nil && steps > 0
            steps -= isListed ? writes.keyed.count : 0
            let listed: Int = isListed ? writes.keyed.count { $0.revision > last && range.contains($0.key) } : 0
            return max(1, listed, held?.events ?? 0, report.behindEvents ?? 0)
        }
        report.behindSince = since ?? 0
        report.behindRevisions = since == nil ? 0 : Int(max(0, newest.rawValue - report.revision.rawValue))
    }
}
