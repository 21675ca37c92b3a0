import Base
import Raft

/// Reads durable entries from the files of an open log, beside its writer. Any thread may use it if `Disk` allows that.
///
/// It keeps no file open between calls, so it does not delay the removal of a segment. A segment that is removed or
/// truncated during a read makes that read fail.
package struct LogReader: Sendable {
    let directory: String
    let disk: any Disk
    let locations: EntryLocations

    /// Reads consecutive entries and verifies their checksums. The cost is linear in the bytes returned.
    /// - Parameter maxBytes: the limit for the entries' `cost`. The first entry is returned even if it is larger.
    /// - Returns: no entries if the log does not have the first one.
    package func entries(from: LogIndex, through: LogIndex, maxBytes: Int) throws(LogError) -> [Entry] {
        var result: [Entry] = []
        var bytes = 0
        var next = from
        var open: (segment: UInt64, file: any DiskFile)?
        defer { open?.file.close() }
        while next <= through, bytes < maxBytes || result.isEmpty {
            let wanted = next
            guard let span = locations.spans.withLock({ $0.span(of: wanted) }) else { break }
            // A single large entry that does not fit is not read in vain.
            if !result.isEmpty, span.bytes > max(EntrySpans.maxSpanBytes, maxBytes - bytes) { break }
            let path = directory + "/" + RecordFormat.fileName(segment: span.segment)
            let raw: [UInt8]
            do throws(DiskError) {
                if open?.segment != span.segment {
                    open?.file.close()
                    open = nil
                    open = (span.segment, try disk.open(path, .reading))
                }
                raw = try open!.file.read(at: UInt64(span.offset), count: span.bytes)
            } catch {
                throw .disk(error)
            }
            let decoded = try raw.withUnsafeBytes { Self.decode($0, span, path: path) }.get()
            for entry in decoded where entry.index >= next {
                guard entry.index <= through, result.isEmpty || bytes + entry.cost <= maxBytes else { return result }
                result.append(entry)
                bytes += entry.cost
            }
            next = span.last.next
        }
        return result
    }

    package func entries(for read: LogRead) throws(LogError) -> [Entry] {
        try entries(from: read.from, through: read.through, maxBytes: read.maxBytes)
    }

    /// The entries from `span.first` to `span.last`.
    private static func decode(
        _ raw: UnsafeRawBufferPointer, _ span: EntrySpan, path: String
    ) -> Result<[Entry], LogError> {
        var entries: [Entry] = []
        var offset = 0
        func damaged(_ detail: String) -> Result<[Entry], LogError> {
            .failure(.damaged(segment: path, offset: UInt64(span.offset + offset), detail: detail))
        }
        while offset < span.bytes {
            guard let header = RecordHeader(raw, at: offset, seed: span.seed, fileOffset: span.offset),
                offset + header.totalSize <= raw.count
            else { return damaged("unreadable record") }
            let start = offset + RecordFormat.headerSize
            let body = UnsafeRawBufferPointer(rebasing: raw[start..<offset + header.totalSize])
            guard CRC32C.checksum(body) == header.payloadChecksum else {
                return damaged("a record does not match its checksum")
            }
            if header.type == RecordType.entry.rawValue {
                guard let entry = Entry(record: UnsafeRawBufferPointer(rebasing: body[..<header.length])) else {
                    return damaged("an entry that cannot be decoded")
                }
                while let last = entries.last, last.index >= entry.index { entries.removeLast() }
                guard entry.index == entries.last?.index.next ?? span.first else {
                    return damaged("entry \(entry.index.rawValue) is out of sequence")
                }
                entries.append(entry)
            }
            offset += header.totalSize
        }
        while let last = entries.last, last.index > span.last { entries.removeLast() }
        return entries.last?.index == span.last ? .success(entries) : damaged("entry \(span.last.rawValue) is missing")
    }
}

extension Entry {
    /// Decodes the payload of an entry's record.
    init?(record: UnsafeRawBufferPointer) {
        guard record.count >= RecordFormat.entryFixedSize, let kind = Kind(rawValue: record[24]) else { return nil }
        self.init(
            index: LogIndex(record.u64(0)), term: Term(record.u64(8)), kind: kind,
            proposedAt: WallTime(milliseconds: Int64(bitPattern: record.u64(16))),
            payload: [UInt8](UnsafeRawBufferPointer(rebasing: record[RecordFormat.entryFixedSize...])))
    }
}

extension WriteAheadLog {
    package var reader: LogReader { LogReader(directory: directory, disk: disk, locations: locations) }

    /// Describes the durable entries from `start` up to `index`, for `RaftRestart.stored`.
    package func storedLog(through index: LogIndex) -> StoredLog {
        locations.spans.withLock { $0 }.storedLog(after: start, through: index)
    }
}
