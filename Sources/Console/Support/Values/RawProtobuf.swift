import Base
import QuarterdeckKubernetes
import QuarterdeckModel

/// Writes a protobuf message without its schema, by field numbers, as `protoc --decode_raw` does.
///
/// Protobuf has no signature, and short random bytes often parse. So a value counts as a message only if it contains
/// a text, or if its field numbers begin low and ascend in small steps.
struct RawProtobuf {
    private static let depthLimit = 32
    /// Schemas rarely have larger numbers.
    private static let numberLimit = 20_000
    private static let stepLimit = 10
    private static let shortestTextBytes = 4

    private var lines: [UInt8] = []
    private var hasText = false
    private let limitBytes: Int

    /// nil: the value is not a message, or its text would be larger than the limit.
    static func text(_ value: [UInt8], limitBytes: Int) -> [UInt8]? {
        guard let fields = fields(value[...]) else { return nil }
        var writer = RawProtobuf(limitBytes: limitBytes)
        writer.write(fields, depth: 0)
        guard writer.lines.count <= limitBytes, writer.hasText || isOrderly(fields) else { return nil }
        return writer.lines.dropLast()
    }

    private init(limitBytes: Int) { self.limitBytes = limitBytes }

    private static func fields(_ bytes: ArraySlice<UInt8>) -> [Wire.Field]? {
        Wire.fields(bytes).flatMap { !$0.isEmpty && $0.allSatisfy { $0.number < numberLimit } ? $0 : nil }
    }

    private static func isOrderly(_ fields: [Wire.Field]) -> Bool {
        let numbers = fields.map(\.number)
        guard numbers.count > 1 else {
            return switch fields[0].content {
            case .varint: numbers == [1]
            case .bytes(let bytes): numbers[0] <= stepLimit && bytes.count > 1
            case .fixed32, .fixed64: false
            }
        }
        return zip([1] + numbers, numbers).allSatisfy { (0...stepLimit).contains($1 - $0) }
    }

    private mutating func write(_ fields: [Wire.Field], depth: Int) {
        let indent = String(repeating: "  ", count: depth)
        for field in fields where lines.count <= limitBytes {
            lines += "\(indent)\(field.number)".utf8
            switch field.content {
            // Only negative numbers are usually this large.
            case .varint(let number): lines += ": \(Int64(bitPattern: number))\n".utf8
            case .fixed32(let bits): lines += ": 0x\(Hexadecimal.text(UInt64(bits), digits: 8))\n".utf8
            case .fixed64(let bits): lines += ": 0x\(Hexadecimal.text(bits, digits: 16))\n".utf8
            case .bytes(let bytes):
                let isText = Format.isText(Array(bytes))
                // A message can be valid text, since the tag of its first field is often a line feed.
                let isSurelyText = isText && bytes.first ?? 0x20 >= 0x20
                if !isSurelyText, depth < Self.depthLimit, let inner = Self.fields(bytes) {
                    lines += " {\n".utf8
                    write(inner, depth: depth + 1)
                    lines += "\(indent)}\n".utf8
                } else {
                    write(bytes, isText: isText)
                }
            }
        }
    }

    private mutating func write(_ bytes: ArraySlice<UInt8>, isText: Bool) {
        guard isText else {
            lines += ": \"".utf8
            for byte in bytes {
                lines += "\\x".utf8
                Hexadecimal.append(byte, to: &lines)
            }
            lines += "\"\n".utf8
            return
        }
        if bytes.count >= Self.shortestTextBytes { hasText = true }
        lines += ": \(JSONString.quoted(String(decoding: bytes, as: UTF8.self)))\n".utf8
    }
}
