import Algorithms
import Base
import Log
import Raft
import Server

/// The entries of a log whose checksums are right, also those behind damage. Memory holds only their places, and one
/// segment while it is read.
struct SalvagedLog {
    private struct Slot {
        var position: LogPosition
        var file: UInt32
        var offset: UInt32
        var length: UInt32
    }

    private(set) var files: [SourceFile] = []
    /// The highest index that any record names. Entries up to it have existed.
    private(set) var reach = LogIndex.zero
    /// Entries up to here are known to be committed. Our log does not record it.
    private(set) var commit = LogIndex.zero
    /// Entries may have followed the last one.
    private(set) var isEndLost = false
    /// A new leader's entries follow damage here, so lost records may have replaced the entries before.
    private(set) var mayBeReplacedThrough = LogIndex.zero
    private(set) var damagedSegments: [String] = []
    private let engine: MemberDirectory.Engine
    /// Ascending, with gaps where entries are lost.
    private var slots: [Slot] = []
    private var isAfterDamage = false

    /// A segment has 64 MB and one more batch. Bytes beyond this limit count as damage.
    private static let maxSegmentBytes: UInt64 = 320 << 20
    /// Both engines reserve zeros behind the last record. A last segment without them was cut, or has a successor.
    private static let minReserveBytes = 64

    /// etcd repairs a log by cutting it at the first torn record. Its copy from before may reach further.
    static func read(_ directory: MemberDirectory, _ meter: Meter) throws(SnapshotError) -> SalvagedLog {
        let log = try SalvagedLog(directory.segments, directory.engine, meter)
        guard let broken = directory.brokenSegments.last, case let name = String(broken.dropLast(".broken".count)),
            directory.segments.allSatisfy({ $0 <= name })
        else { return log }
        var before = try SalvagedLog(directory.segments.filter { $0 < name } + [broken], directory.engine, meter)
        before.isEndLost = true
        return before.last > log.last ? before : log
    }

    private init(_ paths: [String], _ engine: MemberDirectory.Engine, _ meter: Meter) throws(SnapshotError) {
        self.engine = engine
        for path in paths { files.append(try SourceFile(path)) }
        let total = files.reduce(0) { $0 + $1.size }
        var done: UInt64 = 0
        for (number, file) in files.enumerated() {
            meter.show("reading the log", done, of: total)
            done += file.size
            let bytes = file.read(at: 0, count: Int(min(file.size, Self.maxSegmentBytes))) ?? []
            bytes.withUnsafeBytes { raw in
                let end = Self.endOfContent(raw)
                isEndLost = end == 0 || raw.count - end < Self.minReserveBytes
                switch engine {
                case .etcd: scanEtcd(raw, to: end, UInt32(number))
                case .quarterdeck: scanOwn(UnsafeRawBufferPointer(rebasing: raw[..<end]), UInt32(number))
                }
            }
            if bytes.count < file.size { noteDamage(in: UInt32(number)) }
        }
        if isAfterDamage { isEndLost = true }
    }

    // MARK: Entries

    var last: LogIndex { slots.last?.position.index ?? .zero }

    func term(at index: LogIndex) -> Term? { slot(at: index)?.position.term }

    /// Whether no entry is missing behind this one, up to the last.
    func continues(_ index: LogIndex) -> Bool { index >= last || slots(after: index).count == index.distance(to: last) }

    /// The index behind which no entry is missing.
    var startOfLastRun: LogIndex {
        let place = slots.indices.partitioningIndex { continues(slots[$0].position.index.previous) }
        return place < slots.count ? slots[place].position.index.previous : .zero
    }

    /// The indexes of the entries that follow.
    func indexes(after index: LogIndex) -> some RandomAccessCollection<LogIndex> {
        slots(after: index).lazy.map(\.position.index)
    }

    /// nil: the entry is lost, or cannot be decoded.
    func request(at index: LogIndex) -> LoggedRequest? {
        guard let slot = slot(at: index),
            let bytes = files[Int(slot.file)].read(at: UInt64(slot.offset), count: Int(slot.length))
        else { return nil }
        return try? bytes.withUnsafeBytes { raw in
            switch engine {
            case .etcd: try LoggedRequest(etcd: EtcdFields(ByteReader(raw)))
            case .quarterdeck: try SegmentSalvage.entry(in: raw).map(LoggedRequest.init)
            }
        }
    }

    private func slot(at index: LogIndex) -> Slot? {
        let place = slots.partitioningIndex { $0.position.index >= index }
        return place < slots.count && slots[place].position.index == index ? slots[place] : nil
    }

    private func slots(after index: LogIndex) -> ArraySlice<Slot> {
        slots[slots.partitioningIndex { $0.position.index > index }...]
    }

    // MARK: Segments

    private mutating func scanOwn(_ raw: UnsafeRawBufferPointer, _ file: UInt32) {
        SegmentSalvage.scan(raw) { finding in
            switch finding {
            case .entry(let position, let record): append(position, file, record)
            case .reached(let position): noteReach(position.index)
            case .reset(let position):
                slots = []
                reach = .zero
                noteReach(position.index)
            case .trailer: isEndLost = true
            case .other: break
            case .damage: noteDamage(in: file)
            }
        }
    }

    /// etcd's checksum runs through all records. Behind damage it continues from the value that a record has stored,
    /// so the first record there is lost too.
    private mutating func scanEtcd(_ raw: UnsafeRawBufferPointer, to end: Int, _ file: UInt32) {
        var offset = 0
        var seeds: [UInt32] = []
        while offset < end {
            var segment = ByteReader(raw, offset: offset, count: raw.count - offset)
            guard let record = try? EtcdLogRecord(from: &segment), let kind = record.kind, segment.offset % 8 == 0
            else {
                noteDamage(in: file)
                offset += 8
                continue
            }
            offset = segment.offset
            let place = record.data.offset..<record.data.end
            let sums = seeds.map { CRC32C.checksum(UnsafeRawBufferPointer(rebasing: raw[place]), seed: $0) }
            seeds = [record.checksum]
            if kind == .checksum, place.isEmpty { continue }
            guard sums.contains(record.checksum), let fields = try? EtcdFields(record.data) else {
                // Either the data or the stored checksum is wrong.
                seeds += sums.prefix(1)
                noteDamage(in: file)
                continue
            }
            take(kind, fields, file, place)
        }
    }

    private mutating func take(_ kind: EtcdLogRecord.Kind, _ fields: EtcdFields, _ file: UInt32, _ place: Range<Int>) {
        switch kind {
        case .entry:
            // The checksum does not cover the kind of a record. A hard state would read as an empty change of members.
            guard fields.entry.kind == 0 || !fields.payload.isEmpty else { return noteDamage(in: file) }
            append(LogPosition(index: LogIndex(fields.entry.index), term: Term(fields.entry.term)), file, place)
        case .hardState where fields.payload.isEmpty && fields.commit < Revision.limit.rawValue:
            commit = max(commit, LogIndex(fields.commit))
            noteReach(commit)
        case .snapshot where fields.payload.isEmpty && fields.snapshot.index < Revision.limit.rawValue:
            let (index, term) = (LogIndex(fields.snapshot.index), Term(fields.snapshot.term))
            guard index > .zero else { return }
            // A restore writes a snapshot of term 1. The entries before it did not make the keys.
            if term == Term(1) { slots.removeAll { $0.position.index <= index } }
            // A leader's snapshot replaces the entries that were not committed.
            if index > commit, self.term(at: index) != term { slots.removeLast(slots(after: commit).count) }
            commit = max(commit, index)
            noteReach(index)
        case .metadata where fields.payload.isEmpty: break
        default: noteDamage(in: file)
        }
    }

    private mutating func append(_ position: LogPosition, _ file: UInt32, _ place: Range<Int>) {
        guard position.index > .zero, position.index.rawValue < Revision.limit.rawValue else {
            return noteDamage(in: file)
        }
        if position.index <= last {
            // A new leader has replaced the entries from here on.
            slots.removeLast(slots(after: position.index.previous).count)
            reach = commit
        }
        if isAfterDamage, let before = slots.last?.position, before.term < position.term {
            mayBeReplacedThrough = before.index
        }
        isAfterDamage = false
        slots.append(
            Slot(position: position, file: file, offset: UInt32(place.lowerBound), length: UInt32(place.count)))
        noteReach(position.index)
    }

    private mutating func noteReach(_ index: LogIndex) {
        if index.rawValue < Revision.limit.rawValue { reach = max(reach, index) }
    }

    private mutating func noteDamage(in file: UInt32) {
        isAfterDamage = true
        if damagedSegments.last != files[Int(file)].path { damagedSegments.append(files[Int(file)].path) }
    }

    /// The offset behind the last byte that is not zero.
    private static func endOfContent(_ raw: UnsafeRawBufferPointer) -> Int {
        let zeros = [UInt8](repeating: 0, count: 4_096)
        var end = raw.count
        zeros.withUnsafeBytes { zeros in
            while end >= zeros.count,
                compareBytes(UnsafeRawBufferPointer(rebasing: raw[end - zeros.count..<end]), zeros) == 0
            {
                end -= zeros.count
            }
        }
        while end > 0, raw[end - 1] == 0 { end -= 1 }
        return end
    }
}
