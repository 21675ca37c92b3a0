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
    private static let markLimit = 8

    private var marks: [Mark] = []
    private var bytes = 0
    private var bytesAtTick = 0
    /// The quickest read. The first one is sent at once, before there is a queue.
    private var roundTrip = Duration.seconds(2)
    private var hasRead = false

    /// Called once an interval. Returns true if the caller must read the revision.
    mutating func tick(at now: Duration) -> Bool {
        let isBusy = bytes - exchange(&bytesAtTick, with: bytes) >= Self.busyBytes
        guard !exchange(&hasRead, with: true) || isBusy, marks.count < Self.markLimit else { return false }
        marks.append(Mark(sentAt: now, bytesBefore: bytes))
        return true
    }

    /// - Parameter revision: 0 if the read has failed.
    mutating func read(_ revision: Revision, sentAt: Duration, at now: Duration) {
        if revision > 0 { roundTrip = min(roundTrip, now - sentAt) }
        for place in marks.indices where marks[place].sentAt == sentAt { marks[place].revision = revision }
    }

    /// Takes a batch of events. Returns true once for each time that the watch is found behind.
    mutating func received(from revision: Revision, bytes count: Int, at now: Duration) -> Bool {
        bytes += count
        marks.removeAll { $0.revision.map { $0 < revision } ?? false }
        guard let oldest = marks.first, now - oldest.sentAt > Self.limit + roundTrip,
            bytes - oldest.bytesBefore >= Self.queueBytes
        else { return false }
        marks = []
        return true
    }
}
