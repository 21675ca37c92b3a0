import Base

/// Writes the same text as `ProtobufToJSON` for a message that arrives in portions. It holds one scalar field at most.
package struct StreamingJSON {
    /// The size of a tag and of the varint behind it, at most.
    private static let maxHeadBytes = 20

    private var encoder = ProtobufToJSON()
    /// The messages that have begun, outermost first. `end` is an offset in the whole message.
    private var open: [(object: ProtobufToJSON.Object, end: Int)] = []
    /// The bytes that are not translated yet, and their offset in the whole message.
    private var pending: [UInt8] = []
    private var position = 0
    private let suffix: String

    /// - Parameter bytes: the size of the message.
    package init(bytes: Int, _ schema: MessageSchema, prefix: String = "", suffix: String = "") {
        self.suffix = suffix
        encoder.text.append(contentsOf: prefix.utf8)
        open = [(encoder.begin(schema), bytes)]
    }

    /// - Returns: the text that follows. It is empty while a field is incomplete.
    package mutating func append(_ portion: [UInt8]) throws(DecodingFault) -> [UInt8] {
        var bytes = exchange(&pending, with: [])
        bytes += portion
        var (used, fault): (Int, DecodingFault?) = (0, nil)
        bytes.withUnsafeBytes { raw in
            do throws(DecodingFault) { used = try translate(raw) } catch { fault = error }
        }
        if let fault { throw fault }
        position += used
        bytes.removeFirst(used)
        pending = bytes
        return exchange(&encoder.text, with: [])
    }

    /// - Returns: the number of bytes that it has used.
    private mutating func translate(_ raw: UnsafeRawBufferPointer) throws(DecodingFault) -> Int {
        var offset = 0
        while let end = open.last?.end {
            let left = end - position - offset
            guard left > 0 else {
                encoder.end(open.removeLast().object)
                if open.isEmpty { encoder.text.append(contentsOf: suffix.utf8) }
                continue
            }
            let available = min(left, raw.count - offset)
            guard available >= min(left, StreamingJSON.maxHeadBytes) else { break }
            var reader = ByteReader(raw, offset: offset, count: available)
            guard try translateField(&reader, messageEnd: end) else { break }
            offset = reader.offset
        }
        return offset
    }

    /// Writes one field, or begins one that is a message.
    /// - Returns: false if it needs more bytes.
    private mutating func translateField(_ reader: inout ByteReader, messageEnd: Int) throws(DecodingFault) -> Bool {
        guard let (number, type) = try reader.readTag() else { throw .truncated }
        var body = reader
        let length = type == .lengthDelimited ? Int(clamping: try body.readVarint()) : 0
        guard length > body.end - body.offset else {
            try encoder.field(number, type, &reader, of: &open[open.count - 1].object)
            return true
        }
        guard length <= messageEnd - position - body.offset else { throw .truncated }
        let field = open[open.count - 1].object.schema.fields.first { $0.number == number }
        guard let field, case .message(let schema) = field.kind else { return false }
        encoder.name(field, of: &open[open.count - 1].object)
        open.append((encoder.begin(schema()), position + body.offset + length))
        reader = body
        return true
    }
}
