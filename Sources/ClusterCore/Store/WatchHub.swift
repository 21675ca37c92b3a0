import Algorithms
import Base

/// All watchers of a member: takes what is applied, gives out the responses that the clients get.
///
/// One thread at a time uses it. Every call appends its responses to `outputs`; the outputs of one stream must leave in
/// the order in which they were appended. A watcher is either *live* (in the index; gets events as they are published) or
/// *behind* (owed history from `next` on; served by `catchUp`). It never gets an event twice, never misses one, and gets
/// all its events of one revision in one response. (etcd-api.md §5; DESIGN.md)
public final class WatchHub {
    /// The last revision published.
    public private(set) var currentRevision: Revision
    /// History below this is gone; -1 when nothing was ever compacted.
    public internal(set) var compactRevision: Revision
    let limits: WatchLimits
    let progressInterval: TimeSpan
    private var generator: SeededGenerator

    /// Looked up, never walked; `streamsInOrder` has the same streams by opening.
    private(set) var streams: [WatchStreamID: WatchStream] = [:]
    private(set) var streamsInOrder: [WatchStream] = []
    var live = WatchIndex()
    /// Streams with room and with watchers that are behind, in the order of service.
    var readyStreams: [WatchStream] = []
    var behindCount = 0
    /// The response to a large revision that is being made, and the streams that wait for one.
    var large: LargeResponse?
    var parkedStreams: [WatchStream] = []
    var grace: CompactionGrace?
    /// The memory that further responses may take. Each takes its part, and the owner sets it anew as they leave.
    /// Without room, watchers fall behind.
    package var roomBytes = Int.max
    /// Whether the response to a large revision may be started. It does not count against `roomBytes`.
    package var hasRoomForLargeResponse = true {
        didSet { if hasRoomForLargeResponse, large == nil { unparkStreams() } }
    }
    /// The memory of all watchers and reserved ids.
    package private(set) var watcherBytes = 0
    private var watchersOfPrevious = 0
    private var openings: UInt64 = 0
    private var creations: UInt64 = 0
    private var nextTick = Instant.distantFuture
    // Scratch space of `publish`, kept for its capacity.
    private var found: [Watcher] = []
    private var hits: [Hit] = []

    /// - Parameters:
    ///   - progressInterval: between two progress notices of a quiet watcher; each stream adds up to 10 % of its own.
    ///   - generator: draws those additions.
    public init(
        currentRevision: Revision = Revision(1), compactRevision: Revision = Revision(-1), limits: WatchLimits = WatchLimits(),
        progressInterval: TimeSpan = .seconds(600), generator: SeededGenerator
    ) {
        self.currentRevision = currentRevision
        self.compactRevision = compactRevision
        self.limits = limits
        self.progressInterval = progressInterval
        self.generator = generator
    }

    deinit {
        for stream in streamsInOrder { stream.forgetWatchers() }
    }

    // MARK: streams

    /// - Parameter fragmentBytes: responses of watchers that asked for fragments are split to stay below this;
    ///   etcd's is the greatest request plus 512 KiB.
    public func openStream(_ id: WatchStreamID, fragmentBytes: Int = 1_572_864 + 524_288, at now: Instant) {
        precondition(streams[id] == nil, "watch stream \(id.rawValue) opened twice")
        openings += 1
        let jitter = Int64.random(in: 0...max(progressInterval.nanoseconds / 10, 0), using: &generator)
        let stream = WatchStream(
            id: id, opening: openings, fragmentBytes: fragmentBytes,
            tickPeriod: TimeSpan(nanoseconds: progressInterval.nanoseconds + jitter))
        stream.nextTick = now + stream.tickPeriod
        nextTick = min(nextTick, stream.nextTick)
        streams[id] = stream
        streamsInOrder.append(stream)
    }

    /// Forgets the stream and its watchers without a response. A stream that is already gone is ignored: the client's
    /// cancellation and the end of its connection may both report it.
    public func closeStream(_ id: WatchStreamID) {
        guard let stream = streams.removeValue(forKey: id) else { return }
        live.remove(all: stream.watchers.filter { !$0.isBehind })
        behindCount -= stream.behind.count
        watcherBytes -= stream.watcherBytes
        watchersOfPrevious -= stream.watchers.count(where: \.wantsPrevious)
        dequeue(stream)
        if stream.isParked { parkedStreams.removeAll { $0 === stream } }
        stream.forgetWatchers()
        let low = streamsInOrder.partitioningIndex { $0.opening >= stream.opening }
        streamsInOrder.remove(at: low)
    }

    /// The connection got rid of `responses` outputs that counted `bytes` (`WatchResponse.backlogBytes`) together.
    public func delivered(_ id: WatchStreamID, responses: Int, bytes: Int) {
        // Credit for a stream that was closed meanwhile is legal: it crossed the closing.
        guard let stream = streams[id] else { return }
        stream.outstandingResponses -= responses
        stream.outstandingBytes -= bytes
        precondition(
            stream.outstandingResponses >= 0 && stream.outstandingBytes >= 0,
            "stream \(id.rawValue) was credited \(responses) responses, \(bytes) bytes too much")
        if stream.isRecalled {
            guard stream.outstandingResponses == 0, stream.outstandingBytes == 0 else { return }
            stream.isRecalled = false
            stream.round &+= 1
        }
        if stream.isBlocked && stream.outstandingResponses <= limits.outstandingResponses / 2
            && stream.outstandingBytes <= limits.outstandingBytes / 2
        {
            stream.isBlocked = false
            enqueueIfReady(stream)
        }
    }

    /// The connection gives responses back unsent (`WatchOutbox`). Their watchers are owed those events again. The
    /// stream gets no events until each of its responses was delivered or has come back.
    package func takeBack(_ returned: ReturnedResponses, on id: WatchStreamID, into outputs: inout [WatchOutput]) {
        guard let stream = streams[id], !returned.isEmpty else { return }
        block(stream)
        stream.isRecalled = true
        var wereLive: [Watcher] = []
        for position in returned.positions {
            // The watcher may have been cancelled meanwhile, and its id given to another.
            guard case .watcher(let watcher)? = stream.slots[position.id], watcher.sequence == position.watcher else {
                continue
            }
            if watcher.isBehind {
                watcher.next = min(watcher.next, position.revision)
            } else {
                watcher.next = position.revision
                if planted(.returnedEventsAreLost) { watcher.next = currentRevision }
                addBehind(watcher)
                wereLive.append(watcher)
            }
        }
        live.remove(all: wereLive)
        if returned.positions.contains(where: { $0.revision < compactRevision }) {
            cancelCompacted(stream.behind.filter { $0.next < compactRevision }, into: &outputs)
        }
        delivered(id, responses: returned.responses, bytes: returned.bytes)
    }

    // MARK: requests

    /// One request of a client, in the stream's order. `refusal` is the verdict of the permission check for a create
    /// request, nil when there is nothing against it. A stream that is closed meanwhile is ignored.
    public func handle(
        _ request: WatchRequest, on stream: WatchStreamID, refusal: WatchRefusal? = nil, into outputs: inout [WatchOutput]
    ) {
        switch request {
        case .create(let create): self.create(stream, create, refusal: refusal, into: &outputs)
        case .cancel(let id): cancel(stream, id, into: &outputs)
        case .progress: progress(stream, into: &outputs)
        case .unknown: break
        }
    }

    private static let tooManyWatchers =
        "etcdserver: too many requests: the watchers of this member have used up their part of its memory budget"

    /// Answers at once: created; or created and cancelled with id -1 (refused); or created, then cancelled with the compact
    /// revision when history from the start revision on is gone. The order of the checks is etcd's.
    public func create(
        _ streamID: WatchStreamID, _ request: WatchCreateRequest, refusal: WatchRefusal? = nil, into outputs: inout [WatchOutput]
    ) {
        guard let stream = streams[streamID] else { return }
        let reason: WatchRefusal? =
            request.startRevision < .zero ? .negativeStartRevision
            : refusal ?? (request.isEmptyRange ? .emptyRange
            : request.watchID != .automatic && stream.slots[request.watchID] != nil ? .duplicateID : nil)
        let bytes = Watcher.bytes(of: request)
        // A stream with few watchers may use a reserve, so that one client cannot take the room of all.
        let isSmall = stream.watcherBytes + bytes <= 16 << 10
        let isWithinLimit = (watcherBytes + bytes) / (isSmall ? 2 : 1) <= limits.watcherBytes
        if let reason = reason?.rawValue ?? (isWithinLimit ? nil : WatchHub.tooManyWatchers) {
            var response = WatchResponse(headerRevision: currentRevision, watchID: .none)
            response.created = true
            response.canceled = true
            response.cancelReason = reason
            emit(response, on: stream, into: &outputs)
            return
        }

        let id = request.watchID == .automatic ? stream.drawID() : request.watchID
        creations += 1
        let watcher = Watcher(sequence: creations, stream: stream, id: id, request: request)
        stream.slots[id] = .watcher(watcher)
        stream.watchers.append(watcher)
        if watcher.notifies { stream.notifyingWatchers += 1 }
        if watcher.wantsPrevious { watchersOfPrevious += 1 }
        count(bytes, on: stream)
        var response = WatchResponse(headerRevision: currentRevision, watchID: id)
        response.created = true
        emit(response, on: stream, into: &outputs)

        watcher.next = request.startRevision == .zero ? currentRevision.next : request.startRevision
        if watcher.next > currentRevision {
            live.insert(watcher)
        } else {
            addBehind(watcher)
            if watcher.next < compactRevision { cancelCompacted([watcher], into: &outputs) }
        }
    }

    /// An id that the stream does not know gets no answer, as in etcd. Also frees the id of a watcher that a compaction
    /// had cancelled.
    public func cancel(_ streamID: WatchStreamID, _ id: WatchID, into outputs: inout [WatchOutput]) {
        guard let stream = streams[streamID], let slot = stream.slots.removeValue(forKey: id) else { return }
        if case .watcher(let watcher) = slot { remove([watcher]) } else { count(-Watcher.reservedBytes, on: stream) }
        var response = WatchResponse(headerRevision: currentRevision, watchID: id)
        response.canceled = true
        emit(response, on: stream, into: &outputs)
    }

    /// A manual progress request: one notice for the whole stream if every event up to the current revision has been
    /// emitted for every one of its watchers, else nothing (etcd queues no retry). A stream whose backlog is full gets
    /// nothing either, so that requests cannot grow it.
    public func progress(_ streamID: WatchStreamID, into outputs: inout [WatchOutput]) {
        guard let stream = streams[streamID], !stream.isBlocked || planted(.progressOvertakesEvents), !stream.watchers.isEmpty, stream.behind.isEmpty || planted(.progressOvertakesEvents),
            stream.watchers.allSatisfy({ $0.startRevision <= currentRevision })
        else { return }
        emit(WatchResponse(headerRevision: currentRevision, watchID: .none), on: stream, into: &outputs)
    }

    // MARK: events

    /// The store went to `revision` by these events, in their order. Called for every revision, in order.
    public func publish(
        _ revision: Revision, _ events: [StoreEvent], history: some WatchHistorySource, into outputs: inout [WatchOutput]
    ) throws(ServiceError) {
        precondition(
            revision == currentRevision.next, "revision \(revision.rawValue) published after \(currentRevision.rawValue)")
        currentRevision = revision
        guard !live.isEmpty else { return }
        if events.count == 1 {
            try publishSingle(events[0], history, &outputs)
        } else {
            try publishMany(events, history, &outputs)
        }
    }

    /// Takes the next revision without its events, if no watcher is waiting for them.
    /// - Returns: false if `publish` must take it.
    package func skip(_ revision: Revision) -> Bool {
        guard live.isEmpty, revision == currentRevision.next else { return false }
        currentRevision = revision
        return true
    }

    private func publishSingle(
        _ event: StoreEvent, _ history: some WatchHistorySource, _ outputs: inout [WatchOutput]
    ) throws(ServiceError) {
        live.collect(event.key, into: &found)
        defer { found.removeAll(keepingCapacity: true) }
        // Nearly all watchers of a key want the same list: made once, shared.
        var plain = SingleEvent()
        var withPrevious = SingleEvent()
        var late: [Watcher] = []
        defer { fallBehind(late, at: currentRevision) }
        for watcher in found where watcher.next <= currentRevision && watcher.wants(event.kind) {
            guard !watcher.stream.isBlocked, roomBytes > 0 else {
                late.append(watcher)
                continue
            }
            if watcher.wantsPrevious, withPrevious.events.isEmpty {
                withPrevious = SingleEvent(WatchEvent(event, previousKV: try previousKV(of: event, history)))
                roomBytes -= withPrevious.bytes
            } else if !watcher.wantsPrevious, plain.events.isEmpty {
                plain = SingleEvent(WatchEvent(event))
                roomBytes -= plain.bytes
            }
            let shared = watcher.wantsPrevious ? withPrevious : plain
            let response = WatchResponse(
                headerRevision: currentRevision, watchID: watcher.id, events: shared.events, eventBytes: shared.bytes)
            emitEvents(response, to: watcher, into: &outputs)
        }
    }

    /// A list of one event, which many responses share.
    private struct SingleEvent {
        var events: [WatchEvent] = []
        var bytes = 0

        init() {}

        init(_ event: WatchEvent) {
            events = [event]
            bytes = event.encodedFieldSize
        }
    }

    private struct Hit {
        var watcher: Watcher
        var event: Int
    }

    private func publishMany(
        _ events: [StoreEvent], _ history: some WatchHistorySource, _ outputs: inout [WatchOutput]
    ) throws(ServiceError) {
        defer { hits.removeAll(keepingCapacity: true) }
        var bytes = 0
        for (at, event) in events.enumerated() {
            live.collect(event.key, into: &found)
            if !found.isEmpty { bytes += event.kv.count }
            for watcher in found where watcher.next <= currentRevision && watcher.wants(event.kind) {
                hits.append(Hit(watcher: watcher, event: at))
            }
            found.removeAll(keepingCapacity: true)
            if hits.count > limits.deliveriesPerPass || bytes > limits.largeRevisionBytes { return withhold(events) }
        }
        hits.sort { ($0.watcher.sequence, $0.event) < ($1.watcher.sequence, $1.event) }
        var lists = WatchEventLists(events: events)
        var wanted: [Int] = []
        var late: [Watcher] = []
        defer { fallBehind(late, at: currentRevision) }
        let withPrevious = hits.lazy.filter(\.watcher.wantsPrevious).map(\.event)
        let hasLargePrevious = try lists.firstBeyondLimit(of: withPrevious, hub: self, history) != nil
        var first = 0
        while first < hits.count {
            let watcher = hits[first].watcher
            wanted.removeAll(keepingCapacity: true)
            while first < hits.count, hits[first].watcher === watcher {
                wanted.append(hits[first].event)
                first += 1
            }
            guard !watcher.stream.isBlocked, roomBytes > 0, !(hasLargePrevious && watcher.wantsPrevious) else {
                late.append(watcher)
                continue
            }
            let list = try lists.list(of: wanted, withPrevious: watcher.wantsPrevious, hub: self, history)
            emitEvents(
                WatchResponse(headerRevision: currentRevision, watchID: watcher.id, events: list.events, eventBytes: list.bytes),
                to: watcher, into: &outputs)
        }
    }

    /// These events of one revision are too many to publish. Their watchers fall behind, and get the whole revision
    /// from history. Call it before that revision's `publish`, which must follow.
    package func withhold(_ events: [StoreEvent]) {
        for event in events where !live.isEmpty {
            live.collect(event.key, into: &found)
            guard !found.isEmpty else { continue }
            // A watcher that filters these events out falls behind, too: it must not be found again for each key.
            fallBehind(found.filter { $0.next <= event.change.main }, at: event.change.main)
            found.removeAll(keepingCapacity: true)
        }
    }

    package var hasWatchersOfPrevious: Bool { watchersOfPrevious > 0 }

    /// Whether publishing a change of this key reads the value before it.
    func wantsPrevious(of key: Key) -> Bool {
        live.collect(key, into: &found)
        defer { found.removeAll(keepingCapacity: true) }
        return found.contains(where: \.wantsPrevious)
    }

    /// The store now refuses reads below `revision`: watchers that are owed older events are cancelled.
    public func compacted(_ revision: Revision, into outputs: inout [WatchOutput]) {
        precondition(
            revision >= compactRevision, "compaction went back from \(compactRevision.rawValue) to \(revision.rawValue)")
        (compactRevision, grace) = (revision, nil)
        if let large, large.next.main <= revision { dropLargeResponse() }
        guard behindCount > 0 else { return }
        var lost: [Watcher] = []
        for stream in streamsInOrder {
            for watcher in stream.behind where watcher.next < revision && !planted(.keepsWatchersBelowCompaction) { lost.append(watcher) }
        }
        lost.sort { $0.sequence < $1.sequence }
        cancelCompacted(lost, into: &outputs)
    }

    /// The store was replaced by a leader's snapshot: the watchers keep their position and catch up from the new history,
    /// or are cancelled where it no longer reaches back.
    public func storeReplaced(revision: Revision, compactRevision: Revision, into outputs: inout [WatchOutput]) {
        precondition(revision >= currentRevision, "store replaced by an older one: \(revision.rawValue) < \(currentRevision.rawValue)")
        let owed = currentRevision.next
        currentRevision = revision
        let late = streamsInOrder.flatMap { $0.watchers.filter { !$0.isBehind && max($0.next, owed) <= revision } }
        fallBehind(late, at: owed)
        compacted(max(compactRevision, self.compactRevision), into: &outputs)
    }

    // MARK: progress notices

    /// When `tick` has something to do next.
    public var nextDeadline: Instant { nextTick }

    /// Sends the periodic notices that are due: to live watchers that asked for them and got no event since the last time.
    public func tick(_ now: Instant, into outputs: inout [WatchOutput]) {
        guard nextTick <= now else { return }
        nextTick = .distantFuture
        for stream in streamsInOrder {
            if stream.nextTick <= now {
                // From now, not from the deadline: after a stall there is no burst to make up for it.
                stream.nextTick = now + stream.tickPeriod
                if stream.notifyingWatchers > 0 && !stream.isBlocked { notify(stream, &outputs) }
            }
            nextTick = min(nextTick, stream.nextTick)
        }
    }

    private func notify(_ stream: WatchStream, _ outputs: inout [WatchOutput]) {
        for watcher in stream.watchers where watcher.notifies {
            if watcher.quietSinceTick && !watcher.isBehind && watcher.startRevision <= currentRevision && !stream.isBlocked {
                emit(WatchResponse(headerRevision: currentRevision, watchID: watcher.id), on: stream, into: &outputs)
            }
            watcher.quietSinceTick = true
        }
    }

    // MARK: figures

    public var streamCount: Int { streamsInOrder.count }
    public var watcherCount: Int { live.count + behindCount }
    /// Watchers that are owed history ("slow watchers" in etcd's metrics).
    public var behindWatcherCount: Int { behindCount }
    /// Whether `catchUp` would do something.
    public var hasCatchUpWork: Bool { large != nil || !readyStreams.isEmpty && roomBytes > 0 }
    /// Whether watchers wait for `roomBytes`, and for `hasRoomForLargeResponse`.
    package var lacksRoom: (forEvents: Bool, forLargeResponse: Bool) {
        (!readyStreams.isEmpty && roomBytes <= 0, large == nil && !parkedStreams.isEmpty)
    }

    /// About the steps that a request of this stream, or its end, can take: some walk its watchers or all streams.
    package func steps(on id: WatchStreamID) -> Int {
        1 + (streams[id]?.watchers.count ?? 0) / 16 + (streamsInOrder.count + live.count) / 4_096
            + (readyStreams.count + parkedStreams.count) / 256
    }

    // MARK: leaves

    func emit(_ response: consuming WatchResponse, on stream: WatchStream, into outputs: inout [WatchOutput]) {
        stream.outstandingResponses += 1
        stream.outstandingBytes += response.backlogBytes
        if stream.outstandingResponses >= limits.outstandingResponses || stream.outstandingBytes >= limits.outstandingBytes {
            block(stream)
        }
        response.round = stream.round
        roomBytes -= response.unsharedBytes
        outputs.append(WatchOutput(stream: stream.id, response: response))
    }

    func emitEvents(_ response: consuming WatchResponse, to watcher: Watcher, into outputs: inout [WatchOutput]) {
        watcher.quietSinceTick = false
        response.watcher = watcher.sequence
        if watcher.fragments && response.backlogBytes >= watcher.stream.fragmentBytes {
            for piece in response.fragments(limitBytes: watcher.stream.fragmentBytes) {
                emit(piece, on: watcher.stream, into: &outputs)
            }
        } else {
            emit(response, on: watcher.stream, into: &outputs)
        }
    }

    /// The state before the event's revision, for watchers that asked for it. A creation has none.
    func previousKV(of event: StoreEvent, _ history: some WatchHistorySource) throws(ServiceError) -> [UInt8]? {
        let revision = event.change.main
        // The state is read at revision - 1, which must not be compacted.
        if event.kind == .put && event.isCreate || revision.rawValue - 1 < readableRevision.rawValue { return nil }
        return try history.previous(of: event.key, before: revision)
    }

    private func block(_ stream: WatchStream) {
        guard !stream.isBlocked else { return }
        stream.isBlocked = true
        dequeue(stream)
    }

    func dequeue(_ stream: WatchStream) {
        guard stream.isQueued, let at = readyStreams.firstIndex(where: { $0 === stream }) else { return }
        stream.isQueued = false
        readyStreams.remove(at: at)
    }

    func enqueueIfReady(_ stream: WatchStream) {
        guard !stream.isBlocked, !stream.isParked, !stream.isQueued, !stream.behind.isEmpty else { return }
        stream.isQueued = true
        readyStreams.append(stream)
    }

    /// Live watchers are owed everything from `revision` on.
    private func fallBehind(_ watchers: [Watcher], at revision: Revision) {
        guard !watchers.isEmpty else { return }
        live.remove(all: watchers)
        for watcher in watchers {
            watcher.next = max(watcher.next, revision)
            addBehind(watcher)
        }
    }

    private func addBehind(_ watcher: Watcher) {
        watcher.isBehind = true
        behindCount += 1
        watcher.stream.behind.append(watcher)
        enqueueIfReady(watcher.stream)
    }

    func cancelCompacted(_ watchers: [Watcher], into outputs: inout [WatchOutput]) {
        var response = WatchResponse(headerRevision: .zero, watchID: .none)
        response.compactRevision = compactRevision
        end(watchers, with: response, into: &outputs)
    }

    /// Cancels watchers that their clients did not cancel. etcd keeps their ids until the clients do.
    func end(_ watchers: [Watcher], with response: WatchResponse, into outputs: inout [WatchOutput]) {
        remove(watchers)
        var response = response
        response.canceled = true
        for watcher in watchers {
            watcher.stream.slots[watcher.id] = .reserved
            count(Watcher.reservedBytes, on: watcher.stream)
            response.watchID = watcher.id
            emit(response, on: watcher.stream, into: &outputs)
        }
    }

    /// Takes one pass over each stream that loses several.
    private func remove(_ watchers: [Watcher]) {
        live.remove(all: watchers.filter { !$0.isBehind })
        for watcher in watchers {
            watcher.isRemoved = true
            watcher.stream.removedWatchers += 1
            if watcher.notifies { watcher.stream.notifyingWatchers -= 1 }
            if watcher.wantsPrevious { watchersOfPrevious -= 1 }
            if watcher.isBehind { behindCount -= 1 }
            count(-watcher.bytes, on: watcher.stream)
        }
        for watcher in watchers where watcher.stream.removedWatchers > 0 {
            let stream = watcher.stream
            if stream.removedWatchers > 1 {
                stream.watchers.removeAll(where: \.isRemoved)
            } else {
                stream.watchers.removeInOrder(watcher)
            }
            if stream.removedWatchers > 1 || watcher.isBehind { stream.behind.removeAll(where: \.isRemoved) }
            stream.removedWatchers = 0
            if stream.behind.isEmpty { dequeue(stream) }
        }
    }

    private func count(_ bytes: Int, on stream: WatchStream) {
        stream.watcherBytes += bytes
        watcherBytes += bytes
    }
}

extension WatchResponse {
    /// The memory that this response takes on its way to the socket, without events that streams share.
    package var unsharedBytes: Int {
        2 * MemoryLayout<WatchOutput>.stride + (eventBytes < EncodedEvents.sharedFromBytes ? eventBytes : 0)
    }

    /// Equal for responses that share their list of events, while both live. 0 if `unsharedBytes` has the events.
    package var sharedList: Int {
        guard eventBytes >= EncodedEvents.sharedFromBytes, encoded == nil else { return 0 }
        return listed.withUnsafeBytes { Int(bitPattern: $0.baseAddress) }
    }
}
