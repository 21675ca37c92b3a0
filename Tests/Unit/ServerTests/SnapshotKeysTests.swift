import Base
import Foundation
import QuarterdeckBoltFile
import QuarterdeckTestNeeds
import QuarterdeckTestStore
import Store
import Testing
@testable import Server

private final class FileSink: BoltSink {
    let handle: FileHandle
    init(_ path: String) throws {
        try Data().write(to: URL(fileURLWithPath: path))
        handle = try FileHandle(forWritingTo: URL(fileURLWithPath: path))
    }

    func write(_ bytes: UnsafeRawBufferPointer, at offset: UInt64) throws(BoltFault) {
        do {
            try handle.seek(toOffset: offset)
            try handle.write(contentsOf: Data(bytes))
        } catch { throw .io("\(error)") }
    }
}

/// A snapshot that is read in place answers as the store that it was taken from.
@Suite(.needs) struct SnapshotKeysTests {
    /// Keys of one directory and of many, values of a byte and of several pages, deletions and a compaction.
    private static func store(_ seed: UInt64, _ backend: MemoryBackend) throws -> KeyValueStore {
        var random = SeededGenerator(seed: seed)
        let store = KeyValueStore()
        let reader = try backend.makeReader()
        for step in 0..<3_000 {
            let key = Array("/\(["a", "b/c", "d/e/f"].randomElement(using: &random)!)/\(Int.random(in: 0..<400, using: &random))".utf8)
            if Int.random(in: 0..<5, using: &random) == 0 {
                _ = try store.deleteRange(DeleteRangeRequest(key: key), reader: reader)
            } else {
                let size = step % 500 == 0 ? 20_000 : Int.random(in: 0..<60, using: &random)
                _ = try store.put(PutRequest(key: key, value: (0..<size).map { UInt8(truncatingIfNeeded: $0 + step) }), reader: reader) { _ in true }
            }
            if step == 1_000 {
                try store.compact(to: Revision(500))
                while !store.compactStep() {}
            }
        }
        while store.hasPendingChanges {
            var batch = BackendBatch()
            let token = store.takeBatch(into: &batch)
            try backend.commit(batch)
            store.batchCommitted(token)
        }
        return store
    }

    private static func save(_ backend: MemoryBackend) throws -> String {
        let path = NSTemporaryDirectory() + "snapshot-keys-\(UUID().uuidString).db"
        let sink = try FileSink(path)
        _ = try SnapshotExport.write(try backend.makeReader(), to: sink) { false }
        try sink.handle.close()
        return path
    }

    @Test(arguments: [1, 2, 3] as [UInt64])
    func everyRevisionIsAsInTheStore(seed: UInt64) throws {
        let backend = MemoryBackend()
        let store = try Self.store(seed, backend)
        let path = try Self.save(backend)
        defer { unlink(path) }
        let keys = try SnapshotKeys(path)
        let snapshot = store.snapshot(), reader = try backend.makeReader()
        #expect(keys.revision == snapshot.revision && keys.compactRevision == Revision(500) && keys.keyCount == snapshot.keyCount)
        for revision in stride(from: Int64(500), through: store.revision.rawValue, by: 97) {
            for request in [
                RangeRequest(key: [0], rangeEnd: [0], revision: Revision(revision)),
                RangeRequest(key: Array("/b/".utf8), rangeEnd: Array("/b0".utf8), limit: 7, revision: Revision(revision), sortOrder: SortOrder(rawValue: 2), keysOnly: true),
                RangeRequest(key: Array("/a/7".utf8), revision: Revision(revision)),
                RangeRequest(key: Array("/d".utf8), rangeEnd: Array("/e".utf8), revision: Revision(revision), countOnly: true),
            ] { #expect(try keys.range(request) == snapshot.range(request, reader: reader)) }
        }
        #expect(throws: ServiceError.compacted) { try keys.range(RangeRequest(key: [0], rangeEnd: [0], revision: Revision(499))) }
    }

    @Test func readingIsStoppedAndDamageIsSaid() throws {
        let backend = MemoryBackend()
        _ = try Self.store(4, backend)
        let path = try Self.save(backend)
        defer { unlink(path) }
        struct Enough: Error {}
        #expect(throws: Enough.self) { _ = try SnapshotKeys(path) { _ in throw Enough() } }
        // Whatever byte is wrong: an answer or an error, and never an end that does not come.
        let whole = try Data(contentsOf: URL(fileURLWithPath: path))
        var random = SeededGenerator(seed: 9)
        for _ in 0..<60 {
            var damaged = whole
            for _ in 0..<4 { damaged[Int.random(in: 8_192..<damaged.count, using: &random)] = UInt8.random(in: 0...255, using: &random) }
            try damaged.write(to: URL(fileURLWithPath: path))
            do { _ = try SnapshotKeys(path).range(RangeRequest(key: [0], rangeEnd: [0])) } catch is SnapshotError {} catch is ServiceError {}
        }
        try whole.prefix(10_000).write(to: URL(fileURLWithPath: path))
        #expect(throws: SnapshotError.self) { _ = try SnapshotKeys(path) }
    }
}
