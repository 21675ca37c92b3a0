import QuarterdeckCrypto
import QuarterdeckKubernetes
import QuarterdeckModel
import QuarterdeckYAML

extension ValueSummary {
    /// No list is wider.
    private static let textLimitBytes = 200
    /// Larger values are not parsed: they are shown by their first lines.
    private static let parseLimitBytes = 64 << 10

    package init(_ value: [UInt8]) {
        // FNV-1a, so that the same value has the same digest in every run.
        let digest = value.reduce(UInt64(0xcbf2_9ce4_8422_2325)) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 }
        let (kind, text) = Self.read(value)
        self.init(kind: kind, text: Self.shortened(text), sizeBytes: value.count, digest: digest)
    }

    private static func read(_ value: [UInt8]) -> (Kind, [UInt8]) {
        if let object = StoredObject(value) { return (.object, Array(object.kind.utf8)) }
        let isSmall = value.count <= parseLimitBytes
        guard Format.isText(value) else {
            let certificate = isSmall && value.first == 0x30 ? try? X509Certificate(der: value) : nil
            return (certificate.map { kind(expiring: $0.notAfter) } ?? .binary, [])
        }
        if let kind = pemKind(Array(value.prefix(parseLimitBytes))) { return (kind, []) }
        if isSmall, let text = json(value) { return (.json, text) }
        if let root = YAMLNode.structure(in: value) {
            var text: [UInt8] = []
            append(root, to: &text, isRoot: true)
            return (.yaml, text)
        }
        return (.text, joinedLines(value))
    }

    private static func kind(expiring seconds: Int64) -> Kind {
        .certificate(expires: Moment(milliseconds: seconds * 1_000))
    }

    /// A private key is named and never shown.
    private static func pemKind(_ head: [UInt8]) -> Kind? {
        guard head.firstRange(of: Array("-----BEGIN ".utf8)) != nil else { return nil }
        let file = PEMFile(head)
        if let expiry = (try? file.certificates())?.map(\.notAfter).min() { return kind(expiring: expiry) }
        return file.blocks.contains { $0.label.hasSuffix("PRIVATE KEY") } ? .privateKey : nil
    }

    private static func json(_ value: [UInt8]) -> [UInt8]? {
        guard let first = value.first(where: { $0 > 0x20 }), "{[".utf8.contains(first),
            let tokens = try? JSON.tokens(value)
        else { return nil }
        var text: [UInt8] = []
        for token in tokens where text.count <= textLimitBytes {
            text += value[token.range]
            if token.kind == .punctuation, ",:".utf8.contains(value[token.range.lowerBound]) { text.append(0x20) }
        }
        return text
    }

    /// In flow style. The limit also ends the walk through aliases.
    private static func append(_ node: YAMLNode, to text: inout [UInt8], isRoot: Bool = false) {
        switch node {
        case .scalar(let scalar):
            text += joinedLines(Array(scalar.string.utf8.prefix(textLimitBytes + 4)))
        case .sequence(let items):
            text += "[".utf8
            for (index, item) in items.enumerated() where text.count <= textLimitBytes {
                if index > 0 { text += ", ".utf8 }
                append(item, to: &text)
            }
            text += "]".utf8
        case .mapping(let entries):
            if !isRoot { text += "{".utf8 }
            for (index, entry) in entries.enumerated() where text.count <= textLimitBytes {
                if index > 0 { text += ", ".utf8 }
                append(entry.key, to: &text)
                text += ": ".utf8
                append(entry.value, to: &text)
            }
            if !isRoot { text += "}".utf8 }
        }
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

    private static func shortened(_ text: [UInt8]) -> [UInt8] {
        guard text.count > textLimitBytes else { return text }
        let end = text[...textLimitBytes].lastIndex { $0 & 0xc0 != 0x80 } ?? 0
        return Array(text[..<end]) + "…".utf8
    }
}

extension YAMLNode {
    /// The beginning of a large value decides whether it is YAML.
    private static let headBytes = 32 << 10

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

extension KeyPreview {
    package init(_ kv: KeyValue) { self.init(key: kv.summary, value: ValueSummary(kv.value)) }
}
