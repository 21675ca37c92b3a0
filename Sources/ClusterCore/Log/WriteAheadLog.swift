import Base
import Raft

/// The member's write-ahead log: hard state and entries in a row of segment files.
///
/// Batches are collected with `append` and made durable together with `sync`: one write, one fdatasync, everything or
/// nothing. A batch is written only after the one before is durable; recovery relies on it to tell an interrupted write
/// from damage. Confined to one thread, the disk thread.
public final class WriteAheadLog {
    public let directory: String
    public let identity: LogIdentity
    public private(set) var statistics = LogStatistics()

    let disk: any Disk
    let options: LogOptions
    private var shape: LogShape
    private var active: ActiveSegment
    var segmentInUse: ActiveSegment { active }
    private let buffer = RecordBuffer()
    /// For the records around a batch (trailer, segment header), so that the batch itself stays as it is.
    private let frame = RecordBuffer(capacity: 4096)
    /// The highest index among the buffered entries.
    private var pendingLast: LogIndex?
    let locations: EntryLocations
    /// The buffered entries, with their offsets in the buffer.
    private var pendingSpans = EntrySpans()
    private var hasPendingReset = false
    /// What is durable: what a new segment's header says. `shape` is ahead of it by the buffered records.
    private var durable: SegmentBase
    private var state = State.open
    /// See `LogChore.storeHolds`.
    var storeIndex = LogIndex.zero
    /// See `takeCut`.
    var cut: LogIndex?

    private enum State { case open, failed, closed }

    /// The segment being written.
    struct ActiveSegment {
        var number: UInt64
        var file: any DiskFile
        var capacity: UInt64
        var offset: UInt64
        /// Seed of the records' header checksums: the segment header's own.
        var seed: UInt32
        var chain: RecordChain
        /// The latest batch written.
        var batch: UInt64
        /// Nothing but the segment header in it.
        var isFresh: Bool
    }

    /// What a segment header repeats.
    struct SegmentBase: Equatable {
        var hardState: HardState
        var start: LogPosition
        var last: LogPosition
    }

    init(directory: String, disk: any Disk, identity: LogIdentity, options: LogOptions, shape: LogShape, active: ActiveSegment,
         spans: EntrySpans = EntrySpans()) {
        locations = EntryLocations(spans)
        self.directory = directory
        self.disk = disk
        self.identity = identity
        self.options = options
        self.shape = shape
        self.active = active
        durable = SegmentBase(hardState: shape.hardState, start: shape.start, last: shape.last)
    }

    // MARK: State

    /// As of the latest `append`, durable or not.
    public var hardState: HardState { shape.hardState }
    public var start: LogPosition { shape.start }
    public var last: LogPosition { shape.last }
    public var segmentCount: Int { shape.segments.count }
    /// Bytes that the next `sync` will write.
    public var pendingBytes: Int { buffer.count }
    public var isStopped: Bool { state != .open }
    var segmentPaths: [String] { shape.segments.map { path(ofSegment: $0.number) } }
    /// The last entry that counts in the oldest segment. nil if that is the active one.
    var oldestSealedSegmentEnd: LogIndex? { shape.segments.count > 1 ? shape.segments[0].lastLive : nil }

    func hasRoomInSegment(for bytes: Int) -> Bool {
        active.offset + UInt64(bytes + RecordFormat.trailerRecordSize) <= active.capacity
    }

    // MARK: Writing

    /// Encodes a batch behind those already waiting. Nothing is durable before `sync`. Cheap: about 0.14 us an entry of 300 bytes.
    public func append(_ batch: PersistBatch) {
        guard state == .open else { return }  // sync reports it
        if let hardState = batch.hardState {
            precondition(hardState.term >= shape.hardState.term,
                         "term goes back from \(shape.hardState.term.rawValue) to \(hardState.term.rawValue)")
            buffer.append(hardState)
            shape.hardState = hardState
        }
        if let position = batch.reset {
            buffer.append(.reset, position)
            shape.reset(to: position)
            pendingLast = nil
            pendingSpans.removeAll()
            hasPendingReset = true
        }
        // Kept in a local variable, so that most entries cost two comparisons.
        var span: EntrySpan?
        for entry in batch.entries {
            if let objection = shape.objection(to: entry.index, term: entry.term) { preconditionFailure("log batch refused: \(objection)") }
            let offset = buffer.count
            buffer.append(entry)
            shape.append(entry.index, entry.term)
            let end = buffer.count
            if let open = span, open.term == entry.term, end - open.offset <= EntrySpans.maxSpanBytes {
                span!.last = entry.index
                span!.end = end
            } else {
                if let span { pendingSpans.add(span) }
                span = EntrySpan(first: entry.index, last: entry.index, term: entry.term, offset: offset, end: end)
            }
        }
        if let span { pendingSpans.add(span) }
        if !batch.entries.isEmpty { pendingLast = shape.last.index }
    }

    /// Makes everything appended so far durable with one write and one sync; does nothing if nothing waits. The first
    /// failure is final: it is never retried, and every later call throws `.stopped`.
    public func sync() throws(LogError) {
        try whileOpen { () throws(DiskError) in
            guard !buffer.isEmpty else {
                statistics.lastSyncBytes = 0
                statistics.lastSyncRecords = 0
                return
            }
            // A fresh segment takes a batch of any size: the file grows.
            if !active.isFresh, !hasRoomInSegment(for: buffer.count + (pendingLast == nil ? 0 : options.spareBytes)) {
                try roll(toHold: buffer.count)
            }
            try write(buffer)
            publishSpans(at: Int(active.offset) - buffer.count)
            active.isFresh = false
            if let last = pendingLast { shape.segments[shape.segments.count - 1].lastLive = last }
            pendingLast = nil
            statistics.lastSyncBytes = buffer.count
            statistics.lastSyncRecords = buffer.records
            durable = SegmentBase(hardState: shape.hardState, start: shape.start, last: shape.last)
            buffer.removeAll()
        }
    }

    /// Makes the entries of the buffer, which is durable at `offset` of the active segment, visible to readers.
    private func publishSpans(at offset: Int) {
        locations.spans.withLock { spans in
            if hasPendingReset { spans.removeAll() }
            for var span in pendingSpans.spans {
                span.segment = active.number
                span.seed = active.seed
                span.offset += offset
                span.end += offset
                spans.add(span)
            }
        }
        pendingSpans.removeAll()
        hasPendingReset = false
    }

    /// Removes the segments whose entries all lie at or before `index`, which must be durable in the store. Entries that
    /// share a segment with later ones stay. Syncs what waits. An index behind the last entry counts as the last one.
    /// Removing takes a while (60 ms for 64 MB on ext4 with discard); `releaseSegments` leaves that to another thread.
    public func compact(upTo index: LogIndex) throws(LogError) {
        let paths = try releaseSegments(upTo: index)
        try whileOpen { () throws(DiskError) in
            for path in paths { try disk.remove(path) }
        }
    }

    /// Like `compact`, but returns the paths of the files that are not needed any more instead of removing them. The caller
    /// removes them, on any thread, in any order, without syncing the directory: recovery takes any mix of removed and
    /// remaining files before the log's start, and removes what lies before a gap.
    public func releaseSegments(upTo index: LogIndex) throws(LogError) -> [String] {
        try sync()
        let index = min(index, shape.last.index)
        if index > shape.start.index, let term = shape.term(at: index) {
            var ahead = shape
            let position = LogPosition(index: index, term: term)
            ahead.advanceStart(to: position)
            if ahead.removableSegments > 0 {
                // Recovery must know that what is missing is in the store: first the new start, then the removal.
                buffer.append(.start, position)
                shape.advanceStart(to: position)
                if !planted(.releasesSegmentsBeforeStart) { try sync() }
            }
        }
        let removable = shape.removableSegments
        let paths = shape.segments.prefix(removable).map { path(ofSegment: $0.number) }
        shape.segments.removeFirst(removable)
        let oldest = shape.segments[0].number
        if removable > 0 { locations.spans.withLock { $0.removeSegments(before: oldest) } }
        statistics.segmentsRemoved += UInt64(removable)
        return paths
    }

    /// Closes the files. What was not synced is dropped; every later call throws `.stopped`.
    public func close() {
        guard state != .closed else { return }
        state = .closed
        active.file.close()
    }

    /// Runs `body`; its first failure stops the log.
    private func whileOpen(_ body: () throws(DiskError) -> Void) throws(LogError) {
        guard state == .open else { throw .stopped }
        do throws(DiskError) {
            try body()
        } catch {
            state = .failed
            active.file.close()
            // A segment stays open across its rename, so its file still reports the temporary name.
            var error = error
            let path = path(ofSegment: active.number)
            if error.path == path + RecordFormat.temporarySuffix { error.path = path }
            throw .disk(error)
        }
    }

    /// Writes the buffer's records as one batch behind the last and syncs the file.
    private func write(_ records: RecordBuffer) throws(DiskError) {
        active.chain = records.seal(batch: active.batch + 1, offset: active.offset, seed: active.seed, chain: active.chain)
        try active.file.write(records.bytes, at: active.offset)
        do throws(DiskError) { try active.file.sync() } catch { guard planted(.ignoresFailedSync) else { throw error } }
        active.batch += 1
        active.offset += UInt64(records.count)
        statistics.bytesWritten += UInt64(records.count)
        statistics.records += UInt64(records.records)
        statistics.syncs += 1
    }

    // MARK: Segments

    /// Seals the active segment, then starts the next one with room for `bytes`.
    private func roll(toHold bytes: Int) throws(DiskError) {
        let trailer = SegmentTrailer(number: active.number, recordCount: active.chain.records, offset: active.offset, chain: active.chain.folded)
        frame.removeAll()
        frame.append(trailer)
        try write(frame)
        active.file.close()
        let header = SegmentHeader(identity: identity, number: active.number + 1, hardState: durable.hardState, start: durable.start, last: durable.last,
                                   capacityBytes: Self.capacity(toHold: bytes, options, in: directory, on: disk))
        active = try Self.startSegment(header, after: active.batch, previous: active.chain.previous, directory: directory, disk: disk)
        shape.segments.append((active.number, .zero))
        statistics.segmentsStarted += 1
        statistics.bytesWritten += active.offset
    }

    /// Creates a segment that holds its header. It appears under its name only when complete: written and synced
    /// under a temporary name, renamed, directory synced.
    static func startSegment(_ header: SegmentHeader, after batch: UInt64, previous: UInt32, directory: String, disk: any Disk) throws(DiskError) -> ActiveSegment {
        let path = directory + "/" + RecordFormat.fileName(segment: header.number)
        let temporary = path + RecordFormat.temporarySuffix
        if try disk.exists(temporary) { try disk.remove(temporary) }
        let file = try disk.open(temporary, .new)
        do throws(DiskError) {
            try file.preallocate(header.capacityBytes)
            let records = RecordBuffer(capacity: 4096)
            records.append(header)
            let chain = records.seal(batch: batch + 1, offset: 0, seed: RecordFormat.segmentSeed, chain: RecordChain(previous: previous))
            try file.write(records.bytes, at: 0)
            try file.sync()
            try disk.rename(temporary, to: path)
            if !planted(.leavesSegmentNameUnsynced) { try disk.syncDirectory(directory) }
            return ActiveSegment(number: header.number, file: file, capacity: header.capacityBytes, offset: UInt64(records.count),
                                 seed: chain.previous, chain: chain, batch: batch + 1, isFresh: true)
        } catch {
            file.close()
            throw error
        }
    }

    func path(ofSegment number: UInt64) -> String { directory + "/" + RecordFormat.fileName(segment: number) }

    // MARK: Creating

    /// Whether the directory holds a log (of whatever state). False while an interrupted `create` has left only its temporary file.
    public static func exists(directory: String, disk: any Disk) throws(LogError) -> Bool {
        do throws(DiskError) {
            guard try disk.exists(directory) else { return false }
            return try disk.list(directory).contains { RecordFormat.segmentNumber($0) != nil }
        } catch {
            throw .disk(error)
        }
    }

    /// Whose log is in the directory; nil when there is none, or none whose newest header can be read: opening it says what is wrong.
    public static func identity(directory: String, disk: any Disk) throws(LogError) -> LogIdentity? {
        guard try exists(directory: directory, disk: disk) else { return nil }
        do throws(DiskError) {
            guard let name = try disk.list(directory).last(where: { RecordFormat.segmentNumber($0) != nil }) else { return nil }
            let file = try disk.open(directory + "/" + name, .existing)
            defer { file.close() }
            let bytes = try file.read(at: 0, count: RecordFormat.segmentRecordSize)
            return bytes.withUnsafeBytes { raw in
                guard let header = RecordHeader(raw, at: 0, seed: RecordFormat.segmentSeed), header.totalSize <= raw.count, header.type == RecordType.segment.rawValue,
                      header.length == RecordFormat.segmentPayloadSize else { return nil }
                let payload = UnsafeRawBufferPointer(rebasing: raw[RecordFormat.headerSize..<header.totalSize])
                return CRC32C.checksum(payload) == header.payloadChecksum ? SegmentHeader(reading: payload).identity : nil
            }
        } catch {
            throw .disk(error)
        }
    }

    /// Creates an empty log that starts behind `start` (a restored snapshot's position, else zero). Either complete and
    /// durable, or `exists` still says no. Missing directories are created.
    public static func create(directory: String, disk: any Disk, identity: LogIdentity, options: LogOptions = LogOptions(),
                              hardState: HardState = HardState(), start: LogPosition = .zero) throws(LogError) -> WriteAheadLog {
        if try exists(directory: directory, disk: disk) { throw .alreadyExists(directory: directory) }
        do throws(DiskError) {
            try makeDurableDirectory(directory, disk)
            let header = SegmentHeader(identity: identity, number: 1, hardState: hardState, start: start, last: start,
                                       capacityBytes: capacity(toHold: 0, options, in: directory, on: disk))
            let active = try startSegment(header, after: 0, previous: 0, directory: directory, disk: disk)
            var shape = LogShape(hardState: hardState, start: start, last: start)
            shape.segments = [(1, .zero)]
            return WriteAheadLog(directory: directory, disk: disk, identity: identity, options: options, shape: shape, active: active)
        } catch {
            throw .disk(error)
        }
    }

    /// Creates the directory with its parents; each new name is synced in the directory above it.
    private static func makeDurableDirectory(_ directory: String, _ disk: any Disk) throws(DiskError) {
        var created: [String] = []
        var path = directory
        // The last level is synced even if it is there: an earlier attempt may have died between creating and syncing.
        created.append(path)
        while let parent = parentDirectory(path), try !disk.exists(parent) {
            created.append(parent)
            path = parent
        }
        try disk.makeDirectory(directory)
        for path in created {
            if let parent = parentDirectory(path) { try disk.syncDirectory(parent) }
        }
    }

    /// nil at the top ("/" or "." for a relative name is given as such).
    public static func parentDirectory(_ path: String) -> String? {
        var text = Array(path.utf8)
        while text.count > 1, text.last == UInt8(ascii: "/") { text.removeLast() }
        if text == [UInt8(ascii: "/")] || text == [UInt8(ascii: ".")] || text.isEmpty { return nil }
        guard let slash = text.lastIndex(of: UInt8(ascii: "/")) else { return "." }
        return slash == 0 ? "/" : String(decoding: text[..<slash], as: UTF8.self)
    }
}
