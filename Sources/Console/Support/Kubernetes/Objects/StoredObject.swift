/// A value that an API server wrote to etcd: an object as YAML, and the way back to the bytes that the API server stores.
package struct StoredObject: Hashable, Sendable {
    package enum Encoding: String, Hashable, Sendable { case protobuf, json, cbor, encrypted }

    /// What the object itself is stored as, in the envelope or without one.
    private enum Body: Hashable, Sendable {
        case message(Int)
        /// Protobuf of a kind that the table does not know.
        case unnamed
        /// With what stands behind it.
        case json(end: [UInt8])
        case cbor(CBOR)
        case encrypted
    }

    package let encoding: Encoding
    /// `apps/v1`; empty where it is encrypted.
    package let apiVersion: String
    package let kind: String
    private let tree: Tree
    /// What a reader has to know of it.
    private let comments: [String]
    private let value: [UInt8]
    private let body: Body
    /// Where the object lies in an envelope.
    private let place: Range<Int>

    package var yaml: YAMLText { YAMLText(tree, comments: comments) }

    package var json: [UInt8] { TreeJSON.write(tree) }

    /// The first lines, which cost no more than they are.
    package func yaml(lines: Int) -> YAMLText { YAMLText(tree, comments: comments, limit: lines) }

    /// Of larger values a tree would cost too much; etcd refuses more than 1.5 MB by default.
    package static let limitBytes = 8 << 20

    /// API servers begin with the version and the kind: other JSON is not read whole for that.
    private static let headBytes = 300

    private static let protobufMark: [UInt8] = [0x6b, 0x38, 0x73, 0] // k8s, 0
    private static let encryptionMark = Array("k8s:enc:".utf8)

    /// nil: no API server wrote this, as far as can be seen.
    package init?(_ value: [UInt8]) {
        guard value.count <= StoredObject.limitBytes else { return nil }
        if value.starts(with: StoredObject.protobufMark) {
            self.init(envelope: value)
        } else if value.starts(with: StoredObject.encryptionMark) {
            self.init(encrypted: value)
        } else if value.starts(with: CBOR.mark) {
            guard let item = CBOR.read(value[CBOR.mark.count...]) else { return nil }
            self.init(value, .cbor, item.tree, .cbor(item), CBOR.mark.count..<value.count)
        } else if value.first == UInt8(ascii: "{"), String(decoding: value.prefix(StoredObject.headBytes), as: UTF8.self).contains("\"apiVersion\"") {
            guard let tree = TreeJSON.read(value), let end = value.lastIndex(of: UInt8(ascii: "}")) else { return nil }
            self.init(value, .json, tree, .json(end: Array(value[(end + 1)...])), 0..<value.count)
        } else {
            return nil
        }
    }

    /// nil: JSON or CBOR that is no object of Kubernetes.
    private init?(_ value: [UInt8], _ encoding: Encoding, _ tree: Tree, _ body: Body, _ place: Range<Int>) {
        guard let apiVersion = tree["apiVersion"]?.string, let kind = tree["kind"]?.string, tree["metadata"] != nil else { return nil }
        self.init(value, encoding, apiVersion, kind, tree, [], body, place)
    }

    private init(_ value: [UInt8], _ encoding: Encoding, _ apiVersion: String, _ kind: String, _ tree: Tree, _ comments: [String], _ body: Body, _ place: Range<Int>) {
        (self.value, self.encoding, self.apiVersion, self.kind) = (value, encoding, apiVersion, kind)
        (self.tree, self.comments, self.body, self.place) = (tree, comments, body, place)
    }

    // MARK: The envelope

    /// `runtime.Unknown`: apiVersion and kind, the object, and what it is encoded with.
    private init?(envelope value: [UInt8]) {
        guard let fields = Wire.fields(value[StoredObject.protobufMark.count...]) else { return nil }
        func payload(_ fields: [Wire.Field], _ number: Int) -> ArraySlice<UInt8>? {
            fields.last { $0.number == number }?.payload
        }
        func text(_ fields: [Wire.Field], _ number: Int) -> String { String(decoding: payload(fields, number) ?? [], as: UTF8.self) }
        guard let type = payload(fields, 1).flatMap({ Wire.fields($0) }) else { return nil }
        let raw = payload(fields, 2) ?? value[value.endIndex...], apiVersion = text(type, 1), kind = text(type, 2)
        let place = raw.startIndex..<raw.endIndex
        if text(fields, 4).hasSuffix("json") || raw.first == UInt8(ascii: "{"), let tree = TreeJSON.read(Array(raw)) {
            self.init(value, .json, apiVersion, kind, tree, [], .json(end: Array(raw[((raw.lastIndex(of: UInt8(ascii: "}")) ?? raw.endIndex - 1) + 1)...])), place)
            return
        }
        if raw.starts(with: CBOR.mark), let item = CBOR.read(raw.dropFirst(CBOR.mark.count)) {
            self.init(value, .cbor, apiVersion, kind, item.tree, [], .cbor(item), place.lowerBound + CBOR.mark.count..<place.upperBound)
            return
        }
        let head = [Tree.Member("apiVersion", .text(apiVersion)), Tree.Member("kind", .text(kind))]
        var reader = MessageReader(.included)
        if let message = reader.table.message(apiVersion: apiVersion, kind: kind), case .object(let members)? = reader.read(message, raw) {
            let comments =
                reader.unnamedCount == 0
                ? []
                : ["\(reader.unnamedCount == 1 ? "one field is" : "\(reader.unnamedCount) fields are") newer than this program: shown by number, and what they hold is a guess"]
            self.init(value, .protobuf, apiVersion, kind, .object(head + members), comments, .message(message), place)
            return
        }
        guard case .object(let members)? = reader.readUnnamed(raw) else { return nil }
        let comment = "the fields of this kind are not known here: they are shown by number, and what they hold is a guess"
        self.init(value, .protobuf, apiVersion, kind, .object(head + members), [comment], .unnamed, place)
    }

    // MARK: Encryption

    /// `k8s:enc:PROVIDER:VERSION:KEY:`, then bytes that only the key opens.
    private init?(encrypted value: [UInt8]) {
        let parts = value.prefix(1_024).split(separator: UInt8(ascii: ":"), maxSplits: 5, omittingEmptySubsequences: false)
        guard parts.count == 6 else { return nil }
        let words = parts[2..<5].map { String(decoding: $0, as: UTF8.self) }
        let bytes = value[parts[5].startIndex...]
        var members = [Tree.Member("provider", .text(words[0])), Tree.Member("version", .text(words[1])), Tree.Member(words[0] == "kms" ? "plugin" : "key", .text(words[2]))]
        // Version 2 of KMS says beside the bytes which of the keys outside it needs.
        if words[0] == "kms", words[1] == "v2", let fields = Wire.fields(bytes), case .bytes(let id)? = fields.first(where: { $0.number == 2 })?.content {
            members.append(Tree.Member("keyID", .text(String(decoding: id, as: UTF8.self))))
        }
        members.append(Tree.Member("encryptedBytes", .number(String(bytes.count))))
        let comment = "encrypted by the API server: only its configuration of encryption opens this value"
        self.init(value, .encrypted, "", "encrypted", .object(members), [comment], .encrypted, 0..<value.count)
    }

    // MARK: Writing

    /// Why the object cannot be edited as YAML; nil: it can. Costs as much as writing it.
    package var editObstacle: String? {
        switch body {
        case .encrypted: return "this value is encrypted: only the API server can change it"
        case .unnamed: return "the fields of \(kind) in \(apiVersion) are not known here: only the API server can change it"
        case .message, .json, .cbor:
            // What was not changed has to come out as it was: else something in it is not understood.
            do throws(WritingFault) {
                return try encoded(yaml.text) == value ? nil : "this value would not be written back as the API server wrote it: it is not edited as YAML"
            } catch {
                return "this value does not read back: \(error.text)"
            }
        }
    }

    /// The value to store for an edited text, encoded as it was before.
    package func encoded(_ text: String) throws(WritingFault) -> [UInt8] {
        let node = try YAMLReader.read(text)
        guard case .object(var entries) = node.content else { throw WritingFault(node.line, "an object belongs here: lines of the form name: value") }
        for (name, known) in [("apiVersion", apiVersion), ("kind", kind)] {
            guard let entry = entries.first(where: { $0.name == name }) else { throw WritingFault(0, "\(name) is missing: it was \(known)") }
            guard (try entry.value.tree()) == .text(known) else { throw WritingFault(entry.line, "\(name) was \(known) and stays so: the API server could not read the value") }
        }
        let content: [UInt8]
        switch body {
        case .message(let message):
            entries.removeAll { $0.name == "apiVersion" || $0.name == "kind" }
            content = try MessageWriter(table: .included).write(message, WrittenNode(line: node.line, content: .object(entries)), former: value[place])
        case .json(let end): content = TreeJSON.write(try node.tree()) + end
        case .cbor(let item): content = CBOR.write(try node.tree(), former: item)
        case .unnamed, .encrypted: throw WritingFault(0, "only the API server can change this value")
        }
        return enveloped(content)
    }

    private func enveloped(_ content: [UInt8]) -> [UInt8] {
        let mark = StoredObject.protobufMark
        guard value.starts(with: mark), let fields = Wire.fields(value[mark.count...]) else { return Array(value[..<place.lowerBound]) + content + value[place.upperBound...] }
        var bytes = mark
        for field in fields {
            bytes += field.number == 2 ? Wire.field(2, (encoding == .cbor ? CBOR.mark : []) + content)[...] : field.raw
        }
        return bytes
    }
}
