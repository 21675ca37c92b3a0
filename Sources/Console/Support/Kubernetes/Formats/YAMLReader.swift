/// Reads one YAML document with the line of each piece: blocks, lists, texts of every style, and JSON. Anchors, tags and several documents are
/// refused by name; what the console shows has none.
struct YAMLReader {
    private let bytes: [UInt8]
    private var index = 0
    private var line = 1
    private var lineStart = 0
    private var depth = 0

    private init(_ text: String) { bytes = Array(text.utf8) }

    static func read(_ text: String) throws(WritingFault) -> WrittenNode {
        var reader = YAMLReader(text)
        if reader.bytes.starts(with: [0xef, 0xbb, 0xbf]) { (reader.index, reader.lineStart) = (3, 3) }
        try reader.skipToContent()
        if reader.isMark("---") {
            reader.index += 3
            try reader.skipToContent()
        }
        guard !reader.isAtEnd else { throw WritingFault(0, "nothing is written here") }
        let node = try reader.block(parent: -1)
        try reader.skipToContent()
        if reader.isMark("...") {
            reader.index += 3
            try reader.skipToContent()
        }
        if reader.isMark("---") { throw reader.fault("a second document begins here: one object is written at a time") }
        if !reader.isAtEnd { throw reader.fault("this does not belong to what stands before it: look at the indentation") }
        return node
    }

    // MARK: Places

    private var isAtEnd: Bool { index >= bytes.count }
    private var column: Int { index - lineStart }
    private var byte: UInt8 { index < bytes.count ? bytes[index] : 0x0a }

    private func byte(after count: Int) -> UInt8 { index + count < bytes.count ? bytes[index + count] : 0x0a }
    private func fault(_ reason: String) -> WritingFault { WritingFault(line, reason) }
    private func isMark(_ mark: String) -> Bool { column == 0 && bytes[index...].starts(with: mark.utf8) && YAMLReader.isBlank(byte(after: 3)) }

    private static func isBlank(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x09 || isEnd(byte) }
    private static func isEnd(_ byte: UInt8) -> Bool { byte == 0x0a || byte == 0x0d }

    private mutating func skipBlanks() { while !isAtEnd, byte == 0x20 || byte == 0x09 { index += 1 } }

    private mutating func endLine() {
        index += 1
        line += 1
        lineStart = index
    }

    private mutating func skipComment() { if byte == UInt8(ascii: "#"), index == lineStart || YAMLReader.isBlank(bytes[index - 1]) { while !isAtEnd, byte != 0x0a { index += 1 } } }

    /// To the next thing that is neither blank nor a comment, maybe lines below.
    private mutating func skipToContent() throws(WritingFault) {
        while !isAtEnd {
            let start = index
            skipBlanks()
            skipComment()
            if isAtEnd { return }
            if byte == 0x0d, byte(after: 1) == 0x0a { index += 1 }
            guard byte == 0x0a else {
                if start == lineStart, bytes[start..<index].contains(0x09) { throw fault("a tab in the indentation: YAML takes blanks only") }
                if byte == 0xc2, byte(after: 1) == 0xa0 { throw fault("a no-break space where a blank belongs") }
                return
            }
            endLine()
        }
    }

    private var isDash: Bool { byte == UInt8(ascii: "-") && YAMLReader.isBlank(byte(after: 1)) }

    // MARK: Blocks

    /// What begins here. `parent`: the column of what it belongs to.
    private mutating func block(parent: Int) throws(WritingFault) -> WrittenNode {
        depth += 1
        defer { depth -= 1 }
        guard depth < Tree.depthLimit else { throw fault("nested too deeply") }
        if isDash { return try list() }
        if let node = try object() { return node }
        return try scalar(parent: parent)
    }

    private mutating func list() throws(WritingFault) -> WrittenNode {
        let here = column, first = line
        var values: [WrittenNode] = []
        while !isAtEnd, column == here, isDash {
            let dash = line
            index += 1
            try skipToContent()
            // A list in a list must be further in, too.
            if isAtEnd || line > dash && column <= here { values.append(WrittenNode(line: dash, content: .plain(""))) } else { values.append(try block(parent: here)) }
            try skipToContent()
        }
        if !isAtEnd, column > here { throw fault("indented further than the list that it follows") }
        return WrittenNode(line: first, content: .list(values))
    }

    /// nil: no name with a colon stands here.
    private mutating func object() throws(WritingFault) -> WrittenNode? {
        let here = column, first = line
        var entries: [WrittenNode.Entry] = []
        var names: [String: Int] = [:]
        while !isAtEnd, column == here, !(entries.isEmpty ? false : isDash || isMark("---") || isMark("...")) {
            guard let name = try self.name() else {
                if entries.isEmpty { return nil }
                throw fault("a name with a colon belongs here")
            }
            let start = line
            if let former = names.updateValue(line, forKey: name) { throw fault("\(name) is there twice: it stands in line \(former) already") }
            skipBlanks()
            let value = try self.value(parent: here, since: start)
            entries.append(WrittenNode.Entry(name: name, line: start, value: value))
            try skipToContent()
        }
        if !isAtEnd, column > here { throw fault("indented further than the line that it follows") }
        return WrittenNode(line: first, content: .object(entries))
    }

    private mutating func value(parent: Int, since start: Int) throws(WritingFault) -> WrittenNode {
        try skipToContent()
        if line == start {
            if isDash { throw fault("a list begins on the line below its name") }
            return try scalar(parent: parent)
        }
        // Below: what is further in, or a list right under the name.
        if !isAtEnd, column > parent || column == parent && isDash { return try block(parent: parent) }
        return WrittenNode(line: start, content: .plain(""))
    }

    /// A name and its colon, which is taken too. Nothing is taken where there is none.
    private mutating func name() throws(WritingFault) -> String? {
        let start = index
        var name: String
        if byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "'") {
            let before = (line, lineStart)
            name = try quoted()
            skipBlanks()
            guard byte == UInt8(ascii: ":"), YAMLReader.isBlank(byte(after: 1)), line == before.0 else {
                (index, line, lineStart) = (start, before.0, before.1)
                return nil
            }
        } else {
            if "[{|>&*!%@`".utf8.contains(byte) { return nil }
            var end = index
            while end < bytes.count, !YAMLReader.isEnd(bytes[end]) {
                if bytes[end] == UInt8(ascii: ":"), end + 1 >= bytes.count || YAMLReader.isBlank(bytes[end + 1]) { break }
                if bytes[end] == UInt8(ascii: "#"), end > start, YAMLReader.isBlank(bytes[end - 1]) { return nil }
                end += 1
            }
            guard end < bytes.count, bytes[end] == UInt8(ascii: ":") else { return nil }
            name = String(decoding: bytes[start..<end], as: UTF8.self)
            while name.last == " " { name.removeLast() }
            index = end
        }
        index += 1
        return name
    }

    // MARK: Texts

    private mutating func scalar(parent: Int) throws(WritingFault) -> WrittenNode {
        let start = line
        let content: WrittenNode.Content
        switch byte {
        case UInt8(ascii: "|"), UInt8(ascii: ">"): return WrittenNode(line: start, content: .quoted(try literal(parent: parent)))
        case UInt8(ascii: "\""), UInt8(ascii: "'"): content = .quoted(try quoted())
        case UInt8(ascii: "["), UInt8(ascii: "{"): content = try flow().content
        case UInt8(ascii: "&"), UInt8(ascii: "*"): throw fault("anchors and aliases are not read here: write the value out")
        case UInt8(ascii: "!"): throw fault("tags are not read here")
        case UInt8(ascii: "%"), UInt8(ascii: "@"), UInt8(ascii: "`"): throw fault("a text that begins with \(Character(Unicode.Scalar(byte))) needs quotes")
        default: return WrittenNode(line: start, content: .plain(try plain(parent: parent)))
        }
        skipBlanks()
        skipComment()
        if !isAtEnd, !YAMLReader.isEnd(byte) { throw fault("something stands behind the end of the value") }
        return WrittenNode(line: start, content: content)
    }

    /// Without quotes, maybe over several lines.
    private mutating func plain(parent: Int) throws(WritingFault) -> String {
        var text = try plainLine()
        while true {
            let place = (index, line, lineStart)
            var breaks = 0
            while !isAtEnd {
                skipBlanks()
                if byte == 0x0d { index += 1 }
                guard !isAtEnd, byte == 0x0a else { break }
                endLine()
                breaks += 1
            }
            guard !isAtEnd, breaks > 0, column > parent, byte != UInt8(ascii: "#"), !isMark("---"), !isMark("...") else {
                (index, line, lineStart) = place
                return text
            }
            text += (breaks == 1 ? " " : String(repeating: "\n", count: breaks - 1)) + (try plainLine())
        }
    }

    private mutating func plainLine() throws(WritingFault) -> String {
        let start = index
        while !isAtEnd, !YAMLReader.isEnd(byte) {
            if byte == UInt8(ascii: ":"), YAMLReader.isBlank(byte(after: 1)) {
                let hasTab = bytes[lineStart..<index].prefix { $0 == 0x20 || $0 == 0x09 }.contains(0x09)
                throw fault(hasTab ? "a tab in the indentation: YAML takes blanks only" : "a second colon: put the value in quotes, or look at the indentation")
            }
            if byte == UInt8(ascii: "#"), index > start, YAMLReader.isBlank(bytes[index - 1]) { break }
            index += 1
        }
        var end = index
        while end > start, YAMLReader.isBlank(bytes[end - 1]) { end -= 1 }
        return String(decoding: bytes[start..<end], as: UTF8.self)
    }

    /// `|` and `>` with what they say of the end and the indentation.
    private mutating func literal(parent: Int) throws(WritingFault) -> String {
        let isFolded = byte == UInt8(ascii: ">")
        index += 1
        var keeps = UInt8(0), indent: Int?
        while !YAMLReader.isBlank(byte) {
            switch byte {
            case UInt8(ascii: "-"), UInt8(ascii: "+"): keeps = byte
            case UInt8(ascii: "1")...UInt8(ascii: "9"): indent = max(parent, 0) + Int(byte - 0x30)
            default: throw fault("\(Character(Unicode.Scalar(byte))) does not belong behind | or >")
            }
            index += 1
        }
        skipBlanks()
        skipComment()
        if byte == 0x0d { index += 1 }
        guard byte == 0x0a else { throw fault("the text begins on the next line") }
        if !isAtEnd { endLine() }
        var lines: [[UInt8]] = []
        while !isAtEnd {
            var end = index
            while end < bytes.count, bytes[end] != 0x0a { end += 1 }
            var text = bytes[index..<end]
            if text.last == 0x0d { text.removeLast() }
            let blanks = text.prefix { $0 == 0x20 }.count
            if blanks < text.count {
                if indent == nil, blanks > parent { indent = blanks }
                guard let indent, blanks >= indent else { break }
                lines.append(Array(text.dropFirst(indent)))
            } else {
                lines.append(Array(text.dropFirst(indent ?? text.count)))
            }
            index = end
            if isAtEnd { break }
            endLine()
        }
        let hasEnd = isAtEnd ? bytes.last == 0x0a : true
        var emptyLines = 0
        while lines.last?.isEmpty == true {
            lines.removeLast()
            emptyLines += 1
        }
        var result: [UInt8] = []
        for (number, text) in lines.enumerated() {
            if number > 0 {
                let before = lines[number - 1]
                // Folding joins lines that stand at the margin; further in, all stays as it is.
                let isJoined = isFolded && !before.isEmpty && !text.isEmpty && before[0] != 0x20 && text[0] != 0x20
                let isSwallowed = isFolded && text.isEmpty && !before.isEmpty && before[0] != 0x20
                if isJoined { result.append(0x20) } else if !isSwallowed { result.append(0x0a) }
            }
            result += text
        }
        if keeps == UInt8(ascii: "+") { result += [UInt8](repeating: 0x0a, count: emptyLines + (lines.isEmpty || !hasEnd ? 0 : 1)) }
        if keeps == 0, !lines.isEmpty { result.append(0x0a) }
        return String(decoding: result, as: UTF8.self)
    }

    private mutating func quoted() throws(WritingFault) -> String {
        let quote = byte, start = line
        index += 1
        var result: [UInt8] = []
        while true {
            guard !isAtEnd else { throw WritingFault(start, "the quote that begins here has no end") }
            let byte = byte
            switch byte {
            case quote:
                index += 1
                guard quote == UInt8(ascii: "'"), self.byte == quote else { return String(decoding: result, as: UTF8.self) }
                result.append(quote)
                index += 1
            case UInt8(ascii: "\\") where quote == UInt8(ascii: "\""):
                index += 1
                try escape(&result)
            case 0x0a, 0x0d:
                // A line end is a blank, an empty line a line end.
                while let last = result.last, last == 0x20 || last == 0x09 { result.removeLast() }
                var breaks = 0
                while !isAtEnd, YAMLReader.isBlank(self.byte) {
                    if self.byte == 0x0a {
                        breaks += 1
                        endLine()
                    } else {
                        index += 1
                    }
                }
                result += breaks == 1 ? [0x20] : [UInt8](repeating: 0x0a, count: max(0, breaks - 1))
            default:
                result.append(byte)
                index += 1
            }
        }
    }

    private mutating func escape(_ result: inout [UInt8]) throws(WritingFault) {
        let letter = byte
        index += 1
        let simple: [UInt8: UInt8] = [
            0x30: 0, 0x61: 7, 0x62: 8, 0x74: 9, 0x09: 9, 0x6e: 10, 0x76: 11, 0x66: 12, 0x72: 13, 0x65: 27, 0x20: 0x20, 0x22: 0x22, 0x2f: 0x2f, 0x5c: 0x5c,
        ]
        if let found = simple[letter] { return result.append(found) }
        func digits(_ count: Int) -> UInt32? {
            guard index + count <= bytes.count else { return nil }
            return UInt32(String(decoding: bytes[index..<index + count], as: UTF8.self), radix: 16)
        }
        switch letter {
        case UInt8(ascii: "x"), UInt8(ascii: "u"), UInt8(ascii: "U"):
            let count = letter == UInt8(ascii: "x") ? 2 : letter == UInt8(ascii: "u") ? 4 : 8
            guard var code = digits(count) else { throw fault("\\\(Character(Unicode.Scalar(letter))) needs \(count) hexadecimal digits") }
            index += count
            // JSON writes what is beyond 16 bits as two of them.
            if (0xd800..<0xdc00).contains(code), byte == UInt8(ascii: "\\"), byte(after: 1) == UInt8(ascii: "u") {
                index += 2
                guard let low = digits(4), (0xdc00..<0xe000).contains(low) else { throw fault("half of a character") }
                code = 0x10000 + (code - 0xd800) << 10 + (low - 0xdc00)
                index += 4
            }
            guard let scalar = Unicode.Scalar(code) else { throw fault("no character has this number") }
            result += String(scalar).utf8
        case UInt8(ascii: "N"): result += "\u{85}".utf8
        case UInt8(ascii: "_"): result += "\u{a0}".utf8
        case UInt8(ascii: "L"): result += "\u{2028}".utf8
        case UInt8(ascii: "P"): result += "\u{2029}".utf8
        case 0x0a, 0x0d:
            // The text goes on in the next line, without its indentation.
            index -= 1
            while !isAtEnd, byte != 0x0a { index += 1 }
            if !isAtEnd { endLine() }
            skipBlanks()
        default: throw fault("unknown escape \\\(Character(Unicode.Scalar(letter)))")
        }
    }

    // MARK: Flow

    /// `[a, b]` and `{a: b}`, which is JSON, too.
    private mutating func flow() throws(WritingFault) -> WrittenNode {
        depth += 1
        defer { depth -= 1 }
        guard depth < Tree.depthLimit else { throw fault("nested too deeply") }
        let start = line, opening = byte
        switch opening {
        case UInt8(ascii: "["), UInt8(ascii: "{"): break
        case UInt8(ascii: "\""), UInt8(ascii: "'"): return WrittenNode(line: start, content: .quoted(try quoted()))
        case UInt8(ascii: "&"), UInt8(ascii: "*"): throw fault("anchors and aliases are not read here: write the value out")
        default: return WrittenNode(line: start, content: .plain(flowPlain()))
        }
        let isList = opening == UInt8(ascii: "["), closing = isList ? UInt8(ascii: "]") : UInt8(ascii: "}")
        index += 1
        var values: [WrittenNode] = [], entries: [WrittenNode.Entry] = []
        var names: Set<String> = []
        while true {
            try skipToContent()
            guard !isAtEnd else { throw WritingFault(start, "the bracket that begins here has no end") }
            if byte == closing { break }
            let item = try flow()
            try skipToContent()
            if isList {
                values.append(item)
            } else {
                let name: String
                switch item.content {
                case .plain(let text), .quoted(let text): name = text
                case .list, .object: throw WritingFault(item.line, "a name must be a text")
                }
                guard names.insert(name).inserted else { throw WritingFault(item.line, "\(name) is there twice") }
                var value = WrittenNode(line: item.line, content: .plain(""))
                if byte == UInt8(ascii: ":") {
                    index += 1
                    try skipToContent()
                    if byte != UInt8(ascii: ","), byte != closing { value = try flow() }
                    try skipToContent()
                }
                entries.append(WrittenNode.Entry(name: name, line: item.line, value: value))
            }
            if byte == UInt8(ascii: ",") { index += 1 } else if byte != closing { throw fault("a comma or the closing bracket is missing") }
        }
        index += 1
        return WrittenNode(line: start, content: isList ? .list(values) : .object(entries))
    }

    private mutating func flowPlain() -> String {
        let start = index
        while !isAtEnd, !YAMLReader.isEnd(byte), !",[]{}".utf8.contains(byte) {
            if byte == UInt8(ascii: ":"), YAMLReader.isBlank(byte(after: 1)) || ",[]{}".utf8.contains(byte(after: 1)) { break }
            if byte == UInt8(ascii: "#"), index > start, YAMLReader.isBlank(bytes[index - 1]) { break }
            index += 1
        }
        var end = index
        while end > start, YAMLReader.isBlank(bytes[end - 1]) { end -= 1 }
        return String(decoding: bytes[start..<end], as: UTF8.self)
    }
}
