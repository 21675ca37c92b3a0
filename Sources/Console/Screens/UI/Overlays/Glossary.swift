import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// A word of the screens, and what it means in two sentences.
struct GlossaryWord: Hashable, Sendable {
    /// The name, and other texts on the screens. Capitals are the title of a column and match exactly. `#` stands for a number: `t#` is `t12`.
    let labels: [String]
    /// The screens on which it has this meaning. Empty: all of them.
    let screens: [ViewID]
    let text: String

    var name: String { labels[0] }

    /// - Parameter labels: as in the table: `version | v# | @keys`.
    init(_ labels: String, _ text: String) {
        let parts = labels.split(separator: " | ").map(String.init)
        self.labels = parts.filter { !$0.hasPrefix("@") }
        screens = ViewID.allCases.filter { parts.contains("@\($0)") }
        self.text = text
        precondition(self.labels.count + screens.count == parts.count, "no such screen: \(labels)")
    }

    /// Its first sentence, for lists.
    var gist: String { text.firstRange(of: ". ").map { text[..<$0.lowerBound] + "." } ?? text }
}

/// Finds the explained words, on a screen and by a text. They are in `GlossaryWords.swift`.
enum Glossary {
    struct Place: Hashable, Sendable {
        var word: GlossaryWord
        var label: String
        var row: Int
        var columns: Range<Int>
    }

    /// All explained words of a drawn screen, in reading order.
    static func places(in grid: CellGrid, on screen: ViewID) -> [Place] {
        (0..<grid.size.rows).flatMap { row -> [Place] in
            let line = (0..<grid.size.columns).map { grid.scalars($0, row).first ?? " " }
            let tokens = tokens(line)
            var found: [Place] = []
            var next = 0
            while next < tokens.count {
                guard let (word, count) = match(tokens[next...], on: screen) else {
                    next += 1
                    continue
                }
                let columns = tokens[next].columns.lowerBound..<tokens[next + count - 1].columns.upperBound
                found.append(Place(word: word, label: String(String.UnicodeScalarView(line[columns])), row: row, columns: columns))
                next += count
            }
            return found
        }
    }

    /// Each word once, at its first place.
    static func firsts(of places: [Place]) -> [Place] {
        var seen: Set<GlossaryWord> = []
        return places.filter { seen.insert($0.word).inserted }
    }

    /// A run of letters and digits, or a sign by itself.
    private struct Token {
        var text: String
        var columns: Range<Int>
    }

    private static func tokens(_ line: [Unicode.Scalar]) -> [Token] {
        func isWord(_ index: Int) -> Bool { line.indices.contains(index) && (line[index].properties.isAlphabetic || ("0"..."9").contains(line[index])) }
        // pre-vote, put/s, p99.9 and 48,213 are one each.
        func joins(_ index: Int) -> Bool { ["-", "/", ".", ","].contains(line[index]) && isWord(index - 1) && isWord(index + 1) }
        var result: [Token] = []
        var start = 0
        while start < line.count {
            var end = start + 1
            if isWord(start) { while end < line.count, isWord(end) || joins(end) { end += 1 } }
            if line[start] != " " { result.append(Token(text: String(String.UnicodeScalarView(line[start..<end])), columns: start..<end)) }
            start = end
        }
        return result
    }

    private struct Label {
        var parts: [String]
        var word: GlossaryWord
    }

    /// By the first part, in small letters.
    private static let labels: [String: [Label]] = {
        let all = words.flatMap { word in word.labels.map { Label(parts: $0.split(separator: " ").map(String.init), word: word) } }
        return Dictionary(grouping: all) { $0.parts[0].lowercased() }
    }()

    /// The longest label that the tokens begin with. If two words share it, the one of this screen.
    private static func match(_ tokens: ArraySlice<Token>, on screen: ViewID) -> (word: GlossaryWord, count: Int)? {
        guard let first = tokens.first?.text else { return nil }
        var best: (word: GlossaryWord, count: Int)?
        for key in [first.lowercased(), withoutDigits(first).lowercased()] {
            for label in labels[key] ?? [] where label.word.screens.isEmpty || label.word.screens.contains(screen) {
                guard stands(label.parts, in: tokens) else { continue }
                let isBetter = best.map { $0.count < label.parts.count || $0.count == label.parts.count && $0.word.screens.isEmpty && !label.word.screens.isEmpty } ?? true
                if isBetter { best = (label.word, label.parts.count) }
            }
        }
        return best
    }

    private static func stands(_ parts: [String], in tokens: ArraySlice<Token>) -> Bool {
        guard tokens.count >= parts.count else { return false }
        for (offset, part) in parts.enumerated() {
            let token = tokens[tokens.startIndex + offset]
            // Words that are further apart are two columns.
            if offset > 0, token.columns.lowerBound - tokens[tokens.startIndex + offset - 1].columns.upperBound > 1 { return false }
            let isExact = part.utf8.count <= 2 || part.contains { $0.isUppercase }
            let text = part.contains("#") ? withoutDigits(token.text) : token.text
            if isExact ? text != part : text.lowercased() != part { return false }
        }
        return true
    }

    /// `t12` → `t#`, `25ms/col` → `#ms/col`; a mere number stays what it is.
    private static func withoutDigits(_ text: String) -> String {
        guard text.contains(where: \.isLetter) else { return text }
        var result = ""
        for character in text where !(character.isNumber && result.last == "#") { result.append(character.isNumber ? "#" : character) }
        return result
    }

    /// The words with exactly this name come first, then those with a name that has it, then those whose text mentions it.
    static func search(_ text: String) -> (named: [GlossaryWord], mentioned: [GlossaryWord]) {
        let wanted = text.lowercased()
        func closeness(_ word: GlossaryWord) -> Int? {
            let labels = word.labels.map { $0.lowercased() }
            return labels[0] == wanted ? 0 : labels.contains(wanted) ? 1 : labels.contains { $0.hasPrefix(wanted) } ? 2 : labels[0].contains(wanted) ? 3 : nil
        }
        let named: [GlossaryWord] = (0...3).flatMap { (rank: Int) -> [GlossaryWord] in words.filter { closeness($0) == rank } }
        return (named, words.filter { !named.contains($0) && $0.text.lowercased().contains(wanted) })
    }
}
