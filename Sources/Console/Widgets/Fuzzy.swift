/// Fuzzy matching: every character of the pattern in order; better when they start words or follow each other.
package enum Fuzzy {
    /// nil: no match. Larger is better.
    package static func score(_ pattern: String, _ text: String) -> Int? {
        if pattern.isEmpty { return 0 }
        let wanted = Array(pattern.lowercased()), characters = Array(text.lowercased())
        var score = 0, next = 0, last = -2
        for (index, character) in characters.enumerated() where next < wanted.count && character == wanted[next] {
            score += 1
            if index == last + 1 { score += 5 }
            if index == 0 || !characters[index - 1].isWordPart { score += 3 }
            if index == next { score += 2 }
            last = index
            next += 1
        }
        return next == wanted.count ? score * 8 - characters.count : nil
    }
}
