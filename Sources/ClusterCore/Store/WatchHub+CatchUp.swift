import Base

extension WatchHub {
    /// Serves watchers that are behind from history, as far as the budget goes. Called by the replica between batches.
    ///
    /// Streams take turns, and so do the watchers of a stream; one walk through history serves every watcher whose position
    /// lies in it. Returns whether there is more to do now: watchers of full streams do not count, `delivered` wakes them.
    public func catchUp(
        _ budget: WatchCatchUpBudget, history: some WatchHistorySource, into outputs: inout [WatchOutput]
    ) throws(ServiceError) -> Bool {
        var rest = budget
        try continueLargeResponse(bytes: budget.bytes, history, &outputs)
        while !readyStreams.isEmpty, roomBytes > 0, rest.passes > 0, rest.revisions > 0, rest.bytes > 0 {
            try serve(&rest, history, &outputs)
        }
        return hasCatchUpWork
    }

    /// One walk through history.
    private func serve(
        _ budget: inout WatchCatchUpBudget, _ history: some WatchHistorySource, _ outputs: inout [WatchOutput]
    ) throws(ServiceError) {
        // No response takes more: what was read beyond it would be read again for the next one.
        let revisions = min(budget.revisions, limits.revisionsPerResponse)
        var (group, from) = nextGroup(within: revisions)
        var bounds = WatchHistoryLimits(revisions: revisions, bytes: budget.bytes)
        bounds.largeRevisionBytes = limits.largeRevisionBytes
        var (slice, lists) = try walk(for: group, from: from, bounds, history)
        if slice.through < from, let first = group.first(where: { $0.next == from }) {
            // The first revision is large. It may be small for this watcher's range alone.
            if group.count > 1 {
                group = [first]
                (slice, lists) = try walk(for: group, from: from, bounds, history)
            }
            guard slice.through >= from else {
                budget.passes = 0
                return waitForLargeResponse(first)
            }
        }
        let reached = distribute(slice, over: group)

        budget.passes -= 1
        // What the source looked at is not known, only what it covered: all of it counts, up to what it was allowed.
        budget.revisions -= Int(min(slice.through.rawValue - from.rawValue + 1, Int64(revisions)))
        for event in slice.events { budget.bytes -= event.kv.count }

        var leaderMoved = false
        var touched: [WatchStream] = []
        for (place, watcher) in group.enumerated() {
            if touched.last !== watcher.stream { touched.append(watcher.stream) }
            let isOwed = !watcher.passEvents.isEmpty
            // The group's watchers are in the order of service, so those that find no more room are first next time.
            if !(isOwed && (watcher.stream.isBlocked || roomBytes <= 0)) && watcher.next <= reached {
                if isOwed {
                    let list = try lists.list(of: watcher.passEvents, withPrevious: watcher.wantsPrevious, hub: self, history)
                    emitEvents(
                        WatchResponse(headerRevision: currentRevision, watchID: watcher.id, events: list.events, eventBytes: list.bytes),
                        to: watcher, into: &outputs)
                }
                watcher.next = watcher.passIsFull ? watcher.passLast.next : planted(.catchUpSkipsARevision) ? reached.next.next : reached.next
                watcher.passMoved = true
                if place == 0 { leaderMoved = true }
            }
        }
        for stream in touched { reorder(stream) }
        for watcher in group {
            watcher.passEvents.removeAll()
            watcher.passRevisions = 0
            watcher.passLast = .zero
            watcher.passIsFull = false
            watcher.passMoved = false
        }
        if leaderMoved, let first = readyStreams.first, first === touched.first {
            readyStreams.removeFirst()
            readyStreams.append(first)
        }
    }

    /// Reads the next slice for `group`. It ends before the revision whose previous values make it too large.
    private func walk(
        for group: [Watcher], from: Revision, _ bounds: WatchHistoryLimits, _ history: some WatchHistorySource
    ) throws(ServiceError) -> (WatchHistorySlice, WatchEventLists) {
        let through = currentRevision
        precondition(
            readableRevision <= from && from <= through,
            "walk \(from.rawValue)...\(through.rawValue) with compaction at \(compactRevision.rawValue)")
        var slice = try history.events(in: group.map(\.range), from: from, through: through, limits: bounds)
        precondition(
            (from <= slice.through || slice.endsAtLargeRevision) && slice.through <= through,
            "history \(from.rawValue)...\(through.rawValue) answered through \(slice.through.rawValue)")
        let events = slice.events
        var lists = WatchEventLists(events: events)
        let ranges = KeyRangeSet(group.filter(\.wantsPrevious).map(\.range))
        guard !ranges.isEmpty else { return (slice, lists) }
        let places = events.indices.lazy.filter { ranges.contains(events[$0].key.bytes) }
        if let place = try lists.firstBeyondLimit(of: places, hub: self, history) {
            let revision = events[place].change.main
            slice.events = Array(events.prefix { $0.change.main < revision })
            slice.through = Revision(revision.rawValue - 1)
        }
        return (slice, lists)
    }

    /// The watchers that take part in the next walk, in the order of service, and where it begins. The first in line leads:
    /// the walk begins earlier if other candidates need it, but not so early that it would end before reaching the leader.
    /// (Bytes may end it there all the same; then the leader stays first while the others close up.)
    private func nextGroup(within revisions: Int) -> (group: [Watcher], from: Revision) {
        var candidates: [Watcher] = []
        gathering: for stream in readyStreams {
            for watcher in stream.behind {
                if candidates.count >= limits.watchersPerPass { break gathering }
                candidates.append(watcher)
            }
        }
        let leader = candidates[0]
        var from = leader.next
        for watcher in candidates where watcher.next < from && leader.next.rawValue - watcher.next.rawValue < Int64(revisions) {
            from = watcher.next
        }
        return (candidates.filter { from <= $0.next }, from)
    }

    /// Notes every watcher's events of the slice in the watcher. Returns the last revision that was distributed completely.
    private func distribute(_ slice: WatchHistorySlice, over group: [Watcher]) -> Revision {
        var index = WatchIndex()
        let only = group.count == 1 ? group[0] : nil
        var found = only == nil ? [] : group
        if only == nil { for watcher in group { index.insert(watcher) } }
        var deliveries = 0
        var revision = Revision.zero
        for place in slice.events.indices {
            // (A copy of the event would cost more than all that is done with it here.)
            let main = slice.events[place].change.main
            if main != revision {
                if deliveries >= limits.deliveriesPerPass { return revision }
                revision = main
            }
            if let only {
                guard only.range.contains(slice.events[place].key) else { continue }
            } else {
                found.removeAll(keepingCapacity: true)
                index.collect(slice.events[place].key, into: &found)
            }
            for watcher in found where watcher.next <= revision && !watcher.passIsFull && watcher.wants(slice.events[place].kind) {
                if watcher.passLast != revision {
                    if watcher.passRevisions == limits.revisionsPerResponse {
                        watcher.passIsFull = true
                        continue
                    }
                    watcher.passRevisions += 1
                    watcher.passLast = revision
                }
                watcher.passEvents.append(place)
                deliveries += 1
            }
        }
        return slice.through
    }

    /// After a walk: those that are up to date go live, those that got something go to the end of the line.
    func reorder(_ stream: WatchStream) {
        var waiting: [Watcher] = []
        var moved: [Watcher] = []
        for watcher in stream.behind {
            if watcher.next > currentRevision {
                watcher.isBehind = false
                behindCount -= 1
                live.insert(watcher)
            } else if watcher.passMoved {
                moved.append(watcher)
            } else {
                waiting.append(watcher)
            }
        }
        stream.behind = waiting + moved
        if stream.behind.isEmpty { dequeue(stream) }
        enqueueIfReady(stream)
    }
}

extension WatchEvent {
    init(_ event: StoreEvent, previousKV: [UInt8]? = nil) {
        self.init(isDelete: event.kind == .delete, kv: event.kv, previousKV: previousKV)
    }
}

/// Makes the event lists of responses from one batch of store events. Previous values are looked up once per event, and a
/// watcher that wants the same as the one before shares its list.
struct WatchEventLists {
    private enum Previous {
        case unknown
        case known([UInt8]?)
    }
    typealias List = (events: [WatchEvent], bytes: Int)

    private let events: [StoreEvent]
    private var previous: [Previous] = []
    private var lastPlaces: [Int] = []
    private var plain: List?
    private var withPrevious: List?

    init(events: [StoreEvent]) { self.events = events }

    mutating func list(
        of places: [Int], withPrevious wantsPrevious: Bool, hub: WatchHub, _ history: some WatchHistorySource
    ) throws(ServiceError) -> List {
        if places != lastPlaces {
            lastPlaces = places
            plain = nil
            withPrevious = nil
        }
        if let list = wantsPrevious ? withPrevious : plain { return list }
        var list: List = ([], 0)
        list.events.reserveCapacity(places.count)
        for place in places {
            var event = WatchEvent(events[place])
            if wantsPrevious { event.previousKV = try previousKV(place, hub, history) }
            list.bytes += event.encodedFieldSize
            list.events.append(event)
        }
        hub.roomBytes -= list.bytes
        if wantsPrevious { withPrevious = list } else { plain = list }
        return list
    }

    /// Reads the previous values of `places` until they are more than a large revision. Returns the place at which
    /// they are, or nil.
    mutating func firstBeyondLimit(
        of places: some Sequence<Int>, hub: WatchHub, _ history: some WatchHistorySource
    ) throws(ServiceError) -> Int? {
        var bytes = 0
        for place in places {
            if !previous.isEmpty, case .known = previous[place] { continue }
            bytes += try previousKV(place, hub, history)?.count ?? 0
            if bytes > hub.limits.largeRevisionBytes { return place }
        }
        return nil
    }

    private mutating func previousKV(
        _ place: Int, _ hub: WatchHub, _ history: some WatchHistorySource
    ) throws(ServiceError) -> [UInt8]? {
        if previous.isEmpty { previous = Array(repeating: .unknown, count: events.count) }
        if case .known(let kv) = previous[place] { return kv }
        let kv = try hub.previousKV(of: events[place], history)
        previous[place] = .known(kv)
        return kv
    }
}
