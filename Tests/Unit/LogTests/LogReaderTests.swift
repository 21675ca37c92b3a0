import Base
import Log
import QuarterdeckTestNeeds
import Raft
import Testing

@Suite(.needs) struct LogReaderTests {
    private func open(
        _ disk: MemoryDisk, segmentSize: Int, after index: LogIndex
    ) throws -> (WriteAheadLog, RecoveredLog) {
        let options = LogOptions(segmentSizeBytes: segmentSize)
        return try WriteAheadLog.open(
            directory: directory, disk: disk, identity: here, options: options, loadingAfter: index)
    }

    /// Overwrites, resets, several batches in a sync, compactions and restarts, in small and large segments.
    @Test(arguments: 1...16 as ClosedRange<UInt64>) func readsReturnWhatTheModelHas(seed: UInt64) throws {
        var maker = BatchMaker(seed: seed)
        let segmentSize = seed % 2 == 0 ? 8 << 10 : 256 << 10
        let disk = MemoryDisk()
        var log = try create(disk, segmentSize: segmentSize)
        var model = LogModel()
        var floor = LogIndex.zero
        for _ in 0..<120 {
            for _ in 0...maker.below(3) {
                var next = maker.next(after: model, floor: floor)
                if next.reset != nil, maker.below(4) > 0 { continue }
                if !next.entries.isEmpty, maker.below(15) == 0 {
                    next.entries[0].payload = [UInt8](repeating: 7, count: maker.below(100_000))
                }
                log.append(next)
                model.apply(next)
                floor = max(floor, model.origin.index)
            }
            try log.sync()
            let somewhere = floor.advanced(by: maker.below(floor.distance(to: model.last.index) + 1))
            if maker.below(25) == 0 {
                floor = somewhere
                try log.compact(upTo: floor)
            } else if maker.below(15) == 0 {
                log.close()
                let recovered: RecoveredLog
                (log, recovered) = try open(disk, segmentSize: segmentSize, after: somewhere)
                #expect(recovered.start == LogPosition(index: somewhere, term: model.term(at: somewhere)!))
                #expect(recovered.entries == model.entries.filter { $0.index > somewhere })
                let stored = log.storedLog(through: somewhere)
                #expect(stored.start == log.start && stored.last == recovered.start)
                for index in (log.start.index.rawValue...somewhere.rawValue).map({ LogIndex($0) }) {
                    #expect(stored.term(at: index) == model.term(at: index))
                }
            }
            let from = somewhere.next
            let through = from.advanced(by: maker.below(200))
            let maxBytes = [1, 500, 1 << 20][maker.below(3)]
            var bytes = 0
            let expected = model.entries.filter { $0.index >= from && $0.index <= through }.prefix { entry in
                bytes += entry.cost
                return entry.index == from || bytes <= maxBytes
            }
            let found = try log.reader.entries(from: from, through: through, maxBytes: maxBytes)
            #expect(found == Array(expected.prefix(found.count)))
            // A read may stop before a large entry that only just fits.
            #expect(found.count == expected.count || (!found.isEmpty && expected[found.count].cost > 60_000))
        }
    }

    @Test func entriesThatAreNotDurableAreNotRead() throws {
        let log = try create(MemoryDisk())
        try log.persist(batch(nil, entries(1...2, 1)))
        log.append(batch(nil, entries(3...4, 1)))
        #expect(try log.reader.entries(from: LogIndex(1), through: LogIndex(4), maxBytes: 1 << 20) == entries(1...2, 1))
    }

    @Test func anInspectionCanVisitEntriesWithoutKeepingThem() throws {
        let disk = MemoryDisk()
        let log = try create(disk)
        try log.persist(batch(nil, entries(1...3, 1)))
        try log.persist(batch(hardState(2, 0), entries(3...4, 2)))
        var visited: [Entry] = []
        let found = try WriteAheadLog.inspect(
            directory: directory, disk: disk, visiting: { visited.append($0) }, progress: { _, _ in })
        #expect(visited == entries(1...3, 1) + entries(3...4, 2))
        #expect(found.content?.entries == [])
        #expect((1...5).map { found.stored?.term(at: LogIndex($0))?.rawValue } == [1, 1, 2, 2, nil])
    }

    @Test func damageAndRemovalMakeAReadFail() throws {
        let disk = MemoryDisk()
        let log = try create(disk)
        try log.persist(batch(nil, entries(1...3, 1)))
        func read() throws -> [Entry] { try log.reader.entries(from: LogIndex(1), through: LogIndex(3), maxBytes: 999) }
        let file = try disk.open(segmentPath(1), .existing)
        // The segment header takes 136 bytes, and each entry 96.
        for offset in 136..<136 + 3 * 96 as Range<UInt64> {
            let byte = try file.read(at: offset, count: 1)
            try [byte[0] ^ 4].withUnsafeBytes { try file.write($0, at: offset) }
            #expect(throws: LogError.self) { try read() }
            try byte.withUnsafeBytes { try file.write($0, at: offset) }
        }
        #expect(try read() == entries(1...3, 1))
        try file.truncate(to: 136 + 2 * 96)
        #expect(throws: LogError.self) { try read() }
        try disk.remove(segmentPath(1))
        #expect(throws: LogError.self) { try read() }
    }

    @Test func aReadTouchesOnlyTheSpansOfItsEntries() throws {
        let disk = MemoryDisk()
        let log = try create(disk, segmentSize: 1 << 20)
        let written = entries(1...500, 1, bytes: 1_000)
        try log.persist(batch(nil, written))
        // A scan from the start of the segment or of the batch would fail on these zeros.
        let file = try disk.open(segmentPath(1), .existing)
        try [UInt8](repeating: 0, count: 400_000).withUnsafeBytes { try file.write($0, at: 0) }
        let found = try log.reader.entries(from: LogIndex(451), through: LogIndex(500), maxBytes: 1 << 20)
        #expect(found == Array(written[450...]))
    }
}
