import Base
import QuarterdeckTestStore
import Store
import Testing

struct LongKeyDeletionTests {
    private final class Sink: EventSink {
        let maxListedEvents = 8_192
        var pieces: [[StoreEvent]] = []
        func take(_ events: [StoreEvent]) { pieces.append(events) }
    }

    @Test(arguments: [false, true]) func theEventsOfLongKeysAreNeverInMemoryTogether(byLease: Bool) throws {
        let (store, sink) = (KeyValueStore(), Sink())
        let reader = try MemoryBackend().makeReader()
        let tail = [UInt8](repeating: 7, count: 50_000)
        // Short keys come first, so that their size says nothing about the others.
        let keys = (0..<250).map { [1, UInt8($0)] + ($0 < 100 ? [] : tail) }
        for key in keys { _ = try store.put(PutRequest(key: key, value: []), reader: reader) { _ in true } }
        _ = store.takeEvents()
        if byLease {
            store.deleteKeys(keys.map { Key($0) }, sink: sink)
        } else {
            let request = WriteRequest.deleteRange(DeleteRangeRequest(key: [1], rangeEnd: [2]))
            _ = try store.apply(request, isAnswered: false, reader: reader, sink: sink) { _ in true }
        }
        let pieces = sink.pieces + [store.takeEvents()]
        let areAllDeleted = pieces.joined().map { $0.key.bytes[1] } == keys.map { $0[1] }
        #expect(areAllDeleted && store.keyCount == 0)
        #expect(pieces.allSatisfy { $0.reduce(0) { $0 + $1.key.bytes.count } < 5 << 20 })
    }
}
