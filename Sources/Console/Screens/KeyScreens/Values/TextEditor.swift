import QuarterdeckWidgets

/// A text of lines with a cursor, undo and redo. Columns count characters (grapheme clusters).
///
/// A key costs only what it changes. Only `init` and `replaceAll` read all characters.
package struct TextEditor: Hashable, Sendable {
    package struct Place: Hashable, Comparable, Sendable {
        package var line: Int
        package var column: Int

        package static func < (a: Place, b: Place) -> Bool { a.line != b.line ? a.line < b.line : a.column < b.column }
    }

    /// One replacement; its inverse is itself with texts swapped.
    struct Edit: Hashable, Sendable {
        var start: Place
        var removed: [[Character]]
        var inserted: [[Character]]
        var cursorBefore: Place
        var cursorAfter: Place
        /// Only replacing everything changes these two.
        var endBefore: LineEnd
        var endAfter: LineEnd
        var formBefore: Int
        var formAfter: Int
        /// Undone together with the edit before, since both are parts of one word.
        var joinsPrevious: Bool
        /// The text after it, of all the texts that this editor has held.
        var state: Int

        var weight: Int { removed.reduce(inserted.reduce(0) { $0 + $1.count }) { $0 + $1.count } }
    }

    /// A width at which no line wraps.
    package static let unwrapped = 1 << 26
    package static let undoLimit = 10_000
    /// Characters that the steps of undo may hold together, 16 bytes each: a few replacements of the largest text.
    static let undoCharacterLimit = 2_000_000

    package private(set) var lines: [[Character]]
    /// A new line gets the same line end.
    private(set) var lineEnd: LineEnd
    /// Set by the owner with each text that replaces the whole. Undo restores it.
    private(set) var form = 0
    /// The same text as `lines`, with its line ends. Each edit changes both, since encoding 1 MB of characters takes
    /// longer than a frame.
    private(set) var utf8: [UInt8]
    var byteCount: Int { utf8.count }
    /// The start of the last edit and its offset in `utf8`. Other offsets are counted from there.
    private var anchor = Place(line: 0, column: 0)
    private var anchorOffset = 0
    /// The text that the Tab key inserts.
    package var tab = "\t"
    package private(set) var cursor = Place(line: 0, column: 0)
    /// The cell of a row that up and down try to keep. nil: that of the cursor.
    private var wishedCell: Int?
    private var undone: [Edit] = []
    private var done: [Edit] = []
    private var doneWeight = 0
    /// The text that the oldest step of undo leads to.
    private var firstState = 0
    private var lastState = 0
    private var isTyping = false

    init(_ text: String) {
        lineEnd = LineEnd(of: text.utf8)
        lines = TextEditor.split(text, lineEnd)
        utf8 = Array(text.utf8)
    }

    /// A CR that is not part of the line end stays a character of its line, so that any text comes back byte for byte.
    private static func split(_ text: String, _ end: LineEnd) -> [[Character]] {
        var lines = text.unicodeScalars.split(separator: "\n", omittingEmptySubsequences: false)
        if end == .crlf { for index in lines.indices.dropLast() where lines[index].last == "\r" { lines[index].removeLast() } }
        return lines.map { Array(String($0)) }
    }

    /// Of the cursor, in bytes of `text`.
    var cursorOffset: Int { offset(of: cursor) }

    /// Costs the distance from the last edit.
    private func offset(of place: Place) -> Int {
        let (low, high) = (min(place, anchor), max(place, anchor))
        var distance = (high.line - low.line) * lineEnd.text.utf8.count
        for index in low.line...high.line {
            let start = index == low.line ? low.column : 0
            let end = index == high.line ? high.column : lines[index].count
            for character in lines[index][start..<end] { distance += character.utf8.count }
        }
        return anchorOffset + (place < anchor ? -distance : distance)
    }

    /// The place of the character that has a byte of `utf8`.
    func place(ofOffset offset: Int) -> Place {
        let head = utf8.prefix(offset)
        let line = head.count { $0 == 0x0a }
        var rest = head.count - (head.lastIndex(of: 0x0a).map { $0 + 1 } ?? 0)
        let before = lines[line].prefix { character in
            rest -= character.utf8.count
            return rest >= 0
        }
        return Place(line: line, column: before.count)
    }

    package var text: String { String(decoding: utf8, as: UTF8.self) }
    /// Equal for equal texts. Text that was typed again has another number.
    package var state: Int { done.last?.state ?? firstState }
    package var isEmpty: Bool { lines.count == 1 && lines[0].isEmpty }
    var canUndo: Bool { !done.isEmpty }
    var canRedo: Bool { !undone.isEmpty }

    package mutating func insert(_ text: String) {
        replace(cursor..<cursor, with: TextEditor.split(text, lineEnd), isTyping: text.count == 1 && text != "\n")
    }

    /// An empty text takes the line ends of the paste.
    mutating func paste(_ text: String) {
        let end = isEmpty ? LineEnd(of: text.utf8) : lineEnd
        replace(cursor..<cursor, with: TextEditor.split(text, end), isTyping: false, lineEnd: end)
    }

    /// Replaces everything, line ends too; one step of undo.
    mutating func replaceAll(_ text: String, form: Int? = nil) {
        let end = Place(line: lines.count - 1, column: lines[lines.count - 1].count)
        let lineEnd = LineEnd(of: text.utf8)
        replace(Place(line: 0, column: 0)..<end, with: TextEditor.split(text, lineEnd), isTyping: false, lineEnd: lineEnd, form: form)
        place(at: Place(line: 0, column: 0))
    }

    /// Deletes a part of the cursor's line as one step of undo.
    mutating func clear(columns: Range<Int>) {
        let start = Place(line: cursor.line, column: columns.lowerBound)
        replace(start..<Place(line: cursor.line, column: columns.upperBound), with: [[]], isTyping: false)
        place(at: start)
    }

    /// Replaces whole lines as one step of undo, and puts the cursor at their beginning.
    mutating func replaceLines(_ range: ClosedRange<Int>, with new: [[Character]]) {
        var start = Place(line: range.lowerBound, column: 0)
        var end = Place(line: range.upperBound, column: lines[range.upperBound].count)
        // Without new lines, one line end goes too.
        if new.isEmpty, end.line + 1 < lines.count {
            end = Place(line: end.line + 1, column: 0)
        } else if new.isEmpty, start.line > 0 {
            start = Place(line: start.line - 1, column: lines[start.line - 1].count)
        }
        replace(start..<end, with: new.isEmpty ? [[]] : new, isTyping: false)
        place(at: Place(line: range.lowerBound, column: 0))
    }

    private mutating func replace(_ range: Range<Place>, with inserted: [[Character]], isTyping typing: Bool,
                                  lineEnd end: LineEnd? = nil, form newForm: Int? = nil) {
        let removed = slice(range)
        if removed.count == 1, removed[0].isEmpty, inserted.count == 1, inserted[0].isEmpty, newForm == nil { return }
        lastState += 1
        let edit = Edit(start: range.lowerBound, removed: removed, inserted: inserted, cursorBefore: cursor,
                        cursorAfter: TextEditor.end(range.lowerBound, inserted), endBefore: lineEnd, endAfter: end ?? lineEnd,
                        formBefore: form, formAfter: newForm ?? form, joinsPrevious: typing && isTyping, state: lastState)
        form = edit.formAfter
        swap(edit.start, removed: edit.removed, inserted: edit.inserted, lineEnd: edit.endAfter)
        // A cluster can form across the seam (a letter and a combining mark): count again.
        place(at: edit.cursorAfter)
        done.append(edit)
        doneWeight += edit.weight
        trimUndo()
        undone = []
        isTyping = typing
    }

    private mutating func trimUndo() {
        var count = done.count > TextEditor.undoLimit ? TextEditor.undoLimit / 10 : 0
        var weight = doneWeight - done[..<count].reduce(0) { $0 + $1.weight }
        while weight > TextEditor.undoCharacterLimit, count < done.count {
            weight -= done[count].weight
            count += 1
        }
        guard count > 0 else { return }
        firstState = done[count - 1].state
        done.removeFirst(count)
        doneWeight = weight
        // The first edit has lost the one that it was undone with.
        if !done.isEmpty { done[0].joinsPrevious = false }
    }

    package mutating func undo() {
        while let edit = done.popLast() {
            doneWeight -= edit.weight
            form = edit.formBefore
            swap(edit.start, removed: edit.inserted, inserted: edit.removed, lineEnd: edit.endBefore)
            place(at: edit.cursorBefore)
            undone.append(edit)
            if !edit.joinsPrevious { break }
        }
        isTyping = false
    }

    mutating func redo() {
        while let edit = undone.popLast() {
            form = edit.formAfter
            swap(edit.start, removed: edit.removed, inserted: edit.inserted, lineEnd: edit.endAfter)
            place(at: edit.cursorAfter)
            done.append(edit)
            doneWeight += edit.weight
            if !(undone.last?.joinsPrevious ?? false) { break }
        }
        isTyping = false
    }

    private static func end(_ start: Place, _ text: [[Character]]) -> Place {
        text.count == 1 ? Place(line: start.line, column: start.column + text[0].count) : Place(line: start.line + text.count - 1, column: text[text.count - 1].count)
    }

    private func slice(_ range: Range<Place>) -> [[Character]] {
        let a = range.lowerBound, b = range.upperBound
        if a.line == b.line { return [Array(lines[a.line][a.column..<b.column])] }
        return [Array(lines[a.line][a.column...])] + lines[a.line + 1..<b.line] + [Array(lines[b.line][..<b.column])]
    }

    private mutating func swap(_ start: Place, removed: [[Character]], inserted: [[Character]], lineEnd end: LineEnd) {
        // The line end changes only together with the whole text.
        anchorOffset = offset(of: start)
        anchor = start
        let removedCount = TextEditor.bytes(removed) + (removed.count - 1) * lineEnd.text.utf8.count
        let added = Array(inserted.map { String($0) }.joined(separator: end.text).utf8)
        utf8.replaceSubrange(anchorOffset..<anchorOffset + removedCount, with: added)
        lineEnd = end
        let last = removed.count - 1
        if last == 0, inserted.count == 1 {
            lines[start.line].replaceSubrange(start.column..<start.column + removed[0].count, with: inserted[0])
            return
        }
        var fresh = inserted
        fresh[fresh.count - 1] += lines[start.line + last][(last == 0 ? start.column + removed[0].count : removed[last].count)...]
        lines[start.line].replaceSubrange(start.column..., with: fresh[0])
        lines.replaceSubrange(start.line + 1..<start.line + last + 1, with: fresh.dropFirst())
    }

    private static func bytes(_ text: [[Character]]) -> Int {
        text.reduce(0) { sum, line in line.reduce(sum) { $0 + $1.utf8.count } }
    }

    package mutating func place(at place: Place) {
        let line = min(max(0, place.line), lines.count - 1)
        cursor = Place(line: line, column: min(max(0, place.column), lines[line].count))
        wishedCell = nil
    }

    /// Moves by rows of the screen. Past the first or the last row, the cursor goes to that end of the text.
    mutating func move(rows: Int, columns: Int) {
        let wrap = LineWrap(lines, columns: columns)
        let here = wrap.row(at: cursor)
        let target = wrap.row(here, movedBy: rows)
        guard target != here else { return place(at: Place(line: here.line, column: rows < 0 ? 0 : .max)) }
        let cell = wishedCell ?? wrap.cell(of: cursor)
        cursor = wrap.place(in: target, atCell: cell)
        wishedCell = cell
    }

    private var previousPlace: Place {
        if cursor.column > 0 { return Place(line: cursor.line, column: cursor.column - 1) }
        return cursor.line > 0 ? Place(line: cursor.line - 1, column: lines[cursor.line - 1].count) : cursor
    }

    private var nextPlace: Place {
        if cursor.column < lines[cursor.line].count { return Place(line: cursor.line, column: cursor.column + 1) }
        return cursor.line + 1 < lines.count ? Place(line: cursor.line + 1, column: 0) : cursor
    }

    private func wordPlace(_ forward: Bool) -> Place {
        let line = lines[cursor.line]
        var column = cursor.column
        if forward {
            if column == line.count { return nextPlace }
            while column < line.count, !line[column].isWordPart { column += 1 }
            while column < line.count, line[column].isWordPart { column += 1 }
        } else {
            if column == 0 { return previousPlace }
            while column > 0, !line[column - 1].isWordPart { column -= 1 }
            while column > 0, line[column - 1].isWordPart { column -= 1 }
        }
        return Place(line: cursor.line, column: column)
    }

    /// Handles an editing or moving key; false when the key is not one. `pageRows` is what PgUp and PgDn move by.
    /// Lines wrap at `columns`.
    package mutating func handle(_ key: KeyPress, pageRows: Int, columns: Int = unwrapped) -> Bool {
        let typed = isTyping
        isTyping = false
        switch (key.code, key.modifiers) {
        case (.character(let character), []):
            isTyping = typed
            insert(String(character))
        case (.enter, _): insertLine()
        case (.tab, []): insert(tab)
        case (.backspace, []), (.character("h"), .control): replace(previousPlace..<cursor, with: [[]], isTyping: false)
        case (.delete, []), (.character("d"), .control): replace(cursor..<nextPlace, with: [[]], isTyping: false)
        case (.character("w"), .control), (.backspace, .alt): replace(wordPlace(false)..<cursor, with: [[]], isTyping: false)
        case (.character("k"), .control):
            let end = Place(line: cursor.line, column: lines[cursor.line].count)
            replace(cursor..<(end == cursor ? nextPlace : end), with: [[]], isTyping: false)
        case (.left, []), (.character("b"), .control): place(at: previousPlace)
        case (.right, []), (.character("f"), .control): place(at: nextPlace)
        case (.left, _), (.character("b"), .alt): place(at: wordPlace(false))
        case (.right, _), (.character("f"), .alt): place(at: wordPlace(true))
        case (.up, _), (.character("p"), .control): move(rows: -1, columns: columns)
        case (.down, _), (.character("n"), .control): move(rows: 1, columns: columns)
        case (.pageUp, _): move(rows: -max(1, pageRows - 1), columns: columns)
        case (.pageDown, _): move(rows: max(1, pageRows - 1), columns: columns)
        case (.home, []), (.character("a"), .control): place(at: Place(line: cursor.line, column: 0))
        case (.end, []), (.character("e"), .control): place(at: Place(line: cursor.line, column: lines[cursor.line].count))
        case (.home, _): place(at: Place(line: 0, column: 0))
        case (.end, _): place(at: Place(line: lines.count - 1, column: .max))
        default: return false
        }
        return true
    }

    /// A new line starts where the text of the one above starts.
    private mutating func insertLine() {
        let indent = lines[cursor.line].prefix(cursor.column).prefix { $0 == " " || $0 == "\t" }
        insert("\n" + String(indent))
    }
}
