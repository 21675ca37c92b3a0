import Base

/// The response to one large revision while it is made. All events of a revision go to a watcher in one response, or
/// in its fragments. As a list, those of a large deletion would take seven times their size on the wire.
struct LargeResponse {
    let range: KeyRange
    let filters: WatchFilters
    let wantsPrevious: Bool
    /// No part is larger, unless it is one event. So each part can be a fragment.
    let partBytes: Int
    /// The first change that is not read yet.
    var next: ChangeID
    var parts: [(bytes: [UInt8], events: Int)] = []
    var writer = ByteWriter()
    var eventsInWriter = 0
    var bytes = 0

    init(for watcher: Watcher) {
        range = watcher.range
        filters = watcher.filters
        wantsPrevious = watcher.wantsPrevious
        partBytes = watcher.stream.fragmentBytes - WatchResponse.overheadBytes - 1
        next = ChangeID(main: watcher.next, sub: 0)
    }

    func serves(_ watcher: Watcher) -> Bool {
        watcher.next == next.main && watcher.range == range && watcher.filters == filters
            && watcher.wantsPrevious == wantsPrevious
            && watcher.stream.fragmentBytes - WatchResponse.overheadBytes > partBytes
    }

    mutating func add(_ event: WatchEvent) {
        if writer.bytes.count + event.encodedFieldSize > partBytes { seal() }
        event.encodeAsField(into: &writer)
        eventsInWriter += 1
        bytes += event.encodedFieldSize
    }

    mutating func seal() {
        guard eventsInWriter > 0 else { return }
        // The copy has no spare capacity, and the writer keeps its own.
        parts.append((writer.bytes.withUnsafeBytes { [UInt8]($0) }, eventsInWriter))
        writer.bytes.removeAll(keepingCapacity: true)
        eventsInWriter = 0
    }
}

// The hub makes one large response at a time, in steps. Only the streams that need one wait for it.
extension WatchHub {
    /// The memory of the large response that is being made.
    package var largeResponseBytes: Int { large?.bytes ?? 0 }

    /// The watcher's next revision is large.
    func waitForLargeResponse(_ watcher: Watcher) {
        if large == nil, hasRoomForLargeResponse { large = LargeResponse(for: watcher) }
        // The others that need the same response would each find that out with a walk of their own.
        let wanted = LargeResponse(for: watcher)
        for stream in readyStreams where stream.behind.contains(where: wanted.serves) {
            (stream.isParked, stream.isQueued) = (true, false)
            parkedStreams.append(stream)
        }
        readyStreams.removeAll(where: \.isParked)
    }

    func continueLargeResponse(
        bytes: Int, _ history: some WatchHistorySource, _ outputs: inout [WatchOutput]
    ) throws(ServiceError) {
        guard var response = large.take() else { return }
        guard !parkedStreams.isEmpty else { return }
        let part = try history.events(in: response.range, from: response.next, bytes: bytes)
        var nextSub = part.nextSub
        let end = response.bytes + bytes
        for event in part.events where !response.filters.contains(event.kind == .put ? .noPut : .noDelete) {
            guard response.bytes < end else {
                nextSub = event.change.sub
                break
            }
            response.add(
                WatchEvent(event, previousKV: response.wantsPrevious ? try previousKV(of: event, history) : nil))
        }
        if response.bytes > limits.maxRevisionBytes {
            refuse(response, &outputs)
        } else if let nextSub {
            response.next.sub = nextSub
            large = response
            return
        } else {
            response.seal()
            send(response, &outputs)
        }
        unparkStreams()
    }

    func dropLargeResponse() {
        large = nil
        unparkStreams()
    }

    func unparkStreams() {
        guard !parkedStreams.isEmpty else { return }
        for stream in exchange(&parkedStreams, with: []) {
            stream.isParked = false
            enqueueIfReady(stream)
        }
    }

    private func send(_ response: LargeResponse, _ outputs: inout [WatchOutput]) {
        let revision = response.next.main
        let count = response.parts.reduce(0) { $0 + $1.events }
        let whole = [EncodedEvents(parts: response.parts.map(\.bytes), count: count, revision: revision)]
        let fragments = response.parts.map { EncodedEvents(parts: [$0.bytes], count: $0.events, revision: revision) }
        for stream in parkedStreams + readyStreams {
            for watcher in stream.behind where response.serves(watcher) && !stream.isBlocked {
                for events in watcher.fragments || count == 0 ? fragments : whole {
                    var output = WatchResponse(headerRevision: currentRevision, watchID: watcher.id, encoded: events)
                    output.fragment = watcher.fragments && events !== fragments.last
                    emitEvents(output, to: watcher, into: &outputs)
                }
                watcher.next = revision.next
            }
            reorder(stream)
        }
    }

    private func refuse(_ response: LargeResponse, _ outputs: inout [WatchOutput]) {
        let revision = response.next.main.rawValue
        var refusal = WatchResponse(headerRevision: currentRevision, watchID: .none)
        refusal.cancelReason =
            "etcdserver: the events of revision \(revision) are larger than the \(limits.maxRevisionBytes) bytes that "
            + "this member's memory budget allows: read the keys again, and watch from a later revision"
        end((parkedStreams + readyStreams).flatMap { $0.behind.filter(response.serves) }, with: refusal, into: &outputs)
    }
}
