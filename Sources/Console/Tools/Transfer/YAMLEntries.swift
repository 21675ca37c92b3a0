/// Splits a YAML file into the entries of its outermost list or mapping. An entry begins with a line that is not
/// indented, and can be parsed alone. So only one entry is in memory, and a value may be as long as etcd takes it.
/// A document in flow style is one entry.
struct YAMLEntries {
    struct Entry {
        var bytes: [UInt8]
        /// From 1.
        var line: Int
        var beginsDocument: Bool
        /// Its name is `<<`.
        var isMerge: Bool
        /// It is a whole document between `{ }` or `[ ]`.
        var isFlow: Bool
    }

    static let limitBytes: Int = RecordIntake.valueLimitBytes
    /// A line with this capacity rarely grows, also when it becomes the start of an entry.
    private static let usualBytes: Int = 256
    /// The first bytes of lines that are not indented, and yet belong to the entry above.
    private static let continuations: [UInt8] = Array("\t\n\r#]}".utf8)

    private let input: ByteInput
    private let isMap: Bool
    /// The line that begins the next entry, and its number. nil: the file has ended.
    private var ahead: (line: [UInt8], number: Int)?
    private var hasBegun: Bool = false
    /// The document has had more than comments.
    private var hasContent: Bool = false
    /// How far the entries of the list are indented: formatters do that.
    private var listIndent: Int = 0
    /// How far the names of a map are indented. nil: none was read yet.
    private var mapIndent: Int?

    init(_ input: ByteInput, isMap: Bool) {
        self.input = input
        self.isMap = isMap
    }

    mutating func next() throws(RecordFault) -> Entry? {
        if !hasBegun {
            hasBegun = true
            ahead = try readLine()
        }
        guard let (first, number) = ahead else { return nil }
        // libyaml does not take a directive or the end of a document alone.
        var bytes = Self.isBorder(first) ? [10] : first
        ahead = nil
        let isName = !Self.beginsEntry(bytes, 0) && ![0x20, UInt8(ascii: "#")].contains(bytes[0])
        var hasMore = false
        var isFlow: Bool = beginsFlow(first)
        // A long name is written as `? name`, with `: value` below it.
        var awaitsValue = Self.begins(first, with: "?")
        while let (line, next) = try readLine() {
            if awaitsValue, Self.begins(line, with: ":") {
                awaitsValue = false
                bytes += line
                continue
            }
            let indent = line.prefix { $0 == 0x20 }.count
            // Below a key of its own, such a line is text.
            if isName, !isMap, !hasMore, Self.beginsEntry(line, indent) { listIndent = indent }
            let isItem = indent == listIndent && Self.beginsEntry(line, indent)
            // The items of a list below a name need no indentation.
            let continues: Bool = isItem ? isMap && isName : indent > 0 || Self.continuations.contains(line[0])
            guard isFlow ? !Self.isBorder(line) && !Self.begins(line, with: "---") : continues else {
                ahead = (line, next)
                break
            }
            hasMore = true
            isFlow = isFlow || beginsFlow(line)
            guard bytes.count + line.count <= Self.limitBytes else {
                throw RecordFault("an entry of more than \(Self.limitBytes >> 20) MiB", line: number)
            }
            bytes += line
        }
        let beginsDocument: Bool = Self.begins(first, with: "---")
        let isMerge: Bool =
            first.starts(with: "<<".utf8) && first.dropFirst(2).first { $0 != 0x20 } == UInt8(ascii: ":")
        return Entry(bytes: bytes, line: number, beginsDocument: beginsDocument, isMerge: isMerge, isFlow: isFlow)
    }

    /// Whether the document's content begins in this line, and with a bracket.
    private mutating func beginsFlow(_ line: [UInt8]) -> Bool {
        let beginsDocument: Bool = Self.begins(line, with: "---")
        if beginsDocument { hasContent = false }
        guard !hasContent, !Self.isBorder(line),
            let sign = line.dropFirst(beginsDocument ? 3 : 0).first(where: { $0 > 0x20 }), sign != UInt8(ascii: "#")
        else { return false }
        hasContent = true
        return "{[".utf8.contains(sign)
    }

    /// With its end, which is always LF.
    private mutating func readLine() throws(RecordFault) -> ([UInt8], Int)? {
        let number = input.line
        var line: [UInt8] = []
        line.reserveCapacity(Self.usualBytes)
        guard try input.take(until: { $0 == 10 }, into: &line, limit: Self.limitBytes) else {
            if line.isEmpty { return nil }
            // YAML ends a last line of blanks with the file, but libyaml does not.
            return (withoutMapIndent(line.allSatisfy { $0 == 0x20 } ? line + [10] : line), number)
        }
        input.skip()
        if line.last == 13 { line.removeLast() }
        line.append(10)
        return (withoutMapIndent(line), number)
    }

    /// A map that was cut out of another file is indented as a whole.
    private mutating func withoutMapIndent(_ line: [UInt8]) -> [UInt8] {
        guard isMap, mapIndent != 0 else { return line }
        let indent = line.prefix { $0 == 0x20 }.count
        let isBlank = indent == line.count || [9, 10, UInt8(ascii: "#")].contains(line[indent])
        if !isBlank, !Self.isBorder(line), !Self.begins(line, with: "---") {
            mapIndent = min(indent, mapIndent ?? indent)
        }
        let rest = Array(line.dropFirst(min(indent, mapIndent ?? 0)))
        return rest.isEmpty ? [10] : rest
    }

    /// Whether the line's first word is this one.
    private static func begins(_ line: [UInt8], with word: String) -> Bool {
        line.starts(with: word.utf8) && [nil, 0x20, 9, 10].contains(line.dropFirst(word.utf8.count).first)
    }

    /// `%YAML 1.1`, or `...` with at most a comment.
    private static func isBorder(_ line: [UInt8]) -> Bool {
        guard begins(line, with: "...") else { return begins(line, with: "%YAML") }
        return [nil, UInt8(ascii: "#")].contains(line.dropFirst(3).first { ![0x20, 9, 10].contains($0) })
    }

    /// `- `, behind so many blanks.
    private static func beginsEntry(_ line: [UInt8], _ indent: Int) -> Bool {
        line.count > indent + 1 && line[indent] == UInt8(ascii: "-") && [0x20, 10, 13].contains(line[indent + 1])
    }
}
