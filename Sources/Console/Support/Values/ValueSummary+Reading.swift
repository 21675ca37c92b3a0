import Base
import QuarterdeckCrypto
import QuarterdeckKubernetes
import QuarterdeckModel
import QuarterdeckYAML

extension ValueSummary {
    /// No list is wider.
    private static let textLimitBytes = 200
    /// Larger values are not parsed: they are shown by their first lines.
    static let parseLimitBytes = 64 << 10
    /// The lines with which OpenSSL describes a certificate before its block.
    private static let pemRemarks = ["Bag Attributes", "Certificate:", "subject=", "issuer="]

    /// - Parameters:
    ///   - limitBytes: the limit for unpacked gzip.
    ///   - isCut: these bytes are only the beginning of the value.
    package init(_ value: [UInt8], of key: Key, limitBytes: Int = ReadableValue.limitBytes, isCut: Bool = false) {
        self.init(value, ReadableValue(value, limitBytes: limitBytes), of: key, isCut: isCut)
    }

    init(_ value: [UInt8], _ readable: ReadableValue, of key: Key, isCut: Bool = false) {
        let (kind, text) = Self.read(value, readable, isCut: isCut)
        self.init(kind: kind, text: Self.shortened(text), sizeBytes: value.count, digest: Self.digest(value))
        isCompressed = readable.isCompressed
        guard [.text, .json, .yaml, .protobuf].contains(kind) else { return }
        let head = Self.head(of: readable.content)
        let covered = Secrets.covered(head, of: key)
        guard covered != head else { return }
        let shown = Self.shortened(Self.line(covered, kind: kind))
        if shown != self.text { coveredText = shown }
    }

    /// FNV-1a, so that the same value has the same digest in every run.
    static func digest(_ bytes: [UInt8]) -> UInt64 {
        bytes.reduce(0xcbf2_9ce4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 }
    }

    private static func read(_ value: [UInt8], _ readable: ReadableValue, isCut: Bool) -> (Kind, [UInt8]) {
        if let object = StoredObject(value) { return (.object, Array(object.kind.utf8)) }
        let content = readable.content
        let isSmall = content.count <= parseLimitBytes && !isCut
        guard readable.kind != .binary else {
            let certificate = isSmall && content.first == 0x30 ? try? X509Certificate(der: content) : nil
            return (certificate.map { kind(expiring: $0.notAfter) } ?? .binary, [])
        }
        let head = head(of: content)
        if readable.kind == .protobuf { return (.protobuf, line(head, kind: .protobuf)) }
        if let kind = pemKind(head, isWhole: isSmall) { return (kind, []) }
        let isJSON = isSmall ? JSON.check(content) == nil : head.prefix(64).contains(0x22)
        if LooseJSON.begins(head), isJSON { return (.json, line(head, kind: .json)) }
        return flow(head).map { (.yaml, $0) } ?? (.text, joinedLines(head))
    }

    private static func head(of text: [UInt8]) -> [UInt8] {
        text.count <= parseLimitBytes ? text : Array(text[..<endOfCharacter(in: text, before: parseLimitBytes)])
    }

    private static func endOfCharacter(in text: [UInt8], before limit: Int) -> Int {
        text[...limit].lastIndex { $0 & 0xc0 != 0x80 } ?? 0
    }

    private static func line(_ text: [UInt8], kind: Kind) -> [UInt8] {
        switch kind {
        // An escape has up to six bytes for one.
        case .json: Escapes.reduced(LooseJSON.line(text, limitBytes: 6 * textLimitBytes))
        case .yaml: flow(text) ?? joinedLines(text)
        case .protobuf: joinedLines(text).map { $0 == 0x0a ? 0x20 : $0 }
        default: joinedLines(text)
        }
    }

    private static func kind(expiring seconds: Int64) -> Kind {
        .certificate(expires: Moment(milliseconds: seconds * 1_000))
    }

    /// A private key is named and never shown. nil: the text is not PEM, or has other content around it.
    private static func pemKind(_ head: [UInt8], isWhole: Bool) -> Kind? {
        guard head.has("-----BEGIN ") else { return nil }
        let lines = head.dropFirst(head.starts(with: [0xef, 0xbb, 0xbf]) ? 3 : 0).split { $0 == 0x0a || $0 == 0x0d }
            .map { $0.drop { $0 <= 0x20 } }.filter { !$0.isEmpty && $0.first != UInt8(ascii: "#") }
        guard let first = lines.first, (pemRemarks + ["-----BEGIN "]).contains(where: { first.starts(with: $0.utf8) }),
            !isWhole || lines[lines.count - 1].starts(with: "-----END ".utf8)
        else { return nil }
        let file = PEMFile(head)
        if let expiry = (try? file.certificates())?.map(\.notAfter).min() { return kind(expiring: expiry) }
        return file.privateKey == nil ? nil : .privateKey
    }

    /// YAML in flow style. nil: the text is not YAML in block style.
    private static func flow(_ yaml: [UInt8]) -> [UInt8]? {
        guard let root = YAMLNode.structure(in: yaml) else { return nil }
        var text: [UInt8] = []
        append(root, of: yaml, to: &text, isRoot: true)
        return text
    }

    /// The limit also ends the walk through aliases.
    private static func append(_ node: YAMLNode, of yaml: [UInt8], to text: inout [UInt8], isRoot: Bool = false) {
        switch node {
        case .scalar(let scalar):
            if let tag = scalar.tag {
                text += tag.replacing("tag:yaml.org,2002:", with: "!!").utf8
                if !scalar.string.isEmpty { text.append(0x20) }
            } else if scalar.string.isEmpty {
                text += scalar.isPlain ? anchorOrComment(at: scalar.mark, in: yaml) : Array("\"\"".utf8)
            }
            text += joinedLines(Array(scalar.string.utf8.prefix(textLimitBytes + 4)))
        case .sequence(let items):
            text += "[".utf8
            for (index, item) in items.enumerated() where text.count <= textLimitBytes {
                if index > 0 { text += ", ".utf8 }
                append(item, of: yaml, to: &text)
            }
            text += "]".utf8
        case .mapping(let entries):
            if !isRoot { text += "{".utf8 }
            for (index, entry) in entries.enumerated() where text.count <= textLimitBytes {
                if index > 0 { text += ", ".utf8 }
                append(entry.key, of: yaml, to: &text)
                text += ": ".utf8
                append(entry.value, of: yaml, to: &text)
            }
            if !isRoot { text += "}".utf8 }
        }
    }

    /// The text in the place of an empty scalar. In `colour: #fff`, its author probably meant it as the value.
    private static func anchorOrComment(at mark: YAMLNode.Mark, in yaml: [UInt8]) -> [UInt8] {
        let lines = yaml.split(separator: 0x0a, maxSplits: mark.line, omittingEmptySubsequences: false)
        let line = String(decoding: lines.dropFirst(mark.line - 1).first ?? [], as: UTF8.self).unicodeScalars
        let rest = line.dropFirst(mark.column - 1).drop { $0 == " " }.prefix { $0 != "\r" }
        return rest.first == "&" || rest.first == "#" ? Array(String(rest).utf8) : []
    }

    /// Lines lose their indentation. Line ends stay, so that a list can show them.
    private static func joinedLines(_ value: [UInt8]) -> [UInt8] {
        var text: [UInt8] = []
        for byte in value {
            if text.count > textLimitBytes { break }
            if text.last != 0x0a || byte != 0x20 && byte != 0x09 { text.append(byte) }
        }
        return text
    }

    static func shortened(_ text: [UInt8], to limit: Int = textLimitBytes) -> [UInt8] {
        text.count <= limit ? text : Array(text[..<endOfCharacter(in: text, before: limit)]) + "…".utf8
    }
}

extension YAMLNode {
    /// The beginning of a large value decides whether it is YAML.
    static let headBytes = 32 << 10

    /// The first document of a text in block style. Almost any text is a YAML scalar, and one line with a colon is
    /// more often a sentence, so neither counts.
    package static func structure(in value: [UInt8]) -> YAMLNode? {
        var head = value.prefix(headBytes)
        if let end = head.dropFirst().firstRange(of: Array("\n---".utf8)) {
            head = head[...end.lowerBound]
        } else if head.count < value.count, let end = head.lastIndex(of: 0x0a) {
            head = head[...end]
        }
        guard head.dropLast().contains(0x0a), let first = head.first(where: { $0 > 0x20 }),
            !"{[".utf8.contains(first), let text = String(validating: head, as: UTF8.self),
            let root = try? YAMLComposer.document(text)
        else { return nil }
        return root.scalar == nil ? root : nil
    }
}
