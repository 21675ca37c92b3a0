import Base

/// A call of `KV.RangeStream`: what of its range is still to be sent. Confined to one thread.
///
/// Nothing is held between two parts but this: each is read from the store as it is then, at the revision of the first. So a client that takes
/// its time costs a part of memory and no old state, and hears of a compaction that was faster.
public final class RangeStream {
    /// What is left: the key moves on, and the revision is the first part's.
    public private(set) var rest: RangeRequest
    private let limit: Int64
    private var sent: Int64 = 0
    private var partLimit: Int64
    /// The store's when the stream began; the answer's, whatever revision was asked for.
    private var revision: Revision?

    /// etcd's first part.
    private static let firstPartLimit: Int64 = 10

    public init(_ request: RangeRequest) {
        rest = request
        limit = request.limit > 0 ? request.limit : .max
        partLimit = min(RangeStream.firstPartLimit, limit)
    }

    public static func validate(_ request: RangeRequest) throws(ServiceError) {
        try request.validate()
        guard request.sortOrder == .none || request.sortTarget == .key && request.sortOrder == .ascending else {
            throw ServiceError(.unimplemented, "RangeStream does not support custom sort orders")
        }
        let filters = [request.minModRevision, request.maxModRevision, request.minCreateRevision, request.maxCreateRevision]
        guard filters.allSatisfy({ $0 == .zero }) else { throw ServiceError(.unimplemented, "RangeStream does not support revision filters") }
    }

    /// The next message, and whether it is the last.
    /// - Parameter target: bytes that a part should have. Their number of keys follows it as in etcd; one that is twice as large all the same
    ///   ends there.
    public func next(
        _ snapshot: StoreSnapshot, _ header: ResponseHeader, target: Int, reader: any BackendReader
    ) throws(ServiceError) -> (message: [UInt8], isLast: Bool) {
        let revision = revision ?? snapshot.revision
        if self.revision == nil {
            self.revision = revision
            if rest.revision.rawValue <= 0, !planted(.streamsFollowTheStore) { rest.revision = revision }
        }
        var header = header
        header.revision = revision
        if rest.countOnly { return (RangeStream.message([], (header, false, try count(snapshot, reader))), true) }

        var body = ByteWriter(capacity: 4_096)
        let part = try snapshot.rangePart(rest, limit: Int(clamping: partLimit), maxBytes: 2 * target, reader: reader, into: &body)
        sent += Int64(part.count)
        guard let next = part.next else { return (RangeStream.message(body.bytes, (header, false, sent)), true) }
        rest.key = next
        if sent == limit { return (RangeStream.message(body.bytes, (header, true, sent + (try count(snapshot, reader)))), true) }
        if body.bytes.count < target / 2 { partLimit *= 2 } else if body.bytes.count > target * 2 { partLimit = max(partLimit / 2, 1) }
        partLimit = min(partLimit, limit - sent)
        return (RangeStream.message(body.bytes, nil), false)
    }

    /// The same, for an owner that may lack the memory.
    /// - Returns: nil if the message has more than `maxBytes`. The next call then makes that part again.
    package func next(
        _ snapshot: StoreSnapshot, _ header: ResponseHeader, target: Int, maxBytes: Int, reader: any BackendReader
    ) throws(ServiceError) -> (message: [UInt8], isLast: Bool)? {
        let before: (RangeRequest, Revision?, Int64, Int64) = (rest, revision, sent, partLimit)
        let part: (message: [UInt8], isLast: Bool) = try next(snapshot, header, target: target, reader: reader)
        guard part.message.count > maxBytes else { return part }
        (rest, revision, sent, partLimit) = before
        return nil
    }

    /// Keys in what is left.
    private func count(_ snapshot: StoreSnapshot, _ reader: any BackendReader) throws(ServiceError) -> Int64 {
        var request = rest
        request.countOnly = true
        return try snapshot.range(request, reader: reader).count
    }

    /// A RangeStreamResponse. Only the last one says more than key-values.
    private static func message(_ kvs: [UInt8], _ end: (header: ResponseHeader, more: Bool, count: Int64)?) -> [UInt8] {
        var front = ByteWriter(), back = ByteWriter()
        if let end {
            end.header.encodeAsField(into: &front)
            back.writeField(3, end.more)
            back.writeField(4, end.count)
        }
        var message = ByteWriter(capacity: front.bytes.count + kvs.count + back.bytes.count + 12)
        message.writeTag(1, .lengthDelimited)
        message.writeVarint(UInt64(front.bytes.count + kvs.count + back.bytes.count))
        message.write(front.bytes)
        message.write(kvs)
        message.write(back.bytes)
        return message.bytes
    }
}
