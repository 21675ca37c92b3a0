import Base
import QuarterdeckKubernetes
import QuarterdeckModel
import QuarterdeckValues
import QuarterdeckYAML

/// A value with the modes in which a panel can show it.
struct ShownValue: Hashable, Sendable {
    /// The bytes of one mode, before their layout.
    struct Text: Hashable, Sendable {
        var bytes: [UInt8]
        var mode: ValueMode
        /// The value continues after `bytes`.
        var isCut = false

        /// Hex cannot show a cover in the place of a secret, so it becomes the cover alone.
        func covered(of key: Key) -> Text {
            let covered = Secrets.covered(bytes, of: key)
            guard covered != bytes else { return self }
            if mode == .hex { return Text(bytes: Array(Secrets.cover.utf8), mode: .text) }
            return Text(bytes: covered, mode: mode, isCut: isCut)
        }

        func document(columns: Int) -> ValueDocument {
            var document = ValueDocument(bytes, mode: mode, columns: columns)
            document.isCut = isCut
            return document
        }
    }

    /// Each line of an object costs memory while it is written. The editor shows longer objects.
    private static let objectLineLimit = 20_000

    private let stored: [UInt8]
    let readable: ReadableValue
    /// The value as a Kubernetes object. nil: it is something else.
    let object: StoredObject?

    init(_ value: [UInt8], limitBytes: Int = ReadableValue.limitBytes) {
        stored = value
        readable = ReadableValue(value, limitBytes: limitBytes)
        object = value.count <= limitBytes ? StoredObject(value) : nil
    }

    /// The content of base64, also without padding or in the alphabet for URLs. nil: the text is probably not base64.
    init?(base64 text: [UInt8]) {
        var letters: [UInt8] = []
        for byte in text where byte != 0x0a && byte != 0x0d {
            guard byte > 0x20, byte < UInt8(ascii: "{") else { return nil }
            letters.append(
                byte == UInt8(ascii: "-") ? UInt8(ascii: "+") : byte == UInt8(ascii: "_") ? UInt8(ascii: "/") : byte)
        }
        let padding = [UInt8](repeating: UInt8(ascii: "="), count: (4 - letters.count % 4) % 4)
        guard letters.count >= 4, let bytes = Base64.pasted(String(decoding: letters + padding, as: UTF8.self)) else {
            return nil
        }
        // Words, names and hashes are valid base64, too. Their content is not text, and they do not mix cases.
        let mixesCases =
            letters.contains { (0x41...0x5a).contains($0) } && letters.contains { (0x61...0x7a).contains($0) }
        let isLong = letters.count >= 24 && padding.isEmpty && mixesCases
        guard Format.isText(bytes) || letters.last == UInt8(ascii: "=") || isLong else { return nil }
        self.init(bytes)
    }

    /// The mode that fits best is first.
    var modes: [ValueMode] {
        let content = readable.content
        let own: [ValueMode] =
            switch readable.kind {
            case .binary: [.hex, .text]
            case .protobuf: [.protobuf, .hex]
            case .text where ValueDocument.isJSON(content, limit: ValuePane.previewLimit): [.json, .text, .hex]
            case .text: YAMLNode.structure(in: content) == nil ? [.text, .hex] : [.yaml, .text, .hex]
            }
        return (object == nil ? [] : [.yaml]) + own
    }

    /// Hex has the stored bytes, except for gzip of other bytes.
    func text(in mode: ValueMode, limitBytes: Int = ValuePane.previewLimit) -> Text {
        if mode == .yaml, let yaml = object?.yaml(lines: Self.objectLineLimit) {
            return Text(bytes: Array(yaml.plainLines.joined(separator: "\n").utf8), mode: mode, isCut: yaml.isCut)
        }
        let bytes = mode == .hex && readable.kind != .binary ? stored : readable.content
        guard bytes.count > limitBytes else { return Text(bytes: bytes, mode: mode) }
        let start = bytes[...limitBytes].suffix(4).lastIndex { $0 & 0xc0 != 0x80 }
        return Text(bytes: Array(bytes[..<(mode == .hex ? limitBytes : start ?? limitBytes)]), mode: mode, isCut: true)
    }
}
