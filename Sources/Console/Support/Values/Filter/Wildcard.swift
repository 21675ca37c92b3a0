import QuarterdeckModel

/// A text to find anywhere, in which `*` stands for any bytes. So does `…`, with which lists shorten a name.
/// In keys, a text with `*` is a `KeyGlob`. So is one with fzf's anchors `^` and `$`, and a path.
struct Wildcard: Sendable {
    let source: String
    /// The texts between the stars.
    let parts: [String]
    /// The bytes before the first star.
    let start: [UInt8]
    let forms: SearchedForms
    private(set) var glob: KeyGlob?
    private let typed: [TextSearch]
    /// The same with each `\xNN` as its byte. nil: it has no such escape.
    private let unescaped: [TextSearch]?

    /// - Parameter isQuoted: a star means itself.
    /// - Parameter isPath: it begins with the key.
    init(_ text: String, isQuoted: Bool, isPath: Bool) {
        let pieces = text.split(omittingEmptySubsequences: false) { !isQuoted && ($0 == "*" || $0 == "…") }
        func read(_ part: String) -> [UInt8] { (try? KeyNotation.read(part, isPart: true)) ?? Array(part.utf8) }
        source = text
        parts = pieces.filter { !$0.isEmpty }.map(String.init)
        start = read(String(pieces[0]))
        let (bytes, decoded) = (parts.map { Array($0.utf8) }, parts.map(read))
        forms = SearchedForms(for: Array(decoded.joined()))
        typed = bytes.map(TextSearch.init)
        unescaped = decoded == bytes ? nil : decoded.map(TextSearch.init)
        let isRooted = !isQuoted && text.count > 1 && text.first == "^"
        let hasEnd = !isQuoted && text.count > 1 && text.last == "$"
        let hasStar = !isQuoted && text.contains("*")
        guard isPath || isRooted || hasEnd || hasStar else { return }
        var around = pieces
        if isRooted { around[0].removeFirst() }
        if hasEnd { around[around.count - 1].removeLast() }
        if !hasStar { around = (isRooted || isPath ? [] : [""]) + around + (hasEnd ? [] : [""]) }
        glob = KeyGlob(around.map { read(String($0)) }, isRooted: isRooted)
    }

    var isLiteral: Bool { parts == [source] && glob == nil }

    /// A key is typed as it is drawn, with escapes.
    func occursInKey(_ key: [UInt8]) -> Bool { glob?.matches(key) ?? Self.occurs(unescaped ?? typed, in: key) }

    func occurs(in bytes: [UInt8]) -> Bool {
        Self.occurs(typed, in: bytes) || unescaped.map { Self.occurs($0, in: bytes) } == true
    }

    private static func occurs(_ searches: [TextSearch], in bytes: [UInt8]) -> Bool {
        guard let last = searches.last else { return true }
        var rest = bytes
        for search in searches.dropLast() {
            guard let range = search.ranges(in: rest, limit: 1).first else { return false }
            rest = Array(rest[range.upperBound...])
        }
        return last.occurs(in: rest)
    }
}
