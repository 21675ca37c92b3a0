import Base

/// Decides that a watch is behind. It has no clock or I/O.
///
/// A read at some time shows the cluster's revision. An event up to that revision had happened by then. If such an
/// event arrives much later, it has waited in a queue. The same holds while the read itself waits behind events.
struct WatchLag {
    private struct Mark {
        var sentAt: Duration
        var bytesBefore: Int
        /// nil: the read is still open.
        var revision: Revision?
    }

    static let interval = Duration.milliseconds(400)
    private static let limit = Duration.milliseconds(800)
    /// Fewer bytes in an interval cannot be the cause of a queue, and are not measured.
    private static let busyBytes = 8 << 10
    /// A pause of the link or the console also makes events late. The queue must be of the watch's own making.
    private static let queueBytes = 96 << 10
    private static let markLimit = 24
    /// A watch requests its progress every 2 s.
    private static let silenceLimit = Duration.seconds(3)

    private var marks: [Mark] = []
    private var bytes = 0
    private var bytesAtTick = 0
    /// The quickest read. The first one is sent at once, before there is a queue.
    private var roundTrip = Duration.seconds(2)
    private var hasRead = false
    /// The least time that the latest events have waited. nil: the watch keeps up.
    private(set) var delay: Duration?
    /// The end of an interruption, until a later read has answered.
    private var resumedAt: Duration?
    /// Events up to this revision may have been written while the watch was not connected.
    private var replayed: Revision = 0
    /// nil: the server has not answered a progress request, so its silence means nothing.
    private var lastMessageAt: Duration?

    /// Called once an interval. Returns true if the caller must read the revision.
    mutating func tick(at now: Duration) -> Bool {
        let isBusy = bytes - exchange(&bytesAtTick, with: bytes) >= Self.busyBytes
        let isNeeded = !exchange(&hasRead, with: true) || isBusy || delay != nil || resumedAt != nil
        guard isNeeded, marks.count < Self.markLimit else { return false }
        // The marks spread over a long queue, so that its length is known to an eighth.
        if let first = marks.first, let last = marks.last, delay != nil || last.revision == nil,
            now - last.sentAt < (now - first.sentAt) / 8
        {
            return false
        }
        marks.append(Mark(sentAt: now, bytesBefore: bytes))
        return true
    }

    /// - Parameter revision: 0 if the read has failed.
    mutating func read(_ revision: Revision, sentAt: Duration, at now: Duration) {
        if revision > 0 { roundTrip = min(roundTrip, now - sentAt) }
        if revision > 0, let resumedAt, sentAt >= resumedAt { opened(at: revision) }
        for place in marks.indices where marks[place].sentAt == sentAt { marks[place].revision = revision }
        marks.removeAll { $0.revision == 0 }
    }

    mutating func opened(at revision: Revision) { (replayed, resumedAt) = (revision, nil) }
    mutating func resumed(at now: Duration) { resumedAt = now }

    /// The client reconnects to the same member without a report. Only the silence shows such an outage.
    mutating func noteMessage(isProgress: Bool, at now: Duration) {
        if let lastMessageAt, now - lastMessageAt > Self.silenceLimit { resumed(at: now) }
        if isProgress || lastMessageAt != nil { lastMessageAt = now }
    }

    /// The least time that an event of the latest batch has waited. nil: it has arrived in time.
    func wait(of revision: Revision) -> Duration? { delay ?? (resumedAt != nil || revision <= replayed ? .zero : nil) }

    /// Takes a batch of events, and updates `delay`.
    mutating func measure(from revision: Revision, bytes count: Int, at now: Duration) {
        bytes += count
        // An earlier read that is still open was lost with its member.
        if let passed = marks.lastIndex(where: { $0.revision.map { $0 < revision } ?? false }) {
            marks.removeSubrange(...passed)
        }
        guard let oldest = marks.first else { return delay = nil }
        let wait = now - oldest.sentAt - roundTrip
        let isQueue = wait > Self.limit && bytes - oldest.bytesBefore >= Self.queueBytes
        delay = isQueue || delay != nil && wait > Self.limit / 2 ? wait : nil
    }

    /// Takes a batch of events. Returns true once for each time that the watch is found behind.
    mutating func received(from revision: Revision, bytes count: Int, at now: Duration) -> Bool {
        measure(from: revision, bytes: count, at: now)
        guard delay.take() != nil else { return false }
        marks = []
        return true
    }
}
