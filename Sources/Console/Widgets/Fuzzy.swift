/// Fuzzy matching: every character of the pattern in order; better when they start words or follow each other.
package enum Fuzzy {
    /// nil: no match. Larger is better.
    package static func score(_ pattern: String, _ text: String) -> Int? {
        if pattern.isEmpty { return 0 }
        var rest = pattern.lowercased().makeIterator()
        var wanted = rest.next()
        var previous: Character?
        var (score, matched, index, last) = (0, 0, 0, -2)
        for character in text.lowercased() {
            if let sought = wanted, character == sought {
                score += 1
                if index == last + 1 { score += 5 }
                if previous?.isWordPart != true { score += 3 }
                if index == matched { score += 2 }
                last = index
                matched += 1
                wanted = rest.next()
            }
            previous = character
            index += 1
        }
        return wanted == nil ? score * 8 - index : nil
    }
}
