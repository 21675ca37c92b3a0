import CQuarterdeckYAML

/// Builds the nodes of one document from the events of libyaml.
package struct YAMLComposer {
    package enum Failure: Error {
        /// `start`: where the quote, the bracket or the name began, if libyaml reports that.
        case syntax(String, YAMLNode.Mark, start: YAMLNode.Mark? = nil)
        /// A character that YAML does not allow.
        case character(String, byteOffset: Int, value: Int32)
        case repeatedKey(String, first: YAMLNode.Mark, second: YAMLNode.Mark)
        /// No anchor above it has its name.
        case unknownAlias(YAMLNode.Mark)

        /// The place to correct for a syntax error. libyaml notices a missing colon or closing quote only some lines
        /// later.
        package static func origin(of problem: String, at mark: YAMLNode.Mark, start: YAMLNode.Mark?) -> YAMLNode.Mark {
            let isLate = problem.hasPrefix("could not find") || problem.hasPrefix("found unexpected end")
            return isLate ? start ?? mark : mark
        }

        /// It does not repeat the word, which may be a password.
        package static let unknownAliasReason: String =
            "YAML takes a word that begins with * for an alias, and no anchor above has this name: "
            + "define it with &, or put the whole value between quotes"
    }

    private enum Dialect {
        /// One document, in which each key occurs once.
        case strict
        /// As go-yaml v2 reads etcd's settings.
        case etcd
    }

    private typealias Entry = YAMLNode.Mapping.Entry

    private static let depthLimit = 100
    /// Work counts the bytes of scalars, and this much for each node.
    private static let nodeWork = 16
    /// A search among this many names costs less than a hash table, and most mappings have no more.
    private static let searchedNames: Int = 8

    private let parser: YAMLParser
    private let maxDepth: Int
    private let dialect: Dialect
    private var anchors = YAMLAnchors()
    /// Empty unless the caller needs the omissions.
    private var source: [Unicode.Scalar] = []
    private var omissions: [YAMLOmission] = []
    private var work = 0
    /// The greatest depth within the node that is being read.
    private var deepest = 0

    /// - Parameter maxDepth: each level takes a frame of the stack, here and in every reader.
    /// - Returns: nil if the text has no document.
    package static func document(_ text: String, maxDepth: Int = 100) throws(Failure) -> YAMLNode? {
        var composer = YAMLComposer(parser: YAMLParser(text), maxDepth: maxDepth, dialect: .strict)
        return try composer.root()
    }

    /// - Parameters:
    ///   - anchors: those of the earlier parts of the document. The text adds its own.
    ///   - omissions: is set to all but unused anchors, in the order of the text. After a failure: those before it.
    package static func document(
        _ text: String, anchors: inout YAMLAnchors, omissions: inout [YAMLOmission]
    ) throws(Failure) -> YAMLNode? {
        var composer = YAMLComposer(parser: YAMLParser(text), maxDepth: depthLimit, dialect: .strict)
        composer.source = YAMLOmission.source(text)
        // A copy of the tables for each part would make a long document quadratic.
        swap(&composer.anchors, &anchors)
        defer {
            swap(&composer.anchors, &anchors)
            omissions = composer.omissions
        }
        return try composer.root()
    }

    /// The first document, as etcd reads its settings: a later entry replaces an earlier one, also one from `<<`.
    package static func etcdDocument(_ text: String) throws(Failure) -> YAMLNode? {
        var composer = YAMLComposer(parser: YAMLParser(text), maxDepth: depthLimit, dialect: .etcd)
        return try composer.root()
    }

    private mutating func root() throws(Failure) -> YAMLNode? {
        try parser.next()
        guard try parser.next() == YAML_DOCUMENT_START_EVENT else { return nil }
        try parser.next()
        let root = try node(depth: 0)
        try parser.next()
        if dialect == .etcd { return root }
        guard try parser.next() == YAML_STREAM_END_EVENT else {
            throw .syntax("but found another document", parser.mark)
        }
        return root
    }

    /// The node that begins with the parser's current event.
    private mutating func node(depth: Int) throws(Failure) -> YAMLNode {
        let mark: YAMLNode.Mark = parser.mark
        guard depth < maxDepth else { throw .syntax("nested too deeply", mark) }
        if parser.type == YAML_ALIAS_EVENT { return try alias(depth: depth) }
        let scalar: YAMLNode.Scalar? = parser.scalar
        let anchor: String? = parser.anchor
        if let kind = YAMLOmission.kind(of: parser, scalar: scalar, in: source) {
            omissions.append(YAMLOmission(kind: kind, mark: mark))
        }
        let workBefore = work
        let deepestBefore = deepest
        work += Self.nodeWork + (scalar?.string.utf8.count ?? 0)
        deepest = depth
        let result: YAMLNode
        if let scalar {
            result = .scalar(scalar)
        } else if parser.type == YAML_SEQUENCE_START_EVENT {
            var items: [YAMLNode] = []
            while try parser.next() != YAML_SEQUENCE_END_EVENT { items.append(try node(depth: depth + 1)) }
            result = .sequence(YAMLNode.Sequence(items: items, mark: mark))
        } else {
            result = .mapping(YAMLNode.Mapping(entries: try entries(depth: depth + 1), mark: mark))
        }
        if let anchor {
            anchors.define(anchor, as: .init(node: result, work: work - workBefore, height: deepest - depth))
        }
        deepest = max(deepest, deepestBefore)
        return result
    }

    private mutating func alias(depth: Int) throws(Failure) -> YAMLNode {
        let known: YAMLAnchors.Anchored = try anchors.resolve(parser.anchor ?? "", at: parser.mark)
        work += known.work
        deepest = max(deepest, depth + known.height)
        guard deepest < maxDepth else { throw .syntax("nested too deeply", parser.mark) }
        return known.node
    }

    private mutating func entries(depth: Int) throws(Failure) -> [Entry] {
        var entries: [Entry] = []
        entries.reserveCapacity(Self.searchedNames)
        var places: [[UInt8]: Int] = [:]
        while try parser.next() != YAML_MAPPING_END_EVENT {
            let key = try node(depth: depth)
            let isList: Bool = try parser.next() == YAML_SEQUENCE_START_EVENT
            let start: YAMLNode.Mark = parser.mark
            let value = try node(depth: depth)
            guard Self.isMerge(key) else {
                try add(Entry(key: key, value: value), to: &entries, &places)
                continue
            }
            // The first mapping of a list wins, so its entries come last.
            for part in isList ? value.items.reversed() : [value] {
                guard let mapping = part.mapping else {
                    throw .syntax("<< needs a mapping or a list of mappings", start)
                }
                for (key, value) in mapping {
                    try add(Entry(key: key, value: value, isMerged: true), to: &entries, &places)
                }
            }
        }
        return entries
    }

    /// A mapping's own entries take precedence over merged ones, wherever they are. Names are compared by their bytes,
    /// since Swift takes two spellings of one accented letter for equal, and etcd does not.
    /// - Parameter places: the indices of the names behind the first `searchedNames` entries.
    private func add(_ entry: Entry, to entries: inout [Entry], _ places: inout [[UInt8]: Int]) throws(Failure) {
        guard let name = entry.key.string else {
            if dialect == .etcd { throw .syntax("found a name that is not text", entry.key.mark) }
            return entries.append(entry)
        }
        let searched: Int? = entries.indices.prefix(Self.searchedNames).first { entries[$0].key.hasBytes(of: name) }
        guard let earlier = searched ?? (places.isEmpty ? nil : places[Array(name.utf8)]) else {
            if entries.count >= Self.searchedNames { places[Array(name.utf8)] = entries.count }
            return entries.append(entry)
        }
        if dialect == .etcd || entries[earlier].isMerged {
            entries[earlier] = entry
        } else if !entry.isMerged {
            throw .repeatedKey(name, first: entries[earlier].key.mark, second: entry.key.mark)
        }
    }

    private static func isMerge(_ key: YAMLNode) -> Bool {
        guard let scalar = key.scalar, scalar.string == "<<" else { return false }
        return scalar.tag.map { $0 == "tag:yaml.org,2002:merge" } ?? scalar.isPlain
    }
}

extension YAMLNode {
    fileprivate func hasBytes(of text: String) -> Bool {
        guard case .scalar(let scalar) = self else { return false }
        return scalar.string.utf8.count == text.utf8.count && scalar.string.utf8.elementsEqual(text.utf8)
    }
}
