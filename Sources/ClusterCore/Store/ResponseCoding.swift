import Base

// Protobuf coding of the answers (etcd-api.md §3.3). Clients decode answers themselves.

extension ResponseHeader {
    /// The header's fields, without tag and length.
    public func encodeFields(into writer: inout ByteWriter) {
        withUnsafeTemporaryAllocation(byteCount: 4 * FieldWriter.maxNumberBytes, alignment: 1) { room in
            var fields = FieldWriter(room)
            fields.write(1, clusterID.rawValue)
            fields.write(2, memberID.rawValue)
            fields.write(3, revision.rawValue)
            fields.write(4, raftTerm.rawValue)
            writer.write(UnsafeRawBufferPointer(start: room.baseAddress, count: fields.count))
        }
    }

    /// As field 1 of a response, which is where every response has it.
    public func encodeAsField(into writer: inout ByteWriter) {
        writer.writeMessage(1) { encodeFields(into: &$0) }
    }

    func at(_ revision: Revision) -> ResponseHeader {
        var header = self
        header.revision = revision
        return header
    }
}
