import Base

/// A reader puts its `LedgerQuery` into a field of etcd's `StatusRequest`, and the node answers with only a
/// `LedgerReport` in the same field. Both are JSON. etcd and earlier nodes skip the field and answer with their status.
package enum LedgerField {
    private static let number: UInt32 = 1_000

    package static func write(_ json: [UInt8], into writer: inout ByteWriter) { writer.writeField(number, json) }

    /// nil: the message does not have the field, or is malformed.
    package static func read(_ message: UnsafeRawBufferPointer) -> [UInt8]? {
        var reader = ByteReader(message)
        while let tag = try? reader.readTag() {
            if tag.field == number, tag.type == .lengthDelimited { return try? reader.readCounted() }
            guard (try? reader.skip(tag.type)) != nil else { return nil }
        }
        return nil
    }
}
