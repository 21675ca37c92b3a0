/// Text that YAML takes for syntax, although a person may have meant it as part of a value.
package struct YAMLOmission: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        case tag
        /// It has no value behind it, or no alias uses it. `YAMLAnchors` finds the latter.
        case anchor
        /// `|` or `>` without lines below it.
        case emptyBlock
        /// U+0085, U+2028 or U+2029 in a value without quotes, or where YAML would change any other value.
        case lineSeparator
        /// A comment touches a value, or could continue one that has no quotes, as in `abc #def`.
        /// `splitsQuotes`: it begins between quotes that are part of the value, as in `echo 'a #b'`.
        case comment(splitsQuotes: Bool)
    }

    package var kind: Kind
    package var mark: YAMLNode.Mark

    package var isComment: Bool { if case .comment = kind { true } else { false } }

    /// The cause and the remedy. It does not repeat the text, which may be a password.
    package var reason: String {
        let remedy = "put the whole value between quotes"
        return switch kind {
        case .tag: "YAML takes a word that begins with ! for a tag, and drops it: \(remedy)"
        case .anchor: "YAML takes a word that begins with & for an anchor, and drops it: \(remedy), or remove it"
        case .emptyBlock: "YAML takes | and > for the start of lines below, and there are none: \(remedy)"
        case .lineSeparator: "YAML takes U+0085, U+2028 and U+2029 for line ends: write \\N, \\L or \\P between \"\""
        case .comment:
            "YAML takes # for the start of a comment, and drops the rest of the line. If it is a comment, put a blank "
                + "on both sides of the #. If it is not, \(remedy)"
        }
    }

    /// The text for `kind`. Empty if it has neither a comment nor a line separator, which begins with 0xC2 or 0xE2.
    static func source(_ text: String) -> [Unicode.Scalar] {
        var text: String = text
        let isNeeded: Bool = text.withUTF8 { $0.contains { $0 == UInt8(ascii: "#") || $0 == 0xc2 || $0 == 0xe2 } }
        return isNeeded ? Array(text.unicodeScalars) : []
    }

    /// Programs write these tags, and they leave the value whole.
    private static let typeTags = Set(
        ["str", "binary", "int", "float", "bool", "timestamp", "map", "seq"].map { "tag:yaml.org,2002:" + $0 })

    /// The omission of the parser's current event. Unused anchors are not found here.
    static func kind(of event: YAMLParser, scalar: YAMLNode.Scalar?, in source: [Unicode.Scalar]) -> Kind? {
        if let tag = event.tag, !typeTags.contains(tag) { return .tag }
        guard let scalar else { return nil }
        if scalar.isPlain, scalar.string.isEmpty, scalar.tag != nil { return .tag }
        if scalar.isPlain, scalar.string.isEmpty, event.anchor != nil { return .anchor }
        let span = event.span.clamped(to: source.indices)
        if span.contains(where: { changesText(at: $0, in: source) }) { return .lineSeparator }
        if scalar.isBlock { return scalar.string.isEmpty ? .emptyBlock : nil }
        if source.isEmpty { return nil }

        let rest = source[span.upperBound...].drop { $0 == " " || $0 == "\t" }
        let start = source[..<span.lowerBound].lastIndex { $0 != " " && $0 != "\t" } ?? 0
        let surroundings = source[start..<min(rest.startIndex + 1, source.count)]
        if scalar.isPlain, surroundings.contains(where: isLineSeparator) { return .lineSeparator }
        guard rest.first == "#" else { return nil }
        guard scalar.isPlain else { return rest.startIndex == span.upperBound ? .comment(splitsQuotes: false) : nil }
        let comment = rest.prefix { $0 != "\n" }
        if openQuote(in: source[span]).map(comment.contains) == true { return .comment(splitsQuotes: true) }
        let blanks: Int = rest.startIndex - span.upperBound
        return isCertain(comment, after: scalar.string, blanks: blanks) ? nil : .comment(splitsQuotes: false)
    }

    /// Whether the layout shows that this is a comment: `abc # def`, `abc  #def` and `8080 #port`.
    private static func isCertain(_ comment: ArraySlice<Unicode.Scalar>, after value: String, blanks: Int) -> Bool {
        let words = comment.drop { $0 == "#" }
        if words.first == " " || words.first == "\t" { return true }
        // Chinese and Japanese have no blanks between words, and their comments often have none after the #.
        let changesScript: Bool = words.first?.properties.isIdeographic == true && value.utf8.allSatisfy { $0 < 0x80 }
        let isNumber: Bool = value.utf8.allSatisfy { (48...57).contains($0) || $0 == UInt8(ascii: ".") }
        return !value.isEmpty && (blanks > 1 || changesScript || isNumber || value == "true" || value == "false")
    }

    /// YAML folds U+0085 like a line feed. It keeps U+2028 and U+2029, but drops the blanks or a backslash beside them.
    private static func changesText(at index: Int, in source: [Unicode.Scalar]) -> Bool {
        guard isLineSeparator(source[index]) else { return false }
        let beside = source[max(index - 1, 0)...min(index + 1, source.count - 1)]
        return beside.contains { " \t\n\r\u{85}".unicodeScalars.contains($0) } || beside.first == "\\"
    }

    private static func isLineSeparator(_ scalar: Unicode.Scalar) -> Bool {
        scalar.value == 0x85 || scalar.value == 0x2028 || scalar.value == 0x2029
    }

    private static func openQuote(in text: ArraySlice<Unicode.Scalar>) -> Unicode.Scalar? {
        var open: Unicode.Scalar?
        for scalar in text where scalar == "'" || scalar == "\"" {
            if open == nil {
                open = scalar
            } else if open == scalar {
                open = nil
            }
        }
        return open
    }
}
