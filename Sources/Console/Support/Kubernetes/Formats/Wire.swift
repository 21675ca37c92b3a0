import Base

/// The wire format of protobuf: numbered fields, without names.
package enum Wire {
    package struct Field: Sendable {
        package enum Content: Sendable {
            case varint(UInt64)
            case fixed64(UInt64)
            case fixed32(UInt32)
            case bytes(ArraySlice<UInt8>)
        }

        package var number: Int
        package var content: Content
        /// With its tag, as it is stored.
        var raw: ArraySlice<UInt8>

        var payload: ArraySlice<UInt8>? { if case .bytes(let bytes) = content { bytes } else { nil } }
    }

    /// All fields in their order; nil: these bytes are no message.
    package static func fields(_ bytes: ArraySlice<UInt8>) -> [Field]? {
        bytes.withUnsafeBytes { try? fields(bytes, ByteReader($0)) }
    }

    private static func fields(_ bytes: ArraySlice<UInt8>, _ reader: ByteReader) throws(DecodingFault) -> [Field] {
        var reader = reader
        var fields: [Field] = []
        var start = bytes.startIndex
        while let (number, type) = try reader.readTag() {
            let content: Field.Content
            switch type {
            case .varint: content = .varint(try reader.readVarint())
            case .fixed64: content = .fixed64(try reader.read())
            case .fixed32: content = .fixed32(try reader.read())
            case .lengthDelimited:
                let inner = try reader.readMessage()
                content = .bytes(bytes[bytes.startIndex + inner.offset..<bytes.startIndex + inner.end])
            case .startGroup, .endGroup: throw .malformed("protobuf group")
            }
            let end = bytes.startIndex + reader.offset
            fields.append(Field(number: Int(number), content: content, raw: bytes[start..<end]))
            start = end
        }
        return fields
    }

    // MARK: Writing

    static func field(_ number: Int, varint value: UInt64) -> [UInt8] { varint(UInt64(number) << 3) + varint(value) }

    static func field(_ number: Int, fixed64 value: UInt64) -> [UInt8] {
        varint(UInt64(number) << 3 | 1) + withUnsafeBytes(of: value.littleEndian) { Array($0) }
    }

    static func field(_ number: Int, _ content: some Collection<UInt8>) -> [UInt8] {
        varint(UInt64(number) << 3 | 2) + varint(UInt64(content.count)) + content
    }

    private static func varint(_ value: UInt64) -> [UInt8] {
        var writer = ByteWriter()
        writer.writeVarint(value)
        return writer.bytes
    }
}
