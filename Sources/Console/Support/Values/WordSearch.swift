import QuarterdeckModel

/// Matches and ranks keys for a pattern of the kind `words`.
///
/// Each word must occur in the key, with its letters in order and anything between them. Letters score more at the
/// start of a part of the key and next to each other. Letters match in either case unless one is a capital.
package struct WordSearch: Sendable {
    private static let letterScore = 16
    private static let adjacentBonus = 8
    private static let gapPenalty = 3
    /// Puts keys that contain the text as it was typed before all others.
    private static let literalBonus = 1 << 20
    /// Larger products of word and key length are not aligned. They match with the lowest score.
    private static let cellLimit = 1 << 16
    private static let impossible = Int.min / 2

    private let pattern: KeyPattern
    private let isExact: Bool

    package init(_ pattern: KeyPattern) {
        isExact = CaseFolding.isExact(pattern.bytes)
        var pattern = pattern
        if !isExact {
            pattern.bytes = CaseFolding.folded(pattern.bytes)
            pattern.words = pattern.words.map(CaseFolding.folded)
        }
        self.pattern = pattern
    }

    /// ASCII is folded byte by byte later, since its capitals begin parts of a key.
    private func needsFolding(_ key: [UInt8]) -> Bool { !isExact && key.contains { $0 >= 0x80 } }

    /// Larger is better, and a shorter key wins a tie. nil: the key does not match.
    package func rank(_ key: [UInt8]) -> Int? {
        let key = needsFolding(key) ? CaseFolding.folded(key) : key
        guard pattern.words.allSatisfy({ contains($0, in: key) }) else { return nil }
        var score = pattern.words.count > 0 && literal(in: key) != nil ? Self.literalBonus : 0
        for word in pattern.words where word.count * key.count <= Self.cellLimit {
            guard let best = table(word, key).suffix(key.count).max(), best > Self.impossible / 2 else { return nil }
            score += best
        }
        return score << 16 - min(key.count, 0xffff)
    }

    /// The offsets of the matching bytes, to highlight them.
    package func offsets(in key: [UInt8]) -> Set<Int> {
        guard needsFolding(key) else { return offsets(inFolded: key) }
        let origins = CaseFolding.origins(key)
        return Set(offsets(inFolded: CaseFolding.folded(key)).flatMap { origins[$0] })
    }

    private func offsets(inFolded key: [UInt8]) -> Set<Int> {
        if let range = literal(in: key) { return Set(range) }
        var offsets: Set<Int> = []
        for word in pattern.words where contains(word, in: key) && word.count * key.count <= Self.cellLimit {
            let scores = table(word, key)
            var end = key.count
            for row in word.indices.reversed() where end > 0 {
                let isLast = row == word.count - 1
                func total(_ offset: Int) -> Int {
                    let step = offset == end - 1 ? Self.adjacentBonus : offset + 2 - end - Self.gapPenalty
                    return scores[row * key.count + offset] + (isLast ? 0 : step)
                }
                end = (0..<end).max { total($0) < total($1) } ?? 0
                offsets.insert(end)
            }
        }
        return offsets
    }

    private func folded(_ byte: UInt8) -> UInt8 { !isExact && byte &- 0x41 < 26 ? byte | 0x20 : byte }

    private func contains(_ word: [UInt8], in key: [UInt8]) -> Bool {
        var next = 0
        for byte in key where next < word.count && folded(byte) == word[next] { next += 1 }
        return next == word.count
    }

    private func literal(in key: [UInt8]) -> Range<Int>? {
        let text = pattern.bytes
        guard key.count >= text.count else { return nil }
        let start = (0...key.count - text.count).first { start in
            text.indices.allSatisfy { folded(key[start + $0]) == text[$0] }
        }
        return start.map { $0..<$0 + text.count }
    }

    /// For each letter of the word and each offset of the key: the best score with that letter at that offset.
    private func table(_ word: [UInt8], _ key: [UInt8]) -> [Int] {
        var scores = [Int](repeating: Self.impossible, count: word.count * key.count)
        for (row, letter) in word.enumerated() {
            // The bytes of one UTF-8 character must be adjacent.
            let allowsGap = letter & 0xc0 != 0x80
            var afterGap = Self.impossible
            for offset in key.indices {
                let previous = row > 0 && offset > 0 ? scores[(row - 1) * key.count + offset - 1] : Self.impossible
                if folded(key[offset]) == letter {
                    let bonus = Self.bonus(offset > 0 ? key[offset - 1] : UInt8(ascii: "/"), key[offset])
                    let before = max(previous + Self.adjacentBonus, allowsGap ? afterGap : Self.impossible)
                    scores[row * key.count + offset] = (row == 0 ? bonus : before) + Self.letterScore + bonus
                }
                afterGap = max(afterGap - 1, previous - Self.gapPenalty)
            }
        }
        return scores
    }

    private static func bonus(_ before: UInt8, _ byte: UInt8) -> Int {
        if before == UInt8(ascii: "/") { return 10 }
        let isInWord = (before | 0x20) &- 0x61 < 26 || before &- 0x30 < 10 || before >= 0x80
        if !isInWord { return 8 }
        return before &- 0x61 < 26 && byte &- 0x41 < 26 ? 7 : 0
    }
}
