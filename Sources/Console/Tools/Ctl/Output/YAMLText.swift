import Base
import QuarterdeckModel
import QuarterdeckPlatform

/// An answer's JSON as YAML, for people: one value a line, and keys and values as text where they are text. Bytes that are none stay in base 64, which
/// YAML calls `!!binary`.
enum YAMLText {
    /// - Parameter json: as `plainJSON` and `JSONText` write it, without blanks.
    static func text(json: String) -> String {
        let bytes = Array(json.utf8)
        guard let tokens = try? JSON.tokens(bytes) else { return json + "\n" }
        var reader = Reader(bytes: bytes, rest: tokens[...])
        return String(reader.value(indent: 0, name: "").drop { $0 == "\n" }) + "\n"
    }

    /// Fields that hold bytes.
    private static let binary: Set<String> = ["key", "value", "range_end", "keys"]

    private struct Reader {
        let bytes: [UInt8]
        var rest: ArraySlice<JSON.Token>

        /// The first byte of the next token.
        private var sign: UInt8? { rest.first.map { bytes[$0.range.lowerBound] } }

        /// What stands behind `name:`; begins with a blank or a new line.
        mutating func value(indent: Int, name: String) -> String {
            let margin = "\n" + String(repeating: " ", count: indent)
            switch sign {
            case UInt8(ascii: "{"):
                var lines = ""
                forEach(closing: UInt8(ascii: "}")) { reader in
                    let field = reader.string()
                    reader.rest.removeFirst()
                    lines += margin + field + ":" + reader.value(indent: indent + 2, name: field)
                }
                return lines.isEmpty ? " {}" : lines
            case UInt8(ascii: "["):
                var lines = ""
                forEach(closing: UInt8(ascii: "]")) { reader in
                    let element = reader.value(indent: indent + 2, name: name)
                    // The first field stands behind the dash.
                    lines += margin + "- " + String(element.drop { $0 == "\n" || $0 == " " })
                }
                return lines.isEmpty ? " []" : lines
            case UInt8(ascii: "\""):
                let text = string()
                guard YAMLText.binary.contains(name), let bytes = Data(base64Encoded: text) else { return " " + YAMLString.scalar(text) }
                var line = [UInt8(ascii: " ")]
                YAMLString.appendInline([UInt8](bytes), &line)
                return String(decoding: line, as: UTF8.self)
            default:
                return " " + String(decoding: bytes[rest.removeFirst().range], as: UTF8.self)
            }
        }

        private mutating func forEach(closing: UInt8, _ element: (inout Reader) -> Void) {
            rest.removeFirst()
            while let next = sign, next != closing {
                if next == UInt8(ascii: ",") { rest.removeFirst() }
                element(&self)
            }
            rest.removeFirst()
        }

        private mutating func string() -> String { JSON.string(rest.removeFirst(), in: bytes) ?? "" }
    }
}
