import Base
import Log
import Raft
import Testing

/// The log on a disk that is too small for all that consensus would keep.
@Suite struct LogSpaceTests {
    private let disk = MemoryDisk()
    private let options: LogOptions = {
        var options = LogOptions(segmentSizeBytes: 16 << 10)
        options.reserveBytes = 1 << 20
        return options
    }()

    private func makeLog(diskBytes: Int) throws -> WriteAheadLog {
        disk.capacityBytes = diskBytes
        return try WriteAheadLog.create(directory: directory, disk: disk, identity: here, options: options)
    }

    private func write(_ range: ClosedRange<UInt64>, to log: WriteAheadLog, bytes: Int = 1_000) throws(LogError) {
        for index in range { _ = try log.write([.persist(batch(nil, [entry(index, 1, bytes: bytes)]))]) }
    }

    private func open(_ disk: MemoryDisk) throws -> (log: WriteAheadLog, recovered: RecoveredLog) {
        try WriteAheadLog.open(directory: directory, disk: disk, identity: here, options: options)
    }

    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func aSmallDiskTakesAnyHistoryAndKeepsWhatTheStoreLacks(seed: UInt64) throws {
        let log = try makeLog(diskBytes: 128 << 10)
        var maker = BatchMaker(seed: seed)
        var model = LogModel()
        var stored = LogIndex.zero
        var cuts = 0
        for step in 1...600 {
            let next = maker.next(after: model, floor: stored)
            model.apply(next)
            _ = try log.write([.persist(next)])
            if let reset = next.reset { stored = reset.index }
            if step % 5 == 0 {
                stored = model.last.index
                _ = try log.perform(.storeHolds(stored))
            }
            guard let cut = log.takeCut() else { continue }
            cuts += 1
            #expect(cut <= stored)
            let recovered = try open(disk.crash(using: &maker.generator)).recovered
            #expect(model.difference(from: recovered, compacted: stored) == nil, "step \(step)")
        }
        #expect(log.statistics.bytesWritten > 384 << 10 && log.statistics.segmentsRemoved > 10, "\(cuts) cuts")
    }

    @Test func entriesThatTheStoreLacksStayOnAFullDisk() throws {
        let log = try makeLog(diskBytes: 128 << 10)
        try write(1...20, to: log)
        _ = try log.perform(.storeHolds(LogIndex(20)))
        #expect(throws: LogError.self) { try write(21...200, to: log) }
        disk.capacityBytes = nil
        let recovered = try open(disk).recovered
        #expect(recovered.start.index > .zero && recovered.start.index <= LogIndex(20))
        #expect(recovered.last.index > LogIndex(100))
    }

    @Test func aLargeWriteGetsItsRoomFirst() throws {
        let log = try makeLog(diskBytes: 128 << 10)
        try write(1...70, to: log)
        _ = try log.perform(.storeHolds(LogIndex(70)))
        try write(71...71, to: log, bytes: 80 << 10)
        #expect(log.takeCut() != nil)
    }

    @Test(arguments: 40...56 as ClosedRange<UInt64>)
    func aDiskWithoutAFreeByteGetsRoomAgain(entries: UInt64) throws {
        let log = try makeLog(diskBytes: 1 << 20)
        try write(1...entries, to: log, bytes: 1_075)
        disk.capacityBytes = disk.usedBytes
        let reopened = try open(disk).log
        _ = try reopened.perform(.storeHolds(LogIndex(entries)))
        #expect(try #require(disk.space(of: directory)).freeBytes >= 12 << 10)
    }

    @Test func theLogOfAnEarlierVersionThatFilledItsDiskOpens() throws {
        disk.capacityBytes = 100 << 10
        let old = try create(disk)
        #expect(throws: LogError.self) { try write(1...200, to: old) }
        let (log, recovered) = try open(disk)
        let last = recovered.last.index
        _ = try log.perform(.storeHolds(last))
        try write(last.rawValue + 1...last.rawValue + 50, to: log)
    }

    @Test func shrinkingStopsAtItsLimitAndAtTheStore() throws {
        let log = try makeLog(diskBytes: 8 << 20)
        try write(1...150, to: log)
        _ = try log.perform(.storeHolds(LogIndex(40)))
        #expect(try log.perform(.shrink(toBytes: 0)).count == 2)
        _ = try log.perform(.storeHolds(LogIndex(150)))
        _ = try log.perform(.shrink(toBytes: 48 << 10))
        #expect(log.segmentCount == 3 && log.takeCut() == log.start.index)
    }

    @Test func aFailedSyncOfTheNewStartStopsTheLogAndRemovesNothing() throws {
        let log = try makeLog(diskBytes: 128 << 10)
        try write(1...90, to: log)
        let before = try disk.list(directory)
        disk.faults = [MemoryDisk.Fault(.sync)]
        #expect(throws: LogError.self) { try log.perform(.storeHolds(LogIndex(90))) }
        #expect(log.isStopped)
        #expect(try disk.list(directory) == before)
    }
}
