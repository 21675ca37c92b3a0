import Base

/// What the answer to a range still lacks.
public struct RangeRest: Sendable {
    /// From the next key on.
    fileprivate var request: RangeRequest
    fileprivate let whole: KeyRange
    /// Key-values that may still come.
    fileprivate var room: Int
    fileprivate var written: Int64 = 0

    init(_ request: RangeRequest) {
        self.request = request
        whole = request.range
        room = request.fetchLimit ?? .max
    }
}

extension StoreSnapshot {
    /// The other `rangeEncoded`, for an answer that may be large: ends once about `maxBytes` are written. The parts behind each other are what
    /// it writes at one go.
    /// - Returns: what `goOn` continues; nil: that was all. A range that is sorted or filtered is always written at one go.
    public func rangeEncoded(
        _ request: RangeRequest, header: ResponseHeader, maxBytes: Int, reader: any BackendReader, into writer: inout ByteWriter
    ) throws(ServiceError) -> RangeRest? {
        guard isDivisible(request) else {
            try rangeEncoded(request, header: header, reader: reader, into: &writer)
            return nil
        }
        let start = writer.bytes.count
        header.at(revision).encodeAsField(into: &writer)
        do throws(ServiceError) {
            return try goOn(RangeRest(request), maxBytes: maxBytes, reader: reader, into: &writer)
        } catch {
            writer.bytes.removeSubrange(start...)
            throw error
        }
    }

    /// The next part. Errors as for `range`; on a throw `writer` may have got some.
    public func goOn(_ rest: RangeRest, maxBytes: Int, reader: any BackendReader, into writer: inout ByteWriter) throws(ServiceError) -> RangeRest? {
        let part = try rangePart(rest.request, limit: rest.room, maxBytes: maxBytes, reader: reader, into: &writer)
        var rest = rest
        rest.written += Int64(part.count)
        if let next = part.next, part.count < rest.room {
            rest.request.key = next
            rest.room -= part.count
            return rest
        }
        writer.writeField(3, part.next != nil)
        writer.writeField(4, part.next == nil ? rest.written : Int64(index.liveCount(in: KeyBounds(rest.whole))))
        return nil
    }

    /// Whether the answer is made key by key. With a limit, its count is that of all keys, which only the newest revision has at hand.
    func isDivisible(_ request: RangeRequest) -> Bool {
        !request.rangeEnd.isEmpty && !request.countOnly && request.isInKeyOrder && !request.hasFilter
            && (request.fetchLimit == nil || request.revision.rawValue <= 0 || request.revision == revision)
    }
}
