import CQuarterdeckYAML

/// Builds the nodes of one document from the events of libyaml.
package struct YAMLComposer {
    package enum Failure: Error {
        /// `start`: where the quote, the bracket or the name began, if libyaml reports that.
        case syntax(String, YAMLNode.Mark, start: YAMLNode.Mark? = nil)
        /// A character that YAML does not allow.
        case character(String, byteOffset: Int, value: Int32)
        case repeatedKey(String, first: YAMLNode.Mark, second: YAMLNode.Mark)
    }

    private let parser: UnsafeMutablePointer<yaml_parser_t>
    private let maxDepth: Int
    private let allowsAliases: Bool
    private var anchors: [String: YAMLNode] = [:]

    /// - Parameter maxDepth: each level takes a frame of the stack, here and in every reader.
    /// - Returns: nil if the text has no document.
    package static func document(
        _ text: String, maxDepth: Int = 100, allowsAliases: Bool = true
    ) throws(Failure) -> YAMLNode? {
        let input = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: text.utf8.count + 1),
            parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
        _ = input.initialize(from: text.utf8)
        yaml_parser_initialize(parser)
        defer {
            yaml_parser_delete(parser)
            parser.deallocate()
            input.deallocate()
        }
        yaml_parser_set_encoding(parser, YAML_UTF8_ENCODING)
        yaml_parser_set_input_string(parser, input.baseAddress, text.utf8.count)
        var composer = YAMLComposer(parser: parser, maxDepth: maxDepth, allowsAliases: allowsAliases)
        _ = try composer.next()
        guard try composer.next().type == YAML_DOCUMENT_START_EVENT else { return nil }
        let root = try composer.node(composer.next(), depth: 0)
        _ = try composer.next()
        let last = try composer.next()
        guard last.type == YAML_STREAM_END_EVENT else { throw .syntax("but found another document", last.mark) }
        return root
    }

    private struct Event {
        var type: yaml_event_type_t
        var mark: YAMLNode.Mark
        /// The name that it defines, or that an alias refers to.
        var anchor: String?
        var scalar: YAMLNode.Scalar?
    }

    private func next() throws(Failure) -> Event {
        var raw = yaml_event_t()
        guard yaml_parser_parse(parser, &raw) == 1 else {
            let state = parser.pointee, problem = state.problem.map { String(cString: $0) } ?? "out of memory"
            if state.error == YAML_READER_ERROR {
                throw .character(problem, byteOffset: state.problem_offset, value: state.problem_value)
            }
            let start = state.context == nil ? nil : YAMLNode.Mark(state.context_mark)
            throw .syntax(problem, YAMLNode.Mark(state.problem_mark), start: start)
        }
        defer { yaml_event_delete(&raw) }
        func text(_ bytes: UnsafeMutablePointer<UInt8>?) -> String? { bytes.map { String(cString: $0) } }
        var event = Event(type: raw.type, mark: YAMLNode.Mark(raw.start_mark))
        switch raw.type {
        case YAML_ALIAS_EVENT: event.anchor = text(raw.data.alias.anchor)
        case YAML_SEQUENCE_START_EVENT: event.anchor = text(raw.data.sequence_start.anchor)
        case YAML_MAPPING_START_EVENT: event.anchor = text(raw.data.mapping_start.anchor)
        case YAML_SCALAR_EVENT:
            let scalar = raw.data.scalar,
                string = String(decoding: UnsafeBufferPointer(start: scalar.value, count: scalar.length), as: UTF8.self)
            event.anchor = text(scalar.anchor)
            event.scalar = YAMLNode.Scalar(
                string: string, isPlain: scalar.style == YAML_PLAIN_SCALAR_STYLE, tag: text(scalar.tag),
                mark: event.mark)
        default: break
        }
        return event
    }

    private mutating func node(_ first: Event, depth: Int) throws(Failure) -> YAMLNode {
        guard depth < maxDepth else { throw .syntax("nested too deeply", first.mark) }
        let result: YAMLNode
        if let scalar = first.scalar {
            result = .scalar(scalar)
        } else if first.type == YAML_SEQUENCE_START_EVENT {
            var items: [YAMLNode] = []
            while case let event = try next(), event.type != YAML_SEQUENCE_END_EVENT {
                items.append(try node(event, depth: depth + 1))
            }
            result = .sequence(YAMLNode.Sequence(items: items, mark: first.mark))
        } else if first.type == YAML_MAPPING_START_EVENT {
            result = .mapping(YAMLNode.Mapping(entries: try entries(depth: depth + 1), mark: first.mark))
        } else {
            guard allowsAliases else { throw .syntax("found an alias", first.mark) }
            guard let known = first.anchor.flatMap({ anchors[$0] }) else {
                throw .syntax("found undefined alias", first.mark)
            }
            return known
        }
        if let anchor = first.anchor { anchors[anchor] = result }
        return result
    }

    private mutating func entries(depth: Int) throws(Failure) -> [(key: YAMLNode, value: YAMLNode)] {
        var entries: [(key: YAMLNode, value: YAMLNode)] = []
        // By bytes, since Swift takes two spellings of one accented letter for equal, and etcd does not.
        var marks: [[UInt8]: YAMLNode.Mark] = [:]
        while case let event = try next(), event.type != YAML_MAPPING_END_EVENT {
            let key = try node(event, depth: depth)
            if let name = key.string, let earlier = marks.updateValue(key.mark, forKey: Array(name.utf8)) {
                throw .repeatedKey(name, first: earlier, second: key.mark)
            }
            entries.append((key, try node(next(), depth: depth)))
        }
        return entries
    }
}

extension YAMLNode.Mark {
    fileprivate init(_ mark: yaml_mark_t) { self.init(line: mark.line + 1, column: mark.column + 1) }
}
