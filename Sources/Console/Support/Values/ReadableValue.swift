import QuarterdeckGRPC
import QuarterdeckKubernetes
import QuarterdeckModel

/// A stored value in the form that people read. Search, lists, tables and panels all begin with it.
package struct ReadableValue: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        case text, protobuf, binary
    }

    /// The limit for unpacked gzip, and for the text of a protobuf message. A larger value stays binary.
    package static let limitBytes = 16 << 20

    package let kind: Kind
    /// The value is stored as gzip.
    package let isCompressed: Bool
    /// The stored bytes, or the content of gzip. For protobuf, its fields as text.
    package let content: [UInt8]

    package init(_ value: [UInt8], limitBytes: Int = ReadableValue.limitBytes) {
        let unpacked = Self.unpacked(value, limitBytes: limitBytes)
        let bytes = unpacked ?? value
        isCompressed = unpacked != nil
        if Format.isText(bytes) {
            (kind, content) = (.text, bytes)
        } else if let text = RawProtobuf.text(bytes, limitBytes: limitBytes) {
            (kind, content) = (.protobuf, text)
        } else {
            (kind, content) = (.binary, bytes)
        }
    }

    package static func isGzip(_ value: [UInt8]) -> Bool { value.starts(with: [0x1f, 0x8b, 0x08]) }

    /// nil: the value is not gzip, is damaged, or is too large.
    static func unpacked(_ value: [UInt8], limitBytes: Int) -> [UInt8]? {
        isGzip(value) ? value.withUnsafeBytes { try? Gzip.decompress($0, limit: limitBytes) } : nil
    }
}

/// The texts in which a search looks for a value: as it is stored, as it is drawn, and as its program reads it.
package struct SearchedForms: Hashable, Sendable {
    private let hasLayouts: Bool

    /// - Parameter text: the searched text. The blanks of JSON matter only if it has punctuation. nil: it is not known.
    package init(for text: [UInt8]?) {
        hasLayouts = text.map { text in ["\"", ", ", ": ", "{", "}", "[", "]"].contains { text.has($0) } } ?? true
    }

    /// Each form is made only if the earlier ones have failed.
    package func any(of value: [UInt8], passes test: ([UInt8]) -> Bool) -> Bool {
        let limitBytes = ReadableValue.limitBytes
        let bytes = ReadableValue.unpacked(value, limitBytes: limitBytes) ?? value
        if test(bytes) { return true }
        let hasEscapes = bytes.has("\\")
        if hasEscapes, test(Escapes.removed(bytes)) { return true }
        let isJSON = LooseJSON.begins(bytes)
        if isJSON, hasLayouts || hasEscapes {
            let json = Escapes.reduced(bytes)
            if hasEscapes, test(json) { return true }
            if hasLayouts, test(LooseJSON.line(json)) || test(LooseJSON.line(json, isSpaced: false)) { return true }
        }
        // JSON has the same words as its YAML.
        if hasLayouts || !isJSON, let object = StoredObject(value) {
            return test(Array(object.yaml.text.utf8))
        }
        // Most texts fail as protobuf within a few bytes, which is cheaper than the check for text.
        return RawProtobuf.text(bytes, limitBytes: limitBytes).map { !Format.isText(bytes) && test($0) } ?? false
    }
}
