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
    }

    /// All fields in their order; nil: these bytes are no message.
    package static func fields(_ bytes: ArraySlice<UInt8>) -> [Field]? {
        var fields: [Field] = []
        var index = bytes.startIndex
        func varint() -> UInt64? {
            var value: UInt64 = 0
            for shift in stride(from: UInt64(0), to: 64, by: 7) {
                guard index < bytes.endIndex else { return nil }
                let byte = bytes[index]
                index += 1
                if shift == 63, byte > 1 { return nil }
                value |= UInt64(byte & 0x7f) << shift
                if byte < 0x80 { return value }
            }
            return nil
        }
        func fixed(_ count: Int) -> UInt64? {
            guard bytes.endIndex - index >= count else { return nil }
            defer { index += count }
            return bytes[index..<index + count].reversed().reduce(0) { $0 << 8 | UInt64($1) }
        }
        while index < bytes.endIndex {
            let start = index
            guard let tag = varint(), tag >> 3 > 0, tag >> 3 < 1 << 29 else { return nil }
            let content: Field.Content
            switch tag & 7 {
            case 0:
                guard let value = varint() else { return nil }
                content = .varint(value)
            case 1:
                guard let value = fixed(8) else { return nil }
                content = .fixed64(value)
            case 2:
                guard let length = varint(), length <= UInt64(bytes.endIndex - index) else { return nil }
                content = .bytes(bytes[index..<index + Int(length)])
                index += Int(length)
            case 5:
                guard let value = fixed(4) else { return nil }
                content = .fixed32(UInt32(value))
            // Groups, which nobody writes any more.
            default: return nil
            }
            fields.append(Field(number: Int(tag >> 3), content: content, raw: bytes[start..<index]))
        }
        return fields
    }

    // MARK: Writing

    static func append(_ value: UInt64, to bytes: inout [UInt8]) {
        var value = value
        while value >= 0x80 {
            bytes.append(UInt8(truncatingIfNeeded: value) | 0x80)
            value >>= 7
        }
        bytes.append(UInt8(value))
    }

    static func append(_ number: Int, varint value: UInt64, to bytes: inout [UInt8]) {
        append(UInt64(number) << 3, to: &bytes)
        append(value, to: &bytes)
    }

    static func append(_ number: Int, fixed64 value: UInt64, to bytes: inout [UInt8]) {
        append(UInt64(number) << 3 | 1, to: &bytes)
        for shift in stride(from: UInt64(0), to: 64, by: 8) { bytes.append(UInt8(truncatingIfNeeded: value >> shift)) }
    }

    static func append(_ number: Int, _ content: some Collection<UInt8>, to bytes: inout [UInt8]) {
        append(UInt64(number) << 3 | 2, to: &bytes)
        append(UInt64(content.count), to: &bytes)
        bytes += content
    }
}
