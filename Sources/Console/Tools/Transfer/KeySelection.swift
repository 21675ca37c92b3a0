import Base
import QuarterdeckModel

/// Which keys a person means, as words.
package enum KeySelection {
    /// `KEY`, `FOLDER/` with all that is in it, `BEGINNING*`. No word: everything.
    ///
    /// A key that ends with a slash or a star is written with \x2f or \x2a there.
    package static func range(_ word: String) throws(RecordFault) -> KeyRange {
        if word.isEmpty { throw RecordFault("an empty key: leave it out for all keys") }
        do throws(KeyNotation.Problem) {
            if word.hasSuffix("*") { return .prefix(Key(try KeyNotation.read(String(word.dropLast()), isPart: true))) }
            let key = try KeyNotation.read(word)
            return word.hasSuffix("/") ? .prefix(Key(key)) : .single(Key(key))
        } catch { throw RecordFault("\(word): \(error)") }
    }

    /// Ascending and disjoint.
    package static func bounds(_ ranges: [KeyRange]) -> [KeyBounds] {
        var found: [KeyBounds] = []
        KeyRangeSet(ranges.isEmpty ? [.prefix(Key([]))] : ranges).forEach { found.append($0) }
        // The lowest key there can be.
        if found.first?.start == [0] { found[0].start = [] }
        return found
    }

    /// Whether a record belongs to one of the words, if there are any, and passes the filter.
    package static func predicate(_ words: [KeyWord], _ filter: KeyFilter?) -> (TransferRecord) -> Bool {
        let named = KeyRangeSet(words.map(\.range))
        return { (words.isEmpty || named.contains($0.key)) && filter?.passes($0.key, $0.value, $0.lease) != false }
    }

    /// What all keys of these ranges begin with, up to a slash.
    package static func folder(_ ranges: [KeyBounds]) -> [UInt8] {
        var common: [UInt8]?
        for range in ranges {
            guard let end = range.end else { return [] }
            // The last key of a beginning's range begins like the first.
            let last = KeyRange.prefixEnd(range.start) == end || end.starts(with: range.start) ? range.start : end
            for part in [range.start, last] { common = common.map { zip($0, part).prefix { $0 == $1 }.map(\.0) } ?? part }
        }
        let slash = common?.lastIndex(of: UInt8(ascii: "/"))
        return slash.map { Array(common![...$0]) } ?? []
    }
}

extension KeySelection {
    /// From one key up to another, which does not belong to it.
    package static func span(_ first: String, _ end: String?) throws(RecordFault) -> KeyRange {
        func key(_ word: String) throws(RecordFault) -> Key {
            do throws(KeyNotation.Problem) { return Key(try KeyNotation.read(word)) } catch { throw RecordFault("\(word): \(error)") }
        }
        let start = try key(first)
        return try end.map { (end) throws(RecordFault) in .bounded(start: start, end: try key(end)) } ?? .from(start)
    }
}
