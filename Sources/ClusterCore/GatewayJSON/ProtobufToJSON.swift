import Base

/// Writes a message's wire form as the JSON of etcd 3.5's gateway: declared names, 64-bit numbers as strings, defaults left out. (etcd-http.md §2.2)
///
/// Fields come out in the order in which they are on the wire. This server writes them in the order of their numbers, which is the one of their
/// declaration; elements of a list stand together.
package struct ProtobufToJSON {
    var text: [UInt8] = []

    /// A JSON object that is being written.
    struct Object {
        let schema: MessageSchema
        var isFirst = true
        /// The field whose list is open.
        var list: UInt32?
    }

    /// - Throws: when `message` is no message of this schema, which would be a fault of this server.
    package static func text(_ message: UnsafeRawBufferPointer, _ schema: MessageSchema, prefix: String = "", suffix: String = "") throws(DecodingFault) -> [UInt8] {
        var encoder = ProtobufToJSON()
        encoder.text.reserveCapacity(message.count + message.count / 2 + 128)
        encoder.text.append(contentsOf: prefix.utf8)
        try encoder.message(ByteReader(message), schema)
        encoder.text.append(contentsOf: suffix.utf8)
        return encoder.text
    }

    private mutating func message(_ message: ByteReader, _ schema: MessageSchema) throws(DecodingFault) {
        var reader = message
        var object = begin(schema)
        while let (number, type) = try reader.readTag() { try field(number, type, &reader, of: &object) }
        end(object)
    }

    mutating func begin(_ schema: MessageSchema) -> Object {
        text.append(UInt8(ascii: "{"))
        return Object(schema: schema)
    }

    mutating func end(_ object: Object) {
        if object.list != nil { text.append(UInt8(ascii: "]")) }
        text.append(UInt8(ascii: "}"))
    }

    /// Writes the field whose tag `reader` has just read.
    mutating func field(
        _ number: UInt32, _ type: WireType, _ reader: inout ByteReader, of object: inout Object
    ) throws(DecodingFault) {
        guard let field = object.schema.fields.first(where: { $0.number == number }) else {
            return try reader.skip(type)
        }
        let wasFirst = object.isFirst
        let start = name(field, of: &object)
        guard try value(field, type, &reader), !field.isRepeated, field.oneof == nil else { return }
        // A default was on the wire. JSON leaves it out.
        text.removeLast(text.count - start)
        object.isFirst = wasFirst
    }

    /// Writes what precedes a field's value.
    /// - Returns: where the field begins in `text`.
    @discardableResult
    mutating func name(_ field: MessageSchema.Field, of object: inout Object) -> Int {
        if let open = object.list, open != field.number {
            text.append(UInt8(ascii: "]"))
            object.list = nil
        }
        let start = text.count
        if !object.isFirst { text.append(UInt8(ascii: ",")) }
        object.isFirst = false
        guard object.list == nil else { return start }
        text.append(UInt8(ascii: "\""))
        text.append(contentsOf: field.name.utf8)
        text.append(contentsOf: field.isRepeated ? "\":[".utf8 : "\":".utf8)
        if field.isRepeated { object.list = field.number }
        return start
    }

    /// Returns true for the default of a scalar.
    @discardableResult
    private mutating func value(_ field: MessageSchema.Field, _ type: WireType, _ reader: inout ByteReader) throws(DecodingFault) -> Bool {
        switch field.kind {
        case .bool:
            let value = try varint(type, &reader)
            text.append(contentsOf: value == 0 ? "false".utf8 : "true".utf8)
            return value == 0
        case .int64:
            let value = Int64(bitPattern: try varint(type, &reader))
            quoted("\(value)")
            return value == 0
        case .uint64:
            let value = try varint(type, &reader)
            quoted("\(value)")
            return value == 0
        case .uint32:
            let value = UInt32(truncatingIfNeeded: try varint(type, &reader))
            text.append(contentsOf: "\(value)".utf8)
            return value == 0
        case .enumeration(let schema):
            let value = Int(Int32(truncatingIfNeeded: try varint(type, &reader)))
            if schema.values.indices.contains(value) { quoted(schema.values[value]) } else { text.append(contentsOf: "\(value)".utf8) }
            return value == 0
        case .string:
            let value = try slice(type, &reader)
            JSONString.append(value, .go, to: &text)
            return value.isEmpty
        case .bytes:
            let value = try slice(type, &reader)
            text.append(UInt8(ascii: "\""))
            Base64.append(value, to: &text)
            text.append(UInt8(ascii: "\""))
            return value.isEmpty
        case .message(let schema):
            guard type == .lengthDelimited else { throw .malformed("wire type of \(field.name)") }
            try message(try reader.readMessage(), schema())
            return false
        }
    }

    private func varint(_ type: WireType, _ reader: inout ByteReader) throws(DecodingFault) -> UInt64 {
        guard type == .varint else { throw .malformed("wire type of a number") }
        return try reader.readVarint()
    }

    private func slice(_ type: WireType, _ reader: inout ByteReader) throws(DecodingFault) -> UnsafeRawBufferPointer {
        guard type == .lengthDelimited else { throw .malformed("wire type of a text") }
        return try reader.readCountedSlice()
    }

    private mutating func quoted(_ plain: String) {
        text.append(UInt8(ascii: "\""))
        text.append(contentsOf: plain.utf8)
        text.append(UInt8(ascii: "\""))
    }
}
