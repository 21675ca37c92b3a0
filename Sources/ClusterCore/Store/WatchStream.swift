import Base

/// One Watch call.
final class WatchStream {
    enum Slot {
        case watcher(Watcher)
        /// Cancelled by a compaction; the client has not cancelled the id yet.
        case reserved
    }

    let id: WatchStreamID
    let opening: UInt64
    let fragmentBytes: Int
    let tickPeriod: TimeSpan
    var nextTick = Instant.distantFuture
    /// Looked up, never walked.
    var slots: [WatchID: Slot] = [:]
    /// By creation.
    var watchers: [Watcher] = []
    /// The watchers that are owed history, in the order of service.
    var behind: [Watcher] = []
    var notifyingWatchers = 0
    var outstandingResponses = 0
    var outstandingBytes = 0
    /// The backlog was full and has not yet shrunk to half: no events until then. Half, since catching up goes through
    /// history and is cheaper in few large steps.
    var isBlocked = false
    /// Whether the stream is in `WatchHub.readyStreams`.
    var isQueued = false
    /// The connection has given responses back. The stream stays blocked until none is outstanding.
    var isRecalled = false
    /// Counts the recalls that have ended.
    var round: UInt32 = 0
    /// Whether the stream is in `WatchHub.parkedStreams`.
    var isParked = false
    var watcherBytes = 0
    /// Only during `WatchHub.remove`.
    var removedWatchers = 0
    private var nextID: Int64 = 0

    init(id: WatchStreamID, opening: UInt64, fragmentBytes: Int, tickPeriod: TimeSpan) {
        self.id = id
        self.opening = opening
        self.fragmentBytes = fragmentBytes
        self.tickPeriod = tickPeriod
    }

    /// Breaks the cycle between the stream and its watchers.
    func forgetWatchers() {
        watchers = []
        behind = []
        slots = [:]
    }

    /// The next id that is not in use, counting up from 0; freed ids are not used again.
    func drawID() -> WatchID {
        while slots[WatchID(nextID)] != nil { nextID += 1 }
        defer { nextID += 1 }
        return WatchID(nextID)
    }
}

/// One watcher.
final class Watcher {
    /// The order of creation in the hub.
    let sequence: UInt64
    let stream: WatchStream
    let id: WatchID
    let range: KeyRange
    /// As requested; 0 = from now on.
    let startRevision: Revision
    let filters: WatchFilters
    let wantsPrevious: Bool
    let fragments: Bool
    let notifies: Bool
    /// Behind: the first revision that is still owed.
    /// Live: the watcher gets no revision below this one. It starts in the future, or it is up to date.
    var next = Revision.zero
    var isBehind = false
    /// No event since the last periodic notice.
    var quietSinceTick = true

    /// About the memory that it takes, here and in the index.
    let bytes: Int
    /// Marks for the removal of many watchers in one pass: from the index, and from their stream.
    var isLeaving = false
    var isRemoved = false

    // Only during a pass of `catchUp`:
    /// Places of the watcher's events in the slice.
    var passEvents: [Int] = []
    var passRevisions = 0
    var passLast = Revision.zero
    /// Another revision did not fit into the response.
    var passIsFull = false
    /// The watcher's position went forward.
    var passMoved = false

    init(sequence: UInt64, stream: WatchStream, id: WatchID, request: WatchCreateRequest) {
        self.sequence = sequence
        self.stream = stream
        self.id = id
        range = request.range
        startRevision = request.startRevision
        filters = request.filters
        wantsPrevious = request.previousKV
        fragments = request.fragment
        notifies = request.progressNotify
        bytes = Watcher.bytes(of: request)
    }

    static func bytes(of request: WatchCreateRequest) -> Int { 512 + request.key.count + request.rangeEnd.count }
    /// The memory of an id that stays reserved.
    static let reservedBytes = 48

    func wants(_ kind: StoreEvent.Kind) -> Bool {
        filters.isEmpty || !filters.contains(kind == .put ? .noPut : .noDelete)
    }
}
