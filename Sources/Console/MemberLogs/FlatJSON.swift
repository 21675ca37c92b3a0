import Base
import QuarterdeckModel

/// The fields of a structured line, in their order.
package typealias LogFields = [(key: String, value: String)]

extension LogFields {
    subscript(key: String) -> String? { first { $0.key == key }?.value }
    var time: Moment? { self["ts"].flatMap(LogTime.moment) }
}

/// Reads a line of a log that is one JSON object.
enum FlatJSON {
    /// The fields in their order. Objects and arrays keep their notation. nil: the text is not a JSON object.
    /// - Parameter keepsTabs: the strings are whole lines of another program, and stay as they are.
    static func fields(_ text: String, keepsTabs: Bool = false) -> LogFields? {
        guard let root = try? JSONValue(Array(text.utf8)), root.kind == .object else { return nil }
        return root.children.map { field in
            let name = field.name ?? String(decoding: field.nameSource.dropFirst().dropLast(), as: UTF8.self)
            return (line(name), field.kind == .string && !keepsTabs ? line(field.text) : field.text)
        }
    }

    /// A string on one line: line ends and tabs become blanks, and other control characters are dropped.
    static func line(_ text: String) -> String {
        guard text.utf8.contains(where: { $0 < 32 }) else { return text }
        let visible = text.utf8.compactMap { $0 >= 32 ? $0 : [9, 10, 13].contains($0) ? 32 : nil }
        return String(decoding: visible, as: UTF8.self)
    }
}
