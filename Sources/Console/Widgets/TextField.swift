import QuarterdeckModel

/// One line of text being typed. Positions count characters (grapheme clusters).
package struct TextField: Hashable, Sendable {
    package private(set) var characters: [Character] = []
    package private(set) var cursor = 0
    /// For keys: what could not be seen comes in as an escape (`KeyNotation.entered`).
    package let holdsKey: Bool
    /// The text is a proposal: typing replaces it, moving in it keeps it.
    package private(set) var isProposed: Bool

    package init(_ text: String = "", holdsKey: Bool = false, isProposed: Bool = false) {
        characters = Array(text)
        cursor = characters.count
        self.holdsKey = holdsKey
        self.isProposed = isProposed && !characters.isEmpty
    }

    package var text: String { String(characters) }
    package var isEmpty: Bool { characters.isEmpty }

    /// - Parameter keepsLines: line ends stay. The owner must then draw `withVisibleLineEnds`.
    package mutating func insert(_ text: String, keepsLines: Bool = false) {
        if isProposed { clear() }
        // One line only: a pasted line break becomes a blank, or the escape of its byte.
        let piece = holdsKey ? Array(KeyNotation.entered(text)) : text.map { $0.isNewline && !keepsLines ? " " : $0 }
        characters.insert(contentsOf: piece, at: cursor)
        cursor += piece.count
    }

    package var withVisibleLineEnds: TextField {
        var shown = self
        shown.characters = characters.map { $0.isNewline ? "↵" : $0 }
        return shown
    }

    private mutating func clear() {
        characters = []
        cursor = 0
        isProposed = false
    }

    /// The next character that is typed replaces the text.
    package mutating func propose() { isProposed = !characters.isEmpty }

    /// Puts the cursor behind this many bytes of UTF-8.
    package mutating func moveCursor(toByte offset: Int) {
        var bytes = 0
        cursor = characters.firstIndex { character in
            bytes += character.utf8.count
            return bytes > offset
        } ?? characters.count
        isProposed = false
    }

    /// Handles an editing key; false when the key is not one.
    package mutating func handle(_ key: KeyPress) -> Bool {
        if isProposed {
            switch (key.code, key.modifiers) {
            case (.character, []): break
            case (.backspace, []), (.delete, []), (.character("h"), .control):
                clear()
                return true
            default: isProposed = false
            }
        }
        switch (key.code, key.modifiers) {
        case (.character(let character), []): insert(String(character))
        case (.left, []), (.character("b"), .control): cursor = max(0, cursor - 1)
        case (.right, []), (.character("f"), .control): cursor = min(characters.count, cursor + 1)
        case (.home, []), (.character("a"), .control): cursor = 0
        case (.end, []), (.character("e"), .control): cursor = characters.count
        case (.backspace, []), (.character("h"), .control):
            if cursor > 0 {
                cursor -= 1
                characters.remove(at: cursor)
            }
        case (.delete, []): if cursor < characters.count { characters.remove(at: cursor) }
        case (.character("u"), .control):
            characters.removeFirst(cursor)
            cursor = 0
        case (.character("k"), .control): characters.removeLast(characters.count - cursor)
        case (.character("w"), .control), (.backspace, .alt):
            var start = cursor
            while start > 0, !characters[start - 1].isWordPart { start -= 1 }
            while start > 0, characters[start - 1].isWordPart { start -= 1 }
            characters.removeSubrange(start..<cursor)
            cursor = start
        default: return false
        }
        return true
    }
}

extension Character {
    /// Letters, digits and `_`. Word movement stops at their ends.
    package var isWordPart: Bool { isLetter || isNumber || self == "_" }
}

extension Canvas {
    /// Draws a field with its cursor, scrolled so that the cursor is inside `width`; returns where the cursor is.
    package mutating func field(_ field: TextField, _ column: Int, _ row: Int, width: Int, _ style: Style = .ink(.text)) {
        guard width > 1 else { return }
        let style = field.isProposed ? style.on(.select) : style
        var start = 0
        var used = 0
        // Characters left of the cursor that fit, the cursor cell included.
        for index in stride(from: field.cursor - 1, through: 0, by: -1) {
            used += CharacterWidth.of(field.characters[index])
            if used > width - 1 { start = index + 1; break }
        }
        var x = column
        for index in start..<field.characters.count {
            let w = CharacterWidth.of(field.characters[index])
            if index == field.cursor { grid.cursor = Position(column: x, row: row) }
            if x + w > column + width { break }
            text(String(field.characters[index]), x, row, style)
            x += w
        }
        if field.cursor == field.characters.count { grid.cursor = Position(column: min(x, column + width - 1), row: row) }
    }
}

extension KeyPress {
    /// Keeps its usual meaning while a filter is typed: movement, and the keys of the console.
    package var passesFilters: Bool {
        switch code {
        case .up, .down, .pageUp, .pageDown, .tab, .backTab, .function: true
        default: [.control("c"), .control("z"), .control("l"), .control("p")].contains(self)
        }
    }
}
