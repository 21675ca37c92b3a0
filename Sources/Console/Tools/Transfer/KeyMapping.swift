import Base
import QuarterdeckModel

/// Gives keys another beginning on their way.
package struct KeyMapping: Hashable, Sendable {
    package struct Rule: Hashable, Sendable {
        package var from: [UInt8]
        package var to: [UInt8]
        /// As it was written.
        package let text: String

        /// `FROM=TO`, in the notation of keys. An `=` inside of one is written \x3d.
        package init(_ text: String) throws(RecordFault) {
            self.text = text
            let parts = text.split(separator: "=", omittingEmptySubsequences: false)
            guard parts.count == 2 else { throw RecordFault("\(text): expected OLD=NEW, such as /staging/=/production/ (an = inside of a key is \\x3d)") }
            do throws(KeyNotation.Problem) {
                from = try KeyNotation.read(String(parts[0]))
                to = try KeyNotation.read(String(parts[1]))
            } catch { throw RecordFault("\(text): \(error)") }
        }
    }

    /// The longest beginning that fits counts.
    package let rules: [Rule]

    package init(_ rules: [Rule] = []) { self.rules = rules.sorted { $0.from.count > $1.from.count } }

    package var isEmpty: Bool { rules.isEmpty }

    package func callAsFunction(_ key: [UInt8]) -> [UInt8] {
        guard let rule = rules.first(where: { key.starts(with: $0.from) }) else { return key }
        return rule.to + key[rule.from.count...]
    }

    /// Where all keys of a range come to. nil: not into one range, since a rule concerns only some of them.
    package func callAsFunction(_ range: KeyBounds) -> KeyBounds? {
        for rule in rules {
            let old = KeyBounds(start: rule.from, end: KeyRange.prefixEnd(rule.from))
            if KeyMapping.isBelow(range.end, old.start) || KeyMapping.isBelow(old.end, range.start) { continue }
            guard compareBytes(range.start, old.start) >= 0, old.end == nil || range.end.map({ compareBytes($0, old.end!) <= 0 }) ?? false else { return nil }
            let start = rule.to + range.start.dropFirst(rule.from.count)
            // The end of all keys with this beginning is no key with this beginning.
            guard let end = range.end, end.starts(with: rule.from) else { return KeyBounds(start: start, end: KeyRange.prefixEnd(rule.to)) }
            return KeyBounds(start: start, end: rule.to + end.dropFirst(rule.from.count))
        }
        return range
    }

    private static func isBelow(_ end: [UInt8]?, _ start: [UInt8]) -> Bool { end.map { compareBytes($0, start) <= 0 } ?? false }
}
