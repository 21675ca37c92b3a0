import Base

@testable import Store

// The results of writes as values, and their encoding. A member writes its responses without them.

public struct PutResult: Hashable, Sendable {
    public var revision: Revision
    /// The encoded key-value before the put, if asked for and present.
    public var previous: [UInt8]?
}

public struct DeleteRangeResult: Hashable, Sendable {
    public var revision: Revision
    public var deleted: Int64 = 0
    public var previous = EncodedKeyValues()
}

public struct TxnResult: Hashable, Sendable {
    public var revision: Revision
    public var succeeded: Bool
    public var responses: [OpResult]
}

/// The answer to one operation of a transaction. Its header carries only a revision; a nested transaction's header is
/// present and empty. (etcd-api.md §4.4, A.3)
public indirect enum OpResult: Hashable, Sendable {
    case none
    case range(RangeResult)
    case put(PutResult)
    case deleteRange(DeleteRangeResult)
    case txn(TxnResult)
}

extension RangeResult {
    /// A whole RangeResponse. The header's revision is the result's.
    public func encode(header: ResponseHeader, into writer: inout ByteWriter) {
        writer.bytes.reserveCapacity(writer.bytes.count + kvs.bytes.count + 64)
        header.at(revision).encodeAsField(into: &writer)
        writer.write(kvs.bytes)
        writer.writeField(3, more)
        writer.writeField(4, count)
    }
}

extension PutResult {
    /// A whole PutResponse. The header's revision is the result's.
    public func encode(header: ResponseHeader, into writer: inout ByteWriter) {
        header.at(revision).encodeAsField(into: &writer)
        if let previous {
            writer.writeTag(2, .lengthDelimited)
            writer.writeCounted(previous)
        }
    }
}

extension DeleteRangeResult {
    /// A whole DeleteRangeResponse. The header's revision is the result's.
    public func encode(header: ResponseHeader, into writer: inout ByteWriter) {
        header.at(revision).encodeAsField(into: &writer)
        writer.writeField(2, deleted)
        writer.write(previous.bytes)
    }
}

extension TxnResult {
    /// A whole TxnResponse. The header's revision is the result's.
    public func encode(header: ResponseHeader, into writer: inout ByteWriter) {
        header.at(revision).encodeAsField(into: &writer)
        encodeBody(into: &writer)
    }

    fileprivate func encodeBody(into writer: inout ByteWriter) {
        writer.writeField(2, succeeded)
        for response in responses { writer.writeMessage(3) { response.encode(into: &$0) } }
    }
}

extension OpResult {
    /// A ResponseOp's fields.
    func encode(into writer: inout ByteWriter) {
        switch self {
        case .none: break
        case .range(let result): writer.writeMessage(1) { result.encode(header: ResponseHeader(), into: &$0) }
        case .put(let result): writer.writeMessage(2) { result.encode(header: ResponseHeader(), into: &$0) }
        case .deleteRange(let result): writer.writeMessage(3) { result.encode(header: ResponseHeader(), into: &$0) }
        case .txn(let result):
            writer.writeMessage(4) { inner in
                inner.writeMessage(1) { _ in }
                result.encodeBody(into: &inner)
            }
        }
    }
}
