import Base

/// The beginning of a range, as far as a piece of an answer goes.
public struct RangePart: Hashable, Sendable {
    /// Key-values that were written.
    public var count = 0
    /// Where the rest begins; nil: this was all.
    public var next: [UInt8]?
}

extension StoreSnapshot {
    /// The size of a part is estimated from so many keys.
    private static let sampledKeys = 32
    private static let maxReservedBytes = 1 << 20

    /// Writes key-values in key order, as fields of a RangeResponse, until there are `limit` of them or they have `maxBytes`. Costs what it
    /// writes, at any revision: nothing behind the part is looked at but the next key. Order, filters and limit of `request` play no part.
    ///
    /// Errors as for `range`. On a throw `writer` may have got some.
    public func rangePart(
        _ request: RangeRequest, limit: Int, maxBytes: Int, reader: any BackendReader, into writer: inout ByteWriter
    ) throws(ServiceError) -> RangePart {
        let at = request.revision.rawValue <= 0 ? revision : request.revision
        guard at <= revision else { throw .futureRev }
        guard at >= compactRevision else { throw .compacted }
        let start = writer.bytes.count
        var part = RangePart()
        var fault: ReadFault?
        /// The last key's, whose value is written once the next one is on its way.
        var waiting: StoredChange?
        func writeWaiting() throws(ReadFault) {
            guard let change = waiting else { return }
            waiting = nil
            try withValue(change, reader) { writer.appendKeyValue($0, withoutValue: nil) }
        }
        let bounds = KeyBounds(request.range)
        index.forEach(in: bounds, skipsDead: at == revision) { key, entry in
            guard let change = entry.pointee.visible(at: at.rawValue) else { return true }
            do throws(ReadFault) {
                if !request.keysOnly { expectValue(change, reader) }
                try writeWaiting()
                if part.count == StoreSnapshot.sampledKeys {
                    // A buffer that grows by doubling copies the answer once more.
                    let each = (writer.bytes.count - start) / part.count + 1, keys = min(limit, index.liveCount(in: bounds))
                    writer.bytes.reserveCapacity(start + min(each * keys * 17 / 16, min(maxBytes, StoreSnapshot.maxReservedBytes) + 2 * each))
                }
                guard part.count < limit, writer.bytes.count - start < maxBytes else {
                    part.next = [UInt8](key)
                    return false
                }
                if request.keysOnly {
                    try append(request, key: key, entry, change, reader: reader, into: &writer)
                } else {
                    waiting = change
                }
            } catch {
                fault = error
                return false
            }
            part.count += 1
            return true
        }
        if fault == nil { do throws(ReadFault) { try writeWaiting() } catch { fault = error } }
        if let fault { throw fault.serviceError }
        return part
    }
}
