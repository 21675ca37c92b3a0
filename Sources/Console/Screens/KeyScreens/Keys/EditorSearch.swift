import Algorithms
import QuarterdeckValues
import QuarterdeckWidgets

/// A search in the editor's text. It has the keyboard, so the text does not change while it is open.
struct EditorSearch: Hashable, Sendable {
    private(set) var field: TextField
    /// In bytes of the text, ascending.
    private(set) var matches: [Range<Int>] = []
    private(set) var index = 0
    /// The characters of the present match.
    private(set) var found: Range<TextEditor.Place>?
    /// The offset of the cursor when the search began. Typing finds the first match from there on.
    private let origin: Int

    /// - Parameter proposal: the last searched text. Typing replaces it.
    init(proposal: String, in text: TextEditor) {
        field = TextField(proposal, isProposed: true)
        origin = text.cursorOffset
        find(in: text)
    }

    mutating func type(_ key: KeyPress, in text: TextEditor) {
        let before = field.text
        _ = field.handle(key)
        if field.text != before { find(in: text) }
    }

    mutating func paste(_ pasted: String, in text: TextEditor) {
        field.insert(pasted)
        find(in: text)
    }

    /// After the last match comes the first.
    mutating func move(by step: Int, in text: TextEditor) {
        found = nil
        guard !matches.isEmpty else { return }
        index = (index + step + matches.count) % matches.count
        found = text.place(ofOffset: matches[index].lowerBound)..<text.place(ofOffset: matches[index].upperBound)
    }

    private mutating func find(in text: TextEditor) {
        matches = TextSearch(Array(field.text.utf8)).ranges(in: text.utf8)
        index = matches.partitioningIndex { [origin] in $0.lowerBound >= origin }
        move(by: 0, in: text)
    }
}
