import QuarterdeckYAML

/// Reads the YAML of every file, and explains its faults.
package enum YAMLFile {
    /// The only document; nil: there is none.
    package static func compose(
        _ text: String, limitBytes: Int = TextFile.maxBytes
    ) throws(TextFile.Fault) -> YAMLNode? {
        try checked(text, limitBytes: limitBytes) { () throws(YAMLComposer.Failure) in try YAMLComposer.document(text) }
    }

    /// A part of a document, with the parameters of `YAMLComposer.document`.
    package static func compose(
        _ text: String, anchors: inout YAMLAnchors, omissions: inout [YAMLOmission], limitBytes: Int
    ) throws(TextFile.Fault) -> YAMLNode? {
        try checked(text, limitBytes: limitBytes) { () throws(YAMLComposer.Failure) in
            try YAMLComposer.document(text, anchors: &anchors, omissions: &omissions)
        }
    }

    /// A file of ours with names and commands. Text that YAML would drop from a value is a fault.
    /// A comment may follow a value, unless it begins between the quotes of a command.
    package static func composeSettings(_ text: String) throws(TextFile.Fault) -> YAMLNode? {
        var anchors = YAMLAnchors()
        var omissions: [YAMLOmission] = []
        let root = try compose(text, anchors: &anchors, omissions: &omissions, limitBytes: TextFile.maxBytes)
        let dropped = omissions.first { $0.kind != .comment(splitsQuotes: false) }
        guard let omission = dropped ?? anchors.endDocument() else { return root }
        throw TextFile.Fault(line: omission.mark.line, column: omission.mark.column, reason: omission.reason)
    }

    /// etcd's settings file, with the rules of `YAMLComposer.etcdDocument`.
    package static func composeAsEtcd(_ text: String) throws(TextFile.Fault) -> YAMLNode? {
        try checked(text, limitBytes: TextFile.maxBytes) { () throws(YAMLComposer.Failure) in
            try YAMLComposer.etcdDocument(text)
        }
    }

    private static func checked(
        _ text: String, limitBytes: Int, _ document: () throws(YAMLComposer.Failure) -> YAMLNode?
    ) throws(TextFile.Fault) -> YAMLNode? {
        guard text.utf8.count <= limitBytes else { throw TextFile.Fault(line: 1, reason: "longer than \(limitBytes >> 10) KB") }
        let root: YAMLNode?
        do { root = try document() } catch { throw explained(error, text) }
        // Only ASCII has the same length in both encodings, and it has no odd blanks.
        if let root, text.utf8.count != text.utf16.count {
            var left = blankCheckLimit
            try refuseOddBlanks(root, &left)
        }
        return root
    }

    /// The names that begin a line: at its very start, and further in. Found without the parser, since the file may be broken.
    package static func names(_ text: String) -> (top: Set<String>, below: Set<String>) {
        var top: Set<String> = []
        var below: Set<String> = []
        for line in text.split(separator: "\n") {
            let entry = line.drop { " \t-{\"'".contains($0) }
            let name = entry.prefix { $0.isLetter || $0.isNumber || $0 == "-" }
            guard !name.isEmpty, entry.dropFirst(name.count).drop(while: { "\"' ".contains($0) }).first == ":" else { continue }
            if name.startIndex == line.startIndex { top.insert(String(name)) } else { below.insert(String(name)) }
        }
        return (top, below)
    }

    // MARK: What the parser says

    private static func explained(_ error: YAMLComposer.Failure, _ text: String) -> TextFile.Fault {
        switch error {
        case .syntax(let problem, let mark, _):
            // The parser stumbles at the blank in question, or in the line after it.
            let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
            for number in [mark.line, mark.line - 1] where lines.indices.contains(number - 1) {
                if lines[number - 1].hasPrefix("```") {
                    return TextFile.Fault(line: number, column: 1, reason: "``` is Markdown, not YAML: take the line out")
                }
                if let fault = indentationFault(lines[number - 1], number) { return fault }
            }
            // With an odd blank behind its name, an entry is plain text. The parser stops where that cannot continue, some lines below.
            for number in stride(from: min(mark.line, lines.count), to: 0, by: -1) { if let fault = valueFault(lines[number - 1], number) { return fault } }
            return TextFile.Fault(line: mark.line, column: mark.column, reason: "not valid YAML: \(problem)")
        case .unknownAlias(let mark):
            return TextFile.Fault(line: mark.line, column: mark.column, reason: YAMLComposer.Failure.unknownAliasReason)
        case .repeatedKey(let name, let mark, _): return TextFile.Fault(line: mark.line, reason: "\"\(name)\" is there twice")
        case .character(let problem, let offset, let value):
            let sign = value > 0 ? " (U+" + hex(UInt32(value)) + ")" : ""
            return TextFile.fault(String(decoding: text.utf8.prefix(offset), as: UTF8.self), "not valid YAML: \(problem)\(sign)")
        }
    }

    /// A tab or another odd blank before the text of a line.
    private static func indentationFault(_ line: Substring, _ number: Int) -> TextFile.Fault? {
        func fault(_ column: Int, _ reason: String) -> TextFile.Fault { TextFile.Fault(line: number, column: column + 1, reason: reason) }
        for (column, character) in line.enumerated() {
            if character == "\t" { return fault(column, "a tab in the indentation: YAML takes blanks only") }
            if let name = oddBlank(character) { return fault(column, "\(name) in the indentation: put a blank there") }
            if character != " ", character != "-" { break }
        }
        return nil
    }

    /// An odd blank between a name's colon and its value.
    private static func valueFault(_ line: Substring, _ number: Int) -> TextFile.Fault? {
        let characters = Array(line)
        guard let colon = characters.firstIndex(of: ":"), colon + 1 < characters.count else { return nil }
        return oddBlank(characters[colon + 1]).map { TextFile.Fault(line: number, column: colon + 2, reason: "\($0) after the colon: put a blank there") }
    }

    // MARK: Blanks that are none

    /// More nodes than a file of the largest size has; files with aliases may count some of them again and again.
    private static let blankCheckLimit = 200_000

    /// To YAML a no-break space is a letter: copied from a web page or typed with Option, it becomes part of a name or value, unseen.
    private static func refuseOddBlanks(_ node: YAMLNode, _ left: inout Int) throws(TextFile.Fault) {
        left -= 1
        guard left > 0 else { return }
        switch node {
        case .scalar(let scalar):
            guard scalar.isPlain else { return }
            let text = scalar.string, mark = scalar.mark
            func fault(_ offset: Int, _ reason: String) -> TextFile.Fault {
                TextFile.Fault(line: mark.line, column: mark.column + offset, reason: reason)
            }
            if let name = text.first.flatMap(oddBlank) { throw fault(0, "\(name) where a blank belongs: put a blank there") }
            if let name = text.last.flatMap(oddBlank) { throw fault(0, "\(name) after \"\(text.dropLast())\": take it out") }
            // `name:` or `-` with such a blank behind it is one word to YAML.
            let word = text.prefix { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-" || $0 == "_") }
            let rest = text.dropFirst(word.count)
            let blank = word == "-" ? rest.first : !word.isEmpty && rest.first == ":" ? rest.dropFirst().first : nil
            let before = word == "-" ? "-" : word + ":"
            if let name = blank.flatMap(oddBlank) { throw fault(before.count, "\(name) after \"\(before)\": put a blank there") }
        case .mapping(let mapping):
            for (key, value) in mapping {
                try refuseOddBlanks(key, &left)
                try refuseOddBlanks(value, &left)
            }
        case .sequence(let sequence): for value in sequence { try refuseOddBlanks(value, &left) }
        }
    }

    private static func oddBlank(_ character: Character) -> String? {
        guard let scalar = character.unicodeScalars.first else { return nil }
        switch scalar.value {
        case 0xa0: return "a no-break space (U+00A0)"
        case 0x1680, 0x2000...0x200b, 0x202f, 0x205f, 0x3000, 0xfeff: return "an odd blank (U+\(hex(scalar.value)))"
        default: return nil
        }
    }

    private static func hex(_ value: UInt32) -> String {
        let digits = String(value, radix: 16, uppercase: true)
        return String(repeating: "0", count: max(0, 4 - digits.count)) + digits
    }
}
