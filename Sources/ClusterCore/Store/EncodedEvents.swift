import Base

/// Watch events as they are on the wire. All streams that get the same events send the same bytes, without a copy.
///
/// `@unchecked Sendable`: only `reservation` changes, once, before another thread gets the object.
package final class EncodedEvents: @unchecked Sendable {
    /// Events below this size are copied into each stream: sharing them would cost more than it saves.
    package static let sharedFromBytes = 1 << 10

    package let parts: [[UInt8]]
    package let count: Int
    package let bytes: Int
    /// The revision of the first event.
    let revision: Revision
    /// The events that the bytes were made of, if `SharedEvents` made them.
    fileprivate let source: [WatchEvent]
    /// The node counts the bytes in its memory budget for as long as this object lives.
    package var reservation: (any AnyObject & Sendable)?

    init(parts: [[UInt8]], count: Int, revision: Revision, source: [WatchEvent] = []) {
        self.parts = parts
        self.count = count
        self.revision = revision
        self.source = source
        bytes = parts.reduce(0) { $0 + $1.count }
    }

    func decoded() -> [WatchEvent] {
        var events: [WatchEvent] = []
        for part in parts {
            let isWhole = part.withUnsafeBytes { (try? EncodedEvents.decode($0, into: &events)) != nil }
            precondition(isWhole, "events that the hub encoded cannot be read")
        }
        return events
    }

    private static func decode(_ part: UnsafeRawBufferPointer, into events: inout [WatchEvent]) throws(DecodingFault) {
        var reader = ByteReader(part)
        while try reader.readTag() != nil {
            var fields = try reader.readMessage()
            var event = WatchEvent(isDelete: false, kv: [])
            while let (field, _) = try fields.readTag() {
                switch field {
                case 1: event.isDelete = try fields.readVarint() == 1
                case 2: event.kv = try fields.readCounted()
                default: event.previousKV = try fields.readCounted()
                }
            }
            events.append(event)
        }
    }
}

/// Finds the encoded form of events that some stream still holds, so that streams which do not read share one copy.
package struct SharedEvents {
    private struct Shape: Hashable {
        var revision: Revision
        var count: Int
        var bytes: Int
    }

    private struct Known { weak var events: EncodedEvents? }

    /// Looked up, and walked only to drop dead entries.
    private var known: [Shape: Known] = [:]
    private var sweepAt = 64

    package init() {}

    package mutating func encoded(_ response: WatchResponse) -> EncodedEvents {
        if let encoded = response.encoded { return encoded }
        let shape = Shape(revision: response.firstRevision, count: response.listed.count, bytes: response.eventBytes)
        if let events = known[shape]?.events, events.source == response.listed { return events }
        var writer = ByteWriter(capacity: response.eventBytes)
        for event in response.listed { event.encodeAsField(into: &writer) }
        let events = EncodedEvents(
            parts: [writer.bytes], count: shape.count, revision: shape.revision, source: response.listed)
        if known.count >= sweepAt {
            known = known.filter { $0.value.events != nil }
            sweepAt = 64 + 2 * known.count
        }
        known[shape] = Known(events: events)
        return events
    }
}

extension WatchResponse {
    /// The revision of the first event. 0 without events.
    var firstRevision: Revision { encoded?.revision ?? listed.first?.revision ?? .zero }
}
