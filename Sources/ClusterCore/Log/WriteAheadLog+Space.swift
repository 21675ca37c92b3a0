import Base
import Raft

/// A request that keeps the log within its disk. Chores and writes must reach the log in the order of their making.
package enum LogChore: Sendable {
    /// The store has the entries up to here durably, so the log keeps them only for followers.
    case storeHolds(LogIndex)
    /// Another file of the member is about to grow by this many bytes.
    case makeRoom(bytes: Int)
    /// The files should take no more than this.
    case shrink(toBytes: Int)
}

extension LogOptions {
    /// The space that entries for followers must leave free.
    package func reserve(on space: DiskSpace) -> Int { min(reserveBytes, space.totalBytes / 4) }
}

// Consensus decides which entries are worth keeping for followers. The log drops them earlier if the disk needs their
// space. It never drops an entry that the store does not have.
extension WriteAheadLog {
    /// Call it between writes.
    /// - Returns: files to remove, at leisure. (`releaseSegments`)
    package func perform(_ chore: LogChore) throws(LogError) -> [String] {
        switch chore {
        case .storeHolds(let index):
            storeIndex = index
            try makeRoom(for: 0)
        case .makeRoom(let bytes): try makeRoom(for: bytes)
        case .shrink(let bytes):
            try makeRoom(for: 0)
            return removeIfUrgent(try release(downTo: bytes))
        }
        return []
    }

    /// The index up to which chores and writes have dropped entries since the last call. nil: they have dropped none.
    package func takeCut() -> LogIndex? { cut.take() }

    /// The oldest segment has only entries that the store has too.
    package var canDropSegment: Bool { oldestSealedSegmentEnd.map { $0 <= max(storeIndex, start.index) } ?? false }

    /// Makes room for these writes if they need more than the active segment.
    func makeRoom(for jobs: [LogJob]) throws(LogError) {
        var bytes = 0
        for case .persist(let batch) in jobs {
            bytes += 2 * RecordFormat.totalSize(payload: RecordFormat.positionPayloadSize)
            for entry in batch.entries {
                bytes += RecordFormat.totalSize(payload: RecordFormat.entryFixedSize + entry.payload.count)
            }
        }
        if bytes > 0, !hasRoomInSegment(for: bytes + options.spareBytes) { try makeRoom(for: bytes) }
    }

    private func makeRoom(for bytes: Int) throws(LogError) {
        while options.reserveBytes > 0, canDropSegment, let space = disk.space(of: directory),
            space.freeBytes < bytes + options.reserve(on: space)
        {
            let paths = try releaseOldestSegment()
            guard !paths.isEmpty else { return }
            // The next start removes a segment that stays.
            for path in paths { try? disk.remove(path) }
        }
    }

    private func release(downTo limit: Int) throws(LogError) -> [String] {
        var sizes = segmentPaths.map { path in
            guard let file = try? disk.open(path, .reading) else { return 0 }
            defer { file.close() }
            return Int((try? file.size) ?? 0)
        }
        var released: [String] = []
        while canDropSegment, sizes.reduce(0, +) > limit {
            let paths = try releaseOldestSegment()
            guard !paths.isEmpty else { break }
            sizes.removeFirst(min(paths.count, sizes.count))
            released += paths
        }
        return released
    }

    private func releaseOldestSegment() throws(LogError) -> [String] {
        guard let end = oldestSealedSegmentEnd else { return [] }
        let before = start.index
        let paths = try releaseSegments(upTo: end)
        if start.index > before { cut = start.index }
        return paths
    }

    /// A removal at leisure takes seconds, in which `makeRoom` cannot get that space. So on a disk with little room the
    /// files go at once.
    /// - Returns: the files that are left to the caller.
    func removeIfUrgent(_ paths: [String]) -> [String] {
        guard !paths.isEmpty, options.reserveBytes > 0, let space = disk.space(of: directory),
            space.freeBytes < 4 * options.reserve(on: space)
        else { return paths }
        return paths.filter { (try? disk.remove($0)) == nil }
    }

    /// The size of a new segment: header, batch and trailer, in whole pages. It leaves three quarters of the free space
    /// to the store, unless the batch needs more.
    static func capacity(toHold bytes: Int, _ options: LogOptions, in directory: String, on disk: any Disk) -> UInt64 {
        var usual = options.segmentSizeBytes
        if options.reserveBytes > 0, let space = disk.space(of: directory) { usual = min(usual, space.freeBytes / 4) }
        let least = RecordFormat.segmentRecordSize + bytes + options.spareBytes + RecordFormat.trailerRecordSize
        return (UInt64(max(usual, least)) + 4095) & ~4095
    }
}
