import Base
import QuarterdeckModel
import Server
import Store

/// Changes of the cluster, from one revision to another without a gap.
/// (docs/reference/backup.md has the form of the file.)
struct Delta: Hashable, Sendable {
    /// A change of a key, as the store keeps it.
    struct Change: Hashable, Sendable {
        var revision: Int64
        var isDeletion: Bool
        /// An encoded `mvccpb.KeyValue`; of a deletion with nothing but the key.
        var stored: [UInt8]
        var lease: Int64 = 0

        var key: [UInt8] {
            stored.withUnsafeBytes { raw in
                var reader = ByteReader(raw)
                // Whatever was decoded or encoded here begins with its key.
                guard let tag = try? reader.readTag(), tag == (1, .lengthDelimited) else { return [] }
                return (try? reader.readCounted()) ?? []
            }
        }
    }

    /// Changes that were heard of together.
    struct Arrival: Hashable, Sendable {
        /// They happened by then.
        var at: Moment
        /// And after this moment: then there was none of them yet.
        var since: Moment
        /// Whole revisions, ascending; those of one in their order.
        var changes: [Change]
        /// As the cluster reported it after these changes. nil: a version before 2.0 has written the file.
        var accounts: AccountsVersion?
    }

    var timeline: Timeline
    var from: Int64
    var through: Int64
    /// By then nothing newer than `through` had happened.
    var until: Moment
    var arrivals: [Arrival]
    /// Those that keys refer to and that were granted meanwhile, as far as they were still there to ask.
    var leases: [LeaseRecord] = []
}

// MARK: The form

extension Delta {
    private static let magic = Array("QDDELTA".utf8) + [1]
    private static let headBytes = magic.count + 4
    /// More than a delta and the largest transaction can have.
    private static let limitBytes = 1 << 30

    /// "QDDELTA", version 1, length (4, little-endian), and a protobuf message. Files may have several, one behind the other.
    var encoded: [UInt8] {
        var writer = ByteWriter(capacity: 1_024)
        writer.write(Delta.magic)
        writer.write(UInt32(0))
        writer.writeField(1, timeline.cluster)
        writer.writeField(2, timeline.start.milliseconds)
        writer.writeField(3, from)
        writer.writeField(4, through)
        writer.writeField(5, until.milliseconds)
        for arrival in arrivals {
            // By its length, not by `writeMessage`, which would move megabytes to put it in front.
            var body = ByteWriter(capacity: 64 + arrival.changes.reduce(0) { $0 + $1.stored.count + 32 })
            body.writeField(1, arrival.at.milliseconds)
            body.writeField(2, arrival.since.milliseconds)
            for change in arrival.changes {
                body.writeMessage(3) { writer in
                    writer.writeField(1, change.revision)
                    writer.writeField(change.isDeletion ? 3 : 2, change.stored)
                }
            }
            body.writeField(4, arrival.accounts?.rawValue ?? 0)
            body.bytes.withUnsafeBytes { writer.writeEncodedMessage(6, $0) }
        }
        for lease in leases { writer.writeMessage(7) { lease.encode(into: &$0) } }
        let length = UInt32(writer.bytes.count - Delta.headBytes)
        for byte in 0..<4 { writer.bytes[Delta.magic.count + byte] = UInt8(truncatingIfNeeded: length >> (8 * UInt32(byte))) }
        return writer.bytes
    }

    private init(message raw: UnsafeRawBufferPointer) throws(DecodingFault) {
        var cluster: UInt64 = 0, start: Int64 = 0
        (from, through, until, arrivals) = (0, 0, Moment(milliseconds: 0), [])
        var reader = ByteReader(raw)
        func number(_ reader: inout ByteReader) throws(DecodingFault) -> Int64 { Int64(bitPattern: try reader.readVarint()) }
        while let (field, type) = try reader.readTag() {
            switch (field, type) {
            case (1, .varint): cluster = try reader.readVarint()
            case (2, .varint): start = try number(&reader)
            case (3, .varint): from = try number(&reader)
            case (4, .varint): through = try number(&reader)
            case (5, .varint): until = Moment(milliseconds: try number(&reader)).bounded
            case (6, .lengthDelimited):
                var body = try reader.readMessage()
                arrivals.append(try Arrival(&body))
            case (7, .lengthDelimited):
                var body = try reader.readMessage()
                leases.append(try LeaseRecord.decode(&body))
            default: try reader.skip(type)
            }
        }
        timeline = Timeline(cluster: cluster, start: Moment(milliseconds: start).bounded)
        var last = from - 1
        for change in arrivals.lazy.flatMap(\.changes) {
            guard change.revision >= max(from, last), change.revision <= through, !change.stored.isEmpty else {
                throw .malformed("revision \(change.revision) is not in its place")
            }
            last = change.revision
        }
        guard from > 0, through >= from, through < 1 << 62 else { throw .malformed("revisions \(from) to \(through)") }
    }

    /// Cuts a file into its deltas as the bytes come. Memory: one of them.
    final class Reader: ByteSink {
        private let name: BackupName
        private let take: (Delta) throws -> Void
        private var pending: [UInt8] = []
        /// What the next one begins with; nil before the first.
        private var next: Int64?

        /// - Parameter name: what the file must have: all of it, and nothing else.
        init(_ name: BackupName, _ take: @escaping (Delta) throws -> Void) {
            self.name = name
            self.take = take
        }

        func write(_ bytes: UnsafeRawBufferPointer) throws {
            pending.append(contentsOf: bytes)
            var offset = 0
            while pending.count - offset >= Delta.headBytes {
                let head = pending[offset..<offset + Delta.headBytes]
                guard head.starts(with: Delta.magic) else {
                    if head.starts(with: Delta.magic.dropLast()) {
                        throw BrokenFile(.laterForm, "\(name)", "was written by a later version (form \(head[offset + 7])): use that one")
                    }
                    throw BrokenFile(.damaged, "\(name)", "is damaged: it has something else than changes")
                }
                let length = head.suffix(4).enumerated().reduce(0) { $0 | Int($1.element) << (8 * $1.offset) }
                guard length <= Delta.limitBytes else { throw BrokenFile(.damaged, "\(name)", "is damaged: a delta of \(length) bytes") }
                guard pending.count - offset - Delta.headBytes >= length else { break }
                try take(delta(offset + Delta.headBytes..<offset + Delta.headBytes + length))
                offset += Delta.headBytes + length
            }
            pending.removeFirst(offset)
        }

        private func delta(_ range: Range<Int>) throws -> Delta {
            let delta: Delta
            do { delta = try pending.withUnsafeBytes { try Delta(message: UnsafeRawBufferPointer(rebasing: $0[range])) } } catch {
                throw BrokenFile(.damaged, "\(name)", "is damaged: \(error)")
            }
            guard case .delta(let from, let through) = name.content, delta.timeline == name.timeline, delta.from == next ?? from, delta.through <= through else {
                throw BrokenFile(.otherFile, "\(name)", "is another file: it has revisions \(delta.from) to \(delta.through) of \(delta.timeline)")
            }
            next = delta.through + 1
            return delta
        }

        func finish() throws {
            guard case .delta(_, let through) = name.content, pending.isEmpty, next == through + 1 else { throw BrokenFile(.cutOff, "\(name)", "is cut off: its end is missing") }
        }
    }
}

extension Delta.Arrival {
    fileprivate init(_ reader: inout ByteReader) throws(DecodingFault) {
        self.init(at: Moment(milliseconds: 0), since: Moment(milliseconds: 0), changes: [])
        while let (field, type) = try reader.readTag() {
            switch (field, type) {
            case (1, .varint): at = Moment(milliseconds: Int64(bitPattern: try reader.readVarint())).bounded
            case (2, .varint): since = Moment(milliseconds: Int64(bitPattern: try reader.readVarint())).bounded
            case (4, .varint): accounts = AccountsVersion(rawValue: try reader.readVarint())
            case (3, .lengthDelimited):
                var body = try reader.readMessage()
                var change = Delta.Change(revision: 0, isDeletion: false, stored: [])
                while let (field, type) = try body.readTag() {
                    switch (field, type) {
                    case (1, .varint): change.revision = Int64(bitPattern: try body.readVarint())
                    case (2, .lengthDelimited), (3, .lengthDelimited):
                        change.isDeletion = field == 3
                        let stored = try body.readCountedSlice()
                        if field == 2 { change.lease = try Delta.Arrival.lease(of: stored) }
                        change.stored = [UInt8](stored)
                    default: try body.skip(type)
                    }
                }
                changes.append(change)
            default: try reader.skip(type)
            }
        }
    }

    /// Field 6 of an `mvccpb.KeyValue`.
    private static func lease(of stored: UnsafeRawBufferPointer) throws(DecodingFault) -> Int64 {
        var reader = ByteReader(stored), lease: Int64 = 0
        while let (field, type) = try reader.readTag() { if (field, type) == (6, .varint) { lease = Int64(bitPattern: try reader.readVarint()) } else { try reader.skip(type) } }
        return lease
    }
}
