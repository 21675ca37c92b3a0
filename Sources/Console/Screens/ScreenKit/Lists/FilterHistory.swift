import QuarterdeckWidgets

/// The filters that were typed in any list, for as long as the console runs.
struct FilterHistory: Sendable {
    private static let limit = 100

    /// Oldest first.
    private var texts: [String] = []
    /// The place of the text that the filter shows. nil: the user has typed since.
    private var shown: Int?

    /// Handles a key while a filter is typed. Returns false if the key is not one for the history.
    ///
    /// The arrows move in the list, except in an empty filter and directly after a recall.
    mutating func handle(_ key: KeyPress, in cursor: inout ListCursor) -> Bool {
        let text = cursor.filter.text
        if let index = shown, texts[index] != text { shown = nil }
        if key.code == .enter || key.code == .escape { add(text) }
        let isOlder = key == .control("r") || key == KeyPress(.up) && (text.isEmpty || shown != nil)
        if isOlder, !texts.isEmpty {
            shown = max(0, (shown ?? (texts.last == text ? texts.count - 1 : texts.count)) - 1)
        } else if key == KeyPress(.down), let index = shown {
            shown = index + 1 < texts.count ? index + 1 : nil
        } else {
            shown = nil
            return false
        }
        cursor.replaceFilter(with: shown.map { texts[$0] } ?? "")
        return true
    }

    private mutating func add(_ text: String) {
        shown = nil
        guard !text.isEmpty else { return }
        texts = Array((texts.filter { $0 != text } + [text]).suffix(Self.limit))
    }
}
