import Base
import QuarterdeckPlatform

/// An answer's JSON as YAML, for people: one value a line, and keys and values as text where they are text. Bytes that are none stay in base 64, which
/// YAML calls `!!binary`.
enum YAMLText {
    /// - Parameter json: as `plainJSON` and `JSONText` write it, without blanks.
    static func text(json: String) -> String {
        var reader = Reader(rest: Array(json.utf8)[...])
        return String(reader.value(indent: 0, name: "").drop { $0 == "\n" }) + "\n"
    }

    /// Fields that hold bytes.
    private static let binary: Set<String> = ["key", "value", "range_end", "keys"]

    private struct Reader {
        var rest: ArraySlice<UInt8>

        /// What stands behind `name:`; begins with a blank or a new line.
        mutating func value(indent: Int, name: String) -> String {
            let margin = "\n" + String(repeating: " ", count: indent)
            switch rest.first {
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
                return " " + (String(validating: bytes, as: UTF8.self).map(YAMLString.scalar) ?? "!!binary " + text)
            default:
                let word = rest.prefix { !",}]".utf8.contains($0) }
                rest = rest.dropFirst(word.count)
                return " " + String(decoding: word, as: UTF8.self)
            }
        }

        private mutating func forEach(closing: UInt8, _ element: (inout Reader) -> Void) {
            rest.removeFirst()
            while let next = rest.first, next != closing {
                if next == UInt8(ascii: ",") { rest.removeFirst() }
                element(&self)
            }
            rest.removeFirst()
        }

        private mutating func string() -> String {
            var end = rest.startIndex + 1
            while rest[end] != UInt8(ascii: "\"") { end += rest[end] == UInt8(ascii: "\\") ? 2 : 1 }
            let quoted = rest[...end]
            rest = rest[(end + 1)...]
            guard quoted.contains(UInt8(ascii: "\\")) else { return String(decoding: quoted.dropFirst().dropLast(), as: UTF8.self) }
            return (try? JSONDecoder().decode(String.self, from: Data(quoted))) ?? ""
        }
    }
}
