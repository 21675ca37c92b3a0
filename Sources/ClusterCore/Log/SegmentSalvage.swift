import Base
import Raft

/// Reads every intact record of a segment, also those behind damage. A member must never start from this: it is for the
/// rescue of its keys.
package enum SegmentSalvage {
    package enum Finding {
        /// `record` is the place of its bytes, for `entry(in:)`.
        case entry(LogPosition, record: Range<Int>)
        /// The log has reached this position. A segment's header has it.
        case reached(LogPosition)
        /// A snapshot has replaced all entries.
        case reset(LogPosition)
        /// The segment has a successor.
        case trailer
        /// A record that matters only to consensus.
        case other
        case damage
    }

    package static func isSegment(_ name: String) -> Bool { RecordFormat.segmentNumber(name) != nil }
    package static func entry(in record: UnsafeRawBufferPointer) -> Entry? { Entry(record: record) }

    /// - Parameter raw: the segment, without the zeros at its end.
    package static func scan(_ raw: UnsafeRawBufferPointer, _ visit: (Finding) -> Void) {
        guard let seed = seed(of: raw) else { return visit(.damage) }
        var offset = 0
        var endsBatch = true
        while offset < raw.count {
            guard let header = RecordHeader(raw, at: offset, seed: offset == 0 ? RecordFormat.segmentSeed : seed),
                offset + header.totalSize <= raw.count
            else {
                visit(.damage)
                offset += 8
                continue
            }
            let start = offset + RecordFormat.headerSize
            offset += header.totalSize
            let isIntact =
                CRC32C.checksum(UnsafeRawBufferPointer(rebasing: raw[start..<offset])) == header.payloadChecksum
            visit(isIntact ? finding(header, raw, start..<start + header.length) : .damage)
            endsBatch = header.endsBatch
        }
        if !endsBatch { visit(.damage) }
    }

    private static func finding(_ header: RecordHeader, _ raw: UnsafeRawBufferPointer, _ place: Range<Int>) -> Finding {
        guard header.version == RecordFormat.version else { return .damage }
        let payload = UnsafeRawBufferPointer(rebasing: raw[place])
        var position: LogPosition { LogPosition(index: LogIndex(payload.u64(0)), term: Term(payload.u64(8))) }
        return switch RecordType(rawValue: header.type) {
        case .entry where payload.count >= RecordFormat.entryFixedSize: .entry(position, record: place)
        case .reset where payload.count == RecordFormat.positionPayloadSize: .reset(position)
        case .segment where payload.count == RecordFormat.segmentPayloadSize:
            .reached(SegmentHeader(reading: payload).last)
        case .trailer: .trailer
        case .hardState, .start: .other
        default: .damage
        }
    }

    /// The checksum of the segment's header. If that is damaged, it is computed from two records that agree on it.
    private static func seed(of raw: UnsafeRawBufferPointer) -> UInt32? {
        if let header = RecordHeader(raw, at: 0, seed: RecordFormat.segmentSeed) { return header.checksum }
        var previous: UInt32?
        for offset in stride(from: 8, through: raw.count - RecordFormat.headerSize, by: 8)
        where raw.u32(offset) == RecordFormat.magic {
            let seed = seed(ofHeaderAt: offset, raw)
            if seed == previous { return seed }
            previous = seed
        }
        return nil
    }

    /// Runs CRC-32C backwards over a record's header.
    private static func seed(ofHeaderAt offset: Int, _ raw: UnsafeRawBufferPointer) -> UInt32 {
        let polynomial: UInt32 = 0x82f6_3b78
        var register = ~raw.u32(offset + RecordFormat.checkedHeaderSize)
        for byte in raw[offset..<offset + RecordFormat.checkedHeaderSize].reversed() {
            for _ in 0..<8 { register = register >> 31 == 1 ? (register ^ polynomial) << 1 | 1 : register << 1 }
            register ^= UInt32(byte)
        }
        return RecordFormat.headerSeed(~register, offset: UInt64(offset))
    }
}
