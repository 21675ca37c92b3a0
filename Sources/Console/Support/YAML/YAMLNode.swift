/// A part of a YAML document, as it is written. Scalars stay text: `1.10` and `no` are not converted. An alias is
/// replaced by its anchor's node, and `<<` by the entries that it merges.
package enum YAMLNode: Sendable {
    case scalar(Scalar)
    case sequence(Sequence)
    case mapping(Mapping)

    /// A place in the file. Both numbers count from 1.
    package struct Mark: Hashable, Comparable, Sendable {
        package var line: Int
        package var column: Int

        package static func < (a: Mark, b: Mark) -> Bool { (a.line, a.column) < (b.line, b.column) }
    }

    package struct Scalar: Sendable {
        package var string: String
        /// Written without quotes, `|` or `>`.
        package var isPlain: Bool
        /// Written below `|` or `>`.
        package var isBlock: Bool
        /// The tag that the file gives it, in full: `tag:yaml.org,2002:binary`.
        package var tag: String?
        package var mark: Mark
    }

    package struct Sequence: RandomAccessCollection, Sendable {
        var items: [YAMLNode]
        var mark: Mark

        package var startIndex: Int { 0 }
        package var endIndex: Int { items.count }
        package subscript(index: Int) -> YAMLNode { items[index] }
    }

    /// The entries in the order of the file.
    package struct Mapping: RandomAccessCollection, Sendable {
        /// Not a tuple, which the runtime would copy field by field.
        struct Entry {
            var key: YAMLNode
            var value: YAMLNode
            /// It comes from `<<`.
            var isMerged: Bool = false
        }

        var entries: [Entry]
        var mark: Mark

        package var startIndex: Int { 0 }
        package var endIndex: Int { entries.count }
        package subscript(index: Int) -> (key: YAMLNode, value: YAMLNode) { (entries[index].key, entries[index].value) }
        package subscript(name: String) -> YAMLNode? { entries.first { $0.key.string == name }?.value }
    }

    package var scalar: Scalar? { if case .scalar(let scalar) = self { scalar } else { nil } }
    package var sequence: Sequence? { if case .sequence(let sequence) = self { sequence } else { nil } }
    package var mapping: Mapping? { if case .mapping(let mapping) = self { mapping } else { nil } }
    package var string: String? { scalar?.string }
    /// Empty unless it is a sequence.
    package var items: [YAMLNode] { sequence?.items ?? [] }
    package subscript(name: String) -> YAMLNode? { mapping?[name] }

    package var mark: Mark {
        switch self {
        case .scalar(let scalar): scalar.mark
        case .sequence(let sequence): sequence.mark
        case .mapping(let mapping): mapping.mark
        }
    }

    package var isNull: Bool {
        guard let scalar else { return false }
        if let tag = scalar.tag { return tag == "tag:yaml.org,2002:null" }
        guard scalar.isPlain, scalar.string.utf8.count <= 4 else { return false }
        return ["", "~", "null", "Null", "NULL"].contains(scalar.string)
    }

    /// `null`, or `|` without lines below it.
    package var lacksValue: Bool { isNull || scalar?.isBlock == true && string == "" }

    /// The text is base64.
    package var isBinary: Bool { scalar?.tag == "tag:yaml.org,2002:binary" }
}
